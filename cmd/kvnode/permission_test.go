//go:build linux

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// unprivilegedProgramVar names the variable that makes the test binary exec the given program, subject to file
// permissions even if the user is root.
const unprivilegedProgramVar = "BOUND_PROGRAM"

func init() {
	const dropFromBoundingSet, overridePermissions = 24, 1 // PR_CAPBSET_DROP, CAP_DAC_OVERRIDE
	program, bound := os.LookupEnv(unprivilegedProgramVar)
	if !bound {
		return
	}
	if os.Getuid() == 0 { // affects only this thread, which is the one that calls exec
		if _, _, errno := syscall.RawSyscall(syscall.SYS_PRCTL, dropFromBoundingSet, overridePermissions, 0); errno != 0 {
			panic(fmt.Sprintf("root cannot give up the capability to override permissions: %v", errno))
		}
	}
	panic(syscall.Exec(program, os.Args, os.Environ()))
}

// launchUnprivileged starts a command through the test binary. Dropping the capability in a thread of the test
// process would not work: that thread would have to exit afterwards, which would kill the processes that it started
// earlier.
func launchUnprivileged(command *exec.Cmd) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	command.Env = append(command.Env, unprivilegedProgramVar+"="+command.Path)
	command.Path = self
	return command.Start()
}

// TestPermissionLost makes the data directory of one running node of three read-only. The node exits when it needs a
// new file, and the others keep serving. Once the permission is restored, it returns with all data.
func TestPermissionLost(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const victim = 2
	c := newClusterIn(t, t.TempDir(), 3, "SHARD_COUNT=1")
	c.Nodes[victim].Kill()
	c.launch = launchUnprivileged
	c.start(t, victim)
	c.waitServing(t)
	token := c.fill(t)
	lives := c.incarnations(t)
	store := filepath.Join(c.DataDir(victim), "store")
	if err := os.Chmod(store, 0o500); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = os.Chmod(store, 0o700) }() // so that it can be removed

	// The node keeps writing to its open file, up to 16 MiB.
	large := strings.Repeat("v", 1_000_000)
	for i := range 24 {
		body := fmt.Sprintf(`{"value":"%s","causal-metadata":"%s"}`, large, token)
		token = c.write(t, 0, "PUT", fmt.Sprintf("%slarge%d", keysPath, i), body).Token()
	}
	wantExit(t, c.Nodes[victim], exitFailed, "the data directory "+c.DataDir(victim)+" cannot be written by user ")
	for _, i := range []int{0, 1} {
		c.wantKeys(t, i, token)
	}
	c.wantStartFailure(t, victim, exitFailed, "the data directory "+c.DataDir(victim)+" cannot be written by user ")

	if err := os.Chmod(store, 0o700); err != nil {
		t.Fatal(err)
	}
	c.start(t, victim)
	c.waitServing(t)
	c.wantKeys(t, victim, token)
	for i := range 24 {
		if a := c.request(t, victim, "GET", fmt.Sprintf("%slarge%d", keysPath, i), "", api.TokenHeader, token); a.Members["value"] != large {
			t.Errorf("key large%d has status %d", i, a.Status)
		}
	}
	if now := c.incarnations(t); strings.Join(now, " ") != strings.Join(lives, " ") {
		t.Errorf("lives were %v, are %v", lives, now)
	}
}
