package invariants

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/kvsim/protocol"
	"github.com/sequitur-kv/sequitur/netsim"
)

// In a rolling restart, an operator restarts one node at a time and waits for each to become ready. A run is called
// orderly as long as no other fault makes a node or its data unavailable. While a run is orderly, the rules in
// rules_stops.go allow no plain request to fail.

// rollingRestart tracks the graceful shutdowns of a run.
type rollingRestart struct {
	orderly        bool
	replaces       bool        // some restarts replace the disk
	begun          bool        // a node has been stopped
	awaitsReady    bool        // a fault is triggered by probeReady or probeTurn
	awaitsAllReady bool        // a fault is triggered by probeTurn, when all nodes are ready
	next           netsim.Time // earliest time to report probeTurn; zero once reported
}

// newRollingRestart returns the initial state for a fault schedule.
func newRollingRestart(schedule netsim.Schedule) rollingRestart {
	heeds := func(probe string) bool {
		return slices.ContainsFunc(schedule, func(f netsim.Fault) bool { return f.When.Probe == probe })
	}
	return rollingRestart{
		orderly:  hasFault(schedule, netsim.Stop, netsim.Replace) && !hasFault(schedule, netsim.Kill, netsim.Wipe, netsim.FalseSync),
		replaces: hasFault(schedule, netsim.Replace), awaitsReady: heeds(probeReady) || heeds(probeTurn), awaitsAllReady: heeds(probeTurn),
	}
}

// shutdownState is the readiness and shutdown state of a process.
type shutdownState struct {
	readyAt netsim.Time // when it first became ready; zero if not yet
	asked   bool        // shutdown was requested
	since   netsim.Time // time of that request
	endedAt netsim.Time // when the process exited or was killed; it may restart much later
	others  []*server   // the other processes that were ready at that time
}

// Stop implements netsim.Stopper.
func (s *server) Stop(now netsim.Clock, out *netsim.Outbox[Packet]) {
	s.stopping.asked, s.stopping.since = true, now.Mono
	// An initial member that does not know its cluster yet cannot announce its shutdown.
	if r := s.run; s.adopted == nil && r.isAddressInCluster(s.index) || !r.allReadyExcept(s) {
		r.markDisorderly()
	}
	s.stopping.others = slices.DeleteFunc(slices.Clone(s.run.servers), func(other *server) bool { return !s.run.isReady(other) })
	s.run.rolling.begun = true
	s.step(now, core.Input{Kind: core.InputStop}, out)
}

// End implements netsim.ProcessEndHandler.
func (s *server) End() {
	s.stopping.endedAt = s.run.world.Now()
	runState[protocol.Observer](s.run).Sync(s.run.world)
}

// advanceRestart reports the readiness probes, and exits a stopping process once it may end.
func (s *server) advanceRestart(now netsim.Clock, out *netsim.Outbox[Packet]) {
	r := s.run
	if r.rolling.awaitsReady && s.stopping.readyAt == 0 && s.machine.NotReadyReason() == "" {
		s.stopping.readyAt = max(1, r.world.Now())
		out.Probe(probeReady)
	}
	if r.rolling.next != 0 && r.world.Now() >= r.rolling.next && r.allReadyExcept(nil) {
		r.rolling.next = 0
		out.Probe(probeTurn)
	}
	r.observeRemovalsDuringRestart()
	if !s.stopping.asked || s.pages.Len() > 0 || !s.machine.CanExit() {
		return
	}
	s.batches.flushAt = 0
	s.flushBatches(now, 0, out)
	if r.wasDisturbedSince(s.stopping.since) {
		r.markDisorderly()
	}
	r.effort.recordDuration("to stop", r.world.Now()-s.stopping.since)
	r.checkRules(atExit, observation{server: s})
	if r.rolling.awaitsReady && r.rolling.orderly {
		out.Probe(probeLeft)
	}
	out.Exit()
}

// planNextStop picks, when a process starts, the earliest time to stop the next one. Half of the time there is no
// delay.
func (r *run) planNextStop() {
	if !r.rolling.awaitsAllReady {
		return
	}
	r.rolling.next = max(r.world.Now(), r.scenario.Workload.From+netsim.Second)
	if draw := r.seed.Stream("next turn", uint64(r.world.Now())); draw.Below(2) == 0 {
		r.rolling.next += draw.Between(0, r.scenario.ChaosEnd/15)
	}
}

// isReady reports whether a server is up, ready and not shutting down.
func (r *run) isReady(s *server) bool {
	return s != nil && r.world.Up(s.id()) && s.stepped && !s.stopping.asked && s.machine.NotReadyReason() == ""
}

// canTakeOver reports whether the stopping server s may leave its writes to other, which must be ready, or have been
// ready at the shutdown request and still be serving. A jump of its clock makes a node recheck its state and so report
// that it is not ready. That can happen at any moment, even after its last message to s, and it keeps serving its data.
func (r *run) canTakeOver(other, s *server) bool {
	return r.isReady(other) || slices.Contains(s.stopping.others, other) &&
		r.world.Up(other.id()) && !other.stopping.asked && other.machine.NotServingReason() == ""
}

// allReadyExcept reports whether all members other than except are ready.
func (r *run) allReadyExcept(except *server) bool {
	for i, s := range r.servers {
		if s != except && !r.isReady(s) && r.isAddressInCluster(i) {
			return false
		}
	}
	return true
}

// isAddressInCluster reports whether some incarnation is a member at a server's address, or the cluster has not
// bootstrapped yet.
func (r *run) isAddressInCluster(server int) bool {
	c := r.oracle.newest
	if c == nil {
		return true
	}
	at := c.MemberAt(r.names[server])
	return at >= 0 && c.Members[at].Life != 0
}

// markDisorderly records that a node was stopped in a way that the rolling restart guarantees do not cover.
func (r *run) markDisorderly() {
	r.impact.destructive = r.impact.destructive || r.rolling.orderly && r.rolling.replaces
	r.rolling.orderly = false
}

// observeRemovalsDuringRestart marks the run as disorderly after two kinds of member removal. One leaves a stopping
// server as the only owner of its shard. The other ends the incarnation of a server that is down, which hands nothing
// over, and may return and accept writes before it learns of its removal.
func (r *run) observeRemovalsDuringRestart() {
	c := r.oracle.newest
	if !r.rolling.orderly || !r.rolling.begun || c == nil || r.scenario.Administration.Clients == 0 {
		return
	}
	for a := range pointersTo(c.Assignments) {
		alone := a.Stage == view.Serving && len(c.Shard(a.Shard).Serving) == 1
		if (alone || a.Dead) && slices.ContainsFunc(r.servers, func(s *server) bool { return s != nil && s.life == a.Life && (a.Dead || s.stopping.asked) }) {
			r.markDisorderly()
		}
	}
}

// wasDisturbedSince reports whether any fault other than a slowdown was active since the given time, or so shortly
// before that nodes may still suspect their peers.
func (r *run) wasDisturbedSince(since netsim.Time) bool { return r.exempt(stopDisturbed, since) }

// rollingRestartFaults stops all nodes one after another, and may replace their disks. In half of the seeds there are
// no pauses: each node returns as soon as it can, and the next one stops at once.
func rollingRestartFaults(s *Scenario, seed netsim.Seed) (schedule netsim.Schedule) {
	draw := seed.Stream("turns")
	lost := min(draw.Below(4), 2) // disks lost: 0 none, 1 some, 2 all
	hurries := draw.Below(2) == 0
	order := s.chooseRestartOrder(&draw)
	for i, node := range order {
		f := netsim.Fault{Kind: netsim.Stop, Nodes: netsim.Nodes(node), For: 2 * netsim.Second, When: netsim.Trigger{Probe: probeReady}}
		if lost == 2 || lost == 1 && draw.Below(2) == 0 {
			f.Kind = netsim.Replace
		}
		if !hurries {
			f.For <<= draw.Below(4)
		}
		if i == 0 { // after all nodes have bootstrapped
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

// chooseRestartOrder picks the restart order: either random, or by name, which restarts one shard after another.
func (s *Scenario) chooseRestartOrder(draw *netsim.Stream) []netsim.NodeID {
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

// generateRollingRestartFaults generates all faults of a rolling restart seed. The stops are those of
// rollingRestartFaults, scaled to the scenario's length. Each waits until all members are ready, because the membership
// may have changed since the last one.
func (s *Scenario) generateRollingRestartFaults(seed netsim.Seed) netsim.Schedule {
	stops := rollingRestartFaults(s, seed)
	for i := range stops {
		stops[i].When = netsim.Trigger{Probe: probeTurn, Skip: uint32(i)}
		stops[i].For = s.ChaosEnd/15 + stops[i].For/8
	}
	return append(s.generateFaults(s.slowdownFaults(), seed, netsim.FirstNodes(s.Servers)), stops...)
}

// slowdownFaults returns faults that lose nothing and are too mild to make a node appear down.
func (s *Scenario) slowdownFaults() netsim.Swarm {
	return netsim.Swarm{
		Count: 8, Strongest: netsim.Time(s.Core.SuspectAfter) / 15,
		Kinds: []netsim.FaultKind{netsim.Delay, netsim.Reorder, netsim.Duplicate, netsim.Slow},
	}
}

// diskModel returns the disk model for the run's seed. A change of leader or a page takes about ten consecutive
// syncs, and during a rolling restart these must fit within a request's timeout.
func (r *run) diskModel() netsim.DiskModel {
	disk := r.scenario.chooseDiskModel(r.seed)
	if w := &r.scenario.Workload; r.rolling.awaitsAllReady || r.rolling.awaitsReady && (w.Conditional > 0 || w.Listing.Num > 0) {
		disk.Sync.Max = min(disk.Sync.Max, 30*netsim.Millisecond)
	}
	return disk
}

// machineConfig returns the configuration of the machines. During a rolling restart every rejection is checked, so none
// may be caused by a low limit or a short timeout.
func (r *run) machineConfig() core.Config {
	config := r.scenario.Core
	if r.rolling.awaitsAllReady {
		config.MaxWaiting = 0
	}
	return config
}
