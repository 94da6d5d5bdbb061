package checker_test

import (
	"os"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/checker/internal/sample"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

func liveHeap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// TestStreamOfLongHistories checks a history of each kind with a small stream. STREAM_OPERATIONS sets their length,
// and switches to the default limits.
func TestStreamOfLongHistories(t *testing.T) {
	tier.Slow(t)
	length, bytes, scale := 100_000, int64(16<<20), 16
	if text := os.Getenv("STREAM_OPERATIONS"); text != "" {
		var err error
		if length, err = strconv.Atoi(text); err != nil {
			t.Fatal(err)
		}
		bytes, scale = 256<<20, 1
	}
	for name, o := range map[string]sample.Options{
		"plain":    {},
		"timeouts": {Timeouts: sample.Percent, Sessions: 20},
		"transactions": {
			Transaction: 4, Keys: 1000 / scale, Timeouts: sample.Percent,
			Swaps: 10 * sample.Percent, Tokens: 10 * sample.Percent,
		},
		"unread":    {Transaction: 4, Keys: 20_000 / scale, Timeouts: sample.Percent},
		"large":     {Transaction: 20},
		"deletions": {Deletions: 10 * sample.Percent},
		"hot":       {Keys: 10},
		"cold":      {Keys: 100_000 / scale, Timeouts: sample.Percent},
		"reads":     {Keys: 20_000 / scale, Writes: sample.Percent},
	} {
		t.Run(name, func(t *testing.T) {
			o.Operations, o.Partition, o.Lag = length, 5000/scale, 100/min(scale, 4)
			before, most, begin := liveHeap(), int64(0), time.Now()
			s := checker.NewStream(checker.Options{Limits: checker.Limits{Bytes: bytes}})
			added := 0
			for op := range sample.Operations(o) {
				if err := s.Add(op); err != nil {
					t.Fatal(err)
				}
				if added++; op.Outcome == checker.Indeterminate && added%max(o.Transaction, 1) == 0 {
					s.EndSession(op.Session)
				}
				if added%(length/5) == 0 {
					most = max(most, liveHeap()-before)
				}
			}
			report, kept, err := s.Close()
			var words strings.Builder
			if err == nil {
				err = report.Explain(&words, kept)
			}
			if err != nil || report.Status() != checker.Holds || kept.Omitted == 0 ||
				!strings.Contains(words.String(), strconv.Itoa(length)+" operations") {
				t.Errorf("%v\n%s", err, &words)
			}
			if most > bytes*3/4 {
				t.Errorf("%d KiB are alive between two rounds, of a limit of %d", most>>10, bytes>>10)
			}
			t.Logf("%d operations in %v; %d KiB alive", length, time.Since(begin).Round(time.Millisecond), most>>10)
		})
	}
}

// TestStreamFindsOldValues makes one read return the value that its key had some operations earlier.
func TestStreamFindsOldValues(t *testing.T) {
	const length, at = 120_000, 90_000
	for _, test := range []struct {
		age   int
		exact bool
		want  checker.Status
	}{
		{1500, false, checker.Violated},   // still in the window
		{15_000, false, checker.Violated}, // still in the eviction log
		{15_000, true, checker.Violated},
		{80_000, true, checker.Undecided},
		{at, false, checker.Violated}, // the initial state
	} {
		s := checker.NewStream(checker.Options{Limits: checker.Limits{Bytes: 4 << 20}})
		s.Exact = test.exact
		line, old, planted, noticed := 0, "", 0, 0
		for op := range sample.Operations(sample.Options{Operations: length, Keys: 50, Lag: 10, Partition: 100}) {
			line++
			switch op.Line = line; {
			case op.Key != "k0":
			case op.Kind == checker.Write && line < at-test.age:
				old = op.Version
			case op.Kind == checker.Read && line > at && planted == 0:
				op.Version, planted = old, line
			}
			if s.Add(op) == nil && noticed == 0 && s.Violated() {
				noticed = line
			}
		}
		report, kept, err := s.Close()
		var words strings.Builder
		if err == nil {
			err = report.Explain(&words, kept)
		}
		if err != nil || report.Status() != test.want || !strings.Contains(words.String(), "line "+strconv.Itoa(planted)) {
			t.Errorf("%+v in line %d: %v\n%s", test, planted, err, &words)
		}
		if test.want == checker.Violated && (noticed < planted || noticed > planted+12_000) {
			t.Errorf("%+v in line %d is noticed in line %d", test, planted, noticed)
		}
	}
}
