// Command mutants does mutation testing of the core. It makes one small edit at a time and checks whether it is
// detected, first by simulated runs of the swarm, then by the core's tests. CONTRIBUTING.md describes its use.
//
// A mutant drops a statement or part of a condition, negates a condition, shifts a bound by one, or swaps two values
// of the same type. One pass over the seeds without any mutant, the baseline, records which mutants each seed
// triggers: it executes their code and, for a condition, gets a different value. No other seed can change, so a mutant
// runs only on those.
//
// Run it at the module root, or use "make mutants". Exit codes: 0 all requested mutants were tried, or the time ran
// out; 2 bad usage, or the tree cannot be built.
//
// # Reading order
//
//	main.go                               flags, the sample, and the order of the steps
//	instrument.go, text_edits.go          the source code with mutants compiled in
//	mutation_operators.go, conditions.go  the kinds of mutants
//	purity.go                             which operands the baseline may evaluate speculatively
//	worker.go, baseline.go                building and running workers; the runs without a mutant
//	detect.go                             detecting a mutant by simulation and by tests
//	result_log.go, report.go              stored results and harmless.txt; the list and the report
package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/kvsim"
	"github.com/sequitur-kv/sequitur/internal/tools/planted"
)

const harmlessFile = "internal/tools/mutants/harmless.txt"

type options struct {
	below      string
	since      string
	record     string
	only       string
	conditions bool
	sample     uint64
	count      int
	seeds      uint64
	seconds    float64
	duration   time.Duration
	workers    int
	tests      bool
	again      bool
	list       bool
	report     bool
}

func main() {
	var o options
	flag.StringVar(&o.below, "in", "core", "mutate the code in this `directory` and below")
	flag.StringVar(&o.since, "since", "", "start with the lines changed since this `commit`, and report them separately")
	flag.StringVar(&o.record, "record", "found/mutants.tsv", "`file` that stores the results between runs; the baseline is stored next to it")
	flag.StringVar(&o.only, "only", "", "select only the mutants whose name or file name contains this `text`")
	flag.BoolVar(&o.conditions, "conditions", false, "select only the mutants that change a condition")
	flag.Uint64Var(&o.sample, "sample", 0, "`number` that determines the random order of the mutants")
	flag.IntVar(&o.count, "count", 0, "select only the first `N` mutants that are not listed as harmless; 0 means all")
	flag.Uint64Var(&o.seeds, "seeds", 3000, "use the seeds 1 to `N` of the swarm")
	flag.Float64Var(&o.seconds, "seconds", 5, "CPU time for the simulated runs of each mutant")
	flag.DurationVar(&o.duration, "for", 10*time.Minute, "time limit, not counting the builds and the baseline")
	flag.IntVar(&o.workers, "workers", runtime.GOMAXPROCS(0), "number of simulations to run in parallel")
	flag.BoolVar(&o.tests, "tests", true, "run the core's tests on the mutants that simulation misses")
	flag.BoolVar(&o.again, "again", false, "retry the mutants that simulation has not detected")
	flag.BoolVar(&o.list, "list", false, "print the selected mutants in order, without testing or results")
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
	if o.workers < 1 || o.seeds < 1 || o.seconds <= 0 {
		return fmt.Errorf("mutants: -workers, -seeds and -seconds must be positive, got %d, %d and %g", o.workers, o.seeds, o.seconds)
	}
	root, err := filepath.Abs(".")
	if err != nil {
		return err
	}
	tree, err := loadTree(ctx, root, o.below)
	if err != nil {
		return err
	}
	recent := make(planted.LineRanges)
	if o.since != "" {
		if recent, err = planted.ChangedSince(ctx, o.since, o.below); err != nil {
			return err
		}
	}
	harmless, err := readHarmlessMutants(filepath.Join(root, harmlessFile))
	if err != nil {
		return err
	}
	all, _ := tree.instrumentForBaseline()
	selected := selectMutants(all, recent, harmless, o)
	if len(selected) == 0 {
		return fmt.Errorf("mutants: none of the %d mutants in %s is selected", len(all), o.below)
	}
	if o.list {
		printList(os.Stdout, selected)
		return nil
	}
	log, err := openResultLog(o.record)
	if err != nil {
		return err
	}
	defer func() { _ = log.file.Close() }()
	if !o.report {
		err := testMutants(ctx, tree, selected, log, o)
		if err != nil && ctx.Err() == nil { // after Ctrl-C, report the results so far
			return err
		}
	}
	printReport(os.Stdout, selected, recent, log.outcomes)
	return nil
}

// selectMutants returns the mutants in the order in which to test them: those in recently changed lines come first.
// Within each group, the order depends only on o.sample and the mutants' names, so any prefix is a fair sample, and an
// edit of other code does not reorder it. Harmless mutants are marked, and do not count toward o.count.
func selectMutants(all []mutant, recent planted.LineRanges, harmless harmlessMutants, o options) []mutant {
	selected := slices.DeleteFunc(slices.Clone(all), func(m mutant) bool {
		matches := strings.Contains(m.file, o.only) || strings.Contains(m.name, o.only)
		return !matches || o.conditions && m.original == ""
	})
	keys := make(map[int][]byte)
	for _, m := range selected {
		group := byte(1)
		if recent.Has(m.file, m.line) {
			group = 0
		}
		hash := sha256.Sum256(fmt.Appendf(nil, "%d %s", o.sample, m.name))
		keys[m.number] = append([]byte{group}, hash[:]...)
	}
	slices.SortFunc(selected, func(a, b mutant) int { return bytes.Compare(keys[a.number], keys[b.number]) })
	counted := 0
	for i := range selected {
		selected[i].harmless = harmless.reason(selected[i].name)
		if selected[i].harmless != "" {
			continue
		}
		counted++
		if counted == o.count {
			return selected[:i+1]
		}
	}
	return selected
}

// testMutants tries the selected mutants that have no stored result, until the time is up.
func testMutants(ctx context.Context, tree *sourceTree, selected []mutant, log *resultLog, o options) error {
	dir, err := os.MkdirTemp("", "mutants")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	search, err := prepareSearch(ctx, tree, dir, o)
	if err != nil {
		return err
	}
	b, err := newBuilder(tree.root, dir, tree.instrumentForSearch(selected))
	if err != nil {
		return err
	}
	program, err := b.build(ctx, searchPackage)
	if err != nil {
		return err
	}

	end := time.Now().Add(o.duration)
	open := slices.DeleteFunc(slices.Clone(selected), func(m mutant) bool {
		result, isTested := log.outcomes[m.name]
		isRetried := o.again && result.by != byRuns
		return m.harmless != "" || isTested && !isRetried
	})
	err = forEach(ctx, program, o.workers, open, func(run runFunc, m mutant) error {
		if time.Now().After(end) {
			return nil // an error would cancel the searches in progress
		}
		result, err := search.detect(run, m.number)
		if err != nil {
			return err
		}
		return storeResult(log, m, result)
	})
	if err != nil || !o.tests {
		return err
	}
	return runTestsOnSurvivors(ctx, b, tree.suites, selected, log, end)
}

// prepareSearch builds the program for the baseline in dir, and records or loads the baseline.
func prepareSearch(ctx context.Context, tree *sourceTree, dir string, o options) (*swarmSearch, error) {
	all, texts := tree.instrumentForBaseline()
	b, err := newBuilder(tree.root, dir, texts)
	if err != nil {
		return nil, err
	}
	program, err := b.build(ctx, searchPackage)
	if err != nil {
		return nil, err
	}
	baseline, err := recordBaseline(ctx, program, len(all), o)
	return &swarmSearch{swarm: kvsim.Swarm(), baseline: baseline, seconds: o.seconds}, err
}

// runTestsOnSurvivors runs the core's tests, which are slower than simulation, on the mutants that it has missed.
func runTestsOnSurvivors(ctx context.Context, b *builder, suites []testSuite, selected []mutant, log *resultLog, end time.Time) error {
	for _, m := range selected {
		before, isSimulated := log.outcomes[m.name]
		if m.harmless != "" || !isSimulated || before.by != "" {
			continue
		}
		if time.Now().After(end) {
			return nil
		}
		result, err := detectByTests(ctx, b, suites, m)
		if err != nil {
			return err
		}
		result.how = cmp.Or(result.how, before.how)
		if err := storeResult(log, m, result); err != nil {
			return err
		}
	}
	return nil
}

// storeResult adds a result to the log, and prints a line of progress.
func storeResult(log *resultLog, m mutant, result detectionResult) error {
	fmt.Fprintf(os.Stderr, "%-6s %5.1f s  %s  (%s)\n", cmp.Or(result.by, "missed"), result.seconds, m.name, result.how)
	return log.add(m, result)
}
