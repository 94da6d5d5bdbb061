// Command try runs a Go service in a simulation with injected faults, and checks that it loses no acknowledged write.
// "try test" runs the tests of packages in the simulation, and explains why one is flaky.
//
//	go run github.com/sequitur-kv/sequitur/cmd/try@latest ./cmd/server
//	go run github.com/sequitur-kv/sequitur/cmd/try@latest test ./...
package main

import (
	"context"
	"io"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"

	"github.com/sequitur-kv/sequitur/internal/try"
)

func main() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400) // runs make much garbage but have a small live heap
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	context.AfterFunc(ctx, stop)                            // the second Ctrl-C kills
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // servers are cleaned up after "try | head", too
	os.Exit(try.Run(ctx, os.Args[1:], errorNotifyingWriter{os.Stdout, stop}, os.Stderr))
}

// errorNotifyingWriter is a writer that calls onError when a write fails, as it does once the reader has exited.
type errorNotifyingWriter struct {
	io.Writer
	onError func()
}

func (p errorNotifyingWriter) Write(data []byte) (int, error) {
	n, err := p.Writer.Write(data)
	if err != nil {
		p.onError()
	}
	return n, err
}
