package command

import (
	"context"
	"fmt"
	"io"
	"runtime"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// maxTraceLines is the number of lines above which a failure trace is too long to be worth printing.
const maxTraceLines = 60

func newShrinkCommand(c *commandState) *cobra.Command {
	var output string
	var workers int
	command := &cobra.Command{
		Use:   "shrink FILE",
		Short: "Minimize a failing capsule",
		Long: `shrink removes, weakens and shortens the faults and operations of a capsule for as long as the run
still violates the rule in its "expect" line. It writes the minimized capsule and prints its
failure trace. The result is deterministic. Ctrl-C stops it early and writes the smallest capsule
so far.`,
		Args: requireCapsuleArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			capsule, err := c.readCapsule(args[0])
			if err != nil {
				return err
			}
			if workers < 1 {
				return fmt.Errorf("--workers must be at least 1, got %d", workers)
			}
			line := newStatusLine(c)
			begin := time.Now()
			interrupted := func() bool { return cmd.Context().Err() != nil }
			shrunk, err := lab.Shrink(capsule, lab.ShrinkOptions{Workers: workers, Enough: interrupted, Progress: func(p lab.ShrinkProgress) {
				line.show("%s: %s, %s left after %s", p.Step, words.Counted(p.Faults, "fault"), words.Counted(p.Operations, "operation"), words.Counted(p.Runs, "run"))
			}})
			line.clear()
			if err != nil {
				return err
			}
			if output != "" {
				err = writeCapsule(output, &shrunk.Capsule)
			} else {
				output, err = writeNewCapsule(strings.TrimSuffix(args[0], ".capsule")+".min", &shrunk.Capsule)
			}
			if err != nil {
				return err
			}
			err = reportShrinkResult(cmd.Context(), c, output, &capsule, &shrunk, time.Since(begin))
			if err == nil && interrupted() {
				return exitError{ExitUndecided}
			}
			return err
		},
	}
	command.Flags().StringVarP(&output, "output", "o", "", "write the result to `FILE`, overwriting it (default: NAME.min.capsule, or the next unused name)")
	command.Flags().IntVar(&workers, "workers", runtime.GOMAXPROCS(0), "number of runs to execute in parallel")
	return command
}

func reportShrinkResult(ctx context.Context, c *commandState, file string, from *lab.Capsule, s *lab.ShrinkResult, elapsed time.Duration) error {
	to := &s.Capsule
	if c.json {
		err := writeJSON(c.stdout, shrinkResultJSON{
			File: file, Rule: to.Rule, Kind: string(s.Result.Failure.Kind), Faults: len(to.Faults), Operations: len(to.Operations),
			FromFaults: len(from.Faults), FromOperations: len(from.Operations),
			Runs: s.Runs, Seconds: elapsed.Seconds(), Complete: s.Complete,
		})
		if err != nil {
			return fmt.Errorf("cannot write the result: %w", err)
		}
		return nil
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %s, %s (from %d and %d), same violation\n\n", file, words.Counted(len(to.Faults), "fault"),
		words.Counted(len(to.Operations), "operation"), len(from.Faults), len(from.Operations))
	writeTrace(&b, lab.WithInevitablePoint(s.Result.Story, findInevitablePoint(ctx, to)))
	if !s.Complete {
		b.WriteString("\nThe search stopped early. Shrink the result again to reduce it further.\n")
	}
	fmt.Fprintf(&b, "\n  replay      %s replay %s\n", c.Name, file)
	fmt.Fprintf(&b, "  diagram     %s explain %s\n", c.Name, file)
	fmt.Fprintf(&b, "  took        %.1f s, %s\n", elapsed.Seconds(), words.Counted(s.Runs, "run"))
	if _, err := io.WriteString(c.stdout, b.String()); err != nil {
		return fmt.Errorf("cannot write the result: %w", err)
	}
	return nil
}

// findInevitablePoint is like lab.FindInevitablePoint, but abandons the search and returns nil when ctx is done.
func findInevitablePoint(ctx context.Context, capsule *lab.Capsule) []lab.TraceEntry {
	if ctx.Err() != nil {
		return nil
	}
	found := make(chan []lab.TraceEntry, 1)
	go func() { found <- lab.FindInevitablePoint(capsule, runtime.GOMAXPROCS(0)) }()
	select {
	case entries := <-found:
		return entries
	case <-ctx.Done():
		return nil
	}
}

// writeTrace writes a failure trace as a numbered list.
func writeTrace(b *strings.Builder, story []lab.TraceEntry) {
	for i, s := range story {
		fmt.Fprintf(b, "%3d.  %7.3f s  %s", i+1, s.At.Duration().Seconds(), s.Text)
		if s.Mark != "" {
			b.WriteString("   " + inBoldRed("← "+s.Mark))
		}
		b.WriteByte('\n')
	}
}

type shrinkResultJSON struct {
	File           string  `json:"file"`
	Rule           string  `json:"rule"`
	Kind           string  `json:"kind"`
	Faults         int     `json:"faults"`
	Operations     int     `json:"operations"`
	FromFaults     int     `json:"from_faults"`
	FromOperations int     `json:"from_operations"`
	Runs           int     `json:"runs"`
	Seconds        float64 `json:"seconds"`
	Complete       bool    `json:"complete"`
}
