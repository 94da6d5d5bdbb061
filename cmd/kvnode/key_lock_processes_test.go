//go:build linux

package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// terminalSession is a shell whose standard input is its controlling terminal. Its output goes to a pipe.
type terminalSession struct {
	lockHolder
	keyboard io.Writer
}

// startOnTerminal runs a shell script, in which $LOCK is kvnode lock with the flags for c.
func startOnTerminal(t *testing.T, c *cluster, script string) *terminalSession {
	t.Helper()
	terminal, keyboard := openPseudoterminal(t)
	defer terminal.Close()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close() })
	defer w.Close()
	_ = r.SetReadDeadline(time.Now().Add(poll.Timeout))

	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	shell := exec.CommandContext(ctx, "sh", "-c", script)
	shell.Env = []string{"PATH=" + os.Getenv("PATH"), "ENDPOINTS=" + c.url(0), "LOCK=" + c.Program + " lock --no-session"}
	shell.Stdin = terminal
	shell.Stdout = w
	shell.Stderr = terminal
	shell.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if err := shell.Start(); err != nil {
		t.Fatal(err)
	}
	return &terminalSession{lockHolder{shell, bufio.NewReader(r)}, keyboard}
}

func (s *terminalSession) readLine(t *testing.T) string {
	t.Helper()
	line, err := s.output.ReadString('\n')
	if err != nil {
		t.Fatalf("%v: %v", s.Args, err)
	}
	return strings.TrimSpace(line)
}

// skipTo reads up to a line that contains text.
func (s *terminalSession) skipTo(t *testing.T, text string) {
	t.Helper()
	for line := ""; !strings.Contains(line, text); {
		line = s.readLine(t)
	}
}

// readPid reads a line with the pid of a process, which is killed at the end of the test.
func (s *terminalSession) readPid(t *testing.T) int {
	t.Helper()
	pid, err := strconv.Atoi(s.readLine(t))
	if err != nil {
		t.Fatal(err)
	}
	process, _ := os.FindProcess(pid) // its handle is safe from a reuse of the pid
	t.Cleanup(func() { _ = process.Kill() })
	return pid
}

func isRunning(pid int) bool {
	p, _, exists := readProcess(strconv.Itoa(pid))
	return exists && !p.exited
}

// TestLockStopsAllProcesses checks that no worker is left when lock exits. The workers ignore the signals that they can.
func TestLockStopsAllProcesses(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := newCluster(t, 1)
	worker := "sh " + file(t, "worker", `trap "" TERM INT HUP; echo $$; exec sleep 600`)
	// The pid passes through cat, which is thus running before any signal is sent. A shell that gets SIGINT while it
	// starts a program waits for that program to end.
	jobs := map[string]string{
		"foreground": worker + "; echo finished",
		"orphan":     "(" + worker + " &) | cat",
		"daemon":     "(setsid " + worker + " &) | cat",
	}
	for name, job := range jobs {
		for _, event := range []string{"SIGTERM", "Ctrl-C", "lost"} {
			for input, redirect := range map[string]string{"terminal": "", "file": "</dev/null"} {
				if event == "Ctrl-C" && name == "foreground" { // the shell waits for its worker
					continue
				}
				key := name + "-" + event + "-" + input
				t.Run(key, func(t *testing.T) {
					ttl := "1m"
					if event == "lost" { // only a renewal notices that
						ttl = "6s"
					}
					t.Parallel()
					s := startOnTerminal(t, c, fmt.Sprintf("exec $LOCK %s --ttl %s --kill-after 50ms -- sh -c '%s' %s 2>&1", key, ttl, job, redirect))
					pid := s.readPid(t)
					var want int
					switch event {
					case "SIGTERM":
						_ = s.Process.Signal(syscall.SIGTERM)
						want = exitSignalBase + int(syscall.SIGTERM)
					case "Ctrl-C":
						fmt.Fprint(s.keyboard, "\x03")
						want = exitSignalBase + int(syscall.SIGINT)
					case "lost":
						c.write(t, 0, "DELETE", keysPath+key+"?quorum=true", "")
						want = exitLeaseLost
					}
					if event != "lost" {
						s.skipTo(t, "keeping the lease for process")
						if !isRunning(pid) {
							t.Error("lock has killed the worker after only one signal")
						}
						_ = s.Process.Signal(syscall.SIGTERM)
					}
					_ = s.Wait()
					if s.ProcessState.ExitCode() != want || isRunning(pid) {
						t.Errorf("%v, want %d; the worker is running: %t", s.ProcessState, want, isRunning(pid))
					}
				})
			}
		}
	}
}

// TestLockKeepsLeaseDuringCleanup lets a worker look at the lease after its script has died of SIGTERM.
func TestLockKeepsLeaseDuringCleanup(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := newCluster(t, 1)
	get := c.Program + " get k --no-session --keys-only"
	worker := file(t, "worker", fmt.Sprintf(`trap '%s; exit' TERM; echo $$; while :; do sleep 0.05; done`, get))
	for _, redirect := range []string{"", "</dev/null"} {
		s := startOnTerminal(t, c, "exec $LOCK k --kill-after 1ms -- sh -c 'sh "+worker+"; echo finished' "+redirect)
		s.readPid(t)
		_ = s.Process.Signal(syscall.SIGTERM)
		s.wantExit(t, exitSignalBase+int(syscall.SIGTERM), "k\n")
	}
}

func TestLockSparesOtherProcesses(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := newCluster(t, 1)

	// lock inherits a child from the shell, and shares its process group.
	s := startOnTerminal(t, c, `trap "" HUP; sleep 600 & echo $!; exec $LOCK k -- sh -c 'kill $$'`)
	pid := s.readPid(t)
	if _ = s.Wait(); !isRunning(pid) {
		t.Error("lock has stopped a process that its command did not start")
	}

	// The inherited child leaves an orphan while the command runs.
	helper := `(read line </dev/tty; sh -c 'sleep 600 & echo $!'; echo orphaned) &`
	s = startOnTerminal(t, c, `trap "" HUP; `+helper+` exec $LOCK k -- sh -c 'echo started; exec sleep 600'`)
	s.skipTo(t, "started")
	fmt.Fprint(s.keyboard, "\n")
	pid = s.readPid(t)
	s.skipTo(t, "orphaned")
	_ = s.Process.Signal(syscall.SIGTERM)
	if _ = s.Wait(); !isRunning(pid) {
		t.Error("lock has stopped the orphan of a process that its command did not start")
	}

	s = startOnTerminal(t, c, `trap "" HUP; exec $LOCK k -- sh -c 'sleep 600 & echo $!' 2>&1`)
	pid = s.readPid(t)
	if warning := s.readLine(t); !strings.Contains(warning, fmt.Sprintf("has left process %d running", pid)) {
		t.Errorf("lock printed %q", warning)
	}
	if err := s.Wait(); err != nil || !isRunning(pid) {
		t.Errorf("lock has stopped the background process of a command that ended by itself, or failed: %v", err)
	}
}

// TestLockSparesDaemonAfterReload sends SIGHUP to a command that handles it, and then ends by itself.
func TestLockSparesDaemonAfterReload(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP) // under nohup, the children would otherwise ignore it
	defer signal.Stop(hangups)
	job := file(t, "job", `trap 'exit 0' HUP; setsid sh -c 'echo $$; exec sleep 600' & wait`)
	s := startOnTerminal(t, newCluster(t, 1), "exec $LOCK k -- sh "+job)
	pid := s.readPid(t)
	_ = s.Process.Signal(syscall.SIGHUP)
	if err := s.Wait(); err != nil || !isRunning(pid) {
		t.Errorf("lock has stopped the daemon, or failed: %v", err)
	}
}

// TestLockSharesTerminal lets the command, and then the next program of its pipeline, read the terminal.
func TestLockSharesTerminal(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := newCluster(t, 1)
	s := startOnTerminal(t, c, `$LOCK k -- sh -c 'read a; echo $a' | { read a; read b </dev/tty; echo $a $b; }`)
	fmt.Fprint(s.keyboard, "one\ntwo\n")
	s.wantExit(t, exitOK, "one two\n")
}

// TestLockEndsStoppedCommand presses Ctrl-C while the command is stopped, as it is after reading the terminal from its own
// process group.
func TestLockEndsStoppedCommand(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := startOnTerminal(t, newCluster(t, 1), `exec $LOCK k -- sh -c 'echo $$; read line </dev/tty' </dev/null`)
	waitUntilStopped(t, s.readPid(t))
	fmt.Fprint(s.keyboard, "\x03")
	s.wantExit(t, exitSignalBase+int(syscall.SIGINT), "")
}

func waitUntilStopped(t *testing.T, pid int) {
	t.Helper()
	poll.Until(t, "the command to be stopped", func() bool {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		return strings.Contains(string(status), "(stopped)")
	})
}

// TestLockSuspendsCommand presses Ctrl-Z. The command ignores it, or has a process group that the terminal does not signal.
func TestLockSuspendsCommand(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := newCluster(t, 1)
	for _, redirect := range []string{"", "</dev/null"} {
		// On a terminal, the job gets SIGCONT both from the shell and from lock, so its handler must not run again.
		job := file(t, "job", `trap '' TSTP; trap 'trap - CONT; echo resumed; kill $!; exit 7' CONT; sleep 600 & echo $$; wait`)
		s := startOnTerminal(t, c, "set -m; $LOCK k --ttl 1m -- sh "+job+" "+redirect+"; echo suspended; read line; fg >/dev/null")
		pid := s.readPid(t)
		fmt.Fprint(s.keyboard, "\x1a")
		if line := s.readLine(t); line != "suspended" {
			t.Fatalf("got %q", line)
		}
		waitUntilStopped(t, pid)
		fmt.Fprint(s.keyboard, "\n")
		s.wantExit(t, 7, "resumed\n")
	}
}
