package core

import (
	"math"
	"slices"
)

// timeBounds is a range that contains the present time. Both ends are offsets in milliseconds from the local monotonic
// clock, so the range stays valid as time passes.
type timeBounds struct{ earliest, latest int64 }

// unbounded is the value of timeBounds.latest while no upper bound is known.
const unbounded = math.MaxInt64 / 2

func exactly(offset int64) timeBounds { return timeBounds{offset, offset} }

func (b timeBounds) isBounded() bool { return b.latest != unbounded }

func (b timeBounds) width() int64 { return b.latest - b.earliest }

// clamp returns the offset in b that is closest to the given one.
func (b timeBounds) clamp(offset int64) int64 { return min(max(offset, b.earliest), b.latest) }

// within moves both ends of b into other. If both ranges contain the present time, the result is their intersection.
func (b timeBounds) within(other timeBounds) timeBounds {
	return timeBounds{other.clamp(b.earliest), other.clamp(b.latest)}
}

// clockReadings collects the readings of some clocks. The zero value is empty.
type clockReadings struct{ earliest, latest []int64 }

func (r *clockReadings) reset() { r.earliest, r.latest = r.earliest[:0], r.latest[:0] }

func (r *clockReadings) add(reading timeBounds) {
	r.earliest = append(r.earliest, reading.earliest)
	r.latest = append(r.latest, reading.latest)
}

// majority returns the latest time that more than half of total clocks have reached, and the earliest time that more
// than half have not passed. If most clocks are right, each such group includes a right one. So does exactly half of the
// clocks, which is used if there are no more readings, unless it is a single clock. ok is false if there are fewer.
func (r *clockReadings) majority(total int) (b timeBounds, ok bool) {
	count := len(r.earliest)
	needed := total/2 + 1
	if 2*count == total && count > 1 {
		needed = count
	}
	if count < needed {
		return b, false
	}
	slices.Sort(r.earliest)
	slices.Sort(r.latest)
	return timeBounds{r.earliest[count-needed], r.latest[needed-1]}, true
}
