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
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
)

var _ = define(harness.ListingsRules, workloadRule{
	name: "listing.has_what_was_asked_for", spec: 20, scenario: "listing", at: harness.AtPage,
	description: "A page lists keys with the requested prefix, in the requested order and without duplicates. It " +
		"starts after the previous page, and exceeds neither the requested bounds nor the limit.",
	check: func(r *run, o *harness.Observation) error {
		plan, q, before := &r.plan[o.Number], &r.requests[o.Number].Query, ""
		list, page := r.pageEntries(o.Number), r.opStates[o.Number].page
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

var _ = define(harness.ListingsRules, workloadRule{
	name: "listing.tells_the_truth", spec: 20, scenario: "listing", at: harness.AtPage, needsHonestDisk: true,
	description: "Every value on a page was written, with the same time to live, and has not expired according to " +
		"the request's token. A page of only keys has no values.",
	check: func(r *run, o *harness.Observation) error {
		for _, l := range r.pageEntries(o.Number) {
			if l.w == nil {
				return fmt.Errorf("a page shows a value of %q that was never written, or has the wrong expiry time", l.key)
			}
			listsValues := r.plan[o.Number].Kind != listChanges && !r.plan[o.Number].OmitValues
			if at := l.w.Expires(); at != 0 && at <= r.opStates[o.Number].Need.ReachedTime() && listsValues {
				return fmt.Errorf("a page shows %s, although the request's token has passed its expiry time", l.key)
			}
		}
		return nil
	},
})

var _ = define(harness.ListingsRules, workloadRule{
	name: "listing.follows_its_token", spec: 20, scenario: "listing", at: harness.AtPage, needsHonestDisk: true,
	description: "A page reflects every write that the request's token covers.",
	check: func(r *run, o *harness.Observation) error {
		need := r.opStates[o.Number].Need.Vector
		err := r.checkPageKeys(o, func(key int) *harness.Write { return r.Known.LatestCoveredWrite(key, need) }, checkNotOlder)
		if err != nil {
			return fmt.Errorf("a page misses a write that the request's token covers: %w", err)
		}
		return nil
	},
})

// pageLowerBounds holds, by operation and key, the oldest version that any possible source of a page had when the page
// was requested.
type pageLowerBounds map[int32][]harness.WriteOrder

var _ = define(harness.ListingsRules, workloadRule{
	name: "listing.leaves_nothing_out", spec: 20, scenario: "listing", at: harness.AtPage, needsHonestDisk: true,
	description: "A page reflects every write that all owners had when it was requested, so a key that exists " +
		"throughout is listed.",
	updates: stateUpdatesOf{harness.AtClientSend: func(r *run, o *harness.Observation) {
		if r.plan[o.Number].Op == wire.OpList {
			harness.SetMapEntry(harness.RunState[pageLowerBounds](r.Run), o.Number, r.currentLowerBounds())
		}
	}},
	check: func(r *run, o *harness.Observation) error {
		err := r.checkPageKeys(o, r.lowerBoundsOf(o.Number), func(key string, least, shown, gone *harness.Write) error {
			if shown != nil && shown.Imported != nil && r.Known.Revived[key] != 0 {
				return nil // the import may be older than a collected tombstone (§27)
			}
			return checkNotOlder(key, least, shown, gone)
		})
		if err != nil {
			return fmt.Errorf("a page misses a write that all owners had when it was requested: %w", err)
		}
		return nil
	},
})

// currentLowerBounds returns, by key, the oldest version among the servers that serve the key or soon may. No page may
// show an older one.
func (r *run) currentLowerBounds() []harness.WriteOrder {
	bounds := make([]harness.WriteOrder, len(r.Keys))
	for i, key := range r.Keys {
		slot, first := shard.SlotOf(key), true
		for _, s := range r.Servers {
			if s == nil || !harness.HoldsSlotAtStage(s.Machine.Configuration(), s.Life, slot, view.Learning) && !harness.HoldsSlotAtStage(r.Known.Newest, s.Life, slot, view.Learning) {
				continue
			}
			if has := r.durableVersionOf(s, key); first || has.Compare(bounds[i]) < 0 {
				bounds[i], first = has, false
			}
		}
	}
	return bounds
}

// lowerBoundsOf returns a function that looks up the oldest write of a key that an operation's page may show. That
// function returns nil if there is no bound.
func (r *run) lowerBoundsOf(number int32) func(key int) *harness.Write {
	bounds := (*harness.RunState[pageLowerBounds](r.Run))[number]
	return func(key int) *harness.Write {
		dot := bounds[key].Dot
		if r.Known.IsWriteLost(dot) {
			return nil
		}
		return r.Known.LookupWrite(dot)
	}
}

// durableVersionOf returns the order of a server's newest write of a key, or zero if it has none or has not synced it.
func (r *run) durableVersionOf(s *harness.Server, key string) harness.WriteOrder {
	if v := s.Machine.Lookup(key); v != nil {
		if s.HasDurablyApplied(shard.SlotOf(key), v.Dot) {
			return harness.OrderOf(v)
		}
		return harness.WriteOrder{}
	}
	if gone := r.DroppedTombstone(s, key); gone != nil {
		return gone.Order
	}
	return harness.WriteOrder{}
}

var _ = define(harness.ListingsRules, workloadRule{
	name: "token.covers_its_page", spec: 20, scenario: "listing", at: harness.AtPage, needsHonestDisk: true,
	description: "The token of a page covers every write on the page, and the deletions of the keys that it omits.",
	check: func(r *run, o *harness.Observation) error {
		covers := func(w *harness.Write) bool {
			return o.Token.Vector.Covers(w.Order.Dot) || r.Known.Newest.Retired(w.Order.Dot.Replica, o.Token.Epoch)
		}
		need := &r.opStates[o.Number].Need
		if o.Token.Epoch < need.Epoch || o.Token.Clock < need.Clock || o.Token.Reached < need.Reached {
			return fmt.Errorf("the token of a page has epoch %d and time %s, but the request's token had epoch %d and time %s",
				o.Token.Epoch, o.Token.Clock, need.Epoch, need.Clock)
		}
		return r.checkPageKeys(o, r.lowerBoundsOf(o.Number), func(key string, least, shown, _ *harness.Write) error {
			// Imports may write the same value again, and a page does not identify which of those writes
			// it shows.
			if shown != nil && !slices.ContainsFunc(r.Known.ByKey[r.KeyIndex(key)], func(dot causal.Dot) bool {
				w := r.Known.LookupWrite(dot)
				return (w.Value == shown.Value || r.plan[o.Number].OmitValues && !w.Deleted) && covers(w)
			}) {
				return fmt.Errorf("a page shows the write %s of %s, which its token does not cover", shown.Order.Dot, key)
			}
			if at := r.KeyIndex(key); shown == nil && least != nil && len(r.Known.Collected[at]) == 0 &&
				!slices.ContainsFunc(r.Known.ByKey[at], func(dot causal.Dot) bool {
					w := r.Known.LookupWrite(dot)
					gone := w.Deleted || w.Expires() != 0 && recordsExpiry(o.Token, w)
					return gone && w.Order.Compare(least.Order) >= 0 && covers(w)
				}) {
				return fmt.Errorf("a page omits %s, but its token covers no deletion after %s", key, least.Order.Dot)
			}
			return nil
		})
	},
})

var _ = define(harness.ListingsRules, workloadRule{
	name: "listing.is_closed", spec: 21, scenario: "listing", at: harness.AtPage, needsHonestDisk: true,
	description: "A page reflects the writes in all shards on which its values causally depend, or is marked as " +
		"torn.",
	check: func(r *run, o *harness.Observation) error {
		if r.opStates[o.Number].page.Torn {
			return nil
		}
		err := r.checkPageKeys(o, func(key int) *harness.Write { return r.Known.LatestCoveredWrite(key, o.Token.Vector) }, checkNotOlder)
		if err != nil {
			return fmt.Errorf("a page misses a write on which another of its keys depends: %w", err)
		}
		return nil
	},
})

var _ = define(harness.ListingsRules, workloadRule{
	name: "watch.tells_what_expired", spec: 21, scenario: "listing", at: harness.AtPage, needsHonestDisk: true,
	description: "A watcher is notified of every key that expires, unless the key was overwritten or lost.",
	check: func(r *run, o *harness.Observation) error {
		if r.plan[o.Number].Kind != listChanges {
			return nil
		}
		for _, l := range r.pageEntries(o.Number) {
			if at := l.w.Expires(); at != 0 && at <= o.Response.Clock && !r.hasNewerWrite(l.key, l.w) && !r.Known.IsWriteLost(l.w.Order.Dot) {
				return fmt.Errorf("a watcher was not notified that %s expired at %s, although it has received the expiries up to %s", l.key, at, hlc.Time(o.Response.Clock))
			}
		}
		return nil
	},
})

// hasNewerWrite reports whether a key has a newer write than w.
func (r *run) hasNewerWrite(key string, w *harness.Write) bool {
	return slices.ContainsFunc(r.Known.ByKey[r.KeyIndex(key)], func(dot causal.Dot) bool {
		return r.Known.LookupWrite(dot).Order.Compare(w.Order) > 0
	})
}

// checkPageKeys calls check for each key in the range of a page. least is the oldest write that the page may reflect,
// and shown is the write that it lists. For an omitted key, gone is the newest deletion or expired write that could
// explain the omission.
func (r *run) checkPageKeys(o *harness.Observation, least func(key int) *harness.Write, check func(key string, least, shown, gone *harness.Write) error) error {
	list, page := r.pageEntries(o.Number), r.opStates[o.Number].page
	for i, key := range r.Keys {
		if q := &r.requests[o.Number].Query; !isWithinBounds(q, key) || page.More && listsBefore(q, page.End, key) || !r.plan[o.Number].selectsKey(key) {
			continue
		}
		var shown, gone *harness.Write
		if at := slices.IndexFunc(list, func(l pageEntry) bool { return l.key == key }); at >= 0 {
			shown = list[at].w
		} else {
			for _, dot := range r.Known.ByKey[i] {
				w := r.Known.LookupWrite(dot)
				deleted := w.Deleted || w.Expires() != 0 && w.Expires().Millis() <= r.Known.Clock
				if deleted && (gone == nil || gone.Order.Compare(w.Order) < 0) {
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
func checkNotOlder(key string, least, shown, gone *harness.Write) error {
	switch {
	case least == nil:
		return nil
	case shown != nil && shown.Order.Compare(least.Order) < 0:
		return fmt.Errorf("it shows the write %s of %s, which %s had overwritten", shown.Order.Dot, key, least.Order.Dot)
	case shown == nil && (gone == nil || gone.Order.Compare(least.Order) < 0):
		return fmt.Errorf("it omits %s, which was written by %s and not deleted since", key, least.Order.Dot)
	}
	return nil
}
