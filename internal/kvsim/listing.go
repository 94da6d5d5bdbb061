package kvsim

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/words"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Listing has clients that list keys page by page, each page at another node, while shards split and merge.
func Listing() Scenario {
	s := collecting(changing(), "listing")
	s.Workload.Keys = 24
	s.Workload.Listing, s.Workload.Waiting = netsim.Ratio{Num: 1, Den: 2}, netsim.Ratio{Num: 1, Den: 2}
	s.Workload.Puts = netsim.Ratio{Num: 40, Den: 100}
	s.Workload.Hot = netsim.Ratio{Num: 1, Den: 10}
	s.Workload.Expiring, s.Workload.Lasting = netsim.Ratio{Num: 1, Den: 4}, netsim.Ratio{Num: 1, Den: 2}
	s.MaxEvents = 250_000
	s.Promises = []string{
		string(core.ProbeCollected), string(core.ProbeExpired), ProbeReshardSwitched, ProbeNextPage, ProbePageAnew,
	}
	return withTurns(s)
}

// lists makes an operation one that lists keys, if its train does that.
func (w *Workload) lists(seed netsim.Seed, client, train int, o *Operation) {
	draw := seed.Stream("listing", uint64(client), uint64(train))
	if !draw.Chance(w.Listing) {
		return
	}
	o.Op, o.Value, o.Copies, o.TTL = wire.OpList, "", core.CopiesOne, 0
	o.Key = "k"
	if draw.Below(4) == 0 {
		o.Key = "k1"
	}
	o.Count = int(1 + draw.Below(12))
}

// listing reads how many keys a client wants, and what they begin with.
func (s system) listing(r *request, words []string) (rest []string, err error) {
	if len(words) < 2 {
		return nil, errors.New("list how many keys? write it like: list k1 5")
	}
	r.Op, r.Key = wire.OpList, words[0]
	if r.Count, err = strconv.Atoi(words[1]); err != nil || r.Count < 1 {
		return nil, fmt.Errorf("%q is no number of keys", words[1])
	}
	return words[2:], nil
}

// walk is how far a client has come with a listing.
type walk struct {
	prefix, up string // of the pages so far
}

// asksForPage has a request ask for the next page, or the first one if the last one is over or was about other keys.
func (c *client) asksForPage(number int32) {
	r := c.run
	r.noteFloor(&r.fates[number])
	switch r.asks[number].request.Count = r.plan[number].Count; r.plan[number].Kind {
	case ofSeveral:
		return
	case ofChanges:
		if r.scenario.Workload.Forgetful && r.plan[number].Number%trainLength == 0 {
			c.copy = keptCopy{}
		}
		r.asks[number].request.Member = c.copy.token
		r.asks[number].request.Value = binary.BigEndian.AppendUint64(nil, uint64(c.copy.expired))
		return
	case ofRange:
	}
	if prefix := r.plan[number].Key; c.walk.prefix != prefix || r.isAudit(number) {
		c.walk = walk{prefix: prefix}
	}
	r.asks[number].request.Value = []byte(c.walk.up)
}

// hasPage takes a page: the next one begins where it ends.
func (c *client) hasPage(number int32, response *core.Response) {
	list, up, last := c.run.listed(response)
	c.run.fates[number].keys = len(list)
	c.walk.up = up
	if last {
		c.walk = walk{}
	}
}

// noteFloor notes what all have of each key who may be asked for it, or may be soon: no page shows less, whoever makes it.
func (r *run) noteFloor(f *fate) {
	f.floor = resize(f.floor[:0], len(r.keys))
	for i, key := range r.keys {
		first := true
		for _, s := range r.servers {
			slot := shard.SlotOf(key)
			if s == nil || !holdsAs(s.machine.Configuration(), s.life, slot, view.Learning) && !holdsAs(r.shadow.newest, s.life, slot, view.Learning) {
				continue
			}
			has := r.newestOf(s, key)
			if first || has.compare(f.floor[i]) < 0 {
				f.floor[i] = has
			}
			first = false
		}
		if first {
			f.floor[i] = order{}
		}
	}
}

// floorOf finds the writes of the floor of an operation, nil for none.
func (r *run) floorOf(number int32) func(key int) *write {
	return func(key int) *write {
		dot := r.fates[number].floor[key].dot
		if r.shadow.lost(dot) {
			return nil
		}
		return r.shadow.lookup(dot)
	}
}

// holdsAs tells whether a life holds a slot and has come to a stage, as a configuration says.
func holdsAs(c *view.Configuration, life view.LifeID, slot shard.Slot, from view.Stage) bool {
	return c != nil && slices.ContainsFunc(c.AssignmentsOf(life), func(a *view.Assignment) bool {
		return a.Stage >= from && a.Stage != view.Closed && a.Slots.Has(slot)
	})
}

// newestOf is the order of the newest write of a key that a server has on disk, zero for none.
func (r *run) newestOf(s *server, key string) order {
	if v := s.machine.Lookup(key); v != nil {
		if s.synced.At(shard.SlotOf(key)).Covers(v.Dot) {
			return orderOf(v)
		}
		return order{}
	}
	if gone := r.vanished(s, key); gone != nil {
		return gone.order
	}
	return order{}
}

// listed is what a page says of a key.
type listed struct {
	key string
	w   *write // nil: nobody wrote that
}

// listed reads a page, with the writes that it shows.
func (r *run) listed(response *core.Response) (list []listed, up string, last bool) {
	p, err := wire.ReadPart(response.Value)
	if err != nil {
		return nil, "", false
	}
	for e, ok := p.Next(); ok; e, ok = p.Next() {
		list = append(list, listed{key: string(e.Key), w: r.writeOf(string(e.Key), string(e.Value), e.Expires)})
	}
	return list, p.Up, p.Last
}

// writeOf finds the newest write of a value.
func (r *run) writeOf(key, value string, expires hlc.Time) (found *write) {
	at := slices.Index(r.keys, key)
	if at < 0 {
		return nil
	}
	for _, dot := range r.shadow.byKey[at] {
		w := r.shadow.lookup(dot)
		if r.plan[w.operation].Value == value && r.expires(w) == expires && (found == nil || found.order.compare(w.order) < 0) {
			found = w
		}
	}
	return found
}

// isPage tells whether an answer is a page of keys.
func (r *run) isPage(o *observation) bool {
	return r.plan[o.number].Op == wire.OpList && o.response.Status == wire.StatusAnswered
}

// listsWhatWasAskedFor: a page has the keys that it is to have, in their order, and no more than it may.
func listsWhatWasAskedFor(r *run, o *observation) error {
	if !r.isPage(o) {
		return nil
	}
	plan, before := &r.plan[o.number], r.behind(o.number)
	list, up, last := r.listed(o.response)
	for _, l := range list {
		switch {
		case l.key <= before:
			return fmt.Errorf("a page lists %q behind %q", l.key, before)
		case !plan.isAbout(l.key):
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
}

// listsTheTruth: what a page shows was written.
func listsTheTruth(r *run, o *observation) error {
	if !r.isPage(o) {
		return nil
	}
	list, _, _ := r.listed(o.response)
	for _, l := range list {
		if l.w == nil {
			return fmt.Errorf("a page shows a value of %q that nobody wrote, or another end of it", l.key)
		}
	}
	return nil
}

// eachOnPage compares what a page says of each key in its range with what it has to know of it at least. gone is the newest
// write that explains why the key is not there.
func (r *run) eachOnPage(o *observation, least func(key int) *write, judge func(key string, least, shown, gone *write) error) error {
	list, up, last := r.listed(o.response)
	for i, key := range r.keys {
		if key <= r.behind(o.number) || !last && key > up || !r.plan[o.number].isAbout(key) {
			continue
		}
		var shown, gone *write
		if at := slices.IndexFunc(list, func(l listed) bool { return l.key == key }); at >= 0 {
			shown = list[at].w
		} else {
			for _, dot := range r.shadow.byKey[i] {
				w := r.shadow.lookup(dot)
				deleted := r.plan[w.operation].Op == wire.OpDelete || r.expires(w) != 0 && r.expires(w).Millis() <= r.latest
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
func notOlder(key string, least, shown, gone *write) error {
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

// listingFollowsToken: a page is a read of every key in its range.
func listingFollowsToken(r *run, o *observation) error {
	if !r.isPage(o) {
		return nil
	}
	need := r.fates[o.number].need.Vector
	err := r.eachOnPage(o, func(key int) *write { return r.shadow.latest(key, need) }, notOlder)
	if err != nil {
		return fmt.Errorf("a page does not have what its token covers: %w", err)
	}
	return nil
}

// listsEverything: what all have who may be asked is on the page, whatever the client has seen. So a key that exists all the time
// is listed.
func listsEverything(r *run, o *observation) error {
	if !r.isPage(o) {
		return nil
	}
	err := r.eachOnPage(o, r.floorOf(o.number), notOlder)
	if err != nil {
		return fmt.Errorf("a page does not have what all had when it was asked for: %w", err)
	}
	return nil
}

// listingIsClosed: whoever reads a page sees what its values follow, whatever shard that is in: all that its token covers.
func listingIsClosed(r *run, o *observation) error {
	if !r.isPage(o) || o.response.Reason == tornPage {
		return nil
	}
	err := r.eachOnPage(o, func(key int) *write { return r.shadow.latest(key, o.token.Vector) }, notOlder)
	if err != nil {
		return fmt.Errorf("a page lacks what another key on it follows: %w", err)
	}
	return nil
}

// tokenCoversPage: whoever sends the token of a page has seen it, the absence of keys too.
func tokenCoversPage(r *run, o *observation) error {
	if !r.isPage(o) {
		return nil
	}
	covers := func(w *write) bool {
		return o.token.Vector.Covers(w.order.dot) || r.shadow.newest.Retired(w.order.dot.Replica, o.token.Epoch)
	}
	need := &r.fates[o.number].need
	if o.token.Epoch < need.Epoch || o.token.Clock < need.Clock {
		return fmt.Errorf("the token of a page means epoch %d, %s; that of its request meant epoch %d, %s",
			o.token.Epoch, o.token.Clock, need.Epoch, need.Clock)
	}
	return r.eachOnPage(o, r.floorOf(o.number), func(key string, least, shown, _ *write) error {
		if shown != nil && !covers(shown) {
			return fmt.Errorf("a page shows %s of %s, and its token does not cover that", shown.order.dot, key)
		}
		if at := r.keyIndex(key); shown == nil && least != nil && len(r.shadow.collected[at]) == 0 &&
			!slices.ContainsFunc(r.shadow.byKey[at], func(dot causal.Dot) bool {
				w := r.shadow.lookup(dot)
				gone := r.plan[w.operation].Op == wire.OpDelete || r.expires(w) != 0 && r.expires(w) <= o.token.Clock
				return gone && w.order.compare(least.order) >= 0 && covers(w)
			}) {
			return fmt.Errorf("a page leaves out %s, and its token covers no deletion after %s", key, least.order.dot)
		}
		return nil
	})
}

// partWaits: a part waits for all that it tells of, also of keys that are not there any more.
func partWaits(r *run, o *observation) error {
	s := o.server
	if r.received != nil {
		if _, told := r.received.Body.(*wire.Reply); told {
			return nil // by another node, on whose disk all of it was
		}
	}
	if err := s.configurationWaits(o.response.After, 0); err != nil {
		return err
	}
	return s.listingWaits(o.response.After, o.question, o.response.Value)
}

// listingWaits: of the versions of the keys that a part tells of, and of the tombstones that it leaves out.
func (s *server) listingWaits(after core.Position, question *wire.Listing, part []byte) error {
	if question.Since != nil {
		return s.everythingWaits(after, "what has changed")
	}
	told, err := wire.ReadPart(part)
	if err != nil {
		return err
	}
	r := s.run
	shown := make(map[string]string)
	for e, ok := told.Next(); ok; e, ok = told.Next() {
		shown[string(e.Key)] = string(e.Value)
	}
	return s.ledger.waits(after, "a key", func(p *unsynced) bool {
		if p.key[0] != recordVersion || len(p.value) == 0 { // or a tombstone is dropped
			return false
		}
		key, w := string(p.key[1:]), r.shadow.lookup(p.version())
		switch {
		case r.notesExpiry(p):
			return false
		case p.at > s.ledger.before && (w == nil || r.plan[w.operation].Op == wire.OpDelete || shown[key] != r.plan[w.operation].Value):
			return false // it came in the same step, and later than the part; of a deletion nobody can tell
		}
		return key > question.After && (told.Last || key <= told.Up) && question.Asks(key) &&
			holdsAs(s.machine.Configuration(), s.life, shard.SlotOf(key), view.Serving)
	})
}

// pageInWords says what a client got.
func pageInWords(f *fate) string {
	if f.ending != succeeded {
		return endingInWords(f)
	}
	return words.Counted(f.keys, "key")
}
