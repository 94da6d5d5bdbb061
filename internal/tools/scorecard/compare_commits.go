package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"text/tabwriter"

	"github.com/sequitur-kv/sequitur/internal/kvsim/invariants"
	"github.com/sequitur-kv/sequitur/internal/tools/checkout"
	"github.com/sequitur-kv/sequitur/internal/tools/planted"
)

// comparedTree is one of the two source trees in a comparison, with its planted bugs and the cost of finding them.
type comparedTree struct {
	name    string
	blind   uint64 // see compareWithCommit
	bugs    []planted.Bug
	builder *planted.Builder
	seconds []float64 // processor time until a bug is found
	seeds   []float64 // seeds until a bug is found
	missed  int
}

// compareWithCommit measures the processor time needed to find the bugs that this tree and another commit have in
// common. The two trees alternate, on one core. If blind is not zero, they search that many seeds of the swarm instead
// of each bug's own scenario.
func compareWithCommit(ctx context.Context, out io.Writer, baseCommit string, names []string, blind uint64) (err error) {
	dir, err := os.MkdirTemp("", "scorecard")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	return checkout.WithTree(ctx, baseCommit, func(tree string) error { return compareTrees(ctx, out, dir, tree, baseCommit, names, blind) })
}

// compareTrees searches for the bugs in this tree and in a checkout of another commit.
func compareTrees(ctx context.Context, out io.Writer, dir, baseTree, baseCommit string, names []string, blind uint64) (err error) {
	here, there := &comparedTree{name: "this tree", blind: blind}, &comparedTree{name: baseCommit, blind: blind}
	if err := here.loadBugsAndBuilder(".", filepath.Join(dir, "here")); err != nil {
		return err
	}
	if err := there.loadBugsAndBuilder(baseTree, filepath.Join(dir, "there")); err != nil {
		return err
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintf(w, "%s\t%s\t  CPU seconds to find a bug\n", here.name, there.name)
	for _, bug := range here.bugs {
		i := slices.IndexFunc(there.bugs, func(b planted.Bug) bool { return b.Name == bug.Name })
		if i < 0 || len(names) > 0 && !slices.Contains(names, bug.Name) {
			continue
		}
		if _, hasDedicatedTest := bug.DedicatedTest(); hasDedicatedTest {
			continue
		}
		if _, hasDedicatedTest := there.bugs[i].DedicatedTest(); hasDedicatedTest {
			continue
		}
		a, err := here.measureTimeToFind(ctx, &bug)
		if err != nil {
			return err
		}
		b, err := there.measureTimeToFind(ctx, &there.bugs[i])
		if err != nil {
			return err
		}
		fmt.Fprintf(w, "%.2f\t%.2f\t  %s\n", a, b, bug.Name)
	}
	fmt.Fprintf(w, "%.2f\t%.2f\t  median of %d bugs, including process startup\n", median(here.seconds), median(there.seconds), len(here.seconds))
	fmt.Fprintf(w, "%.0f\t%.0f\t  seeds, median\n", median(here.seeds), median(there.seeds))
	fmt.Fprintf(w, "%.2f\t%.2f\t  total\n", sum(here.seconds), sum(there.seconds))
	fmt.Fprintf(w, "%d\t%d\t  not found\n", here.missed, there.missed)
	return w.Flush()
}

func sum(values []float64) (all float64) {
	for _, v := range values {
		all += v
	}
	return all
}

func (s *comparedTree) loadBugsAndBuilder(root, buildDir string) (err error) {
	if s.bugs, _, err = planted.List(filepath.Join(root, "cmd", "simulate", "planted", "testdata")); err != nil {
		return err
	}
	s.builder, err = planted.NewBuilder(root, s.bugs, buildDir)
	return err
}

// measureTimeToFind searches for a bug with one process and returns its processor time in seconds.
func (s *comparedTree) measureTimeToFind(ctx context.Context, bug *planted.Bug) (float64, error) {
	scenario, limit := bug.Scenario, uint64(maxSeeds)
	if s.blind > 0 {
		scenario, limit = invariants.SwarmName, s.blind
	}
	command, err := s.builder.Simulate(ctx, bug, "sweep", "--json", "--workers", "1", "--first-failure", "--capsules", "",
		"--scenario", scenario, "--seeds", fmt.Sprintf("1..%d", limit))
	if err != nil {
		return 0, err
	}
	command.Env = append(command.Env, "GOMAXPROCS=1")
	output, _ := command.Output() // finding the bug gives a nonzero exit code
	var sweep struct{ Failures []struct{ Seed uint64 } }
	if err := json.Unmarshal(output, &sweep); err != nil {
		return 0, fmt.Errorf("%s, %s: %w", s.name, bug.Name, err)
	}
	if len(sweep.Failures) == 0 {
		s.missed, s.seeds = s.missed+1, append(s.seeds, float64(limit+1))
	} else {
		s.seeds = append(s.seeds, float64(sweep.Failures[0].Seed))
	}
	took := (command.ProcessState.UserTime() + command.ProcessState.SystemTime()).Seconds()
	s.seconds = append(s.seconds, took)
	return took, nil
}
