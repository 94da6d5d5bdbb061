package invariants

import (
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
)

var _ = injectDuringRun("listing.has_what_was_asked_for", pageInjectors()...)

func pageInjectors() []injector {
	return []injector{
		onNonEmptyPage(func(r *run, o *harness.Observation) func() { return replace(&r.plan[o.Number].Count, 0) }),
		onNonEmptyPage(func(r *run, o *harness.Observation) func() { return replace(&r.plan[o.Number].Key, "x") }),
		onNonEmptyPage(func(r *run, o *harness.Observation) func() {
			if r.plan[o.Number].Kind != listRange { // other kinds of listing have no start key
				return nil
			}
			return replace(&r.requests[o.Number].Query.After, "x")
		}),
	}
}

// onNonEmptyPage restricts an injector to pages that list at least one key.
func onNonEmptyPage(inject func(r *run, o *harness.Observation) func()) injector {
	return func(r *run, o *harness.Observation) func() {
		if len(r.pageEntries(o.Number)) == 0 {
			return nil
		}
		return inject(r, o)
	}
}

var _ = injectDuringRun("listing.tells_the_truth", onNonEmptyPage(forgetAllKeys))

// forgetAllKeys makes the values on a page appear never to have been written.
func forgetAllKeys(r *run, _ *harness.Observation) func() { return replace(&r.Keys, nil) }

var _ = injectDuringRun("listing.follows_its_token", clearPage(coveredByRequestToken))

func coveredByRequestToken(r *run, o *harness.Observation) func(key int) *harness.Write {
	return func(key int) *harness.Write { return r.Known.LatestCoveredWrite(key, r.opStates[o.Number].Need.Vector) }
}

// clearPage returns an injector that removes all keys from a page that must list a key which is never deleted.
func clearPage(least func(r *run, o *harness.Observation) func(key int) *harness.Write) injector {
	return onNonEmptyPage(func(r *run, o *harness.Observation) func() {
		for i := range r.Keys {
			w := least(r, o)(i)
			if w == nil || r.Keys[i] <= r.requests[o.Number].Query.After || !strings.HasPrefix(r.Keys[i], r.plan[o.Number].Key) {
				continue
			}
			if !slices.ContainsFunc(r.Known.ByKey[i], func(dot causal.Dot) bool {
				by := r.Known.LookupWrite(dot)
				return by.Deleted || by.TTL != 0
			}) {
				return replace(&r.opStates[o.Number].page, &shell.Response{})
			}
		}
		return nil
	})
}

var _ = injectDuringRun("listing.leaves_nothing_out", clearPage(heldByAllOwners))

func heldByAllOwners(r *run, o *harness.Observation) func(key int) *harness.Write {
	return r.lowerBoundsOf(o.Number)
}

var _ = injectDuringRun("token.covers_its_page", onNonEmptyPage(clearPageToken))

// clearPageToken removes the writes of a page from its token.
func clearPageToken(r *run, o *harness.Observation) func() {
	list := r.pageEntries(o.Number)
	if r.Known.Newest.Retired(list[0].w.Order.Dot.Replica, o.Token.Epoch) {
		return nil
	}
	return replace(&o.Token.Vector, nil)
}

var _ = injectDuringRun("listing.is_closed", clearPage(coveredByPageToken))

func coveredByPageToken(r *run, o *harness.Observation) func(key int) *harness.Write {
	return func(key int) *harness.Write { return r.Known.LatestCoveredWrite(key, o.Token.Vector) }
}

var _ = injectDuringRun("watch.tells_what_expired", onNonEmptyPage(keepExpiredKey))

// keepExpiredKey makes a watcher hold a key with a time to live, although it has supposedly received all expiries.
func keepExpiredKey(r *run, o *harness.Observation) func() {
	list := r.pageEntries(o.Number)
	if r.plan[o.Number].Kind != listChanges || !slices.ContainsFunc(list, func(l pageEntry) bool { return l.w.Expires() != 0 }) {
		return nil
	}
	return replace(&o.Response.Clock, 1<<63)
}
