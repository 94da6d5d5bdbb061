package checker

import (
	"slices"
	"strings"
)

// These constants estimate how many bytes a Stream needs for each item that it retains.
const (
	retainedOperationBytes = 560 // an operation, its metadata, its copy in findViolation, and a check's tables
	tableBytes             = 280 // the part of retainedOperationBytes that is used only during a check
	streamSessionBytes     = 120
	arcBytes               = 16
	assumptionBytes        = 40
)

// operationWindow holds the operations that a stream retains, in order of arrival. Its sessions are numbered without
// gaps. Each transaction has a unique number, so that two transactions do not merge when the operations between them
// are evicted.
type operationWindow struct {
	operations []Operation
	metadata   []operationMetadata
	sessions   map[int]*streamSession // by the caller's number
	known      []*streamSession       // the same sessions, as a slice
	numbered   []*streamSession       // by the number in operations

	transactions int  // number of transactions so far
	lists        bool // a list operation has been added
	deletions    bool // a deletion has been added

	used, room    int64 // bytes
	maxOperations int   // limit on len(operations)
}

// operationMetadata holds the arrival number and the known dependencies of an operation that a stream retains.
type operationMetadata struct {
	ordinal int64 // how many operations came before it

	// source is the write that the operation read, and tokenOrigin is the operation whose token it used. They are valid
	// once the consistency proof has verified its transaction. Each is an index or evictedOperation; source may also be
	// None.
	source, tokenOrigin int32
	verified            bool
}

// evictedOperation replaces the index of an operation that was evicted or never existed.
const evictedOperation = -2

// streamSession is the state that a Stream keeps for one client session.
type streamSession struct {
	session int // the caller's number
	number  int // in the window, or None while it has no operation there
	name    string
	ended   bool

	// transaction is the caller's number for the session's latest transaction, or 0. renumbered is the unique number
	// that the stream gave it.
	transaction, renumbered int
	outcome                 Outcome
	sealed                  bool // the stream has treated it as complete
}

// isInLatestTransaction reports whether op belongs to the session's latest transaction. c may be nil.
func (c *streamSession) isInLatestTransaction(op *Operation) bool {
	return c != nil && op.Transaction != 0 && op.Transaction == c.transaction
}

func newOperationWindow(bytes int64, operations int) operationWindow {
	return operationWindow{sessions: make(map[int]*streamSession), room: bytes, maxOperations: operations}
}

func (op *Operation) stringFieldPointers() [9]*string {
	return [...]*string{
		&op.Key, &op.Value, &op.Version, &op.Expected, &op.List.encoded, &op.Token, &op.After, &op.Node, &op.Note,
	}
}

func (op *Operation) totalStringBytes() int {
	return len(op.Key) + len(op.Value) + len(op.Version) + len(op.Expected) + len(op.List.encoded) +
		len(op.Token) + len(op.After) + len(op.Node) + len(op.Note)
}

func (op *Operation) retainedBytes() int64 {
	return retainedOperationBytes + int64(op.totalStringBytes())
}

func (w *operationWindow) hasRoomFor(op *Operation) bool {
	return len(w.operations) < w.maxOperations && w.used+op.retainedBytes() <= w.room
}

// hasEnoughFreeSpace reports whether at least an eighth of the space for retained operations is free. With less, the
// stream would have to evict again too soon.
func (w *operationWindow) hasEnoughFreeSpace() bool {
	return len(w.operations) <= w.maxOperations-w.maxOperations/8 && w.used <= w.room-w.room/8
}

func (w *operationWindow) sessionState(session int) *streamSession {
	c := w.sessions[session]
	if c == nil {
		c = &streamSession{session: session, number: None}
		w.sessions[session], w.known = c, append(w.known, c)
		w.used += streamSessionBytes
	}
	return c
}

func (w *operationWindow) setSessionName(session int, name string) {
	if c := w.sessionState(session); c.name != name {
		w.used += int64(len(name) - len(c.name))
		c.name = strings.Clone(name)
	}
}

// sessionNumber returns the number of session c within the window, and assigns one if c has none.
func (w *operationWindow) sessionNumber(c *streamSession) int {
	if c.number == None {
		c.number, w.numbered = len(w.numbered), append(w.numbered, c)
	}
	return c.number
}

func (w *operationWindow) appendOperation(op *Operation, ordinal int64) {
	c := w.sessionState(op.Session)
	if !c.isInLatestTransaction(op) {
		c.transaction, c.renumbered, c.outcome, c.sealed = op.Transaction, 0, op.Outcome, false
		if op.Transaction != 0 {
			w.transactions = max(w.transactions+1, 1) // it may overflow with 32 bits
			c.renumbered = w.transactions
		}
	}
	if n := len(w.operations); n == cap(w.operations) {
		grown := make([]Operation, n, min(4*n+16, w.maxOperations, int(min(w.room/retainedOperationBytes, 1<<30))))
		copy(grown, w.operations)
		w.operations = grown
	}
	w.operations, w.metadata = append(w.operations, *op), append(w.metadata, operationMetadata{ordinal: ordinal})
	w.used += op.retainedBytes()
	w.lists = w.lists || op.Kind == Append || op.Kind == ReadList
	w.deletions, c.ended = w.deletions || op.Kind == Delete, false

	kept := &w.operations[len(w.operations)-1]
	kept.Session, kept.Transaction = w.sessionNumber(c), c.renumbered
	var b strings.Builder
	b.Grow(op.totalStringBytes())
	for _, text := range kept.stringFieldPointers() {
		if start := b.Len(); *text == "" {
			*text = "" // even an empty substring keeps its parent alive
		} else {
			b.WriteString(*text)
			*text = b.String()[start:]
		}
	}
}

// isTransactionOpen reports whether more operations of op's transaction may still arrive.
func (w *operationWindow) isTransactionOpen(op *Operation) bool {
	c := w.numbered[op.Session]
	return c.transaction != 0 && op.Transaction == c.renumbered
}

// clearEchoedTokens removes the causal token from each response that only repeats a token that the same transaction
// sent. Otherwise, after part of the transaction is evicted, the store might appear to have issued the token to that
// transaction.
func (w *operationWindow) clearEchoedTokens() {
	for i, echo := range (History{Operations: w.operations}).echoedTokens() {
		if echo {
			w.operations[i].Token = ""
		}
	}
}

// operationLocation returns the line number or arrival number of retained operation i, for messages.
func (w *operationWindow) operationLocation(i int32) string {
	return locationOf(&w.operations[i], w.metadata[i].ordinal)
}

// historyOf returns a History of the given window operations, with the names of their sessions.
func (s *Stream) historyOf(operations []Operation) History {
	h := History{Operations: operations, Exact: s.Exact, Sessions: make([]string, len(s.numbered))}
	for i, c := range s.numbered {
		h.Sessions[i] = s.sessionName(c.session)
	}
	return h
}

// sessionName returns the display name of the session with the number that the caller passed to Stream.Add.
func (w *operationWindow) sessionName(session int) string {
	if c := w.sessions[session]; c != nil && c.name != "" {
		return c.name
	}
	return History{}.SessionName(session)
}

// evictAllExcept evicts the operations that keep does not select. It returns the new index of each operation, or
// evictedOperation.
func (s *Stream) evictAllExcept(keep []bool) (moved []int32) {
	moved = make([]int32, len(keep))
	numbered, n := slices.Clone(s.numbered), int32(0)
	for _, c := range numbered {
		c.number = None
	}
	s.numbered, s.used = s.numbered[:0], 0
	for i := range s.operations {
		op := &s.operations[i]
		c := numbered[op.Session]
		if op.Transaction == c.renumbered && (!keep[i] || s.metadata[i].verified) {
			c.sealed = true
		}
		if !keep[i] {
			moved[i] = evictedOperation
			s.logEviction(op, c.session, s.metadata[i].ordinal)
			continue
		}
		op.Session = s.sessionNumber(c)
		s.used += op.retainedBytes()
		moved[i], s.operations[n], s.metadata[n] = n, *op, s.metadata[i]
		n++
	}
	clear(s.operations[n:])
	s.operations, s.metadata = s.operations[:n], s.metadata[:n]
	s.known = slices.DeleteFunc(s.known, func(c *streamSession) bool {
		if c.number == None && (c.ended || c.transaction == 0 && c.name == "") {
			delete(s.sessions, c.session)
			return true
		}
		s.used += streamSessionBytes + int64(len(c.name))
		return false
	})
	return moved
}

// convertSwapToWrite turns a Swap into a plain Write, for a transaction whose reads are being dropped.
func (op *Operation) convertSwapToWrite() {
	if op.Kind == Swap {
		op.Kind, op.Expected = Write, ""
	}
}

// evictOldestOperations evicts operations after the consistency proof has been abandoned. It keeps the newer half of
// the window and, space permitting, the last earlier write of each key, which is the write that a stale read would
// contradict.
func (s *Stream) evictOldestOperations() {
	s.verified, s.arcs, s.assumedAbsent, s.claims = nil, nil, nil, nil
	half, spare := len(s.operations), s.room/2
	for ; half > 0 && len(s.operations)-half < s.maxOperations/2 &&
		spare >= s.operations[half-1].retainedBytes(); half-- {
		spare -= s.operations[half-1].retainedBytes()
	}
	old := make(map[int]bool) // transactions
	for i := range half {
		old[s.operations[i].Transaction] = true
	}
	keep, written := make([]bool, len(s.operations)), make(map[string]bool)
	spare = s.room / 4
	for i := len(keep) - 1; i >= 0; i-- {
		op := &s.operations[i]
		s.metadata[i].verified = i < half || op.Transaction != 0 && old[op.Transaction]
		switch {
		case !s.metadata[i].verified:
			keep[i] = true
		case op.Kind.Writes() && op.Outcome == Acknowledged && !written[op.Key] && len(written) < s.maxOperations/4:
			if spare -= op.retainedBytes(); spare >= 0 {
				keep[i], written[op.Key] = true, true
				op.convertSwapToWrite()
			}
		}
	}
	s.evictAllExcept(keep)
}
