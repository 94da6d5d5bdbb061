package watch

import (
	"context"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/budget"
	"github.com/sequitur-kv/sequitur/httpnode/internal/fetch"
)

// The feeds are a shortcut for a watcher's own queries. It may use them under three conditions, for each of its shards:
//
//  1. It has joined the feed: its last catch-up has reached the position at which its inbox began.
//  2. The feed covers its session, and the context of the last entry of each key in its inbox. That entry is then the
//     owner's current version, even if earlier ones came from other owners.
//  3. These contexts cover no intent on a watched key, so no transaction is visible in part.
//
// Otherwise it waits briefly for the feeds, and then catches up by itself.

const (
	// A watcher with entries to send waits for the feeds until it has seen lagResponses, and lagPatience has passed.
	lagResponses = 2
	lagPatience  = 10 * time.Millisecond
	// catchUpCost extends lagPatience for each watcher that has received the same update, and may have to catch up too.
	catchUpCost = 100 * time.Microsecond
	// recheckAfter is the time between the catch-ups of a watcher whose feeds make no progress. If one fails, the client
	// can try another node.
	recheckAfter = 5 * time.Second
)

// follower is a watcher between two catch-ups.
type follower struct {
	*Watcher
	base      *progress // at which the inbox began
	joined    []bool    // by shard; true also if the shard has no watched key
	began     time.Time
	lagSince  time.Time // when entries began to wait for a feed; zero if none are waiting
	responses int       // of lagging feeds since then
}

// follow sends the entries that the feeds have delivered since base. It returns true if the watcher must catch up, and
// false if the stream must end.
func (w *Watcher) follow(ctx context.Context, base *progress) bool {
	f := follower{Watcher: w, base: base, joined: make([]bool, len(w.fetched)), began: time.Now()}
	if !isEquivalent(base.configuration, w.configuration) {
		w.hub.checkConfiguration()
	}
	for i := range w.fetched {
		f.joined[i] = w.fetched[i].Slots == nil || f.reaches(base, i)
	}
	for isDue := false; ; {
		awaited, ok := f.sendBacklog(ctx)
		if !isDue {
			select {
			case <-w.heartbeat.C:
				isDue = true
			default:
			}
		}
		if w.failed || isDue && !w.sendHeartbeat() {
			return false
		}
		if !ok || isDue && min(time.Since(w.asOf), time.Since(f.began)) > recheckAfter {
			return true
		}
		isDue = false
		wake := w.subscription.wake
		if !f.lagSince.IsZero() { // more entries do not help
			wake = nil
		}
		select {
		case <-ctx.Done():
			return false
		case <-wake:
		case <-awaited:
			f.responses++
		case <-w.heartbeat.C:
			isDue = true
		}
	}
}

// isUsable reports whether the feed of shard i fetches the watched keys at p.
func (f *follower) isUsable(p *progress, i int) bool {
	return isEquivalent(p.configuration, f.configuration) && p.states[i].filterVersion >= f.subscription.filterVersion
}

// reaches reports whether the last catch-up has reached p in shard i.
func (f *follower) reaches(p *progress, i int) bool {
	own := &f.fetched[i]
	return f.isUsable(p, i) && own.Covers(f.configuration, p.states[i].Vector) && own.Expired >= p.states[i].Expired
}

// sendBacklog sends the entries in the inbox if it can. It returns a channel that is closed when it is worth trying again,
// or nil. ok is false if the watcher must catch up.
func (f *follower) sendBacklog(ctx context.Context) (awaited <-chan struct{}, ok bool) {
	b, now := f.hub.backlogOf(f.subscription)
	if slices.Contains(f.joined, false) {
		if b.hasGap || len(b.inbox) > 0 {
			return nil, false
		}
		return f.awaitJoining(ctx, now)
	}
	entries, needed, ok := f.newEntries(b.inbox)
	if ok && !b.hasGap {
		lagging := f.laggingFeeds(now, &needed)
		if len(lagging) == 0 || len(entries) == 0 {
			return nil, f.sendEntries(entries, len(b.inbox), now, &needed, len(lagging) == 0)
		}
		patience := lagPatience + catchUpCost*time.Duration(len(b.inbox[0].update.receivers))
		if awaited := f.awaitFeeds(ctx, now, lagging, patience); awaited != nil {
			return awaited, true
		}
	}
	// An idle watcher's position may be as old as its last heartbeat. A newer one makes the catch-up cheaper.
	needed = f.dependencies()
	if b.before != nil && len(f.laggingFeeds(b.before, &needed)) == 0 {
		f.moveTo(b.before, &needed)
	}
	return nil, false
}

// awaitJoining is sendBacklog for a watcher that has not joined all feeds. It can join one with a catch-up that begins
// after the feed has responded.
func (f *follower) awaitJoining(ctx context.Context, now *progress) (awaited <-chan struct{}, ok bool) {
	if !isEquivalent(now.configuration, f.configuration) {
		return nil, true // new feeds begin with a gap
	}
	canJoin := false
	hasTried := false
	for i, state := range now.states {
		switch {
		case f.joined[i] || state.isFailing:
		case !f.isUsable(now, i):
			return state.replaced, true
		default:
			canJoin = true
			hasTried = hasTried || f.isUsable(f.base, i) && !f.base.states[i].isFailing
		}
	}
	if hasTried { // the catch-up and the feed have reached different owners
		fetch.Sleep(ctx, retryDelay/2)
	}
	return nil, !canJoin
}

// dependencies returns a copy of the session without its reached time, which the client's keys reflect already.
func (f *follower) dependencies() causal.Context {
	needed := f.session.Clone()
	needed.Reached = 0
	return needed
}

// newEntries returns the last entry of each key that the client lacks, and the writes that the feeds must cover for them.
// ok is false if the entries have no contexts.
func (f *follower) newEntries(inbox []delivery) (entries []wire.Entry, needed causal.Context, ok bool) {
	needed = f.dependencies()
	var context causal.Context
	latest := lastOfEachKey(inbox)
	entries = latest[:0]
	for _, e := range latest {
		if len(e.Context) == 0 {
			return nil, needed, false
		}
		context = causal.Context{Vector: context.Vector[:0]}
		e.Context.MergeInto(&context)
		if !hidden.Includes(f.configuration, &f.session, &context) || f.isNewExpiry(&e) {
			entries = append(entries, e)
			needed.Merge(context)
		}
	}
	return entries, needed, true
}

// isNewExpiry reports whether e is an expiry that the last catch-up has not reported.
func (f *follower) isNewExpiry(e *wire.Entry) bool {
	if !e.Deleted || e.Expires == 0 {
		return false
	}
	own := f.fetchedFor(e.Key)
	return e.Expires > own.Expired || !own.Vector.Covers(e.Dot)
}

// lastOfEachKey returns the entries that no later one replaces, sorted by time.
func lastOfEachKey(inbox []delivery) (entries []wire.Entry) {
	for _, d := range inbox {
		entries = append(entries, d.entries...)
	}
	if len(entries) < 2 {
		return entries
	}
	slices.Reverse(entries)
	seen := make(map[string]bool, len(entries))
	entries = slices.DeleteFunc(entries, func(e wire.Entry) bool {
		isReplaced := seen[string(e.Key)]
		seen[string(e.Key)] = true
		return isReplaced
	})
	slices.SortFunc(entries, compareEntriesByTime)
	return entries
}

// laggingFeeds returns the shards that violate condition 2 or 3 at p.
func (f *follower) laggingFeeds(p *progress, needed *causal.Context) (lagging []int) {
	isVisible := func(i intent) bool {
		return f.subscription.filter.Selects(i.key) && hidden.Within(f.configuration, needed, i.dot)
	}
	for i, state := range p.states {
		if f.fetched[i].Slots == nil {
			continue
		}
		isCovered := state.Covers(f.configuration, needed.Vector) && state.Expired.Millis() >= needed.Reached
		if !isCovered || slices.ContainsFunc(state.intents, isVisible) {
			lagging = append(lagging, i)
		}
	}
	return lagging
}

// awaitFeeds asks the lagging feeds for newer states, and returns a channel that is closed when the first of them has one.
// It returns nil if the watcher should not wait any longer.
func (f *follower) awaitFeeds(ctx context.Context, p *progress, lagging []int, patience time.Duration) <-chan struct{} {
	if f.lagSince.IsZero() {
		f.lagSince = time.Now()
		f.responses = 0
	}
	if f.responses >= lagResponses {
		if time.Since(f.lagSince) >= patience {
			return nil
		}
		fetch.Sleep(ctx, patience/8)
	}
	for _, i := range lagging {
		if p.states[i].isFailing {
			return nil
		}
		p.feeds[i].refresh()
	}
	return p.states[lagging[0]].replaced
}

// sendEntries sends the entries of the first count deliveries, which lead to p. If isCovered is false, there are none, and
// the client is ahead of p. It returns false if the deliveries are no longer in the inbox.
func (f *follower) sendEntries(entries []wire.Entry, count int, p *progress, needed *causal.Context, isCovered bool) bool {
	size := 0
	for i := range entries {
		size += len(entries[i].Key) + len(entries[i].Value) + entryOverhead
	}
	isLarge := budget.BytesToReserve(size) > 0
	if count > 0 && !f.hub.take(f.subscription, count, p, isLarge) {
		return false
	}
	if isLarge {
		defer f.hub.finishSending(f.subscription)
	}
	f.lagSince = time.Time{}
	f.advanceAsOf(p)
	if !isCovered {
		return true
	}
	f.moveTo(p, needed)
	entries = f.repeats.apply(entries, f.hasIntent)
	f.repeats.keepOnly(f.position.Open)
	if len(entries) > 0 {
		f.sendOrAbortIfStalled(isLarge, func() bool { return f.sendEvent(entries) })
	}
	return true
}

// advanceAsOf records that the client has all entries up to p.
func (f *follower) advanceAsOf(p *progress) {
	asOf := time.Now()
	for i, state := range p.states {
		if f.fetched[i].Slots != nil && state.asOf.Before(asOf) {
			asOf = state.asOf
		}
	}
	if asOf.After(f.asOf) {
		f.asOf = asOf
	}
}

// moveTo sets the watcher's position to p, and adds needed to its session.
func (f *follower) moveTo(p *progress, needed *causal.Context) {
	f.session.Merge(*needed)
	shards := make([]page.ShardPosition, 0, len(p.states))
	var open []string
	for i, state := range p.states {
		if f.fetched[i].Slots == nil {
			continue
		}
		shards = append(shards, state.ShardPosition)
		f.session.Merge(state.times)
		for _, intent := range state.intents {
			if f.subscription.filter.Selects(intent.key) {
				open = append(open, intent.key)
			}
		}
	}
	slices.Sort(open)
	f.position = page.JoinPositions(f.configuration, &f.session, shards)
	f.position.Open = slices.Compact(open)
	f.position.OpenKnown = true
}
