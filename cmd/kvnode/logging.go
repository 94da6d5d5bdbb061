package main

import (
	"io"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"golang.org/x/term"

	"github.com/sequitur-kv/sequitur/internal/base/logbuf"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// outputTimeout is how long to wait for a write to standard output or standard error, which can block if the process
// that reads the output is paused.
const outputTimeout = 500 * time.Millisecond

// writeWithTimeout calls write in a new goroutine, and waits for at most outputTimeout.
func writeWithTimeout(write func()) {
	written := make(chan struct{})
	go func() {
		defer close(written)
		write()
	}()
	select {
	case <-written:
	case <-time.After(outputTimeout):
	}
}

// ignoreHangups keeps the process running when its terminal closes or the reader of its log exits. Log rotation also
// sends SIGHUP.
func ignoreHangups(env environment) {
	if env.ownsProcess { // the children of a shared process would inherit the setting
		signal.Ignore(syscall.SIGHUP, syscall.SIGPIPE)
	}
}

// newLogger returns a logger with the configured level and format. Logging never blocks on w.
func (s settingSource) newLogger(o *nodeOptions, w io.Writer, level slog.Level) (*slog.Logger, error) {
	if o.logLevel != "" && level.UnmarshalText([]byte(o.logLevel)) != nil {
		return nil, s.invalidValueError(logLevel, "debug, info, warn or error is expected")
	}
	options := &slog.HandlerOptions{Level: level}
	switch text := o.logFormat; {
	case strings.EqualFold(text, "text") || text == "" && isTerminal(w):
		return logbuf.NonBlocking(slog.New(slog.NewTextHandler(w, options))), nil
	case strings.EqualFold(text, "json") || text == "":
		return logbuf.NonBlocking(slog.New(slog.NewJSONHandler(words.JSONEscaper{To: w}, options))), nil
	default:
		return nil, s.invalidValueError(logFormat, "text or json is expected")
	}
}

func isTerminal(w io.Writer) bool {
	file, ok := w.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}
