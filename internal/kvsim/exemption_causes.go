package kvsim

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// slowSync is from how long on a sync is a ground.
const slowSync = 100 * milli

// longBacklog is from how many uncommitted entries on a log is a ground. A log of the addition limits may take a sync for each.
const longBacklog = 12

// noteGrounds notes when the grounds last held that show in a step.
func (r *run) noteGrounds(s *server) {
	h, c, now := &r.impact, s.adopted, r.world.Now()
	part, copies := receivedBody[*wire.State](r)
	switch {
	case c == nil:
	case c != s.former && c.Epoch > 1, copies && len(part.Versions) > 0 && !c.Settled():
		h.changed = now
	case s.former == nil && s.stepped:
		h.formed = now
	}
	if s.times.unsynced != 0 && now-s.times.unsynced > slowSync {
		h.slowSync = now
	}
	if s.durable >= s.position {
		s.times.unsynced = 0
	} else if s.times.unsynced == 0 {
		s.times.unsynced = now
	}
	if s.isLeader() && s.log.Last >= s.log.Applied+longBacklog {
		h.backlog = now
	}
	if s.isLeader() && s.log.Term > h.term {
		h.elected, h.term = now, s.log.Term
	}
	if s.isLeader() && (!slices.Equal(s.log.Voters, h.voters) || !slices.Equal(s.log.Learners, h.learners)) {
		h.votersChanged, h.voters, h.learners = now, s.log.Voters, s.log.Learners
	}
	if c != nil && slices.Contains(r.output.Probes, core.ProbeExpired) && s.hearsNobody() {
		r.noteEarlyExpiries(s)
	}
	if slices.Contains(r.output.Probes, core.ProbeForwardTooOld) {
		h.tooOld = now
	}
	if slices.Contains(r.output.Probes, core.ProbeKeyLocked) {
		h.locked = now
	}
	if slices.Contains(r.output.Probes, core.ProbeIntentMet) {
		h.held = now
	}
	if slices.Contains(r.output.Probes, core.ProbeMandateSought) {
		h.sought = now
	}
	if slices.Contains(r.output.Probes, core.ProbeUnconfirmed) && r.lacksRoom(s) {
		h.crowded = now
	}
	r.noteHearsay(s)
}

// lacksRoom tells whether a server has just answered a write as unconfirmed that its limits keep from waiting.
func (r *run) lacksRoom(s *server) bool {
	f, c := s.machine.Stats(), &s.settings
	gone := len(r.output.Replies) - 1 // what the write has released in the same step, such as subscribers
	for i := range r.output.Sends {
		if _, ok := r.output.Sends[i].Message.Body.(*wire.Reply); ok {
			gone++
		}
	}
	return slices.ContainsFunc(r.output.Replies, func(reply core.Response) bool {
		if reply.Status != wire.StatusUnconfirmed {
			return false
		}
		plan := &r.plan[reply.ID-1]
		return c.MaxWaiting != 0 && f.Waiting+gone >= c.MaxWaiting ||
			c.MaxWaitingBytes != 0 && (gone > 0 || f.WaitingBytes+len(plan.Key)+len(plan.Value) > c.MaxWaitingBytes)
	})
}

// earlyExpiry is a write that a server has given up before its time, while it heard no member.
type earlyExpiry struct {
	key    string
	dot    causal.Dot
	server netsim.NodeID
	due    int64 // when its time is over, in milliseconds
}

// rightTime is what a right clock shows, in milliseconds.
func (r *run) rightTime() int64 {
	return floorDivide(netsim.DefaultEpoch+int64(r.world.Now()), int64(milli))
}

// noteEarlyExpiries notes the tombstones that a server has just made of writes whose time is not over.
func (r *run) noteEarlyExpiries(s *server) {
	for _, key := range r.keys {
		v := s.machine.Lookup(key)
		if v == nil || !v.Deleted || v.TTL == 0 {
			continue
		}
		at := v.Expires().Millis()
		e := earlyExpiry{key, v.Dot, s.id(), at}
		if r.rightTime() < at && at <= s.input.Wall && !slices.Contains(r.impact.early, e) {
			r.impact.early = append(r.impact.early, e)
		}
	}
}

// needsLog tells whether an operation may wait for a decision of the log. It is an operator's, or the store still counts
// on a life that is over, or it has a condition and a replica id of its slot is still to retire.
func (r *run) needsLog(plan *Operation) bool {
	c := r.oracle.newest
	if c == nil || plan.Op.Administers() {
		return plan.Op.Administers()
	}
	retires := func(a view.Assignment) bool { return a.Stage == view.Closed && a.Slots.Has(shard.SlotOf(plan.Key)) }
	return slices.ContainsFunc(c.Members, func(m view.Member) bool { return r.isMemberLost(&m) }) ||
		plan.If != unconditional && slices.ContainsFunc(c.Assignments, retires)
}

// trustedLostLife tells whether a server has forwarded a request to a life that is over, before it could miss that life.
func (r *run) trustedLostLife(s *server, f *opState) bool {
	way, ok := r.forwards[forwardID{f.life, f.counter}]
	if !ok || way.sent > s.times.entered+netsim.Time(s.settings.SuspectAfter) {
		return false
	}
	target := r.servers[r.oracle.serverOf(way.to)]
	return (target.life != way.to || target.isWiped()) && r.excusedAt(sentToLostLife, 0, netsim.Nodes(target.id()))
}

// lossesBegan is since when faults had lost messages without a break, at a moment. It is that moment if none did then.
func (r *run) lossesBegan(at netsim.Time) netsim.Time {
	for f := range pointersTo(r.faults()) {
		if slices.Contains(askedInVain.faults, f.Effect.Kind) && f.Touched > 0 && f.Began < at && (f.Ended == 0 || f.Ended >= at) {
			return r.lossesBegan(f.Began)
		}
	}
	return at
}
