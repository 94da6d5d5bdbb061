package record

import "github.com/sequitur-kv/sequitur/checker"

// Request is a recorded operation that has not received its response yet. One of Done, Got, GotList and Swapped records
// the response and returns its arguments unchanged. The other methods add details, and must be called before that.
type Request struct {
	group *requestGroup
	op    checker.Operation
	ended bool
}

// After records the causal token sent with the request.
func (q *Request) After(token string) *Request { return q.updateIfOpen(func() { q.op.After = token }) }

// Token records the causal token received with the response.
func (q *Request) Token(token string) *Request { return q.updateIfOpen(func() { q.op.Token = token }) }

// Node records the node that responded, for explanations.
func (q *Request) Node(name string) *Request { return q.updateIfOpen(func() { q.op.Node = name }) }

// Attempts records how many times the request, or its transaction, was sent. It overrides [Recorder.Attempts].
func (q *Request) Attempts(n int) *Request { return q.updateIfOpen(func() { q.group.sent = n }) }

// Version records the store's version of the data written or read. It panics unless [Recorder.Versions] is set.
func (q *Request) Version(version string) *Request {
	if !q.group.session.recorder.Versions {
		panic("record: Request.Version was called, but Recorder.Versions is not set")
	}
	return q.updateIfOpen(func() { q.op.Version = version })
}

// Done records the response to a write, a deletion or an append, and returns err. It can also be used for a swap whose
// client reports a mismatch as an error. It panics if the request is a read and err is nil.
func (q *Request) Done(err error) error {
	if err == nil && !q.op.Kind.Writes() {
		panic("record: Request.Done was called for a successful read; call Got or GotList to record its result")
	}
	q.recordResponse(err, func() {})
	return err
}

// Got records the response to a read, and returns its arguments. An empty value means that the key was absent. It
// panics if the request is of another kind, or if [Recorder.Versions] is set and a value comes without
// [Request.Version].
func (q *Request) Got(value string, err error) (string, error) {
	q.panicUnlessKind(checker.Read, "Got")
	q.updateIfOpen(func() {
		if q.group.session.recorder.Versions && err == nil && value != "" && q.op.Version == "" {
			panic("record: Recorder.Versions is set, so Request.Version must be called before Request.Got " +
				"for a read that returns a value")
		}
	})
	q.recordResponse(err, func() { q.op.Value = value })
	return value, err
}

// GotList records the response to a list read, and returns its arguments. It panics if the request is of another kind.
func (q *Request) GotList(elements []string, err error) ([]string, error) {
	q.panicUnlessKind(checker.ReadList, "GotList")
	q.recordResponse(err, func() { q.op.List = checker.NewList(elements...) })
	return elements, err
}

// Swapped records the response to a compare-and-set, and returns its arguments. swapped is true if the key had the
// expected value. It panics if the request is of another kind.
func (q *Request) Swapped(swapped bool, err error) (bool, error) {
	q.panicUnlessKind(checker.Swap, "Swapped")
	q.recordResponse(err, func() {
		if !swapped {
			q.op.Outcome = checker.Unmet
		}
	})
	return swapped, err
}

func (q *Request) panicUnlessKind(kind checker.Kind, method string) {
	if q.op.Kind != kind {
		panic("record: " + method + " records the response to a " + kind.String() + ", but this request is a " +
			q.op.Kind.String())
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

// recordResponse completes the request with the outcome that err implies. If err is nil, it calls result to record the
// returned data.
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
			s.endRequestGroup(q.group, q.op.Outcome)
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
	return op
}
