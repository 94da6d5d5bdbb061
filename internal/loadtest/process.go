package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// start starts a server, which is killed when the context ends.
func start(ctx context.Context, program string, args ...string) (*exec.Cmd, error) {
	p := exec.CommandContext(ctx, program, args...)
	p.Stderr = os.Stderr
	return p, p.Start()
}

func kill(p *exec.Cmd) error {
	if p.Process == nil || p.ProcessState != nil {
		return nil // it never began, or has ended
	}
	err := p.Process.Kill()
	_ = p.Wait() // it says that the process was killed
	return err
}

// command prepares a program that ends by itself. The end of the context interrupts it, so that it
// can end its own children.
func command(ctx context.Context, program string, args ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, program, args...)
	c.Cancel, c.WaitDelay = func() error { return c.Process.Signal(os.Interrupt) }, time.Second
	return c
}

// output runs a command that has to succeed, and returns its standard output.
func output(c *exec.Cmd) ([]byte, error) {
	var stderr bytes.Buffer
	c.Stderr = &stderr
	text, err := c.Output()
	if err != nil {
		err = fmt.Errorf("%s %s: %w\n%.2000s%s", filepath.Base(c.Path), strings.Join(c.Args[1:], " "), err, text, stderr.Bytes())
	}
	return text, err
}

// execute runs a program that has to succeed.
func execute(ctx context.Context, program string, args ...string) error {
	_, err := output(command(ctx, program, args...))
	return err
}
