package checker

import (
	"errors"
	"fmt"
	"iter"
)

// ErrMalformed is wrapped by every error about a history or final state that cannot be checked because it was
// recorded incorrectly.
var ErrMalformed = errors.New("checker: malformed input")

// traits are flags that cache the properties of an operation, so the check need not load it again.
type traits uint8

const (
	reading  traits = 1 << iota // it returned or expected a version, which counts if it happened
	writing                     // it wrote, if it happened
	listing                     // its key is a list
	acked                       // it was acknowledged
	replaced                    // a later write of its transaction has the same key
	follows                     // it was sent with a token
)

// index is a history in compact, numbered form. Transactions are numbered in the order of their first operations, and
// a standalone operation counts as a transaction.
type index struct {
	history History

	// By operation.
	traits      []traits
	key         []int32 // by first appearance
	transaction []int32
	next        []int32 // in its transaction, or None; nil if all operations stand alone
	source      []int32 // of a read: the first write with its version, or None

	// By transaction.
	head      []int32 // its first operation
	session   []int32
	previous  []int32 // the latest acknowledged one before it in its session, or None
	firstLink []int32 // its start in links; has a final sentinel

	links        []link
	choices      []choice
	unattributed []int32 // reads that are ignored because their write cannot be determined
	longest      []int32 // by key, if there are lists: the longest read, or None

	keys        map[string]int32
	sessions    int // one more than the greatest number
	versions    versions
	unversioned unversionedWrites
	tokens      map[string]int32 // the origin of each
	reads       int
	lists       bool // some key is a list
	uncertain   bool // some write has an unknown outcome

	unsupported string // why the weak levels cannot be decided, if so
}

// newIndex validates and indexes a history of at most 2³⁰ operations.
func newIndex(history History) (*index, error) {
	n := len(history.Operations)
	numbers := make([]int32, 6*n)
	x := &index{
		history: history, traits: make([]traits, n), keys: make(map[string]int32),
		key: numbers[:n:n], transaction: numbers[n : 2*n : 2*n], source: numbers[2*n : 3*n : 3*n],
		head: numbers[3*n : 3*n : 4*n], session: numbers[4*n : 4*n : 5*n], previous: numbers[5*n : 5*n],
		versions: newVersions(n),
	}
	var ends []sessionEnd
	for i := range history.Operations {
		if i%batch == 0 {
			x.numberKeys(i, min(i+batch, n))
		}
		if err := x.validate(i); err != nil {
			return nil, err
		}
		session := history.Operations[i].Session
		for len(ends) <= session {
			ends = append(ends, sessionEnd{operation: None, acknowledged: None})
		}
		if err := x.join(int32(i), &ends[session]); err != nil {
			return nil, err
		}
		if err := x.enter(int32(i)); err != nil {
			return nil, err
		}
	}
	x.sessions, x.tokens = len(ends), history.origins()
	x.unversioned.collectReads(x)
	return x, nil
}

// validate returns an error if operation i is malformed in itself.
func (x *index) validate(i int) error {
	op := &x.history.Operations[i]
	switch {
	case op.Session < 0 || op.Session > len(x.history.Operations)+1<<16:
		return x.malformed(i, "invalid session number %d; number the sessions from 0 without large gaps", op.Session)
	case op.Kind < Read || op.Kind > ReadList:
		return x.malformed(i, "invalid kind %d; use Read, Write, Delete, Swap, Append or ReadList", op.Kind)
	case op.Outcome < Acknowledged || op.Outcome > Unmet:
		return x.malformed(i, "invalid outcome %d; use Acknowledged, Indeterminate or Failed", op.Outcome)
	case op.Outcome == Unmet && op.Kind != Swap:
		return x.malformed(i, "a %s has no condition that could be unmet", op.Kind)
	case op.Version == "" && op.Outcome == Acknowledged && op.Kind.Writes() && (op.Kind != Delete || x.history.Exact):
		return x.malformed(i, "acknowledged %s of %q without a version; record the version that it created",
			op.Kind, clip(op.Key))
	}
	return nil
}

func (x *index) malformed(operation int, format string, arguments ...any) error {
	return fmt.Errorf("%w: %s: %s", ErrMalformed, x.locate(operation), fmt.Sprintf(format, arguments...))
}

// locate names an operation by its line, or else by its index.
func (x *index) locate(operation int) string {
	if line := x.history.Operations[operation].Line; line > 0 {
		return "line " + decimal(int64(line))
	}
	return "operation " + decimal(int64(operation))
}

// sessionEnd tracks the end of a session while the index is built.
type sessionEnd struct {
	operation    int32 // its latest, or None
	acknowledged int32 // its latest acknowledged transaction, or None
}

// join adds an operation to the open transaction of its session, or begins one.
func (x *index) join(i int32, end *sessionEnd) error {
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
		return x.malformed(int(i), "it is %s, but %s of the same transaction is %s; a transaction has one outcome",
			op.Outcome, x.locate(int(last)), other)
	}
	if x.next == nil {
		x.next = nones(len(x.key))
	}
	x.transaction[i], x.next[last] = x.transaction[last], i
	return nil
}

// batch is how many operations numberKeys takes at a time.
const batch = 64

// numberKeys numbers the keys of a range of operations and prefetches their entries in the version table.
func (x *index) numberKeys(from, to int) {
	hashes := make([]uint64, 0, batch)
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
		x.key[i], hashes = key, append(hashes, hash(key, op.Version))
	}
	x.versions.prefetch(hashes)
}

// enter records the traits and version of an operation. It looks up the source of a read immediately, while the table
// entry is in the CPU cache.
func (x *index) enter(i int32) error {
	op := &x.history.Operations[i]
	if op.Outcome == Failed || op.Outcome == Unmet {
		return nil
	}
	var t traits
	if op.Outcome == Acknowledged {
		t |= acked
	}
	if op.After != "" && (t&acked != 0 || op.Kind.Writes()) {
		t |= follows
	}
	if op.Kind == Append || op.Kind == ReadList {
		t, x.lists = t|listing, true
	}
	if op.Kind == Swap || !op.Kind.Writes() && t&acked != 0 {
		t |= reading
		x.reads++
		x.source[i] = x.versions.find(x, x.key[i], op.wanted())
	}
	x.traits[i] = t
	if !op.Kind.Writes() {
		return nil
	}
	x.traits[i] |= writing
	x.uncertain = x.uncertain || t&acked == 0
	return x.versions.add(x, i)
}

// wanted is the version that a read returned, or that a swap expected.
func (op *Operation) wanted() string {
	if op.Kind == Swap {
		return op.Expected
	}
	return op.Version
}

// wantedValue is the value of that version, or "" if it is unknown.
func (op *Operation) wantedValue() string {
	if op.Kind == Swap {
		return ""
	}
	return op.Value
}

// operationsOf returns the operations of a transaction in order.
func (x *index) operationsOf(transaction int32) iter.Seq[int32] {
	return func(yield func(int32) bool) {
		for i := x.head[transaction]; i != None && yield(i) && x.next != nil; {
			i = x.next[i]
		}
	}
}

// is reports whether an operation has one of the traits.
func (x *index) is(operation int32, t traits) bool { return x.traits[operation]&t != 0 }

// isLastWrite reports whether an operation is its transaction's last write of the key.
func (x *index) isLastWrite(operation int32) bool {
	return x.traits[operation]&(writing|replaced) == writing
}

// lastWriteIn returns the last write of a key in a transaction, or None.
func (x *index) lastWriteIn(transaction, key int32) int32 {
	for i := range x.operationsOf(transaction) {
		if x.isLastWrite(i) && x.key[i] == key {
			return i
		}
	}
	return None
}

// acknowledged reports whether a transaction was acknowledged.
func (x *index) acknowledged(transaction int32) bool { return x.is(x.head[transaction], acked) }

// nones returns a slice of n elements, all None.
func nones(n int) []int32 {
	numbers := make([]int32, n)
	for i := range numbers {
		numbers[i] = None
	}
	return numbers
}

// counting returns 0, 1, … up to n-1.
func counting(n int) []int32 {
	numbers := make([]int32, n)
	for i := range numbers {
		numbers[i] = int32(i)
	}
	return numbers
}

// put sets an entry of a map that may be nil.
func put[K comparable, V any](m map[K]V, key K, value V) map[K]V {
	if m == nil {
		m = make(map[K]V)
	}
	m[key] = value
	return m
}
