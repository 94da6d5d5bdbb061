package checker

import (
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/sequitur-kv/sequitur/checker/internal/unversioned"
)

// ErrMalformed is wrapped by every error about a history or final state that cannot be checked because it was
// recorded incorrectly.
var ErrMalformed = errors.New("checker: malformed input")

// operationFlags are flags that cache the properties of an operation, so the check need not load it again.
type operationFlags uint8

const (
	flagRead         operationFlags = 1 << iota // it read or expected a version, provided that it took effect
	flagWrite                                   // it wrote, provided that it took effect
	flagList                                    // its key is a list
	flagAcknowledged                            // it was acknowledged
	flagOverwritten                             // a later write of its transaction has the same key
	flagHasToken                                // it was sent with a token
)

// historyIndex is a history in compact, numbered form. Transactions are numbered in the order of their first
// operations, and a standalone operation counts as a transaction.
type historyIndex struct {
	history History

	// By operation.
	flags       []operationFlags
	key         []int32 // by first appearance
	transaction []int32
	next        []int32 // in its transaction, or None; nil if all operations stand alone
	source      []int32 // of a read: the first write with its version, or None

	// By transaction.
	head      []int32 // its first operation
	session   []int32
	previous  []int32 // the latest acknowledged one before it in its session, or None
	firstLink []int32 // its start in links; has a final sentinel

	links        []dependencyLink
	choices      []ambiguousRead
	unattributed []int32 // reads that are ignored because their write cannot be determined
	longest      []int32 // by key, if there are lists: the longest read, or None

	keys        map[string]int32
	sessions    int // one more than the greatest number
	versions    versionTable
	unversioned map[int32]*unversioned.Table // by key; empty if the history is Exact
	tokens      map[string]int32             // the origin of each
	reads       int
	lists       bool // some key is a list
	uncertain   bool // some write has an unknown outcome

	unsupported string // if not empty, why no graph can be built for this history
}

// newHistoryIndex validates and indexes a history of at most 2³⁰ operations.
func newHistoryIndex(history History) (*historyIndex, error) {
	n := len(history.Operations)
	numbers := make([]int32, 6*n)
	x := &historyIndex{
		history: history, flags: make([]operationFlags, n), keys: make(map[string]int32),
		key: numbers[:n:n], transaction: numbers[n : 2*n : 2*n], source: numbers[2*n : 3*n : 3*n],
		head: numbers[3*n : 3*n : 4*n], session: numbers[4*n : 4*n : 5*n], previous: numbers[5*n : 5*n],
		versions: newVersionTable(n),
	}
	var ends []sessionLatestOperations
	for i := range history.Operations {
		if i%keyBatchSize == 0 {
			x.assignKeyNumbers(i, min(i+keyBatchSize, n))
		}
		if err := x.validateOperation(i); err != nil {
			return nil, err
		}
		session := history.Operations[i].Session
		for len(ends) <= session {
			ends = append(ends, sessionLatestOperations{operation: None, acknowledged: None})
		}
		if err := x.addToTransaction(int32(i), &ends[session]); err != nil {
			return nil, err
		}
		if err := x.indexOperation(int32(i)); err != nil {
			return nil, err
		}
	}
	x.sessions, x.tokens = len(ends), history.tokenOrigins()
	x.collectReadsOfUnknownVersions()
	return x, nil
}

// validateOperation returns an error if operation i is malformed, regardless of the other operations.
func (x *historyIndex) validateOperation(i int) error {
	op := &x.history.Operations[i]
	switch {
	case op.Session < 0 || op.Session > len(x.history.Operations)+1<<16:
		return x.malformedError(i, "invalid session number %d; number the sessions from 0 without large gaps", op.Session)
	case op.Kind < Read || op.Kind > ReadList:
		return x.malformedError(i, "invalid kind %d; use Read, Write, Delete, Swap, Append or ReadList", op.Kind)
	case op.Outcome < Acknowledged || op.Outcome > Unmet:
		return x.malformedError(i, "invalid outcome %d; use Acknowledged, Indeterminate or Failed", op.Outcome)
	case op.Outcome == Unmet && op.Kind != Swap:
		return x.malformedError(i, "a %s has no condition that could be unmet", op.Kind)
	case op.Version == "" && op.Outcome == Acknowledged && op.Kind.Writes() && (op.Kind != Delete || x.history.Exact):
		return x.malformedError(i, "acknowledged %s of %q without a version; record the version that it created",
			op.Kind, truncateText(op.Key))
	}
	return nil
}

func (x *historyIndex) malformedError(operation int, format string, arguments ...any) error {
	return fmt.Errorf("%w: %s: %s", ErrMalformed, x.operationLocation(operation), fmt.Sprintf(format, arguments...))
}

// operationLocation identifies an operation for a message: by its line in the input file if that is known, or else by
// its index.
func (x *historyIndex) operationLocation(operation int) string {
	return locationOf(&x.history.Operations[operation], int64(operation))
}

// sessionLatestOperations holds the latest operation and the latest acknowledged transaction of a session while the
// index is built.
type sessionLatestOperations struct {
	operation    int32 // its latest, or None
	acknowledged int32 // its latest acknowledged transaction, or None
}

// addToTransaction adds operation i to the open transaction of its session, or begins a new transaction with it.
func (x *historyIndex) addToTransaction(i int32, end *sessionLatestOperations) error {
	op, last := &x.history.Operations[i], end.operation
	end.operation = i
	if op.Transaction == 0 || last == None || x.history.Operations[last].Transaction != op.Transaction {
		x.transaction[i] = int32(len(x.head))
		x.head, x.session = append(x.head, i), append(x.session, int32(op.Session))
		x.previous = append(x.previous, end.acknowledged)
		if op.Outcome == Acknowledged {
			end.acknowledged = x.transaction[i]
		}
		return nil
	}
	if other := x.history.Operations[last].Outcome; other != op.Outcome {
		return x.malformedError(int(i),
			"the operation is %s, but %s of the same transaction is %s; a transaction has one outcome",
			op.Outcome, x.operationLocation(int(last)), other)
	}
	if x.next == nil {
		x.next = filledWithNone(len(x.key))
	}
	x.transaction[i], x.next[last] = x.transaction[last], i
	return nil
}

// keyBatchSize is the number of operations that assignKeyNumbers processes in one call.
const keyBatchSize = 64

// assignKeyNumbers numbers the keys of a range of operations and prefetches their entries in the version table.
func (x *historyIndex) assignKeyNumbers(from, to int) {
	hashes := make([]uint64, 0, keyBatchSize)
	for i := from; i < to; i++ {
		op := &x.history.Operations[i]
		if op.Outcome == Failed || op.Outcome == Unmet {
			continue
		}
		key, known := x.keys[op.Key]
		if !known {
			key = int32(len(x.keys))
			x.keys[op.Key] = key
		}
		x.key[i], hashes = key, append(hashes, hashKeyVersion(key, op.Version))
	}
	x.versions.prefetch(hashes)
}

// indexOperation records the flags and the version of operation i. For a read, it looks up the write of that version
// immediately, while the entry of the version table is in the CPU cache.
func (x *historyIndex) indexOperation(i int32) error {
	op := &x.history.Operations[i]
	if op.Outcome == Failed || op.Outcome == Unmet {
		return nil
	}
	var t operationFlags
	if op.Outcome == Acknowledged {
		t |= flagAcknowledged
	}
	if op.After != "" && (t&flagAcknowledged != 0 || op.Kind.Writes()) {
		t |= flagHasToken
	}
	if op.Kind == Append || op.Kind == ReadList {
		t, x.lists = t|flagList, true
	}
	if op.Kind == Swap || !op.Kind.Writes() && t&flagAcknowledged != 0 {
		t |= flagRead
		x.reads++
		x.source[i] = x.versions.firstWriteOf(x, x.key[i], op.readVersion())
	}
	x.flags[i] = t
	if !op.Kind.Writes() {
		return nil
	}
	x.flags[i] |= flagWrite
	x.uncertain = x.uncertain || t&flagAcknowledged == 0
	return x.versions.addWrite(x, i)
}

// readVersion returns the version that a read returned, or that a swap expected.
func (op *Operation) readVersion() string {
	if op.Kind == Swap {
		return op.Expected
	}
	return op.Version
}

// readValue returns the value that a read returned, or "" if it is unknown.
func (op *Operation) readValue() string {
	if op.Kind == Swap {
		return ""
	}
	return op.Value
}

// operationsOf returns the operations of a transaction in order.
func (x *historyIndex) operationsOf(transaction int32) iter.Seq[int32] {
	return func(yield func(int32) bool) {
		for i := x.head[transaction]; i != None && yield(i) && x.next != nil; {
			i = x.next[i]
		}
	}
}

// hasFlag reports whether an operation has at least one of the flags in t.
func (x *historyIndex) hasFlag(operation int32, t operationFlags) bool {
	return x.flags[operation]&t != 0
}

// isLastWrite reports whether an operation is its transaction's last write of the key.
func (x *historyIndex) isLastWrite(operation int32) bool {
	return x.flags[operation]&(flagWrite|flagOverwritten) == flagWrite
}

// lastWriteIn returns the last write of a key in a transaction, or None.
func (x *historyIndex) lastWriteIn(transaction, key int32) int32 {
	for i := range x.operationsOf(transaction) {
		if x.isLastWrite(i) && x.key[i] == key {
			return i
		}
	}
	return None
}

// isAcknowledged reports whether a transaction was acknowledged.
func (x *historyIndex) isAcknowledged(transaction int32) bool {
	return x.hasFlag(x.head[transaction], flagAcknowledged)
}

// filledWithNone returns a slice of n elements, all None.
func filledWithNone(n int) []int32 { return slices.Repeat([]int32{None}, n) }

// identityPermutation returns 0, 1, … up to n-1.
func identityPermutation(n int) []int32 {
	numbers := make([]int32, n)
	for i := range numbers {
		numbers[i] = int32(i)
	}
	return numbers
}

// setInMap sets m[key] to value and returns m, which it allocates if it is nil.
func setInMap[K comparable, V any](m map[K]V, key K, value V) map[K]V {
	if m == nil {
		m = make(map[K]V)
	}
	m[key] = value
	return m
}
