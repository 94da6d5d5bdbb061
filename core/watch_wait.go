package core

import (
	"errors"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// suspendUntilChange makes the watch query c wait for the next change. It returns false if c has waited long enough or
// the node is shutting down.
func (l *keyLister) suspendUntilChange(c *call, q *wire.Listing) bool {
	if l.stopping {
		return false
	}
	if c.watch != nil { // a query that has gone on to load values does not begin another wait
		return c.state == callWatching && l.mono < c.deadline
	}
	wait := l.config.DependencyWait / 2
	c = l.responder.suspendCall(c, callWatching, wait, wait)
	if c == nil {
		return true // rejected by suspendCall
	}
	c.deadline = l.mono + wait
	c.epoch = l.configuration.Epoch
	l.waiting.reschedule(c, c.deadline)
	if l.waiting.watching.len() == 0 {
		l.store.TakeChangedKeys(true) // only for the first query: earlier ones have not seen this step's writes yet
	}
	c.watch = new(*q)
	l.waiting.watching.add(c)
	l.sendWaitingReply(c)
	return true
}

// endSharedQueryOf ends the wait of the query with wire.Listing.Shared of a member, which has abandoned it.
func (l *keyLister) endSharedQueryOf(member view.IncarnationID) {
	for _, c := range l.waiting.watching.all() {
		if c.watch.Shared && c.forwarder == member {
			c.deadline = l.mono
			l.waiting.reschedule(c, c.deadline)
		}
	}
}

// pollWatchesIfChanged reevaluates the waiting watch queries whose keys may have changed.
func (l *keyLister) pollWatchesIfChanged() {
	isWatched := l.waiting.watching.len() > 0
	keys, complete := l.store.TakeChangedKeys(isWatched)
	if !isWatched || complete && len(keys) == 0 {
		return
	}
	for _, c := range l.waiting.watching.all() {
		if !complete || slices.ContainsFunc(keys, c.watch.SelectsKey) {
			l.pollWatch(c)
		}
	}
}

// checkWaitingWatches returns an error if a query is waiting although it has a change to report.
func (l *keyLister) checkWaitingWatches() (err error) {
	if l.stopping && slices.ContainsFunc(l.waiting.timers.Items(), (*call).isBlockingWatch) {
		return errors.New("a watch is still waiting during shutdown")
	}
	for _, c := range l.waiting.watching.all() {
		q := c.watch
		since := q.Since
		l.store.Versions(func(v *store.Version) bool {
			known := since.Vector.Covers(v.Dot) || since.Epoch != 0 && l.configuration.Retired(v.Dot.Replica, since.Epoch)
			isReportable := since.Epoch != 0 || !v.Deleted && v.TTL == 0
			if !known && q.SelectsKey(v.Key) && l.servedShard.Slots.Has(shard.SlotOf(v.Key)) && isReportable {
				err = fmt.Errorf("a watch is still waiting although write %s to key %s matches its query", v.Dot, v.Key)
			}
			return err == nil
		})
	}
	return err
}

// pollWatches responds to each waiting watch query that has a change to report or has timed out.
func (l *keyLister) pollWatches() {
	for _, c := range l.waiting.watching.all() {
		l.pollWatch(c)
	}
}

// pollWatch responds to a waiting watch query if there is a change or its deadline has passed. It need not check the
// query's dependencies or shard again: if this node no longer had them, the query would have finished already.
func (l *keyLister) pollWatch(c *call) { l.respondWithChanges(c, c.watch) }
