package core

import (
	"bytes"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// adopt puts a configuration in force: everything that follows from it is made anew, at once, so that
// no part of this node ever acts on an older one.
func (m *Machine) adopt(next *view.Configuration) {
	old := m.configuration
	m.scratch = view.AppendConfiguration(m.scratch[:0], next)
	if next != m.restored {
		m.adoptedAt = m.record(recordConfiguration, nil, m.scratch)
		if old == nil {
			m.counters.reserve() // when the disk hangs it is too late
		}
	}
	m.restored = nil
	if next.MemberOf(m.identity.Life) < 0 {
		if next.MemberAt(m.identity.Address) >= 0 { // the store has a place for the next life
			m.startOver(next)
		} else {
			m.exclude(next)
		}
		return
	}
	if old != nil && !m.stage.refuses() && m.lostReport(old, next) {
		m.endAfterDataLoss(causal.Dot{})
		m.startOver(next)
		return
	}
	m.configuration, m.encoded, m.bootstrapper = next, bytes.Clone(m.scratch), nil
	if m.stage.refuses() {
		m.stage = ending // a life that was deleted never comes back
	} else {
		m.stage = member
	}
	if old != nil {
		for _, line := range view.News(old, next) {
			m.log("%s", line)
		}
	}
	m.self = next.MemberOf(m.identity.Life)
	m.discovery.notifyRemoved(old)
	m.adoptPeers(old)
	m.adoptAssignments()
	m.adoptSlots(old)
	m.adoptSiblings(m.store.Have().Slots())
	m.lease.adopt()
	m.adoptStreams()
	if old == nil {
		m.clocks.requireConfirmation()
	}
	if old == nil || old.Epoch != next.Epoch {
		if m.transfers.repair.started() || m.transfers.full.started() {
			m.probe(ProbeCopyVoided)
		}
		m.transfers.abortAll() // a copy is between nodes of one epoch
		m.collector.next, m.collector.ready = causal.Context{}, false
	}
	if old == nil || old.Reshard.Started != next.Reshard.Started {
		m.transfers.copied, m.transfers.toCopy, m.transfers.abandoned = 0, 0, 0
	}
	m.raft.awaited, m.raft.nextReport = true, m.mono
	m.raft.markEndedDead()
	m.dedup.seen = slices.DeleteFunc(m.dedup.seen, func(e *dedupWindow) bool { return next.HasEnded(e.life) })
	if m.lagging {
		m.beginCatchUp(m.catchUpBy) // anew: a copy is between nodes of one epoch, and so is what they have said
	}
	m.reroute()
	m.transfers.fetchMissing()
}

// lostReport tells whether a configuration shows a report of this life that its disk knows nothing of. A report states durable
// facts, so the disk has lied. No heartbeat proves that once the replica ids of the lost writes have retired.
func (m *Machine) lostReport(old, next *view.Configuration) bool {
	return next.ReportedIn(m.identity.Life) > old.Epoch || slices.ContainsFunc(next.Assignments, func(a view.Assignment) bool {
		return a.Life == m.identity.Life && a.Claimed == old.Epoch && !m.complete.Contains(&a.Slots)
	})
}

// adoptSlots holds the slots that this node is in charge of, and no others. Of a retired replica
// nothing needs to be said any more by replicas that are ready: they hold all that it wrote. A learner
// begins a full copy anew when the configuration says that the one before does not count any more.
func (m *Machine) adoptSlots(old *view.Configuration) {
	var held, kept, ready, stale shard.Set
	m.active = shard.Set{}
	for _, a := range m.own {
		held = held.Union(&a.Slots)
		if old == nil || a.Born <= old.Epoch {
			kept = kept.Union(&a.Slots) // in charge of them all the time: a slot may have gone and come back
		}
		switch a.Stage {
		case view.Serving, view.Prepared:
			ready = ready.Union(&a.Slots)
		case view.Learning:
			if old != nil && !sameTransferRequirement(old, a) {
				stale = stale.Union(&a.Slots)
			}
		case view.Closed:
			continue
		}
		m.active = m.active.Union(&a.Slots)
	}
	had, complete := m.store.Have().Slots(), m.complete
	if surplus := had.Minus(&kept); !surplus.IsEmpty() {
		m.probe(ProbeSlotsDropped)
		m.store.Drop(&surplus, m.dropper())
		// Beats and pulls of this epoch wait for this step, and what was durable before it is gone with it.
		m.advertised.drop(&surplus)
	}
	m.store.Hold(&held)
	if old == nil || len(old.Retirements) != len(m.configuration.Retirements) {
		m.store.Forget(m.isRetired) // after a restart, too: their writes are on record
	}
	if old != nil && len(old.Retirements) != len(m.configuration.Retirements) {
		m.markDirty()
	}
	m.complete = m.complete.Minus(&stale)
	m.complete = m.complete.Intersect(&kept)
	m.complete = m.complete.Union(&ready)
	m.written = m.lastWrite()
	if had != held || m.complete != complete || m.dirty {
		m.recordState()
	}
}

// sameTransferRequirement tells whether a configuration knew a learner, and asked no later copy of it than now.
func sameTransferRequirement(old *view.Configuration, a *view.Assignment) bool {
	was := old.Assignment(a.Replica)
	return was != nil && was.Since == a.Since
}

// adoptStreams keeps what waits of the streams that go on. Of an ended life nothing is taken any more.
func (m *Machine) adoptStreams() {
	before := m.streams
	m.streams = make([]stream, 0, len(m.configuration.Assignments))
	held := m.store.Have().Slots()
	for i := range m.configuration.Assignments {
		a := &m.configuration.Assignments[i]
		if a.Life == m.identity.Life || a.Dead || !a.Slots.Intersects(&held) {
			continue
		}
		s := stream{replica: a.Replica, life: a.Life}
		if j := slices.IndexFunc(before, func(s stream) bool { return s.replica == a.Replica }); j >= 0 {
			s = before[j]
		}
		m.streams = append(m.streams, s)
	}
	if len(m.streams) < len(before) {
		m.probe(ProbeStreamEnded)
	}
	for i := range before {
		if len(before[i].held) > 0 && m.streamOf(before[i].replica) == nil {
			m.probe(ProbeHeldDropped)
		}
	}
	m.drain()
}

// reroute looks at every waiting call again. What waits here may have to go elsewhere, or may run now
// that a write it waited for counts no more; what went to an ended life will not be answered.
func (m *Machine) reroute() {
	m.readdress()
	for _, c := range m.waiting.all() {
		if !c.waits() {
			continue // ended by one before it
		}
		if c.fromMember() && m.configuration.MemberOf(c.life) < 0 {
			m.release(c) // nobody is left to tell, and it has not run
			continue
		}
		switch c.state {
		case callParked:
			m.waiting.unpark(c)
			m.route(c)
		case callForwarded:
			if life := c.lastTarget(); m.configuration.MemberOf(life) < 0 {
				m.failForwardsTo(life)
			}
		case callWatching:
			if c.epoch != m.configuration.Epoch { // else the owners are the same
				m.answer(c, result{status: wire.StatusMoved})
			}
		case callDeciding:
			if !c.decided && c.contest == nil { // a queued one goes on when the lease ends
				m.route(c)
			}
		case callRunning, callConfirming:
		}
	}
	m.confirmer.recheck = true // other owners may be asked now
	m.waiting.pruneLists()
}

// readdress finds out whose the forwarded calls are by now: all of them, before any of them goes elsewhere.
func (m *Machine) readdress() {
	for _, c := range m.waiting.all() {
		switch {
		case c.state != callForwarded:
		case c.op == wire.OpGet && m.serves(c.slot):
			m.route(c) // it is this node's own; the answer that is under way may come first
		case c.op.OnKey():
			c.shard = m.configuration.Layout.Owner(c.slot)
		case m.configuration.Shard(c.shard) == nil:
			m.answer(c, result{status: wire.StatusNoShard})
		}
	}
}
