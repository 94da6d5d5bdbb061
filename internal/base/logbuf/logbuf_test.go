package logbuf

import (
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// reader is a log destination that can block or fail.
type reader struct {
	paused chan struct{} // if not nil, Write blocks until it is closed
	gone   bool
	text   strings.Builder
}

func (r *reader) Write(line []byte) (int, error) {
	if r.paused != nil {
		<-r.paused
	}
	if r.gone {
		return 0, errors.New("broken pipe")
	}
	return r.text.Write(line)
}

// messages returns the logged lines without time and level.
func (r *reader) messages() []string {
	var all []string
	omitted := regexp.MustCompile(`^time=\S+ level=\S+ msg=|\n`)
	for line := range strings.Lines(r.text.String()) {
		all = append(all, omitted.ReplaceAllString(line, ""))
	}
	return all
}

func newLogger() (*slog.Logger, *reader) {
	r := new(reader)
	return NonBlocking(slog.New(slog.NewTextHandler(r, nil))), r
}

const missing = `"log lines were dropped because the log could not be written" lines=`

func want(t *testing.T, logger *slog.Logger, lost uint64, got []string, lines ...string) {
	t.Helper()
	if fmt.Sprintf("%q", got) != fmt.Sprintf("%q", lines) {
		t.Errorf("the log has %q, want %q", got, lines)
	}
	if n := DroppedLines(logger); n != lost {
		t.Errorf("%d lines are lost, want %d", n, lost)
	}
}

// TestPausedReader overflows the queue. Logging must not block, and one line must report all lost ones.
func TestPausedReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		logger, r := newLogger()
		r.paused = make(chan struct{})
		begin := time.Now()
		logger.Info("first")
		synctest.Wait() // the first line is now being written
		for i := range maxQueued + 17 {
			logger.With("node", "a").WithGroup("g").Info("line", "i", i)
		}
		if n := DroppedLines(logger); n != 17 {
			t.Errorf("%d lines are lost, want 17", n)
		}
		Drain(logger)
		Drain(logger)
		if took := time.Since(begin); took != drainTimeout {
			t.Errorf("%v went by, want %v", took, drainTimeout)
		}
		close(r.paused)
		Drain(logger)
		synctest.Wait()
		logger.Info("last")
		Drain(logger)
		got := r.messages()
		want(t, logger, 17, append(got[:3:3], got[len(got)-3:]...),
			"first", "line node=a g.i=0", "line node=a g.i=1", fmt.Sprintf("line node=a g.i=%d", maxQueued-1), missing+"17", "last")
	})
}

// TestBrokenReader tests an output that fails and then recovers.
func TestBrokenReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		logger, r := newLogger()
		logger.Info("first")
		Drain(logger)
		r.gone = true
		logger.Info("second")
		Drain(logger)
		logger.Info("third")
		logger.Info("fourth")
		Drain(logger)
		r.gone = false
		logger.Info("last")
		Drain(logger)
		want(t, logger, 3, r.messages(), "first", missing+"3", "last")
	})
}

// TestOneBuffer checks that Logger does not wrap a spooled logger again.
func TestOneBuffer(t *testing.T) {
	logger, _ := newLogger()
	if child := logger.With("node", "a"); NonBlocking(child) != child || queueOf(child) != queueOf(logger) {
		t.Error("a second queue")
	}
}
