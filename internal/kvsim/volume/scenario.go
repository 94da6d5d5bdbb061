package volume

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/kvsim/bystander"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// Event is the cause of the bulk work in a scenario.
type Event uint8

// The events.
const (
	Outage      Event = iota // a node is down or cut off, while many keys are overwritten
	Replacement              // a node loses its disk
	Reshard                  // the number of shards changes
	Restore                  // a node starts with a backup of all keys
	Expiry                   // most keys expire within a second
)

// Scenario is a cluster with steady writers and an event. It implements lab.System and lab.Runner.
type Scenario struct {
	ID    string
	Event Event
	// Nodes are divided into Regions in turn, so a shard spans the regions.
	Nodes, Regions int
	// Production selects the default limits and timeouts, with enough data to exceed them.
	Production bool
	isCold     bool
}

// WithColdValues returns the scenario with nodes whose budget holds an eighth of the values.
func (s Scenario) WithColdValues() Scenario {
	s.ID += "+" + harness.ColdValues
	s.isCold = true
	return s
}

// The clients, by their index in lab.Cast.Clients.
const (
	loader = iota
	writer
	operator
	bystanderIndex
)

const (
	allStarted = 200 * milli // all nodes have started
	formed     = second      // the cluster serves requests
	// drainTime is the time from the last request until the replicas must agree.
	drainTime = 2 * second
)

// Name implements lab.System.
func (s Scenario) Name() string { return s.ID }

// String describes the scenario in one line.
func (s Scenario) String() string {
	scale := s.scale(0)
	return fmt.Sprintf("%s: %d nodes in %s; steady writes to %s keys of %d KiB", s.ID, s.Nodes, words.Counted(s.Regions, "region"),
		words.Grouped(uint64(scale.keys)), scale.valueBytes>>10)
}

// Cast implements lab.System.
func (s Scenario) Cast() lab.Cast {
	c := lab.Cast{
		Nodes: s.Nodes, Clients: []string{loader: "loader", writer: "writer", operator: "operator", bystanderIndex: bystander.Name},
		Again:   harness.ReplayHint,
		Release: release.Current.String(),
	}
	for i := range s.Nodes {
		c.Names = append(c.Names, fmt.Sprint("n", i+1))
	}
	c.Names = append(c.Names, c.Clients...)
	return c
}

// ParseRequest implements lab.System.
func (Scenario) ParseRequest(o *lab.Operation, request, flags []string) (lab.Request, error) {
	if o.Client == bystanderIndex {
		return bystander.Parse(request, flags)
	}
	return parseRequest(request, flags)
}

// Runner implements lab.System.
func (s Scenario) Runner() lab.Runner { return s }

// Run implements lab.Runner.
func (s Scenario) Run(seed uint64) lab.Result {
	c := s.Draw(seed)
	return s.Replay(&c, lab.Options{})
}

func (s Scenario) scale(seed netsim.Seed) scale {
	chosen := smallScale(seed)
	if s.Production {
		chosen = productionScale()
	}
	if s.isCold {
		chosen.config.StoreBytes = chosen.keys * chosen.valueBytes / 8
	}
	return chosen
}

// shards returns the initial number of shards.
func (s Scenario) shards(seed netsim.Seed) int {
	if s.Event == Reshard || s.Event == Restore {
		return 1 + int(seed.Draw("shards")%uint64(s.Nodes/2))
	}
	return s.Nodes / 3
}

// generator draws the case of one seed.
type generator struct {
	netsim.Stream
	Scenario
	scale
	lab.Case
	numbers [operator + 1]int // of each client's next operation
}

// Draw implements lab.System.
func (s Scenario) Draw(seed uint64) lab.Case {
	g := generator{Stream: netsim.Seed(seed).Stream("case"), Scenario: s, scale: s.scale(netsim.Seed(seed)), Case: lab.Case{Seed: seed}}
	victim := g.node()
	all := netsim.FirstNodes(s.Nodes)
	loaded := formed
	if s.Event != Restore {
		loaded = g.fill(formed, all, g.keys, 0)
	}
	begin := loaded + g.Between(100*milli, 500*milli) // of the work that the event causes
	switch s.Event {
	case Outage:
		overwritten := g.fill(begin, all&^netsim.Nodes(victim), g.keys*g.pick(50, 100, 100)/100, 0)
		f := g.disruption(victim)
		f.At, f.For = begin, overwritten-begin+g.Between(0, second)
		g.Faults = append(g.Faults, f)
		begin = f.At + f.For
	case Replacement:
		f := netsim.Fault{Kind: netsim.Wipe, Nodes: netsim.Nodes(victim), At: begin, For: g.Between(100*milli, second)}
		g.Faults = append(g.Faults, f)
		begin = f.At + f.For
	case Reshard:
		shards := 1 + (s.shards(netsim.Seed(seed))+int(g.Below(uint64(s.Nodes/2-1))))%(s.Nodes/2)
		g.add(operator, victim, begin, second, request{kind: reshard, count: shards})
	case Restore:
		g.add(operator, victim, 0, second, request{kind: restore, count: g.keys, snapshot: g.Below(2) == 0})
	case Expiry:
		begin = g.fill(begin, all, g.keys*3/4, 1)
	}
	g.ChaosEnd = begin + max(second, g.interrupt(begin))
	g.Settled = g.ChaosEnd + g.timeToSettle()
	g.End = g.Settled + drainTime
	rate := g.writesPerSecond(g.pick(10, 20, 30)) / s.Nodes
	for node := range netsim.NodeID(s.Nodes) {
		g.add(writer, node, loaded, g.Settled-loaded, request{kind: mix, count: rate})
	}
	period := bystander.Period{From: formed, To: g.Settled - bystander.TimeLimit, Interval: second / 4}
	g.Operations = append(g.Operations, bystander.Generate(netsim.Seed(seed), bystanderIndex, s.Nodes, period)...)
	return g.Case
}

func (g *generator) node() netsim.NodeID     { return netsim.NodeID(g.Below(uint64(g.Nodes))) }
func (g *generator) pick(choices ...int) int { return choices[g.Below(uint64(len(choices)))] }

func (g *generator) add(client int, node netsim.NodeID, at, duration netsim.Time, r request) {
	g.Operations = append(g.Operations, lab.Operation{Client: client, Number: g.numbers[client], At: at, Node: int(node), Timeout: duration, Request: r})
	g.numbers[client]++
}

// fill lets the nodes write the first count keys, each at half the speed of its links. It returns when they are done.
func (g *generator) fill(at netsim.Time, nodes netsim.NodeSet, count, lifetime int) netsim.Time {
	share := count / nodes.Len()
	duration := netsim.Time(share*1000/g.writesPerSecond(50)) * milli
	first := 0
	for node := range netsim.NodeID(g.Nodes) {
		if nodes.Has(node) {
			g.add(loader, node, at, duration, request{kind: fill, first: first, count: share, lifetime: lifetime})
			first += share
		}
	}
	return at + duration
}

// disruptions take a node out of the cluster. A repeated kind is drawn more often.
var disruptions = []netsim.FaultKind{netsim.Crash, netsim.Tear, netsim.Stop, netsim.Isolate, netsim.Isolate}

// disruption returns a fault that makes a node miss writes. It has no times yet.
func (g *generator) disruption(node netsim.NodeID) netsim.Fault {
	return netsim.Fault{Kind: disruptions[g.Below(uint64(len(disruptions)))], Nodes: netsim.Nodes(node)}
}

// interrupt adds faults to half of the runs, during the work that starts at begin. Most of them hit the sender or the
// receiver of a part of a state transfer. It returns for how long after begin they may last.
func (g *generator) interrupt(begin netsim.Time) netsim.Time {
	count := g.pick(0, 0, 1, 2)
	for range count {
		f := g.disruption(g.node())
		f.For = g.Between(50*milli, g.recoveryTime())
		switch {
		case g.Below(4) == 0:
			f.Kind, f.Chance, f.At = netsim.Loss, netsim.Ratio{Num: 1, Den: uint32(g.pick(3, 10, 30))}, begin+g.Between(0, g.copyTime()/2)
		case g.Event == Restore || g.Event == Expiry:
			f.At = begin + g.Between(0, g.copyTime()/2)
		default:
			probe := []string{partSent, partReceived}[g.Below(2)]
			f.Nodes, f.When = netsim.Met, netsim.Trigger{Probe: probe, Skip: uint32(g.Below(uint64(g.keys * g.valueBytes / g.config.Limits.PartBytes / 2)))}
		}
		g.Faults = append(g.Faults, f)
	}
	return netsim.Time(min(count, 1)) * (g.copyTime() + g.recoveryTime())
}
