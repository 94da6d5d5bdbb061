package invariants

import (
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
)

var _ = injectDuringRun("listing.has_what_was_asked_for", pageInjectors()...)

func pageInjectors() []injector {
	return []injector{
		onNonEmptyPage(func(r *run, o *observation) func() { return replace(&r.plan[o.number].Count, 0) }),
		onNonEmptyPage(func(r *run, o *observation) func() { return replace(&r.plan[o.number].Key, "x") }),
		onNonEmptyPage(func(r *run, o *observation) func() {
			if r.plan[o.number].Kind != listRange { // other kinds of listing have no start key
				return nil
			}
			return replace(&r.requests[o.number].Query.After, "x")
		}),
	}
}

// onNonEmptyPage restricts an injector to pages that list at least one key.
func onNonEmptyPage(inject func(r *run, o *observation) func()) injector {
	return func(r *run, o *observation) func() {
		if len(r.pageEntries(o.number)) == 0 {
			return nil
		}
		return inject(r, o)
	}
}

var _ = injectDuringRun("listing.tells_the_truth", onNonEmptyPage(forgetAllKeys))

// forgetAllKeys makes the values on a page appear never to have been written.
func forgetAllKeys(r *run, _ *observation) func() { return replace(&r.keys, nil) }

var _ = injectDuringRun("listing.follows_its_token", clearPage(coveredByRequestToken))

func coveredByRequestToken(r *run, o *observation) func(key int) *writeRecord {
	return func(key int) *writeRecord { return r.oracle.latestCoveredWrite(key, r.opStates[o.number].need.Vector) }
}

// clearPage returns an injector that removes all keys from a page that must list a key which is never deleted.
func clearPage(least func(r *run, o *observation) func(key int) *writeRecord) injector {
	return onNonEmptyPage(func(r *run, o *observation) func() {
		for i := range r.keys {
			w := least(r, o)(i)
			if w == nil || r.keys[i] <= r.requests[o.number].Query.After || !strings.HasPrefix(r.keys[i], r.plan[o.number].Key) {
				continue
			}
			if !slices.ContainsFunc(r.oracle.byKey[i], func(dot causal.Dot) bool {
				by := &r.plan[r.oracle.lookupWrite(dot).operation]
				return by.Op == wire.OpDelete || by.TTL != 0
			}) {
				return replace(&r.opStates[o.number].page, &shell.Response{})
			}
		}
		return nil
	})
}

var _ = injectDuringRun("listing.leaves_nothing_out", clearPage(heldByAllOwners))

func heldByAllOwners(r *run, o *observation) func(key int) *writeRecord {
	return r.lowerBoundsOf(o.number)
}

var _ = injectDuringRun("token.covers_its_page", onNonEmptyPage(clearPageToken))

// clearPageToken removes the writes of a page from its token.
func clearPageToken(r *run, o *observation) func() {
	list := r.pageEntries(o.number)
	if r.oracle.newest.Retired(list[0].w.order.dot.Replica, o.token.Epoch) {
		return nil
	}
	return replace(&o.token.Vector, nil)
}

var _ = injectDuringRun("listing.is_closed", clearPage(coveredByPageToken))

func coveredByPageToken(r *run, o *observation) func(key int) *writeRecord {
	return func(key int) *writeRecord { return r.oracle.latestCoveredWrite(key, o.token.Vector) }
}

var _ = injectDuringRun("watch.tells_what_expired", onNonEmptyPage(keepExpiredKey))

// keepExpiredKey makes a watcher hold a key with a time to live, although it has supposedly received all expiries.
func keepExpiredKey(r *run, o *observation) func() {
	list := r.pageEntries(o.number)
	if r.plan[o.number].Kind != listChanges || !slices.ContainsFunc(list, func(l pageEntry) bool { return r.expiryTime(l.w) != 0 }) {
		return nil
	}
	return replace(&o.response.Clock, 1<<63)
}
