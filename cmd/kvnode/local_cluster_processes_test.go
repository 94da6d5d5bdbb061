//go:build linux

package main

import (
	"bufio"
	"errors"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestLocalProcesses kills a node of --local with --data-dir, and restarts it with the printed command. It then stops
// the cluster, once gracefully and once with SIGKILL. No process may remain.
func TestLocalProcesses(t *testing.T) {
	t.Parallel()
	tier.Long(t)
	addresses, err := freeAddresses(3)
	if err != nil {
		t.Fatal(err)
	}
	_, port, _ := strings.Cut(addresses[0], ":")
	dir, c := filepath.Join(t.TempDir(), "a b"), &cluster{addresses: addresses, client: newClient(t)}
	var lines *bufio.Scanner
	local := func() *process {
		return startBy(t, func(command *exec.Cmd) error {
			command.Args = append(command.Args, "--local", "3", "--port", port, "--data-dir", dir)
			out, err := command.StdoutPipe()
			lines = bufio.NewScanner(out)
			return errors.Join(err, command.Start())
		}, "the store", "DATA_DIR=", "MAX_KEY_LENGTH=4")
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
	c.want(t, 2, "PUT", keysPath+"x", `{"value":1}`, 201, api.AddedBody)
	again := startBy(t, func(command *exec.Cmd) error {
		after(addresses[0] + " exited")
		command.Path, command.Args = "/bin/sh", []string{"sh", "-c", "exec " + after("  ")}
		return command.Start()
	}, addresses[0], "DATA_DIR=")
	c.until(t, 20*time.Second, 0, keysPath+"x", has)
	c.want(t, 0, "PUT", keysPath+"longer", `{"value":1}`, 400, api.ErrorBody("Key is too long", "PUT"))
	again.kill()
	store.terminate(t)

	store = local()
	after("process ids")
	c.until(t, 20*time.Second, 1, keysPath+"x", has)
	second := local()
	if <-second.ended; second.command.ProcessState.ExitCode() != exitUsage {
		t.Errorf("a second store in the directory: %v\n%s", second.command.ProcessState, &second.stderr)
	}
	store.kill()
	for begin := time.Now(); !canListenOnAll(addresses); time.Sleep(10 * time.Millisecond) {
		if time.Since(begin) > 20*time.Second {
			t.Fatal("nodes outlive their store")
		}
	}
}
