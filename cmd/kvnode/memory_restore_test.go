//go:build linux

package main

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/nodeproc"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestTooLittleMemory starts a node and restores a backup with too little memory. Both must give the reason, and
// succeed with the suggested limit.
func TestTooLittleMemory(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const keys = 100
	c, path := newClusterIn(t, t.TempDir(), 1), filepath.Join(t.TempDir(), "backup")
	for i := range keys {
		c.write(t, 0, "PUT", fmt.Sprint(keysPath, i), residentBody(350_000))
	}
	command(t, exitOK, "backup", "--cluster", c.Addresses[0], path)
	restart := func(variables ...string) {
		c.Nodes[0].Kill()
		c.start(t, 0, variables...)
	}
	restart("MAX_MEMORY=32MiB", "REPLACE_CORRUPT=true")
	wantExit(t, c.Nodes[0], exitFailed)
	advice := regexp.MustCompile(`raise --max-memory.* to about (\d+MiB)`).FindStringSubmatch(c.Nodes[0].Log())
	if advice == nil {
		t.Fatalf("the log suggests no limit:\n%s", c.Nodes[0].Log())
	}
	wantAllKeys := func() {
		restart("MAX_MEMORY=" + advice[1])
		c.waitReady(t, 0)
		if out, _ := command(t, exitOK, "list", "--no-session", "--endpoints", c.Addresses[0]); strings.Count(out, "\n") != keys {
			t.Errorf("want %d keys, got %q", keys, out)
		}
	}
	wantAllKeys()

	c.Data = t.TempDir()
	if _, stderr := command(t, exitFailed, "restore", "--data-dir", c.DataDir(0), "--max-memory", "32MiB", path); !strings.Contains(stderr, "the backup takes 33 MiB") {
		t.Errorf("a restore that the node could not load: %s", stderr)
	}
	command(t, exitOK, "restore", "--data-dir", c.DataDir(0), path)
	restart("MAX_MEMORY=64MiB")
	c.until(t, 0, "/readyz", func(r api.Response) bool {
		advice = regexp.MustCompile(`does not fit into memory.* --max-memory (\d+MiB)`).FindStringSubmatch(r.Text)
		return advice != nil
	})
	c.until(t, 0, "/readyz", func(r api.Response) bool { return strings.Contains(r.Text, " 0 of 100 keys") })

	// The waiting restore also stops another node.
	other := loopbackAddresses(t, 1)[0]
	start(t, "SOCKET_ADDRESS="+other, "VIEW="+c.Addresses[0])
	for _, path := range []string{"/readyz", "/startupz", keysPath + "0", "/key-value-store-keys", "/sequitur/snapshot"} {
		c.client.PollUntil(t, "http://"+other, path, func(r api.Response) bool {
			return r.Status == 503 && strings.Contains(r.Text, c.Addresses[0]) && strings.Contains(r.Text, " backup")
		})
	}
	wantAllKeys()
}

// TestRestoreBeyondMemory restores a backup that is larger than the node's memory limit.
func TestRestoreBeyondMemory(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const keys = 300
	value := func(i int) string { return fmt.Sprintf(`"%d%s"`, i, strings.Repeat("v", 350_000)) }
	c := newClusterIn(t, t.TempDir(), 1)
	for i := range keys {
		c.write(t, 0, "PUT", fmt.Sprint(keysPath, i), `{"value":`+value(i)+`}`)
	}
	path := filepath.Join(t.TempDir(), "backup")
	command(t, exitOK, "backup", "--cluster", c.Addresses[0], path)
	c.Nodes[0].Kill()

	c.Data = t.TempDir()
	command(t, exitOK, "restore", "--data-dir", c.DataDir(0), "--max-memory", "64MiB", path)
	c.start(t, 0, "MAX_MEMORY=64MiB")
	c.waitReady(t, 0)
	for i := range keys {
		c.until(t, 0, fmt.Sprint(keysPath, i), func(r api.Response) bool { return strings.Contains(r.Text, value(i)) })
	}
}

// TestRestoreWithCgo restores eight times the memory limit at a node whose Pebble uses the C allocator. That is the
// default of "go install" on a machine with a C compiler, which this test needs.
func TestRestoreWithCgo(t *testing.T) {
	tier.Full(t)
	t.Setenv("CGO_ENABLED", "1")
	program := filepath.Join(t.TempDir(), "kvnode")
	requireNoError(t, nodeproc.Build(program))

	const limit, size = 96 << 20, 16 << 10
	c := newStoppedCluster(t, t.TempDir(), loopbackAddresses(t, 1), fmt.Sprint("MAX_MEMORY=", limit))
	c.startAll(t)
	random := make([]byte, base64.StdEncoding.DecodedLen(size))
	for i := range 8 * limit / size {
		_, _ = rand.Read(random) // never fails
		c.write(t, 0, "PUT", fmt.Sprint(keysPath, i), `{"value":"`+base64.StdEncoding.EncodeToString(random)+`"}`)
	}
	path := filepath.Join(t.TempDir(), "backup")
	command(t, exitOK, "backup", "--cluster", c.Addresses[0], path)
	c.Nodes[0].Kill()

	c.Data = t.TempDir()
	c.Program = program
	command(t, exitOK, "restore", "--data-dir", c.DataDir(0), path)
	c.startAll(t)
	c.wantPeakMemoryWithin(t, limit-limit/8) // the executable needs the rest
}
