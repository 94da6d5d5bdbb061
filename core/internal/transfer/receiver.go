package transfer

import (
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Receiver runs the incoming transfers of a node. Create one with NewReceiver.
type Receiver struct {
	config    Config
	lastID    uint64 // of the last pull
	transfers [kindCount]*transfer
	links     []*link
	aborted   [kindCount]aborted

	copied, toCopy uint64 // keys that the transfers for a reshard have installed, and will have at their end
}

// aborted is the progress of an aborted long transfer, which Progress adds to its successor's.
type aborted struct {
	done, left int // slots
	bytes      uint64
}

// link is the way to one source. The transfers from that source share it.
type link struct {
	Window
	source int
	usedAt time.Duration
	served uint64 // bytes of the parts that this node has sent to the source

	// lastWait is the time from the first pull for the latest part to its arrival. It bounds the round trip even if the
	// pull was repeated, in which case the window measures nothing.
	lastWait time.Duration
}

// transfer is a sweep over the slots of a Request.
type transfer struct {
	Request
	todo    shard.Set // the slots that no pull in flight includes, and that are not installed
	urgent  shard.Set // the slots that requests are waiting for
	flights []*flight // oldest first

	density density
	fills   [stageCount]fill

	began time.Duration
	done  int    // slots installed
	bytes uint64 // received
}

// flight is a range of slots that has been requested. After a response that does not complete it, it is a single slot.
type flight struct {
	id    uint64
	link  *link
	slots shard.Set

	attempts int           // pulls for the next part; zero if it is yet to be requested
	sentAt   time.Duration // time of the first of them
	due      time.Duration // when the last of them times out
	size     int           // the size that they request
	charge   int           // their cost in the window
	served   uint64        // link.served at sentAt

	// The state of a slot whose parts are arriving. They must all come from one boot of the source.
	staged   *store.StagedTransfer
	boot     uint64
	cursor   uint64
	whole    shard.Set
	hasWant  bool
	extended bool          // only the writes that the source has received since the first part are missing
	base     causal.Vector // if extended, the writes that are staged
}

// stage is the kind of part that a flight needs next. The kinds differ widely in size.
type stage uint8

const (
	firstPart stage = iota
	furtherPart
	newerWrites

	stageCount
)

func (f *flight) stage() stage {
	switch {
	case f.staged == nil:
		return firstPart
	case f.extended:
		return newerWrites
	}
	return furtherPart
}

// NewReceiver returns a Receiver whose pulls have ids above lastID. These must differ from the ids of the node's earlier
// boots.
func NewReceiver(config Config, lastID uint64) *Receiver {
	return &Receiver{config: config, lastID: lastID}
}

// Start begins a transfer, and aborts the previous one of its kind.
func (r *Receiver) Start(now time.Duration, request Request) {
	r.Abort(request.Kind)
	r.transfers[request.Kind] = &transfer{Request: request, todo: request.Slots, began: now}
}

// Abort ends a transfer, if there is one, and discards its staged slots.
func (r *Receiver) Abort(k Kind) {
	if t := r.transfers[k]; t != nil {
		for _, f := range t.flights {
			f.link.Remove(f.charge)
		}
		if k != Repair {
			p := r.progressOf(t)
			r.aborted[k] = aborted{done: p.SlotsDone, left: p.Slots - p.SlotsDone, bytes: p.Bytes}
		}
	}
	r.transfers[k] = nil
}

// Reset aborts all transfers, and forgets the sources. It reports whether any versions had arrived.
func (r *Receiver) Reset() (hadVersions bool) {
	hadVersions = slices.ContainsFunc(r.transfers[:], func(t *transfer) bool { return t != nil && t.bytes > 0 })
	for k := range kindCount {
		r.Abort(k)
	}
	r.links = nil
	return hadVersions
}

// IsIdle reports whether no transfer is in progress.
func (r *Receiver) IsIdle() bool {
	return r.transfers[Repair] == nil && r.transfers[Backlog] == nil && r.transfers[Full] == nil
}

// Running returns the transfer of the given kind, or nil. The caller must not modify it.
func (r *Receiver) Running(k Kind) *Request {
	if t := r.transfers[k]; t != nil {
		return &t.Request
	}
	return nil
}

// Pending returns the slots that a transfer has yet to complete.
func (r *Receiver) Pending(k Kind) (slots shard.Set) {
	if t := r.transfers[k]; t != nil {
		slots = t.todo
		for _, f := range t.flights {
			slots = slots.Union(&f.slots)
		}
	}
	return slots
}

// Hurry makes the running transfers request slot before the others.
func (r *Receiver) Hurry(slot shard.Slot) {
	for _, t := range r.transfers {
		if t != nil {
			t.urgent.Add(slot)
		}
	}
}

// Redirect makes a running transfer request its remaining ranges from source.
func (r *Receiver) Redirect(k Kind, source int) { r.transfers[k].Source = source }

// Turn returns a number that changes with every new pull, with which the node can rotate among equal sources.
func (r *Receiver) Turn() uint64 { return r.lastID }

// NoteServed records that the node has sent a part to member, on the way that its own pulls take.
func (r *Receiver) NoteServed(member int, part *wire.State) {
	for _, l := range r.links {
		if l.source == member {
			l.served += uint64(store.TransferSize(part.Versions))
		}
	}
}

// linkTo returns the link to source. One that has been unused for a while starts again with the smallest window.
func (r *Receiver) linkTo(source int, now time.Duration) *link {
	at := slices.IndexFunc(r.links, func(l *link) bool { return l.source == source })
	if at < 0 {
		at, r.links = len(r.links), append(r.links, &link{source: source})
	}
	l := r.links[at]
	if !r.isInUse(l, now) {
		l.Window = NewWindow(2*r.config.ChunkBytes, r.config.largestWindow(), r.config.Queue)
		l.lastWait = 0
	}
	l.usedAt = now
	return l
}

// isInUse reports whether the window of l rests on recent measurements.
func (r *Receiver) isInUse(l *link, now time.Duration) bool {
	return l.InFlight() > 0 || l.Size() > 0 && now-l.usedAt <= 2*r.config.RetryInterval
}

// inheritWindow lets l, which has had its first response, start from the windows of the other links. A catch-up changes
// its source often, and would otherwise lose several round trips each time, while new writes add to its lag.
func (r *Receiver) inheritWindow(l *link, now time.Duration) {
	for _, other := range r.links {
		if r.isInUse(other, now) {
			l.Inherit(&other.Window)
		}
	}
}

// StagedBytes returns the size of the slots that wait for further parts.
func (r *Receiver) StagedBytes() (size int) {
	for _, t := range r.transfers {
		for _, f := range t.allFlights() {
			if f.staged != nil {
				size += f.staged.Bytes()
			}
		}
	}
	return size
}

// allFlights returns the flights of t, which may be nil.
func (t *transfer) allFlights() []*flight {
	if t == nil {
		return nil
	}
	return t.flights
}

// Progress returns the progress of the full transfer and the backlog.
func (r *Receiver) Progress(now time.Duration) (p Progress) {
	for _, t := range r.transfers[Backlog:] {
		if t == nil {
			continue
		}
		one := r.progressOf(t)
		p.Slots, p.SlotsDone, p.Bytes = p.Slots+one.Slots, p.SlotsDone+one.SlotsDone, p.Bytes+one.Bytes
		p.Left = max(p.Left, r.TimeLeft(t.Kind, now))
	}
	return p
}

// progressOf returns the progress of t, without the time. If t continues an aborted transfer, it includes the slots of
// that one which t does not fetch again.
func (r *Receiver) progressOf(t *transfer) Progress {
	p, before := Progress{Slots: t.Slots.Len(), SlotsDone: t.done, Bytes: t.bytes}, r.aborted[t.Kind]
	if kept := min(before.done, before.done+before.left-p.Slots); kept > 0 {
		p.Slots, p.SlotsDone, p.Bytes = p.Slots+kept, p.SlotsDone+kept, p.Bytes+before.bytes
	}
	return p
}

// TimeLeft estimates how long a transfer will still take. It returns zero if there is none, or it has installed nothing.
func (r *Receiver) TimeLeft(k Kind, now time.Duration) time.Duration {
	t := r.transfers[k]
	if t == nil || t.done == 0 {
		return 0
	}
	return (now - t.began) / time.Duration(t.done) * time.Duration(t.Slots.Len()-t.done)
}

// NotDueWithin returns the slots that the long transfers will not request within lead, at their speed so far. It
// omits a transfer that does not fill its link, whose speed may rise at any time.
func (r *Receiver) NotDueWithin(lead, now time.Duration, applied causal.Coverage) (later shard.Set) {
	for _, t := range r.transfers[Backlog:] {
		if t == nil || t.done == 0 || now <= t.began || !t.fillsLink() {
			continue
		}
		rest := t.todo.Minus(&t.urgent)
		due := furthestBehind(rest, min(1+int(time.Duration(t.done)*lead/(now-t.began)), rest.Len()), applied)
		rest = rest.Minus(&due)
		later = later.Union(&rest)
	}
	return later
}

// fillsLink reports whether t has a pull in a window that has grown until its requests queue.
func (t *transfer) fillsLink() bool {
	return slices.ContainsFunc(t.flights, func(f *flight) bool { return f.link.hasQueued })
}

// ReshardKeys returns the number of keys that the transfers for the current reshard have received, and their total as
// far as it is known.
func (r *Receiver) ReshardKeys() (copied, total uint64) {
	copied = r.copied
	if t := r.transfers[Full]; t != nil && t.ForReshard {
		for _, f := range t.flights {
			if f.staged != nil {
				copied += uint64(f.staged.Len())
			}
		}
	}
	return copied, max(copied, r.toCopy)
}

// BeginReshard resets ReshardKeys.
func (r *Receiver) BeginReshard() { r.copied, r.toCopy = 0, 0 }

// Check returns an error if the state of r is inconsistent.
func (r *Receiver) Check() error {
	for _, l := range r.links {
		charged := 0
		for _, t := range r.transfers {
			for _, f := range t.allFlights() {
				if f.link == l {
					charged += f.charge
				}
			}
		}
		if charged != l.InFlight() {
			return fmt.Errorf("the window of a state transfer counts %d bytes in flight, want %d", l.InFlight(), charged)
		}
	}
	for k, t := range r.transfers {
		if t == nil {
			continue
		}
		if pending := r.Pending(Kind(k)); pending.IsEmpty() || t.done+pending.Len() != t.Slots.Len() {
			return fmt.Errorf("a state transfer of %d slots has installed %d, and has %d left", t.Slots.Len(), t.done, pending.Len())
		}
		if t.Want != (causal.Dot{}) && !t.Slots.Has(t.WantSlot) {
			return fmt.Errorf("the state transfer that should fetch the missing write %s does not include that write's slot", t.Want)
		}
	}
	return nil
}
