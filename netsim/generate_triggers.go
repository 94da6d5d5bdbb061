package netsim

import "slices"

// addRandomTrigger makes f begin at a random coverage probe instead of at a fixed time. It uses its own random stream,
// so the faults that have no trigger stay the same.
func (s Swarm) addRandomTrigger(draw Stream, seed Seed, index uint64, f *Fault) {
	f.At = 0
	f.When = Trigger{Probe: s.pickProbe(seed, index), By: s.Targets}
	if draw.Below(3) == 0 {
		// Let the trigger ignore a random number of probe hits. The number varies in magnitude, because some probes are
		// hit once in a run and others constantly.
		f.When.Skip = uint32(draw.Below(1 << (1 + draw.Below(6))))
	}
	if draw.Below(2) == 0 {
		f.When.After = logUniform(&draw, Microsecond, max(s.Strongest, Millisecond))
	}
	if slices.Contains(DiskWriteStages(), f.When.Probe) {
		// The stages of a disk write are reached constantly. Pick one occurrence anywhere in the run, and start the
		// fault there without a delay.
		f.When.Skip, f.When.After = uint32(draw.Below(1<<(1+draw.Below(10)))), 0
	}
	others := s.Targets | ButMet
	if s.Targets.Len() < 2 {
		others = Met // there are no other targets
	}
	switch f.Kind.info().target {
	case onGroups:
		s.placeTriggerNodeInGroups(&draw, f)
	case onLinks:
		f.Nodes, f.Peers = Met, others
		if f.Kind != Isolate && draw.Below(2) == 0 {
			f.Nodes, f.Peers = others, Met
		}
	default:
		f.Nodes = Met
		if f.Kind != Kill && draw.Below(2) == 0 {
			f.Nodes = others
		}
	}
}

// pickProbe chooses the coverage probe that triggers a fault. It uses rendezvous hashing, so that adding a probe to the
// list changes only the faults that now choose it.
func (s Swarm) pickProbe(seed Seed, index uint64) string {
	key := seed.Key("swarm situation")
	best := s.Situations[0]
	for _, name := range s.Situations[1:] {
		if key.Draw(name, index) > key.Draw(best, index) {
			best = name
		}
	}
	return best
}

// placeTriggerNodeInGroups decides where the node that triggers a partition or bridge fault goes: in a group of its
// own, in one of the existing groups, or between the groups as the bridge node.
func (s Swarm) placeTriggerNodeInGroups(draw *Stream, f *Fault) {
	if f.Kind == Bridge {
		f.Groups[0] |= Nodes(f.Via)
		f.Via = MetNode
	} else if draw.Below(2) == 0 {
		f.Groups = []NodeSet{Met, s.Targets | ButMet}
		return
	}
	for i := range f.Groups {
		f.Groups[i] |= ButMet
	}
	if f.Kind == Partition {
		f.Groups[0] = f.Groups[0]&^ButMet | Met
	}
}

// triggerOnSync gives the crash fault f a trigger, so that it begins during a random disk sync of one of its nodes.
func triggerOnSync(draw Stream, f *Fault) {
	points := [...]string{PointWriting, PointDurable, PointSynced}
	f.When = Trigger{Probe: points[draw.Below(uint64(len(points)))], By: f.Nodes, Skip: uint32(draw.Below(1 << (1 + draw.Below(8))))}
	f.At, f.Nodes = 0, Met
}
