package kvsim

import (
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// Replaced is aimed at a node that returns to a store in which nobody is left of those whom it knew: a founder is away
// while others join, and the founders besides it are deleted, lose their memory, or never come back. What the nodes
// were started with names the founders only.
func Replaced() Scenario {
	s := changing()
	s.Name = "replaced"
	s.Servers, s.Founders, s.Shards = 6, 3, 1
	s.Late = netsim.Range{Min: 7 * netsim.Second, Max: 26 * netsim.Second}
	s.Workload.Operations = 150
	s.Workload.To = 38 * netsim.Second
	s.Administration = Administration{Clients: 1, MostShards: 1, LeastMembers: 2}
	s.Faults.Count, s.Lags.Count = 4, 0
	s.Losses = Losses{}
	s.Replaces = true
	s.Phases = lab.Phases{ChaosEnd: 40 * netsim.Second, Settled: 80 * netsim.Second, End: 95 * netsim.Second}
	s.Promises = []string{ProbeMemberJoined, ProbeMemberLeft, ProbeLearns, ProbeServes, ProbeKilled}
	return s
}

// replacement says who of the founders is away, and how the others go.
type replacement struct {
	away   int
	others []int
	way    uint64 // 0: deleted, 1: they lose their memory, 2: they never come back
}

func (s *Scenario) replacement(seed netsim.Seed) replacement {
	draw := seed.Stream("replaced")
	r := replacement{away: int(draw.Below(uint64(s.founders()))), way: draw.Below(3)}
	for i := range s.founders() {
		if i != r.away {
			r.others = append(r.others, i)
		}
	}
	return r
}

// planReplacement appends the requests that put the others to work, and delete the founders that are to go. Each is made
// several times, at any node: some come too early.
func (s *Scenario) planReplacement(seed netsim.Seed, into []Operation) []Operation {
	if !s.Replaces {
		return into
	}
	const rounds = 3
	r, first := s.replacement(seed), len(into)
	for range rounds {
		for late := s.founders(); late < s.Servers; late++ {
			into = append(into, Operation{Op: wire.OpAddMember, Member: late, Shard: 1})
		}
		for _, founder := range r.others {
			if r.way == 0 {
				into = append(into, Operation{Op: wire.OpRemove, Member: founder})
			}
		}
	}
	s.spread(into[first:], seed, "replacement", s.ChaosEnd)
	return into
}

// spread gives the requests of an administrator their times, one after the other, from when the late nodes are there until
// end, and each a node that it asks.
func (s *Scenario) spread(requests []Operation, seed netsim.Seed, stream string, end netsim.Time) {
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

// drawReplacement draws the faults that take a founder away, until the world heals, and those that take the others.
func (s *Scenario) drawReplacement(seed netsim.Seed) (schedule netsim.Schedule) {
	if !s.Replaces {
		return nil
	}
	r := s.replacement(seed)
	draw := seed.Stream("away")
	away := netsim.Nodes(netsim.NodeID(r.away))
	f := netsim.Fault{Kind: netsim.Crash, Nodes: away, At: draw.Between(4*netsim.Second, s.Late.Min)}
	if draw.Below(2) == 0 { // it serves its clients meanwhile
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
