// Package spool hands the lines of a log to whoever takes them, and never waits for that: a terminal may be paused, a pipe
// full or without a reader, a disk without room. Lines that find no place are dropped and counted.
package spool

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

const (
	maxQueued    = 4096                   // lines that wait
	drainTimeout = 300 * time.Millisecond // for the last lines
)

// Logger returns a logger that writes to the same handler, and never waits for it. One that this function made stays as it is.
func Logger(logger *slog.Logger) *slog.Logger {
	if spoolOf(logger) != nil {
		return logger
	}
	h := logger.Handler()
	return slog.New(handler{Handler: h, spool: &spool{handler: h}})
}

// Lost is how many lines of a logger, and of all that were made from it, could not be written so far.
func Lost(logger *slog.Logger) uint64 {
	s := spoolOf(logger)
	if s == nil {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.lost
}

// Drain waits until the lines of a logger are written, but not for long, and not a second time for lines that are stuck.
func Drain(logger *slog.Logger) {
	if s := spoolOf(logger); s != nil {
		s.drain()
	}
}

func spoolOf(logger *slog.Logger) *spool {
	h, _ := logger.Handler().(handler)
	return h.spool
}

// handler is one for a spool, with the attributes that a logger has.
type handler struct {
	slog.Handler
	spool *spool
}

// Handle implements slog.Handler.
func (h handler) Handle(ctx context.Context, record slog.Record) error {
	h.spool.add(line{ctx: context.WithoutCancel(ctx), handler: h.Handler, record: record.Clone()})
	return nil
}

// WithAttrs implements slog.Handler.
func (h handler) WithAttrs(attributes []slog.Attr) slog.Handler {
	return handler{Handler: h.Handler.WithAttrs(attributes), spool: h.spool}
}

// WithGroup implements slog.Handler.
func (h handler) WithGroup(name string) slog.Handler {
	return handler{Handler: h.Handler.WithGroup(name), spool: h.spool}
}

// line is one that waits, or stands for some that were dropped.
type line struct {
	ctx     context.Context //nolint:containedctx // the handler may want its values
	handler slog.Handler
	record  slog.Record
	dropped uint64
}

// spool is a queue with a goroutine that lives as long as there is something to write.
type spool struct {
	handler    slog.Handler // without attributes
	unreported uint64       // lines that nobody was told of yet; only the goroutine uses it

	mu    sync.Mutex
	lines []line
	lost  uint64        // in all
	idle  chan struct{} // closed when the goroutine ends; nil: there is none
	stuck chan struct{} // the idle for which drain has waited in vain
}

func (s *spool) add(l line) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.lines) >= maxQueued {
		if s.lines[len(s.lines)-1].dropped == 0 {
			s.lines = append(s.lines, line{})
		}
		s.lines[len(s.lines)-1].dropped++
		s.lost++
		return
	}
	s.lines = append(s.lines, l)
	if s.idle == nil {
		s.idle = make(chan struct{})
		go s.write()
	}
}

// write writes lines until there are none. Where some are missing it says how many, as soon as that can be written.
func (s *spool) write() {
	for l, more := s.next(); more; l, more = s.next() {
		s.unreported += l.dropped
		if s.unreported > 0 && s.report() == nil {
			s.unreported = 0
		}
		if l.dropped == 0 && (s.unreported > 0 || l.handler.Handle(l.ctx, l.record) != nil) {
			s.unreported++
			s.mu.Lock()
			s.lost++
			s.mu.Unlock()
		}
	}
}

// next takes the oldest line. If there is none, the goroutine has to end.
func (s *spool) next() (l line, more bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.lines) == 0 {
		s.lines = nil
		close(s.idle)
		s.idle = nil
		return line{}, false
	}
	l, s.lines[0] = s.lines[0], line{}
	s.lines = s.lines[1:]
	return l, true
}

func (s *spool) report() error {
	record := slog.NewRecord(time.Now(), slog.LevelError, "lines are missing here: the log could not be written", 0)
	record.AddAttrs(slog.Uint64("lines", s.unreported))
	return s.handler.Handle(context.Background(), record)
}

func (s *spool) drain() {
	s.mu.Lock()
	idle, stuck := s.idle, s.stuck
	s.mu.Unlock()
	if idle == nil || idle == stuck {
		return
	}
	select {
	case <-idle:
	case <-time.After(drainTimeout):
		s.mu.Lock()
		defer s.mu.Unlock()
		s.stuck = idle
	}
}
