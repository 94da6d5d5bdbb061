package linear

import (
	"fmt"
	"iter"
	"math"

	"github.com/sequitur-kv/sequitur/checker"
)

// The moments before and after all others.
const (
	never   int64 = math.MinInt64
	forever int64 = math.MaxInt64
)

// node is a transaction or a standalone operation.
type node struct {
	call, ret int64 // ret is forever if there was no response
	first     int32 // its first operation
}

// tie orders two nodes whose times alone do not: the first returned at exactly the time at which the second was sent.
type tie struct{ from, to int32 }

// timeline is the nodes of a history that can matter, and their order.
type timeline struct {
	history     checker.History
	nodes       []node
	next        []int32 // by operation: the next one of its transaction, or 0
	ties        []tie
	unversioned *unversionedWrites
}

// newTimeline fails if the history is malformed, or if its times are missing or cannot be right.
func newTimeline(h checker.History) (*timeline, error) {
	t := &timeline{history: h, next: make([]int32, len(h.Operations)), unversioned: newUnversionedWrites(h)}
	if err := t.gather(); err != nil {
		return nil, err
	}
	if err := t.time(); err != nil {
		return nil, err
	}
	if err := t.orderSessions(); err != nil {
		return nil, err
	}
	return t, t.orderTokens()
}

// operations returns the operations of a node with their indices.
func (t *timeline) operations(n node) iter.Seq2[int32, *checker.Operation] {
	return func(yield func(int32, *checker.Operation) bool) {
		for i := n.first; yield(i, &t.history.Operations[i]) && t.next[i] != 0; {
			i = t.next[i]
		}
	}
}

func (t *timeline) head(n node) *checker.Operation { return &t.history.Operations[n.first] }

// counts reports whether an operation observes or may change anything.
func counts(op *checker.Operation) bool {
	return op.Outcome == checker.Acknowledged || op.Outcome != checker.Failed && op.Kind.Writes()
}

// gather joins operations into nodes.
func (t *timeline) gather() error {
	all := t.history.Operations
	t.nodes = make([]node, 0, len(all))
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
			t.nodes = append(t.nodes, node{first: int32(i)})
		}
		if fault != "" {
			return fmt.Errorf("the history is malformed: %s %s", t.place(int32(i)), fault)
		}
	}
	return nil
}

// time sets the times of the nodes, and drops those that neither observe nor change anything.
func (t *timeline) time() error {
	kept := t.nodes[:0]
	for _, n := range t.nodes {
		n.call, n.ret = forever, never
		matters := false
		for _, op := range t.operations(n) {
			matters = matters || counts(op) && (op.Outcome != checker.Unmet || op.Kind == checker.Swap)
			if op.Invoked != 0 || op.Returned != 0 {
				n.call, n.ret = min(n.call, op.Invoked), max(n.ret, op.Returned)
			}
		}
		untimed := n.call == forever && n.ret == never
		switch {
		case !matters:
			continue
		case t.head(n).Outcome == checker.Indeterminate:
			if n.ret = forever; untimed {
				n.call = 0
			}
		case untimed:
			return fmt.Errorf("%s has no times; record the start and end time of each operation",
				t.place(n.first))
		case n.ret < n.call && n.ret == 0:
			return fmt.Errorf("%s has a start but no end; record its end time, or that its outcome "+
				"is unknown", t.place(n.first))
		case n.ret < n.call:
			return fmt.Errorf("%s returned before it was sent; %s", t.place(n.first), oneClock)
		default:
			n.ret = min(max(n.ret, never+2), forever-1)
		}
		n.call = min(max(n.call, never+2), forever-1)
		kept = append(kept, n)
	}
	t.nodes = kept
	return nil
}

const oneClock = "take all times from one clock that never goes back"

// order notes that one node comes before another, and reports whether their times agree.
func (t *timeline) order(from, to int32) bool {
	if t.nodes[from].ret == t.nodes[to].call {
		t.ties = append(t.ties, tie{from, to})
	}
	return t.nodes[from].ret <= t.nodes[to].call
}

func (t *timeline) orderSessions() error {
	answered := make(map[int]int32) // by session: its latest node with a response
	for i, n := range t.nodes {
		session := t.head(n).Session
		if before, known := answered[session]; known && !t.order(before, int32(i)) {
			return fmt.Errorf("the times contradict the order of session %s: %s was sent before %s "+
				"returned; put overlapping requests in separate sessions, and %s",
				t.session(n.first), t.place(n.first), t.place(t.nodes[before].first), oneClock)
		}
		if n.ret != forever {
			answered[session] = int32(i)
		}
	}
	return nil
}

func (t *timeline) orderTokens() error {
	type giver struct {
		node, operation int32
		taker           int32 // the latest node that was sent with the token, plus one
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
			if used && g.operation != math.MaxInt32 && g.node != int32(i) && !t.order(g.node, int32(i)) {
				return fmt.Errorf("the times contradict a token: %s was sent with %s before %s got it; %s",
					t.place(at), quote(op.After), t.place(g.operation), oneClock)
			}
		}
	}
	return nil
}
