package invariants

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

var effortOf = flag.String("effort", "", "measure this tree, and write effort.txt anew as the figures of this `release`")

// TestWriteEffort regenerates effort.txt. It is run when making a release.
func TestWriteEffort(t *testing.T) {
	if *effortOf == "" {
		t.Skip("only with -effort")
	}
	defer debug.SetGCPercent(debug.SetGCPercent(800))
	text := "# What a release costs: a value, the seeds from which on it is judged, and the figure.\n" +
		"# Written by: go test ./internal/kvsim/invariants -run TestWriteEffort -effort RELEASE\nrelease " + *effortOf + "\n"
	for _, row := range rows {
		if row.Seeds > 0 {
			text += measured(t, scenarioNamed(row.Name).System(), 150)
		}
	}
	if err := os.WriteFile("effort.txt", []byte(text+measured(t, plainSwarm(), 1000)), 0o600); err != nil {
		t.Fatal(err)
	}
}

// measured returns the section of effort.txt for a system. A metric is checked from the number of seeds at which
// twice its value is eight standard errors away, and is omitted if that number is impractically large.
func measured(t *testing.T, system lab.System, seeds uint64) string {
	var runs []lab.Tally
	swept := lab.Sweep(context.Background(), system, lab.SweepOptions{
		First: 1, Last: seeds, Workers: runtime.GOMAXPROCS(0), Each: func(r *lab.Result) { runs = append(runs, r.Tally) },
	})
	if swept.Failed > 0 {
		t.Fatalf("%d seeds of %s failed", swept.Failed, system.Name())
	}
	text, figures := "\nscenario "+system.Name()+"\n", metricsOf(swept.Tally)
	for _, name := range slices.Sorted(maps.Keys(figures)) {
		samples := float64(sampleCountOf(swept.Tally, name))
		mean, squares, with := float64(swept.Tally.At(harness.EffortPrefix+name, 0))/samples, 0.0, 0
		for _, run := range runs {
			off := float64(run.At(harness.EffortPrefix+name, 0)) - mean*float64(sampleCountOf(run, name))
			if squares += off * off; run.At(harness.EffortPrefix+name, 0) > 0 {
				with++
			}
		}
		doubling := mean
		if strings.HasPrefix(name, timePrefix) {
			doubling = harness.LogUnit
		}
		needed := float64(seeds) * 64 * squares / (samples * samples * doubling * doubling)
		if with >= 30 && needed <= 5*float64(seeds) {
			text += fmt.Sprintf("%s %.0f %s\n", formatThreeDigits(figures[name]), max(minSeedsForEffort, math.Ceil(needed)), name)
		}
	}
	return text
}

// TestEffortHasBounds checks that every scenario of "make seeds" has baseline metrics, and that enough of them are
// checked there.
func TestEffortHasBounds(t *testing.T) {
	for _, row := range append(Rows(), Row{Name: SwarmName, Seeds: SwarmSeeds}) {
		release, bounds := baselineMetricsOf(row.Name)
		judged := slices.DeleteFunc(slices.Clone(bounds), func(b baselineMetric) bool { return b.seeds > uint64(row.Seeds) })
		if row.Seeds > 0 && (release == "" || len(judged) < 10) {
			t.Errorf("%s: %d figures of the release %q are judged in %d seeds", row.Name, len(judged), release, row.Seeds)
		}
		if at := slices.IndexFunc(bounds, func(b baselineMetric) bool { return b.value <= 0 || b.seeds == 0 || b.metric == "" }); at >= 0 {
			t.Errorf("%s: a line of effort.txt reads %+v", row.Name, bounds[at])
		}
	}
}

// TestDoubledMetricFails triples each of several metrics of a real sweep and expects a violation.
func TestDoubledMetricFails(t *testing.T) {
	tier.Slow(t)
	system := Standard().System()
	swept := lab.Sweep(t.Context(), system, lab.SweepOptions{First: 1, Last: 40, Workers: 2})
	if swept.Verdict() != lab.Holds {
		t.Fatalf("%+v", swept.Review)
	}
	for figure, more := range map[string]func(row []uint64) uint64{
		"messages per operation: Batch": func(row []uint64) uint64 { return 2 * row[0] },
		"messages per operation: Enter": func([]uint64) uint64 { return 20_000 }, // rare in the baseline
		"tries per forwarded operation": func(row []uint64) uint64 { return 2 * row[0] },
		"time of a request that waits":  func(row []uint64) uint64 { return row[1] * harness.LogUnit * 8 / 5 },
	} {
		var tally lab.Tally
		tally.Add(swept.Tally)
		tally.Count(harness.EffortPrefix+figure, more(tally[harness.EffortPrefix+figure]))
		costly := lab.SweepResult{Progress: swept.Progress, Review: lab.ReviewOf(system, 1000, tally)}
		if broken := costly.Review[2].Broken; costly.Verdict() != lab.Violated || len(broken) != 1 || !strings.HasPrefix(broken[0], figure) {
			t.Errorf("%s: %v, %q", figure, costly.Verdict(), broken)
		}
		if few := lab.ReviewOf(system, 3, tally); few.Verdict() != lab.Holds {
			t.Errorf("%s is judged by three seeds", figure)
		}
	}
}
