package kvsim

import (
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
)

var _ = breaks("listing.has_what_was_asked_for", pageBreaches()...)

func pageBreaches() []breach {
	return []breach{
		ofPages(func(r *run, o *observation) func() { return replace(&r.plan[o.number].Count, 0) }),
		ofPages(func(r *run, o *observation) func() { return replace(&r.plan[o.number].Key, "x") }),
		ofPages(func(r *run, o *observation) func() {
			if r.plan[o.number].Kind != listRange { // the others begin at no key
				return nil
			}
			return replace(&r.requests[o.number].request.Value, []byte("x"))
		}),
	}
}

// ofPages breaks a rule once there is a page with keys.
func ofPages(breaks func(r *run, o *observation) func()) breach {
	return func(r *run, o *observation) func() {
		if list, _, _ := r.decodePage(o.response); len(list) == 0 {
			return nil
		}
		return breaks(r, o)
	}
}

var _ = breaks("listing.tells_the_truth", ofPages(namesNoWrite))

// namesNoWrite has nobody have written what a page shows.
func namesNoWrite(r *run, _ *observation) func() { return replace(&r.keys, nil) }

var _ = breaks("listing.follows_its_token", emptiesPage(ofToken))

func ofToken(r *run, o *observation) func(key int) *writeRecord {
	return func(key int) *writeRecord { return r.oracle.latestCoveredWrite(key, r.opStates[o.number].need.Vector) }
}

// emptiesPage takes all keys from a page that is to have one which nobody deletes.
func emptiesPage(least func(r *run, o *observation) func(key int) *writeRecord) breach {
	return ofPages(func(r *run, o *observation) func() {
		for i := range r.keys {
			w := least(r, o)(i)
			if w == nil || r.keys[i] <= r.pageStartKey(o.number) || !strings.HasPrefix(r.keys[i], r.plan[o.number].Key) {
				continue
			}
			if !slices.ContainsFunc(r.oracle.byKey[i], func(dot causal.Dot) bool {
				by := &r.plan[r.oracle.lookupWrite(dot).operation]
				return by.Op == wire.OpDelete || by.TTL != 0
			}) {
				return replace(&o.response.Value, wire.AppendEnd(nil, "", true))
			}
		}
		return nil
	})
}

var _ = breaks("listing.leaves_nothing_out", emptiesPage(ofFloor))

func ofFloor(r *run, o *observation) func(key int) *writeRecord { return r.floorOf(o.number) }

var _ = breaks("token.covers_its_page", ofPages(forgetsPage))

// forgetsPage takes from a token what its page shows.
func forgetsPage(r *run, o *observation) func() {
	list, _, _ := r.decodePage(o.response)
	if r.oracle.newest.Retired(list[0].w.order.dot.Replica, o.token.Epoch) {
		return nil
	}
	return replace(&o.token.Vector, nil)
}

var _ = breaks("listing.is_closed", emptiesPage(ofItsToken))

func ofItsToken(r *run, o *observation) func(key int) *writeRecord {
	return func(key int) *writeRecord { return r.oracle.latestCoveredWrite(key, o.token.Vector) }
}

var _ = breaks("watch.tells_what_expired", ofPages(keepsExpired))

// keepsExpired has a client be told of all that expires, and hold a key that does.
func keepsExpired(r *run, o *observation) func() {
	list, _, _ := r.decodePage(o.response)
	if r.plan[o.number].Kind != listChanges || !slices.ContainsFunc(list, func(l pageEntry) bool { return r.expiryTime(l.w) != 0 }) {
		return nil
	}
	return replace(&o.response.Clock, 1<<63)
}
