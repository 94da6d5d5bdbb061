package format

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/checker"
)

// jepsenEvent is an invocation or a completion in a Jepsen history. Missing fields are nil.
type jepsenEvent struct {
	line                         int
	kind, f, value, key, process *parsedValue
	time                         *parsedValue
	unmet                        bool // a failed cas that found another value
}

// jepsenInvocation is an invocation whose completion has not been read yet.
type jepsenInvocation struct {
	line  int
	f     string
	time  int64
	timed bool
	keyed bool // it has a :key, and one operation
	ops   []checker.Operation
}

// jepsenConverter pairs invocations with completions to form operations, which it emits in completion order.
type jepsenConverter struct {
	out     *parserOutput
	pending map[int]*jepsenInvocation // by session

	events  int64
	byOrder bool  // the events have no times, so their numbers are their times
	latest  int64 // the greatest time so far

	// These fields record the kinds of writes seen so far, which determine whether a read of nil returned an empty list
	// or an absent value.
	appends, writes bool
	written         map[string]bool // keys that are registers
	joined          putAndAppendedStringsByKey
}

func newJepsenConverter(out *parserOutput) *jepsenConverter {
	return &jepsenConverter{
		out: out, pending: make(map[int]*jepsenInvocation), written: make(map[string]bool),
		joined: putAndAppendedStringsByKey{},
	}
}

// addEvent processes one invocation or completion.
func (j *jepsenConverter) addEvent(e *jepsenEvent) error {
	outcome := checker.Acknowledged
	switch {
	case e.process.isWord("nemesis"):
		j.out.addCountedWarning("event", "of the nemesis ignored")
		return nil
	case e.kind.isWord("info"):
		outcome = checker.Indeterminate
	case e.kind.isWord("fail"):
		outcome = checker.Failed
	case !e.kind.isWord("ok") && !e.kind.isWord("invoke"):
		return fmt.Errorf("the type of the event is %s; it must be invoke, ok, fail or info", e.kind)
	}
	if e.process.isNil() {
		j.out.warn("events without a process are treated as one session")
	}
	session := j.out.sessionNumber(e.process.canonicalText())
	now, timed, err := j.eventTime(e, session)
	if err != nil {
		return err
	}
	if !e.kind.isWord("invoke") {
		return j.completeInvocation(e, session, outcome, now, timed)
	}
	if j.pending[session] != nil {
		j.emitInvocationWithoutCompletion(session)
	}
	ops, err := j.eventOperations(e, false)
	j.pending[session] = &jepsenInvocation{
		line: e.line, f: string(e.f.canonicalText()), time: now, timed: timed, ops: ops,
		keyed: e.key != nil && len(ops) == 1,
	}
	if err != nil {
		delete(j.pending, session)
	}
	return err
}

// eventTime returns the time of an event, if that is known.
func (j *jepsenConverter) eventTime(e *jepsenEvent, session int) (now int64, timed bool, err error) {
	if !e.kind.isWord("invoke") && j.pending[session] == nil {
		return 0, false, nil
	}
	if j.events++; j.events == 1 {
		j.byOrder = e.time.isNil()
	}
	switch {
	case j.byOrder:
		now, timed = j.events, true
	case !e.time.isNil():
		text := string(canonicalNumber(e.time.canonicalText())) // Clojure prints large fractions with an exponent
		if err := j.out.detectSeconds(text, j.convertPendingFromSeconds); err != nil {
			return 0, false, err
		}
		timed = true
		if now, err = j.out.parseTime(text); err != nil {
			return 0, false, err
		}
	}
	j.latest = max(j.latest, now)
	return now, timed, nil
}

func (j *jepsenConverter) convertPendingFromSeconds() {
	j.latest *= int64(time.Second)
	for _, r := range j.pending {
		r.time *= int64(time.Second)
	}
}

// completeInvocation matches the completion e with the pending invocation of its session, and emits their operations.
func (j *jepsenConverter) completeInvocation(
	e *jepsenEvent, session int, outcome checker.Outcome, now int64, timed bool,
) error {
	r := j.pending[session]
	if r != nil && !strings.EqualFold(r.f, string(e.f.canonicalText())) {
		return fmt.Errorf("process %s completes a %s operation, but the operation that it invoked in line %d is %.100s",
			e.process, e.f, r.line, quoteWordIfNeeded(r.f))
	}
	ops, err := j.completedOperations(r, e, outcome)
	if err != nil {
		return err
	}
	if !timed && outcome == checker.Indeterminate { // only the time of its invocation matters
		now, timed = j.latest, true
	}
	if r != nil && r.timed && timed {
		if now < r.time {
			return fmt.Errorf("the operation's completion time is earlier than its invocation time in line %d", r.line)
		}
		j.setTimes(ops, r.time, now)
	}
	switch {
	case outcome == checker.Failed && e.unmet && len(ops) == 1 && ops[0].Kind == checker.Swap:
		outcome = checker.Unmet
	case outcome == checker.Indeterminate:
		j.out.addCountedWarning("request", "with an unknown outcome, which may or may not have happened")
	}
	if r == nil {
		j.out.addCountedWarning("completion", "without an invocation, and so without times")
	}
	for i := range ops {
		ops[i].Line = e.line
	}
	delete(j.pending, session)
	j.emitTransaction(ops, session, outcome)
	return nil
}

// completedOperations returns the operations of the completion e. It takes missing values and keys from the invocation
// r, which may be nil.
func (j *jepsenConverter) completedOperations(
	r *jepsenInvocation, e *jepsenEvent, outcome checker.Outcome,
) ([]checker.Operation, error) {
	switch {
	case r == nil:
		return j.eventOperations(e, true)
	case outcome != checker.Acknowledged || e.value.isNil() && hasOnlyWrites(r.ops):
		return r.ops, nil // the value of such a completion may be an error, or missing
	case r.keyed && e.key == nil:
		e.key = &parsedValue{shape: atom, text: []byte(r.ops[0].Key)}
	}
	ops, err := j.eventOperations(e, true)
	if len(ops) == 1 && len(r.ops) == 1 && (e.value.isNil() || ops[0].Key == defaultRegisterKey) {
		ops[0].Key = r.ops[0].Key // the completion has a value instead of [key value]
	}
	return ops, err
}

func hasOnlyWrites(ops []checker.Operation) bool {
	return !slices.ContainsFunc(ops, func(op checker.Operation) bool { return !op.Kind.Writes() })
}

func (j *jepsenConverter) setTimes(ops []checker.Operation, invoked, returned int64) {
	if j.byOrder {
		j.out.warn("the events have no times; their order is used instead, one nanosecond per event")
	}
	for i := range ops {
		ops[i].Invoked, ops[i].Returned = invoked, returned
	}
}

// emitInvocationWithoutCompletion emits the pending invocation of a session with an unknown outcome, because its
// completion is missing.
func (j *jepsenConverter) emitInvocationWithoutCompletion(session int) {
	r := j.pending[session]
	delete(j.pending, session)
	if r.timed {
		j.setTimes(r.ops, r.time, max(r.time, j.latest))
	}
	j.out.addCountedWarning("request", "without a completion, which may or may not have happened")
	j.emitTransaction(r.ops, session, checker.Indeterminate)
}

// maxHeldNilReads limits how many reads of nil at the start of a history are buffered until the first write or append
// shows whether the keys are lists.
const maxHeldNilReads = 10_000

// emitTransaction adds a transaction to the output.
func (j *jepsenConverter) emitTransaction(ops []checker.Operation, session int, outcome checker.Outcome) {
	out := j.out
	out.addOperations(ops, session, outcome)
	if out.whole {
		return
	}
	if out.held += len(ops); j.appends || j.writes || out.held > maxHeldNilReads {
		j.flushBufferedReads()
	}
}

// flushBufferedReads emits the reads that were held back, after deciding from the operations so far which of them are
// list reads.
func (j *jepsenConverter) flushBufferedReads() {
	for i := len(j.out.ops) - j.out.held; i < len(j.out.ops); i++ {
		j.convertToListRead(&j.out.ops[i])
	}
	j.out.held = 0
}

// convertToListRead turns a read into a list read if its key is a list.
func (j *jepsenConverter) convertToListRead(op *checker.Operation) {
	if op.Kind != checker.Read {
		return
	}
	if parts := j.joined[op.Key]; parts != nil && parts.appended {
		list, unique := parts.splitIntoParts(op.Version)
		if !unique {
			j.out.addCountedWarning("get",
				"whose string can be split into the written values in several ways; one is chosen")
		}
		op.Kind, op.Version, op.List = checker.ReadList, "", list
	} else if op.Version == "" && j.appends && !j.written[op.Key] {
		op.Kind = checker.ReadList
	}
}

// endInput handles the error that ended the input, and returns it. At the end of the file, it emits the invocations
// that have no completion.
func (j *jepsenConverter) endInput(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, ErrTruncated) && j.out.allowTruncated {
		for session := range j.out.sessions {
			if j.pending[session] != nil {
				j.emitInvocationWithoutCompletion(session)
			}
		}
		j.flushBufferedReads()
	}
	return err
}

func (j *jepsenConverter) finish(ops []checker.Operation) {
	for i := range ops {
		j.convertToListRead(&ops[i])
	}
}
