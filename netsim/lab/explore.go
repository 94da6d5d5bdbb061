package lab

import (
	"context"
	"fmt"
	"sync"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim/explore"
)

// Explorable is a system whose event orders can be searched exhaustively, starting when a node hits a coverage probe.
type Explorable interface {
	Name() string
	// Situations returns the names of the coverage probes at which a search of event orders can start.
	Situations() []string
	// Explore returns a search of event orders that starts at the probe named from, with the given depth and number of
	// reorderings (see explore.Bounds). The system chooses the faults to inject.
	Explore(from string, depth, departures int) Exploration
}

// Exploration describes a small run in which every order of events is tried, starting at a coverage probe.
type Exploration struct {
	Text string // description, such as "merge of 4 nodes"
	// Strikes is a description of the faults that the search injects (Bounds.Faults), such as "one crash".
	Strikes string
	// From names the coverage probe at whose first hit the search of event orders starts.
	From   string
	Bounds explore.Bounds
	// Walker returns the function with which one worker goroutine runs paths (event orders). Several workers run
	// concurrently.
	Walker func() Walk
}

// String describes the exploration in a line.
func (x *Exploration) String() string {
	text := fmt.Sprintf("%s, paths of %d choices with up to %s, starting at %s", x.Text, x.Bounds.Depth, words.Counted(x.Bounds.Departures, "reordering"), x.From)
	if len(x.Bounds.Faults) > 0 {
		text += ", with " + x.Strikes
	}
	return text
}

// Walk is a function that runs one order of events (a path). It advances a new simulation to the starting probe, calls
// explore.Walk, finishes the run unless the path has reached a state that another path covers, and checks the result.
type Walk func(e *explore.Explorer, path explore.Path, o Options) PathResult

// PathResult is the result of running one order of events (a path) in an exploration.
type PathResult struct {
	Trail  *explore.PathTrace // nil if the path is invalid or the harness panicked
	Result Result
	Met    []string // names of further probes that the path hit, besides Result.Probes
}

// ExploreOptions configures Explore.
type ExploreOptions struct {
	Workers int    // goroutines; zero or less means one
	Budget  uint64 // maximum number of paths to run; zero means no limit
	// FirstFailure stops the search at the first order of events that fails. Orders with fewer reorderings are tried
	// first.
	FirstFailure bool
	Progress     func(now *ExploreResult) // called periodically; may be nil
}

// ExploreResult is the result of Explore, the exhaustive search of event orders. Except for Interrupted, it does not
// depend on the number of workers.
type ExploreResult struct {
	From string
	explore.Progress
	Judged      uint64 // paths that were run to their end
	Events      uint64
	Failed      uint64
	Undecided   uint64       // the seeds in Failed that are not violations
	Probes      []ProbeStats // counted over completed paths, sorted by name
	Failures    []FailedPath
	Interrupted bool // stopped early by the context, the budget or FirstFailure
}

// FailedPath is an order of events that failed in an exploration, with the result of its run.
type FailedPath struct {
	Path   explore.Path
	Result Result
}

// maxFailures is the maximum number of failed runs whose results an exploration keeps. Further failures are only
// counted.
const maxFailures = 20

// Verdict returns the verdict of the whole exploration: Violated if any path is, Undecided if a path is, the search
// is incomplete or the starting probe was not hit, and otherwise Holds.
func (x *ExploreResult) Verdict() Verdict {
	switch {
	case x.Failed > x.Undecided:
		return Violated
	case x.Undecided > 0 || x.Interrupted || x.Reached(x.From).Seeds != x.Judged:
		return Undecided
	}
	return Holds
}

// Reached returns how often the named coverage probe was hit in the exploration.
func (x *ExploreResult) Reached(name string) ProbeStats { return findProbeStats(x.Probes, name) }

// explorationBatch is the number of event orders (paths) that are run before their results are added to the explorer.
// It is a constant so that the set of explored paths does not depend on the number of workers.
const explorationBatch = 64

// Explore runs every order of events within x.Bounds. It stops early after options.Budget paths, or when ctx is done.
func Explore(ctx context.Context, x Exploration, options ExploreOptions) ExploreResult {
	explorer := explore.New(x.Bounds)
	walkers := make([]Walk, max(1, options.Workers))
	for i := range walkers {
		walkers[i] = x.Walker()
	}
	total := ExploreResult{From: x.From, Progress: explorer.Progress()}
	for {
		count := explorationBatch
		if options.Budget > 0 {
			count = int(min(uint64(count), options.Budget-total.Walked))
		}
		if ctx.Err() != nil || count == 0 || options.FirstFailure && total.Failed > 0 {
			total.Interrupted = total.Left > 0
			break
		}
		paths := explorer.Next(count)
		if len(paths) == 0 {
			break
		}
		walked := make([]PathResult, len(paths))
		var group sync.WaitGroup
		for i, walk := range walkers {
			group.Go(func() {
				for number := i; number < len(paths); number += len(walkers) {
					walked[number] = walk(explorer, paths[number], Options{})
				}
			})
		}
		group.Wait()
		for i := range walked {
			if walked[i].Trail != nil {
				explorer.Add(walked[i].Trail)
			}
			total.addPath(paths[i], &walked[i])
		}
		total.Progress = explorer.Progress()
		if options.Progress != nil {
			options.Progress(&total)
		}
	}
	return total
}

// RunPath runs a single order of events. It returns explore.ErrPath if the exploration has no such path.
func (x *Exploration) RunPath(path explore.Path, options Options) (Result, error) {
	w := x.Walker()(explore.New(x.Bounds), path, options)
	if w.Trail == nil {
		return w.Result, explore.ErrPath
	}
	return w.Result, nil
}

// addPath adds the result of running one order of events to the totals.
func (x *ExploreResult) addPath(path explore.Path, w *PathResult) {
	x.Events += w.Result.Events
	if w.Result.Verdict != Holds {
		if x.Failed++; w.Result.Verdict == Undecided {
			x.Undecided++
		}
		if len(x.Failures) < maxFailures {
			x.Failures = append(x.Failures, FailedPath{path, w.Result})
		}
	} else if w.Trail.Joined {
		return
	}
	x.Judged++
	for _, p := range w.Result.Probes {
		x.Probes = addProbeHits(x.Probes, p.Name, p.Count)
	}
	for _, name := range w.Met {
		x.Probes = addProbeHits(x.Probes, name, 1)
	}
}
