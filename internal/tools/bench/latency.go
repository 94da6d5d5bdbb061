package main

import (
	"fmt"
	"slices"
	"time"
)

// sample is the timing of one request of a session, successful or not.
type sample struct {
	due   time.Duration // scheduled send time, from the start of the load
	took  time.Duration // measured from due, even if it was sent late
	write bool
}

// latencies is a sorted list of latencies.
type latencies []time.Duration

// between returns the latencies of the reads or writes that were due in [from, to).
func between(samples []sample, from, to time.Duration, write bool) (picked latencies) {
	for _, s := range samples {
		if s.write == write && s.due >= from && s.due < to {
			picked = append(picked, s.took)
		}
	}
	slices.Sort(picked)
	return picked
}

// quantile returns the latency at the given quantile, which must be below 1. It returns zero for an empty list.
func (l latencies) quantile(share float64) time.Duration {
	if len(l) == 0 {
		return 0
	}
	return l[int(share*float64(len(l)))]
}

func (l latencies) row() string {
	if len(l) == 0 {
		return "–\t–\t–\t–\t–"
	}
	return fmt.Sprintf("%d\t%s\t%s\t%s\t%s", len(l), ms(l.quantile(0.5)), ms(l.quantile(0.99)), ms(l.quantile(0.999)), ms(l[len(l)-1]))
}

func ms(d time.Duration) string { return fmt.Sprintf("%.2f ms", float64(d.Microseconds())/1000) }
