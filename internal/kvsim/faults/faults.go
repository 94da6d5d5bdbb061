// Package faults generates the faults of the mixed scenarios, and derives from the faults of a run what the store can
// be required to do.
package faults

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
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
}

const milli = netsim.Millisecond

// Generate returns the faults for a seed. Random faults come first. Then a random quorum of each shard is healed, and
// the other nodes stay broken.
func Generate(seed netsim.Seed, s Shape) (schedule netsim.Schedule) {
	draw, all := seed.Stream("faults"), netsim.FirstNodes(s.Nodes)
	swarm := netsim.Swarm{Targets: all, Begin: s.From, End: s.To, Longest: 4 * netsim.Second, Strongest: 100 * milli}
	lastBurst, rotates := s.From+((s.To-s.From)/s.Round-1)*s.Round, false
	switch kind := draw.Below(6); {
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
	if len(s.Regions) > 0 { // a whole region fails
		f := outage(&draw, s, 0, lastBurst, s.Heals-lastBurst)
		if f.Nodes = s.Regions[draw.Below(uint64(len(s.Regions)))]; f.Kind == netsim.Isolate {
			f.Peers = all &^ f.Nodes
		}
		return append(schedule, f)
	}
	first := 0
	for _, size := range s.ShardSizes {
		offset := int(draw.Below(uint64(size)))
		if first == 0 && rotates {
			offset = 1
		}
		for i := range (size - 1) / 2 { // the largest minority
			node, at := netsim.NodeID(first+(offset+i)%size), lastBurst-draw.Between(0, 20*milli)
			schedule = append(schedule, outage(&draw, s, node, at, s.Heals-at))
		}
		first += size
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

// Broken returns the nodes that were out of the cluster for the whole of a period. steady is false if any other fault
// had an effect in that period.
func Broken(reports []netsim.FaultReport, nodes int, from, to netsim.Time) (broken netsim.NodeSet, steady bool) {
	for i := range reports {
		f := &reports[i]
		ended := f.Ended + clockError(f) // hybrid clocks stay ahead until the true time has caught up
		switch kind := f.Effect.Kind; {
		case f.Touched == 0 || f.Began > to || ended < from && kind != netsim.Kill:
		case f.Began > from || f.Ended < to && kind != netsim.Kill:
			return 0, false
		case kind == netsim.Crash || kind == netsim.Pause || kind == netsim.Kill || kind == netsim.Wipe,
			kind == netsim.Isolate && (f.Effect.Peers == 0 || f.Effect.Nodes|f.Effect.Peers == netsim.FirstNodes(nodes)):
			broken |= f.Effect.Nodes
		default:
			return 0, false
		}
	}
	return broken, true
}

// ClockErrors returns the periods in which a wall clock was wrong.
func ClockErrors(reports []netsim.FaultReport) (errors []oracle.ClockError) {
	for i := range reports {
		if f := &reports[i]; clockError(f) > 0 {
			errors = append(errors, oracle.ClockError{From: f.Began.Duration(), To: f.Ended.Duration(), Amount: clockError(f).Duration()})
		}
	}
	return errors
}

// clockError returns the most by which a fault has made a clock wrong.
func clockError(f *netsim.FaultReport) netsim.Time {
	switch f.Effect.Kind {
	case netsim.Skew, netsim.Jump:
		return max(f.Effect.Amount, -f.Effect.Amount)
	case netsim.Freeze:
		return f.Ended - f.Began
	default:
		return 0
	}
}
