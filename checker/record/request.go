package record

import "github.com/sequitur-kv/sequitur/checker"

// Request is an operation that waits for its answer. Done, Got, GotList or Swapped ends it, and
// returns its own arguments. The other methods add to what is known, and have to come before.
type Request struct {
	unit  *unit
	op    checker.Operation
	ended bool
}

// After notes the token that goes with the request.
func (q *Request) After(token string) *Request { return q.update(func() { q.op.After = token }) }

// Token notes the token that came with the answer.
func (q *Request) Token(token string) *Request { return q.update(func() { q.op.Token = token }) }

// Node notes who answered, for explanations.
func (q *Request) Node(name string) *Request { return q.update(func() { q.op.Node = name }) }

// Attempts notes how often the request, or its transaction, was sent. It replaces [Recorder.Attempts].
func (q *Request) Attempts(n int) *Request { return q.update(func() { q.unit.sent = n }) }

// Version notes the store's name for what was written or read. It panics without [Recorder.Versions].
func (q *Request) Version(version string) *Request {
	if !q.unit.session.recorder.Versions {
		panic("record: Request.Version needs Recorder.Versions")
	}
	return q.update(func() { q.op.Version = version })
}

// Done ends a write, a deletion or an append, or a swap that reports an unmet expectation as an
// error. It panics if it ends a read without an error.
func (q *Request) Done(err error) error {
	if err == nil && !q.op.Kind.Writes() {
		panic("record: a read ends with Got or GotList, which take what it returned")
	}
	q.end(err, func() {})
	return err
}

// Got ends a read; "" is no value. It panics if the request is of another kind, or if
// [Recorder.Versions] is set and a value comes without [Request.Version].
func (q *Request) Got(value string, err error) (string, error) {
	q.expect(checker.Read, "Got")
	q.update(func() {
		if q.unit.session.recorder.Versions && err == nil && value != "" && q.op.Version == "" {
			panic("record: with Recorder.Versions, a read that returns a value needs Request.Version before Got")
		}
	})
	q.end(err, func() { q.op.Value = value })
	return value, err
}

// GotList ends the read of a list. It panics if the request is of another kind.
func (q *Request) GotList(elements []string, err error) ([]string, error) {
	q.expect(checker.ReadList, "GotList")
	q.end(err, func() { q.op.List = checker.NewList(elements...) })
	return elements, err
}

// Swapped ends a swap, which has found what it expected or not. It panics if the request is of
// another kind.
func (q *Request) Swapped(swapped bool, err error) (bool, error) {
	q.expect(checker.Swap, "Swapped")
	q.end(err, func() {
		if !swapped {
			q.op.Outcome = checker.Unmet
		}
	})
	return swapped, err
}

func (q *Request) expect(kind checker.Kind, method string) {
	if q.op.Kind != kind {
		panic("record: " + method + " ends a " + kind.String() + ", and this request is a " + q.op.Kind.String())
	}
}

// update makes a change, unless the request has ended.
func (q *Request) update(change func()) *Request {
	r := q.unit.session.recorder
	r.mu.Lock()
	defer r.mu.Unlock()
	if !q.ended {
		change()
	}
	return q
}

// end takes the answer. Only without an error, result notes what else it said.
func (q *Request) end(err error, result func()) {
	s := q.unit.session
	outcome, note := checker.Acknowledged, ""
	absent := err != nil && !q.op.Kind.Writes() && s.recorder.Absent != nil && s.recorder.Absent(err)
	if err != nil && !absent {
		outcome, note = s.recorder.outcome(err), err.Error()
	}
	q.update(func() {
		q.ended, q.op.Outcome, q.op.Note = true, outcome, note
		if err == nil {
			result()
		} else {
			q.op.Version = "" // whatever a client returns beside an error means nothing
		}
		if q.unit.transaction == 0 {
			s.end(q.unit, q.op.Outcome)
		}
	})
}

// operation is the request as the checker wants it: with a version wherever one is known.
func (q *Request) operation() checker.Operation {
	op := q.op
	if q.unit.session.recorder.Versions && op.Kind != checker.Append {
		return op
	}
	op.Version, op.Value = op.Value, ""
	if op.Kind == checker.Write && op.Version == "" {
		op.Kind = checker.Delete
	}
	return op
}
