package timetext

import (
	"fmt"
	"slices"
	"strconv"
)

const (
	second = 1_000_000_000
	day    = 24 * 60 * 60 * second

	// minUnixTime is the threshold, about three years, beyond which a time is treated as a Unix timestamp rather than
	// as the time since the start of a run. No run is that long.
	minUnixTime = 100_000_000 * second
)

// Scale formats a group of times that are shown together.
type Scale struct {
	// Counts is true if the times are too small to be clock readings, and are treated as sequence numbers of events.
	Counts bool

	decimals int
	unit     int64 // of the last decimal
	firstDay int64 // of the dates
}

// NewScale returns a scale with enough decimals to distinguish the given times, and at least three. The times are in
// nanoseconds, and come from a history with the given number of operations.
func NewScale(operations int, times ...int64) Scale {
	times = slices.Compact(slices.Sorted(slices.Values(times)))
	s := Scale{Counts: true, decimals: 3, unit: second / 1000}
	for i, t := range times {
		s.Counts = s.Counts && 0 <= t && t < max(1000, 4*int64(operations))
		for i > 0 && times[i-1]/s.unit == t/s.unit {
			s.decimals, s.unit = s.decimals+1, s.unit/10
		}
		if t >= minUnixTime && s.firstDay == 0 {
			s.firstDay = t / day
		}
	}
	return s
}

// Format formats one of the scale's times: as seconds, as a time of day, or as a plain event number.
func (s Scale) Format(ns int64) string {
	if s.Counts {
		return strconv.FormatInt(ns, 10)
	}
	whole, fraction := ns/second, ns%second/s.unit
	switch {
	case ns < 0:
		return fmt.Sprintf("-%d.%0*d s", -whole, s.decimals, -fraction)
	case ns < minUnixTime:
		return fmt.Sprintf("%d.%0*d s", whole, s.decimals, fraction)
	}
	text := fmt.Sprintf("%02d:%02d:%02d.%0*d UTC", whole/3600%24, whole/60%60, whole%60, s.decimals, fraction)
	if later := ns/day - s.firstDay; later > 0 {
		text += fmt.Sprintf(" on day %d", later+1)
	}
	return text
}
