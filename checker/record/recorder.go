package record

import (
	"slices"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/checker"
)

// Recorder collects a history. The zero value is ready. Any number of goroutines may use it, but
// its fields have to be set before that.
type Recorder struct {
	// Failed reports whether a request with this error has surely not happened.
	Failed func(error) bool

	// Absent reports whether this error of a read says that the key has no value. Without it, the
	// reads that end with a client's "not found" are not judged.
	Absent func(error) bool

	// Versions says that the store names its versions, by revisions or ETags. Give them to
	// [Request.Version]. Otherwise a value is its own version.
	//
	// A read that has the version of a write but another value is recorded with a version that nobody
	// wrote. With a Sink, it is compared only with the last 10,000 versions that Sink got.
	Versions bool

	// Attempts is how often the client library may send a write before it returns; 0 means once.
	// Appends are exempt: a list that has an element twice is a violation all the same.
	Attempts int

	// Sink gets the operations instead of the history: each when it is complete, and those of a
	// transaction together. It may keep the slice. Calls come one at a time, and hold up all
	// sessions. It must not use the recorder.
	Sink func([]checker.Operation)

	mu           sync.Mutex
	start        time.Time
	latest       int64 // what now has last returned
	transactions int   // the number of the latest one
	sessions     []*Session
	named        map[string]*Session
	complete     []checker.Operation
	sinkValues   values
}

// Session returns the session of a name, which begins at the first call.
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

// History returns a copy of what has been recorded, without what Sink got. Requests and
// transactions that are still open are indeterminate in it. The recording goes on.
func (r *Recorder) History() checker.History {
	r.mu.Lock()
	defer r.mu.Unlock()
	h := checker.History{Operations: slices.Clone(r.complete)}
	for _, s := range r.sessions {
		h.Sessions = append(h.Sessions, s.name)
		if s.open != nil {
			h.Operations = append(h.Operations, slices.Concat(s.open.attempts(checker.Indeterminate)...)...)
		}
	}
	if r.Versions {
		new(values).compare(h.Operations)
	}
	return h
}

// Flush gives up the requests and transactions that are still open, so that Sink gets them. They
// are indeterminate, whatever answer comes later.
func (r *Recorder) Flush() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.sessions {
		s.end(s.open, checker.Indeterminate)
	}
}

// now is the time since the first request. It grows with each call, however coarse the clock is.
//
//nolint:forbidigo // here time becomes data
func (r *Recorder) now() int64 {
	if r.start.IsZero() {
		r.start = time.Now()
	}
	r.latest = max(r.latest+1, int64(time.Since(r.start)))
	return r.latest
}

// outcome is what an error says about its request. It calls the user's code, so mu is not held.
func (r *Recorder) outcome(err error) checker.Outcome {
	switch {
	case err == nil:
		return checker.Acknowledged
	case r.Failed != nil && r.Failed(err):
		return checker.Failed
	}
	return checker.Indeterminate
}

func (r *Recorder) nextTransaction() int {
	r.transactions++
	return r.transactions
}

func (r *Recorder) keep(operations []checker.Operation) {
	if r.Sink != nil {
		if r.Versions {
			r.sinkValues.compare(operations)
		}
		r.Sink(operations)
	} else {
		r.complete = append(r.complete, operations...)
	}
}
