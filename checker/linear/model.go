package linear

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

// content is the state of a key. Every content is a list: a version is the list of that one element, and each key
// starts with its own empty list. A deletion is the complement (^) of its version.
type content int32

// unseen represents every content that no read or swap observes.
const unseen content = 0

// initial returns the initial content of a key.
func initial(key int32) content { return content(key + 1) }

// version is the content itself, or the version of a deletion.
func (c content) version() content { return max(c, ^c) }

type verb uint8

const (
	put         verb = iota // the key becomes the content
	add                     // the content, one element, is appended
	findVersion             // the key has to be the content, or a deletion with that version
	findExactly             // the key has to be the content
	findNothing             // the key has to be initial or deleted
	findNever               // never matches: the key cannot be shown to be as expected
)

// effect is a write by an operation, or a demand on the state that it reads. A swap has both.
type effect struct {
	verb      verb
	key       int32
	content   content
	operation int32
}

func (e effect) writes() bool { return e.verb <= add }

// finds reports whether a content meets the demand.
func (e effect) finds(c content) bool {
	switch e.verb {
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

// mode specifies whether and when a task must take effect.
type mode uint8

const (
	certain  mode = iota // it takes effect between call and ret
	unmet                // between call and ret one of its demands fails; it changes nothing
	possible             // it takes effect between call and ret, or not at all
	unknown              // it takes effect after call, or not at all; it is unobservable after ret
	expiry               // the moment after which the possible task with its id cannot take effect
)

// task is a node as the search sees it.
type task struct {
	call, ret int64
	effects   []effect
	after     []int32 // tasks that must precede it, regardless of times
	id        int32   // its index in model.tasks
	mode      mode
}

func (t *task) optional() bool { return t.mode == possible || t.mode == unknown }

func (t *task) writes() bool { return t.mode != unmet && slices.ContainsFunc(t.effects, effect.writes) }

// model is a part with numbers for its keys and contents.
type model struct {
	tasks  []task // in the order of their calls
	keys   int32
	front  []content              // by content: the list without its last element
	last   []content              // by content: its last element; an initial content is its own
	longer map[[2]content]content // by a list and an element
	exact  bool                   // as in checker.History
	naming                        // only while the tasks are made
}

// name identifies an element as it appears in the history.
type name struct {
	key     int32
	byValue bool // the write had no version, and the text is its value
	text    string
}

// naming maps the versions in reads to the writes that they may refer to.
type naming struct {
	elements    map[name]content
	writers     []int32 // by element: how many writes have its name
	unversioned *unversionedWrites
}

// newModel returns the model of a part, or nil if it would have more than most contents.
func newModel(t *timeline, p part, most int64) *model {
	if most < 0 {
		return nil
	}
	keys := make(map[string]int32)
	effects := 0
	for _, i := range p.nodes {
		for _, op := range t.operations(t.nodes[i]) {
			if _, known := keys[op.Key]; !known && counts(op) {
				keys[op.Key] = int32(len(keys))
			}
			if effects++; op.Kind == checker.Swap {
				effects++
			}
		}
	}
	m := &model{keys: int32(len(keys)), longer: make(map[[2]content]content), exact: t.history.Exact}
	for range m.keys + 1 {
		m.newContent(unseen, content(len(m.last)))
	}
	m.nameWrites(t, p, keys)

	m.tasks = make([]task, len(p.nodes))
	all := make([]effect, 0, effects)
	for at, i := range p.nodes {
		n, from := t.nodes[i], len(all)
		for index, op := range t.operations(n) {
			if counts(op) {
				all = m.translate(all, op, effect{key: keys[op.Key], operation: index})
			}
		}
		if int64(len(m.last)) > most {
			return nil
		}
		m.tasks[at] = task{call: n.call, ret: n.ret, effects: slices.Clip(all[from:]), id: int32(at)}
		if outcome := t.head(n).Outcome; outcome == checker.Unmet {
			m.tasks[at].mode = unmet
		} else if outcome == checker.Indeterminate {
			m.tasks[at].mode = unknown
		}
	}
	m.naming = naming{}
	m.sort(p)
	return m
}

// sort puts the tasks into the order of their calls, and gives them their ids and ties.
func (m *model) sort(p part) {
	slices.SortFunc(m.tasks, func(a, b task) int { return cmp.Or(cmp.Compare(a.call, b.call), int(a.id-b.id)) })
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

func (m *model) newContent(front, last content) content {
	m.front, m.last, m.writers = append(m.front, front), append(m.last, last), append(m.writers, 0)
	return content(len(m.last) - 1)
}

func (m *model) element(n name) content {
	c, known := m.elements[n]
	if !known {
		c = m.newContent(initial(n.key), content(len(m.last)))
		m.elements[n] = c
	}
	return c
}

// isInitial reports whether c is the initial content of a key.
func (m *model) isInitial(c content) bool { return c > unseen && c <= content(m.keys) }

// appended returns list with element appended, or unseen if no read returned a list with that prefix.
func (m *model) appended(list, element content) content {
	if list < 0 || m.isInitial(list) {
		return element
	}
	return m.longer[[2]content{list, element}]
}

// extend is like appended for a list that a read returned, and creates the content if needed.
func (m *model) extend(list, element content) content {
	c := m.appended(list, element)
	if c == unseen {
		c = m.newContent(list, element)
		m.longer[[2]content{list, element}] = c
	}
	return c
}

// written is the element that an operation writes.
func (m *model) written(key int32, op *checker.Operation) content {
	switch {
	case op.Version != "":
		return m.element(name{key: key, text: op.Version})
	case op.Value != "" && op.Outcome == checker.Indeterminate && op.Kind != checker.Delete && !m.exact:
		return m.element(name{key: key, byValue: true, text: op.Value})
	}
	return unseen
}

// nameWrites fills the naming.
func (m *model) nameWrites(t *timeline, p part, keys map[string]int32) {
	m.elements, m.unversioned = make(map[name]content), t.unversioned
	for _, i := range p.nodes {
		for _, op := range t.operations(t.nodes[i]) {
			if op.Kind.Writes() && op.Outcome != checker.Unmet {
				c := m.written(keys[op.Key], op)
				m.writers[c]++
			}
		}
	}
}

// demand completes e as the effect of reading a version. If no write has the version, it refers to the unversioned
// writes with the given value. vague reports that there are several of those.
func (m *model) demand(e effect, version, value string) (_ effect, vague bool) {
	if version == "" {
		if e.verb, e.content = findNothing, initial(e.key); m.exact {
			e.verb = findExactly
		}
		return e, false
	}
	e.verb, e.content = findVersion, m.element(name{key: e.key, text: version})
	if c, fits := m.elements[name{key: e.key, byValue: true, text: value}]; fits && m.writers[e.content] == 0 {
		e.content = c
		return e, m.writers[c] > 1
	}
	return e, false
}

// translate appends the effects of an operation. e has their key and operation.
func (m *model) translate(effects []effect, op *checker.Operation, e effect) []effect {
	match := m.unversioned.match(op)
	switch op.Kind {
	case checker.Read:
		if match.unattributed {
			return effects
		}
		e, _ = m.demand(e, op.Version, match.value)
	case checker.ReadList:
		e.verb, e.content = findNothing, initial(e.key)
		for text := range op.List.All() {
			e.verb, e.content = findExactly, m.extend(e.content, m.element(name{key: e.key, text: text}))
		}
	case checker.Swap:
		found, vague := m.demand(e, op.Expected, match.value)
		if vague && op.Outcome == checker.Unmet {
			found.verb = findNever
		}
		if !match.unattributed || op.Outcome == checker.Unmet {
			effects = append(effects, found)
		}
		e.verb, e.content = put, m.written(e.key, op)
	case checker.Write:
		e.verb, e.content = put, m.written(e.key, op)
	case checker.Delete:
		e.verb, e.content = put, ^m.written(e.key, op)
	case checker.Append:
		e.verb, e.content = add, m.written(e.key, op)
	}
	return append(effects, e)
}
