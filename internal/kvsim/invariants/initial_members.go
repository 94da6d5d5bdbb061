package invariants

import (
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// This file plans the scenarios "forgetting" and "replaced", which take away the initial members of a cluster.

// chooseShardToWipe reports whether a shard loses all its data in this seed, and which. If not, the initial members are
// removed instead.
func (s *Scenario) chooseShardToWipe(seed netsim.Seed) (id shard.ID, ok bool) {
	draw := seed.Stream("forgets")
	ok = draw.Below(2) == 0
	return shard.ID(1 + draw.Below(uint64(s.Shards))), ok
}

// initialMembersOf returns the initial members of a shard. Shards get contiguous groups of equal size.
func (s *Scenario) initialMembersOf(id shard.ID) netsim.NodeSet {
	size := s.numInitialMembers() / s.Shards
	return netsim.FirstNodes(size*int(id)) &^ netsim.FirstNodes(size*int(id-1))
}

// planForgettingScenario appends the admin requests of the scenario "forgetting": late nodes are added to shards, and
// then the initial members are removed or the cluster is resharded. Requests are repeated, at random nodes, because
// some come too early.
func (s *Scenario) planForgettingScenario(seed netsim.Seed, into []Operation) []Operation {
	if !s.LosesInitialMembers {
		return into
	}
	first := len(into)
	add := func(rounds int, operations ...Operation) {
		for range rounds {
			into = append(into, operations...)
		}
	}
	late := s.numInitialMembers()
	last := s.Servers - 1
	if id, ok := s.chooseShardToWipe(seed); ok {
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
	s.scheduleAdminRequests(into[first:], seed, "forgetting", s.ChaosEnd*9/10)
	return into
}

// generateForgettingFaults generates the faults that wipe a shard, or that kill each initial member once it learns of
// its removal. In some seeds one late node is down meanwhile.
func (s *Scenario) generateForgettingFaults(seed netsim.Seed) (schedule netsim.Schedule) {
	if !s.LosesInitialMembers {
		return nil
	}
	draw := seed.Stream("forgetters")
	if id, ok := s.chooseShardToWipe(seed); ok {
		when := netsim.Trigger{Probe: probeLearns, Skip: uint32(draw.Below(3))}
		for node := range netsim.NodeID(s.numInitialMembers()) {
			if !s.initialMembersOf(id).Has(node) {
				continue
			}
			when.After = draw.Between(0, 600*netsim.Millisecond)
			schedule = append(schedule, netsim.Fault{
				Kind: netsim.Wipe, When: when, Nodes: netsim.Nodes(node), For: draw.Between(700*netsim.Millisecond, 4*netsim.Second),
			})
		}
		if draw.Below(2) == 0 { // also crash a node that may have copied part of the shard
			when.After = draw.Between(0, 600*netsim.Millisecond)
			away := netsim.NodeID(s.numInitialMembers() + int(draw.Below(uint64(s.Servers-s.numInitialMembers()))))
			schedule = append(schedule, netsim.Fault{
				Kind: netsim.Crash, When: when, Nodes: netsim.Nodes(away), For: draw.Between(4*netsim.Second, 15*netsim.Second),
			})
		}
		return schedule
	}
	for node := range netsim.NodeID(s.numInitialMembers()) {
		schedule = append(schedule, netsim.Fault{
			Kind: netsim.Kill, Nodes: netsim.Nodes(node),
			When: netsim.Trigger{Probe: string(core.ProbeExcluded), By: netsim.Nodes(node), After: draw.Between(0, 2*netsim.Second)},
		})
	}
	if draw.Below(2) == 0 {
		away := netsim.NodeID(s.numInitialMembers() + int(draw.Below(uint64(s.Servers-s.numInitialMembers()))))
		at := draw.Between(s.Late.Max, s.ChaosEnd/2)
		schedule = append(schedule, netsim.Fault{Kind: netsim.Crash, Nodes: netsim.Nodes(away), At: at, For: s.ChaosEnd - at})
	}
	return schedule
}

// replacementPlan specifies which initial member is absent, and how the others disappear.
type replacementPlan struct {
	away   int
	others []int
	way    uint64 // 0: removed, 1: wiped, 2: killed
}

func (s *Scenario) chooseReplacementPlan(seed netsim.Seed) replacementPlan {
	draw := seed.Stream("replaced")
	r := replacementPlan{away: int(draw.Below(uint64(s.numInitialMembers()))), way: draw.Below(3)}
	for i := range s.numInitialMembers() {
		if i != r.away {
			r.others = append(r.others, i)
		}
	}
	return r
}

// planReplacement appends the requests that add the late nodes to the shard and, depending on the seed, remove the
// other initial members. Requests are repeated, at random nodes, because some come too early.
func (s *Scenario) planReplacement(seed netsim.Seed, into []Operation) []Operation {
	if !s.ReplacesMembers {
		return into
	}
	const rounds = 3
	r, first := s.chooseReplacementPlan(seed), len(into)
	for range rounds {
		for late := s.numInitialMembers(); late < s.Servers; late++ {
			into = append(into, Operation{Op: wire.OpAddMember, Member: late, Shard: 1})
		}
		for _, founder := range r.others {
			if r.way == 0 {
				into = append(into, Operation{Op: wire.OpRemove, Member: founder})
			}
		}
	}
	s.scheduleAdminRequests(into[first:], seed, "replacement", s.ChaosEnd)
	return into
}

// scheduleAdminRequests assigns each admin request a random target node and a time. The times increase from the start
// of the late nodes until end.
func (s *Scenario) scheduleAdminRequests(requests []Operation, seed netsim.Seed, stream string, end netsim.Time) {
	begin := s.Late.Min + 2*netsim.Second
	length := (end - begin) / netsim.Time(len(requests))
	for number := range requests {
		draw := seed.Stream(stream, uint64(number))
		o := &requests[number]
		o.Client, o.Number, o.Node = s.Workload.Clients, number, int(draw.Below(uint64(s.Servers)))
		o.At = begin + length*netsim.Time(number) + draw.Between(0, length)
		o.Timeout = draw.Between(netsim.Second, 6*netsim.Second)
	}
}

// generateReplacementFaults generates the fault that keeps one initial member away until the chaos phase ends, and
// those that wipe or kill the others.
func (s *Scenario) generateReplacementFaults(seed netsim.Seed) (schedule netsim.Schedule) {
	if !s.ReplacesMembers {
		return nil
	}
	r := s.chooseReplacementPlan(seed)
	draw := seed.Stream("away")
	away := netsim.Nodes(netsim.NodeID(r.away))
	f := netsim.Fault{Kind: netsim.Crash, Nodes: away, At: draw.Between(4*netsim.Second, s.Late.Min)}
	if draw.Below(2) == 0 { // it keeps serving its clients
		f.Kind, f.Peers = netsim.Isolate, netsim.FirstNodes(s.Servers)&^away
	}
	f.For = s.ChaosEnd - f.At
	schedule = append(schedule, f)
	if r.way == 0 {
		return schedule
	}
	for _, founder := range r.others {
		loss := netsim.Fault{Nodes: netsim.Nodes(netsim.NodeID(founder)), At: draw.Between(s.Late.Min+netsim.Second, s.ChaosEnd*9/10)}
		loss.Kind = netsim.Kill
		if r.way == 1 {
			loss.Kind, loss.For = netsim.Wipe, draw.Between(100*netsim.Millisecond, 4*netsim.Second)
		}
		schedule = append(schedule, loss)
	}
	return schedule
}
