package core

import (
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/internal/apply"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// awaitLock leaves the command c waiting for a key. blocker is the intent that locks it, or nil.
//
// If that lock cannot be released now, c is rejected at once. A transaction that takes locks waits regardless.
func (q *commandQueue) awaitLock(c *call, blocker *store.Version) {
	isStranded := blocker != nil && !q.CanDecide(blocker)
	if isStranded && !c.takesLocks() {
		reason := apply.KeyLocked + ", and its outcome needs a quorum of shard " + q.homeOf(blocker).ID.String()
		q.responder.respond(c, c.rejection(wire.StatusNoMajority, reason))
		return
	}
	if blocker != nil && c.blocksOthers() {
		q.recoverer.hasten(blocker.Key)
	}
	q.awaited.add(c)
	c.locked = true
	if !c.wasLocked {
		q.probe(ProbeKeyLocked)
		c.wasLocked = true
		c.lockedAt = q.mono
	}
}

// IsAwaited implements apply.Leader.
func (q *commandQueue) IsAwaited(key string) bool { return q.awaited[key] }

// IsHeld implements apply.Leader.
func (q *commandQueue) IsHeld(key string) bool { return q.holds.delays(key) }

// CanDecide implements apply.Leader.
func (q *commandQueue) CanDecide(intent *store.Version) bool { return q.seesQuorumOf(q.homeOf(intent)) }

// homeOf returns the shard that decides the transaction of an intent.
func (q *commandQueue) homeOf(intent *store.Version) *view.Shard {
	return q.configuration.Shard(q.configuration.Layout.Owner(shard.SlotOf(hidden.IntentOf(intent).Decision)))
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
