package invariants

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// This file observes machine steps and client responses. It updates the oracle and runs the rules of the hooks that
// fire.

// observeStep updates the oracle from the step that a server has just taken, and runs the rules that apply to the step.
func (s *server) observeStep(outbox *netsim.Outbox[Packet]) {
	r, out, o := s.run, &s.run.output, &s.selfObservation
	s.observeClock()
	s.times.gap, s.times.stepped = r.world.Now()-s.times.stepped, r.world.Now()
	s.log, s.chance = s.machine.LogStatus(), r.sampleSeed.At(uint64(s.index), uint64(r.world.Now()))
	if s.formerLife = s.life; s.life != s.machine.Incarnation() {
		r.observeNewIncarnation(s)
	}
	if s.former, s.adopted = s.adopted, s.machine.Configuration(); s.adopted != s.former && s.adopted != nil {
		r.observeAdoptedConfig(s, outbox)
	}
	leads := view.IncarnationID(s.log.Leader) == s.life
	s.leads, s.elected = leads, leads && !s.leads
	r.observeCauses(s)
	if !s.stepped {
		s.stepped = true
		r.observeRecoveredState(s)
		s.have = s.machine.Applied().CopyInto(s.have)
		s.markAllSynced()
	}
	r.effort.countStep(s)
	r.entries.recordStep(r, s)
	when := s.hooksOfStep()
	r.markFeaturesOfStep(s, when)
	r.runHooks(when, o)
	for i := range out.Accepted {
		r.observeWrite(s, &out.Accepted[i])
	}
	r.observeLogEntries()
	have := s.machine.Applied()
	changed := !s.have.Equal(have) || s.adopted != s.former
	if changed {
		r.observeAppliedEntries(s)
	}
	r.observeCollectedTombstones(s, out.Collected)
	if changed {
		r.recordWriteArrivals(s.index, s.have, have)
		r.runHooks(atAppliedChange, o)
		s.have = have.CopyInto(s.have)
	}
	if len(out.Sends) > 0 {
		r.runHooks(hooksOfSentMessages(out.Sends), o)
	}
	if slices.Contains(out.Probes, core.ProbePeerDown) || slices.Contains(out.Probes, core.ProbePeerDeaf) || slices.Contains(out.Probes, core.ProbePeerReturned) {
		s.times.peerChanged = r.world.Now()
	}
}

// observeClock records the wall times that a server's latest step has used. Timers run before the input, so a step in
// which a peer's notice corrects the node's time has also used the uncorrected one.
func (s *server) observeClock() {
	g, wall, mono := &s.run.oracle, s.machine.WallTimeMillis(), s.input.Mono.Milliseconds()
	if _, ok := receivedBody[*wire.Notice](s.run); ok {
		g.clock = max(g.clock, s.wallOffset+mono)
	}
	g.clock, s.wallOffset = max(g.clock, s.input.Wall, wall), wall-mono
}

// hooksOfStep returns the hooks from atStep to atProbe that fire for the latest step.
func (s *server) hooksOfStep() hook {
	out := &s.run.output
	return atStep | atSample.onlyIf(s.isSampledForSelfCheck()) | atUnready.onlyIf(s.adopted == nil || s.times.ready == 0) |
		atBusy.onlyIf(len(s.waits.open)+s.pages.Len() > 0) | hooksOfReceivedMessage(s.run.received) |
		atRecord.onlyIf(len(out.Records) > 0) | atReplies.onlyIf(len(out.Replies) > 0) | atProbe.onlyIf(len(out.Probes) > 0)
}

// hooksOfReceivedMessage returns the hooks that fire for a step that received m, or none if m is nil.
func hooksOfReceivedMessage(m *wire.Message) hook {
	if m == nil {
		return 0
	}
	switch m.Body.(type) {
	case *wire.Heartbeat, *wire.Raft: // an idle cluster sends these constantly
		return 0
	case *wire.Batch:
		return atReceiveWork | atReceiveBatch
	case *wire.State:
		return atReceiveWork | atReceiveState
	default:
		return atReceiveWork
	}
}

// hooksOfSentMessages returns the hooks that fire for a step that sends these messages.
func hooksOfSentMessages(sends []core.OutgoingMessage) hook {
	for i := range sends {
		switch sends[i].Message.Body.(type) {
		case *wire.Pull, *wire.State:
			return atSend | atSendTransfer
		}
	}
	return atSend
}

// onlyIf returns h if fires is true, and otherwise the empty set.
func (h hook) onlyIf(fires bool) hook {
	if fires {
		return h
	}
	return 0
}

// observeBoot records that process s replaces old, which is nil at the first start.
func (r *run) observeBoot(s, old *server, boot *netsim.Boot[Packet]) {
	g, wiped := &r.oracle, false
	if old != nil {
		if wiped = boot.Wiped && (old.durable > 0 || g.lifeShown[s.index]); wiped { // a wipe matters only if the disk held data or a peer knew this incarnation
			r.checkRules(atWipe, observation{server: old})
		}
		if !boot.Ended {
			r.checkRules(atKill, observation{server: old})
			r.markDisorderly()
		}
		*processState[crashProbes](s) = probesOfCrash(old, s, boot)
	}
	r.servers[s.index] = s
	if old != nil && boot.Synced > boot.Position {
		if !r.impact.diskLied && r.exemptAt(diskHasLied, 0, netsim.Nodes(s.id())) {
			r.impact.diskLied, r.impact.diskLiedAt = true, r.world.Now()
		}
		g.forgetRevealedState(s.index)
	}
	if wiped { // a deliberate new incarnation, which need not retain anything
		r.impact.wipes++
		g.forgetRevealedState(s.index)
		if r.isClusterForgotten() && !r.isClusterLost() {
			g.founded = false // the nodes that heard of the cluster cannot use that knowledge
		}
	}
	r.entries.recordBoot(r, s)
	if r.checkRules(atBoot, observation{server: s}) {
		g.addIncarnation(s.life, s.index)
	}
	if wiped {
		r.markDestroyedWrites()
	}
}

// observeNewIncarnation records that a machine has started over with no data, because the cluster ended its previous
// incarnation.
func (r *run) observeNewIncarnation(s *server) {
	r.oracle.forgetRevealedState(s.index)
	s.life, s.reborn = s.machine.Incarnation(), r.settled && r.impact.diskLied
	r.oracle.addIncarnation(s.life, s.index)
	s.have = s.machine.Applied().CopyInto(s.have)
	s.adopted = nil
	r.checkRules(atNewIncarnation, observation{server: s})
	r.markDestroyedWrites()
}

// observeRecoveredState runs in the first step of a process. It compares the recovered state with what the previous
// process revealed.
func (r *run) observeRecoveredState(s *server) {
	if !r.checkRules(atRestored, observation{server: s}) {
		return
	}
	c, have := s.machine.Configuration(), s.ledger.have // without the writes of this step
	r.rollBackConfiguration(s)
	// No node knows of the cluster: its first member had not persisted it, or all nodes that heard of it have been
	// wiped.
	if g := &r.oracle; c == nil && (s.index == g.founder && !g.witnessed || r.isClusterForgotten() && !r.isClusterLost()) {
		g.founded = false
	}
	for id := range r.oracle.replicas {
		own, l := causal.ReplicaID(id), r.oracle.replicas[id].log
		isSoleVoter := l != nil && len(l.voters) == 1 && l.voters[0] == s.life
		if r.oracle.replicas[id].life != s.life && !isSoleVoter || c != nil && own < c.NextReplica && c.Assignment(own) == nil {
			continue
		}
		kept := uint64(0)
		if c != nil && own < c.NextReplica {
			kept, _ = minAppliedSeq(have, c.Assignment(own))
		}
		r.oracle.dropWritesAfter(own, max(kept, r.oracle.replicas[id].shown)) // peers may hold more writes of an ended incarnation
		if isSoleVoter {
			l.rewind(max(kept, r.oracle.replicas[id].shown))
		}
	}
}

// observeAdoptedConfig records the configuration that a server has adopted.
func (r *run) observeAdoptedConfig(s *server, outbox *netsim.Outbox[Packet]) {
	g, c, before := &r.oracle, s.adopted, r.oracle.newest
	r.impact.emptied &^= netsim.Nodes(s.id())
	if s.former == nil {
		s.waits.first, s.times.entered = s.input.Mono, r.world.Now()
	}
	if left := s.slotsGivenUp(); !left.IsEmpty() {
		s.have, s.synced = s.have.RemoveSlots(&left), s.synced.RemoveSlots(&left)
	}
	if g.observeBootstrap(s.index, c) {
		r.checkRules(atBootstrap, observation{server: s})
	}
	g.recordAdoptedConfig(s.index, c)
	if !r.checkRules(atAdopt, observation{server: s}) || g.newest != c || before == nil || before.Cluster != c.Cluster {
		return // the configuration is not the newest, or is the first of its cluster
	}
	r.markFeaturesOfConfig(before)
	g.recordLastSeqs(c)
	r.recordRetiredDeadReplicas(before, c)
	r.observeRemovals(before)
	if len(c.Ended) != len(before.Ended) {
		r.markDestroyedWrites()
	}
	r.reportConfigurationProbes(before, c, outbox)
	r.checkRules(atNewestConfig, observation{server: s, before: before})
	r.replayConfigLog(s, before, c)
	for i := range r.removing {
		r.removing[i] = r.removing[i] && c.MemberAt(r.names[i]) >= 0
	}
}

// slotsGivenUp returns the slots that a server has not been assigned continuously since its previous configuration. It
// may have dropped and reacquired them within one step.
func (s *server) slotsGivenUp() (left shard.Set) {
	if s.former == nil {
		return left
	}
	var kept shard.Set
	for _, a := range s.former.AssignmentsOf(s.life) {
		if s.adopted.Assignment(a.Replica) != nil {
			kept = kept.Union(&a.Slots)
		} else {
			left = left.Union(&a.Slots)
		}
	}
	return left.Minus(&kept)
}

// observeWrite records a write that a step accepted.
func (r *run) observeWrite(s *server, a *core.AcceptedWrite) {
	w, when := &r.buffers.write, atNewWrite
	*w = writeRecord{at: s.position, made: r.world.Now()}
	a.Request = core.RequestID(r.planNumberOfRequest(a.Life, uint64(a.Request)))
	if number := int(a.Request) - 1; number >= 0 && number < len(r.plan) {
		w.operation, w.key = int32(number), r.plan[number].Key
		w.slot = shard.SlotOf(w.key)
		w.wasDestroyed = r.oracle.newest.HasEnded(s.life) // a removed node that is cut off keeps accepting writes
		w.context, w.order = r.contextAndOrderOfNewWrite(s.machine, a.Dot, w.key)
	}
	if r.isImport(w.operation) {
		w.order.clock, when = r.plan[w.operation].Time, atImport
		r.oracle.clock = max(r.oracle.clock, w.order.clock.Millis()) // a clock of the earlier cluster has shown this time
		if r.resurrectsKey(s, w) && r.oracle.revived[w.key] == 0 {
			setMapEntry(&r.oracle.revived, w.key, r.world.Now())
		}
	}
	switch l := r.oracle.log(a.Dot.Replica); {
	case !r.checkRules(when, observation{server: s, accepted: a, newWrite: w}):
	case r.oracle.checkNextDot(a.Dot) != nil: // possible after a false sync
		r.recordDuplicateDot(w.key, w.order)
	case l != nil:
		l.propose(w)
	default:
		r.recordEffect(s, w)
	}
}

// recordEffect records a write that the server s is the first to apply.
func (r *run) recordEffect(s *server, w *writeRecord) {
	r.checkRules(atEffect.onlyIf(!r.isImport(w.operation)), observation{server: s, newWrite: w})
	r.oracle.dotOf[w.operation] = w.order.dot
	r.oracle.addWrite(w.order.dot, *w, r.keyIndex(w.key))
}

// contextAndOrderOfNewWrite returns the context and order of a write made in this step. The version is in the local
// store or in a log entry. If it was overwritten in the same step, it may be in the messages or disk records.
func (r *run) contextAndOrderOfNewWrite(m *core.Machine, dot causal.Dot, key string) (causal.Context, writeOrder) {
	if v := m.Lookup(key); v != nil && v.Dot == dot {
		return v.Context.Unpack(), orderOf(v)
	}
	var made []store.Version
	for _, batch := range sentBodies[*wire.Batch](r) {
		made = append(made, batch.Writes...)
	}
	for _, record := range r.output.Records {
		if record.Key[0] == recordVersion && len(record.Value) > 0 {
			reader := codec.NewReader(record.Value)
			made = append(made, store.ReadVersion(&reader))
		}
	}
	for _, record := range r.buffers.logRecords {
		if record.entry != nil {
			made = append(made, record.entry.Versions...)
		}
	}
	if at := slices.IndexFunc(made, func(v store.Version) bool { return v.Dot == dot }); at >= 0 {
		return made[at].Context.Unpack(), orderOf(&made[at])
	}
	_, clock := r.responseAboutWrite(dot)
	return causal.Context{}, writeOrder{clock, dot}
}

// responseAboutWrite returns the status and timestamp that the current step sends to a client or peer about a write, or
// zeros if there is no response yet.
func (r *run) responseAboutWrite(dot causal.Dot) (wire.Status, hlc.Time) {
	for response := range pointersTo(r.output.Replies) {
		if response.Dot == dot {
			return response.Status, response.Clock
		}
	}
	for _, reply := range sentBodies[*wire.Reply](r) {
		if reply.Dot == dot {
			return reply.Status, reply.Clock
		}
	}
	return 0, 0
}

// observeCollectedTombstones records the tombstones that a step collected.
func (r *run) observeCollectedTombstones(s *server, dropped []core.CollectedTombstone) {
	for i := range dropped {
		dot := dropped[i].Dot
		w := r.oracle.lookupWrite(dot)
		if w == nil {
			continue // lost to a false sync
		}
		w.destroyed = false // it survived in an in-flight message
		w.collected = true
		key := r.keyIndex(w.key)
		r.oracle.collected[key] = append(r.oracle.collected[key], dot)
		if !r.checkRules(atCollect, observation{server: s, newWrite: w}) {
			return
		}
	}
}

// observeResponse runs the rules for a response that its client was waiting for, and records the writes that the
// response reveals.
func (r *run) observeResponse(opIndex int32, response *core.Response) {
	f := &r.opStates[opIndex]
	f.token, f.status, f.dot = string(response.Token), response.Status, response.Dot
	f.got.Epoch, f.got.Clock, f.got.Vector = 0, 0, f.got.Vector[:0]
	b := &r.buffers
	b.scratch, b.vector, f.tokenErr = r.oracle.tokens.Merge(&f.got, f.token, b.scratch, b.vector)
	page := r.plan[opIndex].Op == wire.OpList && response.Status == wire.StatusAnswered
	if !r.checkRules(atClientResponse|atPage.onlyIf(page), observation{response: response, number: opIndex, token: &f.got}) {
		return
	}
	if response.Status.Succeeded() { // success implies that the cluster has bootstrapped
		r.oracle.witnessed = true
	}
	r.oracle.recordRevealedDots(f.got.Vector)
	if r.isAudit(opIndex) {
		r.checkRules(atAudit, observation{number: opIndex, response: response})
	}
}
