package faults

import (
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/kvsim/protocol"
	"github.com/sequitur-kv/sequitur/netsim"
)

// IsAimed reports whether the faults of a seed are aimed at the phases of elections, commands and transactions, so that its
// workload should have many of them.
func IsAimed(seed netsim.Seed) bool { return seed.Draw("aims at phases")%5 < 2 }

// strike is a way to disturb the node that has reached a phase.
type strike uint8

const (
	deafen   strike = iota // it receives nothing, so its entries commit without its knowledge
	depose                 // it is also cut off once its messages have left, and returns soon after an election
	demote                 // it also has a full disk for a moment, so the others elect a leader while its commands wait
	stall                  // its messages are held back, or it is paused
	crash                  // it crashes before or after its messages have left
	separate               // the shards or regions lose contact with each other
	strikes                // the number of strikes
)

// targets lists the moments at which aimed faults begin.
var targets = []struct {
	probe   string
	hits    uint64   // about how often a run reaches it early enough
	strikes []strike // that test it best
}{
	{string(protocol.CommandLogged), 24, []strike{demote, depose, deafen}},
	{string(protocol.CommandLogged), 8, []strike{demote, depose, crash}},
	{string(protocol.LoggedAfterLock), 2, []strike{deafen, deafen, depose, demote}},
	{string(protocol.IntentLogged), 16, []strike{demote, depose, deafen, separate}},
	{string(protocol.CommitLogged), 6, []strike{separate, separate, deafen, demote, depose}},
	{string(protocol.CommitLogged), 3, []strike{separate}},
	{string(protocol.LockSent), 16, []strike{stall, crash}},
	{string(protocol.LockRepeated), 1, []strike{crash, deafen}},
	{string(protocol.CommitProposed), 6, []strike{stall, stall, deafen, crash}},
	{string(protocol.ResolveSent), 8, []strike{stall, crash, separate}},
	{string(core.ProbeJointRecovered), 2, []strike{stall, crash}},
	{string(core.ProbeMandateSought), 6, []strike{stall, depose, crash}},
	{string(protocol.Voted), 4, []strike{crash, crash, stall}},
	{string(protocol.Elected), 3, []strike{depose, deafen, crash}},
	{string(core.ProbeLeadershipTransferred), 1, []strike{depose, crash}},
	{string(core.ProbeMandateLevel), 1, []strike{depose, crash}},
}

// aimedFaults returns a few faults that begin when a node reaches one of the targets.
func aimedFaults(draw *netsim.Stream, s Shape) (schedule netsim.Schedule) {
	for range 3 + draw.Below(4) {
		target := targets[draw.Below(uint64(len(targets)))]
		how := target.strikes[draw.Below(uint64(len(target.strikes)))]
		if draw.Below(5) == 0 {
			how = strike(draw.Below(uint64(strikes)))
		}
		when := netsim.Trigger{Probe: target.probe, Skip: uint32(draw.Below(target.hits))}
		schedule = append(schedule, how.faults(draw, s, when)...)
	}
	return schedule
}

// faults returns the faults that carry out a strike.
func (how strike) faults(draw *netsim.Stream, s Shape, when netsim.Trigger) netsim.Schedule {
	others := netsim.FirstNodes(s.Nodes) | netsim.ButMet
	delay := draw.Between(0, 4*milli<<draw.Below(5)) // in the range of a sync and a message
	f := netsim.Fault{Kind: netsim.Block, When: when, For: draw.Between(s.SuspectAfter, 3*s.SuspectAfter), Nodes: others, Peers: netsim.Met}
	switch sides := s.sides(); {
	case how == depose:
		f.For = draw.Between(s.SuspectAfter*3/4, s.SuspectAfter*5/4)
		mute := f
		mute.Nodes, mute.Peers, mute.When.After, mute.For = netsim.Met, others, delay, f.For-delay
		return netsim.Schedule{f, mute}
	case how == demote:
		f.For = draw.Between(s.SuspectAfter/8, s.SuspectAfter*2/3)
		unfit := f
		unfit.Kind, unfit.Nodes, unfit.Peers, unfit.When.After = netsim.FillDisk, netsim.Met, 0, delay
		return netsim.Schedule{f, unfit}
	case how == stall && draw.Below(3) > 0:
		f.Kind, f.Nodes, f.Peers = netsim.Clog, netsim.Met, others
	case how == stall:
		f.Kind, f.Nodes, f.Peers = netsim.Pause, netsim.Met, 0
	case how == crash:
		f.Kind, f.Nodes, f.Peers, f.When.After = netsim.Crash, netsim.Met, 0, delay
		f.For = draw.Between(20*milli, 2*s.SuspectAfter)
	case how == separate && len(sides) > 1:
		f.Kind, f.Nodes, f.Peers, f.Groups = netsim.Partition, 0, 0, sides
		f.For = draw.Between(2*s.SuspectAfter, 3*s.SuspectAfter) // a request times out, and its retry is rejected
	}
	return netsim.Schedule{f}
}

// sides returns the nodes of each region, or else of each initial shard.
func (s Shape) sides() (sides []netsim.NodeSet) {
	if len(s.Regions) > 0 {
		return s.Regions
	}
	first := 0
	for _, size := range s.ShardSizes {
		sides, first = append(sides, netsim.FirstNodes(first+size)&^netsim.FirstNodes(first)), first+size
	}
	return sides
}

// failedReturn takes out the preferred region for long enough that others lead. When a leader then begins to hand its
// log back, that region becomes unavailable until s.Heals.
func failedReturn(draw *netsim.Stream, s Shape) netsim.Schedule {
	rest := netsim.FirstNodes(s.Nodes) &^ s.Preferred
	kinds := []netsim.FaultKind{netsim.Stop, netsim.Stop, netsim.FillDisk, netsim.FillDisk, netsim.Crash}
	return netsim.Schedule{
		{Kind: netsim.Stop, Nodes: s.Preferred, At: s.From + draw.Between(0, s.Round/4), For: draw.Between(3*s.Round/2, 5*s.Round/2)},
		{
			Kind: kinds[draw.Below(uint64(len(kinds)))], Nodes: s.Preferred, For: s.Heals,
			When: netsim.Trigger{Probe: string(protocol.EmptyEntry), By: rest},
		},
	}
}
