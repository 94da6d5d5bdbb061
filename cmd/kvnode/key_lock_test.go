//go:build linux

package main

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// lockHolder is a process of kvnode lock whose command is running.
type lockHolder struct {
	*exec.Cmd
	output *bufio.Reader
}

// startLock runs kvnode lock with a shell script, and waits for the first line of its output.
func startLock(t *testing.T, c *cluster, args, script string) (h lockHolder, line string) {
	t.Helper()
	h.Cmd = exec.CommandContext(t.Context(), c.Program, append(strings.Fields("lock --no-session "+args), "--", "sh", "-c", script)...)
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close() })
	h.Env, h.Stdout, h.output = []string{"ENDPOINTS=" + c.url(0), "PATH=" + os.Getenv("PATH")}, w, bufio.NewReader(r)
	if err := h.Start(); err != nil {
		t.Fatal(err)
	}
	w.Close()
	_ = r.SetReadDeadline(time.Now().Add(poll.Timeout))
	if line, err = h.output.ReadString('\n'); err != nil {
		t.Fatalf("lock %s: %v", args, err)
	}
	return h, strings.TrimSpace(line)
}

// wantExit waits until the holder and all its descendants have closed their output, and checks the exit code and the
// rest of the output.
func (h lockHolder) wantExit(t *testing.T, code int, output string) {
	t.Helper()
	var rest strings.Builder
	if _, err := h.output.WriteTo(&rest); err != nil {
		t.Fatalf("%v is still running: %v", h.Args, err)
	}
	if _ = h.Wait(); h.ProcessState.ExitCode() != code || rest.String() != output {
		t.Errorf("%v: %v with output %q, want exit code %d and %q", h.Args, h.ProcessState, &rest, code, output)
	}
}

func TestLockExitCodes(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := newCluster(t, 1)
	for _, test := range []struct {
		args string // separated by |
		code int
		want string // a part of the output
	}{
		{"k|--|sh|-c|echo $CONSISTENCY", exitOK, "strong\n"},
		{"k|--consistency=default|--|sh|-c|echo $CONSISTENCY", exitOK, "default\n"},
		{"k|--wait=0|--|sh|-c|exit 42", 42, ""},
		{"k|--wait=0|--|sh|-c|kill $$", 128 + 15, ""},
		{"k|--wait=0|--|no-such-command", exitNotFound, "not found"},
		{"k|--wait=0|--|" + file(t, "text", ""), exitCannotRun, "permission denied"},
		{"k|--wait=0|--|" + c.Program + "|delete|k|--no-session|--endpoints|" + c.url(0), exitLeaseLost, "was lost"},
		{"k|true", exitUsage, "requires a key, -- and a command"},
		{"k|--", exitUsage, "requires a key, -- and a command"},
		{"k|--ttl=0s|--|true", exitUsage, "must be positive"},
	} {
		code, stdout, stderr := execute(t.Context(), []string{"ENDPOINTS=" + c.url(0)}, strings.Split("lock|--no-session|"+test.args, "|")...)
		if code != test.code || !strings.Contains(stdout+stderr, test.want) || test.want == "" && stderr != "" {
			t.Errorf("%q: got %d %q %q, want %d %q", test.args, code, stdout, stderr, test.code, test.want)
		}
	}
}

// Commands under one lease never overlap, and get increasing fencing tokens.
func TestLockExcludes(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c, log := newCluster(t, 1), filepath.Join(t.TempDir(), "log")
	const holders = 5
	var running sync.WaitGroup
	for range holders {
		running.Go(func() {
			command(t, exitOK, "lock", "k", "--no-session", "--wait=1m", "--endpoints", c.url(0), "--",
				"sh", "-c", fmt.Sprintf("echo $FENCING_TOKEN >>%s; sleep 0.02; echo $FENCING_TOKEN >>%[1]s", log))
		})
	}
	running.Wait()
	text, _ := os.ReadFile(log)
	lines, last := strings.Fields(string(text)), int64(0)
	if len(lines) != 2*holders {
		t.Fatalf("the log is %q", text)
	}
	for i := 0; i < len(lines); i += 2 {
		token, _ := strconv.ParseInt(lines[i], 10, 64)
		if token <= last || lines[i+1] != lines[i] {
			t.Fatalf("the log is %q", text)
		}
		last = token
	}
}

// The lease outlasts its time to live, and also a signal, until the command exits.
func TestLockRenewsAndForwardsSignals(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := newCluster(t, 1)
	h, _ := startLock(t, c, "k --ttl 2s --holder ada", `trap "echo term" TERM; trap "exit 7" USR1; echo ready; while :; do sleep 0.05; done`)
	_ = h.Process.Signal(syscall.SIGTERM)
	try := []string{"lock", "k", "--no-session", "--endpoints", c.url(0), "--wait=3s", "--", "true"}
	if _, stderr := command(t, exitNotMet, try...); !strings.Contains(stderr, `"holder":"ada"`) {
		t.Errorf("a second holder printed %q", stderr)
	}
	_ = h.Process.Signal(syscall.SIGUSR1)
	h.wantExit(t, 7, "term\n")
	command(t, exitFailed, "get", "k", "--no-session", "--endpoints", c.url(0))
}

func TestLockStopsCommand(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := newCluster(t, 1)
	killed, _ := startLock(t, c, "killed", "echo ready; exec sleep 60")
	_ = killed.Process.Kill()
	killed.wantExit(t, -1, "")

	deleted, _ := startLock(t, c, "deleted --ttl 2s", `trap "echo term; exit" TERM; (trap "" TERM; echo ready; sleep 60) & wait`)
	c.write(t, 0, "DELETE", keysPath+"deleted", "")
	deleted.wantExit(t, exitLeaseLost, "term\n")

	isolated, _ := startLock(t, c, "isolated --ttl 2s --kill-after 100ms", `trap "" TERM; echo ready; sleep 60`)
	c.Nodes[0].Kill()
	isolated.wantExit(t, exitLeaseLost, "")
}
