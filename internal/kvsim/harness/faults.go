package harness

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Schedule generates the fault schedule for a seed.
func (s *Cluster) Schedule(seed netsim.Seed) netsim.Schedule {
	if s.restartsInTurns(seed) {
		return s.generateRollingRestartFaults(seed)
	}
	schedule := s.generateAllFaults(seed)
	if s.FewFaults {
		schedule = pickFewFaults(schedule, seed)
	}
	if s.Upgrades {
		schedule = append(schedule, upgradeFaults(s, seed)...)
	}
	return schedule
}

func (s *Cluster) restartsInTurns(seed netsim.Seed) bool {
	return s.RollingRestarts.Hits(seed.Draw("in turns"))
}

// pickFewFaults returns at most two of the faults of schedule, which it modifies.
func pickFewFaults(schedule netsim.Schedule, seed netsim.Seed) netsim.Schedule {
	draw, few := seed.Stream("few faults"), netsim.Schedule{}
	for range min(len(schedule), max(0, int(draw.Below(4))-1)) {
		at := int(draw.Below(uint64(len(schedule))))
		few, schedule = append(few, schedule[at]), slices.Delete(schedule, at, at+1)
	}
	return few
}

func (s *Cluster) generateAllFaults(seed netsim.Seed) netsim.Schedule {
	schedule := append(s.generateFaults(s.Faults, seed, netsim.FirstNodes(s.Servers)), s.Losses.generateFaults(seed, s)...)
	schedule = append(schedule, s.generateReplacementFaults(seed)...)
	schedule = append(schedule, s.generateForgettingFaults(seed)...)
	for _, draw := range s.ExtraFaults {
		schedule = append(schedule, draw(s, seed)...)
	}
	schedule = append(schedule, s.generateFalseSyncFaults(seed)...)
	if s.Lags.Count == 0 {
		return schedule
	}
	// The initial members are assigned to shards in contiguous groups, larger groups first.
	small, more := s.NumInitialMembers()/s.Shards, s.NumInitialMembers()%s.Shards
	first := 0
	for shard := range s.Shards {
		size := small
		if shard < more {
			size++
		}
		members := netsim.FirstNodes(first+size) &^ netsim.FirstNodes(first)
		schedule = append(schedule, s.generateFaults(s.Lags, netsim.Seed(seed.Draw("lags", uint64(shard))), members)...)
		first += size
	}
	slices.SortStableFunc(schedule, func(a, b netsim.Fault) int { return cmp.Compare(a.At, b.At) })
	return schedule
}

func (s *Cluster) generateFaults(swarm netsim.Swarm, seed netsim.Seed, targets netsim.NodeSet) netsim.Schedule {
	if swarm.Count == 0 {
		return nil
	}
	swarm.Targets = targets
	swarm.Begin, swarm.End = 0, s.ChaosEnd
	return swarm.Draw(seed)
}

// FaultGenerator generates the faults specific to a scenario.
type FaultGenerator func(s *Cluster, seed netsim.Seed) netsim.Schedule

// PauseFaults generates node pauses that can outlast client timeouts. They may overlap.
func PauseFaults(s *Cluster, seed netsim.Seed) (schedule netsim.Schedule) {
	for i := range 6 {
		draw := seed.Stream("pause", uint64(i))
		f := netsim.Fault{Kind: netsim.Pause, For: draw.Between(2*netsim.Second, 15*netsim.Second)}
		f.At = draw.Between(5*netsim.Second, s.ChaosEnd-f.For)
		f.Nodes = netsim.Nodes(netsim.NodeID(draw.Below(uint64(s.Servers))))
		schedule = append(schedule, f)
	}
	return schedule
}

// stallFaults generates either pauses or disk hangs.
func stallFaults(s *Cluster, seed netsim.Seed) netsim.Schedule {
	if seed.Draw("stalls")%2 == 0 {
		return DiskHangFaults(s, seed)
	}
	return PauseFaults(s, seed)
}

// shutdownFaults generates graceful shutdowns, at random times or while a node is in the middle of a task. The last one
// may also replace the disk.
func shutdownFaults(s *Cluster, seed netsim.Seed) netsim.Schedule {
	schedule := s.generateFaults(netsim.Swarm{
		Count: 6, Kinds: kinds{netsim.Stop}, Triggered: ratio(1, 2),
		Situations: slices.Concat(ExchangeTriggers(), ConfigurationTriggers(), CommandTriggers(), []string{ProbeRestores, ProbeWaitsForChange, ProbeNextPage}),
	}, netsim.Seed(seed.Draw("stops")), netsim.FirstNodes(s.Servers))
	if last := &schedule[len(schedule)-1]; s.Servers > 1 && last.Nodes.Len() == 1 && seed.Draw("new disk")%3 == 0 {
		last.Kind = netsim.Replace
	}
	return schedule
}

// targetedFaults generates faults triggered by the scenario's required probes. If the scenario allows permanent losses,
// the last fault may erase a disk or kill a node.
func targetedFaults(s *Cluster, seed netsim.Seed) netsim.Schedule {
	schedule := s.generateFaults(netsim.Swarm{
		Count: 12, Longest: s.ChaosEnd / 8, Situations: ProbeNames(s.RequiredProbes...), Triggered: ratio(1, 1),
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

// memoryFaults generates memory shortages.
func memoryFaults(s *Cluster, seed netsim.Seed) netsim.Schedule {
	return s.generateFaults(netsim.Swarm{
		Count: 8, Longest: s.ChaosEnd / 8, Kinds: kinds{netsim.ShortMemory, netsim.FillMemory}, Triggered: ratio(1, 2),
		Situations: slices.Concat(ExchangeTriggers(), ConfigurationTriggers(), []string{ProbeRestores}),
	}, netsim.Seed(seed.Draw("shortages")), netsim.FirstNodes(s.Servers))
}

// LowDisks is the name of the modifier that sets Cluster.LowDisks.
const LowDisks = "low-disks"

// lowDiskFaults lowers the disk space at single nodes, and once at all nodes together; see Cluster.LowDisks.
func lowDiskFaults(s *Cluster, seed netsim.Seed) netsim.Schedule {
	draw := seed.Stream("low disks")
	all := netsim.Fault{Kind: netsim.ShortMemory, Nodes: netsim.FirstNodes(s.Servers), At: draw.Between(s.ChaosEnd/4, s.ChaosEnd/2), For: s.ChaosEnd / 6}
	return append(memoryFaults(s, netsim.Seed(seed.Draw("low disks"))), all)
}

// DiskHangFaults makes one disk at a time hang. Each sync is delayed by the length of the fault, so it completes when
// the fault ends.
func DiskHangFaults(s *Cluster, seed netsim.Seed) (schedule netsim.Schedule) {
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

// redeliveryFaults generates consecutive faults that redeliver messages much later, on all links between servers.
func redeliveryFaults(s *Cluster, seed netsim.Seed) (schedule netsim.Schedule) {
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

// LastNodeNeverStarts prevents the last node from ever running.
func LastNodeNeverStarts(s *Cluster, _ netsim.Seed) netsim.Schedule {
	return netsim.Schedule{{Kind: netsim.Kill, Nodes: netsim.Nodes(netsim.NodeID(s.Servers - 1))}}
}

// restoreFaults generates faults that are triggered during a restore.
func restoreFaults(s *Cluster, seed netsim.Seed) netsim.Schedule {
	return s.generateFaults(netsim.Swarm{
		Count: 6, Longest: 6 * netsim.Second,
		Kinds: []netsim.FaultKind{
			netsim.Crash, netsim.Tear, netsim.Isolate, netsim.Pause, netsim.SlowSync, netsim.FillDisk, netsim.ShortMemory, netsim.Stop,
		},
		Situations: []string{ProbeRestores}, Triggered: netsim.Ratio{Num: 1, Den: 1},
	}, netsim.Seed(seed.Draw("interruptions")), netsim.FirstNodes(s.Servers))
}

// generateFalseSyncFaults generates the faults of the one node whose disk falsely reports syncs.
func (s *Cluster) generateFalseSyncFaults(seed netsim.Seed) netsim.Schedule {
	draw := seed.Stream("liar")
	liar := netsim.Nodes(netsim.NodeID(draw.Below(uint64(s.Servers))))
	schedule := s.generateFaults(s.FalseSyncs, netsim.Seed(draw.Uint64()), liar)
	if s.FalseSyncs.Count == 0 || !draw.Chance(netsim.Ratio{Num: 1, Den: 4}) {
		return schedule
	}
	// The disk of a new incarnation falsely reports syncs while the node rejoins, so it keeps little more than the
	// incarnation's ID.
	wipe := netsim.Fault{Kind: netsim.Wipe, Nodes: liar, At: draw.Between(4*netsim.Second, s.ChaosEnd/2), For: draw.Between(netsim.Millisecond, netsim.Second)}
	lie := netsim.Fault{Kind: netsim.FalseSync, Nodes: liar, At: wipe.At + wipe.For + draw.Between(10*netsim.Millisecond, 2*netsim.Second)}
	lie.For = draw.Between(100*netsim.Millisecond, 5*netsim.Second)
	tear := netsim.Fault{Kind: netsim.Tear, Nodes: liar, At: lie.At + lie.For - netsim.Millisecond, For: draw.Between(netsim.Millisecond, 100*netsim.Millisecond)}
	return append(schedule, wipe, lie, tear)
}

// Losses configures irreversible faults. A run has only a few, all of one kind, because the store's guarantees end
// when a majority of the members has lost its data.
type Losses struct {
	Wipes int          // maximum number of nodes that lose their disk and restart empty
	Share netsim.Ratio // fraction of runs with wipes
	Kills netsim.Ratio // fraction of the other runs in which one node dies permanently
	Alone netsim.Ratio // fraction of losses preceded by a partition, so that unreplicated writes are lost
}

// generateFaults generates the disk losses and permanent node failures for a seed.
func (l *Losses) generateFaults(seed netsim.Seed, s *Cluster) (schedule netsim.Schedule) {
	choice := seed.Stream("losses")
	switch {
	case l.Wipes > 1 && choice.Chance(l.Share) && choice.Chance(netsim.Ratio{Num: 1, Den: 4}):
		return l.wipeTwoReplicas(&choice, s)
	case choice.Chance(l.Share):
		for i := range 1 + choice.Below(uint64(max(1, l.Wipes))) {
			draw := seed.Stream("wipe", i)
			f := netsim.Fault{Kind: netsim.Wipe, For: draw.Between(100*netsim.Millisecond, 8*netsim.Second)}
			f.Nodes = netsim.Nodes(netsim.NodeID(draw.Below(uint64(s.Servers))))
			if draw.Below(2) == 0 {
				f.At = draw.Between(0, s.ChaosEnd*9/10)
				schedule = append(schedule, l.isolateBefore(&draw, s, f.Nodes, f.At)...)
			} else {
				l.triggerOnConfigChange(&draw, &f)
			}
			schedule = append(schedule, f)
		}
	case choice.Chance(l.Kills):
		// The trigger delays the kill until after bootstrap, which needs all initial members.
		draw := seed.Stream("kill")
		f := netsim.Fault{Kind: netsim.Kill, Nodes: netsim.Nodes(netsim.NodeID(draw.Below(uint64(s.Servers))))}
		l.triggerOnConfigChange(&draw, &f)
		schedule = append(schedule, f)
	}
	return schedule
}

// isolateBefore may partition nodes from their peers for a while before a loss. They keep serving their clients.
func (l *Losses) isolateBefore(draw *netsim.Stream, s *Cluster, nodes netsim.NodeSet, loss netsim.Time) netsim.Schedule {
	before := min(loss, draw.Between(100*netsim.Millisecond, 4*netsim.Second))
	if !draw.Chance(l.Alone) || before == 0 {
		return nil
	}
	rest := netsim.FirstNodes(s.Servers) &^ nodes
	return netsim.Schedule{{Kind: netsim.Partition, At: loss - before, For: before + netsim.Millisecond, Groups: []netsim.NodeSet{nodes, rest}}}
}

// wipeTwoReplicas wipes two nodes of a shard that may have been partitioned off together. The second is wiped just
// after it has reported which of the first node's writes it holds.
func (l *Losses) wipeTwoReplicas(draw *netsim.Stream, s *Cluster) (schedule netsim.Schedule) {
	size := s.NumInitialMembers() / s.Shards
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

// triggerOnConfigChange makes the fault f wait for a configuration change, and sometimes aims it at the node that first
// sees the change.
func (l *Losses) triggerOnConfigChange(draw *netsim.Stream, f *netsim.Fault) {
	situations := ConfigurationTriggers()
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
