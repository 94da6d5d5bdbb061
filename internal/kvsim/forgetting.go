package kvsim

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// Forgetting is aimed at what is left when those are gone who had it all. In half of the seeds all founders of a shard lose
// their memory while others have begun to copy it; in the other half all founders are deleted and die, and the store
// lives on in nodes whose VIEW names nobody else.
func Forgetting() Scenario {
	s := changing()
	s.Name = "forgetting"
	s.Forgets = true
	s.Servers, s.Founders, s.Shards = 9, 4, 2
	s.Late = netsim.Range{Min: 3 * netsim.Second, Max: 7 * netsim.Second}
	s.Core.ChunkBytes = 60
	s.Workload.Operations = 200
	s.Workload.To = 48 * netsim.Second
	s.Administration = Administration{Clients: 1, MostShards: 2, LeastMembers: 4}
	s.Faults.Count, s.Lags.Count = 5, 0
	s.Losses = Losses{}
	s.Phases = lab.Phases{ChaosEnd: 50 * netsim.Second, Settled: 95 * netsim.Second, End: 110 * netsim.Second}
	s.MaxEvents = 300_000
	s.Promises = []string{
		string(core.ProbeStartedEmpty), ProbeCopyingSource, ProbeShardForgot, ProbeViewGone, ProbeMemberJoined, ProbeMemberLeft, ProbeServes,
		string(core.ProbeExcluded),
	}
	return s
}

// forgets tells whether a shard forgets in a seed, and which; else the founders go.
func (s *Scenario) forgets(seed netsim.Seed) (id shard.ID, ok bool) {
	draw := seed.Stream("forgets")
	ok = draw.Below(2) == 0
	return shard.ID(1 + draw.Below(uint64(s.Shards))), ok
}

// foundersOf are the founders that serve a shard in the beginning: contiguous groups of equal size.
func (s *Scenario) foundersOf(id shard.ID) netsim.NodeSet {
	size := s.founders() / s.Shards
	return netsim.FirstNodes(size*int(id)) &^ netsim.FirstNodes(size*int(id-1))
}

// planForgetting appends the requests: nodes that came later take part, then the founders are deleted, or the shards change.
// Each is made several times, at any node: some come too early.
func (s *Scenario) planForgetting(seed netsim.Seed, into []Operation) []Operation {
	if !s.Forgets {
		return into
	}
	first := len(into)
	add := func(rounds int, operations ...Operation) {
		for range rounds {
			into = append(into, operations...)
		}
	}
	late := s.founders()
	last := s.Servers - 1
	if id, ok := s.forgets(seed); ok {
		draw := seed.Stream("learners")
		for node := late; node < last; node++ {
			to := id
			if draw.Below(3) == 0 {
				to = shard.ID(1 + draw.Below(uint64(s.Shards)))
			}
			add(1, Operation{Op: wire.OpAddMember, Member: node, Shard: to})
		}
		add(1, Operation{Op: wire.OpReshard, Count: int(1 + draw.Below(uint64(s.Shards)))})
		add(2, Operation{Op: wire.OpAddMember, Member: last, Shard: id}, Operation{Op: wire.OpReshard, Count: s.Shards})
	} else {
		var join, leave []Operation
		for node := late; node < last; node++ {
			join = append(join, Operation{Op: wire.OpAddMember, Member: node, Shard: shard.ID(1 + node%s.Shards)})
		}
		for node := range late {
			leave = append(leave, Operation{Op: wire.OpRemove, Member: node})
		}
		add(2, join...)
		add(3, leave...)
		add(2, Operation{Op: wire.OpRemove, Member: last}, Operation{Op: wire.OpInvite, Member: last})
	}
	s.spread(into[first:], seed, "forgetting", s.ChaosEnd*9/10)
	return into
}

// drawForgetting draws the faults that take a memory, or a founder that has learned that it was deleted. One node that came
// later is away meanwhile, in some seeds.
func (s *Scenario) drawForgetting(seed netsim.Seed) (schedule netsim.Schedule) {
	if !s.Forgets {
		return nil
	}
	draw := seed.Stream("forgetters")
	if id, ok := s.forgets(seed); ok {
		when := netsim.Trigger{Probe: ProbeLearns, Skip: uint32(draw.Below(3))}
		for node := range netsim.NodeID(s.founders()) {
			if !s.foundersOf(id).Has(node) {
				continue
			}
			when.After = draw.Between(0, 600*netsim.Millisecond)
			schedule = append(schedule, netsim.Fault{
				Kind: netsim.Wipe, When: when, Nodes: netsim.Nodes(node), For: draw.Between(700*netsim.Millisecond, 4*netsim.Second),
			})
		}
		if draw.Below(2) == 0 { // so is one that may have copied some of it
			when.After = draw.Between(0, 600*netsim.Millisecond)
			away := netsim.NodeID(s.founders() + int(draw.Below(uint64(s.Servers-s.founders()))))
			schedule = append(schedule, netsim.Fault{
				Kind: netsim.Crash, When: when, Nodes: netsim.Nodes(away), For: draw.Between(4*netsim.Second, 15*netsim.Second),
			})
		}
		return schedule
	}
	for node := range netsim.NodeID(s.founders()) {
		schedule = append(schedule, netsim.Fault{
			Kind: netsim.Kill, Nodes: netsim.Nodes(node),
			When: netsim.Trigger{Probe: string(core.ProbeExcluded), By: netsim.Nodes(node), After: draw.Between(0, 2*netsim.Second)},
		})
	}
	if draw.Below(2) == 0 {
		away := netsim.NodeID(s.founders() + int(draw.Below(uint64(s.Servers-s.founders()))))
		at := draw.Between(s.Late.Max, s.ChaosEnd/2)
		schedule = append(schedule, netsim.Fault{Kind: netsim.Crash, Nodes: netsim.Nodes(away), At: at, For: s.ChaosEnd - at})
	}
	return schedule
}

// neverFound tells whether a server was never part of the store, and cannot find it: all others are dead whom its VIEW names.
func (r *run) neverFound(s *server) bool {
	return s != nil && s.index >= r.scenario.founders() && s.knowsNobody() && !slices.ContainsFunc(r.shadow.births, func(b birth) bool {
		return b.server == s.index && b.joined != span{}
	})
}
