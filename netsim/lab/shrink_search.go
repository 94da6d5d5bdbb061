package lab

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
)

// In a storm, each fault shifts everything after it. Removing one therefore ends the failure, even if it has nothing to
// do with the bug. The passes in this file remove faults and then search for the failure again, with other seeds.

// A case with at most this many faults and operations is easy to read.
const fewFaults, fewOperations = 4, 10

// searchBatch is the number of random candidates that are prepared at a time.
const searchBatch = 16

// thinStorm reduces the faults of a dense case, while its many operations can still show the bug. Some failures are too
// fragile for that. It then starts over with another seed that violates the same rule, and keeps the best result.
func (s *shrinker) thinStorm() {
	original, best := s.best, s.best
	slice := s.budget / 20
	reserve := s.budget / 6
	for attempt := 0; ; attempt++ {
		s.dropIneffectiveFaults()
		s.dropFaults()
		s.searchForSmaller(50, (*Case).hasFewFaults)
		for len(s.best.Faults) > fewFaults+attempt && s.searchWithin(slice, s.keepWindow) {
			s.dropIneffectiveFaults()
			s.dropFaults()
		}
		if len(s.best.Faults) < len(best.Faults) {
			best = s.best
		}
		if len(best.Faults) <= min(fewFaults+1+attempt, 2*fewFaults) || s.budget < reserve+slice {
			break
		}
		s.best = original
		reseed := func(c *Case, draw *netsim.Stream) {
			c.Seed = draw.Below(maxVariantSeed)
			if len(best.Faults) > 2*fewFaults && draw.Below(4) > 0 { // this storm may find the bug only by a rare chance
				*c = original.System.Draw(c.Seed)
			}
		}
		if !s.searchWithin(s.budget-reserve, reseed) {
			break
		}
	}
	s.best = best
}

// searchWithin tries random changes until one still fails, or until they have taken the given number of events.
func (s *shrinker) searchWithin(events uint64, change func(c *Case, draw *netsim.Stream)) bool {
	for floor := s.budget - min(s.budget, events); s.budget > floor && !s.isBudgetSpent(); {
		if s.tryRandom(change) {
			return true
		}
	}
	return false
}

// keepWindow reduces a case to a few consecutive faults, mostly its last ones, and those that last throughout. Such a
// run is short, so that many seeds can be tried.
func (s *shrinker) keepWindow(c *Case, draw *netsim.Stream) {
	slices.SortStableFunc(c.Faults, func(a, b netsim.Fault) int { return cmp.Compare(*startOf(&a), *startOf(&b)) })
	before := len(c.Faults)
	count := 1 + int(draw.Below(uint64(min(len(c.Faults)-1, 2*fewFaults))))
	end := len(c.Faults) - int(draw.Below(1+draw.Below(uint64(len(c.Faults)-count+1))))
	from := *startOf(&c.Faults[end-count])
	last := c.Faults[end-1]
	until := *startOf(&last) + min(last.For, netsim.Second) + draw.Between(0, 2*netsim.Second)
	c.Faults = c.Faults[:end]
	c.Operations = slices.DeleteFunc(c.Operations, func(o Operation) bool { return o.At > until })
	c.dropBeginning(from, draw, s.room)
	if len(c.Faults) == before { // all earlier faults reach into the window
		c.Faults = deleteRandomRange(c.Faults, draw)
	}
	c.vary(draw, s.room)
}

func (c *Case) hasFewFaults() bool { return len(c.Faults) <= fewFaults }

// tryRandom tries a batch of random changes, and reports whether one of them still fails.
func (s *shrinker) tryRandom(change func(c *Case, draw *netsim.Stream)) bool {
	list := make([]shrinkCandidate, searchBatch)
	for i := range list {
		s.searches++
		draw := netsim.Seed(s.searches).Stream("shrink")
		list[i] = func(c *Case) bool {
			change(c, &draw)
			return true
		}
	}
	return s.acceptFirstFailing(list) < len(list)
}

func (c *Case) isEasyToRead() bool {
	return c.hasFewFaults() && len(c.Operations) <= fewOperations
}

// searchForSmaller removes faults and operations as long as a variant of the smaller case still fails, or until the
// case is small enough. It gives up after patience runs without progress.
func (s *shrinker) searchForSmaller(patience int, isSmall func(c *Case) bool) (improved bool) {
	s.step = "searching nearby"
	for idle := 0; idle < patience && !isSmall(&s.best.Case) && !s.isBudgetSpent(); idle += searchBatch {
		before := s.caseSize()
		if !s.tryRandom(s.thin) {
			continue
		}
		s.dropIneffectiveFaults()
		if s.caseSize() < before {
			s.dropFaults()
			idle = 0
			improved = true
		}
	}
	return improved
}

// thin removes a random part of a case, and varies the rest.
func (s *shrinker) thin(c *Case, draw *netsim.Stream) {
	switch how := draw.Below(8); {
	case how == 0: // a variant of the same size may be less fragile
	case how <= 3: // a bug needs only the last moments before it shows
		starts := c.startTimes()
		if len(starts) > 0 {
			c.dropBeginning(starts[draw.Below(uint64(len(starts)))], draw, s.room)
		}
	case len(c.Faults) <= fewFaults:
		c.Operations = deleteRandomRange(c.Operations, draw)
	case how == 4: // a whole pattern
		one := c.Faults[draw.Below(uint64(len(c.Faults)))]
		c.Faults = slices.DeleteFunc(c.Faults, func(f netsim.Fault) bool { return f.Kind == one.Kind })
	case how == 5: // one long fault may do the work of two
		i := int(draw.Below(uint64(len(c.Faults) - 1)))
		c.Faults[i].For = min(c.Faults[i].For+c.Faults[i+1].For, c.ChaosEnd)
		c.Faults = slices.Delete(c.Faults, i+1, i+2)
	default:
		c.Faults = deleteRandomRange(c.Faults, draw)
	}
	seed := c.Seed
	c.vary(draw, s.room)
	if draw.Below(4) == 0 {
		c.Seed = seed
	}
}

// deleteRandomRange deletes a few neighboring elements, and rarely up to half of them.
func deleteRandomRange[T any](list []T, draw *netsim.Stream) []T {
	first := int(draw.Below(uint64(len(list))))
	count := 1 + int(draw.Below(1+draw.Below(uint64(len(list)/2))))
	return slices.Delete(list, first, min(first+count, len(list)))
}

// dropBeginning removes the faults that are over by the given time, and most earlier operations. It moves the rest to
// the start of the run.
func (c *Case) dropBeginning(until netsim.Time, draw *netsim.Stream, room leeway) {
	c.Faults = slices.DeleteFunc(c.Faults, func(f netsim.Fault) bool {
		return *startOf(&f) < until && *startOf(&f)+f.For <= until+netsim.Second/10
	})
	cut := max(0, until-draw.Between(0, 1000)*netsim.Millisecond)
	earlier := min(0, room.begins-cut)
	c.Operations = slices.DeleteFunc(c.Operations, func(o Operation) bool { return o.At+o.Timeout < cut })
	for i := range c.Faults {
		at := startOf(&c.Faults[i])
		*at = room.move(*at, earlier, c.ChaosEnd)
	}
	for i := range c.Operations {
		c.Operations[i].At = room.move(c.Operations[i].At, earlier, c.Settled)
	}
}

// dropFaults removes as many faults as it can without changing anything else.
func (s *shrinker) dropFaults() {
	for piece := (len(s.best.Faults) + 1) / 2; piece > 0; piece /= 2 {
		s.dropChunks(piece, len(s.best.Faults))
	}
}

// dropIneffectiveFaults removes the faults that had no effect, and the faults and operations after the failure.
func (s *shrinker) dropIneffectiveFaults() {
	result := s.runners[0].Replay(&s.best.Case, Options{})
	if len(result.Faults) != len(s.best.Faults) || result.Failure == nil { // the run did not start, or a check panicked
		return
	}
	until := result.Failure.At
	if culprit := result.Failure.Operation; until == 0 && culprit > 0 {
		until = s.best.Operations[culprit-1].At + s.best.Operations[culprit-1].Timeout
	}
	for _, end := range []netsim.Time{until, until + 2*netsim.Second, s.best.End} {
		accepted := s.tryCandidate(func(c *Case) bool {
			kept := c.Faults[:0]
			for i, f := range c.Faults {
				if result.Faults[i].Touched > 0 && result.Faults[i].Began <= end {
					kept = append(kept, f)
				}
			}
			c.Faults = kept
			c.Operations = slices.DeleteFunc(c.Operations, func(o Operation) bool { return o.At > end })
			return true
		})
		if accepted {
			return
		}
	}
}
