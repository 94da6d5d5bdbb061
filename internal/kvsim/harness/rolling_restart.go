package harness

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// In a rolling restart, an operator restarts one node at a time and waits for each to become ready. A run is called
// orderly as long as no other fault makes a node or its data unavailable. While a run is orderly, the rules in
// noderules/stops.go allow no plain request to fail.

// rollingRestart tracks the graceful shutdowns of a run.
type rollingRestart struct {
	Orderly        bool
	replaces       bool        // some restarts replace the disk
	Begun          bool        // a node has been stopped
	AwaitsReady    bool        // a fault is triggered by ProbeReady or probeTurn
	awaitsAllReady bool        // a fault is triggered by probeTurn, when all nodes are ready
	next           netsim.Time // earliest time to report probeTurn; zero once reported
	unreadable     unreadableValues
	lostBefore     []causal.Dot // the writes that were already lost at the first stop
}

// newRollingRestart returns the initial state for a fault schedule.
func newRollingRestart(schedule netsim.Schedule) rollingRestart {
	heeds := func(probe string) bool {
		return slices.ContainsFunc(schedule, func(f netsim.Fault) bool { return f.When.Probe == probe })
	}
	losesData := hasFault(schedule, netsim.Kill, netsim.Wipe, netsim.FalseSync, netsim.Unmount)
	return rollingRestart{
		Orderly:        hasFault(schedule, netsim.Stop, netsim.Replace) && !losesData,
		replaces:       hasFault(schedule, netsim.Replace),
		AwaitsReady:    heeds(ProbeReady) || heeds(probeTurn),
		awaitsAllReady: heeds(probeTurn),
	}
}

// ShutdownState is the readiness and shutdown state of a process.
type ShutdownState struct {
	readyAt netsim.Time // when it first became ready; zero if not yet
	Asked   bool        // shutdown was requested
	Since   Moment      // time of that request
	EndedAt netsim.Time // when the process exited or was killed; it may restart much later
	others  []*Server   // the other processes that were ready at that time
}

// Stop implements netsim.Stopper.
func (s *Server) Stop(now netsim.Clock, out *shell.Outbox) {
	s.Stopping.Asked = true
	s.Stopping.Since = s.Now()
	// An initial member that does not know its cluster yet cannot announce its shutdown.
	if r := s.Run; s.Adopted == nil && r.isAddressInCluster(s.Index) || !r.AllReadyExcept(s) {
		r.markDisorderly()
	}
	s.Stopping.others = slices.DeleteFunc(slices.Clone(s.Run.Servers), func(other *Server) bool { return !s.Run.IsReady(other) })
	s.Run.beginRestart()
	s.step(now, core.Input{Kind: core.InputStop}, out)
}

// beginRestart records that a node is being stopped.
func (r *Run) beginRestart() {
	if r.Rolling.Begun {
		return
	}
	r.Rolling.Begun = true
	for dot := range r.Known.AllWrites {
		if r.Known.IsWriteLost(dot) {
			r.Rolling.lostBefore = append(r.Rolling.lostBefore, dot)
		}
	}
}

// WasLostBeforeRestart reports whether a write was lost before any node was stopped, for example by a forced removal.
func (r *Run) WasLostBeforeRestart(dot causal.Dot) bool {
	if !r.Rolling.Begun {
		return r.Known.IsWriteLost(dot)
	}
	return slices.Contains(r.Rolling.lostBefore, dot)
}

// End implements netsim.ProcessEndHandler.
func (s *Server) End() {
	s.Stopping.EndedAt = s.Run.World.Now()
	s.Run.ShardLogs.Sync(s.Run.World)
}

// advanceRestart reports the readiness probes, and exits a stopping process once it may end.
func (s *Server) advanceRestart(now netsim.Clock, out *shell.Outbox) {
	r := s.Run
	if r.Rolling.AwaitsReady && s.Stopping.readyAt == 0 && s.Machine.NotReadyReason() == "" {
		s.Stopping.readyAt = max(1, r.World.Now())
		out.Probe(ProbeReady)
	}
	if r.Rolling.next != 0 && r.World.Now() >= r.Rolling.next && r.AllReadyExcept(nil) {
		r.Rolling.next = 0
		out.Probe(probeTurn)
	}
	r.observeRemovalsDuringRestart()
	if !s.Stopping.Asked || s.Pages.Len() > 0 || !s.Machine.CanExit() {
		return
	}
	s.batches.flushAt = 0
	s.flushBatches(now, 0, out)
	if r.WasDisturbedSince(s.Stopping.Since.At) || r.WasStrandedSince(s.Stopping.Since.At) {
		r.markDisorderly()
	}
	RecordDuration(&r.Effort.Times, "to stop", r.World.Now()-s.Stopping.Since.At)
	r.CheckRules(AtExit, Observation{Server: s})
	if r.Rolling.AwaitsReady && r.Rolling.Orderly {
		out.Probe(ProbeLeft)
	}
	out.Exit()
}

// planNextStop picks, when a process starts, the earliest time to stop the next one. Half of the time there is no
// delay.
func (r *Run) planNextStop() {
	if !r.Rolling.awaitsAllReady {
		return
	}
	r.Rolling.next = max(r.World.Now(), r.Begins+netsim.Second)
	if draw := r.Seed.Stream("next turn", uint64(r.World.Now())); draw.Below(2) == 0 {
		r.Rolling.next += draw.Between(0, r.Cluster.ChaosEnd/15)
	}
}

// IsReady reports whether a server is up, ready and not shutting down.
func (r *Run) IsReady(s *Server) bool {
	return s != nil && r.World.Up(s.ID()) && s.Stepped && !s.Stopping.Asked && s.Machine.NotReadyReason() == ""
}

// CanTakeOver reports whether the stopping server s may leave its writes to other, which must be ready, or have been
// ready at the shutdown request and still be serving. A jump of its clock makes a node recheck its state and so report
// that it is not ready. That can happen at any moment, even after its last message to s, and it keeps serving its data.
func (r *Run) CanTakeOver(other, s *Server) bool {
	return r.IsReady(other) || slices.Contains(s.Stopping.others, other) &&
		r.World.Up(other.ID()) && !other.Stopping.Asked && other.Machine.NotServingReason() == ""
}

// AllReadyExcept reports whether all members other than except are ready.
func (r *Run) AllReadyExcept(except *Server) bool {
	for i, s := range r.Servers {
		if s != except && !r.IsReady(s) && r.isAddressInCluster(i) {
			return false
		}
	}
	return true
}

// isAddressInCluster reports whether some incarnation is a member at a server's address, or the cluster has not
// bootstrapped yet.
func (r *Run) isAddressInCluster(server int) bool {
	c := r.Known.Newest
	if c == nil {
		return true
	}
	at := c.MemberAt(r.Names[server])
	return at >= 0 && c.Members[at].Life != 0
}

// markDisorderly records that a node was stopped in a way that the rolling restart guarantees do not cover.
func (r *Run) markDisorderly() {
	r.Impact.Destructive = r.Impact.Destructive || r.Rolling.Orderly && r.Rolling.replaces
	r.Rolling.Orderly = false
}

// observeRemovalsDuringRestart marks the run as disorderly after two kinds of member removal. One leaves a stopping
// server as the only owner of its shard. The other ends the incarnation of a server that is down, which hands nothing
// over, and may return and accept writes before it learns of its removal.
func (r *Run) observeRemovalsDuringRestart() {
	c := r.Known.Newest
	if !r.Rolling.Orderly || !r.Rolling.Begun || c == nil || r.Cluster.Administration.Clients == 0 && r.Cluster.Core.ReplaceAfter == 0 {
		return
	}
	for a := range PointersTo(c.Assignments) {
		alone := a.Stage == view.Serving && len(c.Shard(a.Shard).Serving) == 1
		if (alone || a.Dead) && slices.ContainsFunc(r.Servers, func(s *Server) bool { return s != nil && s.Life == a.Life && (a.Dead || s.Stopping.Asked) }) {
			r.markDisorderly()
		}
	}
}

// WasDisturbedSince reports whether any fault other than a slowdown was active since the given time, or so shortly
// before that nodes may still suspect their peers.
func (r *Run) WasDisturbedSince(since netsim.Time) bool { return r.Exempt(StopDisturbed, since) }

// RollingRestartFaults stops all nodes one after another, and may replace their disks. In half of the seeds there are
// no pauses: each node returns as soon as it can, and the next one stops at once.
func RollingRestartFaults(s *Cluster, seed netsim.Seed) (schedule netsim.Schedule) {
	draw := seed.Stream("turns")
	lost := min(draw.Below(4), 2) // disks lost: 0 none, 1 some, 2 all
	hurries := draw.Below(2) == 0
	order := s.chooseRestartOrder(&draw)
	for i, node := range order {
		f := netsim.Fault{Kind: netsim.Stop, Nodes: netsim.Nodes(node), For: 2 * netsim.Second, When: netsim.Trigger{Probe: ProbeReady}}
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
func (s *Cluster) chooseRestartOrder(draw *netsim.Stream) []netsim.NodeID {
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
// RollingRestartFaults, scaled to the scenario's length. Each waits until all members are ready, because the membership
// may have changed since the last one.
func (s *Cluster) generateRollingRestartFaults(seed netsim.Seed) netsim.Schedule {
	stops := RollingRestartFaults(s, seed)
	for i := range stops {
		stops[i].When = netsim.Trigger{Probe: probeTurn, Skip: uint32(i)}
		stops[i].For = s.ChaosEnd/15 + stops[i].For/8
	}
	return append(s.generateFaults(s.SlowdownFaults(), seed, netsim.FirstNodes(s.Servers)), stops...)
}

// SlowdownFaults returns faults that lose nothing and are too mild to make a node appear down.
func (s *Cluster) SlowdownFaults() netsim.Swarm {
	return netsim.Swarm{
		Count: 8, Strongest: netsim.Time(s.Core.SuspectAfter) / 15,
		Kinds: []netsim.FaultKind{netsim.Delay, netsim.Reorder, netsim.Duplicate, netsim.Slow},
	}
}

// diskModel returns the disk model for the run's seed. A change of leader or a page takes about ten consecutive
// syncs, and during a rolling restart these must fit within a request's timeout.
func (r *Run) diskModel() netsim.DiskModel {
	disk := r.Cluster.ChooseDiskModel(r.Seed)
	if r.Rolling.awaitsAllReady || r.Rolling.AwaitsReady && r.NeedsFastDisks {
		disk.Sync.Max = min(disk.Sync.Max, 30*netsim.Millisecond)
	}
	return disk
}

// machineConfig returns the configuration of the machines. During a rolling restart every rejection is checked, so none
// may be caused by a low limit or a short timeout.
func (r *Run) machineConfig() core.Config {
	config := r.Cluster.Core
	if r.Rolling.awaitsAllReady {
		config.MaxWaiting = 0
	}
	return config
}
