package kvsim

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Schedule draws the faults of a seed.
func (s *Scenario) Schedule(seed netsim.Seed) netsim.Schedule {
	if s.Turns.Hits(seed.Draw("in turns")) {
		return s.drawTurns(seed)
	}
	schedule := append(s.drawn(s.Faults, seed, netsim.FirstNodes(s.Servers)), s.Losses.draw(seed, s)...)
	schedule = append(schedule, s.drawReplacement(seed)...)
	schedule = append(schedule, s.drawForgetting(seed)...)
	if s.More != nil {
		schedule = append(schedule, s.More.draw(s, seed)...)
	}
	schedule = append(schedule, s.drawLies(seed)...)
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
		schedule = append(schedule, s.drawn(s.Lags, netsim.Seed(seed.Draw("lags", uint64(shard))), members)...)
		first += size
	}
	slices.SortStableFunc(schedule, func(a, b netsim.Fault) int { return cmp.Compare(a.At, b.At) })
	return schedule
}

func (s *Scenario) drawn(swarm netsim.Swarm, seed netsim.Seed, targets netsim.NodeSet) netsim.Schedule {
	if swarm.Count == 0 {
		return nil
	}
	swarm.Targets = targets
	swarm.Begin, swarm.End = 0, s.ChaosEnd
	return swarm.Draw(seed)
}
