//go:build linux

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/httpnode/backup"
	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// pipeInto runs kvnode with input on a pipe, and checks its exit code and its output.
func pipeInto(t *testing.T, input string, code int, want string, args ...string) {
	t.Helper()
	process := exec.CommandContext(t.Context(), kvnodePath(t), args...)
	process.Env = []string{}
	process.Stdin = strings.NewReader(input)
	output, err := process.CombinedOutput()
	if process.ProcessState.ExitCode() != code || !strings.Contains(string(output), want) {
		t.Fatalf("%q: %v, want exit code %d and %q in:\n%s", args, err, code, want, output)
	}
}

// wantLastBackup waits until all nodes report the time of the backup at path.
func (c *cluster) wantLastBackup(t *testing.T, path string) {
	t.Helper()
	header, err := readBackupHeader(path)
	if err != nil {
		t.Fatal(err)
	}
	for i := range c.Addresses {
		c.until(t, i, "/sequitur/status", func(r api.Response) bool { return statusOf(t, r).LastBackup.Equal(header.Time) })
	}
}

func TestLastBackup(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := newClusterIn(t, t.TempDir(), 3)
	address := c.Addresses[0]
	check := []string{"restore", "-", "--check", "--report-to", address}
	piped, _ := command(t, exitOK, "backup", "--cluster", address, "-")
	pipeInto(t, piped[:len(piped)-1], exitFailed, "truncated", check...)
	for want, header := range map[string]backup.Header{
		"one node":        {Time: time.Now()},
		"may lack":        {Scope: backup.ScopeCluster, Time: time.Now(), Stale: "no quorum"},
		"another cluster": {Scope: backup.ScopeCluster, Time: time.Now(), Cluster: "1"},
		"between 1970":    {Scope: backup.ScopeCluster, Time: time.Now().Add(time.Hour)},
	} {
		pipeInto(t, encodeBackup(t, header), exitFailed, want, check...)
	}
	if output := wantStatus(t, address, exitOK); strings.Contains(output, "last backup") {
		t.Fatalf("no backup was verified, but the status is:\n%s", output)
	}
	pipeInto(t, piped, exitOK, "its cluster has recorded it", check...)
	c.wantLastBackup(t, writeInput(t, piped))

	newer := filepath.Join(t.TempDir(), "newer")
	command(t, exitOK, "backup", address, newer)
	pipeInto(t, piped, exitOK, "its cluster has recorded it", check...)
	c.wantLastBackup(t, newer)

	c.restoreInto(t, 0) // it loses its disk
	c.Nodes[1].Kill()
	c.Nodes[2].Kill()
	c.startAll(t)
	c.wantLastBackup(t, newer)
}

func TestRestoreFromPipe(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for _, ofNode := range []bool{false, true} {
		c := newClusterIn(t, t.TempDir(), 1)
		c.write(t, 0, "PUT", keysPath+"k", `{"value":1}`)
		piped, _ := command(t, exitOK, "backup", c.Addresses[0], "-")
		if ofNode {
			path := writeInput(t, "")
			err := saveNode(t, c.Addresses[0], path)
			content, _ := os.ReadFile(path)
			if piped = string(content); piped == "" {
				t.Fatal(err)
			}
		}
		checked, _ := command(t, exitOK, "restore", "--check", writeInput(t, piped))
		id := strings.Split(checked, "\n")[1]
		c.restoreInto(t, 0)
		for _, incomplete := range []string{"", piped[:len(piped)-1]} {
			pipeInto(t, incomplete, exitFailed, "standard input", "restore", "-", "--data-dir", c.DataDir(0))
			c.start(t, 0)
			wantExit(t, c.Nodes[0], exitUsage, "restore")
		}
		pipeInto(t, piped, exitOK, id, "restore", "-", "--data-dir", c.DataDir(0))
		c.start(t, 0)
		wantLines(t, c.exportOnceReady(t), `{"key":"k","value":1}`)
	}
}

func drillBackupOverdue(t *testing.T, d *drill) {
	d.begin(t, 3)
	d.write(t, 0, "POST", "/sequitur/backup", fmt.Sprintf(`{"time":%q}`, time.Now().Add(-27*time.Hour).Format(time.RFC3339)))
	wantAlerts(t, d.Addresses, "SequiturBackupOverdue")
	d.run(t, exitOK, "000001-")
}
