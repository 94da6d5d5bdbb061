package command

import (
	"context"
	"fmt"
	"io"
	"runtime"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

const (
	huntTimeSlice = 20 * time.Second // time for one scenario before the next
	steerInterval = 3 * time.Second  // time after which a swarm's bias toward rare features is updated
)

func newHuntCommand(c *commandState) *cobra.Command {
	var duration time.Duration
	var workers int
	var names []string
	command := &cobra.Command{
		Use:   "hunt [--for DURATION]",
		Short: "Run random seeds of all scenarios for a given time",
		Long: `hunt runs random seeds, cycling through all scenarios until the time is up, and writes a capsule
for each failure. A swarm, which mixes scenarios at random, gets half of the time and favors the
combinations with the least recent coverage. The exit codes are the same as for sweep.`,
		Args: rejectArgs("--for 10m"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if duration <= 0 || workers < 1 {
				return fmt.Errorf("--for and --workers must be positive, got %v and %d", duration, workers)
			}
			systems := c.Systems
			if len(names) > 0 {
				systems = nil
			}
			for _, name := range names {
				system, err := c.findSystem(name)
				if err != nil {
					return err
				}
				systems = append(systems, system)
			}
			return runHunt(cmd.Context(), c, systems, duration, workers)
		},
	}
	command.Flags().DurationVar(&duration, "for", 10*time.Minute, "how long to run")
	command.Flags().StringSliceVar(&names, "scenario", nil, "run only these `SCENARIOS`")
	command.Flags().IntVar(&workers, "workers", runtime.GOMAXPROCS(0), "number of seeds to run in parallel")
	c.addCapsulesFlag(command)
	c.addStatisticsFlags(command)
	return command
}

// huntResult accumulates the results of one scenario in the hunt command, which searches for failures by running random
// seeds of each scenario in turn.
type huntResult struct {
	Scenario   string    `json:"scenario"`
	Seeds      uint64    `json:"seeds"`
	Failed     uint64    `json:"failed"`
	Undecided  uint64    `json:"undecided"`
	Capsules   []string  `json:"capsules"`
	Complaints []string  `json:"complaints,omitempty"` // exceeded bounds and missed coverage goals
	Tally      lab.Tally `json:"tally,omitempty"`

	system lab.System
	// unbiasedTally sums the counters of the seeds that ran without a bias toward rare features (see lab.Swarm.Toward).
	// The system's limits on these counters apply only to those seeds.
	unbiasedTally lab.Tally
	unbiasedSeeds uint64
	recent        lab.Tally // counters of all seeds, with exponential decay
	intervals     int
}

// runHunt implements the hunt command. It runs random seeds of each system in turn for the given duration, and prints
// the results.
func runHunt(ctx context.Context, c *commandState, systems []lab.System, duration time.Duration, workers int) error {
	begin := time.Now()
	timed, cancel := context.WithDeadline(ctx, begin.Add(duration))
	defer cancel()
	var all, plain, swarms []*huntResult
	for _, s := range systems {
		x := &huntResult{Scenario: s.Name(), Capsules: []string{}, system: s}
		all = append(all, x)
		if _, ok := s.(lab.Swarm); ok {
			swarms = append(swarms, x)
		} else {
			plain = append(plain, x)
		}
	}
	var round []*huntResult // swarms get every other slice
	for i := range max(len(plain), len(swarms)) {
		if i < len(plain) {
			round = append(round, plain[i])
		}
		if len(swarms) > 0 {
			round = append(round, swarms[i%len(swarms)])
		}
	}
	slice := min(huntTimeSlice, duration/time.Duration(len(round)))
	for i := 0; i < len(round) && ctx.Err() == nil || timed.Err() == nil; i++ { // each scenario gets at least one time slice, however short
		if err := round[i%len(round)].runTimeSlice(timed, c, slice, workers); err != nil {
			return err
		}
	}
	return c.finishHunt(all, time.Since(begin), ctx.Err() != nil)
}

// finishHunt checks the summed counters of each scenario at the end of the hunt command, and prints the results.
func (c *commandState) finishHunt(all []*huntResult, duration time.Duration, interrupted bool) error {
	whole := lab.SweepResult{Interrupted: interrupted}
	var reviews strings.Builder
	for _, x := range all {
		review := lab.ReviewOf(x.system, x.Seeds, x.Tally)
		own := lab.ReviewOf(x.system, x.unbiasedSeeds, x.unbiasedTally)
		for i := range review {
			if review[i].Unsteered {
				review[i] = own[i]
			}
		}
		x.Complaints = reviewProblems(review)
		whole.Seeds += x.Seeds
		whole.Failed += x.Failed
		whole.Undecided += x.Undecided
		whole.Review = append(whole.Review, review...)
		_, isSwarm := x.system.(lab.Swarm)
		if isSwarm && c.verbose || len(x.Complaints) > 0 || len(c.sections) > 0 {
			fmt.Fprintf(&reviews, "\n%s:\n", x.Scenario)
			c.describeReview(&reviews, review)
		}
	}
	if c.json {
		return exitWithVerdict(whole.Verdict(), writeJSON(c.stdout, all))
	}
	err := reportHunt(c.stdout, all, duration)
	if err == nil {
		_, err = io.WriteString(c.stdout, reviews.String())
	}
	return exitWithVerdict(whole.Verdict(), err)
}

// runTimeSlice runs random seeds of the scenario for the duration slice. If the scenario is a lab.Swarm, it alternates
// between intervals with and without a bias toward rare features.
func (x *huntResult) runTimeSlice(ctx context.Context, c *commandState, slice time.Duration, workers int) error {
	ctx, cancel := context.WithTimeout(ctx, slice)
	defer cancel()
	swarm, ok := x.system.(lab.Swarm)
	if !ok {
		return x.runRandomSeeds(ctx, c, x.system, workers)
	}
	for {
		system := x.system
		if x.intervals++; x.intervals%2 == 0 {
			system = swarm.Toward(x.recent)
			for _, row := range x.recent {
				for i := range row {
					row[i] -= (row[i] + 15) / 16
				}
			}
		}
		stretch, cancel := context.WithTimeout(ctx, steerInterval)
		err := x.runRandomSeeds(stretch, c, system, workers)
		if cancel(); err != nil || ctx.Err() != nil {
			return err
		}
	}
}

// runRandomSeeds runs random seeds of a system until ctx is done. Failures are printed right away, because the hunt
// command runs for a long time.
func (x *huntResult) runRandomSeeds(ctx context.Context, c *commandState, system lab.System, workers int) error {
	c.scenario = system.Name()
	first, _ := randomSeedRange()
	swept := sweepWithSteadyHeap(ctx, system, lab.SweepOptions{First: first, Last: first + 1e6, Workers: workers})
	x.Seeds += swept.Seeds
	x.Failed += swept.Failed
	x.Undecided += swept.Undecided
	x.Tally.Add(swept.Tally)
	x.recent.Add(swept.Tally)
	if system.Name() == x.Scenario {
		x.unbiasedTally.Add(swept.Tally)
		x.unbiasedSeeds += swept.Seeds
	}
	if err := c.writeFailureCapsules(system, swept.Failures); err != nil {
		return err
	}
	for i := range swept.Failures {
		r := &swept.Failures[i]
		if file := c.written[r.Seed]; file != "" {
			x.Capsules = append(x.Capsules, file)
		}
		var b strings.Builder
		describeFailure(&b, c, r)
		if _, err := fmt.Fprintf(c.stderr, "%s\n", b.String()); err != nil {
			return err
		}
	}
	return nil
}

func reportHunt(out io.Writer, all []*huntResult, duration time.Duration) error {
	table := tabwriter.NewWriter(out, 0, 0, 3, ' ', 0)
	fmt.Fprintf(table, "scenario\tseeds\tfailed\tundecided\tin %s\n", duration.Round(time.Second))
	for _, x := range all {
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", x.Scenario, words.Grouped(x.Seeds), words.Grouped(x.Failed), words.Grouped(x.Undecided), strings.Join(x.Capsules, " "))
	}
	return table.Flush()
}
