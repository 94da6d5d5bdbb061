package linear

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

// keyState is a number that encodes the value of a key. Every value is modeled as a list: a written version is a list
// of one element, and each key starts with its own empty list. A deletion is encoded as the bitwise complement (^) of
// its version.
type keyState int32

// unobservedKeyState stands for every value that no read or swap observes. The search need not distinguish such values.
const unobservedKeyState keyState = 0

// initialKeyState returns the initial value of a key.
func initialKeyState(key int32) keyState { return keyState(key + 1) }

// version returns the version that the key state c stands for. For a deletion, that is the version that the deletion
// created; otherwise it is c itself.
func (c keyState) version() keyState { return max(c, ^c) }

type effectKind uint8

const (
	put          effectKind = iota // the key becomes the value
	add                            // the value, one element, is appended
	findVersion                    // the key has to be the value, or a deletion with that version
	findExactly                    // the key has to be the value
	findNothing                    // the key has to be initial or deleted
	findNever                      // never matches: the key cannot be shown to be as expected
	findAnything                   // always matches: the write that was read cannot be determined
)

// keyEffect is either a write of a key, or a read, which requires the key to hold a certain value. A swap has one
// effect of each kind.
type keyEffect struct {
	kind      effectKind
	key       int32
	content   keyState
	operation int32
}

func (e keyEffect) isWrite() bool { return e.kind <= add }

// isSatisfiedBy reports whether a key that holds c satisfies the read condition e.
func (e keyEffect) isSatisfiedBy(c keyState) bool {
	switch e.kind {
	case findVersion:
		return c.version() == e.content
	case findExactly:
		return c == e.content
	case findNothing:
		return c == e.content || c < 0
	case findAnything:
		return true
	case put, add, findNever:
	}
	return false
}

// transactionMode specifies whether and when a transaction must take effect.
type transactionMode uint8

const (
	certain  transactionMode = iota // it takes effect between call and ret
	unmet                           // between call and ret one of its demands fails; it changes nothing
	possible                        // it takes effect between call and ret, or not at all
	unknown                         // it takes effect after call, or not at all; it is unobservable after ret
	expiry                          // marks the time after which the transaction with the same id cannot take effect
)

// searchTransaction is a transaction or standalone operation in the form that the linearizability search uses.
type searchTransaction struct {
	call, ret int64
	effects   []keyEffect // never empty
	after     []int32     // transactions that must precede it, regardless of times
	id        int32       // its index in partitionModel.txns
	mode      transactionMode
}

func (t *searchTransaction) isOptional() bool { return t.mode == possible || t.mode == unknown }

func (t *searchTransaction) hasWrite() bool {
	return t.mode != unmet && slices.ContainsFunc(t.effects, keyEffect.isWrite)
}

// partitionModel is an independently checked partition of the history, with its keys and their values encoded as
// numbers.
type partitionModel struct {
	txns         []searchTransaction // in the order of their calls
	keys         int32
	front        []keyState               // by value: the list without its last element
	last         []keyState               // by value: its last element; an initial value is its own
	longer       map[[2]keyState]keyState // by a list and an element
	exact        bool                     // as in checker.History
	elementIndex                          // only while the transactions are made
}

// writtenElementID identifies a written version or list element by its key and its text in the history.
type writtenElementID struct {
	key     int32
	byValue bool // the write had no version, and the text is its value
	text    string
}

// elementIndex maps the versions in reads to the writes that they may refer to.
type elementIndex struct {
	elements    map[writtenElementID]keyState
	writers     []int32 // by element: how many writes have its name
	unversioned *unversionedWrites
}

// newPartitionModel encodes one partition of the history for the search. It returns nil if the number of distinct
// values and lists would exceed most.
func newPartitionModel(t *timeline, p historyPartition, most int64) *partitionModel {
	if most < 0 {
		return nil
	}
	keys := make(map[string]int32)
	effects := 0
	for _, i := range p.nodes {
		for _, op := range t.operations(t.nodes[i]) {
			if _, known := keys[op.Key]; !known && observesOrChangesData(op) {
				keys[op.Key] = int32(len(keys))
			}
			if effects++; op.Kind == checker.Swap {
				effects++
			}
		}
	}
	m := &partitionModel{keys: int32(len(keys)), longer: make(map[[2]keyState]keyState), exact: t.history.Exact}
	for range m.keys + 1 {
		m.newKeyState(unobservedKeyState, keyState(len(m.last)))
	}
	m.indexWrites(t, p, keys)

	m.txns = make([]searchTransaction, len(p.nodes))
	all := make([]keyEffect, 0, effects)
	for at, i := range p.nodes {
		n, from := t.nodes[i], len(all)
		for index, op := range t.operations(n) {
			if observesOrChangesData(op) {
				all = m.appendEffects(all, op, keyEffect{key: keys[op.Key], operation: index})
			}
		}
		if int64(len(m.last)) > most {
			return nil
		}
		m.txns[at] = searchTransaction{call: n.call, ret: n.ret, effects: slices.Clip(all[from:]), id: int32(at)}
		if outcome := t.firstOperation(n).Outcome; outcome == checker.Unmet {
			m.txns[at].mode = unmet
		} else if outcome == checker.Indeterminate {
			m.txns[at].mode = unknown
		}
	}
	m.elementIndex = elementIndex{}
	m.sortTransactionsByCallTime(p)
	return m
}

// sortTransactionsByCallTime sorts the transactions by call time, and fills in their ids and the transactions that each
// must follow.
func (m *partitionModel) sortTransactionsByCallTime(p historyPartition) {
	slices.SortFunc(m.txns, func(a, b searchTransaction) int {
		return cmp.Or(cmp.Compare(a.call, b.call), int(a.id-b.id))
	})
	ids := make([]int32, len(m.txns))
	for i := range m.txns {
		ids[m.txns[i].id], m.txns[i].id = int32(i), int32(i)
	}
	for _, e := range p.ties {
		from, _ := slices.BinarySearch(p.nodes, e.from)
		to, _ := slices.BinarySearch(p.nodes, e.to)
		m.txns[ids[to]].after = append(m.txns[ids[to]].after, ids[from])
	}
}

func (m *partitionModel) newKeyState(front, last keyState) keyState {
	m.front, m.last, m.writers = append(m.front, front), append(m.last, last), append(m.writers, 0)
	return keyState(len(m.last) - 1)
}

func (m *partitionModel) internElement(n writtenElementID) keyState {
	c, known := m.elements[n]
	if !known {
		c = m.newKeyState(initialKeyState(n.key), keyState(len(m.last)))
		m.elements[n] = c
	}
	return c
}

// isInitial reports whether c is the initial value of a key.
func (m *partitionModel) isInitial(c keyState) bool {
	return c > unobservedKeyState && c <= keyState(m.keys)
}

// lookupListAfterAppend returns the encoding of list with element appended, or unobservedKeyState if no read returned a
// list with that prefix.
func (m *partitionModel) lookupListAfterAppend(list, element keyState) keyState {
	if list < 0 || m.isInitial(list) {
		return element
	}
	return m.longer[[2]keyState{list, element}]
}

// internListAfterAppend is like lookupListAfterAppend, but creates the value if it does not exist. It is used for the
// lists that reads returned.
func (m *partitionModel) internListAfterAppend(list, element keyState) keyState {
	c := m.lookupListAfterAppend(list, element)
	if c == unobservedKeyState {
		c = m.newKeyState(list, element)
		m.longer[[2]keyState{list, element}] = c
	}
	return c
}

// writtenElement returns the element that op writes to key, or unobservedKeyState if no read can identify it.
func (m *partitionModel) writtenElement(key int32, op *checker.Operation) keyState {
	switch {
	case op.Version != "":
		return m.internElement(writtenElementID{key: key, text: op.Version})
	case op.Value != "" && op.Outcome == checker.Indeterminate && op.Kind != checker.Delete && !m.exact:
		return m.internElement(writtenElementID{key: key, byValue: true, text: op.Value})
	}
	return unobservedKeyState
}

// indexWrites gives each version or list element that is written in partition p a number, and counts how often each is
// written.
func (m *partitionModel) indexWrites(t *timeline, p historyPartition, keys map[string]int32) {
	m.elements, m.unversioned = make(map[writtenElementID]keyState), t.unversioned
	for _, i := range p.nodes {
		for _, op := range t.operations(t.nodes[i]) {
			if op.Kind.Writes() && op.Outcome != checker.Unmet {
				c := m.writtenElement(keys[op.Key], op)
				m.writers[c]++
			}
		}
	}
}

// readEffect fills in e so that it requires its key to hold version. If no write has that version, e refers instead to
// the writes without a version that have the given value, and ambiguous reports whether there are several of those.
func (m *partitionModel) readEffect(e keyEffect, version, value string) (_ keyEffect, ambiguous bool) {
	if version == "" {
		if e.kind, e.content = findNothing, initialKeyState(e.key); m.exact {
			e.kind = findExactly
		}
		return e, false
	}
	e.kind, e.content = findVersion, m.internElement(writtenElementID{key: e.key, text: version})
	byValue := writtenElementID{key: e.key, byValue: true, text: value}
	if c, fits := m.elements[byValue]; fits && m.writers[e.content] == 0 {
		e.content = c
		return e, m.writers[c] > 1
	}
	return e, false
}

// appendEffects appends the reads and writes of op to effects. e supplies their key and operation index.
func (m *partitionModel) appendEffects(effects []keyEffect, op *checker.Operation, e keyEffect) []keyEffect {
	match := m.unversioned.matchRead(op)
	switch op.Kind {
	case checker.Read:
		if match.Suspects != nil {
			e.kind = findAnything
			break
		}
		e, _ = m.readEffect(e, op.Version, match.Value)
	case checker.ReadList:
		e.kind, e.content = findNothing, initialKeyState(e.key)
		for text := range op.List.All() {
			e.kind, e.content = findExactly, m.internListAfterAppend(e.content,
				m.internElement(writtenElementID{key: e.key, text: text}))
		}
	case checker.Swap:
		found, ambiguous := m.readEffect(e, op.Expected, match.Value)
		if ambiguous && op.Outcome == checker.Unmet {
			found.kind = findNever
		}
		if match.Suspects == nil || op.Outcome == checker.Unmet {
			effects = append(effects, found)
		}
		e.kind, e.content = put, m.writtenElement(e.key, op)
	case checker.Write:
		e.kind, e.content = put, m.writtenElement(e.key, op)
	case checker.Delete:
		e.kind, e.content = put, ^m.writtenElement(e.key, op)
	case checker.Append:
		e.kind, e.content = add, m.writtenElement(e.key, op)
	}
	return append(effects, e)
}
