package harness

import (
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// This file plans the scenarios "forgetting" and "replaced", which take away the initial members of a cluster.

// PlanReplacements returns the admin requests of these scenarios for a seed, which the given client sends.
func (s *Cluster) PlanReplacements(seed netsim.Seed, client int) []AdminOperation {
	return append(s.planReplacement(seed, client), s.planForgettingScenario(seed, client)...)
}

// chooseShardToWipe reports whether a shard loses all its data in this seed, and which. If not, the initial members are
// removed instead.
func (s *Cluster) chooseShardToWipe(seed netsim.Seed) (id shard.ID, ok bool) {
	draw := seed.Stream("forgets")
	ok = draw.Below(2) == 0
	return shard.ID(1 + draw.Below(uint64(s.Shards))), ok
}

// initialMembersOf returns the initial members of a shard. Shards get contiguous groups of equal size.
func (s *Cluster) initialMembersOf(id shard.ID) netsim.NodeSet {
	size := s.NumInitialMembers() / s.Shards
	return netsim.FirstNodes(size*int(id)) &^ netsim.FirstNodes(size*int(id-1))
}

// planForgettingScenario returns the admin requests of the scenario "forgetting": late nodes are added to shards, and
// then the initial members are removed or the cluster is resharded. Requests are repeated, at random nodes, because
// some come too early.
func (s *Cluster) planForgettingScenario(seed netsim.Seed, client int) []AdminOperation {
	if !s.LosesInitialMembers {
		return nil
	}
	var plan []AdminRequest
	add := func(rounds int, requests ...AdminRequest) {
		for range rounds {
			plan = append(plan, requests...)
		}
	}
	late := s.NumInitialMembers()
	last := s.Servers - 1
	if id, ok := s.chooseShardToWipe(seed); ok {
		draw := seed.Stream("learners")
		for node := late; node < last; node++ {
			to := id
			if draw.Below(3) == 0 {
				to = shard.ID(1 + draw.Below(uint64(s.Shards)))
			}
			add(1, AdminRequest{Op: wire.OpAddMember, Member: node, Shard: to})
		}
		add(1, AdminRequest{Op: wire.OpReshard, Count: int(1 + draw.Below(uint64(s.Shards)))})
		add(2, AdminRequest{Op: wire.OpAddMember, Member: last, Shard: id}, AdminRequest{Op: wire.OpReshard, Count: s.Shards})
	} else {
		var join, leave []AdminRequest
		for node := late; node < last; node++ {
			join = append(join, AdminRequest{Op: wire.OpAddMember, Member: node, Shard: shard.ID(1 + node%s.Shards)})
		}
		for node := range late {
			leave = append(leave, AdminRequest{Op: wire.OpRemove, Member: node})
		}
		add(2, join...)
		add(3, leave...)
		add(2, AdminRequest{Op: wire.OpRemove, Member: last}, AdminRequest{Op: wire.OpInvite, Member: last})
	}
	return s.scheduleAdminRequests(plan, client, seed, "forgetting", s.ChaosEnd*9/10)
}

// generateForgettingFaults generates the faults that wipe a shard, or that kill each initial member once it learns of
// its removal. In some seeds one late node is down meanwhile.
func (s *Cluster) generateForgettingFaults(seed netsim.Seed) (schedule netsim.Schedule) {
	if !s.LosesInitialMembers {
		return nil
	}
	draw := seed.Stream("forgetters")
	if id, ok := s.chooseShardToWipe(seed); ok {
		when := netsim.Trigger{Probe: ProbeLearns, Skip: uint32(draw.Below(3))}
		for node := range netsim.NodeID(s.NumInitialMembers()) {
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
			away := netsim.NodeID(s.NumInitialMembers() + int(draw.Below(uint64(s.Servers-s.NumInitialMembers()))))
			schedule = append(schedule, netsim.Fault{
				Kind: netsim.Crash, When: when, Nodes: netsim.Nodes(away), For: draw.Between(4*netsim.Second, 15*netsim.Second),
			})
		}
		return schedule
	}
	for node := range netsim.NodeID(s.NumInitialMembers()) {
		schedule = append(schedule, netsim.Fault{
			Kind: netsim.Kill, Nodes: netsim.Nodes(node),
			When: netsim.Trigger{Probe: string(core.ProbeExcluded), By: netsim.Nodes(node), After: draw.Between(0, 2*netsim.Second)},
		})
	}
	if draw.Below(2) == 0 {
		away := netsim.NodeID(s.NumInitialMembers() + int(draw.Below(uint64(s.Servers-s.NumInitialMembers()))))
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

func (s *Cluster) chooseReplacementPlan(seed netsim.Seed) replacementPlan {
	draw := seed.Stream("replaced")
	r := replacementPlan{away: int(draw.Below(uint64(s.NumInitialMembers()))), way: draw.Below(3)}
	for i := range s.NumInitialMembers() {
		if i != r.away {
			r.others = append(r.others, i)
		}
	}
	return r
}

// planReplacement returns the requests that add the late nodes to the shard and, depending on the seed, remove the
// other initial members. Requests are repeated, at random nodes, because some come too early.
func (s *Cluster) planReplacement(seed netsim.Seed, client int) []AdminOperation {
	if !s.ReplacesMembers {
		return nil
	}
	const rounds = 3
	r, plan := s.chooseReplacementPlan(seed), []AdminRequest(nil)
	for range rounds {
		for late := s.NumInitialMembers(); late < s.Servers; late++ {
			plan = append(plan, AdminRequest{Op: wire.OpAddMember, Member: late, Shard: 1})
		}
		for _, founder := range r.others {
			if r.way == 0 {
				plan = append(plan, AdminRequest{Op: wire.OpRemove, Member: founder})
			}
		}
	}
	return s.scheduleAdminRequests(plan, client, seed, "replacement", s.ChaosEnd)
}

// scheduleAdminRequests assigns each admin request a random target node and a time. The times increase from the start
// of the late nodes until end.
func (s *Cluster) scheduleAdminRequests(requests []AdminRequest, client int, seed netsim.Seed, stream string, end netsim.Time) (plan []AdminOperation) {
	begin := s.Late.Min + 2*netsim.Second
	length := (end - begin) / netsim.Time(len(requests))
	for number := range requests {
		draw := seed.Stream(stream, uint64(number))
		o := AdminOperation{AdminRequest: requests[number]}
		o.Client, o.Number, o.Node = client, number, int(draw.Below(uint64(s.Servers)))
		o.At = begin + length*netsim.Time(number) + draw.Between(0, length)
		o.Timeout = draw.Between(netsim.Second, 6*netsim.Second)
		plan = append(plan, o)
	}
	return plan
}

// generateReplacementFaults generates the fault that keeps one initial member away until the chaos phase ends, and
// those that wipe or kill the others.
func (s *Cluster) generateReplacementFaults(seed netsim.Seed) (schedule netsim.Schedule) {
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
