package suite

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/nodeproc"
)

// startServerProcess starts a server in the directory dir, and discards its standard output. The server is killed when
// ctx is done.
func startServerProcess(ctx context.Context, launch nodeproc.Launcher, dir, program string, args ...string) (*nodeproc.Process, error) {
	c := exec.CommandContext(ctx, program, args...)
	c.Dir = dir
	c.Stderr = os.Stderr
	return nodeproc.Start(c, launch)
}

// newInterruptibleCommand returns a command for a program that exits by itself, unlike a server. When ctx is done, the
// program is interrupted rather than killed, so that it can stop its own child processes.
func newInterruptibleCommand(ctx context.Context, program string, args ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, program, args...)
	c.Cancel, c.WaitDelay = func() error { return c.Process.Signal(os.Interrupt) }, time.Second
	return c
}

// commandOutput runs a command and returns its standard output. The error includes the command's output.
func commandOutput(c *exec.Cmd) ([]byte, error) {
	var stderr bytes.Buffer
	c.Stderr = &stderr
	text, err := c.Output()
	if err != nil {
		err = fmt.Errorf("%s %s: %w\n%.2000s%s", filepath.Base(c.Path), strings.Join(c.Args[1:], " "), err, text, stderr.Bytes())
	}
	return text, err
}

var errInterrupted = errors.New("interrupted")

// runProgram runs a program and returns an error if it fails.
func runProgram(ctx context.Context, program string, args ...string) error {
	return runCommand(ctx, newInterruptibleCommand(ctx, program, args...))
}

// buildProgram builds a package of the source tree in dir, with the flags of the image and the release archives.
func buildProgram(ctx context.Context, dir, pkg, output string, flags ...string) error {
	args := slices.Concat([]string{"-C", dir, "build", "-trimpath", "-ldflags=-s -w", "-o", output}, flags, []string{pkg})
	c := newInterruptibleCommand(ctx, "go", args...)
	c.Env = append(c.Environ(), "CGO_ENABLED=0")
	return runCommand(ctx, c)
}

// runCommand runs c and returns an error if it fails. After an interrupt, the error omits the command's output.
func runCommand(ctx context.Context, c *exec.Cmd) error {
	_, err := commandOutput(c)
	if err != nil && errors.Is(ctx.Err(), context.Canceled) {
		return errInterrupted
	}
	return err
}
