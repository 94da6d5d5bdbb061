package command

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/netsim/lab"
)

func newSweepCommand(c *commandState) *cobra.Command {
	var seeds, part string
	var workers int
	var stop, useExitCode bool
	command := &cobra.Command{
		Use:   "sweep [--seeds A..B]",
		Short: "Run a range of seeds and summarize the results",
		Long: `sweep runs an inclusive range of seeds, or 1,000 random ones, and prints any failures, what was
tested, and the verdict. Ctrl-C stops it early and prints the result so far.

To split a range across ten computers, run it with --json and --part 0/10 to --part 9/10, and
combine the outputs with merge.`,
		Args: rejectArgs("--seeds 1..1000"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			first, last, err := seedsToSweep(seeds)
			if err != nil {
				return err
			}
			note := ""
			if c.SweepScenario != "" && !c.selectsSystem(cmd) {
				if seeds != "" {
					note = c.explainDefaultScenario(first, last)
				}
				if first != last {
					c.scenario = c.SweepScenario
				}
			}
			system, err := c.selectedSystem(cmd)
			if err != nil {
				return err
			}
			var whole *seedRange
			if part != "" {
				if seeds == "" {
					return errors.New("--part requires --seeds; give every part the same full range")
				}
				whole = &seedRange{first, last}
				if first, last, err = selectSeedPart(part, first, last); err != nil {
					return err
				}
			}
			if workers < 1 {
				return fmt.Errorf("--workers must be at least 1, got %d", workers)
			}
			options := lab.SweepOptions{First: first, Last: last, Workers: workers, FirstFailure: stop}
			printSweepHeader(c, system, first, last, note)
			bar := newProgressBar(c, first, last)
			options.Progress = bar.update
			stats := c.newStats()
			options.Each = stats.Add
			begin := time.Now()
			sweep := sweepWithSteadyHeap(cmd.Context(), system, options)
			elapsed := time.Since(begin)
			bar.finish()
			err = c.reportSweep(system, &sweep, whole, stats, elapsed)
			if verdict := (exitError{}); !useExitCode && errors.As(err, &verdict) {
				return nil
			}
			return err
		},
	}
	c.addRunFlags(command)
	if flag := command.Flags().Lookup("scenario"); c.SweepScenario != "" {
		flag.Usage += fmt.Sprintf("\n(default %q, but %q for a single seed)", c.SweepScenario, flag.DefValue)
		flag.DefValue = "" // which the help omits
	}
	c.addStatisticsFlags(command)
	command.Flags().BoolVar(&stop, "first-failure", false, "stop at the first failing seed")
	command.Flags().StringVar(&seeds, "seeds", "", "inclusive range `A..B` of seeds (default: 1,000 random seeds)")
	command.Flags().StringVar(&part, "part", "", "run only part `I/N` of the range, where I counts from 0")
	command.Flags().BoolVar(&useExitCode, "exit-code", true, "report the verdict in the exit code; set to false for parts that will be merged")
	command.Flags().IntVar(&workers, "workers", runtime.GOMAXPROCS(0), "number of seeds to run in parallel")
	return command
}

// explainDefaultScenario returns a line that explains which default scenario the seeds run, with the command that runs
// them in the other one.
func (c *commandState) explainDefaultScenario(first, last uint64) string {
	const format = "%s runs the scenario %s; for %s, which %s runs, use: %s sweep --scenario %[3]s --seeds %[6]d..%[7]d\n"
	single := c.Systems[0].Name()
	several := c.SweepScenario
	if first == last {
		return fmt.Sprintf(format, "a single seed", single, several, "a range", c.Name, first, last)
	}
	return fmt.Sprintf(format, "a range", several, single, "a single seed", c.Name, first, last)
}

// ParseSeeds parses the value of the --seeds flag, which is a range "A..B" or a single seed.
func ParseSeeds(text string) (first, last uint64, err error) {
	low, high, ranged := strings.Cut(text, "..")
	if !ranged {
		high = low
	}
	first, err = strconv.ParseUint(low, 10, 64)
	if err == nil {
		last, err = strconv.ParseUint(high, 10, 64)
	}
	if err != nil {
		return 0, 0, fmt.Errorf("invalid --seeds %q: expected a range such as 1..1000", text)
	}
	if first > last {
		return 0, 0, fmt.Errorf("invalid --seeds %q: the first seed must not be greater than the last", text)
	}
	if last-first == math.MaxUint64 {
		return 0, 0, fmt.Errorf("invalid --seeds %q: the range is too large; it must have fewer than 2^64 seeds", text)
	}
	return first, last, nil
}

// selectSeedPart parses a --part value such as "3/10", and returns that part of the seeds from first to last.
func selectSeedPart(text string, first, last uint64) (from, to uint64, err error) {
	i, n, _ := strings.Cut(text, "/")
	index, err := strconv.ParseUint(i, 10, 32)
	if err != nil {
		return 0, 0, invalidPartError(text)
	}
	count, err := strconv.ParseUint(n, 10, 32)
	if err != nil || index >= count {
		return 0, 0, invalidPartError(text)
	}
	size := last - first + 1
	if size < count {
		return 0, 0, fmt.Errorf("invalid --part %s: there are more parts than the %d seeds in --seeds", text, size)
	}
	each, more := size/count, size%count // the first parts get one extra seed each
	from = first + index*each + min(index, more)
	to = from + each - 1
	if index < more {
		to++
	}
	return from, to, nil
}

func invalidPartError(text string) error {
	return fmt.Errorf("invalid --part %q: expected I/N with I less than N, such as 0/10 for the first of ten parts", text)
}

// seedsToSweep parses the value of --seeds. If it is empty, it returns a random range.
func seedsToSweep(text string) (first, last uint64, err error) {
	if text != "" {
		return ParseSeeds(text)
	}
	first, last = randomSeedRange()
	return first, last, nil
}

// randomSeedRange returns a random range of seeds that has probably never been run.
func randomSeedRange() (first, last uint64) {
	first = rand.Uint64N(1<<40)*defaultSweepSeeds + 1
	return first, first + defaultSweepSeeds - 1
}
