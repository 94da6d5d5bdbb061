package availability

import (
	"fmt"
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/scripted"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

const (
	milli  = netsim.Millisecond
	second = netsim.Second

	resumeLimit = 10 * second // service must resume this soon after a fault
	fast        = second / 4  // a request that takes longer does not count as served
	forever     = 1000 * second
)

// setup describes a cluster.
type setup struct {
	seed          netsim.Seed
	nodes, shards int
	preferred     netsim.NodeSet // the nodes in Config.LeaderRegion, if any
	plain         bool           // the client sends plain writes and reads instead of commands
	interval      netsim.Time    // between two requests to the same node; 250 ms by default
	budget        int            // Config.StoreBytes
}

// cluster is a simulated cluster with one client, which sends requests for keys of the first shard to all nodes in
// turn. The client neither waits for responses nor retries.
type cluster struct {
	setup
	t     *testing.T
	sim   *scripted.Run
	world *netsim.World[shell.Packet]

	requests  []request // by id, from 1
	keys      int       // how many were tried
	term      uint64    // the highest of the first shard's log
	elections []netsim.Time

	extra         *shell.Request // to send with the next request
	extraAt       netsim.NodeID
	extraResponse *shell.Response // the latest
	calls         int             // see call
}

type request struct {
	node            netsim.NodeID
	sent, succeeded netsim.Time // succeeded is zero until then
}

// start returns a cluster that has bootstrapped and served a few requests.
func start(t *testing.T, s setup) *cluster {
	t.Helper()
	if s.shards = max(1, s.shards); s.interval == 0 {
		s.interval = second / 4
	}
	c, names := &cluster{setup: s, t: t}, make([]string, s.nodes+1)
	for i := range names {
		names[i] = fmt.Sprintf("n%02d", i+1)
	}
	latency := netsim.Range{Min: milli / 2, Max: 2 * milli}
	nodes := harness.Cluster{
		Servers: s.nodes, Shards: s.shards, Phases: lab.Phases{End: forever}, StartWithin: second / 2,
		Network: netsim.Network{Latency: latency, Jitter: milli / 2}, Disk: netsim.DiskModel{Sync: latency},
	}
	nodes.Core.StoreBytes = s.budget
	if s.preferred != 0 {
		nodes.Core.LeaderRegion = "preferred"
		for node := range netsim.NodeID(s.nodes) {
			if nodes.Locations = append(nodes.Locations, view.Location{Region: "other"}); s.preferred.Has(node) {
				nodes.Locations[node].Region = nodes.Core.LeaderRegion
			}
		}
	}
	sim, err := scripted.Start(scripted.Setup{
		Cluster: nodes, Seed: s.seed, Names: names, AfterStep: c.noteElection,
		Client: func(*harness.Run, int) netsim.Node[shell.Packet] { return client{c} },
	})
	if err != nil {
		t.Fatal(err)
	}
	c.sim, c.world = sim, sim.World
	// The faults begin at any phase of the heartbeats.
	draw := s.seed.Stream("phase")
	c.run(3*second + draw.Between(0, second/2))
	return c
}

func (c *cluster) noteElection(n *harness.Server) {
	if _, term := n.Machine.LeadsLog(); term > c.term && n.Machine.Shard() == 1 {
		c.term, c.elections = term, append(c.elections, c.world.Now())
	}
}

func (c *cluster) run(length netsim.Time) {
	c.t.Helper()
	if err := c.sim.RunUntil(c.world.Now() + length); err != nil {
		c.t.Fatal(err)
	}
}

// inject begins faults now, and returns the time. Those without a duration never end.
func (c *cluster) inject(faults ...netsim.Fault) netsim.Time {
	c.t.Helper()
	for _, f := range faults {
		if f.At = c.world.Now(); f.For == 0 {
			f.For = forever
		}
		if err := c.world.InjectFault(f); err != nil {
			c.t.Fatal(err)
		}
	}
	return c.world.Now()
}

func (c *cluster) machine(node netsim.NodeID) *core.Machine {
	return c.sim.Servers[node].Machine
}

// all returns the servers, and others those besides one.
func (c *cluster) all() netsim.NodeSet                      { return netsim.FirstNodes(c.nodes) }
func (c *cluster) others(node netsim.NodeID) netsim.NodeSet { return c.all() &^ netsim.Nodes(node) }

// leader returns the node that leads the first shard's log in its highest term.
func (c *cluster) leader() netsim.NodeID {
	c.t.Helper()
	return c.find("leads the first shard", func(m *core.Machine) bool {
		_, term := m.LeadsLog()
		return m.Shard() == 1 && term != 0 && term == c.term
	})
}

func (c *cluster) configurationLeader() netsim.NodeID {
	c.t.Helper()
	return c.find("leads the configuration log", func(m *core.Machine) bool { return m.LogStatus().Leader == consensus.ID(m.Incarnation()) })
}

func (c *cluster) find(what string, matches func(*core.Machine) bool) netsim.NodeID {
	c.t.Helper()
	for node := range netsim.NodeID(c.nodes) {
		if c.world.Up(node) && matches(c.machine(node)) {
			return node
		}
	}
	c.t.Fatalf("no node %s at %v", what, c.world.Now())
	return netsim.NoNode
}

// resumedAfter returns how long after since the nodes began to serve every request within limit, as they have done
// until now. If they have not, the result is about the whole time until now.
func (c *cluster) resumedAfter(since netsim.Time, nodes netsim.NodeSet, limit netsim.Time) netsim.Time {
	resumed, failing := since, netsim.NodeSet(0)
	for _, r := range c.requests {
		switch node := netsim.Nodes(r.node); {
		case r.sent < since || r.sent+limit > c.world.Now() || nodes&node == 0:
		case r.succeeded == 0 || r.succeeded-r.sent > limit:
			failing |= node
		case failing&node != 0:
			resumed, failing = max(resumed, r.succeeded), failing&^node
		}
	}
	if failing != 0 {
		return c.world.Now() - since
	}
	return resumed - since
}

// requireService fails the test unless the nodes have resumed fast service within resumeLimit after since.
func (c *cluster) requireService(since netsim.Time, nodes netsim.NodeSet) {
	c.t.Helper()
	if after := c.resumedAfter(since, nodes, fast); after > resumeLimit {
		c.t.Errorf("requests still failed or took more than %v at %v after the fault, want at most %v", fast, after, resumeLimit)
	} else {
		c.t.Logf("service resumed after %v", after)
	}
}

// electionsSince returns how many leaders the first shard has elected since a time.
func (c *cluster) electionsSince(since netsim.Time) int {
	earlier, _ := slices.BinarySearch(c.elections, since)
	return len(c.elections) - earlier
}

// client implements netsim.Node.
type client struct{ *cluster }

func (c client) Start(_ netsim.Clock, out *shell.Outbox) { out.WakeAt(2 * second) }

func (c client) Wake(now netsim.Clock, out *shell.Outbox) {
	node, round := netsim.NodeID(len(c.requests)%c.nodes), len(c.requests)/c.nodes
	r := core.Request{Op: wire.OpPut, Key: c.newKey(), Value: []byte("1"), If: wire.Condition{Asked: !c.plain, Not: !c.plain}}
	if c.plain && round%2 == 1 {
		r = core.Request{Op: wire.OpGet, Key: r.Key}
	}
	c.sim.AddKey(r.Key)
	c.requests = append(c.requests, request{node: node, sent: now.Mono})
	r.ID = core.RequestID(len(c.requests))
	out.Send(node, shell.Packet{Request: &shell.Request{Request: r}}, 0)
	if c.extra != nil {
		out.Send(c.extraAt, shell.Packet{Request: c.extra}, 0)
		c.extra = nil
	}
	out.WakeAt(now.Mono + c.interval/netsim.Time(c.nodes))
}

func (c client) Receive(now netsim.Clock, _ netsim.NodeID, p shell.Packet, _ *shell.Outbox) {
	id := int(p.Response.ID)
	if id > len(c.requests) {
		c.extraResponse = p.Response
	} else if p.Response.Status.Succeeded() {
		c.requests[id-1].succeeded = now.Mono
	}
}

// newKey returns an unused key of the first shard.
func (c *cluster) newKey() string {
	c.keys++
	for node := range netsim.NodeID(c.nodes) {
		if c.shards == 1 || !c.world.Up(node) || c.machine(node).Configuration() == nil {
			continue
		}
		for c.machine(node).Configuration().Layout.Owner(shard.SlotOf(fmt.Sprint("k", c.keys))) != 1 {
			c.keys++
		}
		break
	}
	return fmt.Sprint("k", c.keys)
}
