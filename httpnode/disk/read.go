package disk

import (
	"bytes"
	"cmp"
	"errors"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/sequitur-kv/sequitur/core"
)

// Read sets the value of each record to the one that is stored under its key, or to nil if that is missing or
// unreadable. It returns the first error, and starts a repair if the cause is damage. After Restore, it may be called
// concurrently with any method, including itself and Close.
func (l *Log) Read(records []core.Record) (first error) {
	for i := range records {
		value, err := l.store.readValue(records[i].Key)
		records[i].Value = value
		first = cmp.Or(first, err)
	}
	return first
}

// readValue returns a copy of the value of key, or nil if there is none. It also works after a write has failed.
func (s *pebbleStore) readValue(key []byte) ([]byte, error) {
	read := s.reads.begin()
	if read == nil {
		return nil, ErrClosed
	}
	defer s.reads.end(read)
	if !s.open.Load() { // a repair has failed to reopen the database
		return nil, ErrClosed
	}
	value, closer, err := s.db.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		s.reportDamage(err)
		return nil, firstDamage(err)
	}
	value = bytes.Clone(value)
	return value, closer.Close()
}

// How long a read may take before a repair or Close stops waiting for it.
const (
	pauseReadsTimeout = 100 * time.Millisecond
	closeReadsTimeout = 5 * time.Second
)

var errReadHangs = errors.New("disk: a read hangs, so the data directory stays in use until the process exits")

// readGate tracks the running reads, because Pebble must not be closed during one. Unlike with a sync.RWMutex, a read
// that hangs blocks no other reader for long. The zero value is an open gate.
type readGate struct {
	mu      sync.Mutex
	running map[*runningRead]struct{}
	resumed chan struct{} // nil unless the gate is paused
	closed  bool
}

type runningRead struct{ began time.Time }

// begin waits while the gate is paused, and registers a read. It returns nil if the gate is closed.
func (g *readGate) begin() *runningRead {
	g.mu.Lock()
	defer g.mu.Unlock()
	for g.resumed != nil {
		resumed := g.resumed
		g.mu.Unlock()
		<-resumed
		g.mu.Lock()
	}
	if g.closed {
		return nil
	}
	if g.running == nil {
		g.running = make(map[*runningRead]struct{})
	}
	read := &runningRead{began: time.Now()}
	g.running[read] = struct{}{}
	return read
}

func (g *readGate) end(read *runningRead) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.running, read)
}

// pause reports whether the running reads have ended in time. If so, new ones wait until resume is called. Only one
// goroutine may use it.
func (g *readGate) pause() bool {
	g.mu.Lock()
	g.resumed = make(chan struct{})
	g.mu.Unlock()
	drained := g.drain(pauseReadsTimeout)
	if !drained {
		g.resume()
	}
	return drained
}

func (g *readGate) resume() {
	g.mu.Lock()
	defer g.mu.Unlock()
	close(g.resumed)
	g.resumed = nil
}

// close makes new reads fail, and reports whether the running ones have ended in time.
func (g *readGate) close() bool {
	g.mu.Lock()
	g.closed = true
	g.mu.Unlock()
	return g.drain(closeReadsTimeout)
}

// drain waits until no read is running. It returns false as soon as one has run for longer than timeout.
func (g *readGate) drain(timeout time.Duration) bool {
	for g.has(func(*runningRead) bool { return true }) {
		if g.has(func(r *runningRead) bool { return time.Since(r.began) > timeout }) {
			return false
		}
		time.Sleep(time.Millisecond)
	}
	return true
}

func (g *readGate) has(matches func(*runningRead) bool) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for read := range g.running {
		if matches(read) {
			return true
		}
	}
	return false
}
