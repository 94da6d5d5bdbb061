package kvsim

import (
	"bytes"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

// The phases of a transaction create versions that correspond to no single request: system keys, parts of commits,
// and merged CRDT states. The oracle tracks them like other writes, so the rules about dots, state transfers and
// disks cover them too.

// plainOnly names the rules that assume one key and one write per request. They skip transactions, which
// rules_transactions.go checks.
var plainOnly = []string{
	"read.follows_its_token", "answer.tells_the_truth", "token.is_request_and_version", "write.has_the_copies_it_wants",
	"answer.needs_nobody_else",
	"condition.agrees_with_its_answer", "condition.is_judged_with_fresh_votes", "key.lives_its_time",
	"listing.tells_the_truth", "listing.follows_its_token", "listing.leaves_nothing_out", "token.covers_its_page", "listing.is_closed",
	"watch.tells_what_expired",
}

// withTxnsSkipped wraps a rule listed in plainOnly so that it ignores transactions. Other rules are returned unchanged.
func withTxnsSkipped(original *rule) *rule {
	if !slices.Contains(plainOnly, original.name) {
		return original
	}
	wrapped := *original
	wrapped.check = func(r *run, o *observation) error {
		if r.plan[o.number].isTxn() {
			return nil
		}
		return original.check(r, o)
	}
	return &wrapped
}

// raiseLimitsForTxns raises the limits that a scenario has lowered for plain writes. A transaction creates about ten
// versions, and larger ones, so replicas that transfer them one at a time would never catch up.
func raiseLimitsForTxns(c *core.Config) {
	for _, limit := range []*int{&c.MaxWaitingBytes, &c.MaxBufferedSize, &c.ChunkBytes, &c.CopyBytes} {
		if *limit != 0 {
			*limit = 10**limit + 600
		}
	}
	c.MaxBuffered, c.Limits.Changes = 8*c.MaxBuffered, 8*c.Limits.Changes
}

// isPlainKey reports whether a key is neither a system key nor a transaction key.
func isPlainKey(key string) bool { return !isTxnKey(key) && !shard.IsSystemKey(key) }

// planTxnVersions appends a placeholder operation to which all versions created by transactions are attributed.
func (r *run) planTxnVersions(plan []Operation) []Operation {
	if !hasTxns(r.scenario) {
		return plan
	}
	return append(plan, Operation{})
}

// observeTxnVersion is like observeWrite, for a version created by a transaction.
func (r *run) observeTxnVersion(s *server, a *core.AcceptedWrite) {
	v := *a.Made
	v.Value, v.Notes = bytes.Clone(v.Value), bytes.Clone(v.Notes)
	w := &r.buffers.write
	*w = writeRecord{
		operation: int32(len(r.plan) - 1), key: v.Key, slot: shard.SlotOf(v.Key), order: orderOf(&v), version: &v,
		at: s.position, made: r.world.Now(),
	}
	r.recordNewWrite(atTxnVersion, s, a, w)
}

// indexOfNonPlainKey is like run.keyIndex, for a system key or transaction key. It allocates an index on first use.
func (g *oracle) indexOfNonPlainKey(key string) int {
	at, known := g.others[key]
	if !known {
		at = len(g.byKey)
		g.byKey, g.collected = append(g.byKey, nil), append(g.collected, nil)
		setMapEntry(&g.others, key, at)
	}
	return at
}

// hasTxnVersion is hasWriteOrNewer for a version created by a transaction.
func (r *run) hasTxnVersion(s *server, w *writeRecord) bool {
	v, made := s.machine.Lookup(w.key), w.version
	switch gone := r.droppedTombstone(s, w.key); {
	case gone != nil && gone.order.clock >= w.order.clock:
		return true
	case v == nil: // machines do not report collecting the tombstones of system keys
		return shard.IsSystemKey(w.key) && slices.ContainsFunc(r.oracle.byKey[r.keyIndex(w.key)], func(dot causal.Dot) bool {
			end := r.oracle.lookupWrite(dot).version
			return end.Compare(made) >= 0 && (end.Deleted || end.TTL != 0 && end.Expires().Millis() <= r.oracle.clock)
		})
	case v.IsCounterOrSet() && v.Writes(nil).Covers(made.Dot):
		return true
	case v.IsCounterOrSet() && made.IsCounterOrSet():
		held, state := v.State(), made.State()
		return held.Floor.Compare(state.Floor) > 0
	default:
		return store.MergeVersions(v, made) == v
	}
}
