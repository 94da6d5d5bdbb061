package kvsim

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Stops in turns are an ingredient that any scenario can have. A seed with them has no other faults but slowness, so the rules of
// stopping.go forgive nothing in it.

// ProbeTurn is met when the next node may be stopped: the last one is back, and all members are ready. Faults can wait for it; nobody
// else hears of it.
const ProbeTurn = "store.next_turn"

// withTurns has a quarter of the seeds of a scenario restart its nodes in turns.
func withTurns(s Scenario) Scenario {
	s.Turns = netsim.Ratio{Num: 1, Den: 4}
	s.Promises = append(slices.Clone(s.Promises), ProbeLeft)
	return s
}

// drawTurns draws all faults of such a seed. The stops are those of Rolling, at the pace of the scenario, and each waits for all members:
// some may have come or gone since the last one.
func (s *Scenario) drawTurns(seed netsim.Seed) netsim.Schedule {
	stops := turns{}.draw(s, seed)
	for i := range stops {
		stops[i].When = netsim.Trigger{Probe: ProbeTurn, Skip: uint32(i)}
		stops[i].For = s.ChaosEnd/15 + stops[i].For/8
	}
	return append(s.drawn(s.slowness(), seed, netsim.FirstNodes(s.Servers)), stops...)
}

// slowness are faults that lose nothing, and are too weak to make a node look down.
func (s *Scenario) slowness() netsim.Swarm {
	return netsim.Swarm{
		Count: 8, Strongest: netsim.Time(s.Core.SuspectAfter) / 15,
		Kinds: []netsim.FaultKind{netsim.Delay, netsim.Reorder, netsim.Duplicate, netsim.Slow},
	}
}

// planTurn draws, when a process starts, how soon the next one may be stopped: half of the time at once.
func (r *run) planTurn() {
	if !r.heedsTurn {
		return
	}
	r.nextTurn = max(r.world.Now(), r.scenario.Workload.From+netsim.Second)
	if draw := r.seed.Stream("next turn", uint64(r.world.Now())); draw.Below(2) == 0 {
		r.nextTurn += draw.Between(0, r.scenario.ChaosEnd/15)
	}
}

// callTurn says once that the next node may be stopped.
func (r *run) callTurn(out *netsim.Outbox[Packet]) {
	if r.nextTurn != 0 && r.world.Now() >= r.nextTurn && r.allCount(nil) {
		r.nextTurn = 0
		out.Probe(ProbeTurn)
	}
}

// diskModel is that of the seed. A change of the mandate, or a page, takes some ten syncs in a row: with stops in turns these have to
// fit into the time that a request may take.
func (r *run) diskModel() netsim.DiskModel {
	disk := r.scenario.disk(r.seed)
	if r.heedsTurn {
		disk.Sync.Max = min(disk.Sync.Max, 30*netsim.Millisecond)
	}
	return disk
}

// settings are those of the machines. With stops in turns every refusal is judged, so none is to come of a small limit.
func (r *run) settings() core.Config {
	config := r.scenario.Core
	if r.heedsTurn {
		config.MaxWaiting = 0
	}
	return config
}
