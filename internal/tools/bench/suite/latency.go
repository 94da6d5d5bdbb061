package suite

import (
	"fmt"
	"slices"
	"time"
)

// latencySample is the timing of one request, whether or not it succeeded.
type latencySample struct {
	due   time.Duration // scheduled send time, from the start of the load
	took  time.Duration // latency from the scheduled send time, even if the request was sent late
	write bool
}

// latencies is a sorted list of latencies.
type latencies []time.Duration

// latenciesBetween returns the sorted latencies of the requests that were scheduled in [from, to). It selects the
// writes if write is true, and otherwise the reads.
func latenciesBetween(samples []latencySample, from, to time.Duration, write bool) (picked latencies) {
	for _, s := range samples {
		if s.write == write && s.due >= from && s.due < to {
			picked = append(picked, s.took)
		}
	}
	slices.Sort(picked)
	return picked
}

// quantile returns the latency at the given quantile, which must be below 1. It returns zero for an empty list.
func (l latencies) quantile(q float64) time.Duration {
	if len(l) == 0 {
		return 0
	}
	return l[int(q*float64(len(l)))]
}

func (l latencies) formatTableCells() string {
	if len(l) == 0 {
		return "–\t–\t–\t–\t–"
	}
	return fmt.Sprintf("%d\t%s\t%s\t%s\t%s", len(l), formatMillis(l.quantile(0.5)), formatMillis(l.quantile(0.99)), formatMillis(l.quantile(0.999)), formatMillis(l[len(l)-1]))
}

func formatMillis(d time.Duration) string {
	return fmt.Sprintf("%.2f ms", float64(d.Microseconds())/1000)
}
