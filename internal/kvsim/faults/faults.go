// Package faults generates the faults of the mixed scenarios, and derives from the faults of a run what the store can
// be required to do. The patterns that suit any protocol come from package storm.
//
//	faults.go         the random faults
//	aimed.go          the faults that begin in a phase of a command, a transaction or a transfer of leadership
//	leader_change.go  a fault that begins in an election or a handover
//	minority.go       the faults of the minority that stays broken
//	outages.go        which nodes were out of the cluster
//	clocks.go         which clocks were wrong
package faults

import (
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/storm"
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
	Probes     netsim.Time      // if not zero, the minority may instead crash after this time, while the others are probed
	CutsLinks  bool             // the random faults come from Storm.LinkFailures
	HasStorm   bool             // the caller adds a storm, which takes the place of the random faults

	Preferred    netsim.NodeSet // the region in which leaders should be, if any
	SuspectAfter netsim.Time    // the failure timeout of the nodes
}

const milli = netsim.Millisecond

// storm describes the run to the generator of general faults.
func (s Shape) storm() storm.Storm {
	return storm.Storm{
		Targets: netsim.FirstNodes(s.Nodes),
		Begin:   s.From,
		End:     s.To,
		Round:   s.Round,
		Timeout: s.SuspectAfter,
		Sides:   s.sides(),
	}
}

// Generate returns the faults for a seed. Random faults come first. Then a random quorum of each shard is healed, and
// the other nodes, which are returned as minority, stay broken.
func Generate(seed netsim.Seed, s Shape) (schedule netsim.Schedule, minority netsim.NodeSet) {
	draw := seed.Stream("faults")
	all := netsim.FirstNodes(s.Nodes)
	swarm := netsim.Swarm{Targets: all, Begin: s.From, End: s.To, Longest: 4 * netsim.Second, Strongest: 100 * milli}
	lastBurst := s.From + ((s.To-s.From)/s.Round-1)*s.Round
	rotates := false
	aims := seed.Stream("aimed faults")
	isAimed := IsAimed(seed)
	switch kind := draw.Below(6); {
	case s.HasStorm:
	case s.Preferred != 0 && len(s.Regions) > 2 && !isAimed && aims.Below(3) > 0:
		schedule = failedReturn(&aims, s)
		s.Regions = []netsim.NodeSet{s.Preferred} // no other region stays broken
	case isAimed && aims.Below(3) > 0: // nothing else disturbs the phases
	case s.CutsLinks:
		schedule = s.storm().LinkFailures(&draw, lastBurst)
	case kind == 0:
		if seed.Draw("rolling restart")%2 == 0 {
			schedule = s.storm().RollingRestart(lastBurst)
		}
	case kind <= 2:
		rotates = draw.Below(2) == 0
		schedule = s.storm().Failovers(&draw, lastBurst, rotates)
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
		node := netsim.Nodes(netsim.NodeID(draw.Below(uint64(s.Unshared))))
		at := draw.Between(s.From+2*netsim.Second, s.To)
		if before := draw.Between(milli, 2*netsim.Second); draw.Below(3) > 0 {
			schedule = append(schedule, netsim.Fault{
				Kind:  netsim.Isolate,
				Nodes: node,
				Peers: all &^ node,
				At:    at - before,
				For:   before + milli,
			})
		}
		schedule = append(schedule, netsim.Fault{Kind: netsim.Wipe, Nodes: node, At: at, For: draw.Between(100*milli, netsim.Second)})
	}
	if bursts := seed.Stream("faults in bursts"); bursts.Below(3) == 0 {
		schedule = append(schedule, s.storm().BurstFaults(&bursts, lastBurst)...)
	}
	if isAimed {
		schedule = append(schedule, aimedFaults(&aims, s)...)
	}
	outages, minority := breakMinority(seed, &draw, s, lastBurst, rotates)
	if late := seed.Stream("late crash"); s.Probes != 0 && minority != 0 && late.Below(4) == 0 {
		at := s.Probes + late.Between(0, s.Round)
		outages = netsim.Schedule{{Kind: netsim.Crash, Nodes: minority, At: at, For: s.Heals - at}}
	}
	return append(schedule, outages...), minority
}
