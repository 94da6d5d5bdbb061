package nodeproc

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// A Process is a server that has been started. On Linux, it is killed if this process exits.
type Process struct {
	cmd    *exec.Cmd
	pid    int
	log    logBuffer
	exited chan struct{}
}

// A Launcher starts a command. It may first change the command, for instance to run another program.
type Launcher func(*exec.Cmd) error

// Start starts cmd, with launch if that is not nil. Unless cmd has a standard error, [Process.Log] returns it.
func Start(cmd *exec.Cmd, launch Launcher) (*Process, error) {
	p := &Process{cmd: cmd, exited: make(chan struct{})}
	if cmd.Stderr == nil {
		cmd.Stderr = &p.log
	}
	cmd.WaitDelay = 10 * time.Second // its children may keep the output open
	killWithParent(cmd)
	if launch == nil {
		launch = (*exec.Cmd).Start
	}
	if err := launch(cmd); err != nil {
		return nil, err
	}
	p.pid = cmd.Process.Pid
	go func() {
		_ = cmd.Wait() // ProcessState has the result
		close(p.exited)
	}()
	return p, nil
}

// PID returns the id of the process.
func (p *Process) PID() int { return p.pid }

// SetPID changes the result of PID, for a command such as docker that runs the server in another process.
func (p *Process) SetPID(pid int) { p.pid = pid }

// Log returns what the process has written to its standard error so far.
func (p *Process) Log() string { return p.log.String() }

// HasExited reports whether the process has exited.
func (p *Process) HasExited() bool {
	select {
	case <-p.exited:
		return true
	default:
		return false
	}
}

// Wait waits until the process has exited, and returns its exit code, or -1 if a signal has ended it. After
// [poll.Timeout], it kills the process and returns an error.
func (p *Process) Wait() (code int, err error) {
	select {
	case <-p.exited:
		return p.cmd.ProcessState.ExitCode(), nil
	case <-time.After(poll.Timeout):
		p.Kill()
		return -1, fmt.Errorf("%s is still running after %v", p.cmd.Path, poll.Timeout)
	}
}

// Signal sends a signal. After SIGSTOP it waits until the process has stopped, because on a busy machine its threads
// keep running for long enough to serve requests.
func (p *Process) Signal(signal os.Signal) error {
	if err := p.cmd.Process.Signal(signal); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), poll.Timeout)
	defer cancel()
	return poll.Wait(ctx, func() error { return checkDelivered(p.PID(), signal) })
}

// Kill kills the process unless it has exited, and waits for it.
func (p *Process) Kill() {
	_ = p.cmd.Process.Kill() // fails only if it has exited
	<-p.exited
}

// Stop sends a signal, and waits until the process has exited. Unless the signal is [os.Kill], the exit code must be 0.
func (p *Process) Stop(signal os.Signal) error {
	if err := p.Signal(signal); err != nil {
		return err
	}
	code, err := p.Wait()
	if err == nil && code != 0 && signal != os.Kill {
		return fmt.Errorf("%s has ended with %v after the signal %q", p.cmd.Path, p.cmd.ProcessState, signal)
	}
	return err
}

// logBuffer can be read while a process writes to it.
type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *logBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *logBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}
