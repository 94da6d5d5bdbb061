package invariants

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// listingsRules check a page as a read of every key in its range. A watcher's copy of the data is checked like a page
// with all keys.
const listingsRules ruleGroup = "listings"

var _ = listingsRules.define(rule{
	name: "listing.has_what_was_asked_for", spec: 20, scenario: "listing", at: atPage,
	description: "A page lists keys with the requested prefix, in the requested order and without duplicates. It " +
		"starts after the previous page, and exceeds neither the requested bounds nor the limit.",
	check: func(r *run, o *observation) error {
		plan, q, before := &r.plan[o.number], &r.requests[o.number].Query, ""
		list, page := r.pageEntries(o.number), r.opStates[o.number].page
		for _, l := range list {
			switch {
			case !listsBefore(q, before, l.key):
				return fmt.Errorf("a page lists %q after %q", l.key, before)
			case !plan.selectsKey(l.key) || !isWithinBounds(q, l.key):
				return fmt.Errorf("a page for %s lists %q, which was not requested", plan.Key, l.key)
			}
			before = l.key
		}
		start := q.After
		if q.Reverse {
			start = q.End
		}
		switch before = cmp.Or(before, start); {
		case len(list) > plan.Count:
			return fmt.Errorf("a page lists %d keys, but the limit is %d", len(list), plan.Count)
		case page.More && listsBefore(q, page.End, before):
			return fmt.Errorf("a page ends with %q, but the next page would start after %q", before, page.End)
		}
		return nil
	},
})

// listsBefore reports whether a comes before b in the order of q. The empty string stands for its beginning.
func listsBefore(q *page.Query, a, b string) bool {
	return a != b && (a == "" || b != "" && (a < b) != q.Reverse)
}

func isWithinBounds(q *page.Query, key string) bool {
	return key > q.After && (q.End == "" || key < q.End)
}

var _ = listingsRules.define(rule{
	name: "listing.tells_the_truth", spec: 20, scenario: "listing", at: atPage, needsHonestDisk: true,
	description: "Every value on a page was written, with the same time to live, and has not expired according to " +
		"the request's token. A page of only keys has no values.",
	check: func(r *run, o *observation) error {
		for _, l := range r.pageEntries(o.number) {
			if l.w == nil {
				return fmt.Errorf("a page shows a value of %q that was never written, or has the wrong expiry time", l.key)
			}
			if at := r.expiryTime(l.w); at != 0 && at <= r.opStates[o.number].need.Clock && r.plan[o.number].Kind != listChanges && !r.plan[o.number].OmitValues {
				return fmt.Errorf("a page shows %s, although the request's token has passed its expiry time", l.key)
			}
		}
		return nil
	},
})

var _ = listingsRules.define(rule{
	name: "listing.follows_its_token", spec: 20, scenario: "listing", at: atPage, needsHonestDisk: true,
	description: "A page reflects every write that the request's token covers.",
	check: func(r *run, o *observation) error {
		need := r.opStates[o.number].need.Vector
		err := r.checkPageKeys(o, func(key int) *writeRecord { return r.oracle.latestCoveredWrite(key, need) }, checkNotOlder)
		if err != nil {
			return fmt.Errorf("a page misses a write that the request's token covers: %w", err)
		}
		return nil
	},
})

// pageLowerBounds holds, by operation and key, the oldest version that any possible source of a page had when the page
// was requested.
type pageLowerBounds map[int32][]writeOrder

var _ = listingsRules.define(rule{
	name: "listing.leaves_nothing_out", spec: 20, scenario: "listing", at: atPage, needsHonestDisk: true,
	description: "A page reflects every write that all owners had when it was requested, so a key that exists " +
		"throughout is listed.",
	updates: stateUpdates{atClientSend: func(r *run, o *observation) {
		if r.plan[o.number].Op == wire.OpList {
			setMapEntry(runState[pageLowerBounds](r), o.number, r.currentLowerBounds())
		}
	}},
	check: func(r *run, o *observation) error {
		err := r.checkPageKeys(o, r.lowerBoundsOf(o.number), checkNotOlder)
		if err != nil {
			return fmt.Errorf("a page misses a write that all owners had when it was requested: %w", err)
		}
		return nil
	},
})

// currentLowerBounds returns, by key, the oldest version among the servers that serve the key or soon may. No page may
// show an older one.
func (r *run) currentLowerBounds() []writeOrder {
	bounds := make([]writeOrder, len(r.keys))
	for i, key := range r.keys {
		slot, first := shard.SlotOf(key), true
		for _, s := range r.servers {
			if s == nil || !holdsSlotAtStage(s.machine.Configuration(), s.life, slot, view.Learning) && !holdsSlotAtStage(r.oracle.newest, s.life, slot, view.Learning) {
				continue
			}
			if has := r.durableVersionOf(s, key); first || has.compare(bounds[i]) < 0 {
				bounds[i], first = has, false
			}
		}
	}
	return bounds
}

// lowerBoundsOf returns a function that looks up the oldest write of a key that an operation's page may show. That
// function returns nil if there is no bound.
func (r *run) lowerBoundsOf(number int32) func(key int) *writeRecord {
	bounds := (*runState[pageLowerBounds](r))[number]
	return func(key int) *writeRecord {
		dot := bounds[key].dot
		if r.oracle.isWriteLost(dot) {
			return nil
		}
		return r.oracle.lookupWrite(dot)
	}
}

// durableVersionOf returns the order of a server's newest write of a key, or zero if it has none or has not synced it.
func (r *run) durableVersionOf(s *server, key string) writeOrder {
	if v := s.machine.Lookup(key); v != nil {
		if s.synced.At(shard.SlotOf(key)).Covers(v.Dot) {
			return orderOf(v)
		}
		return writeOrder{}
	}
	if gone := r.droppedTombstone(s, key); gone != nil {
		return gone.order
	}
	return writeOrder{}
}

var _ = listingsRules.define(rule{
	name: "token.covers_its_page", spec: 20, scenario: "listing", at: atPage, needsHonestDisk: true,
	description: "The token of a page covers every write on the page, and the deletions of the keys that it omits.",
	check: func(r *run, o *observation) error {
		covers := func(w *writeRecord) bool {
			return o.token.Vector.Covers(w.order.dot) || r.oracle.newest.Retired(w.order.dot.Replica, o.token.Epoch)
		}
		need := &r.opStates[o.number].need
		if o.token.Epoch < need.Epoch || o.token.Clock < need.Clock {
			return fmt.Errorf("the token of a page has epoch %d and time %s, but the request's token had epoch %d and time %s",
				o.token.Epoch, o.token.Clock, need.Epoch, need.Clock)
		}
		return r.checkPageKeys(o, r.lowerBoundsOf(o.number), func(key string, least, shown, _ *writeRecord) error {
			// Imports may write the same value again, and a page does not identify which of those writes
			// it shows.
			if shown != nil && !slices.ContainsFunc(r.oracle.byKey[r.keyIndex(key)], func(dot causal.Dot) bool {
				w := r.oracle.lookupWrite(dot)
				written := &r.plan[w.operation]
				return (written.Value == r.plan[shown.operation].Value || r.plan[o.number].OmitValues && written.Op == wire.OpPut) && covers(w)
			}) {
				return fmt.Errorf("a page shows the write %s of %s, which its token does not cover", shown.order.dot, key)
			}
			if at := r.keyIndex(key); shown == nil && least != nil && len(r.oracle.collected[at]) == 0 &&
				!slices.ContainsFunc(r.oracle.byKey[at], func(dot causal.Dot) bool {
					w := r.oracle.lookupWrite(dot)
					gone := r.plan[w.operation].Op == wire.OpDelete || r.expiryTime(w) != 0 && r.expiryTime(w) <= o.token.Clock
					return gone && w.order.compare(least.order) >= 0 && covers(w)
				}) {
				return fmt.Errorf("a page omits %s, but its token covers no deletion after %s", key, least.order.dot)
			}
			return nil
		})
	},
})

var _ = listingsRules.define(rule{
	name: "listing.is_closed", spec: 21, scenario: "listing", at: atPage, needsHonestDisk: true,
	description: "A page reflects the writes in all shards on which its values causally depend, or is marked as " +
		"torn.",
	check: func(r *run, o *observation) error {
		if r.opStates[o.number].page.Torn {
			return nil
		}
		err := r.checkPageKeys(o, func(key int) *writeRecord { return r.oracle.latestCoveredWrite(key, o.token.Vector) }, checkNotOlder)
		if err != nil {
			return fmt.Errorf("a page misses a write on which another of its keys depends: %w", err)
		}
		return nil
	},
})

var _ = listingsRules.define(rule{
	name: "watch.tells_what_expired", spec: 21, scenario: "listing", at: atPage,
	description: "A watcher is notified of every key that expires, unless the key was overwritten or lost.",
	check: func(r *run, o *observation) error {
		if r.plan[o.number].Kind != listChanges {
			return nil
		}
		for _, l := range r.pageEntries(o.number) {
			if (l.w == nil || r.mayReplicasDisagree(l.key)) && r.impact.diskLied && r.exempt(diskHasLied, 0) {
				continue // a crash has lost the write, and its dot may now name another one
			}
			if at := r.expiryTime(l.w); at != 0 && at <= o.response.Clock && !r.hasNewerWrite(l.key, l.w) && !r.oracle.isWriteLost(l.w.order.dot) {
				return fmt.Errorf("a watcher was not notified that %s expired at %s, although it has received the expiries up to %s", l.key, at, hlc.Time(o.response.Clock))
			}
		}
		return nil
	},
})

// hasNewerWrite reports whether a key has a newer write than w.
func (r *run) hasNewerWrite(key string, w *writeRecord) bool {
	return slices.ContainsFunc(r.oracle.byKey[r.keyIndex(key)], func(dot causal.Dot) bool {
		return r.oracle.lookupWrite(dot).order.compare(w.order) > 0
	})
}

// checkPageKeys calls check for each key in the range of a page. least is the oldest write that the page may reflect,
// and shown is the write that it lists. For an omitted key, gone is the newest deletion or expired write that could
// explain the omission.
func (r *run) checkPageKeys(o *observation, least func(key int) *writeRecord, check func(key string, least, shown, gone *writeRecord) error) error {
	list, page := r.pageEntries(o.number), r.opStates[o.number].page
	for i, key := range r.keys {
		if q := &r.requests[o.number].Query; !isWithinBounds(q, key) || page.More && listsBefore(q, page.End, key) || !r.plan[o.number].selectsKey(key) {
			continue
		}
		var shown, gone *writeRecord
		if at := slices.IndexFunc(list, func(l pageEntry) bool { return l.key == key }); at >= 0 {
			shown = list[at].w
		} else {
			for _, dot := range r.oracle.byKey[i] {
				w := r.oracle.lookupWrite(dot)
				deleted := r.plan[w.operation].Op == wire.OpDelete || r.expiryTime(w) != 0 && r.expiryTime(w).Millis() <= r.oracle.clock
				if deleted && (gone == nil || gone.order.compare(w.order) < 0) {
					gone = w
				}
			}
		}
		if err := check(key, least(i), shown, gone); err != nil {
			return err
		}
	}
	return nil
}

// checkNotOlder returns an error if a page reflects an older state of a key than the write least.
func checkNotOlder(key string, least, shown, gone *writeRecord) error {
	switch {
	case least == nil:
		return nil
	case shown != nil && shown.order.compare(least.order) < 0:
		return fmt.Errorf("it shows the write %s of %s, which %s had overwritten", shown.order.dot, key, least.order.dot)
	case shown == nil && (gone == nil || gone.order.compare(least.order) < 0):
		return fmt.Errorf("it omits %s, which was written by %s and not deleted since", key, least.order.dot)
	}
	return nil
}
