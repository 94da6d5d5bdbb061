package format

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/checker"
)

// event is an invocation or a completion in a Jepsen history. Missing fields are nil.
type event struct {
	line                         int
	kind, f, value, key, process *value
	time                         *value
	unmet                        bool // a failed cas that found another value
}

// request is an invocation without a completion so far.
type request struct {
	line  int
	f     string
	time  int64
	timed bool
	ops   []checker.Operation
}

// jepsen pairs invocations with completions to form operations, which it emits in completion order.
type jepsen struct {
	out     *output
	pending map[int]*request // by session

	events  int64
	byOrder bool  // the events have no times, so their numbers are their times
	latest  int64 // of the times

	// Whether a read of nil is a list read depends on the other operations.
	appends, writes bool
	written         map[string]bool // keys that are registers
	joined          joined
}

func newJepsen(out *output) *jepsen {
	return &jepsen{out: out, pending: make(map[int]*request), written: make(map[string]bool), joined: joined{}}
}

// add takes an event.
func (j *jepsen) add(e *event) error {
	outcome := checker.Acknowledged
	switch {
	case e.process.is("nemesis"):
		j.out.count("event", "of the nemesis ignored")
		return nil
	case e.kind.is("info"):
		outcome = checker.Indeterminate
	case e.kind.is("fail"):
		outcome = checker.Failed
	case !e.kind.is("ok") && !e.kind.is("invoke"):
		return fmt.Errorf("the type of the event is %s; it must be invoke, ok, fail or info", e.kind)
	}
	if e.process.isNil() {
		j.out.warn("events without a process are treated as one session")
	}
	session := j.out.session(e.process.name())
	now, timed, err := j.clock(e, session)
	if err != nil {
		return err
	}
	if !e.kind.is("invoke") {
		return j.complete(e, session, outcome, now, timed)
	}
	if j.pending[session] != nil {
		j.abandon(session)
	}
	ops, err := j.operations(e, false)
	j.pending[session] = &request{line: e.line, f: string(e.f.name()), time: now, timed: timed, ops: ops}
	if err != nil {
		delete(j.pending, session)
	}
	return err
}

// clock returns the time of an event, if that is known.
func (j *jepsen) clock(e *event, session int) (now int64, timed bool, err error) {
	if !e.kind.is("invoke") && j.pending[session] == nil {
		return 0, false, nil
	}
	if j.events++; j.events == 1 {
		j.byOrder = e.time.isNil()
	}
	switch {
	case j.byOrder:
		now, timed = j.events, true
	case !e.time.isNil():
		if now, timed = e.time.integer(); !timed {
			return 0, false, fmt.Errorf("the time is %s; it must be a whole number of nanoseconds", e.time)
		}
	}
	j.latest = max(j.latest, now)
	return now, timed, nil
}

// complete takes the completion of a request.
func (j *jepsen) complete(e *event, session int, outcome checker.Outcome, now int64, timed bool) (err error) {
	r := j.pending[session]
	if r != nil && !strings.EqualFold(r.f, string(e.f.name())) {
		return fmt.Errorf("process %s completes %s, but in line %d it has invoked %.100s", e.process, e.f,
			r.line, word(r.f))
	}
	var ops []checker.Operation
	if r != nil && (outcome != checker.Acknowledged || e.value.isNil() && onlyWrites(r.ops)) {
		ops = r.ops // the value of such a completion may be an error, or missing
	} else if ops, err = j.operations(e, true); err != nil {
		return err
	}
	if r != nil && len(ops) == 1 && len(r.ops) == 1 && e.value.isNil() {
		ops[0].Key = r.ops[0].Key // the value was nil instead of [key nil]
	}
	if r != nil && r.timed && timed {
		if now < r.time {
			return fmt.Errorf("the completion has an earlier time than its invocation in line %d", r.line)
		}
		j.setTimes(ops, r.time, now)
	}
	switch {
	case outcome == checker.Failed && e.unmet && len(ops) == 1 && ops[0].Kind == checker.Swap:
		outcome = checker.Unmet
	case outcome == checker.Indeterminate:
		j.out.count("request", "with an unknown outcome, which may or may not have happened")
	}
	if r == nil {
		j.out.count("completion", "without an invocation, and so without times")
	}
	for i := range ops {
		ops[i].Line = e.line
	}
	delete(j.pending, session)
	j.emit(ops, session, outcome)
	return nil
}

func onlyWrites(ops []checker.Operation) bool {
	return !slices.ContainsFunc(ops, func(op checker.Operation) bool { return !op.Kind.Writes() })
}

func (j *jepsen) setTimes(ops []checker.Operation, invoked, returned int64) {
	if j.byOrder {
		j.out.warn("the events have no times; their order is used instead, one nanosecond per event")
	}
	for i := range ops {
		ops[i].Invoked, ops[i].Returned = invoked, returned
	}
}

// abandon ends a request that has no completion.
func (j *jepsen) abandon(session int) {
	r := j.pending[session]
	delete(j.pending, session)
	if r.timed {
		j.setTimes(r.ops, r.time, max(r.time, j.latest))
	}
	j.out.count("request", "without a completion, which may or may not have happened")
	j.emit(r.ops, session, checker.Indeterminate)
}

// maxHeld limits how many initial reads of nil are held back until the first write or append.
const maxHeld = 10_000

// emit adds a transaction to the output.
func (j *jepsen) emit(ops []checker.Operation, session int, outcome checker.Outcome) {
	out := j.out
	out.node(ops, session, outcome)
	if out.whole {
		return
	}
	if out.held += len(ops); j.appends || j.writes || out.held > maxHeld {
		j.release()
	}
}

// release decides, from the operations so far, which of the held reads are list reads.
func (j *jepsen) release() {
	for i := len(j.out.ops) - j.out.held; i < len(j.out.ops); i++ {
		j.settle(&j.out.ops[i])
	}
	j.out.held = 0
}

// settle turns a read into a list read if its key is a list.
func (j *jepsen) settle(op *checker.Operation) {
	if op.Kind != checker.Read {
		return
	}
	if parts := j.joined[op.Key]; parts != nil && parts.appended {
		list, unique := parts.split(op.Version)
		if !unique {
			j.out.count("get", "whose string can be split into the written values in several ways; one is chosen")
		}
		op.Kind, op.Version, op.List = checker.ReadList, "", list
	} else if op.Version == "" && j.appends && !j.written[op.Key] {
		op.Kind = checker.ReadList
	}
}

// end handles the error that ended the events, and returns it.
func (j *jepsen) end(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, ErrTruncated) && j.out.allowTruncated {
		for session := range j.out.sessions {
			if j.pending[session] != nil {
				j.abandon(session)
			}
		}
		j.release()
	}
	return err
}

func (j *jepsen) finish(ops []checker.Operation) {
	for i := range ops {
		j.settle(&ops[i])
	}
}
