//go:build unix

package main

import (
	"os"
	"syscall"
)

// resumeProcess lets a process go on that was stopped by a signal.
func resumeProcess(p *os.Process) { _ = p.Signal(syscall.SIGCONT) } // else it has ended
