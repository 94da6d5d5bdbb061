//go:build linux

package main

import (
	"bufio"
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/nodeproc"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/ports"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestLocalProcesses kills a node of --local with --data-dir, and restarts it with the printed command. It then stops
// the cluster, once gracefully and once with SIGKILL. No process may remain.
func TestLocalProcesses(t *testing.T) {
	t.Parallel()
	tier.Long(t)
	addresses := ports.For(t, 3)
	dir, c := filepath.Join(t.TempDir(), "a b"), newStoppedCluster(t, "", addresses)
	var lines *bufio.Scanner
	local := func() *nodeproc.Process {
		return startBy(t, func(command *exec.Cmd) error {
			command.Args = append(command.Args, "--local", "3", "--port", ports.Of(addresses[0]), "--data-dir", dir)
			out, err := command.StdoutPipe()
			lines = bufio.NewScanner(out)
			return errors.Join(err, command.Start())
		}, "MAX_KEY_LENGTH=4")
	}
	after := func(beginning string) string {
		t.Helper()
		for lines.Scan() {
			if rest, ok := strings.CutPrefix(lines.Text(), beginning); ok {
				return strings.TrimSpace(rest)
			}
		}
		t.Fatalf("no line begins with %q", beginning)
		return ""
	}
	signal := func(i int, s syscall.Signal) {
		t.Helper()
		if id, err := strconv.Atoi(after("  " + addresses[i])); err != nil || syscall.Kill(id, s) != nil {
			t.Fatalf("node %d has no process: %v", i+1, err)
		}
	}
	has := func(a api.Response) bool { return a.Members["value"] == 1.0 }

	store := local()
	signal(0, syscall.SIGKILL)
	signal(1, syscall.SIGSTOP)
	c.want(t, 2, "PUT", keysPath+"x", `{"value":1}`, 201, api.UnconfirmedAddedBody)
	again := startBy(t, func(command *exec.Cmd) error {
		after(addresses[0] + " exited")
		command.Path, command.Args = "/bin/sh", []string{"sh", "-c", "exec " + after("  ")}
		return command.Start()
	})
	c.until(t, 0, keysPath+"x", has)
	c.want(t, 0, "PUT", keysPath+"longer", `{"value":1}`, 400, api.ErrorBody("Key is too long", "PUT"))
	again.Kill()
	terminate(t, store)

	store = local()
	after("process ids")
	c.until(t, 1, keysPath+"x", has)
	wantExit(t, local(), exitFailed, "try another --port")
	store.Kill()
	poll.Until(t, "the nodes end with their parent", func() bool { return canListenOnAll(addresses) })
}

func canListenOnAll(addresses []string) bool {
	for _, address := range addresses {
		listener, err := net.Listen("tcp", address)
		if err != nil {
			return false
		}
		listener.Close()
	}
	return true
}

// TestLocalKeepsData interrupts a local cluster without options, and starts it again in the same working directory.
func TestLocalKeepsData(t *testing.T) {
	t.Parallel()
	tier.Slow(t)
	addresses := ports.For(t, 3)
	dir, c := t.TempDir(), newStoppedCluster(t, "", addresses)
	var banner *bufio.Reader
	local := func(args ...string) *nodeproc.Process {
		return startBy(t, func(command *exec.Cmd) error {
			command.Dir = dir
			command.Args = append(append(command.Args, "--port", ports.Of(addresses[0])), args...)
			out, err := command.StdoutPipe()
			banner = bufio.NewReader(out)
			return errors.Join(err, command.Start())
		})
	}

	taken, err := net.Listen("tcp", addresses[1])
	if err != nil {
		t.Fatal(err)
	}
	wantExit(t, local("--local", "3"), exitFailed, "try another --port")
	taken.Close()
	if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
		t.Errorf("a start with a port in use has left %v (%v)", files, err)
	}

	store := local("--local", "3")
	if line, err := banner.ReadString('\n'); !strings.Contains(line, "in sequitur-data") {
		t.Fatalf("it printed %q (%v)\n%s", line, err, store.Log())
	}
	c.write(t, 0, "PUT", keysPath+"greeting?w=all", `{"value":"hello"}`)
	if err := store.Stop(syscall.SIGINT); err != nil {
		t.Fatal(err, store.Log())
	}
	for _, other := range []string{"--local 1", "--local 3 --shard-count 3 --shard-replicas 1", "--local 3 --port 1"} {
		wantExit(t, local(strings.Fields(other)...), exitUsage, "holds the cluster of kvnode --local 3 --port")
	}
	wantExit(t, local("--local", "3", "--certs-dir", "misspelled"), exitUsage, "misspelled")
	if err := os.Remove(filepath.Join(dir, dataRoot, localFlagsName)); err != nil { // as after a restore
		t.Fatal(err)
	}
	wantExit(t, local("--local", "3", "--port", "1"), exitUsage, "holds the node 127.0.0.1-")
	store = local("--local", "3")
	c.until(t, 2, keysPath+"greeting", isOK)
	terminate(t, store)
}
