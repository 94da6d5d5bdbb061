package checker_test

import (
	"cmp"
	"fmt"
	"runtime"
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/checker/internal/sample"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// bySession lists one session after the other, as the files of other checkers do.
func bySession(h checker.History) checker.History {
	h.Operations = slices.Clone(h.Operations)
	slices.SortStableFunc(h.Operations, func(a, b checker.Operation) int { return cmp.Compare(a.Session, b.Session) })
	return h
}

// allocated returns the bytes that a check of a causally convergent history allocates.
func allocated(t *testing.T, h checker.History) int {
	t.Helper()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	if v, err := checker.CheckCausal(h); err != nil || !v.OK() {
		t.Fatalf("got %v %v %s, %v", v.Status, v.Rule, v.Reason, err)
	}
	runtime.ReadMemStats(&after)
	return int(after.TotalAlloc - before.TotalAlloc)
}

// TestMemoryDependsOnActiveSessions would take gigabytes if each of the 2,000 sessions had a place in each clock.
func TestMemoryDependsOnActiveSessions(t *testing.T) {
	tier.Slow(t)
	h := sample.History(sample.Options{Operations: 200_000, Sessions: 20, Timeouts: sample.Percent})
	if bytes := allocated(t, h); bytes > 40<<20 {
		t.Errorf("in the order of time: %d MiB", bytes>>20)
	}
	if bytes := allocated(t, bySession(h)); bytes > 200<<20 {
		t.Errorf("session by session: %d MiB", bytes>>20)
	}
}

// TestSessionsOfOneOperation looks like a history that lists one session after the other, but is none.
func TestSessionsOfOneOperation(t *testing.T) {
	h := sample.History(sample.Options{Operations: 50_000, Keys: 100, Replicas: 1})
	for i := range h.Operations {
		h.Operations[i].Session = i
	}
	if bytes := allocated(t, h); bytes > 20<<20 {
		t.Errorf("%d MiB", bytes>>20)
	}
}

func TestBytesOfAnOperation(t *testing.T) {
	const operations = 200_000
	if bytes := allocated(t, sample.History(sample.Options{Operations: operations})) / operations; bytes > 120 {
		t.Errorf("%d bytes an operation", bytes)
	}
}

func BenchmarkJudge(b *testing.B) {
	causal := []checker.Level{checker.CausalConvergence}
	for _, c := range []struct {
		name    string
		options sample.Options
		levels  []checker.Level
	}{
		{"10 sessions", sample.Options{Operations: 1_000_000}, causal},
		{"100 sessions", sample.Options{Operations: 1_000_000, Sessions: 100}, causal},
		{"time-outs", sample.Options{Operations: 200_000, Sessions: 20, Timeouts: sample.Percent}, causal},
		{"hot keys", sample.Options{Operations: 1_000_000, Sessions: 50, Keys: 5}, causal},
		{"transactions", sample.Options{Operations: 1_000_000, Sessions: 100, Transaction: 8}, causal},
		{"read atomic", sample.Options{Operations: 1_000_000, Transaction: 8}, []checker.Level{checker.ReadAtomic}},
		{"all levels", sample.Options{Operations: 1_000_000}, nil},
		{"all levels with time-outs", sample.Options{Operations: 200_000, Sessions: 20, Timeouts: sample.Percent}, nil},
	} {
		for _, grouped := range []bool{false, true} {
			b.Run(fmt.Sprintf("%s/grouped=%v", c.name, grouped), func(b *testing.B) {
				h := sample.History(c.options)
				if grouped {
					h = bySession(h)
				}
				b.ReportAllocs()
				for b.Loop() {
					report, err := checker.Judge(h, checker.Options{Levels: c.levels})
					if err != nil || !report.Verdicts[0].OK() {
						b.Fatal(report, err)
					}
				}
			})
		}
	}
}
