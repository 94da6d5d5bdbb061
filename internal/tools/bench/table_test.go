//go:build !js && !wasip1

package main

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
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
	if testing.Short() {
		t.Skip("it starts a cluster for each row")
	}
	o := tiny(t)
	o.rows = []string{"get", "put", "forwarded", "durable", "conditional", "counter", "add", "add-no-id", "transfer", "watch", "memory"}
	checkRows(t, o)
}

// TestOtherRows does the same for the simulator, for programs, and for etcd and Redis if they are installed.
func TestOtherRows(t *testing.T) {
	if testing.Short() {
		t.Skip("make test-all runs it")
	}
	o := tiny(t)
	o.rivals = true
	o.rows = []string{"get", "put", "durable", "conditional", "counter", "add", "add-no-id", "watch", "memory", "simulator", "programs"}
	checkRows(t, o)
}

// TestStateTransferRows does the same for the rows about state transfer.
func TestStateTransferRows(t *testing.T) {
	if testing.Short() {
		t.Skip("make test-all runs it")
	}
	o := tiny(t)
	o.rivals = true
	o.rows = []string{"replace", "return", "restore", "catch-up-memory", "steps", "expiry"}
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
			if !regexp.MustCompile(`(?m)^\| ` + regexp.QuoteMeta(l.label) + ` \| -?\d`).MatchString(out.String()) {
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
	path := t.TempDir() // will contain etcd, but not Redis
	if err := os.WriteFile(filepath.Join(path, "etcd"), nil, 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", path)
	o := tiny(t)
	o.rounds, o.base, o.rivals = 3, "0.1.0", true
	type turns = map[systemColumn][]float64
	var out strings.Builder
	err := (&comparisonTable{options: o, progress: io.Discard}).measureAndPrint([]benchmarkRow{
		fixedRow(reportedMetric{"share", "/s", performanceGoal{bound: 0.9, relativeTo: colCeiling}},
			turns{colCeiling: {20000, 10000, 40000}, colTree: {18000, 9900, 32400}, colBase: {10000, 5000, 20000}, colRedis: nil}),
		fixedRow(reportedMetric{"times", "/s", performanceGoal{bound: 3, relativeTo: colEtcd}}, turns{colTree: {290, 290, 290}, colBase: {300, 300, 300}, colEtcd: {100, 100, 100}}),
		fixedRow(reportedMetric{"delay", " ms", performanceGoal{bound: 1, atMost: true}}, turns{colTree: {0.5, 1, 1.5}, colBase: {6, 6, 6}}),
		fixedRow(reportedMetric{"late", " ms", performanceGoal{bound: 1, atMost: true}}, turns{colTree: {7, 7, 7}, colBase: {6, 6, 6}}),
		fixedRow(reportedMetric{"starved", "", performanceGoal{everyRound: true}}, turns{colTree: {0.5, 0, 0.5}}),
		fixedRow(reportedMetric{"free", "/s", performanceGoal{}}, turns{colTree: {5, 5, 5}}),
		fixedRow(reportedMetric{"alone", "/s", performanceGoal{bound: 3, relativeTo: colEtcd}}, turns{colTree: {5, 5, 5}, colEtcd: {1}}),
		fixedRow(reportedMetric{"broken", "/s", performanceGoal{bound: 1}}, turns{colTree: {5, 5}, colBase: {5, 5, 5}}),
	}, &out)
	const want = `| workload | this tree | 0.1.0 | etcd | Redis | goal | result |
|---|---|---|---|---|---|---|
| share | 0.90 ±10 % (18,000/s) | 0.50 ±0 % (10,000/s) | – | not installed | ≥ 0.90 of the ceiling | met |
| times | 290/s ±0 % | 300/s ±0 % | 100/s ±0 % | – | ≥ 3 × etcd | missed: 2.90 ×; worse than 0.1.0 |
| delay | 1.00 ms ±50 % | 6.00 ms ±0 % | – | – | ≤ 1 ms | met |
| late | 7.00 ms ±0 % | 6.00 ms ±0 % | – | – | ≤ 1 ms | missed; worse than 0.1.0 |
| starved | 0.50 ±50 % | – | – | – | > 0 in each round | missed |
| free | 5.00/s ±0 % | – | – | – | – | – |
| alone | 5.00/s ±0 % | – | failed | – | ≥ 3 × etcd | unknown without etcd |
| broken | failed | 5.00/s ±0 % | – | – | ≥ 1/s | not measured |

`
	if !strings.HasPrefix(out.String(), want) || !strings.Contains(out.String(), "`apt-get install redis-server`") {
		t.Errorf("got\n%s\nwant\n%s", &out, want)
	}
	if err == nil || err.Error() != "alone, etcd: it broke\nbroken, this tree: it broke" {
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
	if len(started.processes) != 1 || started.processes[0].ProcessState == nil {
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
