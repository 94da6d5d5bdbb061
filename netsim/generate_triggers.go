package netsim

import "slices"

// addRandomTrigger gives f a random trigger. It uses separate random keys, so timed faults are unaffected.
func (s Swarm) addRandomTrigger(draw Stream, seed Seed, index uint64, f *Fault) {
	f.At = 0
	f.When = Trigger{Probe: s.pickProbe(seed, index), By: s.Targets}
	if draw.Below(3) == 0 {
		// Some probes are hit once in a run, others constantly.
		f.When.Skip = uint32(draw.Below(1 << (1 + draw.Below(6))))
	}
	if draw.Below(2) == 0 {
		f.When.After = logUniform(&draw, Microsecond, max(s.Strongest, Millisecond))
	}
	if slices.Contains(DiskPoints(), f.When.Probe) {
		// Disk points are hit constantly. Pick one anywhere in the run, and begin exactly there.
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

// pickProbe chooses a probe by rendezvous hashing, so that an additional probe takes over some faults and leaves the
// rest unchanged.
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

// placeTriggerNodeInGroups places the triggering node in a group of its own, in one of the existing groups, or in the
// middle of a bridge.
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

// triggerOnSync makes a crash wait for a sync on one of its nodes, early or late in the run.
func triggerOnSync(draw Stream, f *Fault) {
	points := [...]string{PointWriting, PointDurable, PointSynced}
	f.When = Trigger{Probe: points[draw.Below(uint64(len(points)))], By: f.Nodes, Skip: uint32(draw.Below(1 << (1 + draw.Below(8))))}
	f.At, f.Nodes = 0, Met
}
