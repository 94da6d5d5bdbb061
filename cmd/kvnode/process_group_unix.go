//go:build unix

package main

import (
	"os"
	"os/exec"
	"syscall"
)

// forwardedSignals are the signals that kvnode lock passes on to its command.
var forwardedSignals = []os.Signal{syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM, syscall.SIGUSR1, syscall.SIGUSR2}

// processAttributes returns the attributes of a child process, which leads a new process group if ownGroup is true.
func processAttributes(ownGroup bool) *syscall.SysProcAttr {
	attributes := &syscall.SysProcAttr{Setpgid: ownGroup}
	killWithParent(attributes)
	return attributes
}

// signalCommand sends s to a child process that was started with processAttributes, and to its group if it has its own.
// It does nothing if they have exited.
func signalCommand(child *exec.Cmd, s os.Signal) {
	if number, ok := s.(syscall.Signal); ok && child.SysProcAttr.Setpgid {
		_ = syscall.Kill(-child.Process.Pid, number)
	} else {
		_ = child.Process.Signal(s)
	}
}
