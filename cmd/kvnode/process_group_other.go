//go:build !unix

package main

import (
	"os"
	"os/exec"
	"strconv"
	"syscall"
)

var forwardedSignals = []os.Signal{os.Interrupt}

// This system has no job control, and no process table that a processTree could use.
var suspendSignal, childSignal, resumeSignal os.Signal

func adoptOrphans() bool           { return false }
func listProcesses() []processInfo { return nil }
func reap(int)                     {}
func suspendWith(*processTree)     {}

func processAttributes(bool) *syscall.SysProcAttr { return nil }

// signalCommand kills a child process and its descendants, which is all that this system supports. They get interrupts
// from their console.
func signalCommand(child *exec.Cmd, s os.Signal) {
	if s == os.Interrupt {
		return
	}
	// The pid of a process that has exited may be reused. The handle prevents that, and is unavailable after the exit.
	_ = child.Process.WithHandle(func(uintptr) {
		_ = exec.Command("taskkill", "/F", "/T", "/PID", strconv.Itoa(child.Process.Pid)).Run()
	})
	_ = child.Process.Kill() // in case taskkill has failed
}
