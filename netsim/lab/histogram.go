package lab

import (
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Histogram is a histogram of durations with a precision of two significant digits. The zero value is empty.
type Histogram struct {
	counts  map[netsim.Time]uint64
	total   uint64
	Longest netsim.Time
	Seed    uint64 // the lowest seed with the longest duration
}

func (s *Histogram) add(t netsim.Time, seed uint64) {
	if s.counts == nil {
		s.counts = make(map[netsim.Time]uint64)
	}
	if t > s.Longest || t == s.Longest && seed < s.Seed {
		s.Longest, s.Seed = t, seed
	}
	unit := netsim.Time(1)
	for t/unit >= 100 {
		unit *= 10
	}
	s.counts[(t+unit-1)/unit*unit]++
	s.total++
}

// Percentile returns the duration that the given percentage of the samples does not exceed.
func (s *Histogram) Percentile(percent uint64) netsim.Time {
	lengths := make([]netsim.Time, 0, len(s.counts))
	for t := range s.counts {
		lengths = append(lengths, t)
	}
	slices.Sort(lengths)
	seen := uint64(0)
	for _, t := range lengths {
		if seen += s.counts[t]; seen*100 >= s.total*percent {
			return min(t, s.Longest)
		}
	}
	return 0
}
