package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// An intent locks its key: exclusively if it writes the key, and otherwise together with other checks (§24). A check
// takes no lock while an earlier command waits to write the key, so overlapping checks cannot starve a writer. That
// adds no deadlock, since a command yields only to commands that are ahead of it at the same leader.

// isLocked reports whether a transaction's intent blocks a change. The call then keeps waiting, unless it is the first
// attempt of another transaction, which is rejected so that it releases its own locks.
func (cmd *command) isLocked(change *wire.Change) bool {
	if cmd.store.VersionKindsSeen()&store.TraceIntents == 0 && !cmd.batch.HasUnapplied() && len(cmd.holds.all) == 0 {
		return false
	}
	c, key, slot := cmd.call, change.Key, shard.SlotOf(change.Key)
	writes, takesLock := change.Action != wire.Check, c.takesLocks()
	isOnKey := func(v *store.Version) bool { of, ok := hidden.KeyOf(v.Key); return ok && of == key }
	conflicts := func(v store.Version) bool {
		return isOnKey(&v) && (writes || cmd.blocksReaders(&v) || takesLock && hidden.IntentOf(&v).Nonce == c.step.Attempt.Nonce) && cmd.waitsFor(v)
	}
	yields := !writes && takesLock && cmd.awaited[key]
	locked := yields || writes && cmd.holds.delays(key) || slices.ContainsFunc(cmd.table(slot).Open, conflicts) ||
		slices.ContainsFunc(cmd.store.OpenTransactionsInSlot(slot), func(v *store.Version) bool { return isOnKey(v) && hidden.IntentOf(v).Arbiter == 0 })
	switch {
	case !locked:
	case takesLock && !c.step.Waits, c.commitsAtHome():
		cmd.reject(c.rejection(wire.StatusBusy, keyLocked))
	default:
		cmd.verdict = verdictLocked
	}
	return locked
}

// waitsFor records that the command waits for an intent, and returns true.
func (cmd *command) waitsFor(intent store.Version) bool {
	cmd.blocker = &intent
	return true
}

// strandedLockReason returns why the lock that cmd waits for cannot be released now, or "" if it may be. Its client can
// then fall back to a plain request. A transaction that takes locks waits regardless.
func (cmd *command) strandedLockReason() string {
	if cmd.blocker == nil || cmd.call.takesLocks() || cmd.configuration.MinRelease < release.V060 {
		return ""
	}
	home := cmd.configuration.Layout.Owner(shard.SlotOf(hidden.IntentOf(cmd.blocker).Decision))
	if cmd.seesQuorumOf(cmd.configuration.Shard(home)) {
		return ""
	}
	return keyLocked + ", and its outcome needs a quorum of shard " + home.String()
}

// blocksReaders reports whether a command that only reads a key must wait for the intent v in the table of its slot.
// That is so if the intent writes the key, or if the key has expired since it was checked: the transaction comes before
// that expiry, and may still lock other keys.
func (cmd *command) blocksReaders(v *store.Version) bool {
	intent := hidden.IntentOf(v)
	if intent.Writes {
		return true
	}
	current := cmd.lookup(intent.Next.Key)
	checkedAt := v.Context.Unpack().ReachedTime()
	if cmd.expiresByTimestamps() {
		checkedAt = v.Clock()
	}
	return current != nil && checkedAt < current.Expires() && (current.Deleted || current.Expires() <= cmd.now)
}

// awaitedKeys holds the keys that the locked commands want to write, as far as the leader has come in its current pass
// over the waiting commands.
type awaitedKeys map[string]bool

// add adds the keys that the command c writes.
func (a awaitedKeys) add(c *call) {
	switch {
	case !c.op.Writes():
	case c.step == nil || c.step.Kind == hidden.Apply && c.step.Change.Action != wire.Check:
		a[c.key] = true
	default:
		for i := range c.step.Changes {
			if change := &c.step.Changes[i]; change.Action != wire.Check {
				a[change.Key] = true
			}
		}
	}
}
