package spool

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

// reader takes the lines of a log, if it is not paused and has not gone.
type reader struct {
	paused chan struct{} // until it is closed; nil: it is not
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

// messages are the texts and figures of what was read.
func (r *reader) messages() []string {
	var all []string
	for line := range strings.Lines(r.text.String()) {
		all = append(all, regexp.MustCompile(`^time=\S+ level=\S+ msg=|\n`).ReplaceAllString(line, ""))
	}
	return all
}

func newLogger() (*slog.Logger, *reader) {
	r := new(reader)
	return Logger(slog.New(slog.NewTextHandler(r, nil))), r
}

const missing = `"lines are missing here: the log could not be written" lines=`

func want(t *testing.T, logger *slog.Logger, lost uint64, got []string, lines ...string) {
	t.Helper()
	if fmt.Sprintf("%q", got) != fmt.Sprintf("%q", lines) {
		t.Errorf("the log has %q, want %q", got, lines)
	}
	if n := Lost(logger); n != lost {
		t.Errorf("%d lines are lost, want %d", n, lost)
	}
}

// TestPausedReader writes more than there is room for. Nobody waits, and one line stands for all that are missing.
func TestPausedReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		logger, r := newLogger()
		r.paused = make(chan struct{})
		begin := time.Now()
		logger.Info("first")
		synctest.Wait() // it is being written
		for i := range maxQueued + 17 {
			logger.With("node", "a").WithGroup("g").Info("line", "i", i)
		}
		if n := Lost(logger); n != 17 {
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

// TestBrokenReader loses its reader, and gets another one.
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

// TestOneSpool makes a logger of one that never waits already.
func TestOneSpool(t *testing.T) {
	logger, _ := newLogger()
	if child := logger.With("node", "a"); Logger(child) != child || spoolOf(child) != spoolOf(logger) {
		t.Error("a second spool")
	}
}
