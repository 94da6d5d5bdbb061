//go:build !js && !wasip1

package suite

import (
	"context"
	"errors"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

func TestMain(m *testing.M) {
	if len(os.Args) == 3 && os.Args[1] == ceilingCommand {
		exit(runTrivialHTTPServer(os.Args[2]))
	}
	os.Exit(m.Run())
}

// tiny returns options that are just enough to show that a row works.
func tiny(t *testing.T) options {
	return options{ctx: t.Context(), scratch: t.TempDir(), rounds: 1, roundTime: 5 * time.Millisecond, keys: 20, scale: 0.001}
}

// TestRows checks that each row for the store produces a result from real processes.
func TestRows(t *testing.T) {
	tier.Long(t)
	o := tiny(t)
	o.rows = []string{"get", "put", "forwarded", "durable", "conditional", "counter", "add", "add-no-id", "transfer", "watch", "watch-start", "memory"}
	checkRows(t, o)
}

// TestOtherRows does the same for the simulator, for programs, for many shards, and for Redis if it is installed. The
// module peers tests the rows of etcd.
func TestOtherRows(t *testing.T) {
	tier.Full(t)
	o := tiny(t)
	o.rivals = true
	o.rows = []string{"get", "put", "durable", "add", "add-no-id", "watch", "shards", "memory", "simulator", "programs"}
	checkRows(t, o)
}

// TestStateTransferRows does the same for the rows about state transfer.
func TestStateTransferRows(t *testing.T) {
	tier.Full(t)
	o := tiny(t)
	o.rows = []string{"replace", "return", "restore", "catch-up-memory", "steps", "expiry"}
	checkRows(t, o)
}

// TestColdValueRows does the same for the rows about cold values that need no Docker.
func TestColdValueRows(t *testing.T) {
	tier.Full(t)
	o := tiny(t)
	o.rows = []string{"hot-get", "fitting-put", "cold", "capacity-16k", "capacity-1k", "peak-memory"}
	checkRows(t, o)
}

func checkRows(t *testing.T, o options) {
	t.Helper()
	var out strings.Builder
	if err := runBenchmark(o, printTable, &out); err != nil {
		t.Fatalf("%v\n%s", err, &out)
	}
	rows, _ := selectBenchmarkRows(o.rows)
	for _, r := range rows {
		for _, l := range r.lines {
			if !regexp.MustCompile(`(?m)^\|[^|]*\| ` + regexp.QuoteMeta(l.label) + ` \| -?\d`).MatchString(out.String()) {
				t.Errorf("no figure of %q in\n%s", l.label, &out)
			}
		}
	}
}

// fixedRow returns a row whose systems report the given values, one per round after the warm-up. A system fails when
// it runs out of values.
func fixedRow(l reportedMetric, figures map[systemColumn][]float64) benchmarkRow {
	r := benchmarkRow{name: l.label, lines: []reportedMetric{l}}
	for col := range figures {
		r.columns = append(r.columns, col)
	}
	r.setup = func(e *systemUnderTest) (roundFunc, error) {
		left := append([]float64{-1}, figures[e.column]...)
		return func(time.Duration) (roundResult, error) {
			if len(left) == 0 {
				return roundResult{}, errors.New("it broke")
			}
			out := roundResult{values: left[:1]}
			left = left[1:]
			return out, nil
		}, nil
	}
	return r
}

func TestMarkdown(t *testing.T) {
	t.Setenv("PATH", t.TempDir()) // without Redis
	o := tiny(t)
	o.rounds, o.base, o.rivals, o.peers = 3, "0.1.0", true, &Peers{EtcdVersion: "3.0.0"}
	type turns = map[systemColumn][]float64
	var out strings.Builder
	err := (&comparisonTable{options: o, progress: io.Discard}).measureAndPrint([]benchmarkRow{
		fixedRow(gain("faster"), turns{colCeiling: {2, 1, 4}, colTree: {18000, 9900, 32400}, colBase: {10000, 5000, 20000}, colRedis: nil}),
		fixedRow(gain("slower"), turns{colTree: {200, 210, 220}, colBase: {300, 300, 300}, colEtcd: {100, 100, 100}}),
		fixedRow(gain("close"), turns{colTree: {290, 290, 290}, colBase: {300, 300, 300}}),
		fixedRow(gain("noisy"), turns{colTree: {200, 200, 320}, colBase: {300, 300, 300}}),
		fixedRow(cost("sooner"), turns{colTree: {3, 3, 3}, colBase: {6, 6, 6}}),
		fixedRow(cost("later"), turns{colTree: {9, 9, 9}, colBase: {6, 6, 6}}),
		fixedRow(gain("alone"), turns{colTree: {5, 5, 5}, colEtcd: {1}}),
		fixedRow(gain("broken"), turns{colTree: {5, 5}, colBase: {5, 5, 5}}),
	}, &out)
	want := `| row | measurement | Sequitur | 0.1.0 | ratio | etcd 3.0.0 | ` + strings.TrimSpace("Redis "+redisVersion()) + ` |
|---|---|---:|---:|---:|---:|---:|
| faster | faster | 18,000 | 10,000 | 1.80 ±0.18 | | not installed |
| slower | slower | 210 | 300 | 0.70 ±0.03, worse | 100 | |
| close | close | 290 | 300 | 0.97 ±0.00 | | |
| noisy | noisy | 200 | 300 | 0.67 ±0.20 | | |
| sooner | sooner | 3.00 | 6.00 | 0.50 ±0.00 | | |
| later | later | 9.00 | 6.00 | 1.50 ±0.00, worse | | |
| alone | alone | 5.00 | | | failed | |
| broken | broken | failed | 5.00 | | | |

`
	if got := strings.ReplaceAll(out.String(), "`", ""); !strings.HasPrefix(got, want) || !strings.Contains(got, "apt-get install redis-server") {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if err == nil || err.Error() != "alone, etcd 3.0.0: it broke\nbroken, Sequitur: it broke" {
		t.Errorf("the error is %v", err)
	}
}

func TestChooseRows(t *testing.T) {
	if rows, err := selectBenchmarkRows([]string{"watch", "get"}); err != nil || len(rows) != 2 || rows[0].name != "get" || rows[1].name != "watch" {
		t.Errorf("%d rows, %v", len(rows), err)
	}
	if _, err := selectBenchmarkRows([]string{"get", "gte"}); err == nil || !strings.Contains(err.Error(), `"gte"; the rows are get, put,`) {
		t.Errorf("the error is %v", err)
	}
}

// TestInterrupt cancels the context during a round that would take an hour.
func TestInterrupt(t *testing.T) {
	temporary := t.TempDir()
	t.Setenv("TMPDIR", temporary)
	o := tiny(t)
	var interrupt context.CancelFunc
	o.ctx, interrupt = context.WithCancel(o.ctx)
	defer interrupt()
	o.kvnode = "unused"
	var started *systemUnderTest
	r := benchmarkRow{name: "endless", columns: []systemColumn{colCeiling}, setup: func(e *systemUnderTest) (roundFunc, error) {
		started = e
		next, err := throughputBench{connections: 2}.setup(e)
		return func(time.Duration) (roundResult, error) {
			time.AfterFunc(time.Millisecond, interrupt)
			return next(time.Hour)
		}, err
	}}
	err := runBenchmark(o, func(o options, w io.Writer) error {
		return (&comparisonTable{options: o, progress: w}).measureAndPrint([]benchmarkRow{r}, w)
	}, io.Discard)
	if err == nil || err.Error() != "interrupted" {
		t.Errorf("the error is %v", err)
	}
	if len(started.processes) != 1 || !started.processes[0].HasExited() {
		t.Error("the server has not ended")
	}
	if left, _ := os.ReadDir(temporary); slices.ContainsFunc(left, os.DirEntry.IsDir) {
		t.Errorf("left behind: %v", left)
	}
}

// TestInterruptBeforeStart checks the cleanup of rows whose processes could not be started.
func TestInterruptBeforeStart(t *testing.T) {
	o := tiny(t)
	var interrupt context.CancelFunc
	o.ctx, interrupt = context.WithCancel(o.ctx)
	interrupt()
	if err := (&comparisonTable{options: o, progress: io.Discard}).measureAndPrint(allBenchmarkRows(), io.Discard); !errors.Is(err, context.Canceled) {
		t.Errorf("the error is %v", err)
	}
}
