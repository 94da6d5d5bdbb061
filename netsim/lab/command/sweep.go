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

func newSweep(c *common) *cobra.Command {
	var seeds, part string
	var workers int
	var stop, useExitCode bool
	command := &cobra.Command{
		Use:   "sweep [--seeds A..B]",
		Short: "Run many seeds",
		Long: `sweep runs a range of seeds, both ends included, or 1,000 fresh ones, and prints what was
tried and whether it held. Ctrl-C ends it early with the verdict so far.

--part 0/10 to --part 9/10 run a range on ten machines; merge adds up what they printed with --json.`,
		Args: noArgs("name the range", "--seeds 1..1000"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			system, err := c.load()
			if err != nil {
				return err
			}
			first, last := freshSeedRange()
			if seeds != "" {
				if first, last, err = ParseSeeds(seeds); err != nil {
					return err
				}
			}
			var whole *seedRange
			if part != "" {
				if seeds == "" {
					return errors.New("--part is a part of --seeds; name the whole range, the same for all parts")
				}
				whole = &seedRange{first, last}
				if first, last, err = partOf(part, first, last); err != nil {
					return err
				}
			}
			if workers < 1 {
				return fmt.Errorf("--workers %d: at least one has to do the work", workers)
			}
			options := lab.SweepOptions{First: first, Last: last, Workers: workers, FirstFailure: stop}
			announce(c, system, first, last)
			bar := newProgress(c, first, last)
			options.Progress = bar.update
			figures := c.figures()
			options.Each = figures.Add
			begin := time.Now()
			sweep := lab.Sweep(cmd.Context(), system, options)
			elapsed := time.Since(begin)
			bar.finish()
			err = c.reportSweep(system, &sweep, whole, figures, elapsed)
			if verdict := (exit{}); !useExitCode && errors.As(err, &verdict) {
				return nil
			}
			return err
		},
	}
	c.addRunFlags(command)
	c.addShowFlag(command)
	command.Flags().BoolVar(&stop, "first-failure", false, "end with the first seed that fails")
	command.Flags().StringVar(&seeds, "seeds", "", "the range `A..B` to run (default: 1,000 fresh seeds)")
	command.Flags().StringVar(&part, "part", "", "run the `I/N` of the range, from 0/N to N-1/N")
	command.Flags().BoolVar(&useExitCode, "exit-code", true, "tell the verdict by the exit code; false: end with 0 when all seeds were run, for results that are merged")
	command.Flags().IntVar(&workers, "workers", runtime.GOMAXPROCS(0), "seeds to run at the same time (default: one per CPU)")
	return command
}

// ParseSeeds reads the value of a flag --seeds: "A..B", or a single seed.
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
		return 0, 0, fmt.Errorf("--seeds %q is not a range; write it like 1..1000", text)
	}
	if first > last {
		return 0, 0, fmt.Errorf("--seeds %q is empty; the first number must not be above the last", text)
	}
	if last-first == math.MaxUint64 {
		return 0, 0, fmt.Errorf("--seeds %q is everything; choose a part of it", text)
	}
	return first, last, nil
}

// partOf reads "3/10" and returns that part of a range.
func partOf(text string, first, last uint64) (from, to uint64, err error) {
	i, n, _ := strings.Cut(text, "/")
	index, err := strconv.ParseUint(i, 10, 32)
	if err != nil {
		return 0, 0, partError(text)
	}
	count, err := strconv.ParseUint(n, 10, 32)
	if err != nil || index >= count {
		return 0, 0, partError(text)
	}
	size := last - first + 1
	if size < count {
		return 0, 0, fmt.Errorf("--part %s: there are only %d seeds", text, size)
	}
	each, more := size/count, size%count // the first parts have one more
	from = first + index*each + min(index, more)
	to = from + each - 1
	if index < more {
		to++
	}
	return from, to, nil
}

func partError(text string) error {
	return fmt.Errorf("--part %q is none; write 0/10 for the first of ten, 9/10 for the last", text)
}

// freshSeedRange returns a random range of seeds that has probably never been run.
func freshSeedRange() (first, last uint64) {
	first = rand.Uint64N(1<<40)*freshSeeds + 1
	return first, first + freshSeeds - 1
}
