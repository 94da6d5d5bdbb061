package checker

import "fmt"

// These constants estimate how many bytes a check needs for each item that it stores, including spare slice capacity.
const (
	operationBytes = 90
	linkBytes      = 20
	rowBytes       = 56 // excluding its components
	conflictBytes  = 32
	excerptBytes   = 600 // per operation that is copied and checked again
)

// resourceBudget tracks the memory and steps that remain for checking one level.
type resourceBudget struct {
	limits       Limits
	bytes, steps int64
	effort       int64 // how many nodes and links a search for a better witness may visit
}

func newBudget(x *historyIndex, limits Limits) *resourceBudget {
	held := operationBytes*int64(len(x.key)) + linkBytes*int64(max(0, x.allocatedDependencyCount()-x.reads))
	return &resourceBudget{limits: limits, bytes: limits.byteLimit() - held, steps: limits.stepLimit(),
		effort: witnessEffort}
}

// allocatedDependencyCount returns the number of dependency links that occupy memory. For a history with lists, all
// links are allocated up front.
func (x *historyIndex) allocatedDependencyCount() int {
	if x.lists {
		return cap(x.links)
	}
	return len(x.links)
}

func (b *resourceBudget) chargeBytes(bytes int64) { b.bytes -= bytes }

// releaseBytes gives bytes back to the budget. An exhausted budget stays exhausted.
func (b *resourceBudget) releaseBytes(bytes int64) {
	if !b.isOutOfMemory() {
		b.bytes += bytes
	}
}

// isOutOfMemory reports whether the memory limit was exceeded.
func (b *resourceBudget) isOutOfMemory() bool { return b.bytes < 0 }

// chargeSteps charges steps to the budget and reports whether it is still within the step limit.
func (b *resourceBudget) chargeSteps(steps int) bool {
	b.steps -= int64(steps)
	return b.steps >= 0
}

func (l Limits) outOfMemoryVerdict() Verdict {
	return undecidedVerdict(fmt.Sprintf("the check needs more than %d KiB of memory; raise Limits.Bytes or record a shorter history",
		l.byteLimit()>>10))
}

func (l Limits) outOfStepsVerdict(search string) Verdict {
	return undecidedVerdict(fmt.Sprintf("the search for %s takes more than %s; raise Limits.Steps or record a shorter history",
		search, formatCount(l.stepLimit(), "step")))
}
