package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"strconv"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/client"
)

// The exit codes of a shell for a command that it cannot run, or that a signal has ended.
const (
	exitCannotRun  = 126
	exitNotFound   = 127
	exitSignalBase = 128
)

// lockCommand is the state of one run of kvnode lock.
type lockCommand struct {
	keyClient
	holder               string
	ttl, wait, killAfter time.Duration
	waitIsLimited        bool
}

func newLockCommand(env environment) *cobra.Command {
	l := &lockCommand{env: env}
	command := l.newKeyCommand(&cobra.Command{
		Use:   "lock KEY -- COMMAND [ARGUMENT...]",
		Short: "Run a command while holding a lease",
		Long: `lock waits for the lease at KEY, runs COMMAND, and releases the lease. It renews the lease in the meantime, and
forwards signals. COMMAND gets the lease's fencing token in FENCING_TOKEN, and the setting --consistency in CONSISTENCY.

If the lease is lost, COMMAND and all processes that it has started get SIGTERM, and SIGKILL after --kill-after. The
next holder may already be running by then, so other systems should reject a fencing token below the highest that they
have seen. If COMMAND ends after a signal, its remaining processes get SIGTERM, and lock keeps the lease until they have
exited; after a second signal, they get SIGKILL. If COMMAND ends by itself, its background processes keep running, and
lock warns of them.

Unless standard input is a terminal, COMMAND runs in a process group of its own, and forwarded signals reach that group.
It then cannot read the terminal, for example to ask for a password.

lock exits with the code of COMMAND, or with 128 plus the number of the signal that ended it. Otherwise it exits with
1 if the store is unavailable, 4 if the lease is still held after --wait, 5 if it was lost, 126 if COMMAND cannot run,
and 127 if it does not exist.`,
		Example: "  kvnode lock jobs/report --wait 0 -- ./report.sh",
		Args:    l.checkArguments,
		PreRunE: func(_ *cobra.Command, args []string) error {
			if _, err := exec.LookPath(args[1]); err != nil { // fail before waiting for the lease
				return startError(err)
			}
			return nil
		},
	}, l.run)
	command.Flags().DurationVar(&l.ttl, "ttl", 15*time.Second, "time to live of the lease; below 10s, it may be lost when a node fails")
	command.Flags().DurationVar(&l.wait, "wait", 0, "wait at most this long for the lease; with 0, try once (default: no limit)")
	command.Flags().DurationVar(&l.killAfter, "kill-after", 2*time.Second,
		"time between SIGTERM and SIGKILL if the lease is lost, or after a second signal")
	command.Flags().StringVar(&l.holder, "holder", "", "`NAME` of the holder, as kvnode get shows it (default: host name and process id)")
	command.Flags().Lookup("json").Hidden = true // only COMMAND prints
	return command
}

func (l *lockCommand) checkArguments(cmd *cobra.Command, args []string) error {
	switch dash := cmd.ArgsLenAtDash(); {
	case len(args) < 2 || dash < 0 || dash > 1:
		return usagef("lock requires a key, -- and a command, as in: kvnode lock jobs/report -- ./report.sh")
	case l.wait < 0 || l.killAfter < 0:
		return usagef("--wait and --kill-after must not be negative, got %v", min(l.wait, l.killAfter))
	}
	l.waitIsLimited = cmd.Flags().Changed("wait")
	if l.holder == "" {
		host, _ := os.Hostname() // the process id alone will do
		l.holder = fmt.Sprintf("%s:%d", host, os.Getpid())
	}
	return cmp.Or(checkTTL(cmd, l.ttl), checkKeyArgument(cmd, args[:1], false))
}

// run runs the command args[1:] under the lease at args[0]. A signal cancels ctx.
func (l *lockCommand) run(ctx context.Context, args []string) error {
	leaseCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	keepAfterSignal := context.AfterFunc(ctx, cancel)
	lease, err := l.acquire(leaseCtx, args[0])
	signals := notifyOfForwardedSignals()
	defer signal.Stop(signals)
	switch {
	case !keepAfterSignal():
		if err = errors.New("interrupted while waiting for the lease"); lease == nil {
			return err
		}
	case err != nil:
		return err
	default:
		l.saveSession(ctx) // for the command's own kvnode commands
		err = l.supervise(lease, args[1:], signals)
	}
	if errors.Is(context.Cause(lease.Context()), client.ErrLeaseLost) {
		return leaseLostError(args[0])
	}
	return cmp.Or(l.release(ctx, lease, args[0]), err)
}

// acquire waits for the lease, which is then renewed until ctx ends.
func (l *lockCommand) acquire(ctx context.Context, key string) (*client.Lease, error) {
	if !l.waitIsLimited {
		return l.store.Acquire(ctx, key, l.holder, l.ttl)
	}
	if l.wait > 0 {
		waitCtx, giveUp := context.WithCancel(ctx) // unlike a deadline, this does not end the lease
		timer := time.AfterFunc(l.wait, giveUp)
		lease, err := l.store.Acquire(waitCtx, key, l.holder, l.ttl)
		if timer.Stop() {
			return lease, err
		}
		if lease != nil { // it is no longer renewed
			_ = l.release(ctx, lease, key)
		}
	}
	lease, err := l.store.TryAcquire(ctx, key, l.holder, l.ttl) // its error distinguishes a held lease from an outage
	if held := (*client.Error)(nil); errors.As(err, &held) && held.Code == client.NotMet {
		return nil, exitError{exitNotMet, fmt.Errorf("the lease %.100q is held: %s", key, printableText(fmt.Sprintf("%.200s", held.Value)))}
	}
	return lease, err
}

// release releases the lease even if ctx has ended. It returns an error only if the lease was no longer held.
func (l *lockCommand) release(ctx context.Context, lease *client.Lease, key string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), l.ttl)
	defer cancel()
	switch err := lease.Release(ctx); {
	case errors.Is(err, client.NotMet):
		return leaseLostError(key)
	case err != nil:
		fmt.Fprintf(l.env.stderr, "warning: cannot release the lease, so it expires within %v: %s\n", l.ttl, userFacingErrorText(err))
	}
	return nil
}

func leaseLostError(key string) error {
	return exitError{exitLeaseLost, fmt.Errorf("the lease %.100q was lost: it was deleted, or could not be renewed in time", key)}
}

func notifyOfForwardedSignals() chan os.Signal {
	signals := make(chan os.Signal, len(forwardedSignals))
	for _, s := range forwardedSignals {
		if !signal.Ignored(s) { // as under nohup; the command then ignores it too
			signal.Notify(signals, s)
		}
	}
	return signals
}

// supervise runs a command until it exits or the lease ends, and returns an exitError unless it has succeeded.
func (l *lockCommand) supervise(lease *client.Lease, args []string, signals <-chan os.Signal) error {
	if err := lease.Context().Err(); err != nil {
		return err
	}
	child := exec.Command(args[0], args[1:]...)
	child.Stdin = os.Stdin
	child.Stdout = l.env.stdout
	child.Stderr = l.env.stderr
	child.WaitDelay = time.Second
	child.Env = append(os.Environ(), "FENCING_TOKEN="+strconv.FormatInt(lease.FencingToken(), 10),
		envVarName(consistencyFlag)+"="+string(cmp.Or(l.consistency, client.Strong)))
	interactive := isTerminal(os.Stdin) // only the foreground process group can read from a terminal
	runtime.LockOSThread()              // the child is killed when the thread that started it exits
	defer runtime.UnlockOSThread()
	suspended := notifyOf(suspendSignal) // before the start, or Ctrl-Z could stop this process alone
	defer signal.Stop(suspended)
	tree, err := startProcessTree(child, !interactive, l.env.ownsProcess)
	if err != nil {
		return startError(err)
	}
	s := &supervisor{
		tree:        tree,
		signals:     signals,
		suspended:   suspended,
		interactive: interactive,
		killAfter:   l.killAfter,
		stderr:      l.env.stderr,
	}
	return s.run(lease.Context())
}

func startError(err error) error {
	if errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
		return exitError{exitNotFound, err}
	}
	return exitError{exitCannotRun, err}
}

// exitErrorOf returns the error that makes this process exit like the one that has ended in state.
func exitErrorOf(state *os.ProcessState) error {
	if state.Success() {
		return nil
	}
	if status, ok := state.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		return exitError{code: exitSignalBase + int(status.Signal())}
	}
	return exitError{code: state.ExitCode()}
}
