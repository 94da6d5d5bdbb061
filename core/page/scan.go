package page

import (
	"encoding/binary"
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// The cursor of a query for changes consists of the owner's boot id and a cursor of its store. A longer cursor belongs
// to a scan that cannot be split.
const (
	bootLength   = 8
	cursorLength = bootLength + 8
)

// scan tracks the parts that a shard has yet to send for one query. An owner lists changes slot by slot, and accepts
// the beginning of any slot as a cursor. After the first part, whose vector holds for all of them, a scan of changes can
// therefore proceed in several ranges of slots at once. Any other query has a single range.
//
// The parts of different ranges may be added in any order, since they have no keys in common. The exception is the
// dropped tombstones, which the last range lists for all slots. They are accepted only once the other ranges are
// finished, or a deletion could follow a newer write of its key. The last part of a resumed scan is even requested after
// them, since the owner may drop a tombstone before it serves the range of its key.
type scan struct {
	ranges       []*slotRange // those that are unfinished
	parts, slots int          // received and completed so far
}

// slotRange is a range of slots whose parts are requested one after the other.
type slotRange struct {
	slots  shard.Set // those that are not complete
	after  string    // the cursor of the next part
	isLast bool      // it ends with the owner's last part, and so includes deletions from all slots
	charge int       // the cost of the query in flight, or zero if there is none

	overlaps bool // other ranges were unfinished when the query was sent
	resumes  bool // the query has a vector, so its last part lists the dropped tombstones
	isHeld   bool // it has reached the keys of all slots, and continues after the other ranges
}

// first returns the first range, and begins a scan of slots if there is none.
func (s *scan) first(slots *shard.Set) *slotRange {
	if len(s.ranges) == 0 {
		*s = scan{ranges: []*slotRange{{isLast: true}}}
		if slots != nil {
			s.ranges[0].slots = *slots
		}
	}
	return s.ranges[0]
}

// cursor returns the cursor of the first range.
func (s *scan) cursor() string {
	if len(s.ranges) == 0 {
		return ""
	}
	return s.ranges[0].after
}

// inFlight returns the number of queries in flight, and their total cost.
func (s *scan) inFlight() (count, charge int) {
	for _, r := range s.ranges {
		if r.charge > 0 {
			count, charge = count+1, charge+r.charge
		}
	}
	return count, charge
}

// idleRange returns a range without a query in flight, if necessary by splitting the largest one. It returns nil if
// that has fewer than splitParts left.
func (s *scan) idleRange(splitParts int) *slotRange {
	largest, size := s.ranges[0], 0
	for _, r := range s.ranges {
		if r.charge == 0 && (!r.isHeld || len(s.ranges) == 1) {
			return r
		}
		if n := r.slots.Len(); n > size && !r.isHeld && len(r.after) == cursorLength {
			largest, size = r, n
		}
	}
	if size < 2 || size*s.parts < splitParts*max(s.slots, 1) {
		return nil
	}
	lower := largest.slots.Lowest((size + 1) / 2)
	upper := &slotRange{slots: largest.slots.Minus(&lower), isLast: largest.isLast}
	start, _ := upper.slots.First()
	upper.after = string(binary.BigEndian.AppendUint64([]byte(largest.after[:bootLength]), store.SlotCursor(start)))
	largest.slots = lower
	largest.isLast = false
	s.ranges = append(s.ranges, upper)
	return upper
}

// SameBoot reports whether two cursors of a query for changes come from the same boot of the same owner.
func SameBoot(a, b string) bool {
	return len(a) >= bootLength && len(b) >= bootLength && a[:bootLength] == b[:bootLength]
}

// appendChanges appends the entries of p for which r is responsible. If ok is false, it has appended none, and the part
// must be requested again after the other ranges.
func (r *slotRange) appendChanges(changes []wire.Entry, p *wire.ListingPart) (_ []wire.Entry, ok bool) {
	before := len(changes)
	isEarly := r.isLast && r.overlaps && r.resumes && p.Last
	for e, more := p.Next(); more; e, more = p.Next() {
		if r.isLast && !r.overlaps || r.slots.Has(shard.SlotOf(string(e.Key))) {
			changes = append(changes, e)
		} else if r.isLast {
			isEarly = true
		}
	}
	if isEarly {
		return changes[:before], false
	}
	return changes, true
}

// advance moves r to the end of its latest part, and removes r if it is finished.
func (s *scan) advance(r *slotRange, up string, last bool) {
	r.after, s.parts = up, s.parts+1
	if len(up) == cursorLength && !last {
		if slot := store.CursorSlot(binary.BigEndian.Uint64([]byte(up[bootLength:]))); slot > 0 {
			done := r.slots.UpTo(slot - 1)
			r.slots, s.slots = r.slots.Minus(&done), s.slots+done.Len()
		}
	}
	if last || !r.isLast && r.slots.IsEmpty() {
		s.slots += r.slots.Len()
		s.ranges = slices.DeleteFunc(s.ranges, func(other *slotRange) bool { return other == r })
	}
}
