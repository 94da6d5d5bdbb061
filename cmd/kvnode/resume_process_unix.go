//go:build unix

package main

import (
	"os"
	"syscall"
)

// resumeProcess resumes a process that was stopped by a signal.
func resumeProcess(p *os.Process) { _ = p.Signal(syscall.SIGCONT) } // fails only if it has exited
