package loader

import (
	"cmp"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/store"
)

type waitState uint8

const (
	released waitState = iota
	queued             // in its lane's queue, without pins
	loading            // admitted, and waiting for jobs
	ready              // in Loader.ready
	resumed
)

// A Wait holds the values of one piece of work in memory until it is released.
type Wait struct {
	state  waitState
	class  Class
	ticket uint64 // its place in the queue
	since  time.Duration
	keys   []string
	resume func()

	hasPins bool
	bytes   int    // its share of lane.pinned
	jobs    []*job // those that it has joined
	missing int    // how many of them have yet to end

	failed    bool
	failedKey string
}

// IsLoading reports whether w has yet to be resumed. w may be nil.
func (w *Wait) IsLoading() bool { return w != nil && w.state != released && w.state != resumed }

// Unreadable returns the key whose value no source has delivered, if w has ended for that reason. w may be nil.
func (w *Wait) Unreadable() (key string, failed bool) {
	if w == nil {
		return "", false
	}
	return w.failedKey, w.failed
}

// Need notes that the current work reads the value of v, which may be nil. Work must name its resident values too, or
// they may be ejected while it waits for the others. It must then call Lacks.
func (l *Loader) Need(v *store.Version) {
	if l.active && v != nil && !v.Deleted {
		l.needed = append(l.needed, v.Key)
		l.lacks = l.lacks || v.IsCold()
	}
}

// Lacks reports whether a needed value is cold. If so, the caller must call Await or Discard.
func (l *Loader) Lacks() bool {
	if !l.lacks {
		l.Discard()
	}
	return l.lacks
}

// Discard forgets the needed values.
func (l *Loader) Discard() {
	clear(l.needed)
	l.needed = l.needed[:0]
	l.lacks = false
}

// Await returns a Wait for the needed values. Advance calls resume once, when they are resident or one is unreadable,
// unless the Wait has been released by then.
//
// earlier is the work's previous Wait, or nil. It is released, and the new one takes its place in the queue.
func (l *Loader) Await(earlier *Wait, class Class, resume func()) *Wait {
	l.lastTicket++
	w := &Wait{state: queued, class: class, ticket: l.lastTicket, since: l.host.Now(), keys: slices.Clone(l.needed), resume: resume}
	l.Discard()
	if earlier != nil {
		w.ticket = earlier.ticket
		l.Release(earlier)
	}
	lane := &l.lanes[class]
	lane.queue = slices.Insert(lane.queue, lane.placeOf(w), w)
	l.waits++
	return w
}

// placeOf returns the index of the first wait in the queue that is not ahead of w.
func (n *lane) placeOf(w *Wait) int {
	i, _ := slices.BinarySearchFunc(n.queue, w, func(a, b *Wait) int { return cmp.Compare(a.ticket, b.ticket) })
	return i
}

// Release ends w and its pins. w may be nil, or released already.
func (l *Loader) Release(w *Wait) {
	if w != nil && w.state != released {
		l.release(w)
	}
}

func (l *Loader) release(w *Wait) {
	if w.state == queued {
		lane := &l.lanes[w.class]
		i := slices.Index(lane.queue, w)
		lane.queue = slices.Delete(lane.queue, i, i+1)
	}
	l.leaveJobs(w)
	l.unpin(w)
	w.state = released
	w.keys = nil
	w.resume = nil
	l.waits--
}

// IsPinned reports whether the value of key must not be ejected.
func (l *Loader) IsPinned(key []byte) bool { return l.pins[string(key)] > 0 }

// admitWaits admits the waits of a lane in order, as far as their values fit.
func (l *Loader) admitWaits(n *lane) {
	for len(n.queue) > 0 {
		w := n.queue[0]
		if l.fits(n.pinned, w.bytes) { // a wait that did not fit is not measured again in each step
			w.bytes = l.sizeOf(w.keys)
		}
		switch {
		case w.class == Sibling && l.host.Now()-w.since >= l.config.Timeout: // the sibling has timed out or retried
			l.fail(w, w.keys[0])
		case l.fits(n.pinned, w.bytes):
			l.admit(w)
		default:
			return
		}
		n.queue[0] = nil
		n.queue = n.queue[1:]
	}
}

func (l *Loader) fits(used, more int) bool { return used == 0 || used+more <= l.config.Bytes }

func (l *Loader) sizeOf(keys []string) (size int) {
	for _, key := range keys {
		v, _ := l.store.Lookup(key)
		if v != nil {
			size += v.ValueSize()
		}
	}
	return size
}

// admit pins the values of w, and starts to load the cold ones.
func (l *Loader) admit(w *Wait) {
	w.state = loading
	w.hasPins = true
	l.lanes[w.class].pinned += w.bytes
	for _, key := range w.keys {
		l.pins[key]++
	}
	for _, key := range w.keys {
		v, position := l.store.Lookup(key)
		if v == nil || !v.IsCold() {
			continue
		}
		j := l.startJob(versionOf(v, position), w.class.ofReads())
		if w.class == Sibling && j.disk == diskFailed {
			l.fail(w, key)
			return
		}
		j.waits = append(j.waits, w)
		w.jobs = append(w.jobs, j)
		w.missing++
	}
	if w.missing == 0 {
		l.markReady(w)
	}
}

func (l *Loader) unpin(w *Wait) {
	if !w.hasPins {
		return
	}
	w.hasPins = false
	l.lanes[w.class].pinned -= w.bytes
	for _, key := range w.keys {
		l.pins[key]--
		if l.pins[key] == 0 {
			delete(l.pins, key)
		}
	}
}

// leaveJobs removes w from its jobs, and stops those that nothing else needs.
func (l *Loader) leaveJobs(w *Wait) {
	for _, j := range w.jobs {
		j.waits = slices.DeleteFunc(j.waits, func(other *Wait) bool { return other == w })
		if len(j.waits) == 0 && !j.repairs {
			l.stopJob(j)
		}
	}
	w.jobs = nil
}

// fail ends w, because the value of key is not available.
func (l *Loader) fail(w *Wait, key string) {
	if w.failed {
		return
	}
	w.failed = true
	w.failedKey = key
	l.leaveJobs(w)
	l.unpin(w)
	l.markReady(w)
}

func (l *Loader) markReady(w *Wait) {
	w.state = ready
	w.jobs = nil
	l.ready = append(l.ready, w)
}

func (l *Loader) resumeWaits() bool {
	waits := l.ready
	l.ready = nil
	for _, w := range waits {
		if w.state == ready {
			w.state = resumed
			w.resume()
		}
	}
	return len(waits) > 0
}
