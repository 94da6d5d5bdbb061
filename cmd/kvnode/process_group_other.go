//go:build !unix

package main

import (
	"os"
	"os/exec"
	"syscall"
)

var forwardedSignals = []os.Signal{os.Interrupt}

func processAttributes(bool) *syscall.SysProcAttr { return nil }

// signalCommand kills a child process, which is all that this system supports. It gets interrupts from its console.
func signalCommand(child *exec.Cmd, s os.Signal) {
	if s != os.Interrupt {
		_ = child.Process.Kill() // fails only if it has exited
	}
}
