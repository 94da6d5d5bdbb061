package core

import (
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core/view"
)

// TestLagReportsAreThinnedOut adds the reports of two replicas for a day.
func TestLagReportsAreThinnedOut(t *testing.T) {
	const interval = 5 * time.Second
	var reports []peerReport
	var now time.Duration
	for ; now < 24*time.Hour; now += interval {
		for from := range view.IncarnationID(2) {
			reports = addReport(reports, peerReport{from: from, at: now})
		}
	}
	if len(reports) > 2*150 {
		t.Errorf("%d reports are kept", len(reports))
	}
	var previous [2]time.Duration
	for _, r := range reports {
		if gap, age := r.at-previous[r.from], now-r.at; gap > max(interval, age/lagResolution) {
			t.Fatalf("a report of age %v follows a gap of %v", age, gap)
		}
		previous[r.from] = r.at
	}
}

func TestRestoreEstimate(t *testing.T) {
	var e restoreEstimator
	now, remaining := time.Duration(0), uint64(100_000)
	for _, phase := range []struct {
		perSecond uint64
		left      time.Duration
	}{{0, 0}, {1000, 70 * time.Second}, {100, 670 * time.Second}, {0, 0}} {
		for range 30 {
			now, remaining = now+time.Second, remaining-phase.perSecond
			e.observe(now, remaining)
		}
		if got := e.left.Round(time.Second); got != phase.left {
			t.Errorf("at %d keys a second, %v are left, want %v", phase.perSecond, got, phase.left)
		}
	}
}
