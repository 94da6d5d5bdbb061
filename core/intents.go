package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/internal/apply"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A reader whose context covers an intent may have seen another key of the same transaction, and then has seen the
// commit too. So a plain read of the decision, with the reader's context, shows whether the intent counts. That needs
// no quorum, and waits for no writer. The owner of a key makes this read for one key, and package page for many (§24).

// hold is a call's record of the intents on its keys.
type hold struct {
	waits bool // the call is waiting for an intent or a decision to change
	asks  bool // a decision is being read for it

	known     []uint64        // the attempts whose decisions it has read
	committed []store.Version // the writes of those whose commit its context includes
	needs     causal.Packed   // further dependencies: the resolution of intents whose decision is gone
}

// decisionAt returns the decision with the given key and the version that stores it, or zero values if there is none.
// A response that depends on the result must wait until the position after is durable.
func (rs *replicaState) decisionAt(key string) (d hidden.Decision, v *store.Version, after Position) {
	d, v = apply.FindDecision(key, func(key string) *store.Version {
		v, position := rs.store.Lookup(key)
		after = max(after, Position(position))
		return v
	})
	return d, v, after
}

// firstIntent returns the timestamp of the oldest intent at this replica, or zero if there is none. If that intent
// commits, its key is written with a later timestamp.
func (rs *replicaState) firstIntent() (first hlc.Time) {
	for _, v := range rs.store.OpenTransactions(nil) {
		if store.SystemKeyKind(v.Key) == store.KindIntent && (first == 0 || v.Clock() < first) {
			first = v.Clock()
		}
	}
	return first
}

// finishedIn returns the dependencies that a reader needs so that it sees no intent of a commit whose decision has
// been removed from the slot of key.
func (rs *replicaState) finishedIn(key string) causal.Context {
	v, _ := rs.store.Lookup(store.TransactionTableKey(shard.SlotOf(key)))
	return store.TransactionTableOf(v).Finished
}

// holdsUp reports whether a call has to wait, and returns the intent that it waits for. That is nil if the call reads a
// decision that is in doubt.
func (rs *replicaState) holdsUp(c *call) (*store.Version, bool) {
	switch {
	case c.op == wire.OpList:
		q, _ := wire.ReadListing(c.value)
		return nil, q.Decisions && slices.ContainsFunc(q.Keys, func(key string) bool { return rs.isInDoubt(key, &c.context) })
	case c.step != nil && c.step.Kind == hidden.Read:
		for _, key := range c.step.Keys {
			if v := rs.findUndecidedIntent(c, key); v != nil {
				return v, true
			}
		}
		return nil, false
	case shard.IsSystemKey(c.key):
		return nil, c.op == wire.OpGet && rs.isInDoubt(c.key, &c.context)
	case c.step == nil || c.step.Kind == hidden.Apply || c.step.Kind == hidden.Prepare:
		v := rs.findUndecidedIntent(c, c.key)
		return v, v != nil
	}
	for i := range c.step.Changes {
		if v := rs.findUndecidedIntent(c, c.step.Changes[i].Key); v != nil {
			return v, true
		}
	}
	return nil, false
}

// findUndecidedIntent returns an intent on key that c depends on and whose decision it has not read, or nil. A command
// waits for a lock instead, and a plain write becomes a command if it meets one.
func (rs *replicaState) findUndecidedIntent(c *call, key string) *store.Version {
	for v := range rs.store.IntentsOn(key) {
		if !hidden.Within(rs.configuration, &c.context, v.Dot) {
			continue
		}
		intent := hidden.IntentOf(v)
		awaitsLock := intent.NeedsQuorum() && (c.needsQuorum() || c.op.Writes())
		if intent.Writes && !awaitsLock && (c.hold == nil || !slices.Contains(c.hold.known, intent.Nonce)) {
			return v
		}
	}
	return nil
}

// isInDoubt reports whether this node cannot yet determine the outcome of a decision for a reader. This applies to a
// decision that release 0.4.0 left unconfirmed, and to one that has expired: a replica that still has its intent must
// catch up.
func (rs *replicaState) isInDoubt(key string, seen *causal.Context) bool {
	d, v, _ := rs.decisionAt(key)
	if v != nil && !d.Final && !v.Deleted && d.Verdict == hidden.Undecided {
		return !rs.isKnownToAllOwners(v) // an abort that all owners have can no longer be replaced by a commit
	}
	return v != nil && !d.Final && (d.Verdict != hidden.Committed || hidden.Includes(rs.configuration, seen, &d.Context))
}

// isKnownToAllOwners reports whether v, the local version of a key, is also the version that every other owner had at
// its last heartbeat. A decision of release 0.4.0 then stands, since every later leaseholder starts from it.
func (rs *replicaState) isKnownToAllOwners(v *store.Version) bool {
	slot := shard.SlotOf(v.Key)
	return rs.servesSlot(slot) && rs.configuration.AllReplicasServing() && !slices.ContainsFunc(rs.servedShard.Serving, func(i int) bool {
		have := rs.peers[i].have.At(slot)
		_, missing := rs.configuration.Missing(slot, rs.store.Applied().At(slot), have)
		return i != rs.self && (missing || !have.Covers(v.Dot))
	})
}
