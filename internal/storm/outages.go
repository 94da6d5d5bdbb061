package storm

import (
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
)

// maxRepeats limits the faults of one pattern.
const maxRepeats = 100

// Outage returns a fault that takes nodes out of the cluster. Clients can still reach isolated nodes.
func (s Storm) Outage(draw *netsim.Stream, nodes netsim.NodeSet, at, length netsim.Time) netsim.Fault {
	f := netsim.Fault{Kind: pick(draw, netsim.Isolate, netsim.Isolate, netsim.Crash, netsim.Pause), Nodes: nodes, At: at, For: length}
	if f.Kind == netsim.Isolate {
		f.Peers = s.Targets &^ nodes
	}
	return f
}

// Failovers takes out one node after another until end, for a few rounds each. Each goes just before a burst of
// requests, and at about the time when the last one returns. If rotates is true, they alternate between the first two
// nodes, which are the most likely to lead.
func (s Storm) Failovers(draw *netsim.Stream, end netsim.Time, rotates bool) (schedule netsim.Schedule) {
	for turn := uint64(0); end > s.Begin+3*s.Round && turn < maxRepeats; turn++ {
		node := nthNode(s.Targets, turn%2)
		if !rotates {
			node = PickNode(draw, s.Targets)
		}
		length := min(s.Round*netsim.Time(2+draw.Below(3)), end-s.Begin-s.Round)
		end -= length
		at := end - draw.Between(0, 20*milli)
		length += 50*milli - draw.Between(0, 100*milli)
		schedule = append(schedule, s.Outage(draw, node, at, length))
	}
	slices.Reverse(schedule)
	return schedule
}

func (s Storm) randomFailovers(draw *netsim.Stream) netsim.Schedule {
	s.Round = max(s.Timeout/2, 50*milli)
	return s.Failovers(draw, s.End, draw.Below(4) == 0)
}

// RollingRestart shuts down each node in turn before end. Each is down for the first half of its turn.
func (s Storm) RollingRestart(end netsim.Time) (schedule netsim.Schedule) {
	turn := (end - s.Begin - s.Round) / netsim.Time(s.Targets.Len())
	for i := range s.Targets.Len() {
		at := s.Begin + s.Round + netsim.Time(i)*turn
		schedule = append(schedule, netsim.Fault{Kind: netsim.Stop, Nodes: nthNode(s.Targets, uint64(i)), At: at, For: turn / 2})
	}
	return schedule
}

// partitions makes one cut of the same shape follow another.
func (s Storm) partitions(draw *netsim.Stream) (schedule netsim.Schedule) {
	const (
		split = iota
		bridge
		oneWay
		pause
	)
	shape := pick(draw, bridge, oneWay, pause, split, split, split, split, bridge)
	for at := s.Begin; at < s.End && len(schedule) < maxRepeats; {
		side := pickSide(draw, s.Targets)
		rest := s.Targets &^ side
		f := netsim.Fault{Kind: netsim.Partition, Groups: []netsim.NodeSet{side, rest}}
		switch shape {
		case bridge: // all other nodes still reach both ends
			f.Groups = []netsim.NodeSet{PickNode(draw, side), PickNode(draw, rest)}
		case oneWay:
			f = netsim.Fault{Kind: pick(draw, netsim.Clog, netsim.Block), Nodes: side, Peers: rest}
		case pause:
			f = netsim.Fault{Kind: netsim.Pause, Nodes: PickNode(draw, s.Targets)}
		}
		f.At = at
		f.For = between(draw, s.Timeout/2, 2*s.Timeout)
		at += f.For
		schedule = append(schedule, f)
	}
	return schedule
}

// flappingLinks makes each link fail and return on its own.
func (s Storm) flappingLinks(draw *netsim.Stream) (schedule netsim.Schedule) {
	kind := pick(draw, netsim.Isolate, netsim.Block, netsim.Clog)
	pace := max(1, s.Timeout>>draw.Below(3))
	for range min(2*maxRepeats, int((s.End-s.Begin)/pace)*(s.Targets.Len()-1)) {
		from := PickNode(draw, s.Targets)
		f := netsim.Fault{Kind: kind, Nodes: from, Peers: PickNode(draw, s.Targets&^from)}
		f.At = between(draw, s.Begin, s.End)
		f.For = between(draw, pace/2+1, 2*pace)
		schedule = append(schedule, f)
	}
	return schedule
}

// LinkFailures cuts or clogs the link between two nodes during each burst of requests before end. A node that
// coordinates a transaction then keeps running, while some participants consider it down.
func (s Storm) LinkFailures(draw *netsim.Stream, end netsim.Time) (schedule netsim.Schedule) {
	count := uint64(s.Targets.Len())
	for burst := s.Begin; burst < end; burst += s.Round {
		one := draw.Below(count)
		other := (one + 1 + draw.Below(count-1)) % count
		f := netsim.Fault{Kind: netsim.Isolate, Nodes: nthNode(s.Targets, one), Peers: nthNode(s.Targets, other)}
		if draw.Below(2) == 0 {
			f.Kind = netsim.Clog
		}
		f.At = burst + draw.Between(0, 40*milli)
		f.For = min(draw.Between(s.Round, 3*s.Round), s.End-f.At)
		schedule = append(schedule, f)
	}
	return schedule
}

// BurstFaults crashes a node, or cuts a link in one or both directions, in the middle of a few bursts before end.
func (s Storm) BurstFaults(draw *netsim.Stream, end netsim.Time) (schedule netsim.Schedule) {
	for range 1 + draw.Below(3) {
		f := netsim.Fault{Nodes: PickNode(draw, s.Targets)}
		f.Kind = pick(draw, netsim.Crash, netsim.Tear, netsim.Block, netsim.Isolate)
		if f.Kind == netsim.Block || f.Kind == netsim.Isolate {
			f.Peers = PickNode(draw, s.Targets&^f.Nodes)
		}
		f.At = s.pickBurst(draw, end) + draw.Between(0, 40*milli)
		f.For = min(draw.Between(20*milli, 3*s.Round), s.End-f.At)
		schedule = append(schedule, f)
	}
	return schedule
}

// pickBurst returns the time of a random burst of requests before end.
func (s Storm) pickBurst(draw *netsim.Stream, end netsim.Time) netsim.Time {
	return s.Begin + s.Round*netsim.Time(draw.Below(uint64((end-s.Begin)/s.Round)))
}

func (s Storm) burstFaultsThroughout(draw *netsim.Stream) (schedule netsim.Schedule) {
	if s.Round < 50*milli || s.End-s.Begin < s.Round {
		return nil
	}
	for range 6 {
		schedule = append(schedule, s.BurstFaults(draw, s.End)...)
	}
	return schedule
}

// powerCuts crashes all nodes at once, each time during a burst of requests.
func (s Storm) powerCuts(draw *netsim.Stream) (schedule netsim.Schedule) {
	for range 1 + draw.Below(6) {
		f := netsim.Fault{Kind: pick(draw, netsim.Crash, netsim.Tear), Nodes: s.Targets, For: Spread(draw, milli, 9)}
		f.At = s.pickBurst(draw, s.End) + Spread(draw, 2*milli, 6)
		schedule = append(schedule, f)
	}
	return schedule
}
