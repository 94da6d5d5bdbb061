package watch

import (
	"bytes"
	"container/list"
	"maps"
	"slices"

	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/budget"
)

// bufferBytes limits the entries in the inboxes of all subscriptions.
const bufferBytes = 8 << 20

// subscription is the state that the hub keeps for a watcher.
type subscription struct {
	filter        wire.Filter
	filterVersion int           // the hub's filters include this one from this version on
	wake          chan struct{} // has room for one signal
	abort         func()        // ends the watcher's current send

	// Hub.mu guards the remaining fields.
	backlog
	sending []delivery
}

// backlog holds the entries that the feeds have delivered to a subscription.
type backlog struct {
	inbox  []delivery
	hasGap bool      // entries are missing; nothing more is delivered until the watcher restarts the backlog
	before *progress // of the feeds before the first entry or the gap; nil if there is neither
}

// delivery holds the entries of an update that match one selector.
type delivery struct {
	update  *update
	entries []wire.Entry
}

// update accounts for the memory of the entries of one response, which its receivers share.
type update struct {
	size      int
	receivers []*subscription
	holders   int                // deliveries in inboxes, or being sent
	element   *list.Element      // in subscriptions.updates; nil after the eviction
	memory    budget.Reservation // held from the eviction until the last sender is done
}

// topic is the set of the subscriptions that have a selector.
type topic struct {
	subscriptions map[*subscription]struct{}
}

// subscriptions routes entries to the inboxes of watchers.
type subscriptions struct {
	memory  *budget.Budget
	members map[*subscription]struct{}
	topics  map[wire.Selector]*topic

	filter        wire.Filter // includes all topics; replaced, never modified
	filterVersion int
	removed       int // topics since the filter was last narrowed

	updates list.List // of *update, oldest first
	size    int       // of updates
}

func (s *subscription) signal() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// add registers s, and reports whether that has changed the filter.
func (all *subscriptions) add(s *subscription) (widened bool) {
	all.members[s] = struct{}{}
	for _, selector := range s.filter {
		if all.topics[selector] == nil {
			all.topics[selector] = &topic{subscriptions: make(map[*subscription]struct{})}
		}
		all.topics[selector].subscriptions[s] = struct{}{}
		if !widened && !all.filter.Includes(selector) {
			widened = true
			all.filter = slices.Clone(all.filter) // the feeds may be reading it
		}
		all.filter = widenFilter(all.filter, selector)
	}
	if widened {
		all.filterVersion++
	}
	s.filterVersion = all.filterVersion
	return widened
}

func (all *subscriptions) remove(s *subscription) {
	delete(all.members, s)
	all.restart(s)
	for _, selector := range s.filter {
		t := all.topics[selector]
		delete(t.subscriptions, s)
		if len(t.subscriptions) == 0 {
			delete(all.topics, selector)
			all.removed++
		}
	}
}

// narrowFilter removes former topics from the filter, and reports whether it did. With many topics, it does so rarely.
func (all *subscriptions) narrowFilter() bool {
	if all.removed <= len(all.topics)/maxSelectors {
		return false
	}
	all.removed = 0
	all.filter = nil
	for _, selector := range slices.SortedFunc(maps.Keys(all.topics), compareSelectors) {
		all.filter = widenFilter(all.filter, selector)
	}
	all.filterVersion++
	return true
}

// match returns copies of the entries that belong to a topic, and their size.
func (all *subscriptions) match(entries []wire.Entry) (byTopic map[*topic][]wire.Entry, size int) {
	byTopic = make(map[*topic][]wire.Entry)
	for _, e := range entries {
		key := string(e.Key)
		isCopy := false
		for n := range len(key) + 2 { // each prefix, and then the key itself
			t := all.topics[wire.Selector{Prefix: key[:min(n, len(key))], Exact: n > len(key)}]
			if t == nil {
				continue
			}
			if !isCopy { // otherwise the entry would keep the whole response in memory
				e.Key = bytes.Clone(e.Key)
				e.Value = bytes.Clone(e.Value)
				e.Context = bytes.Clone(e.Context)
				size += len(e.Key) + len(e.Value) + len(e.Context)
				isCopy = true
			}
			byTopic[t] = append(byTopic[t], e)
			size += entryOverhead
		}
	}
	return byTopic, size
}

// deliver appends entries to the inboxes that select them, and returns the number of these. before is the progress of the
// feeds without the entries.
func (all *subscriptions) deliver(entries []wire.Entry, before *progress) (woken int) {
	byTopic, size := all.match(entries)
	u := &update{size: size}
	for t, entries := range byTopic {
		for s := range t.subscriptions {
			if s.hasGap {
				continue
			}
			if len(s.inbox) == 0 {
				s.before = before
			}
			if len(s.inbox) == 0 || s.inbox[len(s.inbox)-1].update != u {
				u.receivers = append(u.receivers, s)
				s.signal()
			}
			s.inbox = append(s.inbox, delivery{update: u, entries: entries})
			u.holders++
		}
	}
	if u.holders == 0 {
		return 0
	}
	u.size += u.holders * deliveryOverhead
	u.element = all.updates.PushBack(u)
	all.size += u.size
	for all.size > bufferBytes && all.updates.Len() > 1 {
		all.evict(all.updates.Front().Value.(*update))
	}
	return len(u.receivers)
}

// evict removes u from all inboxes. If watchers are still sending it, it reserves memory for u, or aborts them if there
// is none.
func (all *subscriptions) evict(u *update) {
	all.unlist(u)
	u.memory = all.memory.NewReservation()
	isOfUpdate := func(d delivery) bool { return d.update == u }
	for _, s := range u.receivers {
		if len(s.inbox) > 0 && isOfUpdate(s.inbox[0]) { // u is the oldest
			all.markGap(s, nil)
		}
	}
	if u.holders == 0 || u.memory.TryGrow(int64(u.size)) {
		return
	}
	for _, s := range u.receivers {
		if slices.ContainsFunc(s.sending, isOfUpdate) {
			s.abort()
		}
	}
}

func (all *subscriptions) unlist(u *update) {
	all.updates.Remove(u.element)
	all.size -= u.size
	u.element = nil
}

func (all *subscriptions) release(deliveries []delivery) {
	for _, d := range deliveries {
		u := d.update
		u.holders--
		switch {
		case u.holders > 0:
		case u.element != nil:
			all.unlist(u)
		default:
			u.memory.Release()
		}
	}
}

// markGap empties the inbox of s, whose watcher must then fetch its changes itself. before is the progress of the feeds
// until the gap.
func (all *subscriptions) markGap(s *subscription, before *progress) {
	if len(s.inbox) > 0 || s.hasGap {
		before = s.before
	}
	all.release(s.inbox)
	s.backlog = backlog{hasGap: true, before: before}
	s.signal()
}

// restart empties the backlog of s.
func (all *subscriptions) restart(s *subscription) {
	all.release(s.inbox)
	s.backlog = backlog{}
}

// take removes the first count deliveries from the inbox of s, which lead to the progress p. If hold is true, their memory
// counts until finishSending. It returns false if the inbox has been emptied meanwhile.
func (all *subscriptions) take(s *subscription, count int, p *progress, hold bool) bool {
	if s.hasGap {
		return false
	}
	taken := s.inbox[:count]
	if count == len(s.inbox) {
		s.backlog = backlog{}
	} else {
		taken = slices.Clone(taken)
		s.backlog = backlog{inbox: slices.Clone(s.inbox[count:]), before: p}
	}
	if hold {
		s.sending = taken
	} else {
		all.release(taken)
	}
	return true
}

func (all *subscriptions) finishSending(s *subscription) {
	all.release(s.sending)
	s.sending = nil
}
