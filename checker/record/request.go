package record

import "github.com/sequitur-kv/sequitur/checker"

// Request is an operation that awaits its response. Done, Got, GotList or Swapped ends it and returns its own
// arguments. The other methods add details, and must be called before it ends.
type Request struct {
	unit  *unit
	op    checker.Operation
	ended bool
}

// After records the token sent with the request.
func (q *Request) After(token string) *Request { return q.update(func() { q.op.After = token }) }

// Token records the token received with the response.
func (q *Request) Token(token string) *Request { return q.update(func() { q.op.Token = token }) }

// Node records the node that responded, for explanations.
func (q *Request) Node(name string) *Request { return q.update(func() { q.op.Node = name }) }

// Attempts records how many times the request, or its transaction, was sent. It overrides [Recorder.Attempts].
func (q *Request) Attempts(n int) *Request { return q.update(func() { q.unit.sent = n }) }

// Version records the store's version of the data written or read. It panics unless [Recorder.Versions] is set.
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
		panic("record: Done cannot end a successful read; use Got or GotList")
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

// Swapped ends a swap; swapped is true if it found the expected value. It panics if the request is of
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

// update calls change under the lock, unless the request has ended.
func (q *Request) update(change func()) *Request {
	r := q.unit.session.recorder
	r.mu.Lock()
	defer r.mu.Unlock()
	if !q.ended {
		change()
	}
	return q
}

// end records the response. If err is nil, it calls result to record the rest of it.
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
			q.op.Version = "" // results that accompany an error are meaningless
		}
		if q.unit.transaction == 0 {
			s.end(q.unit, q.op.Outcome)
		}
	})
}

// operation returns the request as a checker.Operation, with a version wherever one is known.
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
