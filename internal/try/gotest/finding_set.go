//go:build !js && !wasip1

package gotest

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
)

// MaxSubtests is the number of subtests that a search distinguishes if they fail at the same assertion. If it reports
// more, then any other subtest may fail there too.
const MaxSubtests = 20

const (
	// maxPlaces limits the assertions, crashes and races that the search of one test explains.
	maxPlaces = 64
	// maxAttempts limits the investigations of a failure that have not improved its finding.
	maxAttempts = 8
	// reorderingDelay is the longest delay that merely changes the order of goroutines.
	reorderingDelay = netsim.Millisecond
)

// findingSet holds the best finding for each failure. The zero value is empty.
type findingSet struct {
	best        []*Finding
	index       map[failureKey]int // 1-based indexes of best
	subtests    map[string]int     // the number of findings, by the place of their key
	attempts    map[failureKey]int
	spread      map[string]bool // see findAffectedSubtests
	latestRound int             // in which a finding was added or improved
}

// slot returns the key under which a failure is kept. All failures that resemble one of the Goal compete for its slot.
func (o *Outcome) slot() failureKey {
	if o.likeness > Unlike {
		return failureKey{place: fmt.Sprint("target ", o.target)}
	}
	return o.key()
}

// of returns the finding for a failure, or nil.
func (s *findingSet) of(o *Outcome) *Finding {
	if i := s.index[o.slot()]; i > 0 {
		return s.best[i-1]
	}
	return nil
}

// twin returns a finding of another subtest with the same assertion, whose confirmed cause also applies to o, or nil.
func (s *findingSet) twin(o *Outcome) *Finding {
	place := o.key().place
	for _, f := range s.best {
		if (f.Cause == CauseDelay || f.Cause == CauseSeed) && f.Outcome.delayed == o.delayed && f.Outcome.name != o.name && f.Outcome.key().place == place {
			return f
		}
	}
	return nil
}

func (s *findingSet) countAttempt(o *Outcome) {
	if s.attempts == nil {
		s.attempts = map[failureKey]int{}
	}
	s.attempts[failureKey{place: o.slot().place}]++
}

// mayImprove reports whether the investigation of a failure in the given run may add a finding or improve one.
func (s *findingSet) mayImprove(run *Run, o *Outcome) bool {
	known, place := s.of(o), o.slot().place
	isWorthAnother := s.attempts[failureKey{place: place}] < maxAttempts
	switch {
	case known == nil && s.subtests[place] == 0:
		return isWorthAnother && (len(s.subtests) < maxPlaces || o.likeness > Unlike)
	case known == nil:
		return s.subtests[place] <= MaxSubtests && (isWorthAnother || s.twin(o) != nil)
	case o.likeness.class() != known.Outcome.likeness.class():
		return o.likeness > known.Outcome.likeness && (isWorthAnother || run.Pace == 0)
	case o.likeness > known.Outcome.likeness:
		return isWorthAnother
	case o.Race:
		return false
	case known.Cause == CauseDelay:
		return run.maxDelay() <= known.Least/2 && (isWorthAnother || len(run.Holds) == 1 && run.Pace == 0 && o.likeness == known.Outcome.likeness)
	case known.Cause == CauseSeed:
		return isWorthAnother && len(run.Holds) > 0 && run.maxDelay() <= reorderingDelay
	}
	return known.Cause == CauseSchedule && isWorthAnother
}

// offer keeps f if it is better than the finding for its failure, and returns the better one.
func (s *findingSet) offer(f *Finding, round int) *Finding {
	slot := f.Outcome.slot()
	switch i := s.index[slot]; {
	case i == 0:
		if s.index == nil {
			s.index, s.subtests, s.spread = map[failureKey]int{}, map[string]int{}, map[string]bool{}
		}
		s.best = append(s.best, f)
		if s.index[slot], s.subtests[slot.place] = len(s.best), s.subtests[slot.place]+1; f.Cause == CauseSeed && f.Seeds > 0 {
			s.countAttempt(&f.Outcome) // sampling is expensive, so it is not repeated for every subtest
		}
	case f.isBetterThan(s.best[i-1]):
		s.best[i-1] = f
	default:
		s.countAttempt(&f.Outcome)
		return s.best[i-1]
	}
	s.latestRound = round
	return f
}

// isBetterThan compares two findings for one failure. It prefers the closer likeness to the Goal, then a confirmed
// cause, then a delay that explains a failure of some seeds, then the shorter delay, and then a failure that undisturbed
// runs show.
func (f *Finding) isBetterThan(other *Finding) bool {
	switch a, b := f.Outcome.likeness, other.Outcome.likeness; {
	case a.class() != b.class():
		return a > b
	case (f.Cause == CauseSchedule) != (other.Cause == CauseSchedule):
		return other.Cause == CauseSchedule
	case a > b: // the same numbers in a message are weaker evidence than a much shorter delay
		return f.Least <= max(commonDelay, 4*other.Least)
	case a < b:
		return other.Least > max(commonDelay, 4*f.Least)
	case f.explains(other), other.explains(f):
		return f.Cause == CauseDelay
	case f.Least == other.Least:
		return f.Failures > 0 && other.Failures == 0
	}
	return f.Least < other.Least
}

// explains reports whether f names a delay that merely reorders goroutines, for a failure that other found by a seed.
func (f *Finding) explains(other *Finding) bool {
	return f.Cause == CauseDelay && f.Least <= reorderingDelay && other.Cause == CauseSeed
}

// sorted returns the findings: those like the Goal first, then races, then confirmed causes, and then by their delay.
func (s *findingSet) sorted() []*Finding {
	rank := func(f *Finding) int {
		switch {
		case f.Outcome.Race:
			return 0
		case f.Cause != CauseSchedule:
			return 1
		}
		return 2
	}
	return slices.SortedStableFunc(slices.Values(s.best), func(a, b *Finding) int {
		return cmp.Or(cmp.Compare(b.Outcome.likeness.class(), a.Outcome.likeness.class()), rank(a)-rank(b), cmp.Compare(a.Least, b.Least))
	})
}

// examine investigates the failures of a run that are new, or may be more likely than their findings. It returns a
// shorter delay that is worth trying at the same point, or zero: that delay may cause the same failure, or one that the
// longer delay has hidden.
func (x *DelaySearch) examine(run Run, o Outcome) (shorter netsim.Time) {
	o = x.withStableNames(run, o)
	for i := range o.failures {
		f, next := &o.failures[i], netsim.Time(0)
		if isNew := x.found.of(f) == nil; x.isWanted(&run, f) && x.found.mayImprove(&run, f) && (i == 0 || x.ctx.Err() == nil) {
			spent := x.spent
			if x.investigate(run, *f); isNew && x.found.of(f) != nil { // one failure must not use up the budget for the others
				x.spent = spent
			}
		}
		switch known := x.found.of(f); {
		case f.Race, f.follows:
		case known == nil && x.options.Goal != nil:
			next = shorterDelay(run.maxDelay())
		case known == nil:
		case known.Cause == CauseDelay:
			next = min(known.Least, run.maxDelay()) / 2
		default:
			next = reorderingDelay
		}
		if next >= shortestDelay && next < run.maxDelay() {
			shorter = max(shorter, next)
		}
	}
	return shorter
}
