package kvsim

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Stops in turns: an operator restarts one node after the other, and waits for each to be ready. A run is in
// order as long as nothing else takes anything away. rules_stops.go forgives nothing until then.

// rollingRestart is what a run knows of its stops.
type rollingRestart struct {
	orderly        bool
	replaces       bool        // disks are lost on the way
	begun          bool        // a node has been stopped
	awaitsReady    bool        // a fault waits for a node to be ready,
	awaitsAllReady bool        // or for all of them,
	next           netsim.Time // which is reported from then on; zero: it has been reported
}

// newRollingRestart is how a run with some faults begins.
func newRollingRestart(schedule netsim.Schedule) rollingRestart {
	heeds := func(probe string) bool {
		return slices.ContainsFunc(schedule, func(f netsim.Fault) bool { return f.When.Probe == probe })
	}
	return rollingRestart{
		orderly:  hasFault(schedule, netsim.Stop, netsim.Replace) && !hasFault(schedule, netsim.Kill, netsim.Wipe, netsim.FalseSync),
		replaces: hasFault(schedule, netsim.Replace), awaitsReady: heeds(probeReady) || heeds(probeTurn), awaitsAllReady: heeds(probeTurn),
	}
}

// stopping is what the process of a server knows of its end.
type stopping struct {
	readyAt netsim.Time // when others could first count on it; zero: not yet
	asked   bool        // it is to end
	since   netsim.Time // when it heard that
}

// Stop implements netsim.Stopper.
func (s *server) Stop(now netsim.Clock, out *netsim.Outbox[Packet]) {
	s.stopping.asked, s.stopping.since = true, now.Mono
	// A founder that does not know its store tells nobody there.
	if r := s.run; (s.adopted == nil && r.belongs(s.index) || !r.allReadyExcept(s)) && r.othersHaveCause(s) {
		r.markDisorderly()
	}
	s.run.rolling.begun = true
	s.step(now, core.Input{Kind: core.InputStop}, out)
}

// othersHaveCause tells whether a member may be unready when a server is stopped. That stop is no cause.
func (r *run) othersHaveCause(s *server) bool {
	return s.adopted == nil || r.excusedAt(notReady, r.world.Now(), anywhere&^netsim.Nodes(s.id())) || r.disturbed(r.world.Now()-r.aftermath())
}

// advanceRestart reports that a server has become ready, and ends a process that may end.
func (s *server) advanceRestart(now netsim.Clock, out *netsim.Outbox[Packet]) {
	r := s.run
	if r.rolling.awaitsReady && s.stopping.readyAt == 0 && s.machine.Unready() == "" {
		s.stopping.readyAt = max(1, r.world.Now())
		out.Probe(probeReady)
	}
	if r.rolling.next != 0 && r.world.Now() >= r.rolling.next && r.allReadyExcept(nil) {
		r.rolling.next = 0
		out.Probe(probeTurn)
	}
	r.noteDeletions()
	if !s.stopping.asked || len(s.shell.listings) > 0 || !s.machine.MayEnd() {
		return
	}
	s.shell.flushAt = 0
	s.flushBatches(now, 0, out)
	if r.disturbed(s.stopping.since) {
		r.markDisorderly()
	}
	r.effort.took("to stop", r.world.Now()-s.stopping.since)
	r.checkRules(atExit, observation{server: s})
	if r.rolling.awaitsReady && r.rolling.orderly {
		out.Probe(probeLeft)
	}
	out.Exit()
}

// planNextStop draws, when a process starts, how soon the next one may be stopped: half of the time at once.
func (r *run) planNextStop() {
	if !r.rolling.awaitsAllReady {
		return
	}
	r.rolling.next = max(r.world.Now(), r.scenario.Workload.From+netsim.Second)
	if draw := r.seed.Stream("next turn", uint64(r.world.Now())); draw.Below(2) == 0 {
		r.rolling.next += draw.Between(0, r.scenario.ChaosEnd/15)
	}
}

// isReady tells whether others may count on a server.
func (r *run) isReady(s *server) bool {
	return s != nil && r.world.Up(s.id()) && s.stepped && !s.stopping.asked && s.machine.Unready() == ""
}

// allReadyExcept tells whether others may count on all members but one.
func (r *run) allReadyExcept(but *server) bool {
	for i, s := range r.servers {
		if s != but && !r.isReady(s) && r.belongs(i) {
			return false
		}
	}
	return true
}

// belongs tells whether the store has a place at the address of a server that some life has taken, or is still to be formed.
func (r *run) belongs(server int) bool {
	c := r.oracle.newest
	if c == nil {
		return true
	}
	at := c.MemberAt(r.names[server])
	return at >= 0 && c.Members[at].Life != 0
}

// markDisorderly notes that a node was stopped in a way that takes more than the store promises to survive.
func (r *run) markDisorderly() {
	r.impact.destructive = r.impact.destructive || r.rolling.orderly && r.rolling.replaces
	r.rolling.orderly = false
}

// noteDeletions takes two kinds of deletion for disorder. One leaves a server that is stopped as the only owner of its shard. The other
// ends the life of a server that is down, which hands nothing over, and may come back and take writes before it hears of that.
func (r *run) noteDeletions() {
	c := r.oracle.newest
	if !r.rolling.orderly || !r.rolling.begun || c == nil || r.scenario.Administration.Clients == 0 {
		return
	}
	for a := range each(c.Assignments) {
		alone := a.Stage == view.Serving && len(c.Shard(a.Shard).Serving) == 1
		if (alone || a.Dead) && slices.ContainsFunc(r.servers, func(s *server) bool { return s != nil && s.life == a.Life && (a.Dead || s.stopping.asked) }) {
			r.markDisorderly()
		}
	}
}

// disturbed tells whether anything but slowness was in the way of a process since a time, or so shortly before that nodes may take others
// for down still.
func (r *run) disturbed(since netsim.Time) bool { return r.excused(stopDisturbed, since) }

// rollingRestartFaults stops all nodes, one after the other, and may take their disks. Half of the seeds are in a hurry: no node
// is away for longer than it needs, and the next one follows at once.
func rollingRestartFaults(s *Scenario, seed netsim.Seed) (schedule netsim.Schedule) {
	draw := seed.Stream("turns")
	lost := min(draw.Below(4), 2) // 0: no disk, 1: some, 2: all
	hurries := draw.Below(2) == 0
	order := s.drawOrder(&draw)
	for i, node := range order {
		f := netsim.Fault{Kind: netsim.Stop, Nodes: netsim.Nodes(node), For: 2 * netsim.Second, When: netsim.Trigger{Probe: probeReady}}
		if lost == 2 || lost == 1 && draw.Below(2) == 0 {
			f.Kind = netsim.Replace
		}
		if !hurries {
			f.For <<= draw.Below(4)
		}
		if i == 0 { // once all have formed the store
			f.When.By, f.When.After = netsim.Nodes(node), draw.Between(5*netsim.Second, 12*netsim.Second)
		} else {
			f.When.By, f.When.Skip = netsim.Nodes(order[i-1]), 1
			if !hurries && draw.Below(2) == 0 {
				f.When.After = draw.Between(0, 4*netsim.Second)
			}
		}
		schedule = append(schedule, f)
	}
	return schedule
}

// drawOrder draws the order of the servers: any, or that of their names, which leads through one shard after the other.
func (s *Scenario) drawOrder(draw *netsim.Stream) []netsim.NodeID {
	order := make([]netsim.NodeID, s.Servers)
	for i := range order {
		order[i] = netsim.NodeID(i)
	}
	if draw.Below(2) == 0 {
		return order
	}
	for i := range order {
		j := i + int(draw.Below(uint64(len(order)-i)))
		order[i], order[j] = order[j], order[i]
	}
	return order
}

// drawRollingRestart draws all faults of such a seed. The stops are those of rollingRestartFaults, at the pace of the scenario, and each waits for all members:
// some may have come or gone since the last one.
func (s *Scenario) drawRollingRestart(seed netsim.Seed) netsim.Schedule {
	stops := rollingRestartFaults(s, seed)
	for i := range stops {
		stops[i].When = netsim.Trigger{Probe: probeTurn, Skip: uint32(i)}
		stops[i].For = s.ChaosEnd/15 + stops[i].For/8
	}
	return append(s.drawFaults(s.slowdowns(), seed, netsim.FirstNodes(s.Servers)), stops...)
}

// slowdowns are faults that lose nothing, and are too weak to make a node look down.
func (s *Scenario) slowdowns() netsim.Swarm {
	return netsim.Swarm{
		Count: 8, Strongest: netsim.Time(s.Core.SuspectAfter) / 15,
		Kinds: []netsim.FaultKind{netsim.Delay, netsim.Reorder, netsim.Duplicate, netsim.Slow},
	}
}

// diskModel is that of the seed. A change of the mandate, or a page, takes some ten syncs in a row: with stops in turns these have to
// fit into the time that a request may take.
func (r *run) diskModel() netsim.DiskModel {
	disk := r.scenario.disk(r.seed)
	if w := &r.scenario.Workload; r.rolling.awaitsAllReady || r.rolling.awaitsReady && (w.Conditional > 0 || w.Listing.Num > 0 || w.Deeds > 0) {
		disk.Sync.Max = min(disk.Sync.Max, 30*netsim.Millisecond)
	}
	return disk
}

// settings are those of the machines. With stops in turns every refusal is judged, so none is to come of a small limit
// or a short time-out.
func (r *run) settings() core.Config {
	config := r.scenario.Core
	if r.rolling.awaitsAllReady {
		config.MaxWaiting = 0
	}
	return config
}
