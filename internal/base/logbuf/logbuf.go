// Package logbuf provides a logger that never blocks on its output, which may be a paused terminal, a pipe that is
// full or has no reader, or a full disk. Lines that do not fit into the queue are dropped and counted.
package logbuf

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

const (
	maxQueued    = 4096                   // queued lines
	drainTimeout = 300 * time.Millisecond // for writing the last lines
)

// Logger returns a logger that writes to the handler of logger without blocking. A logger that is already spooled is
// returned unchanged.
func Logger(logger *slog.Logger) *slog.Logger {
	if queueOf(logger) != nil {
		return logger
	}
	h := logger.Handler()
	return slog.New(handler{Handler: h, queue: &queue{handler: h}})
}

// Lost returns the number of lines that logger, and the loggers derived from it, could not write.
func Lost(logger *slog.Logger) uint64 {
	s := queueOf(logger)
	if s == nil {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.lost
}

// Drain waits briefly for queued lines to be written. It returns immediately if an earlier call timed out and the
// output is still stuck.
func Drain(logger *slog.Logger) {
	if s := queueOf(logger); s != nil {
		s.drain()
	}
}

func queueOf(logger *slog.Logger) *queue {
	h, _ := logger.Handler().(handler)
	return h.queue
}

// handler queues records for the wrapped handler, which carries the logger's attributes.
type handler struct {
	slog.Handler
	queue *queue
}

// Handle implements slog.Handler.
func (h handler) Handle(ctx context.Context, record slog.Record) error {
	h.queue.add(line{ctx: context.WithoutCancel(ctx), handler: h.Handler, record: record.Clone()})
	return nil
}

// WithAttrs implements slog.Handler.
func (h handler) WithAttrs(attributes []slog.Attr) slog.Handler {
	return handler{Handler: h.Handler.WithAttrs(attributes), queue: h.queue}
}

// WithGroup implements slog.Handler.
func (h handler) WithGroup(name string) slog.Handler {
	return handler{Handler: h.Handler.WithGroup(name), queue: h.queue}
}

// line is a queued record, or a placeholder for dropped ones.
type line struct {
	ctx     context.Context //nolint:containedctx // the handler may want its values
	handler slog.Handler
	record  slog.Record
	dropped uint64
}

// queue holds lines, with a writer goroutine that runs while the queue is not empty.
type queue struct {
	handler    slog.Handler // without attributes
	unreported uint64       // lost lines not yet logged; owned by the goroutine

	mu    sync.Mutex
	lines []line
	lost  uint64        // total
	idle  chan struct{} // closed when the goroutine exits; nil if none is running
	stuck chan struct{} // the idle channel on which drain timed out
}

func (s *queue) add(l line) {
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

// write writes lines until the queue is empty. After a gap it logs the number of lost lines, as soon as the output
// works again.
func (s *queue) write() {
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

// next removes the oldest line. If more is false, the goroutine must exit.
func (s *queue) next() (l line, more bool) {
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

func (s *queue) report() error {
	record := slog.NewRecord(time.Now(), slog.LevelError, "log lines were dropped because the log could not be written", 0)
	record.AddAttrs(slog.Uint64("lines", s.unreported))
	return s.handler.Handle(context.Background(), record)
}

func (s *queue) drain() {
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
