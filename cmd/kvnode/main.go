package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/httpnode"
)

// Exit codes.
const (
	exitOK        = 0
	exitFailed    = 1 // the command ran and failed
	exitUsage     = 2 // invalid arguments or settings; nothing was done
	exitInternal  = 3 // a bug in this program
	exitNotMet    = 4 // a condition or a bound does not hold, or a lease is held by another client; nothing was written
	exitLeaseLost = 5 // kvnode lock has lost its lease
	exitDiffered  = 6 // kvnode verify has found and repaired differences
)

// environment holds the environment variables and output streams of a command.
type environment struct {
	getenv         func(string) string
	variables      []string // all of them, as NAME=value
	stdout, stderr io.Writer
	ownsProcess    bool // nothing else runs in this process
}

func main() {
	env := environment{getenv: os.Getenv, variables: os.Environ(), stdout: os.Stdout, stderr: os.Stderr, ownsProcess: true}
	os.Exit(run(context.Background(), os.Args[1:], env))
}

// usageError is an error in the arguments or settings. It results in exitUsage.
type usageError struct{ error }

func (e usageError) Unwrap() error { return e.error }

func usagef(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

// exitError is an error with its own exit code. If cause is nil, nothing is printed.
type exitError struct {
	code  int
	cause error
}

func (e exitError) Error() string { return fmt.Sprint(e.cause) }

// run executes the command line and returns the exit code.
func run(ctx context.Context, args []string, env environment) int {
	command := newRootCommand(env)
	command.SetArgs(args)
	err := command.ExecuteContext(ctx)
	if err == nil {
		return exitOK
	}
	var exit exitError
	if !errors.As(err, &exit) || exit.cause != nil {
		writeWithTimeout(func() { fmt.Fprintf(env.stderr, "kvnode: %s\n", userFacingErrorText(err)) })
	}
	switch {
	case exit.code != 0:
		return exit.code
	case errors.Is(err, client.NotMet):
		return exitNotMet
	case errors.As(err, new(usageError)):
		return exitUsage
	case errors.Is(err, httpnode.ErrPanic):
		return exitInternal
	default:
		return exitFailed
	}
}
