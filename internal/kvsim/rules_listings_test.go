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

var _ = breaks("part.has_what_is_wanted", partBreaches()...)

// partBreaches have a part tell what nobody wants, or nothing too early.
func partBreaches() []breach {
	entries := func(o *observation) (list []wire.Entry) {
		part, _ := wire.ReadPart(o.response.Value)
		for e, ok := part.Next(); ok; e, ok = part.Next() {
			list = append(list, e)
		}
		return list
	}
	return []breach{func(r *run, o *observation) func() {
		if o.question.Since != nil || len(entries(o)) == 0 {
			return nil
		}
		return replace(&r.plan[o.number].Count, 0)
	}, func(r *run, o *observation) func() {
		list := entries(o)
		if o.question.Since == nil || len(list) == 0 || r.oracle.lookupWrite(list[0].Dot) == nil {
			return nil
		}
		known := *o.question.Since
		known.Vector, known.Expired = known.Vector.Clone().Raise(list[0].Dot), 1<<62
		return replace(&o.question.Since, &known)
	}, func(_ *run, o *observation) func() {
		if o.question.Since == nil || len(o.question.Keys) > 0 || len(entries(o)) < 2 {
			return nil
		}
		known := *o.question.Since
		known.Epoch, known.Vector = 0, nil
		undo, settings := replace(&o.question.Since, &known), replace(&o.server.settings.Limits.Changes, 1)
		return func() {
			undo()
			settings()
		}
	}, func(_ *run, o *observation) func() {
		if o.question.Since == nil || !o.question.Since.Wait {
			return nil
		}
		value, waited := replace(&o.response.Value, wire.AppendEnd(nil, "", true)), replace(&o.waited, 0)
		return func() {
			value()
			waited()
		}
	}}
}

var _ = breaks("refusal.is_true", refusalBreaches()...)

// refusalBreaches have a node say of others what is not so.
func refusalBreaches() []breach {
	says := func(reason string) breach {
		return func(r *run, o *observation) func() {
			c := o.server.adopted
			if len(r.output.Replies) == 0 || c == nil || r.received != nil {
				return nil
			}
			at := c.Shard(r.output.Replies[0].Shard)
			if at == nil || !slices.ContainsFunc(at.Serving, func(i int) bool {
				return c.Members[i].Life != o.server.life && o.server.machine.Up(i)
			}) {
				return nil
			}
			return replace(&r.output.Replies[0].Reason, reason)
		}
	}
	return []breach{says("n1 runs an earlier release; update it"), says("n1 may lack keys, and no other node can list all keys of shard 1")}
}
