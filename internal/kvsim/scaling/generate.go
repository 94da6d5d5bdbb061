package scaling

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
)

const (
	// Operators is the number of clients that send admin requests.
	Operators = 2
	// SettleTime is the time after the faults for two attempts to remove dead nodes, and for the last removal.
	SettleTime = 14 * second

	second = netsim.Second
	milli  = netsim.Millisecond

	firstRequest = 2 * second
	// calmAfter is the time from the end of the faults to a last removal, which finds the cluster at rest.
	calmAfter = 5 * second
)

func pick[T any](draw *netsim.Stream, from ...T) T { return from[draw.Below(uint64(len(from)))] }

// Configure chooses the replica count of a seed, the initial members and shards, the zones, and whether the cluster
// replaces dead members. Shards may start too large or too small. The other nodes join until the given time.
func Configure(c *harness.Cluster, seed netsim.Seed, until netsim.Time) {
	draw := seed.Stream("scaling cluster")
	c.ReplicaCount = pick(&draw, 2, 3, 3, 3, 3, 3)
	c.Core.ReplicaCount = c.ReplicaCount
	c.Founders = min(c.Servers, pick(&draw, 3, 3, 4, 5, c.Shards*3, c.Servers))
	c.Shards = min(c.Shards, c.Founders/pick(&draw, 2, 3, 3))
	c.Late = netsim.Range{Min: second, Max: pick(&draw, 2*firstRequest, until)}
	c.Administration.Clients = Operators
	if draw.Below(2) == 0 {
		c.Core.ReplaceAfter = c.Core.SuspectAfter
	}
	c.Locations = make([]view.Location, c.Servers)
	if draw.Below(3) == 0 {
		for i := range c.Locations {
			c.Locations[i].Zone = fmt.Sprint(draw.Below(3))
		}
	}
}

// generator collects the requests and the faults of a seed.
type generator struct {
	netsim.Stream
	cluster    *harness.Cluster
	now        netsim.Time // of the next request or fault
	operations []harness.AdminOperation
	faults     netsim.Schedule
}

// Generate returns the requests of the operators, who are numbered from firstClient, and the faults that accompany them.
// The procedures begin before until.
func Generate(c *harness.Cluster, seed netsim.Seed, firstClient int, until netsim.Time) ([]harness.AdminOperation, netsim.Schedule) {
	g := generator{Stream: seed.Stream("scaling"), cluster: c}
	procedures := []func(){
		g.exchangeMachines, g.removeWrongNode, g.removeWrongNode, g.scaleDown, g.scaleDown, g.removeConcurrently, g.cancelRemoval,
		g.forceRemoval, g.reshard, g.changeReplicaCount, g.moveReplica, g.loseNode,
	}
	for range 2 + g.Below(6) {
		g.now = g.Between(firstRequest, until)
		pick(&g.Stream, procedures...)()
	}
	g.restartRemovedNodes()
	g.interruptSteps()
	g.now = c.ChaosEnd + calmAfter
	g.send(1, g.removal(g.nodes(1+int(g.Below(3)))))

	slices.SortStableFunc(g.operations, func(a, b harness.AdminOperation) int {
		return cmp.Or(cmp.Compare(a.Client, b.Client), cmp.Compare(a.At, b.At))
	})
	var sent [Operators]int
	for o := range harness.PointersTo(g.operations) {
		o.Number = sent[o.Client]
		sent[o.Client]++
		o.Client += firstClient
	}
	return g.operations, g.faults
}

// exchangeMachines adds a node and then removes another, twice, without assigning a shard. That is the procedure in etcd.
func (g *generator) exchangeMachines() {
	for i := range 2 {
		g.send(0, harness.AdminRequest{Op: wire.OpInvite, Member: g.cluster.Servers - 1 - i})
		g.send(0, harness.AdminRequest{Op: wire.OpRemove, Member: i})
		g.now += g.Between(0, second)
	}
}

// removeWrongNode removes the neighbor of a node that is down, often before any member can have noticed that.
func (g *generator) removeWrongNode() {
	down := g.founder()
	g.fail(down)
	g.now += g.Between(milli, pick(&g.Stream, 20*milli, 2*second))
	g.send(g.operator(), g.removal(only((down+1)%g.cluster.Founders)))
}

// scaleDown removes any number of the last nodes. Sometimes they are stopped, whatever the response, and another
// node fails meanwhile.
func (g *generator) scaleDown() {
	kept := 1 + int(g.Below(uint64(g.cluster.Servers-1)))
	nodes := netsim.FirstNodes(g.cluster.Servers) &^ netsim.FirstNodes(kept)
	g.send(g.operator(), g.removal(nodes))
	if g.Below(3) == 0 {
		stop := netsim.Fault{Kind: netsim.Stop, Nodes: nodes, At: g.now + g.Between(0, second), For: g.Between(second, 3*second)}
		g.faults = append(g.faults, stop)
		if g.Below(2) == 0 {
			g.now = stop.At + g.Between(0, stop.For)
			g.fail(int(g.Below(uint64(kept))))
		}
	}
}

// removeConcurrently sends two removals at once, each of which may be safe without the other.
func (g *generator) removeConcurrently() {
	for operator := range Operators {
		g.send(operator, g.removal(g.nodes(1+int(g.Below(2)))))
	}
}

func (g *generator) cancelRemoval() {
	node := g.founder()
	g.send(0, g.removal(only(node)|g.nodes(int(g.Below(2)))))
	g.now += g.Between(0, pick(&g.Stream, 100*milli, second))
	g.send(1, harness.AdminRequest{Op: wire.OpInvite, Member: node})
}

func (g *generator) forceRemoval() {
	g.send(g.operator(), harness.AdminRequest{Op: wire.OpReconfigure, Members: g.nodes(1 + int(g.Below(2))), Force: true})
}

func (g *generator) reshard() {
	g.send(g.operator(), harness.AdminRequest{Op: wire.OpReshard, Count: pick(&g.Stream, 1, 2, 2, 3)})
}

func (g *generator) changeReplicaCount() {
	g.send(g.operator(), harness.AdminRequest{Op: wire.OpReconfigure, Count: pick(&g.Stream, 1, 2, 2, 3, 3, 4, 5)})
}

func (g *generator) moveReplica() {
	g.send(g.operator(), harness.AdminRequest{Op: wire.OpAddMember, Member: g.node(), Shard: pick[shard.ID](&g.Stream, 1, 1, 2)})
}

// loseNode makes a node fail. The operator may remove it, or the other nodes may run short of memory.
func (g *generator) loseNode() {
	node := g.founder()
	g.fail(node)
	switch g.Below(3) {
	case 0:
		g.now += g.Between(0, 2*second)
		g.send(g.operator(), g.removal(only(node)))
	case 1:
		g.faults = append(g.faults, netsim.Fault{Kind: netsim.ShortMemory, Nodes: g.nodes(3), At: g.now, For: 5 * second})
	}
}

// restartRemovedNodes restarts some nodes with their old volumes after they have learned of their removal.
func (g *generator) restartRemovedNodes() {
	for skip := range uint32(g.Below(4)) {
		g.faults = append(g.faults, netsim.Fault{
			Kind:  pick(&g.Stream, netsim.Crash, netsim.Stop),
			When:  netsim.Trigger{Probe: string(core.ProbeExcluded), Skip: skip, After: g.Between(0, pick(&g.Stream, 5*milli, second))},
			Nodes: netsim.Met,
			For:   g.Between(10*milli, second),
		})
	}
}

// interruptSteps aims faults at changes of the configuration.
func (g *generator) interruptSteps() {
	for range g.Below(3) {
		f := g.outage(pick(&g.Stream, netsim.Met, g.nodes(1)))
		f.When = netsim.Trigger{
			Probe: pick(&g.Stream, harness.ProbeLearns, harness.ProbeServes, harness.ProbeRetired, harness.ProbeReshardStarted),
			Skip:  uint32(g.Below(3)),
			After: g.Between(0, pick(&g.Stream, milli, 300*milli)),
		}
		g.faults = append(g.faults, f)
	}
}

// removal returns an unforced request to remove nodes.
func (g *generator) removal(nodes netsim.NodeSet) harness.AdminRequest {
	if nodes.Len() == 1 && g.Below(2) == 0 {
		return harness.AdminRequest{Op: wire.OpRemove, Member: harness.ServersIn(nodes)[0]}
	}
	return harness.AdminRequest{Op: wire.OpReconfigure, Members: nodes, Merge: g.Below(2) == 0}
}

func (g *generator) send(operator int, request harness.AdminRequest) {
	g.operations = append(g.operations, harness.AdminOperation{
		Client:       operator,
		At:           g.now,
		Timeout:      g.Between(second, 2*second),
		Node:         g.node(),
		AdminRequest: request,
	})
}

func (g *generator) fail(node int) {
	f := g.outage(only(node))
	f.At = g.now
	g.faults = append(g.faults, f)
}

// outage returns a fault that takes nodes out of the cluster, without its start.
func (g *generator) outage(nodes netsim.NodeSet) netsim.Fault {
	kind := pick(&g.Stream, netsim.Crash, netsim.Crash, netsim.Isolate, netsim.Pause, netsim.Wipe, netsim.Kill)
	if kind == netsim.Kill {
		return netsim.Fault{Kind: kind, Nodes: nodes}
	}
	return netsim.Fault{Kind: kind, Nodes: nodes, For: g.Between(100*milli, 6*second)}
}

func (g *generator) operator() int { return int(g.Below(Operators)) }

func (g *generator) founder() int { return int(g.Below(uint64(g.cluster.Founders))) }

func (g *generator) node() int { return int(g.Below(uint64(g.cluster.Servers))) }

// nodes returns up to count random nodes.
func (g *generator) nodes(count int) (nodes netsim.NodeSet) {
	for range count {
		nodes |= only(g.node())
	}
	return nodes
}

func only(node int) netsim.NodeSet { return netsim.Nodes(netsim.NodeID(node)) }
