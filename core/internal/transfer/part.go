package transfer

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Receive handles a part that source has sent in the current epoch. isRetired reports whether a replica id has retired.
// The node must call Pulls afterwards.
func (r *Receiver) Receive(now time.Duration, source int, s *wire.State, isRetired func(causal.ReplicaID) bool) (result Result) {
	t, f := r.find(s.Transfer)
	if f == nil || f.link.source != source || f.cursor != s.Asked || f.attempts == 0 || !s.First && s.Boot != f.boot {
		return Result{} // late or duplicate
	}
	if !s.First && f.staged == nil {
		return Result{Malformed: true} // it continues no earlier part
	}
	covered, end := s.To.Slots(), store.CursorSlot(s.Cursor)
	if s.First && (!covered.Contains(&f.slots) || !s.Last && (end >= shard.Slots || !f.slots.Has(end))) {
		return Result{Malformed: true} // omitted slots must not count as transferred
	}
	bytes := store.TransferSize(s.Versions)
	r.count(now, t, f, s, bytes)
	switch {
	case s.First && !f.extended:
		return r.receiveFirst(t, f, s, bytes)
	case s.First && s.Boot != f.boot: // the source has restarted, so its parts do not fit together
		t.todo = t.todo.Union(&f.slots)
		t.remove(f)
		return Result{}
	case s.First:
		f.staged.ExtendTarget(s.To.RestrictToSlots(&f.slots))
	}
	f.add(s.Versions, t.Want)
	switch f.cursor = s.Cursor; {
	case s.Last && !s.First && f.staged.HasVersionsBeyondTarget(isRetired):
		r.extend(f)
		result.Extended = true
	case s.Last:
		t.remove(f)
		result.Range = r.complete(t, f)
	}
	return result
}

func (r *Receiver) find(id uint64) (*transfer, *flight) {
	for _, t := range r.transfers {
		for _, f := range t.allFlights() {
			if f.id == id {
				return t, f
			}
		}
	}
	return nil, nil
}

// count updates the window and the statistics of t with the part s, which has the given size.
func (r *Receiver) count(now time.Duration, t *transfer, f *flight, s *wire.State, bytes int) {
	if f.attempts == 1 {
		used := min(f.charge, max(bytes, f.size/partsPerWindow)) // bytes that were only expected do not test the link
		f.link.Remove(f.charge - used)
		isNew := f.link.BaseRoundTrip() == 0
		opposite := min(f.link.served-f.served, uint64(r.config.largestWindow()))
		f.link.acknowledge(used, now-f.sentAt, int(opposite))
		if isNew {
			r.inheritWindow(f.link, now)
		}
	} else { // it is unknown which attempt has got the response
		f.link.Remove(f.charge)
	}
	f.link.lastWait = now - f.sentAt
	f.attempts, f.charge = 0, 0
	if t.ForReshard && !t.density.isKnown() {
		r.toCopy = r.copied + s.Keys
	}
	t.fills[f.stage()].record(f.size, bytes)
	t.bytes += uint64(bytes)
}

// receiveFirst handles the first part for the slots of f. All its versions are from the moment of its vector. If it is
// not the last, f continues with the slot in which it ends, and the later slots are left to other pulls.
func (r *Receiver) receiveFirst(t *transfer, f *flight, s *wire.State, bytes int) (result Result) {
	done, versions := f.slots, s.Versions
	if s.Last {
		t.density.recordComplete(done.Len(), bytes, f.size)
		t.remove(f)
	} else {
		var open shard.Set
		end := store.CursorSlot(s.Cursor)
		open.Add(end)
		reached := f.slots.UpTo(end)
		rest := f.slots.Minus(&reached)
		done, t.todo, result.Split = reached.Minus(&open), t.todo.Union(&rest), !rest.IsEmpty()
		t.density.recordFull(done.Len(), f.size)
		cut := len(versions)
		for cut > 0 && shard.SlotOf(versions[cut-1].Key) == end {
			cut--
		}
		if cut == len(versions) && !done.IsEmpty() { // a fresh vector is less likely to be overtaken
			t.todo = t.todo.Union(&open)
			t.remove(f)
		} else {
			f.begin(open, s, versions[cut:], t.Want)
		}
		versions = versions[:cut]
		r.makeWay(t)
	}
	if !done.IsEmpty() {
		finished := flight{link: f.link}
		finished.begin(done, s, versions, t.Want)
		result.Range = r.complete(t, &finished)
	}
	return result
}

// makeWay turns a repair that needs several parts into the backlog, unless there is one. The writes that reach the
// source meanwhile can then be fetched by another repair.
func (r *Receiver) makeWay(t *transfer) {
	if t.Kind == Repair && r.transfers[Backlog] == nil {
		t.Kind, r.transfers[Repair], r.transfers[Backlog] = Backlog, nil, t
	}
}

// begin restricts f to slots, and stages their versions from the first part s.
func (f *flight) begin(slots shard.Set, s *wire.State, versions []store.Version, want causal.Dot) {
	f.slots, f.boot, f.cursor, f.whole, f.hasWant = slots, s.Boot, s.Cursor, s.Whole.Intersect(&slots), false
	f.staged = store.NewStagedTransfer(s.To.RestrictToSlots(&slots))
	f.add(versions, want)
}

func (f *flight) add(versions []store.Version, want causal.Dot) {
	f.staged.Add(versions)
	f.hasWant = f.hasWant || slices.ContainsFunc(versions, func(v store.Version) bool { return v.Dot == want })
}

// extend prolongs the transfer of a slot to which the source has received more writes, until its vector covers all its
// versions. Installing it earlier would expose versions that the applied vector does not cover. If their authors then
// lost their data, these writes would be neither counted in the authors' last sequence numbers nor sent to other
// replicas.
func (r *Receiver) extend(f *flight) {
	r.lastID++
	f.id, f.extended, f.cursor, f.base = r.lastID, true, 0, f.staged.TargetCoverage().MinVector(&f.slots)
}

func (t *transfer) remove(f *flight) {
	t.flights = slices.DeleteFunc(t.flights, func(other *flight) bool { return other == f })
}

// complete returns the range that f has staged, and ends the transfer if it was the last one.
func (r *Receiver) complete(t *transfer, f *flight) *Range {
	done := &Range{Request: t.Request, Staged: f.staged, Whole: f.whole, HasWant: f.hasWant}
	done.Source, done.Slots = f.link.source, f.slots
	t.done += f.slots.Len()
	if t.ForReshard {
		r.copied += uint64(f.staged.Len())
	}
	if len(t.flights) == 0 && t.todo.IsEmpty() {
		r.transfers[t.Kind], r.aborted[t.Kind], done.IsLast = nil, aborted{}, true
		if t.ForReshard {
			r.toCopy = r.copied // keys may have been deleted meanwhile
		}
	}
	return done
}
