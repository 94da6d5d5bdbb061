package kvsim

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Listings: a page is a read of every key in its range. The copy that a subscriber keeps is held to
// the rules of a page with all keys.
const listingsRules ruleGroup = "listings"

var _ = listingsRules.define(rule{
	name: "listing.has_what_was_asked_for", spec: 28, scenario: "listing", at: atPage,
	says: "A page has keys with the requested prefix, in byte order, each once, after the previous page, and no " +
		"more than requested.",
	check: func(r *run, o *observation) error {
		plan, before := &r.plan[o.number], r.pageStartKey(o.number)
		list, up, last := r.decodePage(o.response)
		for _, l := range list {
			switch {
			case l.key <= before:
				return fmt.Errorf("a page lists %q behind %q", l.key, before)
			case !plan.selectsKey(l.key):
				return fmt.Errorf("a page of %s lists %q", plan.Key, l.key)
			}
			before = l.key
		}
		switch {
		case len(list) > plan.Count:
			return fmt.Errorf("a page lists %d keys, where at most %d were asked for", len(list), plan.Count)
		case !last && up < before:
			return fmt.Errorf("a page ends with %q, and the next one is to begin behind %q", before, up)
		}
		return nil
	},
})

var _ = listingsRules.define(rule{
	name: "listing.tells_the_truth", spec: 28, scenario: "listing", at: atPage, needsHonestDisk: true,
	says: "Every value on a page was written, with that time to live, and has not expired by the token of the request. " +
		"A page of keys alone has no value.",
	check: func(r *run, o *observation) error {
		list, _, _ := r.decodePage(o.response)
		for _, l := range list {
			if l.w == nil {
				return fmt.Errorf("a page shows a value of %q that nobody wrote, or another end of it", l.key)
			}
			if at := r.expiryTime(l.w); at != 0 && at <= r.opStates[o.number].need.Clock && r.plan[o.number].Kind != listChanges && !r.plan[o.number].OmitValues {
				return fmt.Errorf("a page shows %s, and the token of its request knows a time at which that has expired", l.key)
			}
		}
		return nil
	},
})

var _ = listingsRules.define(rule{
	name: "listing.follows_its_token", spec: 28, scenario: "listing", at: atPage, needsHonestDisk: true,
	says: "A page shows at least what the token of its request covers.",
	check: func(r *run, o *observation) error {
		need := r.opStates[o.number].need.Vector
		err := r.eachOnPage(o, func(key int) *writeRecord { return r.oracle.latestCoveredWrite(key, need) }, notOlder)
		if err != nil {
			return fmt.Errorf("a page does not have what its token covers: %w", err)
		}
		return nil
	},
})

// floors are, by operation and key, what all possible sources of a page had when it was requested.
type floors map[int32][]writeOrder

var _ = listingsRules.define(rule{
	name: "listing.leaves_nothing_out", spec: 28, scenario: "listing", at: atPage, needsHonestDisk: true,
	says: "A page shows at least what all owners had when it was requested. So a key that exists throughout is " +
		"listed.",
	notes: stateUpdates{atClientSend: func(r *run, o *observation) {
		if r.plan[o.number].Op == wire.OpList {
			setMapEntry(runState[floors](r), o.number, r.floor())
		}
	}},
	check: func(r *run, o *observation) error {
		err := r.eachOnPage(o, r.floorOf(o.number), notOlder)
		if err != nil {
			return fmt.Errorf("a page does not have what all had when it was asked for: %w", err)
		}
		return nil
	},
})

// floor is, by key, what all servers have that may be asked for it, or may be soon: no page shows less.
func (r *run) floor() []writeOrder {
	floor := make([]writeOrder, len(r.keys))
	for i, key := range r.keys {
		slot, first := shard.SlotOf(key), true
		for _, s := range r.servers {
			if s == nil || !holdsSlotAtStage(s.machine.Configuration(), s.life, slot, view.Learning) && !holdsSlotAtStage(r.oracle.newest, s.life, slot, view.Learning) {
				continue
			}
			if has := r.newestOf(s, key); first || has.compare(floor[i]) < 0 {
				floor[i], first = has, false
			}
		}
	}
	return floor
}

// floorOf finds the writes of the floor of an operation, nil for none.
func (r *run) floorOf(number int32) func(key int) *writeRecord {
	floor := (*runState[floors](r))[number]
	return func(key int) *writeRecord {
		dot := floor[key].dot
		if r.oracle.isWriteLost(dot) {
			return nil
		}
		return r.oracle.lookupWrite(dot)
	}
}

// newestOf is the order of the newest write of a key that a server has on disk, zero for none.
func (r *run) newestOf(s *server, key string) writeOrder {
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
	name: "token.covers_its_page", spec: 28, scenario: "listing", at: atPage, needsHonestDisk: true,
	says: "The token of a page covers all of the page, also the deletions of the keys that it leaves out.",
	check: func(r *run, o *observation) error {
		covers := func(w *writeRecord) bool {
			return o.token.Vector.Covers(w.order.dot) || r.oracle.newest.Retired(w.order.dot.Replica, o.token.Epoch)
		}
		need := &r.opStates[o.number].need
		if o.token.Epoch < need.Epoch || o.token.Clock < need.Clock {
			return fmt.Errorf("the token of a page means epoch %d, %s; that of its request meant epoch %d, %s",
				o.token.Epoch, o.token.Clock, need.Epoch, need.Clock)
		}
		return r.eachOnPage(o, r.floorOf(o.number), func(key string, least, shown, _ *writeRecord) error {
			// Imports and leaseholders write a value again, and a page does not say which of these writes it shows.
			if shown != nil && !slices.ContainsFunc(r.oracle.byKey[r.keyIndex(key)], func(dot causal.Dot) bool {
				w := r.oracle.lookupWrite(dot)
				written := &r.plan[w.operation]
				return (written.Value == r.plan[shown.operation].Value || r.plan[o.number].OmitValues && written.Op == wire.OpPut) && covers(w)
			}) {
				return fmt.Errorf("a page shows %s of %s, and its token does not cover that", shown.order.dot, key)
			}
			if at := r.keyIndex(key); shown == nil && least != nil && len(r.oracle.collected[at]) == 0 &&
				!slices.ContainsFunc(r.oracle.byKey[at], func(dot causal.Dot) bool {
					w := r.oracle.lookupWrite(dot)
					gone := r.plan[w.operation].Op == wire.OpDelete || r.expiryTime(w) != 0 && r.expiryTime(w) <= o.token.Clock
					return gone && w.order.compare(least.order) >= 0 && covers(w)
				}) {
				return fmt.Errorf("a page leaves out %s, and its token covers no deletion after %s", key, least.order.dot)
			}
			return nil
		})
	},
})

var _ = listingsRules.define(rule{
	name: "listing.is_closed", spec: 35, scenario: "listing", at: atPage, needsHonestDisk: true,
	says: "A page shows the writes that its values follow, in any shard, or says that it is torn.",
	check: func(r *run, o *observation) error {
		if o.response.Reason == tornPage {
			return nil
		}
		err := r.eachOnPage(o, func(key int) *writeRecord { return r.oracle.latestCoveredWrite(key, o.token.Vector) }, notOlder)
		if err != nil {
			return fmt.Errorf("a page lacks what another key on it follows: %w", err)
		}
		return nil
	},
})

var _ = listingsRules.define(rule{
	name: "watch.tells_what_expired", spec: 35, scenario: "listing", at: atPage,
	says: "A subscriber hears of every key that expires, unless the key was written again or is lost.",
	check: func(r *run, o *observation) error {
		if r.plan[o.number].Kind != listChanges {
			return nil
		}
		list, _, _ := r.decodePage(o.response)
		for _, l := range list {
			if l.w == nil && r.impact.diskLied && r.exempt(diskHasLied, 0) {
				continue // a crash has taken the write back
			}
			if at := r.expiryTime(l.w); at != 0 && at <= o.response.Clock && !r.isReplaced(l.key, l.w) && !r.oracle.isWriteLost(l.w.order.dot) {
				return fmt.Errorf("nobody has told that %s expired at %s, and it is told what did until %s", l.key, at, hlc.Time(o.response.Clock))
			}
		}
		return nil
	},
})

// isReplaced tells whether a key was written again.
func (r *run) isReplaced(key string, w *writeRecord) bool {
	return slices.ContainsFunc(r.oracle.byKey[r.keyIndex(key)], func(dot causal.Dot) bool {
		return r.oracle.lookupWrite(dot).order.compare(w.order) > 0
	})
}

// eachOnPage compares what a page says of each key in its range with what it has to know of it at least. gone is the newest
// write that explains why the key is not there.
func (r *run) eachOnPage(o *observation, least func(key int) *writeRecord, judge func(key string, least, shown, gone *writeRecord) error) error {
	list, up, last := r.decodePage(o.response)
	for i, key := range r.keys {
		if key <= r.pageStartKey(o.number) || !last && key > up || !r.plan[o.number].selectsKey(key) {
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
		if err := judge(key, least(i), shown, gone); err != nil {
			return err
		}
	}
	return nil
}

// notOlder tells whether a page shows less of a key than it has to know.
func notOlder(key string, least, shown, gone *writeRecord) error {
	switch {
	case least == nil:
		return nil
	case shown != nil && shown.order.compare(least.order) < 0:
		return fmt.Errorf("it shows the value that %s gave to %s, which %s had replaced", shown.order.dot, key, least.order.dot)
	case shown == nil && (gone == nil || gone.order.compare(least.order) < 0):
		return fmt.Errorf("it leaves out %s, which %s wrote and nobody has deleted", key, least.order.dot)
	}
	return nil
}
