package lab

import (
	"cmp"
	"context"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/sequitur-kv/sequitur/netsim"
)

// minSeedsForCoverage is the number of seeds that is expected to hit every required coverage probe. A sweep of at least
// this many seeds that misses one gets the verdict Undecided.
const minSeedsForCoverage = 500

// SweepOptions configures Sweep.
type SweepOptions struct {
	First, Last uint64 // inclusive range of seeds
	Workers     int    // goroutines; zero or less means one
	// FirstFailure stops the sweep at the first seed that is violated or undecided. All earlier seeds are still run, so
	// that seed is deterministic.
	FirstFailure bool
	Each         func(r *Result)  // receives each result, in any order, never concurrently; may be nil
	Progress     func(p Progress) // called periodically, never concurrently; may be nil
}

// Progress holds the running totals of Sweep, which runs a range of seeds.
type Progress struct {
	Seeds, Failed, Events uint64
	Virtual               netsim.Time
}

// ProbeStats counts the hits of a probe over many runs.
type ProbeStats struct {
	Name  string
	Count uint64 // total hits
	Seeds uint64 // runs with at least one hit
}

// SweepResult is the result of Sweep, which runs a range of seeds. Except for Interrupted, it does not depend on the
// number of workers.
type SweepResult struct {
	Scenario    string
	First, Last uint64
	Progress
	Passed, Undecided uint64
	Operations        uint64       // total number of operations in all runs
	Answered          uint64       // operations that got a response
	Outcomes          []ProbeStats // operations by outcome, sorted by name; see Result.Outcomes
	Probes            []ProbeStats // sorted by name
	Unreached         []string     // required probes that were never hit
	Ground            PairCoverage // pairs of probes reached in the same run
	Recovery          Histogram    // distribution of Result.Recovery over all runs
	Failures          []Result     // violated and undecided runs, by seed
	Tally             Tally        // sum of the counters of all runs
	Review            Review       // the system's assessment of Tally
	Interrupted       bool         // the context ended before all seeds had run
	Stopped           bool         // SweepOptions.FirstFailure ended the sweep early
}

// Verdict returns the verdict for the whole range of seeds. A violation (Violated) takes precedence over an
// inconclusive result (Undecided), and that over a pass (Holds).
func (s *SweepResult) Verdict() Verdict {
	switch {
	case s.Failed > 0 || s.Review.Verdict() == Violated:
		return Violated
	case s.Undecided > 0 || s.Interrupted || s.Seeds == 0:
		return Undecided
	case s.Seeds >= minSeedsForCoverage && len(s.Unreached) > 0, s.Review.Verdict() == Undecided:
		return Undecided
	}
	return Holds
}

// Sweep runs a range of seeds in parallel. It stops early when ctx is done, but runs at least one seed per worker.
func Sweep(ctx context.Context, system System, options SweepOptions) SweepResult {
	total := SweepResult{Scenario: system.Name(), First: options.First, Last: options.Last}
	var (
		mutex sync.Mutex
		group sync.WaitGroup
		next  atomic.Uint64 // offset from First
		found atomic.Bool
	)
	span := options.Last - options.First
	for range max(1, options.Workers) {
		group.Go(func() {
			runner := system.Runner()
			for first := true; first || ctx.Err() == nil && !found.Load(); first = false { // run at least one seed, even if interrupted
				offset := next.Add(1) - 1
				if offset > span || options.Last < options.First {
					return
				}
				result := runner.Run(options.First + offset)
				if options.FirstFailure && result.Verdict != Holds {
					found.Store(true)
				}
				mutex.Lock()
				total.addRun(&result)
				if options.Each != nil {
					options.Each(&result)
				}
				if options.Progress != nil {
					options.Progress(total.Progress)
				}
				mutex.Unlock()
				runtime.Gosched() // WebAssembly has no preemption, so ctx would never expire
			}
		})
	}
	group.Wait()
	total.Stopped = found.Load()
	total.Interrupted = total.Seeds <= span && !total.Stopped
	slices.SortFunc(total.Failures, func(a, b Result) int { return cmp.Compare(a.Seed, b.Seed) })
	for _, promise := range system.Cast().Sometimes {
		if total.Reached(promise).Seeds == 0 {
			total.Unreached = append(total.Unreached, promise)
		}
	}
	total.Review = ReviewOf(system, total.Seeds, total.Tally)
	return total
}

// addRun adds the result of one run to the totals.
func (s *SweepResult) addRun(r *Result) {
	s.Seeds++
	s.Events += r.Events
	s.Virtual += r.Virtual
	s.Operations += uint64(r.Operations)
	s.Answered += uint64(r.Answered)
	switch r.Verdict {
	case Holds:
		s.Passed++
	case Violated:
		s.Failed++
		s.Failures = append(s.Failures, *r)
	case Undecided:
		s.Undecided++
		s.Failures = append(s.Failures, *r)
	}
	s.Tally.Add(r.Tally)
	s.Ground.add(r.Seed-s.First, r.Probes)
	s.Recovery.add(r.Recovery, r.Seed)
	for _, o := range r.Outcomes {
		s.Outcomes = addProbeHits(s.Outcomes, o.Name, o.Count)
	}
	for _, p := range r.Probes {
		s.Probes = addProbeHits(s.Probes, p.Name, p.Count)
	}
}

// Reached returns how often the named coverage probe was hit, over all seeds.
func (s *SweepResult) Reached(name string) ProbeStats { return findProbeStats(s.Probes, name) }

func findProbeStats(probes []ProbeStats, name string) ProbeStats {
	for _, p := range probes {
		if p.Name == name {
			return p
		}
	}
	return ProbeStats{Name: name}
}

// addProbeHits adds one run's hits of a probe to a sorted list.
func addProbeHits(probes []ProbeStats, name string, count uint64) []ProbeStats {
	i, found := slices.BinarySearchFunc(probes, name, func(a ProbeStats, name string) int {
		return cmp.Compare(a.Name, name)
	})
	if !found {
		probes = slices.Insert(probes, i, ProbeStats{Name: name})
	}
	probes[i].Count += count
	probes[i].Seeds++
	return probes
}
