package format

import (
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// maxKeys limits the size of the table of interned keys, which would otherwise grow without bound for a stream of
// unique keys.
const maxKeys = 1 << 17

// parserOutput collects the operations and warnings that a parser produces.
type parserOutput struct {
	ops   []checker.Operation
	held  int  // how many trailing ops wait for the end of their transaction
	whole bool // no operation is returned before the input ends

	texts        strings.Builder // holds many short strings
	sessions     []string
	numbers      map[string]int // of the sessions
	keys         map[string]string
	transactions int
	exact        bool
	unit         timeUnit

	isInitial      func(key, version string) bool // may be nil
	allowTruncated bool
	cut            bool // something was left out because of allowTruncated
	warnings       []countedWarning
}

// countedWarning is a warning for the user, with the number of times that it occurred. If the field noun is not empty,
// the text is prefixed with the count and that noun, as in "3 events".
type countedWarning struct {
	noun, text string
	count      int
}

// sessionNumber returns the number of the session with the given name, and assigns one if the name is new.
func (o *parserOutput) sessionNumber(name []byte) int {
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

// internKey returns the interned string for a key name.
func (o *parserOutput) internKey(name []byte) string {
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

// copyString copies b into a string. Short strings are packed into a shared buffer to save allocations.
func (o *parserOutput) copyString(b []byte) string {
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

// addOperations adds ops as one transaction, or as a standalone operation if there is only one.
func (o *parserOutput) addOperations(ops []checker.Operation, session int, outcome checker.Outcome) {
	if len(ops) == 1 {
		ops[0].Session, ops[0].Outcome = session, outcome
		o.ops = append(o.ops, ops[0])
	} else if len(ops) > 1 {
		o.addTransaction(ops, session, outcome)
	}
}

// addTransaction adds operations as one transaction.
func (o *parserOutput) addTransaction(ops []checker.Operation, session int, outcome checker.Outcome) {
	o.transactions++
	for i := range ops {
		ops[i].Session, ops[i].Transaction, ops[i].Outcome = session, o.transactions, outcome
	}
	o.ops = append(o.ops, ops...)
}

// warn adds a warning, unless it is already present.
func (o *parserOutput) warn(sentence string) { o.addCountedWarning("", sentence) }

// addCountedWarning increments the counter of a warning, adding the warning if needed.
func (o *parserOutput) addCountedWarning(noun, text string) {
	i := slices.IndexFunc(o.warnings, func(r countedWarning) bool { return r.noun == noun && r.text == text })
	if i < 0 {
		i, o.warnings = len(o.warnings), append(o.warnings, countedWarning{noun: noun, text: text})
	}
	o.warnings[i].count++
}

func (o *parserOutput) formatWarnings() []string {
	var all []string
	for _, r := range o.warnings {
		if r.noun != "" {
			r.text = words.Counted(r.count, r.noun) + " " + r.text
		}
		all = append(all, r.text)
	}
	return all
}
