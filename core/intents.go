package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A reader whose context covers an intent may have seen another key of the same transaction, and then has seen the
// commit too. So a plain read of the decision, with the reader's context, shows whether the intent counts. That needs
// no quorum, and waits for no writer. The owner of a key makes this read for one key, and package page for many (§24).

// hold is a call's record of the intents on its keys.
type hold struct {
	waits bool          // the call is waiting for an intent or a decision to change
	asks  bool          // a decision is being read for it
	since time.Duration // when it first met an intent

	known     []uint64        // the attempts whose decisions it has read
	committed []store.Version // the writes of those whose commit its context includes
	needs     causal.Packed   // further dependencies: the resolution of intents whose decision is gone
}

// addCommitted returns the version that key has for the call, given its version v in the store. h and v may be nil.
func (h *hold) addCommitted(key string, v *store.Version) *store.Version {
	if h != nil {
		for i := range h.committed {
			if h.committed[i].Key == key {
				v = mergeOptional(v, &h.committed[i])
			}
		}
	}
	return v
}

// assumeKeyExists makes the call treat the value in an intent as written, since the decision cannot be read.
func (h *hold) assumeKeyExists(v *store.Version) {
	intent := hidden.IntentOf(v)
	if h.known = append(h.known, intent.Nonce); !intent.Next.Deleted {
		h.committed = append(h.committed, store.Version{Key: intent.Next.Key, Dot: v.Dot, Context: v.Context, Value: intent.Next.Value})
	}
}

// decisionAt returns the decision with the given key and the version that stores it, or zero values if there is none.
// A response that depends on the result must wait until the position after is durable.
func (rs *replicaState) decisionAt(key string) (d hidden.Decision, v *store.Version, after Position) {
	d, v = findDecision(key, func(key string) *store.Version {
		v, position := rs.store.Lookup(key)
		after = max(after, Position(position))
		return v
	})
	return d, v, after
}

// findDecision looks up a decision in the transaction table of its slot, then among the outcomes of finished
// transactions or the records of streams, and finally under its own key.
func findDecision(key string, lookup func(key string) *store.Version) (hidden.Decision, *store.Version) {
	if store.SystemKeyKind(key) != store.KindDecision {
		return hidden.Decision{}, nil
	}
	table := store.TransactionTableOf(lookup(store.TransactionTableKey(shard.SlotOf(key))))
	v := table.Find(key)
	if v == nil && hidden.StreamCallOfDecision(key).Exists() {
		v = findStreamDecision(key, lookup)
	} else if v == nil {
		if v = lookup(hidden.KeyOfKind(store.KindOutcome, key)); v == nil || v.Deleted {
			v = lookup(key)
		}
	}
	if v == nil {
		return hidden.Decision{}, nil
	}
	return hidden.DecisionOf(v.Value), v
}

// decisionVersion returns the version that stores d under key. A commit does not expire until it is finished. Finished
// commits and all other decisions expire after window.
func decisionVersion(key string, d *hidden.Decision, finished bool, window time.Duration) store.Version {
	v := store.Version{Key: key, Value: hidden.AppendDecision(nil, d)}
	if finished || d.Verdict != hidden.Committed {
		v.TTL = secondsOf(window)
	}
	return v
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

// withTransactionID returns v, marked as a write of the attempt with the given nonce.
func withTransactionID(v store.Version, nonce uint64) store.Version {
	notes := v.Metadata()
	notes.Joint = nonce
	v.Notes = notes.Encode()
	return v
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
// waits for a lock instead.
func (rs *replicaState) findUndecidedIntent(c *call, key string) *store.Version {
	for v := range rs.store.IntentsOn(key) {
		if !hidden.Within(rs.configuration, &c.context, v.Dot) {
			continue
		}
		intent := hidden.IntentOf(v)
		if intent.Writes && !(c.needsQuorum() && intent.NeedsQuorum()) && (c.hold == nil || !slices.Contains(c.hold.known, intent.Nonce)) {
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
