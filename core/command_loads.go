package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/internal/loader"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A command that needs a cold value keeps its barrier and its place in the queue, and later commands pass it. They are
// concurrent with it, so any order is linearizable. Its values stay pinned until it is evaluated again.

// awaitValues leaves the command c waiting for the values of versions, of which at least one is cold.
func (q *commandQueue) awaitValues(c *call, versions []store.Version) {
	for i := range versions {
		stored, _ := q.store.Lookup(versions[i].Key)
		if stored != nil && stored.Dot == versions[i].Dot { // otherwise the value is from the log, and has replaced the stored one
			q.values.Need(stored)
		}
	}
	q.reserved.add(c)
	c.load = q.values.Await(c.load, loader.Command, func() {
		c.loadedAt = q.mono
		q.responder.rejectIfUnreadable(c)
		q.unblock()
	})
}

// releaseIdleValues unpins the values of the command c if the log is not about to evaluate it. Pins delay other commands.
func (q *commandQueue) releaseIdleValues(c *call) {
	isOverdue := !c.load.IsLoading() && q.mono-c.loadedAt >= q.config.RetryInterval
	if isOverdue || !q.isLeading() {
		q.waiting.releaseValues(c)
	}
}

// reservedKeys holds the keys of the commands that have waited for a lock and now wait for values, as far as the leader
// has come in its current pass. Later commands take no locks on them, or such a command could lose its turn each time.
// That adds no deadlock, since a load waits for no lock.
type reservedKeys map[string]bool

// add reserves the keys of the loading command c, if it has waited for a lock.
func (r reservedKeys) add(c *call) {
	if !c.wasLocked {
		return
	}
	r[c.key] = true
	if c.step == nil {
		return
	}
	for _, key := range c.step.Keys {
		r[key] = true
	}
	for i := range c.step.Changes {
		r[c.step.Changes[i].Key] = true
	}
}

// blocks reports whether c would lock a reserved key. A command whose own values are pinned goes ahead, because the
// other load may be waiting for their memory.
func (r reservedKeys) blocks(c *call) bool {
	if len(r) == 0 || !c.takesLocks() || c.load != nil {
		return false
	}
	return slices.ContainsFunc(c.step.Changes, func(change wire.Change) bool { return r[change.Key] })
}
