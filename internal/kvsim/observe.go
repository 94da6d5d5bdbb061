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

// What the harness takes from the steps of machines and the answers of clients: it keeps the shadow
// up to date, and tells the rules the moments.

// observe looks at the step that a server has just made.
func (s *server) observe(outbox *netsim.Outbox[Packet]) {
	r, out, o := s.run, &s.run.output, &s.itself
	r.shadow.clock = max(r.shadow.clock, s.input.Wall, s.machine.Wall())
	s.times.gap, s.times.stepped = r.world.Now()-s.times.stepped, r.world.Now()
	s.log, s.chance = s.machine.LogStatus(), r.inside.At(uint64(s.index), uint64(r.world.Now()))
	if s.formerLife = s.life; s.life != s.machine.Life() {
		r.reborn(s)
	}
	if s.former, s.adopted = s.adopted, s.machine.Configuration(); s.adopted != s.former && s.adopted != nil {
		r.adopts(s, outbox)
	}
	r.noteGrounds(s)
	if !s.stepped {
		s.stepped = true
		r.restored(s)
		s.have = s.machine.Have().CopyInto(s.have)
		s.noteSynced()
	}
	r.effort.step(s)
	when := s.momentsOfStep()
	r.meetInStep(s, when)
	r.tell(when, o)
	for i := range out.Accepted {
		r.minted(s, &out.Accepted[i])
	}
	r.collects(s, out.Collected)
	if have := s.machine.Have(); !s.have.Equal(have) || s.adopted != s.former {
		r.noteArrivals(s.index, s.have, have)
		r.tell(atCover, o)
		s.have = have.CopyInto(s.have)
	}
	if len(out.Sends) > 0 {
		r.tell(momentsOfSends(out.Sends), o)
	}
	if s.adopted != s.former && (s.adopted == nil || s.former == nil || s.adopted.Epoch != s.former.Epoch) {
		s.times.epoch = r.world.Now()
	}
	if slices.Contains(out.Probes, core.ProbePeerDown) || slices.Contains(out.Probes, core.ProbePeerReturned) {
		s.times.stirred = r.world.Now()
	}
}

// momentsOfStep are the moments from atStep to atLog that the latest step has brought.
func (s *server) momentsOfStep() moment {
	out := &s.run.output
	return atStep | atSample.when(s.looksInside()) | atUnready.when(s.adopted == nil || s.times.ready == 0) |
		atBusy.when(len(s.waits.open)+len(s.shell.listings) > 0) | s.momentsOfReceipt(s.run.received) |
		atRecord.when(len(out.Records) > 0) | atReplies.when(len(out.Replies) > 0) | atSituation.when(len(out.Probes) > 0) |
		atLog.when(len(out.Logs)+len(out.Alarms) > 0)
}

// momentsOfReceipt are the moments of a step that has taken a message; none for nil.
func (s *server) momentsOfReceipt(m *wire.Message) moment {
	if m == nil {
		return 0
	}
	when := atDamage.when(s.damages()) | atOtherEpoch.when(s.adopted != s.former || s.adopted != nil && m.Epoch != s.adopted.Epoch)
	work := when | atReceiveWork
	switch m.Body.(type) {
	case *wire.Heartbeat, *wire.Raft: // which a quiet store sends all the time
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

// momentsOfSends are the moments of a step that sends messages.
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

// when is the moment if it has come, else none.
func (m moment) when(come bool) moment {
	if come {
		return m
	}
	return 0
}

// booted notes that a process takes the place of an old one, nil for none.
func (r *run) booted(s, old *server, boot *netsim.Boot[Packet]) {
	g, wiped := &r.shadow, false
	if old != nil {
		if wiped = boot.Wiped && (old.durable > 0 || g.lifeShown[s.index]); wiped { // else no node knows of what was there
			r.judge(atWipe, observation{server: old})
		}
		if !boot.Ended {
			r.judge(atKill, observation{server: old})
			r.disorder()
		}
		*ofProcess[crash](s) = probesOfCrash(old, s, boot)
	}
	r.servers[s.index] = s
	if old != nil && boot.Synced > boot.Position {
		if !r.harm.betrayed && r.excusedAt(diskHasLied, 0, netsim.Nodes(s.id())) {
			r.harm.betrayed, r.harm.betrayedAt = true, r.world.Now()
		}
		g.unsee(s.index)
	}
	if wiped { // a new life by intention: nothing of the old one is demanded of it
		r.harm.wipes++
		g.unsee(s.index)
		if r.forgotten() && !r.gone() {
			g.founded = false // the nodes that heard of the store could make nothing of it
		}
	}
	if r.judge(atBoot, observation{server: s}) {
		g.born(s.life, s.index)
	}
	if wiped {
		r.noteDestroyed()
	}
}

// reborn notes that a machine has begun a new life, with an empty memory: its old one had been ended by
// the store.
func (r *run) reborn(s *server) {
	r.shadow.unsee(s.index)
	s.life, s.reborn = s.machine.Life(), r.settled && r.harm.betrayed
	r.shadow.born(s.life, s.index)
	s.have = s.machine.Have().CopyInto(s.have)
	s.adopted = nil
	r.judge(atNewLife, observation{server: s})
	r.noteDestroyed()
}

// restored compares what a process went on with, in its first step, with what the world saw of the one
// before it.
func (r *run) restored(s *server) {
	if !r.judge(atRestored, observation{server: s}) {
		return
	}
	c, have := s.machine.Configuration(), s.machine.Have()
	r.takeBack(s)
	// Nobody knows of the store: its founder had not written it down, or who had heard of it is wiped by now.
	if g := &r.shadow; c == nil && (s.index == g.founder && !g.witnessed || r.forgotten() && !r.gone()) {
		g.founded = false
	}
	for id := range r.shadow.replicas {
		own := causal.ReplicaID(id)
		if r.shadow.replicas[id].life != s.machine.Life() || c != nil && own < c.NextReplica && c.Assignment(own) == nil {
			continue
		}
		kept := uint64(0)
		if c != nil && own < c.NextReplica {
			kept, _ = leastOf(have, c.Assignment(own))
		}
		for i := range r.output.Accepted { // made in this very step: by imports that go on
			if dot := r.output.Accepted[i].Dot; dot.Replica == own {
				kept = min(kept, dot.Seq-1)
			}
		}
		r.shadow.forget(own, max(kept, r.shadow.replicas[id].shown)) // of a life that has ended others may know more
	}
}

// adopts notes the configuration that a server has put in force.
func (r *run) adopts(s *server, outbox *netsim.Outbox[Packet]) {
	g, c, before := &r.shadow, s.adopted, r.shadow.newest
	if s.former == nil {
		s.waits.first, s.times.entered = s.input.Mono, r.world.Now()
	}
	s.leaveSlots()
	if g.founds(s.index, c) {
		r.judge(atFounding, observation{server: s})
	}
	g.adopted(s.index, c)
	if !r.judge(atAdopt, observation{server: s}) || g.newest != c || before == nil || before.Cluster != c.Cluster {
		return // nothing new; or founded, if need be a second time
	}
	r.meetUnder(before)
	g.noteFinals(c)
	r.noteRetiredDead(before, c)
	if len(c.Ended) != len(before.Ended) {
		r.noteExpelled(before)
		r.noteDestroyed()
	}
	g.observe(before, c)
	r.meet(before, c, outbox)
	r.judge(atChange, observation{server: s, before: before})
	r.followLog(s, before, c)
	for i := range r.removing {
		r.removing[i] = r.removing[i] && c.MemberAt(r.names[i]) >= 0
	}
}

// slotsLeft are the slots that a server was not in charge of all the time since its former configuration:
// it may have given them up and begun anew, within one step.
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

// leaveSlots forgets what the server covered there.
func (s *server) leaveSlots() {
	g, left := &s.run.shadow, s.slotsLeft()
	if left.IsEmpty() {
		return
	}
	s.have, s.synced, g.shown[s.index] = s.have.Drop(&left), s.synced.Drop(&left), g.shown[s.index].Drop(&left)
	g.left[s.index] = departure{slots: left.Union(&g.left[s.index].slots), epoch: s.adopted.Epoch}
	g.answers[s.index] = slices.DeleteFunc(g.answers[s.index], func(dot causal.Dot) bool {
		w := g.lookup(dot)
		return w == nil || left.Has(w.slot)
	})
}

// minted notes a write that a step made.
func (r *run) minted(s *server, a *core.Accepted) {
	if made := madeBy(a); made != nil {
		r.mintedForDeed(s, a, made)
		return
	}
	w, when := &r.buffers.write, atMint
	*w = write{at: s.position, server: s.index, made: r.world.Now()}
	a.Request = core.RequestID(r.origin(a.Life, uint64(a.Request)))
	if a.Anew != nil {
		a.Request = core.RequestID(r.writesAnew(s, a.Anew) + 1)
	}
	if number := int(a.Request) - 1; number >= 0 && number < len(r.plan) {
		w.operation, w.key = int32(number), r.plan[number].Key
		w.slot = shard.SlotOf(w.key)
		w.context, w.order = r.mintedVersion(s.machine, a.Dot, w.key)
	}
	if r.isImport(w.operation) {
		w.order.clock, when = r.plan[w.operation].Time, atImport
		r.harm.revived = r.harm.revived || r.bringsBack(s, w)
	}
	if !r.judge(when, observation{server: s, accepted: a, minted: w}) {
		return
	}
	if r.shadow.admits(a.Dot) != nil { // after a disk has lied
		r.noteNamesake(w.key, w.order)
		return
	}
	r.shadow.mint(a.Dot, *w, r.keyIndex(w.key))
	r.shadow.dotOf[w.operation] = a.Dot
}

// mintedVersion finds what a step made of a dot: stored, or overwritten within the same step and
// then perhaps among what the step sends.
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

// answerOf is what a step answers about a write that it has made, to a client or a node; zero: nothing yet.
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

// collects notes which tombstones a step dropped.
func (r *run) collects(s *server, dropped []core.Collected) {
	for i := range dropped {
		dot := dropped[i].Dot
		w := r.shadow.lookup(dot)
		if w == nil {
			continue // of a disk that lied
		}
		w.destroyed = false // a message that was under way had saved it
		w.collected = true
		key := r.keyIndex(w.key)
		r.shadow.collected[key] = append(r.shadow.collected[key], dot)
		if !r.judge(atCollect, observation{server: s, minted: w}) {
			return
		}
	}
}

// forward names a forward, as its executor does.
type forward struct {
	life    view.LifeID
	counter uint64
}

// route is what is known of a forward.
type route struct {
	op      core.Op
	decided bool       // by the leaseholder
	request uint64     // at the node that forwarded it
	gone    causal.Dot // the deletion that its answer "nothing" stands for
	listing *wire.Listing
	sent    netsim.Time
	to      view.LifeID
}

// noteRoute notes what a message that a server sends tells about the way of a request.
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
			way.gone = first.gone // it is sent once more, and may have been answered
		}
		r.forwards[forward{m.From, b.Counter}] = way
		if number := int(way.request) - 1; number >= 0 && number < len(r.fates) {
			if m.From == r.fates[number].life {
				r.fates[number].counter = b.Counter
			}
			r.fates[number].proxied = r.fates[number].proxied || b.Final
			r.fates[number].forwarded = r.fates[number].forwarded || !b.Final
		}
	case *wire.Reply:
		s.noteReply(m, b)
		if f, ok := received[*wire.Forward](r); ok && b.Status == wire.StatusWaiting && f.Request > 0 && f.Request <= uint64(len(r.fates)) {
			r.fates[f.Request-1].waited = true
		}
	default:
	}
}

// answered judges an answer that its client waited for.
func (r *run) answered(server int, number int32, a *answer) {
	f, response := &r.fates[number], &a.response
	f.token, f.status, f.dot = string(response.Token), response.Status, response.Dot
	f.got.Epoch, f.got.Clock, f.got.Vector = 0, 0, f.got.Vector[:0]
	b := &r.buffers
	b.scratch, b.vector, f.unreadable = r.shadow.tokens.Merge(&f.got, f.token, b.scratch, b.vector)
	page := r.plan[number].Op == wire.OpList && response.Status == wire.StatusAnswered
	if !r.judge(atAnswer|atPage.when(page), observation{response: response, number: number, token: &f.got}) {
		return
	}
	if response.Status.Succeeded() { // which needs a founding
		r.shadow.witnessed = true
	}
	r.shadow.seeContext(f.got.Vector)
	if left := &r.shadow.left[server]; a.own && a.life == r.shadow.lives[server] && response.Dot.Replica != 0 &&
		(a.epoch >= left.epoch || !left.slots.Has(shard.SlotOf(r.plan[number].Key))) {
		r.shadow.answers[server] = append(r.shadow.answers[server], response.Dot)
	}
	if a.own && !a.full && a.life == r.shadow.lives[server] && r.hasExpired(response) { // a full disk does not note the time
		r.shadow.expired[server] = append(r.shadow.expired[server], response.Dot)
	}
	if r.isAudit(number) {
		r.judge(atAudit, observation{number: number, response: response})
	}
}
