package kvsim

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Schedule draws the faults of a seed.
func (s *Scenario) Schedule(seed netsim.Seed) netsim.Schedule {
	if s.Turns.Hits(seed.Draw("in turns")) {
		return s.drawRollingRestart(seed)
	}
	schedule := s.drawAll(seed)
	if !s.FewFaults {
		return schedule
	}
	draw, few := seed.Stream("few faults"), netsim.Schedule{}
	for range min(len(schedule), max(0, int(draw.Below(4))-1)) {
		at := int(draw.Below(uint64(len(schedule))))
		few, schedule = append(few, schedule[at]), slices.Delete(schedule, at, at+1)
	}
	return few
}

func (s *Scenario) drawAll(seed netsim.Seed) netsim.Schedule {
	schedule := append(s.drawFaults(s.Faults, seed, netsim.FirstNodes(s.Servers)), s.Losses.draw(seed, s)...)
	schedule = append(schedule, s.drawReplacement(seed)...)
	schedule = append(schedule, s.drawForgetting(seed)...)
	for _, draw := range s.More {
		schedule = append(schedule, draw(s, seed)...)
	}
	schedule = append(schedule, s.drawFalseSyncs(seed)...)
	if s.Lags.Count == 0 {
		return schedule
	}
	// Shards are filled with contiguous groups of the founders, the larger ones first.
	small, more := s.founders()/s.Shards, s.founders()%s.Shards
	first := 0
	for shard := range s.Shards {
		size := small
		if shard < more {
			size++
		}
		members := netsim.FirstNodes(first+size) &^ netsim.FirstNodes(first)
		schedule = append(schedule, s.drawFaults(s.Lags, netsim.Seed(seed.Draw("lags", uint64(shard))), members)...)
		first += size
	}
	slices.SortStableFunc(schedule, func(a, b netsim.Fault) int { return cmp.Compare(a.At, b.At) })
	return schedule
}

func (s *Scenario) drawFaults(swarm netsim.Swarm, seed netsim.Seed, targets netsim.NodeSet) netsim.Schedule {
	if swarm.Count == 0 {
		return nil
	}
	swarm.Targets = targets
	swarm.Begin, swarm.End = 0, s.ChaosEnd
	return swarm.Draw(seed)
}

// faultGenerator draws the faults that a scenario is about.
type faultGenerator func(s *Scenario, seed netsim.Seed) netsim.Schedule

// pauses are longer than clients wait, of one node after the other or of two at a time.
func pauses(s *Scenario, seed netsim.Seed) (schedule netsim.Schedule) {
	for i := range 6 {
		draw := seed.Stream("pause", uint64(i))
		f := netsim.Fault{Kind: netsim.Pause, For: draw.Between(2*netsim.Second, 15*netsim.Second)}
		f.At = draw.Between(5*netsim.Second, s.ChaosEnd-f.For)
		f.Nodes = netsim.Nodes(netsim.NodeID(draw.Below(uint64(s.Servers))))
		schedule = append(schedule, f)
	}
	return schedule
}

// stalls are pauses or hangs.
func stalls(s *Scenario, seed netsim.Seed) netsim.Schedule {
	if seed.Draw("stalls")%2 == 0 {
		return hangs(s, seed)
	}
	return pauses(s, seed)
}

// stops come at any time, or when a node is in the middle of something. The last one may take the disk along.
func stops(s *Scenario, seed netsim.Seed) netsim.Schedule {
	schedule := s.drawFaults(netsim.Swarm{
		Count: 6, Kinds: kinds{netsim.Stop}, Triggered: share(1, 2),
		Situations: slices.Concat(exchangeTriggers(), configurationTriggers(), leaseTriggers(), []string{probeRestores, probeWaitsForChange, probeNextPage}),
	}, netsim.Seed(seed.Draw("stops")), netsim.FirstNodes(s.Servers))
	if last := &schedule[len(schedule)-1]; s.Servers > 1 && last.Nodes.Len() == 1 && seed.Draw("new disk")%3 == 0 {
		last.Kind = netsim.Replace
	}
	return schedule
}

// targetedFaults wait for what the features of a scenario bring about. Where there are losses, the last one may be one.
func targetedFaults(s *Scenario, seed netsim.Seed) netsim.Schedule {
	schedule := s.drawFaults(netsim.Swarm{
		Count: 12, Longest: s.ChaosEnd / 8, Situations: probeNames(s.Reaches...), Triggered: share(1, 1),
		Kinds: kinds{netsim.Crash, netsim.Isolate, netsim.Pause, netsim.Clog, netsim.Stop, netsim.SlowSync},
	}, netsim.Seed(seed.Draw("ambushes")), netsim.FirstNodes(s.Servers))
	if draw := seed.Stream("ambush"); s.Losses.Wipes > 0 && draw.Below(3) == 0 {
		last := &schedule[len(schedule)-1]
		node := netsim.Nodes(netsim.NodeID(draw.Below(uint64(s.Servers))))
		*last = netsim.Fault{Kind: netsim.Wipe, When: last.When, Nodes: node, For: draw.Between(10*milli, second)}
		if s.Losses.Kills.Num > 0 && draw.Below(3) == 0 {
			last.Kind, last.For = netsim.Kill, 0
		}
	}
	return schedule
}

// memoryFaults take the memory of nodes.
func memoryFaults(s *Scenario, seed netsim.Seed) netsim.Schedule {
	return s.drawFaults(netsim.Swarm{
		Count: 8, Longest: s.ChaosEnd / 8, Kinds: kinds{netsim.ShortMemory, netsim.FillMemory}, Triggered: share(1, 2),
		Situations: slices.Concat(exchangeTriggers(), configurationTriggers(), []string{probeRestores}),
	}, netsim.Seed(seed.Draw("shortages")), netsim.FirstNodes(s.Servers))
}

// hangs have one disk after the other finish nothing. Each sync is to take as long as the fault: so it ends with it.
func hangs(s *Scenario, seed netsim.Seed) (schedule netsim.Schedule) {
	draw := seed.Stream("hangs")
	for at := draw.Between(5*netsim.Second, 10*netsim.Second); ; {
		f := netsim.Fault{Kind: netsim.SlowSync, At: at, For: draw.Between(3*netsim.Second, 15*netsim.Second)}
		f.Amount, f.Nodes = f.For, netsim.Nodes(netsim.NodeID(draw.Below(uint64(s.Servers))))
		if at += f.For + draw.Between(3*netsim.Second, 8*netsim.Second); at > s.ChaosEnd {
			return schedule
		}
		schedule = append(schedule, f)
	}
}

// echoes have messages arrive again when much has changed: one fault after the other, each on all links between servers.
func echoes(s *Scenario, seed netsim.Seed) (schedule netsim.Schedule) {
	draw := seed.Stream("echoes")
	all := netsim.FirstNodes(s.Servers)
	for at := draw.Between(0, 2*netsim.Second); at < s.ChaosEnd; {
		f := netsim.Fault{
			Kind: netsim.Echo, At: at, For: draw.Between(netsim.Second, 4*netsim.Second), Nodes: all, Peers: all,
			Chance: netsim.Ratio{Num: 1, Den: uint32(10 + draw.Below(60))}, Amount: draw.Between(netsim.Second, 8*netsim.Second),
		}
		schedule = append(schedule, f)
		at += f.For + draw.Between(0, 2*netsim.Second)
	}
	return schedule
}

// wrongClock sets the clock of one node wrong: once or twice, or from its start.
func wrongClock(s *Scenario, seed netsim.Seed) (schedule netsim.Schedule) {
	draw := seed.Stream("wrong clock")
	node := netsim.Nodes(netsim.NodeID(draw.Below(uint64(s.Servers))))
	for i := range 1 + draw.Below(2) {
		f := netsim.Fault{Kind: netsim.Skew, Nodes: node, For: netsim.Second << draw.Below(5)}
		f.Amount = 2 * 60 * netsim.Second << draw.Below(7) // up to two hours
		if draw.Below(3) == 0 {
			f.Amount = -f.Amount
		}
		// One after the other: together they would be another amount.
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

// slowClockAndWipe takes the disk of a node whose clock is slow, until the node may be an owner again or longer.
func slowClockAndWipe(s *Scenario, seed netsim.Seed) netsim.Schedule {
	draw := seed.Stream("slow amnesiac")
	node := netsim.Nodes(netsim.NodeID(draw.Below(uint64(s.Servers))))
	slow := netsim.Fault{Kind: netsim.Skew, Nodes: node, Amount: -(2 * 60 * netsim.Second << draw.Below(7)), At: draw.Between(5*netsim.Second, s.ChaosEnd/3)}
	slow.For = draw.Between(10*netsim.Second, s.ChaosEnd-slow.At)
	loss := netsim.Fault{
		Kind: netsim.Wipe, Nodes: node, For: draw.Between(100*netsim.Millisecond, 4*netsim.Second), At: slow.At + draw.Between(0, 5*netsim.Second),
	}
	return netsim.Schedule{slow, loss}
}

// neverStarts keeps the last node from ever running.
func neverStarts(s *Scenario, _ netsim.Seed) netsim.Schedule {
	return netsim.Schedule{{Kind: netsim.Kill, Nodes: netsim.Nodes(netsim.NodeID(s.Servers - 1))}}
}

// interruptions wait for a restore to be under way.
func interruptions(s *Scenario, seed netsim.Seed) netsim.Schedule {
	return s.drawFaults(netsim.Swarm{
		Count: 6, Longest: 6 * netsim.Second,
		Kinds: []netsim.FaultKind{
			netsim.Crash, netsim.Tear, netsim.Isolate, netsim.Pause, netsim.SlowSync, netsim.FillDisk, netsim.ShortMemory, netsim.Stop,
		},
		Situations: []string{probeRestores}, Triggered: netsim.Ratio{Num: 1, Den: 1},
	}, netsim.Seed(seed.Draw("interruptions")), netsim.FirstNodes(s.Servers))
}

// drawFalseSyncs draws the faults of the one node whose disk lies.
func (s *Scenario) drawFalseSyncs(seed netsim.Seed) netsim.Schedule {
	draw := seed.Stream("liar")
	liar := netsim.Nodes(netsim.NodeID(draw.Below(uint64(s.Servers))))
	schedule := s.drawFaults(s.Liar, netsim.Seed(draw.Uint64()), liar)
	if s.Liar.Count == 0 || !draw.Chance(netsim.Ratio{Num: 1, Den: 4}) {
		return schedule
	}
	// The disk of a new life lies while that takes its place, and so keeps little more than which life it is.
	wipe := netsim.Fault{Kind: netsim.Wipe, Nodes: liar, At: draw.Between(4*netsim.Second, s.ChaosEnd/2), For: draw.Between(netsim.Millisecond, netsim.Second)}
	lie := netsim.Fault{Kind: netsim.FalseSync, Nodes: liar, At: wipe.At + wipe.For + draw.Between(10*netsim.Millisecond, 2*netsim.Second)}
	lie.For = draw.Between(100*netsim.Millisecond, 5*netsim.Second)
	tear := netsim.Fault{Kind: netsim.Tear, Nodes: liar, At: lie.At + lie.For - netsim.Millisecond, For: draw.Between(netsim.Millisecond, 100*netsim.Millisecond)}
	return append(schedule, wipe, lie, tear)
}

// Losses are faults that nothing undoes. A run has those of one kind at most, and few: what the store
// promises ends where a majority of its members has lost its memory.
type Losses struct {
	Wipes int          // at most so many nodes lose their disks and restart with an empty memory
	Share netsim.Ratio // of the runs that have them
	Kills netsim.Ratio // share of the other runs in which one node never comes back
	Alone netsim.Ratio // share of the losses that hit a node which has been cut off for a while: it takes writes along
}

// draw draws the losses of a seed.
func (l *Losses) draw(seed netsim.Seed, s *Scenario) (schedule netsim.Schedule) {
	choice := seed.Stream("losses")
	switch {
	case l.Wipes > 1 && choice.Chance(l.Share) && choice.Chance(netsim.Ratio{Num: 1, Den: 4}):
		return l.pair(&choice, s)
	case choice.Chance(l.Share):
		for i := range 1 + choice.Below(uint64(max(1, l.Wipes))) {
			draw := seed.Stream("wipe", i)
			f := netsim.Fault{Kind: netsim.Wipe, For: draw.Between(100*netsim.Millisecond, 8*netsim.Second)}
			f.Nodes = netsim.Nodes(netsim.NodeID(draw.Below(uint64(s.Servers))))
			if draw.Below(2) == 0 {
				f.At = draw.Between(0, s.ChaosEnd*9/10)
				schedule = append(schedule, l.isolateBefore(&draw, s, f.Nodes, f.At)...)
			} else {
				l.trigger(&draw, &f)
			}
			schedule = append(schedule, f)
		}
	case choice.Chance(l.Kills):
		// Not before the store has formed, which needs all of its founders.
		draw := seed.Stream("kill")
		f := netsim.Fault{Kind: netsim.Kill, Nodes: netsim.Nodes(netsim.NodeID(draw.Below(uint64(s.Servers))))}
		l.trigger(&draw, &f)
		schedule = append(schedule, f)
	}
	return schedule
}

// isolateBefore may cut nodes off for a while before a loss: they still serve their clients.
func (l *Losses) isolateBefore(draw *netsim.Stream, s *Scenario, nodes netsim.NodeSet, loss netsim.Time) netsim.Schedule {
	before := min(loss, draw.Between(100*netsim.Millisecond, 4*netsim.Second))
	if !draw.Chance(l.Alone) || before == 0 {
		return nil
	}
	rest := netsim.FirstNodes(s.Servers) &^ nodes
	return netsim.Schedule{{Kind: netsim.Partition, At: loss - before, For: before + netsim.Millisecond, Groups: []netsim.NodeSet{nodes, rest}}}
}

// pair takes the memory of two nodes of a shard that have been cut off together: of the second one when
// it has just said what it holds of the first one's writes.
func (l *Losses) pair(draw *netsim.Stream, s *Scenario) (schedule netsim.Schedule) {
	size := s.founders() / s.Shards
	first := size * int(draw.Below(uint64(s.Shards)))
	one := int(draw.Below(uint64(size)))
	other := (one + 1 + int(draw.Below(uint64(size-1)))) % size
	both := netsim.Nodes(netsim.NodeID(first+one), netsim.NodeID(first+other))
	at := draw.Between(8*netsim.Second, s.ChaosEnd*3/4)
	schedule = l.isolateBefore(draw, s, both, at)
	for i, node := range []int{one, other} {
		f := netsim.Fault{
			Kind: netsim.Wipe, At: at, For: draw.Between(100*netsim.Millisecond, 3*netsim.Second),
			Nodes: netsim.Nodes(netsim.NodeID(first + node)),
		}
		if i == 1 {
			f.At, f.When = 0, netsim.Trigger{Probe: probeRoundComplete}
			if draw.Below(2) == 0 {
				f.When.After = draw.Between(0, 50*netsim.Millisecond)
			}
		}
		schedule = append(schedule, f)
	}
	return schedule
}

// trigger makes a loss wait for a change of the configuration, and sometimes hit the node that met it.
func (l *Losses) trigger(draw *netsim.Stream, f *netsim.Fault) {
	situations := configurationTriggers()
	f.At = 0
	f.When = netsim.Trigger{Probe: situations[draw.Below(uint64(len(situations)))]}
	if draw.Below(3) == 0 {
		f.When.Skip = uint32(draw.Below(6))
	}
	if draw.Below(2) == 0 {
		f.When.After = draw.Between(0, 3*netsim.Second)
	}
	if draw.Below(3) == 0 {
		f.Nodes = netsim.Met
	}
}
