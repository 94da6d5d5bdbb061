package checker

import "fmt"

// What a check takes for each thing that it holds, in bytes, with the room that slices grow into.
const (
	operationBytes = 90
	linkBytes      = 20
	rowBytes       = 56 // beside its components
	conflictBytes  = 32
	excerptBytes   = 600 // an operation that is copied, and judged again
)

// budget is what is left of the limits for one level.
type budget struct {
	limits       Limits
	bytes, steps int64
	effort       int64 // how many nodes and links a search for a better witness may visit
}

func newBudget(x *index, limits Limits) *budget {
	held := operationBytes*int64(len(x.key)) + linkBytes*int64(max(0, x.linksHeld()-x.reads))
	return &budget{limits: limits, bytes: limits.bytes() - held, steps: limits.steps(), effort: witnessEffort}
}

// linksHeld is how many links take memory. Those of lists have their room from the start.
func (x *index) linksHeld() int {
	if x.lists {
		return cap(x.links)
	}
	return len(x.links)
}

func (b *budget) spend(bytes int64) { b.bytes -= bytes }

// release returns bytes. A budget that was exhausted stays so.
func (b *budget) release(bytes int64) {
	if !b.exhausted() {
		b.bytes += bytes
	}
}

// exhausted reports whether more memory was needed than there is.
func (b *budget) exhausted() bool { return b.bytes < 0 }

// work counts steps, and reports whether there were enough.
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
