package lab

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/sequitur-kv/sequitur/netsim"
)

// ErrNothingToShrink is returned for a capsule that expects no violation, or whose run does not always violate the
// expected rule. The wrapping error gives the reason and a suggested fix.
var ErrNothingToShrink = errors.New("lab: nothing to shrink")

// ShrinkOptions configures Shrink.
type ShrinkOptions struct {
	Workers  int    // candidates to run at the same time, at least one; the result does not depend on it
	Events   uint64 // total event budget for all candidates; zero: 12 million, or 60 million for a plan with storms
	Progress func(ShrinkProgress)
	// Enough, if not nil, is called between attempts to shrink the case. Returning true stops the shrinking, for
	// example after a deadline.
	Enough func() bool
}

// ShrinkProgress reports the progress of Shrink.
type ShrinkProgress struct {
	Faults, Operations int // numbers left in the smallest failing case so far
	Runs               int
	Step               string // the current pass
}

// ShrinkResult is the result of Shrink: the smallest failing run that it found.
type ShrinkResult struct {
	Capsule  Capsule
	Result   Result // result of running Capsule, with the failure trace
	Runs     int
	Complete bool // false if the budget ran out
}

// Shrink searches for the smallest capsule (replay file) that still violates the rule that c expects. It removes faults
// and operations (delta debugging; Zeller, Hildebrandt 2002), simplifies the remaining ones, shortens the gaps between
// them, and repeats while that helps.
func Shrink(c Capsule, options ShrinkOptions) (ShrinkResult, error) {
	s := shrinker{best: c, options: options, budget: options.Events, room: leewayOf(c.System)}
	isStorm := s.room.targets != 0
	if s.budget == 0 {
		s.budget = 12_000_000
		if isStorm {
			s.budget = 60_000_000
		}
	}
	for range max(1, options.Workers) {
		s.runners = append(s.runners, c.System.Runner())
	}
	first := s.runners[0].Replay(&c.Case, Options{})
	if err := c.checkShrinkable(&first); err != nil {
		return ShrinkResult{}, err
	}
	s.kind = first.Failure.Kind
	s.rule = c.Rule
	s.eventsPerRun = first.Events
	s.dropIrrelevantInputs(&first)
	if isStorm {
		s.thinStorm()
	}
	for again := true; again && !s.isBudgetSpent(); {
		before := s.caseSize()
		s.dropSeedSwitches()
		s.dropInterrupts()
		s.dropFaultsAndOperations()
		s.trySingleInterrupt()
		s.simplifyFaultsAndOperations()
		s.compressTime()
		again = s.caseSize() < before || isStorm && s.searchForSmaller(1000, (*Case).isEasyToRead) ||
			s.tryOtherSeeds() || s.replaceTriggersWithTimes()
	}
	s.roundTimes()
	c = s.best
	result := s.runners[0].Replay(&c.Case, Options{Tell: true})
	if result.Failure == nil {
		return ShrinkResult{}, fmt.Errorf("%w: the same run fails only sometimes, so the system is not deterministic", ErrNothingToShrink)
	}
	c.Expect(&result)
	return ShrinkResult{Capsule: c, Result: result, Runs: s.runs, Complete: !s.isBudgetSpent()}, nil
}

// checkShrinkable returns an error wrapping ErrNothingToShrink unless r violates the expected rule and is fast enough
// to shrink.
func (c *Capsule) checkShrinkable(r *Result) error {
	why := ""
	switch rule := r.Failure.Rule(); {
	case r.Failure != nil && r.Failure.Slow:
		why = "each run takes seconds, and shrinking needs hundreds of runs"
	case r.Verdict == Undecided:
		why = "the run is undecided, so it may be correct"
	case rule == c.Rule && rule != "":
		return nil
	case rule == "" && c.Rule == "":
		why = "the capsule expects no violation, and the run has none"
	case rule == "":
		why = fmt.Sprintf("the capsule expects %q, but the run passes; the code or the capsule has changed", verdictText(c.Verdict, c.Rule))
	default:
		is := verdictText(r.Verdict, rule)
		why = fmt.Sprintf("the capsule expects %q, but the result is %q; to shrink that failure, change the line to \"expect %s\"",
			verdictText(c.Verdict, c.Rule), is, is)
	}
	return fmt.Errorf("%w: %s", ErrNothingToShrink, why)
}

type shrinker struct {
	best         Capsule
	room         leeway
	kind         Kind
	rule         string
	options      ShrinkOptions
	runners      []Runner
	budget       uint64 // events left
	eventsPerRun uint64 // number of events in a run of the best case
	runs         int
	searches     uint64 // the number of random candidates so far
	step         string
}

func (s *shrinker) caseSize() int { return len(s.best.Faults) + len(s.best.Operations) }

func (s *shrinker) isBudgetSpent() bool {
	return s.budget == 0 || s.options.Enough != nil && s.options.Enough()
}

// shrinkCandidate is one attempt at simplification. It modifies c, a copy of the smallest failing case found so far,
// and returns false if there is nothing to change.
type shrinkCandidate func(c *Case) (ok bool)

// acceptFirstFailing runs the candidates until one still violates the rule, and stores its case in s.best. Candidates
// run concurrently, but the first in list order wins, so the result is deterministic. It returns the index of that
// candidate, or len(list) if there is none.
func (s *shrinker) acceptFirstFailing(list []shrinkCandidate) int {
	type attempt struct {
		change Case
		index  int
		events uint64
		broken bool
	}
	for next := 0; next < len(list) && !s.isBudgetSpent(); {
		var batch []attempt
		for ; next < len(list) && len(batch) < len(s.runners); next++ {
			a := attempt{change: s.best.clone(), index: next}
			if list[next](&a.change) {
				batch = append(batch, a)
			}
		}
		var group sync.WaitGroup
		for i := range batch {
			group.Go(func() {
				a := &batch[i]
				result := replayFor(s.rule, s.runners[i], &a.change)
				a.events = result.Events + 200            // charge for creating the world
				if result.Failure.Rule() == blockedRule { // each such run takes seconds, and leaves a goroutine behind
					a.events = math.MaxUint64
				}
				a.broken = result.Failure != nil && result.Failure.Kind == s.kind && result.Failure.Rule() == s.rule
			})
		}
		group.Wait()
		for i := range batch {
			s.runs++
			s.budget -= min(s.budget, batch[i].events)
			if batch[i].broken {
				s.eventsPerRun = batch[i].events
				s.best.Case = batch[i].change
				s.reportProgress()
				return batch[i].index
			}
		}
		s.reportProgress()
	}
	return len(list)
}

// historyReplayer is a Runner that can end a run as soon as its history is complete, and check only that.
type historyReplayer interface {
	replayHistory(c *Case) Result
}

// replayFor runs as much of a case as it takes to see a violation of the given rule.
func replayFor(rule string, r Runner, c *Case) Result {
	if quick, ok := r.(historyReplayer); ok && (rule == string(KindLinearizability) || rule == string(KindHistory)) {
		return quick.replayHistory(c)
	}
	return r.Replay(c, Options{})
}

func (s *shrinker) reportProgress() {
	if s.options.Progress != nil {
		s.options.Progress(ShrinkProgress{
			Faults: len(s.best.Faults), Operations: len(s.best.Operations), Runs: s.runs, Step: s.step,
		})
	}
}

// tryCandidate applies one simplification and reports whether the run still fails. If so, the simplified case replaces
// s.best.
func (s *shrinker) tryCandidate(change shrinkCandidate) bool {
	return s.acceptFirstFailing([]shrinkCandidate{change}) == 0
}

// tryEachCandidate tries the simplifications derive(0), derive(1) and so on until derive returns nil. Each is applied
// on top of the earlier ones that kept the run failing.
func (s *shrinker) tryEachCandidate(derive func(index int) shrinkCandidate) {
	for index := 0; ; {
		var list []shrinkCandidate
		for i := index; ; i++ {
			change := derive(i)
			if change == nil {
				break
			}
			list = append(list, change)
		}
		if len(list) == 0 || s.isBudgetSpent() {
			return
		}
		won := s.acceptFirstFailing(list)
		if won == len(list) {
			return
		}
		index += won + 1
	}
}

// dropIrrelevantInputs removes faults and operations that come after the failure, and faults that had no effect.
func (s *shrinker) dropIrrelevantInputs(first *Result) {
	s.step = "dropping irrelevant events"
	if at := first.Failure.At; at != 0 && first.Failure.Kind != KindPromise {
		s.tryCandidate(func(c *Case) bool {
			c.Faults = slices.DeleteFunc(c.Faults, func(f netsim.Fault) bool { return *startOf(&f) > at })
			c.Operations = slices.DeleteFunc(c.Operations, func(o Operation) bool { return o.At > at })
			return true
		})
	}
	s.tryCandidate(func(c *Case) bool {
		if len(first.Faults) != len(c.Faults) {
			return false
		}
		kept := c.Faults[:0]
		for i := range c.Faults {
			if first.Faults[i].Touched > 0 {
				kept = append(kept, c.Faults[i])
			}
		}
		c.Faults = kept
		return true
	})
}

// dropFaultsAndOperations removes as many faults and operations from the failing case as it can. It first tries to
// remove all faults, all operations or both, then all operations of each client, and then smaller and smaller chunks of
// the combined list.
func (s *shrinker) dropFaultsAndOperations() {
	s.step = "dropping"
	s.acceptFirstFailing([]shrinkCandidate{
		func(c *Case) bool {
			c.Faults = nil
			c.Operations = nil
			return true
		},
		func(c *Case) bool { c.Operations = nil; return true },
		func(c *Case) bool { c.Faults = nil; return true },
	})
	clients := 0
	for i := range s.best.Operations {
		clients = max(clients, s.best.Operations[i].Client+1)
	}
	s.tryEachCandidate(func(client int) shrinkCandidate {
		if client >= clients {
			return nil
		}
		return func(c *Case) bool {
			before := len(c.Operations)
			c.Operations = slices.DeleteFunc(c.Operations, func(o Operation) bool { return o.Client == client })
			return len(c.Operations) < before
		}
	})
	for piece := max(1, (s.caseSize()+1)/2); !s.isBudgetSpent(); piece = max(1, piece/2) {
		before := s.caseSize()
		s.dropChunks(piece, s.caseSize())
		if piece == 1 && s.caseSize() == before {
			return
		}
	}
}

// dropSeedSwitches tries to remove each mid-run switch to another seed (Case.Branches) from the failing case. These
// switches only affect random choices.
func (s *shrinker) dropSeedSwitches() {
	s.step = "dropping branches"
	for i := len(s.best.Branches) - 1; i >= 0; i-- {
		s.tryCandidate(func(c *Case) bool { c.Branches = slices.Delete(c.Branches, i, i+1); return true })
	}
}

// smallCaseSize is the number of faults and operations up to which a failing case is small enough to understand at a
// glance.
const smallCaseSize = 4

// replaceTriggersWithTimes replaces faults that are triggered by a probe with faults at fixed times, if that allows
// dropping the operations that led to the probe. Otherwise it keeps the triggers, because they explain a failure better
// than times do.
func (s *shrinker) replaceTriggersWithTimes() bool {
	waiting := slices.ContainsFunc(s.best.Faults, func(f netsim.Fault) bool { return f.When.Probe != "" })
	if !waiting || s.caseSize() <= smallCaseSize {
		return false
	}
	s.step = "replacing triggers with times"
	was := s.best
	result := s.runners[0].Replay(&s.best.Case, Options{})
	if len(result.Faults) != len(s.best.Faults) { // the run did not start, or a check panicked
		return false
	}
	s.acceptFirstFailing([]shrinkCandidate{func(c *Case) bool {
		for i := range c.Faults {
			if effect := result.Faults[i].Effect; effect.Kind != 0 {
				if c.Faults[i].When.Probe != "" {
					effect.At++ // a timed fault would otherwise precede the triggering event
				}
				c.Faults[i] = effect
			}
		}
		return true
	}})
	s.dropFaultsAndOperations()
	if s.caseSize() == len(was.Faults)+len(was.Operations) && !s.tryOtherSeeds() {
		s.best = was
		return false
	}
	return true
}

// tryOtherSeeds removes operations while also changing the seed, because removing a message changes the latencies of
// later ones. It reports whether it found a smaller case.
func (s *shrinker) tryOtherSeeds() bool {
	s.step = "trying other latencies"
	const most, events = 64, 500_000             // seeds per piece; event budget per piece size
	order := make([]int, len(s.best.Operations)) // by time
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(s.best.Operations[a].At, s.best.Operations[b].At) })
	for piece := (len(order) + 1) / 2; s.caseSize() > smallCaseSize && piece > 0; piece /= 2 {
		var list []shrinkCandidate
		pieces := uint64((len(order) + piece - 1) / piece)
		draws := min(most, 1+events/(pieces*(s.eventsPerRun+1)))
		for out := range slices.Chunk(order, piece) { // earliest first, since the failure involves late operations
			for draw := range draws {
				list = append(list, func(c *Case) bool {
					c.Seed += draw + 1
					for i := range c.Faults { // with fewer operations, everything happens earlier
						at := startOf(&c.Faults[i])
						*at -= *at / 8 * netsim.Time(draw/2%8)
					}
					kept := c.Operations[:0]
					for i, o := range c.Operations {
						if draw%2 == 1 { // start all clients at once, to provoke races
							o.At = s.best.Operations[order[0]].At
						}
						if !slices.Contains(out, i) {
							kept = append(kept, o)
						}
					}
					c.Operations = kept
					return true
				})
			}
		}
		if s.acceptFirstFailing(list) < len(list) {
			return true
		}
	}
	return false
}

// removeRangeCandidate returns a candidate that removes the elements in [start, end) from the combined list of faults
// and operations.
func removeRangeCandidate(start, end int) shrinkCandidate {
	return func(c *Case) bool {
		faults := len(c.Faults)
		c.Faults = slices.Delete(c.Faults, min(start, faults), min(end, faults))
		c.Operations = slices.Delete(c.Operations, max(start, faults)-faults, max(end, faults)-faults)
		return true
	}
}

// dropChunks tries to remove each chunk of the combined list of faults and operations once, from end backward.
func (s *shrinker) dropChunks(chunkSize, end int) {
	for end > 0 && !s.isBudgetSpent() {
		var list []shrinkCandidate
		var starts []int
		for e := end; e > 0; e -= chunkSize {
			start := max(0, e-chunkSize)
			starts = append(starts, start)
			list = append(list, removeRangeCandidate(start, e))
		}
		won := s.acceptFirstFailing(list)
		if won == len(list) {
			return
		}
		end = starts[won]
	}
}
