package apply

import (
	"bytes"
	"slices"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/internal/coordinator"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// An intent locks its key: exclusively if it writes the key, and otherwise together with other checks (SPEC §24). A check
// takes no lock while an earlier command waits to write the key, so overlapping checks cannot starve a writer. That
// adds no deadlock, since a command yields only to commands that are ahead of it at the same leader.

// isLocked reports whether another request blocks a change. If that has an intent in the log, it sets Result.Blocker.
func (e *evaluation) isLocked(change *wire.Change) bool {
	writes := change.Action != wire.Check
	takesLock := e.isStep(hidden.Lock)
	yields := !writes && takesLock && e.view.Leader.IsAwaited(change.Key)
	if yields || writes && e.view.Leader.IsHeld(change.Key) {
		return true
	}
	locks := e.locksOn(change.Key)
	for i := range locks {
		v := &locks[i]
		isOwn := takesLock && hidden.IntentOf(v).Nonce == e.step.Attempt.Nonce
		excludes := writes && !e.mayRenewBeside(v, change)
		if excludes || isOwn || e.blocksReaders(v) {
			e.out.Blocker = v
			return true
		}
	}
	for v := range e.view.Store.IntentsOn(change.Key) {
		if hidden.IntentOf(v).Arbiter == 0 { // a lock of release 0.4.0
			return true
		}
	}
	return false
}

// waitOrGiveWay ends a command that has found a key locked. The first attempt of a transaction gives way, so that it
// releases its own locks. A Commit waits at most briefly, since the holder may be waiting for its locks in another shard.
func (e *evaluation) waitOrGiveWay() {
	switch {
	case e.isStep(hidden.Lock) && !e.step.Waits, e.isStep(hidden.Commit) && (!e.step.Waits || e.request.HasWaited):
		e.reject(wire.StatusBusy, KeyLocked+coordinator.NothingWritten)
	default:
		e.out.Verdict = Locked
	}
}

// isLockedForRead is like isLocked for a read. unsettled reports whether the key has an intent from outside the log.
func (e *evaluation) isLockedForRead(key string) (locked, unsettled bool) {
	locks := e.locksOn(key)
	for i := range locks {
		if e.blocksReaders(&locks[i]) {
			e.out.Blocker = &locks[i]
			return true, false
		}
	}
	for v := range e.view.Store.IntentsOn(key) {
		if hidden.IntentOf(v).Arbiter != hidden.ByLog {
			locked = locked || locksForWrite(v)
			unsettled = true
		}
	}
	return locked, unsettled
}

// locksOn returns the intents that the log had on key before this command.
func (e *evaluation) locksOn(key string) []store.Version {
	if e.view.Store.VersionKindsSeen()&store.TraceIntents == 0 && !e.view.Log.HasUnapplied() {
		return nil
	}
	table := e.lookup(store.TransactionTableKey(shard.SlotOf(key)))
	if table == nil || !bytes.Contains(table.Value, []byte(key)) { // much cheaper than decoding the intents on other keys
		return nil
	}
	return slices.DeleteFunc(store.TransactionTableOf(table).Open, func(v store.Version) bool {
		of, isIntent := hidden.KeyOf(v.Key)
		return !isIntent || of != key
	})
}

// locksForWrite reports whether the intent v locks its key, and will write it if its transaction commits.
func locksForWrite(v *store.Version) bool {
	intent := hidden.IntentOf(v)
	return intent.Writes && intent.NeedsQuorum()
}

// blocksReaders reports whether a command that only reads a key must wait for the intent v in the table of its slot.
// That is so if the intent writes the key, or if the key has expired since it was checked: the transaction comes before
// that expiry, and may still lock other keys.
func (e *evaluation) blocksReaders(v *store.Version) bool {
	intent := hidden.IntentOf(v)
	if intent.Writes {
		return true
	}
	current := e.lookup(intent.Next.Key)
	checkedAt := v.Context.Unpack().ReachedTime()
	return current != nil && checkedAt < current.Expires() && (current.Deleted || current.Expires() <= e.now)
}

// mayRenewBeside reports whether a change renews a lease, and has waited enough for the intent v on it. If that is a
// check, it holds after the renewal as it did before, so the renewal needs to wait only as a reader does.
func (e *evaluation) mayRenewBeside(v *store.Version, change *wire.Change) bool {
	if change.TTL == 0 || change.KeepTTL || e.isStep(hidden.Lock) || hidden.IntentOf(v).ChecksRevision {
		return false
	}
	if !e.request.HasWaited && e.view.Leader.CanDecide(v) {
		return false
	}
	current := e.peek(change.Key)
	if !current.exists() || hidden.IntentOf(v).Writes {
		return false
	}
	extends := e.now < current.Expires() && current.Expires() < e.expiryAfter(change.TTL)
	// Since the check, a log can have written only renewals, but a plain write may have changed the value.
	c := e.in.Configuration
	wasChecked := c.Log(current.Dot.Replica) != nil || hidden.Within(c, new(v.Context.Unpack()), current.Dot)
	return extends && wasChecked && e.keepsLease(change, current)
}

// keepsLease reports whether an existing key is a lease, and a change leaves its value as it is.
func (e *evaluation) keepsLease(change *wire.Change, current keyState) bool {
	if change.Action == wire.Put {
		return wire.IsLeaseValue(change.Value) && current.seemsToHold(change.Value) && bytes.Equal(change.Value, e.valueOf(current))
	}
	return change.Action == wire.Touch && wire.IsLeaseValue(e.valueOf(current))
}
