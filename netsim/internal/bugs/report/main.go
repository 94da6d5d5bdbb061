// Command report searches for each bug of the benchmark, shrinks the first failure, and prints a table.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/netsim/internal/bugs"
	"github.com/sequitur-kv/sequitur/netsim/internal/bugs/bug"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

var (
	first   = flag.Uint64("first", 1, "the first `seed`")
	seeds   = flag.Uint64("seeds", 50_000, "the `number` of seeds after which a bug counts as missed")
	only    = flag.String("run", "", "search only for the bugs whose names match this `pattern`")
	sparse  = flag.Bool("sparse", false, "use the generator of release 0.6.0")
	correct = flag.Bool("correct", false, "run the protocols without their bugs, so that each failure is a false alarm")
	traces  = flag.Bool("traces", false, "print the trace of each failure")
	workers = flag.Int("workers", runtime.GOMAXPROCS(0), "the `number` of seeds to run at a time")
)

func main() {
	flag.Parse()
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "report:", err)
		os.Exit(1)
	}
}

func run() error {
	pattern, err := regexp.Compile(*only)
	if err != nil {
		return fmt.Errorf("-run: %w", err)
	}
	cases := slices.DeleteFunc(bugs.All(), func(c bug.Case) bool { return !pattern.MatchString(c.Name) })
	if len(cases) == 0 || *seeds == 0 {
		return fmt.Errorf("nothing to do: -run matches %d bugs, and -seeds is %d", len(cases), *seeds)
	}
	fmt.Printf("%-36s %7s %8s %7s %9s\n", "bug", "seeds", "seconds", "faults", "requests")
	var faults []int
	for _, c := range cases {
		shrunk, err := search(c)
		if err != nil {
			return fmt.Errorf("%s: %w", c.Name, err)
		}
		if shrunk != nil {
			faults = append(faults, len(shrunk.Faults))
		}
	}
	fmt.Printf("%d of %d fail", len(faults), len(cases))
	if len(faults) > 0 {
		slices.Sort(faults)
		fmt.Printf("; faults after shrinking: median %d, at most %d", faults[len(faults)/2], slices.Max(faults))
	}
	fmt.Println()
	return nil
}

// search prints the line of one bug. It returns the shrunk failure, or nil if no seed fails.
func search(c bug.Case) (*lab.Capsule, error) {
	if *sparse {
		c.Generator = lab.Sparse
	}
	system, err := c.System(!*correct)
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	began := time.Now()
	swept := lab.Sweep(ctx, system, lab.SweepOptions{
		First:   *first,
		Last:    *first + *seeds - 1,
		Workers: *workers,
		Each: func(r *lab.Result) {
			if counts(*r) {
				stop()
			}
		},
	})
	seconds := time.Since(began).Seconds()
	i := slices.IndexFunc(swept.Failures, counts)
	if i < 0 {
		fmt.Printf("%-36s %7s %8.1f   (%d undecided)\n", c.Name, "none", seconds, swept.Undecided)
		return nil, nil
	}
	failure := &swept.Failures[i]
	shrunk, err := lab.Shrink(lab.NewCapsule(system, failure), lab.ShrinkOptions{Workers: *workers})
	if err != nil {
		return nil, err
	}
	fmt.Printf("%-36s %7d %8.1f %7d %9d\n",
		c.Name, failure.Seed-*first+1, seconds, len(shrunk.Capsule.Faults), len(shrunk.Capsule.Operations))
	if *traces || *correct {
		fmt.Println("  " + shrunk.Result.Failure.Headline())
		for _, entry := range shrunk.Result.Story {
			fmt.Printf("  %7.3f s  %s  %s\n", entry.At.Duration().Seconds(), entry.Text, entry.Mark)
		}
	}
	return &shrunk.Capsule, nil
}

// counts reports whether a run ends the search.
func counts(r lab.Result) bool { return bug.ShowsBug(&r) || *correct && r.Verdict == lab.Violated }
