package linear

import (
	"fmt"
	"iter"
	"math"

	"github.com/sequitur-kv/sequitur/checker"
)

// Sentinel times that are earlier and later than every real time.
const (
	beforeAllTimes int64 = math.MinInt64
	afterAllTimes  int64 = math.MaxInt64
)

// timedTransaction is a transaction or a standalone operation.
type timedTransaction struct {
	call, ret int64 // ret is afterAllTimes if there was no response
	first     int32 // its first operation
}

// equalTimeOrdering, also called a tie, records that one transaction (from) precedes another (to) because of session
// order or a token. Their times do not show this, because the first returned at exactly the time at which the second
// was sent.
type equalTimeOrdering struct{ from, to int32 }

// timeline holds the transactions of a history that observe or may change data, with their times and ordering.
type timeline struct {
	history     checker.History
	nodes       []timedTransaction
	next        []int32 // by operation: the next one of its transaction, or 0
	ties        []equalTimeOrdering
	unversioned *unversionedWrites
}

// newTimeline builds the timeline of h. It returns an error if the history is malformed, or if its times are missing or
// inconsistent.
func newTimeline(h checker.History) (*timeline, error) {
	t := &timeline{history: h, next: make([]int32, len(h.Operations)), unversioned: newUnversionedWrites(h)}
	if err := t.groupIntoTransactions(); err != nil {
		return nil, err
	}
	if err := t.assignTimes(); err != nil {
		return nil, err
	}
	if err := t.addSessionOrderings(); err != nil {
		return nil, err
	}
	return t, t.addTokenOrderings()
}

// operations returns the operations of a transaction with their indices.
func (t *timeline) operations(n timedTransaction) iter.Seq2[int32, *checker.Operation] {
	return func(yield func(int32, *checker.Operation) bool) {
		for i := n.first; yield(i, &t.history.Operations[i]) && t.next[i] != 0; {
			i = t.next[i]
		}
	}
}

func (t *timeline) firstOperation(n timedTransaction) *checker.Operation {
	return &t.history.Operations[n.first]
}

// observesOrChangesData reports whether an operation observes or may change anything.
func observesOrChangesData(op *checker.Operation) bool {
	return op.Outcome == checker.Acknowledged || op.Outcome != checker.Failed && op.Kind.Writes()
}

// groupIntoTransactions groups the operations into transactions and stores these in t.nodes. It returns an error if an
// operation is malformed.
func (t *timeline) groupIntoTransactions() error {
	all := t.history.Operations
	t.nodes = make([]timedTransaction, 0, len(all))
	latest := make(map[int]int) // by session
	for i := range all {
		op := &all[i]
		before, known := latest[op.Session]
		latest[op.Session] = i
		joins := known && op.Transaction != 0 && all[before].Transaction == op.Transaction
		fault := ""
		switch {
		case op.Kind < checker.Read || op.Kind > checker.ReadList:
			fault = "has no valid kind"
		case op.Outcome < checker.Acknowledged || op.Outcome > checker.Unmet:
			fault = "has no valid outcome"
		case joins && op.Outcome != all[before].Outcome:
			fault = "has a different outcome than its transaction"
		case op.Outcome == checker.Acknowledged && op.Kind.Writes() && op.Kind != checker.Delete &&
			op.Version == "":
			fault = "is an acknowledged write without a version"
		case joins:
			t.next[before] = int32(i)
		default:
			t.nodes = append(t.nodes, timedTransaction{first: int32(i)})
		}
		if fault != "" {
			return fmt.Errorf("the history is malformed: %s %s", t.operationLocation(int32(i)), fault)
		}
	}
	return nil
}

// assignTimes sets the times of the transactions, and drops those that neither observe nor change anything.
func (t *timeline) assignTimes() error {
	kept := t.nodes[:0]
	for _, n := range t.nodes {
		n.call, n.ret = afterAllTimes, beforeAllTimes
		matters := false
		for _, op := range t.operations(n) {
			matters = matters || observesOrChangesData(op) && (op.Outcome != checker.Unmet || op.Kind == checker.Swap)
			if op.Invoked != 0 || op.Returned != 0 {
				n.call, n.ret = min(n.call, op.Invoked), max(n.ret, op.Returned)
			}
		}
		untimed := n.call == afterAllTimes && n.ret == beforeAllTimes
		switch {
		case !matters:
			continue
		case t.firstOperation(n).Outcome == checker.Indeterminate:
			if n.ret = afterAllTimes; untimed {
				n.call = 0
			}
		case untimed:
			return fmt.Errorf("%s has no times; record the start and end time of each operation",
				t.operationLocation(n.first))
		case n.ret < n.call && n.ret == 0:
			return fmt.Errorf("%s has a start but no end; record its end time, or that its outcome "+
				"is unknown", t.operationLocation(n.first))
		case n.ret < n.call:
			return fmt.Errorf("%s returned before it was sent; %s", t.operationLocation(n.first), singleClockHint)
		default:
			n.ret = min(max(n.ret, beforeAllTimes+2), afterAllTimes-1)
		}
		n.call = min(max(n.call, beforeAllTimes+2), afterAllTimes-1)
		kept = append(kept, n)
	}
	t.nodes = kept
	return nil
}

const singleClockHint = "take all times from one clock that never goes back"

// addOrdering records that transaction from precedes transaction to, and reports whether their times are consistent
// with that.
func (t *timeline) addOrdering(from, to int32) bool {
	if t.nodes[from].ret == t.nodes[to].call {
		t.ties = append(t.ties, equalTimeOrdering{from, to})
	}
	return t.nodes[from].ret <= t.nodes[to].call
}

func (t *timeline) addSessionOrderings() error {
	answered := make(map[int]int32) // by session: its latest transaction with a response
	for i, n := range t.nodes {
		session := t.firstOperation(n).Session
		if before, known := answered[session]; known && !t.addOrdering(before, int32(i)) {
			return fmt.Errorf("the recorded times contradict the request order of session %s: %s was sent before %s "+
				"returned; put overlapping requests in separate sessions, and %s",
				t.sessionName(n.first), t.operationLocation(n.first), t.operationLocation(t.nodes[before].first),
				singleClockHint)
		}
		if n.ret != afterAllTimes {
			answered[session] = int32(i)
		}
	}
	return nil
}

func (t *timeline) addTokenOrderings() error {
	type giver struct {
		node, operation int32
		taker           int32 // the latest transaction that was sent with the token, plus one
	}
	givers := make(map[string]giver) // of the tokens that were used
	for i := range t.history.Operations {
		if token := t.history.Operations[i].After; token != "" {
			givers[token] = giver{operation: math.MaxInt32}
		}
	}
	for i, n := range t.nodes {
		for _, op := range t.operations(n) {
			if g, used := givers[op.After]; used {
				g.taker = int32(i) + 1
				givers[op.After] = g
			}
		}
		for at, op := range t.operations(n) {
			g, used := givers[op.Token]
			if echo := g.taker == int32(i)+1; used && !echo && op.Outcome == checker.Acknowledged && at < g.operation {
				givers[op.Token] = giver{node: int32(i), operation: at}
			}
		}
	}
	for i, n := range t.nodes {
		for at, op := range t.operations(n) {
			g, used := givers[op.After]
			if used && g.operation != math.MaxInt32 && g.node != int32(i) && !t.addOrdering(g.node, int32(i)) {
				return fmt.Errorf("the recorded times are inconsistent: %s was sent with the causal token %s "+
					"before %s received that token; %s",
					t.operationLocation(at), quoteTruncated(op.After), t.operationLocation(g.operation), singleClockHint)
			}
		}
	}
	return nil
}
