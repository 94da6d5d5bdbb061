package core

import (
	"bytes"
	"slices"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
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
	c, key := cmd.call, change.Key
	writes, takesLock := change.Action != wire.Check, c.takesLocks()
	conflicts := func(v store.Version) bool {
		isOwn := takesLock && hidden.IntentOf(&v).Nonce == c.step.Attempt.Nonce
		excludes := writes && !cmd.mayRenewBeside(&v, change)
		return (excludes || isOwn || cmd.blocksReaders(&v)) && cmd.waitsFor(v)
	}
	yields := !writes && takesLock && cmd.awaited[key]
	locked := yields || writes && cmd.holds.delays(key) || slices.ContainsFunc(cmd.locksOn(key), conflicts)
	for v := range cmd.store.IntentsOn(key) {
		locked = locked || hidden.IntentOf(v).Arbiter == 0 // a lock of release 0.4.0
	}
	// A Commit has locks in another shard, for which the holder may be waiting.
	mustGiveWay := c.commitsAtHome() && (!c.step.Waits || cmd.hasWaitedBriefly())
	switch {
	case !locked:
	case takesLock && !c.step.Waits, mustGiveWay:
		cmd.reject(c.rejection(wire.StatusBusy, keyLocked))
	default:
		cmd.verdict = verdictLocked
	}
	return locked
}

// hasWaitedBriefly reports whether the command has been blocked for longer than a lock usually lasts.
func (cmd *command) hasWaitedBriefly() bool {
	return cmd.call.wasLocked && cmd.mono-cmd.call.lockedAt >= cmd.config.HeartbeatInterval/4
}

// mayRenewBeside reports whether a change renews a lease, and has waited enough for the intent v on it. If that is a
// check, it holds after the renewal as it did before, so the renewal needs to wait only as a reader does.
func (cmd *command) mayRenewBeside(v *store.Version, change *wire.Change) bool {
	if change.TTL == 0 || change.KeepTTL || cmd.call.takesLocks() {
		return false
	}
	if !cmd.hasWaitedBriefly() && cmd.seesQuorumOf(cmd.homeOf(v)) {
		return false
	}
	current := cmd.call.hold.addCommitted(change.Key, cmd.lookup(change.Key))
	if current == nil || !wire.IsLeaseValue(current.Value) {
		return false
	}
	keepsValue := change.Action == wire.Touch || change.Action == wire.Put && bytes.Equal(change.Value, current.Value)
	extends := cmd.now < current.Expires() && current.Expires() < cmd.expiryAfter(change.TTL)
	// Since the check, a log can have written only renewals, but a plain write may have changed the value.
	wasChecked := cmd.configuration.Log(current.Dot.Replica) != nil || hidden.Within(cmd.configuration, new(v.Context.Unpack()), current.Dot)
	return keepsValue && extends && wasChecked
}

// homeOf returns the shard that decides the transaction of an intent.
func (cmd *command) homeOf(intent *store.Version) *view.Shard {
	return cmd.configuration.Shard(cmd.configuration.Layout.Owner(shard.SlotOf(hidden.IntentOf(intent).Decision)))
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
	home := cmd.homeOf(cmd.blocker)
	if cmd.seesQuorumOf(home) {
		return ""
	}
	return keyLocked + ", and its outcome needs a quorum of shard " + home.ID.String()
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
