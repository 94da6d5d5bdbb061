package format

import (
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// maxKeys bounds the table of keys, since a stream may never repeat one.
const maxKeys = 1 << 17

// output collects the operations and remarks that a parser produces.
type output struct {
	ops   []checker.Operation
	held  int  // the last ones of ops wait for the end of their transaction
	whole bool // nothing leaves ops before the input ends

	texts        strings.Builder // holds many short strings
	sessions     []string
	numbers      map[string]int // of the sessions
	keys         map[string]string
	transactions int
	exact        bool

	allowTruncated bool
	cut            bool // something was left out because of allowTruncated
	remarks        []remark
}

// A remark is a warning for the user. If thing is set, the text is prefixed with count and thing.
type remark struct {
	thing, text string
	count       int
}

// session returns the number of the session with a name.
func (o *output) session(name []byte) int {
	number, known := o.numbers[string(name)]
	if !known {
		if o.numbers == nil {
			o.numbers = make(map[string]int)
		}
		number = len(o.sessions)
		o.sessions = append(o.sessions, string(name))
		o.numbers[o.sessions[number]] = number
	}
	return number
}

// key returns the interned string for a key name.
func (o *output) key(name []byte) string {
	key, known := o.keys[string(name)]
	if !known {
		if o.keys == nil || len(o.keys) >= maxKeys {
			o.keys = make(map[string]string)
		}
		key = string(name)
		o.keys[key] = key
	}
	return key
}

// text returns bytes as a string. Short ones share an allocation.
func (o *output) text(b []byte) string {
	const shared = 512
	if len(b) > shared/8 {
		return string(b)
	}
	if o.texts.Cap()-o.texts.Len() < len(b) {
		o.texts.Reset()
		o.texts.Grow(shared)
	}
	start := o.texts.Len()
	o.texts.Write(b)
	return o.texts.String()[start:]
}

// node is like transaction, but lets a single operation stand alone.
func (o *output) node(ops []checker.Operation, session int, outcome checker.Outcome) {
	if len(ops) == 1 {
		ops[0].Session, ops[0].Outcome = session, outcome
		o.ops = append(o.ops, ops[0])
	} else if len(ops) > 1 {
		o.transaction(ops, session, outcome)
	}
}

// transaction adds operations as one transaction.
func (o *output) transaction(ops []checker.Operation, session int, outcome checker.Outcome) {
	o.transactions++
	for i := range ops {
		ops[i].Session, ops[i].Transaction, ops[i].Outcome = session, o.transactions, outcome
	}
	o.ops = append(o.ops, ops...)
}

// warn adds a remark, unless it is already present.
func (o *output) warn(sentence string) { o.count("", sentence) }

// count increments the counter of a remark, adding the remark if needed.
func (o *output) count(thing, text string) {
	i := slices.IndexFunc(o.remarks, func(r remark) bool { return r.thing == thing && r.text == text })
	if i < 0 {
		i, o.remarks = len(o.remarks), append(o.remarks, remark{thing: thing, text: text})
	}
	o.remarks[i].count++
}

func (o *output) sentences() []string {
	var all []string
	for _, r := range o.remarks {
		if r.thing != "" {
			r.text = words.Counted(r.count, r.thing) + " " + r.text
		}
		all = append(all, r.text)
	}
	return all
}
