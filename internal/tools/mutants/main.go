// Package mutants does mutation testing of the core. It makes one small edit at a time and checks whether it is
// detected, first by simulated runs of all scenarios, then by the core's tests.
//
// A mutant drops a statement or part of a condition, negates a condition, shifts a bound by one, or swaps two values
// of the same type. Surviving mutants are listed. Each is either a gap in the simulator, or an equivalent mutant that
// should be explained in harmless.txt.
//
// Results are saved in a file, so that the next run continues with the remaining mutants. Lines changed since a given
// commit come first.
package mutants

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"hash/fnv"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/tools/planted"
)

const harmlessFile = "internal/tools/mutants/harmless.txt"

type options struct {
	below    string
	since    string
	record   string
	only     string
	duration time.Duration
	count    int
	seconds  float64
	again    bool
	report   bool
}

// Main runs the command cmd/simulate/planted/mutants.
func Main() {
	var o options
	flag.StringVar(&o.below, "in", "core", "mutate the code in this `directory` and below")
	flag.StringVar(&o.since, "since", "", "start with the lines changed since this `commit`, and report them separately")
	flag.StringVar(&o.record, "record", "found/mutants.tsv", "`file` that stores the results between runs")
	flag.StringVar(&o.only, "only", "", "test only the mutants whose names contain this `text`")
	flag.DurationVar(&o.duration, "for", 10*time.Minute, "time limit")
	flag.IntVar(&o.count, "count", 0, "test only the first `N` mutants; 0 means all")
	flag.Float64Var(&o.seconds, "seconds", 5, "CPU time for the simulated runs of each mutant")
	flag.BoolVar(&o.again, "again", false, "retry the mutants that simulation has not detected")
	flag.BoolVar(&o.report, "report", false, "print the stored results without testing")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx, o); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
}

func run(ctx context.Context, o options) error {
	root, err := filepath.Abs(".")
	if err != nil {
		return err
	}
	changed, err := instrumentTree(ctx, root, o.below)
	if err != nil {
		return err
	}
	recent := make(planted.LineRanges)
	if o.since != "" {
		if recent, err = planted.ChangedSince(ctx, o.since, o.below); err != nil {
			return err
		}
	}
	explained, err := readHarmlessMutants(filepath.Join(root, harmlessFile))
	if err != nil {
		return err
	}
	known, err := openResultLog(o.record)
	if err != nil {
		return err
	}
	defer func() { _ = known.file.Close() }()
	if !o.report {
		if err := testMutants(ctx, root, changed, prioritizeMutants(changed.mutants, recent, explained, o.only), known, o); err != nil {
			return err
		}
	}
	printReport(os.Stdout, changed.mutants, recent, known.outcomes, explained)
	return nil
}

// prioritizeMutants returns the mutants in the order in which to test them: those in recently changed lines come first.
// Within each group, the order is a deterministic shuffle, so that any prefix is a fair sample. Mutants that are listed
// as harmless are omitted.
func prioritizeMutants(mutants []mutant, recent planted.LineRanges, harmlessList harmlessMutants, only string) []mutant {
	mutants = slices.DeleteFunc(slices.Clone(mutants), func(m mutant) bool {
		return !strings.Contains(m.name, only) || harmlessList.contains(m.name)
	})
	key := func(m mutant) uint64 {
		h := fnv.New64a()
		_, _ = h.Write([]byte(m.name))
		return h.Sum64()
	}
	slices.SortFunc(mutants, func(a, b mutant) int {
		if recent.Has(a.file, a.line) != recent.Has(b.file, b.line) {
			if recent.Has(a.file, a.line) {
				return -1
			}
			return 1
		}
		return cmp.Compare(key(a), key(b))
	})
	return mutants
}

// testMutants tries the mutants that have no recorded outcome, until the time runs out.
func testMutants(ctx context.Context, root string, c *mutatedTree, mutants []mutant, known *resultLog, o options) error {
	dir, err := os.MkdirTemp("", "mutants")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	h := &mutantDetector{root: root, dir: dir, mutants: len(c.mutants), seconds: o.seconds, suites: c.suites}
	if h.overlay, err = planted.WriteOverlay(c.files, dir); err != nil {
		return err
	}
	if err := h.buildBinary(ctx, searchPackage); err != nil {
		return err
	}
	defer func() { _ = h.stopSearchProcess() }()
	if o.count > 0 && o.count < len(mutants) {
		mutants = mutants[:o.count]
	}
	end := time.Now().Add(o.duration)
	// Simulation is fast, so tests run only for the mutants that it misses.
	for _, step := range []struct {
		with func(context.Context, mutant) (detectionResult, error)
		open func(f detectionResult, known bool) bool
	}{
		{h.detectBySimulation, func(f detectionResult, known bool) bool { return !known || o.again && f.by != byRuns }},
		{h.detectByTests, func(f detectionResult, _ bool) bool { return f.by == "" }},
	} {
		for _, m := range mutants {
			before, ok := known.outcomes[m.name]
			if !step.open(before, ok) {
				continue
			}
			if time.Now().After(end) {
				return nil
			}
			f, err := step.with(ctx, m)
			if ctx.Err() != nil {
				return nil
			}
			if err != nil {
				return err
			}
			f.how = cmp.Or(f.how, before.how)
			fmt.Fprintf(os.Stderr, "%-6s  %s:%d  %s\n", cmp.Or(f.by, "open"), m.file, m.line, m.name[len(m.file)+1:])
			if err := known.add(m, f); err != nil {
				return err
			}
		}
	}
	return nil
}
