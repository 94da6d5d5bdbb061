package kvsim

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// This file observes machine steps and client responses. It updates the oracle and runs the rules at the matching
// moments.

// observe examines the step that a server has just taken.
func (s *server) observe(outbox *netsim.Outbox[Packet]) {
	r, out, o := s.run, &s.run.output, &s.selfObservation
	r.oracle.clock = max(r.oracle.clock, s.input.Wall, s.machine.Wall())
	s.times.gap, s.times.stepped = r.world.Now()-s.times.stepped, r.world.Now()
	s.log, s.chance = s.machine.LogStatus(), r.sampleSeed.At(uint64(s.index), uint64(r.world.Now()))
	if s.formerLife = s.life; s.life != s.machine.Incarnation() {
		r.noteNewIncarnation(s)
	}
	if s.former, s.adopted = s.adopted, s.machine.Configuration(); s.adopted != s.former && s.adopted != nil {
		r.noteAdopted(s, outbox)
	}
	r.noteGrounds(s)
	if !s.stepped {
		s.stepped = true
		r.restored(s)
		s.have = s.machine.Applied().CopyInto(s.have)
		s.noteSynced()
	}
	r.effort.step(s)
	when := s.momentsOfStep()
	r.markStep(s, when)
	r.dispatch(when, o)
	for i := range out.Accepted {
		r.noteWrite(s, &out.Accepted[i])
	}
	r.noteCollected(s, out.Collected)
	if have := s.machine.Applied(); !s.have.Equal(have) || s.adopted != s.former {
		r.noteArrivals(s.index, s.have, have)
		r.dispatch(atCover, o)
		s.have = have.CopyInto(s.have)
	}
	if len(out.Sends) > 0 {
		r.dispatch(momentsOfSends(out.Sends), o)
	}
	if s.adopted != s.former && (s.adopted == nil || s.former == nil || s.adopted.Epoch != s.former.Epoch) {
		s.times.epoch = r.world.Now()
	}
	if slices.Contains(out.Probes, core.ProbePeerDown) || slices.Contains(out.Probes, core.ProbePeerReturned) {
		s.times.peerChanged = r.world.Now()
	}
}

// momentsOfStep returns the moments from atStep to atLog that apply to the latest step.
func (s *server) momentsOfStep() moment {
	out := &s.run.output
	return atStep | atSample.when(s.looksInside()) | atUnready.when(s.adopted == nil || s.times.ready == 0) |
		atBusy.when(len(s.waits.open)+len(s.shell.listings) > 0) | s.momentsOfReceipt(s.run.received) |
		atRecord.when(len(out.Records) > 0) | atReplies.when(len(out.Replies) > 0) | atSituation.when(len(out.Probes) > 0) |
		atLog.when(len(out.Logs)+len(out.Alarms) > 0)
}

// momentsOfReceipt returns the moments of a step that received m, or none if m is nil.
func (s *server) momentsOfReceipt(m *wire.Message) moment {
	if m == nil {
		return 0
	}
	when := atDamage.when(s.corrupts()) | atOtherEpoch.when(s.adopted != s.former || s.adopted != nil && m.Epoch != s.adopted.Epoch)
	work := when | atReceiveWork
	switch m.Body.(type) {
	case *wire.Heartbeat, *wire.Raft: // an idle cluster sends these constantly
		return when
	case *wire.Batch:
		return work | atReceiveBatch
	case *wire.Forward:
		return work | atReceiveForward
	case *wire.Reply:
		return work | atReceiveReply
	case *wire.State:
		return work | atReceiveState
	default:
		return work
	}
}

// momentsOfSends returns the moments of a step that sends messages.
func momentsOfSends(sends []core.Send) moment {
	when := atSend
	for i := range sends {
		switch sends[i].Message.Body.(type) {
		case *wire.Heartbeat, *wire.Raft:
		case *wire.Forward:
			when |= atSendWork | atSendForward
		case *wire.Pull, *wire.State:
			when |= atSendWork | atSendCopy
		default:
			when |= atSendWork
		}
	}
	return when
}

// when returns m if come is true, and no moment otherwise.
func (m moment) when(come bool) moment {
	if come {
		return m
	}
	return 0
}

// booted records that process s replaces old, which is nil at the first start.
func (r *run) booted(s, old *server, boot *netsim.Boot[Packet]) {
	g, wiped := &r.oracle, false
	if old != nil {
		if wiped = boot.Wiped && (old.durable > 0 || g.lifeShown[s.index]); wiped { // otherwise no node knew of the disk's contents
			r.checkRules(atWipe, observation{server: old})
		}
		if !boot.Ended {
			r.checkRules(atKill, observation{server: old})
			r.markDisorderly()
		}
		*ofProcess[crash](s) = probesOfCrash(old, s, boot)
	}
	r.servers[s.index] = s
	if old != nil && boot.Synced > boot.Position {
		if !r.impact.diskLied && r.excusedAt(diskHasLied, 0, netsim.Nodes(s.id())) {
			r.impact.diskLied, r.impact.diskLiedAt = true, r.world.Now()
		}
		g.resetShown(s.index)
	}
	if wiped { // a deliberate new incarnation, which need not retain anything
		r.impact.wipes++
		g.resetShown(s.index)
		if r.clusterForgotten() && !r.clusterLost() {
			g.founded = false // the nodes that heard of the cluster cannot use that knowledge
		}
	}
	if r.checkRules(atBoot, observation{server: s}) {
		g.addIncarnation(s.life, s.index)
	}
	if wiped {
		r.noteDestroyed()
	}
}

// noteNewIncarnation records that a machine has started over with no data, because the cluster ended its previous
// incarnation.
func (r *run) noteNewIncarnation(s *server) {
	r.oracle.resetShown(s.index)
	s.life, s.reborn = s.machine.Incarnation(), r.settled && r.impact.diskLied
	r.oracle.addIncarnation(s.life, s.index)
	s.have = s.machine.Applied().CopyInto(s.have)
	s.adopted = nil
	r.checkRules(atNewLife, observation{server: s})
	r.noteDestroyed()
}

// restored runs in the first step of a process. It compares the recovered state with what the previous process
// revealed.
func (r *run) restored(s *server) {
	if !r.checkRules(atRestored, observation{server: s}) {
		return
	}
	c, have := s.machine.Configuration(), s.machine.Applied()
	r.rollBackConfiguration(s)
	// No node knows of the cluster: its first member had not persisted it, or all nodes that heard of it have been
	// wiped.
	if g := &r.oracle; c == nil && (s.index == g.founder && !g.witnessed || r.clusterForgotten() && !r.clusterLost()) {
		g.founded = false
	}
	for id := range r.oracle.replicas {
		own := causal.ReplicaID(id)
		if r.oracle.replicas[id].life != s.machine.Incarnation() || c != nil && own < c.NextReplica && c.Assignment(own) == nil {
			continue
		}
		kept := uint64(0)
		if c != nil && own < c.NextReplica {
			kept, _ = leastOf(have, c.Assignment(own))
		}
		for i := range r.output.Accepted { // created in this step, by resumed imports
			if dot := r.output.Accepted[i].Dot; dot.Replica == own {
				kept = min(kept, dot.Seq-1)
			}
		}
		r.oracle.forget(own, max(kept, r.oracle.replicas[id].shown)) // peers may hold more writes of an ended incarnation
	}
}

// noteAdopted records the configuration that a server has adopted.
func (r *run) noteAdopted(s *server, outbox *netsim.Outbox[Packet]) {
	g, c, before := &r.oracle, s.adopted, r.oracle.newest
	if s.former == nil {
		s.waits.first, s.times.entered = s.input.Mono, r.world.Now()
	}
	s.leaveSlots()
	if g.noteBootstrap(s.index, c) {
		r.checkRules(atFounding, observation{server: s})
	}
	g.adopted(s.index, c)
	if !r.checkRules(atAdopt, observation{server: s}) || g.newest != c || before == nil || before.Cluster != c.Cluster {
		return // nothing new, or a (possibly second) bootstrap
	}
	r.markConfiguration(before)
	g.noteFinals(c)
	r.noteRetiredDead(before, c)
	if len(c.Ended) != len(before.Ended) {
		r.noteExpelled(before)
		r.noteDestroyed()
	}
	g.observe(before, c)
	r.reportConfigurationProbes(before, c, outbox)
	r.checkRules(atChange, observation{server: s, before: before})
	r.followLog(s, before, c)
	for i := range r.removing {
		r.removing[i] = r.removing[i] && c.MemberAt(r.names[i]) >= 0
	}
}

// slotsLeft returns the slots that a server has not been assigned continuously since its previous configuration. It
// may have dropped and reacquired them within one step.
func (s *server) slotsLeft() (left shard.Set) {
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

// leaveSlots forgets the server's coverage of the slots returned by slotsLeft.
func (s *server) leaveSlots() {
	g, left := &s.run.oracle, s.slotsLeft()
	if left.IsEmpty() {
		return
	}
	s.have, s.synced, g.shown[s.index] = s.have.Drop(&left), s.synced.Drop(&left), g.shown[s.index].Drop(&left)
	g.left[s.index] = droppedSlots{slots: left.Union(&g.left[s.index].slots), epoch: s.adopted.Epoch}
	g.answers[s.index] = slices.DeleteFunc(g.answers[s.index], func(dot causal.Dot) bool {
		w := g.lookup(dot)
		return w == nil || left.Has(w.slot)
	})
}

// noteWrite records a write that a step accepted.
func (r *run) noteWrite(s *server, a *core.Accepted) {
	if made := txnVersion(a); made != nil {
		r.noteTxnVersion(s, a, made)
		return
	}
	w, when := &r.buffers.write, atMint
	*w = write{at: s.position, server: s.index, made: r.world.Now()}
	a.Request = core.RequestID(r.origin(a.Life, uint64(a.Request)))
	if a.Anew != nil {
		a.Request = core.RequestID(r.noteRewrite(s, a.Anew) + 1)
	}
	if number := int(a.Request) - 1; number >= 0 && number < len(r.plan) {
		w.operation, w.key = int32(number), r.plan[number].Key
		w.slot = shard.SlotOf(w.key)
		w.context, w.order = r.mintedVersion(s.machine, a.Dot, w.key)
	}
	if r.isImport(w.operation) {
		w.order.clock, when = r.plan[w.operation].Time, atImport
		r.impact.revived = r.impact.revived || r.resurrectsKey(s, w)
	}
	if !r.checkRules(when, observation{server: s, accepted: a, minted: w}) {
		return
	}
	if r.oracle.checkNextDot(a.Dot) != nil { // possible after a false sync
		r.noteDuplicateDot(w.key, w.order)
		return
	}
	r.oracle.addWrite(a.Dot, *w, r.keyIndex(w.key))
	r.oracle.dotOf[w.operation] = a.Dot
}

// mintedVersion returns the context and order of a write made in this step. The version is in the local store, unless
// it was overwritten in the same step, in which case it may be in the outgoing messages.
func (r *run) mintedVersion(m *core.Machine, dot causal.Dot, key string) (causal.Context, order) {
	if v := m.Lookup(key); v != nil && v.Dot == dot {
		return v.Context.Unpack(), orderOf(v)
	}
	for _, batch := range sends[*wire.Batch](r) {
		if at := slices.IndexFunc(batch.Writes, func(v store.Version) bool { return v.Dot == dot }); at >= 0 {
			return batch.Writes[at].Context.Unpack(), orderOf(&batch.Writes[at])
		}
	}
	_, clock := r.answerOf(dot)
	return causal.Context{}, order{clock, dot}
}

// answerOf returns the status and timestamp that the current step sends to a client or peer about a write, or zeros
// if there is no response yet.
func (r *run) answerOf(dot causal.Dot) (wire.Status, hlc.Time) {
	for response := range each(r.output.Replies) {
		if response.Dot == dot {
			return response.Status, response.Clock
		}
	}
	for _, reply := range sends[*wire.Reply](r) {
		if reply.Dot == dot {
			return reply.Status, reply.Clock
		}
	}
	return 0, 0
}

// noteCollected records the tombstones that a step collected.
func (r *run) noteCollected(s *server, dropped []core.Collected) {
	for i := range dropped {
		dot := dropped[i].Dot
		w := r.oracle.lookup(dot)
		if w == nil {
			continue // lost to a false sync
		}
		w.destroyed = false // it survived in an in-flight message
		w.collected = true
		key := r.keyIndex(w.key)
		r.oracle.collected[key] = append(r.oracle.collected[key], dot)
		if !r.checkRules(atCollect, observation{server: s, minted: w}) {
			return
		}
	}
}

// forward identifies a forwarded request, in the same way as the node that executes it.
type forward struct {
	life    view.IncarnationID
	counter uint64
}

// route holds the details of a forwarded request.
type route struct {
	op      core.Op
	decided bool       // decided by the leaseholder
	request uint64     // request ID at the forwarding node
	gone    causal.Dot // the deletion behind a "not found" reply
	listing *wire.Listing
	sent    netsim.Time
	to      view.IncarnationID
}

// noteRoute records what an outgoing message shows about the route of a request.
func (r *run) noteRoute(s *server, m *wire.Message) {
	switch b := m.Body.(type) {
	case *wire.Forward:
		way := route{op: b.Op, decided: b.If.Asked, request: r.origin(m.From, b.Request), sent: r.world.Now(), to: m.To}
		if b.Op == wire.OpList {
			if question, err := wire.ReadListing(b.Value); err == nil {
				way.listing = &question
			}
		}
		if first := r.forwards[forward{m.From, b.Counter}]; first.request == way.request {
			way.gone = first.gone // a retransmission, which may already have a reply
		}
		r.forwards[forward{m.From, b.Counter}] = way
		if number := int(way.request) - 1; number >= 0 && number < len(r.opStates) {
			if m.From == r.opStates[number].life {
				r.opStates[number].counter = b.Counter
			}
			r.opStates[number].proxied = r.opStates[number].proxied || b.Final
			r.opStates[number].forwarded = r.opStates[number].forwarded || !b.Final
		}
	case *wire.Reply:
		s.noteReply(m, b)
		if f, ok := received[*wire.Forward](r); ok && b.Status == wire.StatusWaiting && f.Request > 0 && f.Request <= uint64(len(r.opStates)) {
			r.opStates[f.Request-1].waited = true
		}
	default:
	}
}

// answered checks a response that its client was waiting for.
func (r *run) answered(server int, number int32, a *clientResponse) {
	f, response := &r.opStates[number], &a.response
	f.token, f.status, f.dot = string(response.Token), response.Status, response.Dot
	f.got.Epoch, f.got.Clock, f.got.Vector = 0, 0, f.got.Vector[:0]
	b := &r.buffers
	b.scratch, b.vector, f.tokenErr = r.oracle.tokens.Merge(&f.got, f.token, b.scratch, b.vector)
	page := r.plan[number].Op == wire.OpList && response.Status == wire.StatusAnswered
	if !r.checkRules(atAnswer|atPage.when(page), observation{response: response, number: number, token: &f.got}) {
		return
	}
	if response.Status.Succeeded() { // success implies that the cluster has bootstrapped
		r.oracle.witnessed = true
	}
	r.oracle.seeContext(f.got.Vector)
	if left := &r.oracle.left[server]; a.own && a.life == r.oracle.lives[server] && response.Dot.Replica != 0 &&
		(a.epoch >= left.epoch || !left.slots.Has(shard.SlotOf(r.plan[number].Key))) {
		r.oracle.answers[server] = append(r.oracle.answers[server], response.Dot)
	}
	if a.own && !a.full && a.life == r.oracle.lives[server] && r.hasExpired(response) { // a node with a full disk does not persist the time
		r.oracle.expired[server] = append(r.oracle.expired[server], response.Dot)
	}
	if r.isAudit(number) {
		r.checkRules(atAudit, observation{number: number, response: response})
	}
}
