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

	"github.com/sequitur-kv/sequitur/cmd/simulate/planted"
	"github.com/sequitur-kv/sequitur/internal/tools/checkout"
)

// side is a tree with the bugs that it has.
type side struct {
	name    string
	bugs    []planted.Bug
	builder *planted.Builder
	seconds []float64 // processor time until a bug is found
	seeds   []float64 // seeds until a bug is found
	missed  int
}

// compareWithCommit measures the processor time needed to find the bugs that this tree and another commit have in
// common. The two trees alternate, on one core.
func compareWithCommit(ctx context.Context, out io.Writer, base string, names []string) (err error) {
	dir, err := os.MkdirTemp("", "scorecard")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	return checkout.Tree(ctx, base, func(tree string) error { return compare(ctx, out, dir, tree, base, names) })
}

// compare searches for the bugs in this tree and in a checkout of another commit.
func compare(ctx context.Context, out io.Writer, dir, tree, base string, names []string) (err error) {
	here, there := &side{name: "this tree"}, &side{name: base}
	if err := here.prepare(".", filepath.Join(dir, "here")); err != nil {
		return err
	}
	if err := there.prepare(tree, filepath.Join(dir, "there")); err != nil {
		return err
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintf(w, "%s\t%s\t  CPU seconds to find a bug\n", here.name, there.name)
	for _, bug := range here.bugs {
		i := slices.IndexFunc(there.bugs, func(b planted.Bug) bool { return b.Name == bug.Name })
		if i < 0 || len(names) > 0 && !slices.Contains(names, bug.Name) {
			continue
		}
		if _, aimed := bug.Aimed(); aimed {
			continue
		}
		if _, aimed := there.bugs[i].Aimed(); aimed {
			continue
		}
		a, err := here.find(ctx, &bug)
		if err != nil {
			return err
		}
		b, err := there.find(ctx, &there.bugs[i])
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

func (s *side) prepare(root, dir string) (err error) {
	if s.bugs, _, err = planted.List(filepath.Join(root, "cmd", "simulate", "planted", "testdata")); err != nil {
		return err
	}
	s.builder, err = planted.NewBuilder(root, s.bugs, dir)
	return err
}

// find searches for a bug with one process and returns its processor time in seconds.
func (s *side) find(ctx context.Context, bug *planted.Bug) (float64, error) {
	command, err := s.builder.Simulate(ctx, bug, "sweep", "--json", "--workers", "1", "--first-failure", "--capsules", "",
		"--scenario", bug.Scenario, "--seeds", fmt.Sprintf("1..%d", maxSeeds))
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
		s.missed, s.seeds = s.missed+1, append(s.seeds, maxSeeds+1)
	} else {
		s.seeds = append(s.seeds, float64(sweep.Failures[0].Seed))
	}
	took := (command.ProcessState.UserTime() + command.ProcessState.SystemTime()).Seconds()
	s.seconds = append(s.seconds, took)
	return took, nil
}
