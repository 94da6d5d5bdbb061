package transfer

import (
	"math"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

const (
	// patience is the number of retry intervals during which a part is requested from one source. A response to any attempt
	// is accepted, so a transfer makes progress even on a link that is slower than the retry interval.
	patience = 4
	// partsPerWindow is the number of parts among which a window is divided, so that the link stays busy while a part is
	// handled.
	partsPerWindow = 8
	// HeldWindows is the room for received data, in units of Config.WindowBytes: two for staged slots, and one for
	// unsynced ones.
	HeldWindows = 3
)

// Pulls calls send for each pull that is due: the repetitions, and new ones as far as the windows allow.
func (r *Receiver) Pulls(in Input, send func(Pull)) {
	staged := r.StagedBytes()
	isFull := staged > 2*r.config.WindowBytes
	unused := max(0, HeldWindows*r.config.WindowBytes-staged-in.UnsyncedBytes)
	hasRoom := func(l *link) bool { return l.HasRoom() && l.InFlight() < r.config.WindowBytes+unused }
	for _, t := range r.transfers {
		if t == nil {
			continue
		}
		for i, f := range t.flights {
			switch {
			case f.attempts == 0 && in.Busy && in.HasBudget && !f.extended: // the disk must catch up first
			case f.attempts == 0 && !isFull && (i == 0 || hasRoom(f.link)):
				send(r.request(t, f, in, min(len(t.flights)+t.todo.Len(), partsPerWindow)))
			case f.attempts == 0 && i == 0: // the oldest slot continues alone, and frees its memory first
				send(r.request(t, f, in, 1))
			case f.attempts > 0 && in.Now >= f.due:
				f.link.TimedOut()
				send(r.attempt(t, f, in))
			}
		}
		for !t.todo.IsEmpty() {
			l := r.linkTo(t.Source, in.Now)
			isHeld := in.Busy || isFull || in.Fragmented && t.Kind != Repair && r.transfers[Repair].hasRangesLeft() && !r.isFinishing(t)
			if t.density.isKnown() && (isHeld || len(t.flights) > 0 && !hasRoom(l) || len(t.flights) >= r.config.Pulls) {
				break
			}
			r.lastID++
			f := &flight{id: r.lastID, link: l, slots: t.takeRange(r.partSize(l, partsPerWindow), in.Applied)}
			t.flights = append(t.flights, f)
			send(r.request(t, f, in, partsPerWindow))
		}
	}
}

// hasRangesLeft reports whether t, which may be nil, has more to fetch than the further parts of single slots. Those take
// a round trip each, and leave the link idle.
func (t *transfer) hasRangesLeft() bool {
	return t != nil && (!t.todo.IsEmpty() || slices.ContainsFunc(t.flights, func(f *flight) bool { return f.staged == nil }))
}

// isFinishing reports whether t is a full transfer whose remaining slots fit into one window. Finishing it adds few
// applied vectors, whereas a repair under steady writes could delay it for a long time.
func (r *Receiver) isFinishing(t *transfer) bool {
	return t.Kind == Full && t.density.slotsFor(r.config.largestWindow(), t.todo.Len()) == t.todo.Len()
}

// partSize returns the size of a part that is one of parts in the window of l.
func (r *Receiver) partSize(l *link, parts int) int {
	return max(min(l.Size()/parts, r.config.PartBytes), r.config.ChunkBytes)
}

// takeRange removes the slots for the next pull from t.todo: as many as should fill most of a part of the given size.
// The first pull takes all, since a transfer usually needs no other.
func (t *transfer) takeRange(size int, applied causal.Coverage) (slots shard.Set) {
	if slots = t.todo; t.density.isKnown() {
		if urgent := t.urgent.Intersect(&t.todo); !urgent.IsEmpty() {
			slots = urgent
		}
		slots = furthestBehind(slots, t.density.slotsFor(size, slots.Len()), applied)
	}
	t.todo = t.todo.Minus(&slots)
	return slots
}

// furthestBehind returns count of slots, and prefers those in which the fewest writes are applied. A pull names only
// the writes that all its slots have, so mixing them with the others would fetch those again.
func furthestBehind(slots shard.Set, count int, applied causal.Coverage) (chosen shard.Set) {
	for chosen.Len() < count {
		group, fewest := slots, uint64(math.MaxUint64)
		for i := range applied {
			writes := uint64(0)
			for _, dot := range applied[i].Vector {
				writes += dot.Seq
			}
			if writes < fewest && applied[i].Slots.Intersects(&slots) {
				group, fewest = applied[i].Slots.Intersect(&slots), writes
			}
		}
		group = group.Lowest(count - chosen.Len())
		chosen, slots = chosen.Union(&group), slots.Minus(&group)
	}
	return chosen
}

// request returns the first pull for the next part of f, which is one of parts in its window.
func (r *Receiver) request(t *transfer, f *flight, in Input, parts int) Pull {
	f.size, f.sentAt = r.partSize(f.link, parts), in.Now
	f.charge = t.fills[f.stage()].expectedBytes(f.size)
	f.link.Add(f.charge)
	f.served = f.link.served
	return r.attempt(t, f, in)
}

// attempt returns a pull for the next part of f.
func (r *Receiver) attempt(t *transfer, f *flight, in Input) Pull {
	f.attempts, f.due = f.attempts+1, in.Now+r.config.RetryInterval
	if f.charge <= 2*r.config.ChunkBytes && in.Links.IsLossy(f.link.source) { // a duplicate of a small part costs little
		wait := max(r.config.RetryInterval/4, 2*f.link.smoothed, f.link.lastWait+f.link.lastWait/4)
		f.due = min(f.due, in.Now+wait)
	}
	body := &wire.Pull{Transfer: f.id, Full: t.Kind == Full && !f.extended, Slots: f.slots, Boot: f.boot, Cursor: f.cursor}
	if f.size > r.config.ChunkBytes {
		body.Bytes = f.size
	}
	if f.extended {
		body.Have = f.base
	}
	return Pull{Source: f.link.source, Body: body, NeedsHave: !body.Full && !f.extended}
}

// Resend repeats the pulls to source that have had no response at all. The source may have ignored them because its
// configuration was older.
func (r *Receiver) Resend(in Input, source int, send func(Pull)) {
	for _, t := range r.transfers {
		for _, f := range t.allFlights() {
			if f.link.source == source && f.boot == 0 && f.attempts < patience {
				send(r.attempt(t, f, in))
			}
		}
	}
}

// OverdueSource returns a source whose response for a transfer is taking long, or -1. After Redirect, that need not be
// the source of the next pulls.
func (r *Receiver) OverdueSource(k Kind, now time.Duration) int {
	for _, f := range r.transfers[k].allFlights() {
		if f.attempts > 1 || f.attempts == 1 && now >= f.sentAt+r.config.RetryInterval/4 {
			return f.link.source
		}
	}
	return -1
}

// HasFailed reports whether a pull of a transfer has timed out, and should not be repeated: because it has been
// tried for long enough, or because shouldLeave returns true for its source. The node must then abort the transfer.
func (r *Receiver) HasFailed(k Kind, now time.Duration, shouldLeave func(source int) bool) bool {
	return slices.ContainsFunc(r.transfers[k].allFlights(), func(f *flight) bool {
		return f.attempts > 0 && now >= f.due && now >= f.sentAt+r.config.RetryInterval &&
			(now >= f.sentAt+patience*r.config.RetryInterval || shouldLeave(f.link.source))
	})
}

// NextWakeTime returns the time at which the next pull times out, or latest if that is earlier.
func (r *Receiver) NextWakeTime(latest time.Duration) time.Duration {
	if r.IsIdle() {
		return latest
	}
	for _, t := range r.transfers {
		for _, f := range t.allFlights() {
			if f.attempts > 0 {
				latest = min(latest, f.due)
			}
		}
	}
	return latest
}
