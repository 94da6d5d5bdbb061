package linear

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/internal/base/bounded"
)

// These defaults apply to the fields of checker.Limits that are 0.
const (
	defaultBytes      = 1 << 30
	defaultSteps      = 500_000_000
	defaultStepsPerOp = 1000 // added, so that length alone never makes a history undecided
	maxOperations     = 1 << 30
)

// Estimated memory use outside the search, in bytes.
const (
	bytesInTimeline  = 128 // for each operation of the history
	bytesInModel     = 288 // for each operation of the current partition
	bytesInDiagnoser = 192 // for each transaction of a partition that is explained
	bytesPerKeyState = 160
)

// transactionsPerWindow is the number of new transactions that are passed to the porcupine linearizability checker at a
// time. It is small enough for porcupine's bit sets to fit in one machine word.
const transactionsPerWindow = 32

// Judge decides whether a history is linearizable. It can be used as checker.Options.Linearizer. A history that is
// malformed, has no times or exceeds the limits is Undecided, and Verdict.Reason says how to fix that.
func Judge(h checker.History, limits checker.Limits) checker.Verdict {
	return checkHistory(h, limits, transactionsPerWindow)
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

// linearizabilityCheck holds the limits and the remaining budget for checking one history.
type linearizabilityCheck struct {
	limits checker.Limits // with defaults filled in
	stride int
	steps  int64 // remaining steps
	room   int64 // the bytes that a partition may use
}

func checkHistory(h checker.History, limits checker.Limits, stride int) checker.Verdict {
	n := int64(len(h.Operations))
	if limits.Operations <= 0 || limits.Operations > maxOperations {
		limits.Operations = maxOperations
	}
	limits.Bytes = cmp.Or(max(limits.Bytes, 0), defaultBytes)
	limits.Steps = cmp.Or(max(limits.Steps, 0), defaultSteps+defaultStepsPerOp*n)
	j := linearizabilityCheck{limits: limits, stride: stride, steps: limits.Steps,
		room: limits.Bytes - bytesInTimeline*n}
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
	return t.adjustForReadsWithUnknownSource(j.checkTimeline(t))
}

// checkTimeline decides whether the whole history is linearizable. It checks independent keys separately.
func (j *linearizabilityCheck) checkTimeline(t *timeline) checker.Verdict {
	s := t.groupTransactionsBySharedKeys()
	parts := t.splitIntoPartitions(s)
	if v := j.checkPartitions(t, parts); !v.OK() || !t.mergeGroupsLinkedByEqualTimes(s) {
		return v
	}
	// Each key has a valid order, but session order or tokens between operations with equal times may make the orders
	// of different keys incompatible. They are compatible if no operation needs to take effect exactly at its response
	// time, so check that first. The keys are searched together only if that check fails.
	if early := t.withEarlierResponseTimes(); early != nil &&
		!slices.ContainsFunc(parts, func(p historyPartition) bool {
			return j.checkPartition(early, p, j.steps/2).status != checker.Holds
		}) {
		return newVerdict(checker.Holds)
	}
	return j.checkPartitions(t, t.splitIntoPartitions(s))
}

// checkPartitions checks the independent partitions of the history. Each first gets a proportional share of the step
// limit, so that a hard partition does not hide a violation in another. The undecided ones then get the remaining
// steps.
func (j *linearizabilityCheck) checkPartitions(t *timeline, parts []historyPartition) checker.Verdict {
	type retry struct {
		historyPartition
		partitionResult
	}
	var hard []retry
	nodes := len(t.nodes)
	for _, p := range parts {
		share := j.steps
		if len(p.nodes) < nodes {
			share = j.steps / int64(nodes) * int64(len(p.nodes))
		}
		nodes -= len(p.nodes)
		switch a := j.checkPartition(t, p, share); a.status {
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
			r.partitionResult = j.checkPartition(t, r.historyPartition, j.steps)
		}
		if r.status == checker.Violated {
			return j.violationVerdict(t, r.historyPartition, r.reached)
		}
		if r.status == checker.Undecided && v.OK() {
			v = undecidedVerdict(j.undecidedReason(t, r.historyPartition, r.partitionResult))
		}
	}
	return v
}

// partitionResult is the result of the linearizability search for one independent partition of the history.
type partitionResult struct {
	status  checker.Status
	reached int64 // the responses up to this time have an order
	steps   int64 // the budget that it was given
	full    bool  // it ran out of memory
}

func (j *linearizabilityCheck) checkPartition(t *timeline, p historyPartition, steps int64) partitionResult {
	m, room := j.buildModel(t, p)
	if room < 0 {
		return partitionResult{reached: beforeAllTimes, full: true}
	}
	budget := bounded.Budget{Steps: steps, Bytes: room}
	status, reached := m.searchForOrder(m.txns, j.stride, &budget)
	j.steps -= steps - max(budget.Steps, 0)
	return partitionResult{status: status, reached: reached, steps: steps, full: budget.Bytes < 0}
}

// buildModel encodes one partition of the history for the search. It also returns the remaining memory in bytes, which
// is negative if the model does not fit.
func (j *linearizabilityCheck) buildModel(t *timeline, p historyPartition) (*partitionModel, int64) {
	room := j.room
	for _, i := range p.nodes {
		for range t.operations(t.nodes[i]) {
			room -= bytesInModel
		}
	}
	m := newPartitionModel(t, p, room/bytesPerKeyState)
	if m == nil {
		return nil, -1
	}
	return m, room - bytesPerKeyState*int64(len(m.last))
}

// undecidedReason returns a message that names the step or memory limit at which the search of partition p stopped.
func (j *linearizabilityCheck) undecidedReason(t *timeline, p historyPartition, a partitionResult) string {
	what := "the search for an order of " + t.describePartition(p)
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

func (j *linearizabilityCheck) outOfMemoryReason(what string) string {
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
