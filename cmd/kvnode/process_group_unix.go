//go:build unix

package main

import (
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"
)

// forwardedSignals are the signals that kvnode lock passes on to its command.
var forwardedSignals = []os.Signal{syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM, syscall.SIGUSR1, syscall.SIGUSR2}

// The signals of job control.
var (
	suspendSignal os.Signal = syscall.SIGTSTP
	resumeSignal  os.Signal = syscall.SIGCONT
	childSignal   os.Signal = syscall.SIGCHLD
)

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

// reap removes a child process that has exited from the process table.
func reap(pid int) { _, _ = syscall.Wait4(pid, nil, syscall.WNOHANG, nil) }

// suspendWith handles Ctrl-Z. It stops the processes of the tree, which could otherwise outlast the lease, and then this
// process. It resumes them when this process is resumed.
func suspendWith(tree *processTree) {
	time.Sleep(signalDelay) // an editor first restores the terminal
	stopped := map[processID]processInfo{}
	for count := -1; count < len(stopped); { // a process may start another one just before it stops
		count = len(stopped)
		for _, p := range tree.scan() {
			if p.signal(syscall.SIGSTOP) == nil {
				stopped[p.processID] = p
			}
		}
	}
	resumed := make(chan os.Signal, 1)
	signal.Notify(resumed, resumeSignal)
	defer signal.Stop(resumed)
	// Go cannot restore the default action of SIGTSTP. SIGTTIN has the same one: unlike SIGSTOP, it is discarded if there
	// is no shell that could resume the process.
	_ = syscall.Kill(os.Getpid(), syscall.SIGTTIN)
	select {
	case <-resumed:
	case <-time.After(time.Second):
	}
	for _, p := range stopped {
		_ = p.signal(resumeSignal) // fails only if it has exited
	}
}
