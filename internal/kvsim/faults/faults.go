// Package faults generates the faults of the mixed scenarios, and derives from the faults of a run what the store can
// be required to do.
//
//	faults.go         the random faults
//	aimed.go          the faults that begin in a phase of a command, a transaction or a transfer of leadership
//	leader_change.go  a fault that begins in an election or a handover
//	minority.go       the faults of the minority that stays broken
//	outages.go        which nodes were out of the cluster, and which clocks were wrong
package faults

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Shape describes the cluster and the phases of a run.
type Shape struct {
	Nodes      int              // that faults can name
	Unshared   int              // how many of them, from the first, are the host of no other node
	ShardSizes []int            // of the initial shards among those, which are contiguous
	Regions    []netsim.NodeSet // if there are any, the shards are spread over them instead
	From, To   netsim.Time      // the period of the random faults
	Round      netsim.Time      // the time between two bursts of operations, of which the first is at From
	Heals      netsim.Time      // the end of the outage of a minority, which starts just before the last burst
	CutsLinks  bool             // the random faults are those of linkFailures

	Preferred    netsim.NodeSet // the region in which leaders should be, if any
	SuspectAfter netsim.Time    // the failure timeout of the nodes
}

const milli = netsim.Millisecond

// Generate returns the faults for a seed. Random faults come first. Then a random quorum of each shard is healed, and
// the other nodes, which are returned as minority, stay broken.
func Generate(seed netsim.Seed, s Shape) (schedule netsim.Schedule, minority netsim.NodeSet) {
	draw, all := seed.Stream("faults"), netsim.FirstNodes(s.Nodes)
	swarm := netsim.Swarm{Targets: all, Begin: s.From, End: s.To, Longest: 4 * netsim.Second, Strongest: 100 * milli}
	lastBurst, rotates := s.From+((s.To-s.From)/s.Round-1)*s.Round, false
	aims, isAimed := seed.Stream("aimed faults"), IsAimed(seed)
	switch kind := draw.Below(6); {
	case s.Preferred != 0 && len(s.Regions) > 2 && !isAimed && aims.Below(3) > 0:
		schedule, s.Regions = failedReturn(&aims, s), []netsim.NodeSet{s.Preferred} // no other region stays broken
	case isAimed && aims.Below(3) > 0: // nothing else disturbs the phases
	case s.CutsLinks:
		schedule = linkFailures(&draw, s, lastBurst)
	case kind == 0:
		if seed.Draw("rolling restart")%2 == 0 {
			schedule = rollingRestart(s, lastBurst)
		}
	case kind <= 2:
		rotates = draw.Below(2) == 0
		schedule = failovers(&draw, s, lastBurst, rotates)
	default:
		swarm.Count = 3 << draw.Below(4)
		swarm.Kinds = append(netsim.RecoverableFaultKinds(), netsim.Stop, netsim.Echo, netsim.ShortMemory)
		swarm.Triggered = netsim.Ratio{Num: uint32(draw.Below(2)), Den: 2}
		for _, probe := range []core.Probe{
			core.ProbeForwardRetried, core.ProbeParked, core.ProbeStreamGap, core.ProbePeerDown, core.ProbePeerReturned,
			core.ProbeConfirming, core.ProbeConditionUnmet, core.ProbeKeyLocked, core.ProbeWriteReplayed, core.ProbeIntentMet,
		} {
			swarm.Situations = append(swarm.Situations, string(probe))
		}
		schedule = swarm.Draw(seed)
	}
	if draw.Below(4) == 0 { // one disk is destroyed, often with writes that no other has
		node, at := netsim.Nodes(netsim.NodeID(draw.Below(uint64(s.Unshared)))), draw.Between(s.From+2*netsim.Second, s.To)
		if before := draw.Between(milli, 2*netsim.Second); draw.Below(3) > 0 {
			schedule = append(schedule, netsim.Fault{Kind: netsim.Isolate, Nodes: node, Peers: all &^ node, At: at - before, For: before + milli})
		}
		schedule = append(schedule, netsim.Fault{Kind: netsim.Wipe, Nodes: node, At: at, For: draw.Between(100*milli, netsim.Second)})
	}
	if bursts := seed.Stream("faults in bursts"); bursts.Below(3) == 0 {
		schedule = append(schedule, burstFaults(&bursts, s, lastBurst)...)
	}
	if isAimed {
		schedule = append(schedule, aimedFaults(&aims, s)...)
	}
	outages, minority := breakMinority(seed, &draw, s, lastBurst, rotates)
	return append(schedule, outages...), minority
}

// burstFaults crashes a node, or cuts a link in one or both directions, in the middle of a few bursts before end.
func burstFaults(draw *netsim.Stream, s Shape, end netsim.Time) (schedule netsim.Schedule) {
	for range 1 + draw.Below(3) {
		one := netsim.NodeID(draw.Below(uint64(s.Nodes)))
		f := netsim.Fault{Kind: []netsim.FaultKind{netsim.Crash, netsim.Tear, netsim.Block, netsim.Isolate}[draw.Below(4)], Nodes: netsim.Nodes(one)}
		if f.Kind == netsim.Block || f.Kind == netsim.Isolate {
			f.Peers = pickNode(draw, netsim.FirstNodes(s.Nodes)&^f.Nodes)
		}
		f.At = s.From + s.Round*netsim.Time(draw.Below(uint64((end-s.From)/s.Round))) + draw.Between(0, 40*milli)
		f.For = min(draw.Between(20*milli, 3*s.Round), s.To-f.At)
		schedule = append(schedule, f)
	}
	return schedule
}

// rollingRestart shuts down each node in turn before end. Each is down for the first half of its turn.
func rollingRestart(s Shape, end netsim.Time) (schedule netsim.Schedule) {
	turn := (end - s.From - s.Round) / netsim.Time(s.Nodes)
	for node := range netsim.NodeID(s.Nodes) {
		schedule = append(schedule, netsim.Fault{Kind: netsim.Stop, Nodes: netsim.Nodes(node), At: s.From + s.Round + netsim.Time(node)*turn, For: turn / 2})
	}
	return schedule
}

// linkFailures cuts or clogs the link between two nodes during each burst of operations before end. A node that
// coordinates a transaction then keeps running, while some owners consider it down and abort the transaction.
func linkFailures(draw *netsim.Stream, s Shape, end netsim.Time) (schedule netsim.Schedule) {
	for burst := s.From; burst < end; burst += s.Round {
		one := draw.Below(uint64(s.Nodes))
		other := (one + 1 + draw.Below(uint64(s.Nodes-1))) % uint64(s.Nodes)
		f := netsim.Fault{Kind: netsim.Isolate, Nodes: netsim.Nodes(netsim.NodeID(one)), Peers: netsim.Nodes(netsim.NodeID(other))}
		if draw.Below(2) == 0 {
			f.Kind = netsim.Clog
		}
		f.At = burst + draw.Between(0, 40*milli)
		f.For = min(draw.Between(s.Round, 3*s.Round), s.To-f.At)
		schedule = append(schedule, f)
	}
	return schedule
}

// failovers takes out one node after another until end, for long enough that the others take over. Each goes just
// before a burst of operations, and at about the time when the last one returns. If rotates is true, they alternate
// between the first two nodes, which are the most likely to lead.
func failovers(draw *netsim.Stream, s Shape, end netsim.Time, rotates bool) (schedule netsim.Schedule) {
	for node := netsim.NodeID(0); end > s.From+3*s.Round; node = 1 - node {
		if !rotates {
			node = netsim.NodeID(draw.Below(uint64(s.Nodes)))
		}
		length := min(s.Round*netsim.Time(2+draw.Below(3)), end-s.From-s.Round)
		end -= length
		schedule = append(schedule, outage(draw, s, node, end-draw.Between(0, 20*milli), length+50*milli-draw.Between(0, 100*milli)))
	}
	slices.Reverse(schedule)
	return schedule
}

// outage returns a fault that takes a node out of the cluster. Clients can still reach an isolated node.
func outage(draw *netsim.Stream, s Shape, node netsim.NodeID, at, length netsim.Time) netsim.Fault {
	kinds := []netsim.FaultKind{netsim.Isolate, netsim.Isolate, netsim.Crash, netsim.Pause}
	f := netsim.Fault{Kind: kinds[draw.Below(uint64(len(kinds)))], Nodes: netsim.Nodes(node), At: at, For: length}
	if f.Kind == netsim.Isolate {
		f.Peers = netsim.FirstNodes(s.Nodes) &^ f.Nodes
	}
	return f
}
