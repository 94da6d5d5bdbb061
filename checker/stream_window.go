package checker

import (
	"slices"
	"strings"
)

// Estimated memory per item of a stream, in bytes.
const (
	heldBytes       = 560 // an operation, its mark, its copy in findViolation, and a check's tables
	tableBytes      = 280 // the part of heldBytes that is used only during a check
	clientBytes     = 120
	arcBytes        = 16
	assumptionBytes = 40
)

// window holds the operations that a stream retains, in order of arrival. Its sessions are numbered without gaps.
// Each transaction has a unique number, so that two transactions do not merge when the operations between them are
// evicted.
type window struct {
	operations []Operation
	marks      []mark
	clients    map[int]*client // by the caller's number
	known      []*client       // the same clients, as a slice
	numbered   []*client       // by the number in operations

	transactions int  // number of transactions so far
	lists        bool // a list operation has been added
	deletions    bool // a deletion has been added

	used, room    int64 // bytes
	maxOperations int   // limit on len(operations)
}

// mark is the window's metadata for an operation.
type mark struct {
	ordinal int64 // how many operations came before it

	// Once its transaction is settled: the write that it read, and the operation whose token it used.
	// Both are indices or gone; the source may be None.
	source, tokenOrigin int32
	settled             bool
}

// gone stands for an operation that was evicted or never existed.
const gone = -2

// client is a session.
type client struct {
	session int // the caller's number
	number  int // in the window, or None while it has no operation there
	name    string
	ended   bool

	// Its latest transaction, by the caller's number (or 0) and by that of the window.
	transaction, renumbered int
	outcome                 Outcome
	sealed                  bool // the stream has treated it as complete
}

// continues reports whether op belongs to the client's latest transaction. c may be nil.
func (c *client) continues(op *Operation) bool {
	return c != nil && op.Transaction != 0 && op.Transaction == c.transaction
}

func newWindow(bytes int64, operations int) window {
	return window{clients: make(map[int]*client), room: bytes, maxOperations: operations}
}

func (op *Operation) texts() [9]*string {
	return [...]*string{
		&op.Key, &op.Value, &op.Version, &op.Expected, &op.List.encoded, &op.Token, &op.After, &op.Node, &op.Note,
	}
}

func (op *Operation) textBytes() int {
	return len(op.Key) + len(op.Value) + len(op.Version) + len(op.Expected) + len(op.List.encoded) +
		len(op.Token) + len(op.After) + len(op.Node) + len(op.Note)
}

func (op *Operation) cost() int64 { return heldBytes + int64(op.textBytes()) }

func (w *window) fits(op *Operation) bool {
	return len(w.operations) < w.maxOperations && w.used+op.cost() <= w.room
}

// hasHeadroom reports whether at least an eighth of the window is free, which makes the cost of the next round
// worthwhile.
func (w *window) hasHeadroom() bool {
	return len(w.operations) <= w.maxOperations-w.maxOperations/8 && w.used <= w.room-w.room/8
}

func (w *window) client(session int) *client {
	c := w.clients[session]
	if c == nil {
		c = &client{session: session, number: None}
		w.clients[session], w.known = c, append(w.known, c)
		w.used += clientBytes
	}
	return c
}

func (w *window) name(session int, name string) {
	if c := w.client(session); c.name != name {
		w.used += int64(len(name) - len(c.name))
		c.name = strings.Clone(name)
	}
}

// number returns the number of a client in the window, and gives it one if need be.
func (w *window) number(c *client) int {
	if c.number == None {
		c.number, w.numbered = len(w.numbered), append(w.numbered, c)
	}
	return c.number
}

func (w *window) append(op *Operation, ordinal int64) {
	c := w.client(op.Session)
	if !c.continues(op) {
		c.transaction, c.renumbered, c.outcome, c.sealed = op.Transaction, 0, op.Outcome, false
		if op.Transaction != 0 {
			w.transactions = max(w.transactions+1, 1) // it may overflow with 32 bits
			c.renumbered = w.transactions
		}
	}
	if n := len(w.operations); n == cap(w.operations) {
		grown := make([]Operation, n, min(4*n+16, w.maxOperations, int(min(w.room/heldBytes, 1<<30))))
		copy(grown, w.operations)
		w.operations = grown
	}
	w.operations, w.marks = append(w.operations, *op), append(w.marks, mark{ordinal: ordinal})
	w.used += op.cost()
	w.lists = w.lists || op.Kind == Append || op.Kind == ReadList
	w.deletions, c.ended = w.deletions || op.Kind == Delete, false

	kept := &w.operations[len(w.operations)-1]
	kept.Session, kept.Transaction = w.number(c), c.renumbered
	var b strings.Builder
	b.Grow(op.textBytes())
	for _, text := range kept.texts() {
		if start := b.Len(); *text == "" {
			*text = "" // even an empty substring keeps its parent alive
		} else {
			b.WriteString(*text)
			*text = b.String()[start:]
		}
	}
}

// unfinished reports whether more operations of an operation's transaction may come.
func (w *window) unfinished(op *Operation) bool {
	c := w.numbered[op.Session]
	return c.transaction != 0 && op.Transaction == c.renumbered
}

// dropEchoes clears the tokens that merely echo one sent by the same transaction. Otherwise, evicting part of the
// transaction could make it look like the token's origin.
func (w *window) dropEchoes() {
	for i, echo := range (History{Operations: w.operations}).echoes() {
		if echo {
			w.operations[i].Token = ""
		}
	}
}

// locate names an operation of the window.
func (w *window) locate(i int32) string { return locate(&w.operations[i], w.marks[i].ordinal) }

// history returns operations of the window with the names of their sessions.
func (s *Stream) history(operations []Operation) History {
	h := History{Operations: operations, Exact: s.Exact, Sessions: make([]string, len(s.numbered))}
	for i, c := range s.numbered {
		h.Sessions[i] = s.sessionName(c.session)
	}
	return h
}

// sessionName names a session by the caller's number.
func (w *window) sessionName(session int) string {
	if c := w.clients[session]; c != nil && c.name != "" {
		return c.name
	}
	return History{}.SessionName(session)
}

// compact evicts the operations that keep does not select. It returns the new index of each operation, or gone.
func (s *Stream) compact(keep []bool) (moved []int32) {
	moved = make([]int32, len(keep))
	numbered, n := slices.Clone(s.numbered), int32(0)
	for _, c := range numbered {
		c.number = None
	}
	s.numbered, s.used = s.numbered[:0], 0
	for i := range s.operations {
		op := &s.operations[i]
		c := numbered[op.Session]
		if op.Transaction == c.renumbered && (!keep[i] || s.marks[i].settled) {
			c.sealed = true
		}
		if !keep[i] {
			moved[i] = gone
			s.logEviction(op, c.session, s.marks[i].ordinal)
			continue
		}
		op.Session = s.number(c)
		s.used += op.cost()
		moved[i], s.operations[n], s.marks[n] = n, *op, s.marks[i]
		n++
	}
	clear(s.operations[n:])
	s.operations, s.marks = s.operations[:n], s.marks[:n]
	s.known = slices.DeleteFunc(s.known, func(c *client) bool {
		if c.number == None && (c.ended || c.transaction == 0 && c.name == "") {
			delete(s.clients, c.session)
			return true
		}
		s.used += clientBytes + int64(len(c.name))
		return false
	})
	return moved
}

// swapToWrite turns a Swap into a plain Write, for a transaction whose reads are being dropped.
func (op *Operation) swapToWrite() {
	if op.Kind == Swap {
		op.Kind, op.Expected = Write, ""
	}
}

// dropOldest makes room without a proof. It keeps the newer half of the window and, space permitting, the last
// earlier write of each key, which is the write that a stale read would contradict.
func (s *Stream) dropOldest() {
	s.settled, s.arcs, s.assumedAbsent, s.claims = nil, nil, nil, nil
	half, spare := len(s.operations), s.room/2
	for ; half > 0 && len(s.operations)-half < s.maxOperations/2 && spare >= s.operations[half-1].cost(); half-- {
		spare -= s.operations[half-1].cost()
	}
	old := make(map[int]bool) // transactions
	for i := range half {
		old[s.operations[i].Transaction] = true
	}
	keep, written := make([]bool, len(s.operations)), make(map[string]bool)
	spare = s.room / 4
	for i := len(keep) - 1; i >= 0; i-- {
		op := &s.operations[i]
		s.marks[i].settled = i < half || op.Transaction != 0 && old[op.Transaction]
		switch {
		case !s.marks[i].settled:
			keep[i] = true
		case op.Kind.Writes() && op.Outcome == Acknowledged && !written[op.Key] && len(written) < s.maxOperations/4:
			if spare -= op.cost(); spare >= 0 {
				keep[i], written[op.Key] = true, true
				op.swapToWrite()
			}
		}
	}
	s.compact(keep)
}
