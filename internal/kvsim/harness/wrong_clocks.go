package harness

import (
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/netsim"
)

// ClockAtBoot is the name of the modifier that starts a minority of the nodes with wrong clocks.
const ClockAtBoot = "clock-at-boot"

// clockAtBootFaults gives a minority of the nodes a wrong clock, and restarts them while they can reach no other node:
// either first after a power cut, or behind a partition.
func clockAtBootFaults(s *Cluster, seed netsim.Seed) netsim.Schedule {
	draw := seed.Stream("wrong clock") // shared with wrongClockFaults, so that the wrong clocks stay a minority
	first := int(draw.Below(uint64(s.Servers)))
	minority := netsim.Nodes(netsim.NodeID(first))
	for range (s.NumInitialMembers()-1)/2 - 1 { // they may be most or all owners of a shard
		minority |= netsim.Nodes(netsim.NodeID(draw.Below(uint64(s.Servers))))
	}
	others := netsim.FirstNodes(s.Servers) &^ minority
	at := draw.Between(s.ChaosEnd/8, s.ChaosEnd/3)
	alone := draw.Between(s.ChaosEnd/40, s.ChaosEnd/5)
	clock := netsim.Fault{
		Kind:   netsim.Skew,
		Nodes:  minority,
		At:     at,
		For:    draw.Between(alone/2, 2*alone),
		Amount: draw.Between(250*milli, 500*milli) << draw.Below(2<<draw.Below(4)+8), // up to 48 days
	}
	if draw.Below(3) == 0 {
		clock.Amount = -clock.Amount
	}
	schedule := netsim.Schedule{clock, {Kind: netsim.Crash, Nodes: minority, At: at, For: draw.Between(milli, alone/4)}}
	if others != 0 && draw.Below(3) == 0 {
		return append(schedule, netsim.Fault{Kind: netsim.Partition, Groups: []netsim.NodeSet{minority, others}, At: at, For: alone})
	}
	for node := range netsim.NodeID(s.Servers) {
		if others.Has(node) { // they return one by one, so that a wrong clock meets a single right one
			schedule = append(schedule, netsim.Fault{
				Kind:  netsim.Crash,
				Nodes: netsim.Nodes(node),
				At:    at,
				For:   draw.Between(alone/2, 3*alone/2),
			})
		}
	}
	return schedule
}

// AreFastClocksOutvoted reports whether at most one clock has been fast so far, and never had to be trusted.
func (r *Run) AreFastClocksOutvoted() bool {
	return r.Impact.fastClocks.Len() <= 1 && !r.Impact.hadSoleMember
}

// CountJoined returns the number of members that have an incarnation, and thus a clock.
func CountJoined(c *view.Configuration) (count int) {
	for i := range c.Members {
		if c.Members[i].Life != 0 && !c.IsProxy(i) {
			count++
		}
	}
	return count
}

// wrongClockFaults skews the clock of one node once or twice, possibly from its start.
func wrongClockFaults(s *Cluster, seed netsim.Seed) (schedule netsim.Schedule) {
	draw := seed.Stream("wrong clock")
	node := netsim.Nodes(netsim.NodeID(draw.Below(uint64(s.Servers))))
	for i := range 1 + draw.Below(2) {
		f := netsim.Fault{Kind: netsim.Skew, Nodes: node, For: netsim.Second << draw.Below(5)}
		f.Amount = 2 * 60 * netsim.Second << draw.Below(7) // up to two hours
		if draw.Below(3) == 0 {
			f.Amount = -f.Amount
		}
		// The faults must not overlap, or their offsets would add up.
		half := s.ChaosEnd / 2
		f.For = min(f.For, half)
		f.At = half*netsim.Time(i) + draw.Between(0, half-f.For)
		if i == 0 && draw.Below(4) == 0 {
			f.At = 0
		}
		schedule = append(schedule, f)
	}
	return schedule
}

// SlowClockAndWipeFaults wipes the disk of a node whose clock is behind. The skew lasts at least until the node can be
// an owner again.
func SlowClockAndWipeFaults(s *Cluster, seed netsim.Seed) netsim.Schedule {
	draw := seed.Stream("slow amnesiac")
	node := netsim.Nodes(netsim.NodeID(draw.Below(uint64(s.Servers))))
	slow := netsim.Fault{
		Kind:   netsim.Skew,
		Nodes:  node,
		Amount: -(2 * 60 * netsim.Second << draw.Below(7)),
		At:     draw.Between(5*netsim.Second, s.ChaosEnd/3),
	}
	slow.For = draw.Between(10*netsim.Second, s.ChaosEnd-slow.At)
	loss := netsim.Fault{
		Kind:  netsim.Wipe,
		Nodes: node,
		For:   draw.Between(100*netsim.Millisecond, 4*netsim.Second),
		At:    slow.At + draw.Between(0, 5*netsim.Second),
	}
	return netsim.Schedule{slow, loss}
}
