package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// processPollInterval is how often kvnode lock checks whether the processes that it is stopping have exited.
const processPollInterval = 20 * time.Millisecond

// supervisor keeps the processes of a command from outlasting its lease.
type supervisor struct {
	tree        *processTree
	signals     <-chan os.Signal // the forwardedSignals that this process receives
	interactive bool             // the command shares the process group of this process
	killAfter   time.Duration
	stderr      io.Writer

	exited     chan struct{} // closed when the command has exited
	terminated bool          // SIGTERM has been forwarded
}

// run waits until the command exits, or the context of the lease ends. It then stops all processes of the command, unless
// the command has ended by itself, because its purpose may be to start a server.
func (s *supervisor) run(lease context.Context) error {
	s.exited = make(chan struct{})
	go func() {
		_ = s.tree.command.Wait() // ProcessState has the result
		close(s.exited)
	}()
	suspended := notifyOf(suspendSignal)
	defer signal.Stop(suspended)
	childExited := notifyOf(childSignal)
	defer signal.Stop(childExited)
	for interrupted := false; ; {
		select {
		case received := <-s.signals:
			s.forward(received)
			interrupted = interrupted || isRequestToEnd(received)
		case <-suspended:
			suspendWith(s.tree)
		case <-childExited:
			if s.tree.adopts {
				s.tree.scan() // reaps orphans
			}
		case <-lease.Done():
			s.stopAll(lease)
			return context.Cause(lease)
		case <-s.exited:
			state := s.tree.command.ProcessState
			running := s.tree.scan()
			// Ctrl-C reaches both processes at once, so the command may exit before this one has seen the signal.
			endedBySignal := !state.Exited() || state.ExitCode() == exitSignalBase+int(syscall.SIGINT) || len(s.signals) > 0
			if interrupted || endedBySignal || lease.Err() != nil {
				s.stopAll(lease)
			} else {
				s.warnOfBackground(running)
			}
			return exitErrorOf(state)
		}
	}
}

// notifyOf returns a channel that receives s. If s is nil, the channel receives nothing.
func notifyOf(s os.Signal) chan os.Signal {
	c := make(chan os.Signal, 1)
	if s != nil {
		signal.Notify(c, s)
	}
	return c
}

func isRequestToEnd(s os.Signal) bool {
	return s == os.Interrupt || s == syscall.SIGTERM || s == syscall.SIGHUP || s == syscall.SIGQUIT
}

func (s *supervisor) forward(received os.Signal) {
	if s.interactive && (received == os.Interrupt || received == syscall.SIGQUIT) { // the terminal has sent it to the group
		return
	}
	s.tree.forward(received)
	s.terminated = s.terminated || received == syscall.SIGTERM
}

// stopAll sends SIGTERM to all processes of the command, and SIGKILL after killAfter. It returns once they have exited.
// It waits for processes that it has no permission to kill only while the lease is held, and until a signal arrives.
func (s *supervisor) stopAll(lease context.Context) {
	s.terminateAll()
	for deadline := time.Now().Add(s.killAfter); time.Now().Before(deadline); time.Sleep(processPollInterval) {
		if s.hasExited() && len(s.tree.scan()) == 0 {
			break
		}
	}
	s.tree.forward(os.Kill)
	for warned := false; ; time.Sleep(processPollInterval) {
		running := s.tree.scan()
		var protected []processInfo
		for _, p := range running {
			if errors.Is(p.signal(os.Kill), os.ErrPermission) {
				protected = append(protected, p)
			}
		}
		if len(protected) > 0 && !warned {
			warned = true
			fmt.Fprintf(s.stderr, "warning: no permission to kill %s, which the command has started\n", describeProcesses(protected))
		}
		mustWait := len(running) > len(protected) || len(protected) > 0 && lease.Err() == nil && len(s.signals) == 0
		if !mustWait && s.hasExited() {
			return
		}
	}
}

// terminateAll sends SIGTERM to each process that has not got it yet. Many programs take a second one as a demand to
// exit without cleaning up.
func (s *supervisor) terminateAll() {
	running := s.tree.scan()
	if !s.terminated {
		s.tree.forward(syscall.SIGTERM)
	}
	for _, p := range running {
		if !s.tree.receivesForwarded(p) {
			_ = p.signal(syscall.SIGTERM) // stopAll deals with the survivors
		}
		_ = p.signal(resumeSignal) // a stopped process could not handle SIGTERM
	}
}

func (s *supervisor) hasExited() bool {
	select {
	case <-s.exited:
		return true
	default:
		return false
	}
}

// warnOfBackground reports the processes that a command has left running, other than daemons.
func (s *supervisor) warnOfBackground(running []processInfo) {
	running = slices.DeleteFunc(running, func(p processInfo) bool { return p.detached })
	if len(running) > 0 {
		fmt.Fprintf(s.stderr, "warning: the command has left %s running without the lease; to keep the lease for background work, "+
			"end the script with wait\n", describeProcesses(running))
	}
}

// describeProcesses returns a text such as "process 7" or "processes 7, 8".
func describeProcesses(processes []processInfo) string {
	var pids []string
	for _, p := range processes {
		pids = append(pids, strconv.Itoa(p.pid))
	}
	if len(pids) == 1 {
		return "process " + pids[0]
	}
	return "processes " + strings.Join(pids, ", ")
}
