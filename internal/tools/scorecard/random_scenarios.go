package main

import (
	"context"
	"fmt"
	"io"
	"text/tabwriter"

	"github.com/sequitur-kv/sequitur/internal/kvsim/invariants"
	"github.com/sequitur-kv/sequitur/internal/tools/planted"
)

// searchWithRandomScenarios searches for each bug with randomly composed scenarios (the swarm). It ignores the
// scenario, script or test that the bug's file names.
func searchWithRandomScenarios(ctx context.Context, out io.Writer, builder *planted.Builder, bugs []planted.Bug, seedLimit uint64, dir string) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(w, "seeds\t  bug, and the rule that detected it in randomly composed scenarios")
	var seeds []float64
	for _, bug := range bugs {
		s := bugScore{bug: bug}
		s.bug.Scenario = invariants.SwarmName
		if _, err := s.findFirstFailingSeed(ctx, builder, dir, seedLimit); err != nil {
			return fmt.Errorf("%s: %w", bug.Name, err)
		}
		line := fmt.Sprintf(">%d\t  %s: not found\n", seedLimit, bug.Name)
		if s.found {
			seeds, line = append(seeds, float64(s.seeds)), fmt.Sprintf("%d\t  %s: %s\n", s.seeds, bug.Name, s.by)
		}
		fmt.Fprint(w, line)
		printProgress(line)
	}
	fmt.Fprintf(w, "%.0f\t  median of the bugs found (%d of %d)\n", median(seeds), len(seeds), len(bugs))
	return w.Flush()
}
