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

	"github.com/sequitur-kv/sequitur/internal/spool"
)

// outputTimeout is for who has to read what the process says, and may be paused.
const outputTimeout = 500 * time.Millisecond

// writeWithTimeout lets something be written, and does not wait long for it.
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

// ignoreHangups has the process go on without the terminal, and without whoever reads its log. Log rotation sends a SIGHUP, too.
func ignoreHangups() { signal.Ignore(syscall.SIGHUP, syscall.SIGPIPE) }

// newLogger makes the logger that the settings ask for. Logs go to the standard error stream, and nobody waits for it.
func (s settingSource) newLogger(o *options, w io.Writer, level slog.Level) (*slog.Logger, error) {
	if o.logLevel != "" && level.UnmarshalText([]byte(o.logLevel)) != nil {
		return nil, s.invalidValue(logLevel, "debug, info, warn or error is expected")
	}
	options := &slog.HandlerOptions{Level: level}
	switch text := o.logFormat; {
	case strings.EqualFold(text, "text") || text == "" && isTerminal(w):
		return spool.Logger(slog.New(slog.NewTextHandler(w, options))), nil
	case strings.EqualFold(text, "json") || text == "":
		return spool.Logger(slog.New(slog.NewJSONHandler(w, options))), nil
	default:
		return nil, s.invalidValue(logFormat, "text or json is expected")
	}
}

func isTerminal(w io.Writer) bool {
	file, ok := w.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}
