package checker

import "fmt"

// Estimated memory per item of a check, in bytes, including spare slice capacity.
const (
	operationBytes = 90
	linkBytes      = 20
	rowBytes       = 56 // excluding its components
	conflictBytes  = 32
	excerptBytes   = 600 // per operation that is copied and checked again
)

// budget tracks the memory and steps that remain for checking one level.
type budget struct {
	limits       Limits
	bytes, steps int64
	effort       int64 // how many nodes and links a search for a better witness may visit
}

func newBudget(x *index, limits Limits) *budget {
	held := operationBytes*int64(len(x.key)) + linkBytes*int64(max(0, x.linksHeld()-x.reads))
	return &budget{limits: limits, bytes: limits.bytes() - held, steps: limits.steps(), effort: witnessEffort}
}

// linksHeld returns the number of links that occupy memory. With lists, all are allocated up front.
func (x *index) linksHeld() int {
	if x.lists {
		return cap(x.links)
	}
	return len(x.links)
}

func (b *budget) spend(bytes int64) { b.bytes -= bytes }

// release gives bytes back to the budget. An exhausted budget stays exhausted.
func (b *budget) release(bytes int64) {
	if !b.exhausted() {
		b.bytes += bytes
	}
}

// exhausted reports whether the memory limit was exceeded.
func (b *budget) exhausted() bool { return b.bytes < 0 }

// work charges steps to the budget and reports whether it is still within the step limit.
func (b *budget) work(steps int) bool {
	b.steps -= int64(steps)
	return b.steps >= 0
}

func (l Limits) outOfMemory() Verdict {
	return undecided(fmt.Sprintf("the check needs more than %d KiB of memory; raise Limits.Bytes or record a shorter history",
		l.bytes()>>10))
}

func (l Limits) outOfSteps(search string) Verdict {
	return undecided(fmt.Sprintf("the search for %s takes more than %s; raise Limits.Steps or record a shorter history",
		search, l.stepsInWords()))
}

func (l Limits) stepsInWords() string {
	if l.steps() == 1 {
		return "1 step"
	}
	return decimal(l.steps()) + " steps"
}
