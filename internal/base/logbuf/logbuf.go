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

// NonBlocking returns a logger that queues its records, and writes them to the handler of logger in the background. If
// logger already does so, it is returned unchanged.
func NonBlocking(logger *slog.Logger) *slog.Logger {
	if queueOf(logger) != nil {
		return logger
	}
	h := logger.Handler()
	return slog.New(queueingHandler{Handler: h, queue: &lineQueue{handler: h}})
}

// DroppedLines returns the number of lines that logger, and the loggers derived from it, could not write.
func DroppedLines(logger *slog.Logger) uint64 {
	q := queueOf(logger)
	if q == nil {
		return 0
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.lost
}

// Drain waits briefly for queued lines to be written. It returns immediately if an earlier call timed out and the
// output is still stuck.
func Drain(logger *slog.Logger) {
	if q := queueOf(logger); q != nil {
		q.drain()
	}
}

func queueOf(logger *slog.Logger) *lineQueue {
	h, _ := logger.Handler().(queueingHandler)
	return h.queue
}

// queueingHandler is a slog.Handler that queues log records instead of writing them. A background goroutine passes them
// to the wrapped handler, which holds the logger's attributes.
type queueingHandler struct {
	slog.Handler
	queue *lineQueue
}

// Handle implements slog.Handler.
func (h queueingHandler) Handle(ctx context.Context, record slog.Record) error {
	h.queue.add(queuedLine{ctx: context.WithoutCancel(ctx), handler: h.Handler, record: record.Clone()})
	return nil
}

// WithAttrs implements slog.Handler.
func (h queueingHandler) WithAttrs(attributes []slog.Attr) slog.Handler {
	return queueingHandler{Handler: h.Handler.WithAttrs(attributes), queue: h.queue}
}

// WithGroup implements slog.Handler.
func (h queueingHandler) WithGroup(name string) slog.Handler {
	return queueingHandler{Handler: h.Handler.WithGroup(name), queue: h.queue}
}

// queuedLine is a log record that is waiting to be written, or a placeholder for records that were dropped.
type queuedLine struct {
	ctx     context.Context //nolint:containedctx // the handler may want its values
	handler slog.Handler
	record  slog.Record
	dropped uint64
}

// lineQueue holds lines, with a writer goroutine that runs while the queue is not empty.
type lineQueue struct {
	handler    slog.Handler // the original handler, used to report dropped lines
	unreported uint64       // lost lines not yet logged; owned by the goroutine

	mu    sync.Mutex
	lines []queuedLine
	lost  uint64        // total number of lines dropped or not written
	idle  chan struct{} // closed when the goroutine exits; nil if none is running
	stuck chan struct{} // the idle channel on which drain timed out
}

func (q *lineQueue) add(l queuedLine) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.lines) >= maxQueued {
		if q.lines[len(q.lines)-1].dropped == 0 {
			q.lines = append(q.lines, queuedLine{})
		}
		q.lines[len(q.lines)-1].dropped++
		q.lost++
		return
	}
	q.lines = append(q.lines, l)
	if q.idle == nil {
		q.idle = make(chan struct{})
		go q.writeLines()
	}
}

// writeLines writes lines until the queue is empty. If lines were dropped, it logs their number as soon as the output
// works again.
func (q *lineQueue) writeLines() {
	for l, more := q.popLine(); more; l, more = q.popLine() {
		q.unreported += l.dropped
		if q.unreported > 0 && q.logDroppedCount() == nil {
			q.unreported = 0
		}
		if l.dropped == 0 && (q.unreported > 0 || l.handler.Handle(l.ctx, l.record) != nil) {
			q.unreported++
			q.mu.Lock()
			q.lost++
			q.mu.Unlock()
		}
	}
}

// popLine removes and returns the oldest line. If the queue is empty, more is false and the writer goroutine must exit.
func (q *lineQueue) popLine() (l queuedLine, more bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.lines) == 0 {
		q.lines = nil
		close(q.idle)
		q.idle = nil
		return queuedLine{}, false
	}
	l, q.lines[0] = q.lines[0], queuedLine{}
	q.lines = q.lines[1:]
	return l, true
}

func (q *lineQueue) logDroppedCount() error {
	record := slog.NewRecord(time.Now(), slog.LevelError, "log lines were dropped because the log could not be written", 0)
	record.AddAttrs(slog.Uint64("lines", q.unreported))
	return q.handler.Handle(context.Background(), record)
}

func (q *lineQueue) drain() {
	q.mu.Lock()
	idle, stuck := q.idle, q.stuck
	q.mu.Unlock()
	if idle == nil || idle == stuck {
		return
	}
	select {
	case <-idle:
	case <-time.After(drainTimeout):
		q.mu.Lock()
		defer q.mu.Unlock()
		q.stuck = idle
	}
}
