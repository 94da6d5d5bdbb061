package linear

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/internal/base/bounded"
)

// Defaults for limits that are 0.
const (
	defaultBytes      = 1 << 30
	defaultSteps      = 500_000_000
	defaultStepsPerOp = 1000 // added, so that length alone never makes a history undecided
	maxOperations     = 1 << 30
)

// Estimated memory use outside the search, in bytes.
const (
	bytesInTimeline  = 128 // for each operation of the history
	bytesInModel     = 288 // for each operation of the current part
	bytesInDiagnoser = 192 // for each node of a part that is explained
	bytesOfContent   = 160
)

// tasksPerWindow is the number of new tasks that porcupine gets at a time, so that its sets fit in one word.
const tasksPerWindow = 32

// Judge decides whether a history is linearizable. It can be used as checker.Options.Linearizer. A history that is
// malformed, has no times or exceeds the limits is Undecided, and Reason gives the remedy.
func Judge(h checker.History, limits checker.Limits) checker.Verdict {
	return checkHistory(h, limits, tasksPerWindow)
}

// Check fails a test, with an explanation, unless a history is linearizable. A history that is
// undecided, malformed or empty fails, too. Check reports whether the history passed.
func Check(t checker.T, h checker.History) bool {
	t.Helper()
	acknowledged := func(op checker.Operation) bool { return op.Outcome == checker.Acknowledged }
	switch v := Judge(h, checker.Limits{}); {
	case v.Status == checker.Violated:
		t.Errorf("the history is not linearizable:\n%s", v.Story)
	case v.Status == checker.Undecided:
		t.Errorf("linearizability is undecided: %s", v.Reason)
	case !slices.ContainsFunc(h.Operations, acknowledged):
		t.Errorf("the history has no acknowledged operation, so there is nothing to check")
	default:
		return true
	}
	return false
}

// checkRun holds the limits and the remaining budget for checking one history.
type checkRun struct {
	limits checker.Limits // with defaults filled in
	stride int
	steps  int64 // remaining steps
	room   int64 // the bytes that a part may use
}

func checkHistory(h checker.History, limits checker.Limits, stride int) checker.Verdict {
	n := int64(len(h.Operations))
	if limits.Operations <= 0 || limits.Operations > maxOperations {
		limits.Operations = maxOperations
	}
	limits.Bytes = cmp.Or(max(limits.Bytes, 0), defaultBytes)
	limits.Steps = cmp.Or(max(limits.Steps, 0), defaultSteps+defaultStepsPerOp*n)
	j := checkRun{limits: limits, stride: stride, steps: limits.Steps, room: limits.Bytes - bytesInTimeline*n}
	switch {
	case len(h.Operations) > limits.Operations:
		return undecidedVerdict(fmt.Sprintf("the history has %d operations, and the limit is %d; raise it, or "+
			"record a shorter history", n, limits.Operations))
	case j.room < 0:
		return undecidedVerdict(j.outOfMemoryReason(fmt.Sprintf("a history of %d operations", n)))
	}
	t, err := newTimeline(h)
	if err != nil {
		return undecidedVerdict(err.Error())
	}
	return t.adjustForUnattributedReads(j.checkTimeline(t))
}

// checkTimeline decides whether the whole history is linearizable. It checks independent keys separately.
func (j *checkRun) checkTimeline(t *timeline) checker.Verdict {
	s := t.groupByKeys()
	parts := t.splitIntoParts(s)
	if v := j.checkParts(t, parts); !v.OK() || !t.mergeGroupsByTies(s) {
		return v
	}
	// Each key has a valid order, but orderings between operations with equal times may make these orders incompatible.
	// They are compatible if no operation needs to take effect exactly at its response time. Keys are searched together
	// only if that fails.
	if early := t.withEarlyReturns(); early != nil && !slices.ContainsFunc(parts, func(p historyPart) bool {
		return j.checkPart(early, p, j.steps/2).status != checker.Holds
	}) {
		return newVerdict(checker.Holds)
	}
	return j.checkParts(t, t.splitIntoParts(s))
}

// checkParts checks independent parts of the history. Each part first gets its share of the steps, so that a hard part
// does not hide a violation in another. The hard parts then get the remaining steps.
func (j *checkRun) checkParts(t *timeline, parts []historyPart) checker.Verdict {
	type retry struct {
		historyPart
		partResult
	}
	var hard []retry
	nodes := len(t.nodes)
	for _, p := range parts {
		share := j.steps
		if len(p.nodes) < nodes {
			share = j.steps / int64(nodes) * int64(len(p.nodes))
		}
		nodes -= len(p.nodes)
		switch a := j.checkPart(t, p, share); a.status {
		case checker.Violated:
			return j.violationVerdict(t, p, a.reached)
		case checker.Undecided:
			hard = append(hard, retry{p, a})
		case checker.Holds:
		}
	}
	v := newVerdict(checker.Holds)
	for _, r := range hard {
		if !r.full && j.steps > r.steps {
			r.partResult = j.checkPart(t, r.historyPart, j.steps)
		}
		if r.status == checker.Violated {
			return j.violationVerdict(t, r.historyPart, r.reached)
		}
		if r.status == checker.Undecided && v.OK() {
			v = undecidedVerdict(j.undecidedReason(t, r.historyPart, r.partResult))
		}
	}
	return v
}

// partResult is the result of searching one part.
type partResult struct {
	status  checker.Status
	reached int64 // the responses up to this time have an order
	steps   int64 // the budget that it was given
	full    bool  // it ran out of memory
}

func (j *checkRun) checkPart(t *timeline, p historyPart, steps int64) partResult {
	m, room := j.buildModel(t, p)
	if room < 0 {
		return partResult{reached: beforeAllTimes, full: true}
	}
	budget := bounded.Budget{Steps: steps, Bytes: room}
	status, reached := m.searchForOrder(m.tasks, j.stride, &budget)
	j.steps -= steps - max(budget.Steps, 0)
	return partResult{status: status, reached: reached, steps: steps, full: budget.Bytes < 0}
}

// buildModel returns the model of a part and the memory that remains, which is negative if the model does not fit.
func (j *checkRun) buildModel(t *timeline, p historyPart) (*partModel, int64) {
	room := j.room
	for _, i := range p.nodes {
		for range t.operations(t.nodes[i]) {
			room -= bytesInModel
		}
	}
	m := newPartModel(t, p, room/bytesOfContent)
	if m == nil {
		return nil, -1
	}
	return m, room - bytesOfContent*int64(len(m.last))
}

// undecidedReason returns why a part is undecided.
func (j *checkRun) undecidedReason(t *timeline, p historyPart, a partResult) string {
	what := "the search for an order of " + t.describePart(p)
	if a.reached != beforeAllTimes {
		what += " beyond " + t.timeScale(a.reached).Format(a.reached)
	}
	if a.full {
		return j.outOfMemoryReason(what)
	}
	return fmt.Sprintf("%s takes more than %d steps; raise the limit on steps, or %s", what, j.limits.Steps,
		easierHistoryHint)
}

const easierHistoryHint = "record a history with fewer clients on a key, fewer timeouts, or a unique value for each write"

func (j *checkRun) outOfMemoryReason(what string) string {
	return fmt.Sprintf("%s needs more than %s; raise the limit on memory, or %s", what, formatBytes(j.limits.Bytes),
		easierHistoryHint)
}

func newVerdict(status checker.Status) checker.Verdict {
	return checker.Verdict{
		Level: checker.Linearizable, Status: status,
		Read: checker.None, Stale: checker.None, Newer: checker.None,
	}
}

func undecidedVerdict(reason string) checker.Verdict {
	v := newVerdict(checker.Undecided)
	v.Reason = reason
	return v
}
