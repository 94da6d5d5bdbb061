//go:build unix

package main

import (
	"os"
	"syscall"
)

// wake lets a process go on that was stopped by a signal.
func wake(p *os.Process) { _ = p.Signal(syscall.SIGCONT) } // else it has ended
