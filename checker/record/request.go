package record

import "github.com/sequitur-kv/sequitur/checker"

// Request is an operation that awaits its response. Done, Got, GotList or Swapped ends it and returns its own
// arguments. The other methods add details, and must be called before it ends.
type Request struct {
	group *requestGroup
	op    checker.Operation
	ended bool
}

// After records the token sent with the request.
func (q *Request) After(token string) *Request { return q.updateIfOpen(func() { q.op.After = token }) }

// Token records the token received with the response.
func (q *Request) Token(token string) *Request { return q.updateIfOpen(func() { q.op.Token = token }) }

// Node records the node that responded, for explanations.
func (q *Request) Node(name string) *Request { return q.updateIfOpen(func() { q.op.Node = name }) }

// Attempts records how many times the request, or its transaction, was sent. It overrides [Recorder.Attempts].
func (q *Request) Attempts(n int) *Request { return q.updateIfOpen(func() { q.group.sent = n }) }

// Version records the store's version of the data written or read. It panics unless [Recorder.Versions] is set.
func (q *Request) Version(version string) *Request {
	if !q.group.session.recorder.Versions {
		panic("record: Request.Version needs Recorder.Versions")
	}
	return q.updateIfOpen(func() { q.op.Version = version })
}

// Done ends a write, a deletion or an append, or a swap that reports an unmet expectation as an
// error. It panics if it ends a read without an error.
func (q *Request) Done(err error) error {
	if err == nil && !q.op.Kind.Writes() {
		panic("record: Done cannot end a successful read; use Got or GotList")
	}
	q.recordResponse(err, func() {})
	return err
}

// Got ends a read with its result; an empty value means that the key was absent. It panics if the request is of another
// kind, or if [Recorder.Versions] is set and a value comes without [Request.Version].
func (q *Request) Got(value string, err error) (string, error) {
	q.mustBeKind(checker.Read, "Got")
	q.updateIfOpen(func() {
		if q.group.session.recorder.Versions && err == nil && value != "" && q.op.Version == "" {
			panic("record: with Recorder.Versions, a read that returns a value needs Request.Version before Got")
		}
	})
	q.recordResponse(err, func() { q.op.Value = value })
	return value, err
}

// GotList ends the read of a list. It panics if the request is of another kind.
func (q *Request) GotList(elements []string, err error) ([]string, error) {
	q.mustBeKind(checker.ReadList, "GotList")
	q.recordResponse(err, func() { q.op.List = checker.NewList(elements...) })
	return elements, err
}

// Swapped ends a swap; swapped is true if it found the expected value. It panics if the request is of
// another kind.
func (q *Request) Swapped(swapped bool, err error) (bool, error) {
	q.mustBeKind(checker.Swap, "Swapped")
	q.recordResponse(err, func() {
		if !swapped {
			q.op.Outcome = checker.Unmet
		}
	})
	return swapped, err
}

func (q *Request) mustBeKind(kind checker.Kind, method string) {
	if q.op.Kind != kind {
		panic("record: " + method + " ends a " + kind.String() + ", and this request is a " + q.op.Kind.String())
	}
}

// updateIfOpen calls change under the lock, unless the request has ended.
func (q *Request) updateIfOpen(change func()) *Request {
	r := q.group.session.recorder
	r.mu.Lock()
	defer r.mu.Unlock()
	if !q.ended {
		change()
	}
	return q
}

// recordResponse records the response. If err is nil, it calls result to record the rest of it.
func (q *Request) recordResponse(err error, result func()) {
	s := q.group.session
	outcome, note := checker.Acknowledged, ""
	absent := err != nil && !q.op.Kind.Writes() && s.recorder.Absent != nil && s.recorder.Absent(err)
	if err != nil && !absent {
		outcome, note = s.recorder.outcomeOfError(err), err.Error()
	}
	q.updateIfOpen(func() {
		q.ended, q.op.Outcome, q.op.Note = true, outcome, note
		if err == nil {
			result()
		} else {
			q.op.Version = "" // results that accompany an error are meaningless
		}
		if q.group.transaction == 0 {
			s.endGroup(q.group, q.op.Outcome)
		}
	})
}

// toOperation returns the request as a checker.Operation, with a version wherever one is known.
func (q *Request) toOperation() checker.Operation {
	op := q.op
	if q.group.session.recorder.Versions && op.Kind != checker.Append {
		return op
	}
	op.Version, op.Value = op.Value, ""
	if op.Kind == checker.Write && op.Version == "" {
		op.Kind = checker.Delete
	}
	return op
}
