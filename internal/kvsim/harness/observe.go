package harness

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/protocol"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// This file observes machine steps and client responses. It updates the harness and runs the rules of the hooks that
// fire.

// observeStep updates the harness from the step that a server has just taken, and runs the rules that apply to the
// step.
func (s *Server) observeStep(outbox *shell.Outbox) {
	r, out, o := s.Run, &s.Run.Output, &s.selfObservation
	s.observeClock()
	s.Times.Gap, s.Times.stepped = r.World.Now()-s.Times.stepped, r.World.Now()
	s.observeLogStatus()
	s.Chance = r.sampleSeed.At(uint64(s.Index), uint64(r.World.Now()))
	if s.FormerLife = s.Life; s.Life != s.Machine.Incarnation() {
		r.observeNewIncarnation(s)
	}
	if s.Former, s.Adopted = s.Adopted, s.Machine.Configuration(); s.Adopted != s.Former && s.Adopted != nil {
		r.observeAdoptedConfig(s, outbox)
	}
	if s.Adopted == nil && slices.Contains(out.Probes, core.ProbeExcluded) {
		s.deleted = s.FormerLife
	}
	leads := view.IncarnationID(s.Log.Leader) == s.Life
	s.Leads, s.elected = leads, leads && !s.Leads
	if s.elected && s.Adopted != nil {
		r.observeElection(s)
	}
	r.observeRivalEntries(s)
	s.configLog.apply(out.Records)
	r.observeCauses(s)
	if !s.Stepped {
		s.Stepped, s.watched = true, true
		r.observeRecoveredState(s)
		s.Have = s.Machine.Applied().CopyInto(s.Have)
		s.markAllSynced()
	}
	r.Effort.countStep(s)
	r.entries.recordStep(r, s)
	r.ShardLogs.Observe(protocol.StepOf(r.World.Now(), s.Index, s.Machine, r.Received, out))
	hooks := s.hooksOfStep()
	s.watched = false
	r.runHooks(hooks, o)
	for i := range out.Accepted {
		r.observeWrite(s, &out.Accepted[i])
	}
	r.observeLogEntries()
	have := s.Machine.Applied()
	changed := !s.Have.Equal(have) || s.Adopted != s.Former
	if changed {
		r.observeAppliedEntries(s)
	}
	r.observeCollectedTombstones(s, out.Collected)
	if changed {
		r.runHooks(AtAppliedChange, o)
		s.Have = have.CopyInto(s.Have)
	}
	if len(out.Sends) > 0 {
		r.runHooks(hooksOfSentMessages(out.Sends), o)
	}
	if slices.Contains(out.Probes, core.ProbePeerDown) || slices.Contains(out.Probes, core.ProbePeerDeaf) || slices.Contains(out.Probes, core.ProbePeerReturned) {
		s.Times.PeerChanged = r.World.Now()
	}
}

// observeLogStatus records the status of a server's configuration log.
func (s *Server) observeLogStatus() {
	applied, snapshot, voters := s.Log.Applied, s.Log.Snapshot, s.Log.Voters
	s.Log = s.Machine.LogStatus()
	s.logChanged = s.Log.Applied != applied || s.Log.Snapshot != snapshot || !slices.Equal(s.Log.Voters, voters)
}

// hasChanged reports whether the latest step has changed the server's incarnation, its configuration, or the applied
// entries, snapshot or voters of its configuration log. So may a peer's notice, and the first step after a long pause.
func (s *Server) hasChanged() bool {
	_, isNotice := ReceivedBody[*wire.Notice](s.Run)
	return s.Life != s.FormerLife || s.Adopted != s.Former || s.logChanged || isNotice || s.Times.Gap > netsim.Time(s.Settings.SuspectAfter)
}

// WatchNextStep makes AtChange fire for the server's next step too. A rule calls it in each step while it waits for
// something to happen. Most steps change nothing, so such a rule is much cheaper than one at AtStep.
func (s *Server) WatchNextStep() { s.watched = true }

// observeClock records the wall times that a server's latest step has used. Timers run before the input, so a step in
// which a peer's notice corrects the node's time has also used the uncorrected one.
func (s *Server) observeClock() {
	g := &s.Run.Known
	wall := s.Machine.WallTimeMillis()
	mono := s.Input.Mono.Milliseconds()
	// A node follows a majority of fast clocks until it learns of their correction. One clock is never such a majority.
	if s.Input.Wall > s.Run.RightTime() {
		s.Run.Impact.fastClocks |= netsim.Nodes(s.ID() % netsim.MaxNodes)
	}
	// It also keeps the right time, by its monotonic clock, until it learns that most clocks were set back.
	drift := 1 + s.Run.World.Now().Duration().Milliseconds()/1000
	if agreed := s.Machine.AgreedTimeMillis(); s.Run.Impact.fastClocks.Len() > 1 || agreed <= s.Run.RightTime()+drift {
		wall = max(wall, agreed)
	}
	if _, ok := ReceivedBody[*wire.Notice](s.Run); ok {
		g.Clock = max(g.Clock, s.wallOffset+mono)
	}
	g.Clock = max(g.Clock, s.Input.Wall, wall)
	s.wallOffset = wall - mono
}

// hooksOfStep returns the hooks from AtStep to AtProbe that fire for the latest step.
func (s *Server) hooksOfStep() Hook {
	out := &s.Run.Output
	return AtStep | AtChange.OnlyIf(s.watched || s.hasChanged()) | AtSample.OnlyIf(s.IsSampledForSelfCheck()) |
		AtUnready.OnlyIf(s.Adopted == nil || s.Times.ready == 0) |
		AtBusy.OnlyIf(len(s.Waits.Open)+s.Pages.Len() > 0) | hooksOfReceivedMessage(s.Run.Received) |
		AtRecord.OnlyIf(len(out.Records) > 0) | AtReplies.OnlyIf(len(out.Replies) > 0) | AtProbe.OnlyIf(len(out.Probes) > 0)
}

// hooksOfReceivedMessage returns the hooks that fire for a step that received m, or none if m is nil.
func hooksOfReceivedMessage(m *wire.Message) Hook {
	if m == nil {
		return 0
	}
	switch m.Body.(type) {
	case *wire.Heartbeat, *wire.Raft: // an idle cluster sends these constantly
		return 0
	case *wire.Batch:
		return AtReceiveWork | AtReceiveBatch
	case *wire.State:
		return AtReceiveWork | AtReceiveState
	default:
		return AtReceiveWork
	}
}

// hooksOfSentMessages returns the hooks that fire for a step that sends these messages.
func hooksOfSentMessages(sends []core.OutgoingMessage) Hook {
	for i := range sends {
		switch sends[i].Message.Body.(type) {
		case *wire.Pull, *wire.State:
			return AtSend | AtSendTransfer
		}
	}
	return AtSend
}

// OnlyIf returns h if fires is true, and otherwise the empty set.
func (h Hook) OnlyIf(fires bool) Hook {
	if fires {
		return h
	}
	return 0
}

// observeBoot records that process s replaces old, which is nil at the first start on a disk.
func (r *Run) observeBoot(s, old *Server, boot *netsim.Boot[shell.Packet]) {
	g := &r.Known
	wiped := false
	if old != nil {
		wiped = boot.Wiped && (old.Durable > 0 || g.lifeShown[s.Index])
		if wiped { // a wipe matters only if the disk held data or a peer knew this incarnation
			r.CheckRules(AtWipe, Observation{Server: old})
		}
		if !boot.Ended {
			r.CheckRules(AtKill, Observation{Server: old})
			r.markDisorderly()
		}
		*ProcessState[crashProbes](s) = probesOfCrash(old, s, boot)
	}
	if old != nil && boot.Synced > boot.Position {
		if !r.Impact.DiskLied && r.ExemptAt(DiskHasLied, 0, netsim.Nodes(s.ID())) {
			r.Impact.DiskLied = true
			r.Impact.DiskLiedAt = r.World.Now()
		}
		r.recordFalseSyncVictim(old)
		g.forgetRevealedState(s.Index)
	}
	r.Servers[s.Index] = s
	if wiped { // a deliberate new incarnation, which need not retain anything
		r.Impact.Wipes++
		r.recordLostDisk(old)
		g.forgetRevealedState(s.Index)
		if r.isClusterForgotten() && !r.isClusterLost() {
			g.Founded = false // the nodes that heard of the cluster cannot use that knowledge
		}
	}
	r.entries.recordBoot(r, s)
	if r.CheckRules(AtBoot, Observation{Server: s}) {
		g.addIncarnation(s.Life, s.Index)
	}
	if wiped {
		r.markDestroyedWrites()
	}
}

// observeNewIncarnation records that a machine has started over with no data, because the cluster ended its previous
// incarnation.
func (r *Run) observeNewIncarnation(s *Server) {
	r.Known.forgetRevealedState(s.Index)
	if _, byLeader := ReceivedBody[*wire.Raft](r); byLeader && r.Impact.DiskLied { // it may have applied an entry that was undone
		r.recordFalseSyncVictim(s)
	}
	if r.settled && r.Impact.DiskLied {
		r.Impact.StartedOverLate |= netsim.Nodes(s.ID())
	}
	if r.Impact.DiskLied && r.World.Now() < r.Cluster.Settled {
		r.Impact.rejoinDeadline = r.World.Now() + rejoinTime
	}
	s.Life = s.Machine.Incarnation()
	r.Known.addIncarnation(s.Life, s.Index)
	s.Have = s.Machine.Applied().CopyInto(s.Have)
	s.Adopted = nil
	s.configLog = nil
	r.CheckRules(AtNewIncarnation, Observation{Server: s})
	r.markDestroyedWrites()
}

// observeRecoveredState runs in the first step of a process. It compares the recovered state with what the previous
// process revealed.
func (r *Run) observeRecoveredState(s *Server) {
	r.ShardLogs.Boot(r.World.Now(), s.Index, s.Durable)
	if !r.CheckRules(AtRestored, Observation{Server: s}) {
		return
	}
	c, have := s.Machine.Configuration(), s.Ledger.Have // without the writes of this step
	r.rollBackConfiguration(s)
	// No node knows of the cluster: its first member had not persisted it, or all nodes that heard of it have been
	// wiped.
	if g := &r.Known; c == nil && (s.Index == g.founder && !g.Witnessed || r.isClusterForgotten() && !r.isClusterLost()) {
		g.Founded = false
	}
	for id := range r.Known.Replicas {
		own, l := causal.ReplicaID(id), r.Known.Replicas[id].Log
		isSoleVoter := l != nil && len(l.voters) == 1 && l.voters[0] == s.Life
		if r.Known.Replicas[id].Life != s.Life && !isSoleVoter || c != nil && own < c.NextReplica && c.Assignment(own) == nil {
			continue
		}
		kept := uint64(0)
		if c != nil && own < c.NextReplica {
			kept, _ = minAppliedSeq(have, c.Assignment(own))
		}
		r.undoWritesAfter(own, max(kept, r.Known.Replicas[id].shown)) // peers may hold more writes of an ended incarnation
		if isSoleVoter {
			l.rewind(max(kept, r.Known.Replicas[id].shown))
		}
	}
}

// observeAdoptedConfig records the configuration that a server has adopted.
func (r *Run) observeAdoptedConfig(s *Server, outbox *shell.Outbox) {
	g := &r.Known
	c := s.Adopted
	before := r.Known.Newest
	r.Impact.emptied &^= netsim.Nodes(s.ID())
	s.hasLeaver = slices.ContainsFunc(c.Members, func(m view.Member) bool { return m.Leaving })
	if s.Former == nil {
		s.Waits.First = s.Input.Mono
		s.Times.Entered = s.Now()
	}
	if left := s.SlotsGivenUp(); !left.IsEmpty() {
		s.Have = s.Have.RemoveSlots(&left)
	}
	if g.observeBootstrap(s.Index, c) {
		r.Decisions = nil
		r.CheckRules(AtBootstrap, Observation{Server: s})
	}
	g.recordAdoptedConfig(s.Index, c)
	if !r.CheckRules(AtAdopt, Observation{Server: s}) || g.Newest != c || before == nil || before.Cluster != c.Cluster {
		return // the configuration is not the newest, or is the first of its cluster
	}
	g.recordLastSeqs(c)
	r.recordRetiredDeadReplicas(before, c)
	r.observeRemovals(before)
	r.observeFinishedRestores(before)
	if len(c.Ended) != len(before.Ended) {
		r.markDestroyedWrites()
	}
	r.reportConfigurationProbes(before, c, outbox)
	r.CheckRules(AtNewestConfig, Observation{Server: s, Before: before})
	r.replayConfigLog(s, before, c)
	for i := range r.removing {
		r.removing[i] = r.removing[i] && c.MemberAt(r.Names[i]) >= 0
	}
}

// SlotsGivenUp returns the slots that a server has not been assigned continuously since its previous configuration. It
// may have dropped and reacquired them within one step.
func (s *Server) SlotsGivenUp() (left shard.Set) {
	if s.Former == nil {
		return left
	}
	var kept shard.Set
	for _, a := range s.Former.AssignmentsOf(s.Life) {
		if s.Adopted.Assignment(a.Replica) != nil {
			kept = kept.Union(&a.Slots)
		} else {
			left = left.Union(&a.Slots)
		}
	}
	return left.Minus(&kept)
}

// SelfCheckInterval is the average number of steps between checks of a machine's internal consistency. A check costs as
// much as many steps, and sampling is enough because an inconsistency usually persists.
const SelfCheckInterval = 128

// IsSampledForSelfCheck reports whether the machine's internal consistency is checked after the current step.
func (s *Server) IsSampledForSelfCheck() bool { return s.IsSampled(SelfCheckInterval) }

// IsSampled reports whether a check that reads all data of the server follows the current step. Such a check follows one
// in interval steps, or fewer with Cluster.SampleOneIn.
func (s *Server) IsSampled(interval uint64) bool {
	return s.Chance%interval == 0 && s.Chance/interval%max(1, s.Run.Cluster.SampleOneIn) == 0 // mostly without a division
}
