package lab

import (
	"context"
	"fmt"
	"sync"

	"github.com/sequitur-kv/sequitur/internal/words"
	"github.com/sequitur-kv/sequitur/netsim/explore"
)

// Explorable is a system of which every order can be tried from a situation on.
type Explorable interface {
	Name() string
	// Situations are those that an exploration can begin with.
	Situations() []string
	// Explore returns the exploration with these bounds (see explore.Bounds) and faults.
	Explore(from string, depth, departures int) Exploration
}

// Exploration is a small run of which every order is tried from one moment on.
type Exploration struct {
	Text string // what is explored, for people: "merge of 4 nodes"
	// Strikes says what the faults of the bounds do, for people: "one crash".
	Strikes string
	// From is the situation with which it begins, when a node meets it for the first time.
	From   string
	Bounds explore.Bounds
	// Walker makes what runs one path after the other. Several walk at the same time.
	Walker func() Walk
}

// String describes the exploration in a line.
func (x *Exploration) String() string {
	text := fmt.Sprintf("%s, paths of %d choices with up to %s, from %s on", x.Text, x.Bounds.Depth, words.Counted(x.Bounds.Departures, "departure"), x.From)
	if len(x.Bounds.Faults) > 0 {
		text += ", with " + x.Strikes
	}
	return text
}

// Walk runs one path: it brings a world to the situation, calls explore.Walk, lets
// the world go on unless the trail has joined another one, and judges it.
type Walk func(e *explore.Explorer, path explore.Path, o Options) Walked

// Walked is a path that was run.
type Walked struct {
	Trail  *explore.Trail // nil: the path is none of this exploration, or the harness panicked
	Result Result
	Met    []string // situations that the system counts beside those of the result
}

// ExploreOptions say how an exploration runs.
type ExploreOptions struct {
	Workers int    // goroutines; zero or less means one
	Budget  uint64 // the most paths to run; zero: all
	// FirstFailure ends the exploration where a path fails: one of those that depart least.
	FirstFailure bool
	Progress     func(now *Explored) // called now and then; nil: never
}

// Explored is what an exploration came to. Everything but Interrupted is the same
// for any number of workers.
type Explored struct {
	From string
	explore.Progress
	Judged      uint64 // paths that were run to their end
	Events      uint64
	Failed      uint64
	Probes      []Reach // by judged paths, sorted by name
	Failures    []ExploredPath
	Interrupted bool // paths are missing: the context ended, or the budget, or a failure was enough
}

// ExploredPath is a path that failed, and how.
type ExploredPath struct {
	Path   explore.Path
	Result Result
}

// maxFailures is how many failures an exploration keeps; it counts all.
const maxFailures = 20

// Verdict is that of the whole exploration: Violated beats Undecided beats Holds.
func (x *Explored) Verdict() Verdict {
	switch {
	case x.Failed > 0:
		return Violated
	case x.Interrupted || x.Reached(x.From).Seeds != x.Judged:
		return Undecided // or it never began
	}
	return Holds
}

// Reached is how often a situation was met.
func (x *Explored) Reached(name string) Reach { return reached(x.Probes, name) }

// explorationBatch is the number of paths that are walked before any of their trails is added: a constant, so
// that what is walked does not depend on the number of workers.
const explorationBatch = 64

// Explore runs paths until every one within the bounds is done, or the budget or the
// context is.
func Explore(ctx context.Context, x Exploration, options ExploreOptions) Explored {
	explorer := explore.New(x.Bounds)
	walkers := make([]Walk, max(1, options.Workers))
	for i := range walkers {
		walkers[i] = x.Walker()
	}
	total := Explored{From: x.From, Progress: explorer.Progress()}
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
		walked := make([]Walked, len(paths))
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
			total.add(paths[i], &walked[i])
		}
		total.Progress = explorer.Progress()
		if options.Progress != nil {
			options.Progress(&total)
		}
	}
	return total
}

// RunPath runs one path. The error is also that the exploration has no such path.
func (x *Exploration) RunPath(path explore.Path, options Options) (Result, error) {
	w := x.Walker()(explore.New(x.Bounds), path, options)
	if w.Trail == nil {
		return w.Result, explore.ErrPath
	}
	return w.Result, nil
}

// add counts a path.
func (x *Explored) add(path explore.Path, w *Walked) {
	x.Events += w.Result.Events
	if w.Result.Verdict != Holds {
		x.Failed++
		if len(x.Failures) < maxFailures {
			x.Failures = append(x.Failures, ExploredPath{path, w.Result})
		}
	} else if w.Trail.Joined {
		return
	}
	x.Judged++
	for _, p := range w.Result.Probes {
		x.Probes = addReach(x.Probes, p.Name, p.Count)
	}
	for _, name := range w.Met {
		x.Probes = addReach(x.Probes, name, 1)
	}
}
