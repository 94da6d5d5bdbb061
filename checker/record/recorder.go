package record

import (
	"slices"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/checker"
)

// Recorder collects a history. The zero value is ready to use. It is safe for concurrent use, but its fields must be
// set first.
type Recorder struct {
	// Failed reports whether a request that returned this error definitely did not happen.
	Failed func(error) bool

	// Absent reports whether this error from a read means that the key has no value. Without it, reads that end with
	// a client's "not found" error are not checked.
	Absent func(error) bool

	// Versions indicates that the store identifies its versions, for example by revisions or ETags. Pass them to
	// [Request.Version]. Otherwise a value is its own version.
	//
	// A read that has the version of a write but another value is recorded with a version that was never written.
	// With a Sink, it is compared only with the last 10,000 versions passed to Sink.
	Versions bool

	// Attempts is the number of times that the client library may send a write before it returns; 0 means once.
	// Appends are exempt: a list that contains an element twice is always a violation.
	Attempts int

	// Sink, if set, receives the operations instead of the history: each when it completes, and those of a
	// transaction together. It may keep the slice. Calls are serialized and block all sessions. Sink must not use the
	// recorder.
	Sink func([]checker.Operation)

	mu           sync.Mutex
	start        time.Time
	latest       int64 // the last result of now
	transactions int   // the number of the latest one
	sessions     []*Session
	named        map[string]*Session
	complete     []checker.Operation
	sinkValues   writtenValues
}

// Session returns the session with the given name, creating it on first use.
func (r *Recorder) Session(name string) *Session {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.named[name]
	if s == nil {
		if r.named == nil {
			r.named = make(map[string]*Session)
		}
		s = &Session{name: name, number: len(r.sessions), recorder: r}
		r.named[name], r.sessions = s, append(r.sessions, s)
	}
	return s
}

// History returns a copy of the recorded operations, except those passed to Sink. Requests and transactions that are
// still open appear as indeterminate. Recording continues.
func (r *Recorder) History() checker.History {
	r.mu.Lock()
	defer r.mu.Unlock()
	h := checker.History{Operations: slices.Clone(r.complete)}
	for _, s := range r.sessions {
		h.Sessions = append(h.Sessions, s.name)
		if s.open != nil {
			h.Operations = append(h.Operations, slices.Concat(s.open.operationsByAttempt(checker.Indeterminate)...)...)
		}
	}
	if r.Versions {
		new(writtenValues).markValueMismatches(h.Operations)
	}
	return h
}

// Flush abandons the open requests and transactions, so that Sink receives them. They are recorded as indeterminate,
// and later responses are ignored.
func (r *Recorder) Flush() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.sessions {
		s.endRequestGroup(s.open, checker.Indeterminate)
	}
}

// now returns the nanoseconds since the first request. Each call returns a greater value than the previous one, even if
// the system clock has not advanced.
//
//nolint:forbidigo // the recorder must read the real clock
func (r *Recorder) now() int64 {
	if r.start.IsZero() {
		r.start = time.Now()
	}
	r.latest = max(r.latest+1, int64(time.Since(r.start)))
	return r.latest
}

// outcomeOfError classifies the error of a request. It calls user code, so mu must not be held.
func (r *Recorder) outcomeOfError(err error) checker.Outcome {
	switch {
	case err == nil:
		return checker.Acknowledged
	case r.Failed != nil && r.Failed(err):
		return checker.Failed
	}
	return checker.Indeterminate
}

func (r *Recorder) nextTransactionNumber() int {
	r.transactions++
	return r.transactions
}

func (r *Recorder) emitOperations(operations []checker.Operation) {
	if r.Sink != nil {
		if r.Versions {
			r.sinkValues.markValueMismatches(operations)
		}
		r.Sink(operations)
	} else {
		r.complete = append(r.complete, operations...)
	}
}
