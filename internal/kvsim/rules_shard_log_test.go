package kvsim

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

var _ = injectWhereDetected("shard_log.has_one_leader", func(r *run, o *observation) func() {
	for _, b := range sentBodies[*wire.LogAppend](r) {
		return replace(runState[termLeaders](r), termLeaders{b.LogHeader: o.server.life + 1})
	}
	return nil
})

var _ = injectWhereDetected("shard_log.id_is_unique", func(r *run, _ *observation) func() {
	for _, record := range r.buffers.logRecords {
		if record.entry != nil {
			return replace(&record.entry.Time, record.entry.Time+1)
		}
	}
	return nil
})

var _ = injectWhereDetected("shard_log.commit_has_quorum",
	func(r *run, _ *observation) func() { return replace(runState[entryCopies](r), nil) },
	func(r *run, _ *observation) func() { // the copies are not synced yet
		unsynced := entryCopies{}
		for id := range *runState[entryCopies](r) {
			unsynced[id] = 1 << 40
		}
		return replace(runState[entryCopies](r), unsynced)
	},
)

var _ = injectWhereDetected("shard_log.commit_is_final", func(r *run, o *observation) func() {
	for _, w := range r.oracle.writesOf(o.commit.id, 0) {
		return replace(&o.commit.replaced, []writeRecord{*w})
	}
	return nil
})

var _ = injectWhereDetected("shard_log.seal_is_last",
	func(r *run, _ *observation) func() { // the recorded seal is too early
		for l := range pointersTo(r.oracle.newest.Logs) {
			if l.Fixed && !l.Dead {
				return replace(&l.Finals, []view.FinalSeqInSlots{{Slots: l.Slots, Seq: 1}})
			}
		}
		return nil
	},
	func(r *run, o *observation) func() { // a write follows the seal
		for l := range pointersTo(r.oracle.newest.Logs) {
			if l.Fixed && !l.Dead {
				late := writeRecord{order: writeOrder{dot: causal.Dot{Replica: l.Replica, Seq: l.Finals[0].Seq + 1}}}
				return replace(&o.commit, &logCommit{logHistory: r.oracle.log(l.Replica), added: []writeRecord{late}})
			}
		}
		return nil
	},
)

var _ = injectWhereDetected("condition.is_judged_with_fresh_votes", func(_ *run, o *observation) func() {
	b := processState[barriers](o.server)
	return replace(&b.confirmed, b.atArrival[o.number])
})

var _ = injectWhereDetected("order.message_waits_for_what_it_tells",
	sendEarly(func(b *wire.LogVote) bool { return true }),
	sendEarly(func(b *wire.LogAppend) bool { return b.Entry != nil }),
	sendEarly(func(b *wire.LogAck) bool { return b.Match != 0 }),
)

// sendEarly returns an injector that releases a matching message before the records of its step are durable.
func sendEarly[B wire.Body](matches func(B) bool) injector {
	return func(r *run, o *observation) func() {
		for send, b := range sentBodies[B](r) {
			if matches(b) && o.server.adopted == o.server.former {
				return replace(&send.After, o.server.ledger.before)
			}
		}
		return nil
	}
}
