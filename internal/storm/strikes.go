package storm

import (
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Strike is a way to disturb the node that has reached a certain moment.
type Strike uint8

// The strikes.
const (
	Deafen   Strike = iota // it receives nothing, so its entries commit without its knowledge
	Depose                 // it is also cut off once its messages have left, and returns soon after an election
	Demote                 // it also has a full disk for a moment, so the others elect a leader while its requests wait
	Stall                  // its messages are held back, or it is paused
	Crash                  // it crashes before or after its messages have left
	Separate               // the sides lose contact with each other
	Strikes                // the number of strikes
)

// Strike returns the faults that carry out a strike.
func (s Storm) Strike(draw *netsim.Stream, how Strike, when netsim.Trigger) netsim.Schedule {
	others := s.Targets | netsim.ButMet
	delay := draw.Between(0, 4*milli<<draw.Below(5)) // in the range of a sync and a message
	f := netsim.Fault{Kind: netsim.Block, When: when, For: draw.Between(s.Timeout, 3*s.Timeout), Nodes: others, Peers: netsim.Met}
	switch {
	case how == Depose:
		f.For = draw.Between(s.Timeout*3/4, s.Timeout*5/4)
		mute := f
		mute.Nodes = netsim.Met
		mute.Peers = others
		mute.When.After = delay
		mute.For = f.For - delay
		return netsim.Schedule{f, mute}
	case how == Demote:
		f.For = draw.Between(s.Timeout/8, s.Timeout*2/3)
		when.After = delay
		return netsim.Schedule{f, {Kind: netsim.FillDisk, When: when, For: f.For, Nodes: netsim.Met}}
	case how == Stall && draw.Below(3) > 0:
		f.Kind = netsim.Clog
		f.Nodes = netsim.Met
		f.Peers = others
	case how == Stall:
		f = netsim.Fault{Kind: netsim.Pause, When: when, For: f.For, Nodes: netsim.Met}
	case how == Crash:
		when.After = delay
		f = netsim.Fault{Kind: netsim.Crash, When: when, For: draw.Between(20*milli, 2*s.Timeout), Nodes: netsim.Met}
	case how == Separate && len(s.Sides) > 1: // for so long that a request times out, and its retry is rejected
		f = netsim.Fault{Kind: netsim.Partition, When: when, For: draw.Between(2*s.Timeout, 3*s.Timeout), Groups: s.Sides}
	}
	return netsim.Schedule{f}
}

// restartsAtSyncs crashes a node, or all, next to a write, and restarts it at once.
func (s Storm) restartsAtSyncs(draw *netsim.Stream) (schedule netsim.Schedule) {
	step := uint64(2) << draw.Below(4)
	down := Spread(draw, milli, 9)
	cutsPower := draw.Below(4) == 0
	count := 10 << draw.Below(3)
	for range count {
		f := netsim.Fault{Kind: netsim.Crash, Nodes: netsim.Met, For: between(draw, milli, down)}
		f.When = netsim.Trigger{Probe: netsim.PointSynced, By: s.Targets, Skip: uint32(draw.Below(step))}
		f.When.Since = between(draw, s.Begin, s.End)
		if draw.Below(3) == 0 {
			f.Kind = pick(draw, netsim.Crash, netsim.Tear)
			f.When.Probe = netsim.PointWriting
		}
		if cutsPower && draw.Below(2) == 0 {
			f.Nodes = s.Targets
		}
		schedule = append(schedule, f)
	}
	return schedule
}

// moments returns triggers for one kind of moment throughout the storm, such as "just after a node has got a vote".
func (s Storm) moments(draw *netsim.Stream) (triggers []netsim.Trigger) {
	cues := s.Cues
	isRare := func(c Cue) bool { return c.Rare }
	if draw.Below(2) == 0 && slices.ContainsFunc(cues, isRare) {
		cues = slices.DeleteFunc(slices.Clone(cues), func(c Cue) bool { return !c.Rare })
	}
	cues = pickByName(draw, cues, 1, func(c Cue) string { return c.Probe })
	if len(cues) == 0 {
		return nil
	}
	apart := s.Timeout << draw.Below(3)
	if cues[0].Rare { // few occurrences should be missed
		apart /= 2
	}
	delay := pick(draw, 0, 10*milli, s.Timeout/4, s.Timeout)
	skip := pick[uint32](draw, 0, 0, 1, 2) // a quorum takes several messages
	for since := s.Begin; since < s.End && len(triggers) < maxRepeats; since += between(draw, apart/2+1, 3*apart/2+1) {
		when := netsim.Trigger{Probe: cues[0].Probe, By: s.Targets, Since: since, Skip: skip}
		if draw.Below(2) == 0 {
			when.After = between(draw, 0, delay)
		}
		triggers = append(triggers, when)
	}
	return triggers
}

// cutsAtCues cuts off each node that reaches one kind of moment. If that is an election, one failover follows another.
func (s Storm) cutsAtCues(draw *netsim.Stream) (schedule netsim.Schedule) {
	const (
		isolate = iota
		leaveOnePeer
		takeOnePeer
		mute
		deafen
		stall
	)
	how := pick(draw,
		isolate, isolate, isolate, isolate, isolate, leaveOnePeer,
		takeOnePeer, mute, deafen, stall, leaveOnePeer, leaveOnePeer)
	for _, when := range s.moments(draw) {
		f := netsim.Fault{Kind: netsim.Isolate, When: when, Nodes: netsim.Met, Peers: s.Targets | netsim.ButMet}
		f.For = between(draw, s.Timeout/2, 2*s.Timeout)
		switch how {
		case leaveOnePeer:
			f.Peers &^= PickNode(draw, s.Targets)
		case takeOnePeer:
			peer := PickNode(draw, s.Targets)
			f = netsim.Fault{Kind: netsim.Partition, When: when, For: f.For, Groups: []netsim.NodeSet{peer | netsim.Met, s.Targets &^ peer}}
		case mute:
			f.Kind = netsim.Block
		case deafen:
			f = s.Strike(draw, Deafen, when)[0]
		case stall:
			f = s.Strike(draw, Stall, when)[0]
		}
		schedule = append(schedule, f)
	}
	return schedule
}

// restartsAtCues crashes each node that reaches one kind of moment, or all nodes then, and mostly restarts them at once.
func (s Storm) restartsAtCues(draw *netsim.Stream) (schedule netsim.Schedule) {
	nodes := pick(draw, netsim.Met, netsim.Met, netsim.Met, netsim.Met, s.Targets)
	down := pick(draw, 2*milli, 2*milli, 20*milli, 2*s.Timeout)
	for _, when := range s.moments(draw) {
		schedule = append(schedule, netsim.Fault{Kind: netsim.Crash, When: when, Nodes: nodes, For: between(draw, down/4, down)})
	}
	return schedule
}
