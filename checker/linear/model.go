package linear

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

// keyContent is the state of a key. Every content is a list: a version is the list of that one element, and each key
// starts with its own empty list. A deletion is the complement (^) of its version.
type keyContent int32

// unobservedContent represents every content that no read or swap observes.
const unobservedContent keyContent = 0

// initialContent returns the initial content of a key.
func initialContent(key int32) keyContent { return keyContent(key + 1) }

// version returns c itself, or for a deletion the version that the deletion created.
func (c keyContent) version() keyContent { return max(c, ^c) }

type effectKind uint8

const (
	put         effectKind = iota // the key becomes the content
	add                           // the content, one element, is appended
	findVersion                   // the key has to be the content, or a deletion with that version
	findExactly                   // the key has to be the content
	findNothing                   // the key has to be initial or deleted
	findNever                     // never matches: the key cannot be shown to be as expected
)

// keyEffect is either a write of a key or a demand: a condition that a read places on the key's content. A swap has one
// of each.
type keyEffect struct {
	kind      effectKind
	key       int32
	content   keyContent
	operation int32
}

func (e keyEffect) isWrite() bool { return e.kind <= add }

// isSatisfiedBy reports whether a key that holds c satisfies the read condition e.
func (e keyEffect) isSatisfiedBy(c keyContent) bool {
	switch e.kind {
	case findVersion:
		return c.version() == e.content
	case findExactly:
		return c == e.content
	case findNothing:
		return c == e.content || c < 0
	case put, add, findNever:
	}
	return false
}

// taskMode specifies whether and when a task must take effect.
type taskMode uint8

const (
	certain  taskMode = iota // it takes effect between call and ret
	unmet                    // between call and ret one of its demands fails; it changes nothing
	possible                 // it takes effect between call and ret, or not at all
	unknown                  // it takes effect after call, or not at all; it is unobservable after ret
	expiry                   // marks the time after which the task with the same id cannot take effect
)

// searchTask is a transaction or standalone operation in the form that the linearizability search uses.
type searchTask struct {
	call, ret int64
	effects   []keyEffect
	after     []int32 // tasks that must precede it, regardless of times
	id        int32   // its index in model.tasks
	mode      taskMode
}

func (t *searchTask) isOptional() bool { return t.mode == possible || t.mode == unknown }

func (t *searchTask) hasWrite() bool {
	return t.mode != unmet && slices.ContainsFunc(t.effects, keyEffect.isWrite)
}

// partModel is an independently checked part of the history, with its keys and their contents encoded as numbers.
type partModel struct {
	tasks        []searchTask // in the order of their calls
	keys         int32
	front        []keyContent                 // by content: the list without its last element
	last         []keyContent                 // by content: its last element; an initial content is its own
	longer       map[[2]keyContent]keyContent // by a list and an element
	exact        bool                         // as in checker.History
	elementIndex                              // only while the tasks are made
}

// elementName identifies an element as it appears in the history.
type elementName struct {
	key     int32
	byValue bool // the write had no version, and the text is its value
	text    string
}

// elementIndex maps the versions in reads to the writes that they may refer to.
type elementIndex struct {
	elements    map[elementName]keyContent
	writers     []int32 // by element: how many writes have its name
	unversioned *unversionedWrites
}

// newPartModel returns the model of a part of the history, or nil if it would have more than most distinct contents.
func newPartModel(t *timeline, p historyPart, most int64) *partModel {
	if most < 0 {
		return nil
	}
	keys := make(map[string]int32)
	effects := 0
	for _, i := range p.nodes {
		for _, op := range t.operations(t.nodes[i]) {
			if _, known := keys[op.Key]; !known && isRelevant(op) {
				keys[op.Key] = int32(len(keys))
			}
			if effects++; op.Kind == checker.Swap {
				effects++
			}
		}
	}
	m := &partModel{keys: int32(len(keys)), longer: make(map[[2]keyContent]keyContent), exact: t.history.Exact}
	for range m.keys + 1 {
		m.newContent(unobservedContent, keyContent(len(m.last)))
	}
	m.indexWrites(t, p, keys)

	m.tasks = make([]searchTask, len(p.nodes))
	all := make([]keyEffect, 0, effects)
	for at, i := range p.nodes {
		n, from := t.nodes[i], len(all)
		for index, op := range t.operations(n) {
			if isRelevant(op) {
				all = m.appendEffects(all, op, keyEffect{key: keys[op.Key], operation: index})
			}
		}
		if int64(len(m.last)) > most {
			return nil
		}
		m.tasks[at] = searchTask{call: n.call, ret: n.ret, effects: slices.Clip(all[from:]), id: int32(at)}
		if outcome := t.firstOperation(n).Outcome; outcome == checker.Unmet {
			m.tasks[at].mode = unmet
		} else if outcome == checker.Indeterminate {
			m.tasks[at].mode = unknown
		}
	}
	m.elementIndex = elementIndex{}
	m.sortTasksByCall(p)
	return m
}

// sortTasksByCall sorts the tasks by call time, and fills in their ids and the tasks that each must follow.
func (m *partModel) sortTasksByCall(p historyPart) {
	slices.SortFunc(m.tasks, func(a, b searchTask) int { return cmp.Or(cmp.Compare(a.call, b.call), int(a.id-b.id)) })
	ids := make([]int32, len(m.tasks))
	for i := range m.tasks {
		ids[m.tasks[i].id], m.tasks[i].id = int32(i), int32(i)
	}
	for _, e := range p.ties {
		from, _ := slices.BinarySearch(p.nodes, e.from)
		to, _ := slices.BinarySearch(p.nodes, e.to)
		m.tasks[ids[to]].after = append(m.tasks[ids[to]].after, ids[from])
	}
}

func (m *partModel) newContent(front, last keyContent) keyContent {
	m.front, m.last, m.writers = append(m.front, front), append(m.last, last), append(m.writers, 0)
	return keyContent(len(m.last) - 1)
}

func (m *partModel) elementFor(n elementName) keyContent {
	c, known := m.elements[n]
	if !known {
		c = m.newContent(initialContent(n.key), keyContent(len(m.last)))
		m.elements[n] = c
	}
	return c
}

// isInitial reports whether c is the initial content of a key.
func (m *partModel) isInitial(c keyContent) bool {
	return c > unobservedContent && c <= keyContent(m.keys)
}

// lookupAppended returns list with element appended, or unseen if no read returned a list with that prefix.
func (m *partModel) lookupAppended(list, element keyContent) keyContent {
	if list < 0 || m.isInitial(list) {
		return element
	}
	return m.longer[[2]keyContent{list, element}]
}

// internAppended is like lookupAppended, but creates the content if it does not exist. It is used for the lists that
// reads returned.
func (m *partModel) internAppended(list, element keyContent) keyContent {
	c := m.lookupAppended(list, element)
	if c == unobservedContent {
		c = m.newContent(list, element)
		m.longer[[2]keyContent{list, element}] = c
	}
	return c
}

// writtenElement returns the element that op writes to key, or unobservedContent if no read can identify it.
func (m *partModel) writtenElement(key int32, op *checker.Operation) keyContent {
	switch {
	case op.Version != "":
		return m.elementFor(elementName{key: key, text: op.Version})
	case op.Value != "" && op.Outcome == checker.Indeterminate && op.Kind != checker.Delete && !m.exact:
		return m.elementFor(elementName{key: key, byValue: true, text: op.Value})
	}
	return unobservedContent
}

// indexWrites assigns an element to each write of part p, and counts the writes of each element.
func (m *partModel) indexWrites(t *timeline, p historyPart, keys map[string]int32) {
	m.elements, m.unversioned = make(map[elementName]keyContent), t.unversioned
	for _, i := range p.nodes {
		for _, op := range t.operations(t.nodes[i]) {
			if op.Kind.Writes() && op.Outcome != checker.Unmet {
				c := m.writtenElement(keys[op.Key], op)
				m.writers[c]++
			}
		}
	}
}

// readEffect completes e as the effect of reading a version. If no write has the version, it refers to the unversioned
// writes with the given value. ambiguous reports that there are several of those.
func (m *partModel) readEffect(e keyEffect, version, value string) (_ keyEffect, ambiguous bool) {
	if version == "" {
		if e.kind, e.content = findNothing, initialContent(e.key); m.exact {
			e.kind = findExactly
		}
		return e, false
	}
	e.kind, e.content = findVersion, m.elementFor(elementName{key: e.key, text: version})
	if c, fits := m.elements[elementName{key: e.key, byValue: true, text: value}]; fits && m.writers[e.content] == 0 {
		e.content = c
		return e, m.writers[c] > 1
	}
	return e, false
}

// appendEffects appends the reads and writes of op to effects. e supplies their key and operation index.
func (m *partModel) appendEffects(effects []keyEffect, op *checker.Operation, e keyEffect) []keyEffect {
	match := m.unversioned.matchRead(op)
	switch op.Kind {
	case checker.Read:
		if match.unattributed {
			return effects
		}
		e, _ = m.readEffect(e, op.Version, match.value)
	case checker.ReadList:
		e.kind, e.content = findNothing, initialContent(e.key)
		for text := range op.List.All() {
			e.kind, e.content = findExactly, m.internAppended(e.content,
				m.elementFor(elementName{key: e.key, text: text}))
		}
	case checker.Swap:
		found, ambiguous := m.readEffect(e, op.Expected, match.value)
		if ambiguous && op.Outcome == checker.Unmet {
			found.kind = findNever
		}
		if !match.unattributed || op.Outcome == checker.Unmet {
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
