//go:build linux

package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// runClone starts a second process for node i from a copy of its directory, and checks that it exits. The clone listens
// on another port, as if it ran on another machine.
func (c *cluster) runClone(t *testing.T, i int) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "copy")
	if err := os.CopyFS(dir, os.DirFS(c.stop(i)[0])); err != nil {
		t.Fatal(err)
	}
	c.start(t, i)
	c.waitReady(t)
	wantStatus(t, c.Addresses[0], exitOK) // a restart is no clone
	listen := loopbackAddresses(t, 1)[0]
	clone := newStoppedCluster(t, c.Data, c.Addresses, c.Env...)
	clone.start(t, i, "LISTEN_ADDRESS="+listen, "DATA_DIR="+dir)
	wantExit(t, clone.Nodes[i], exitFailed, "this node is a clone")
}

func TestCloneExits(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := newClusterIn(t, t.TempDir(), 3)
	c.runClone(t, 2)
	wantStatus(t, c.Addresses[0], exitFailed, "problem (clone)", "ran as "+c.Addresses[2], "the cluster has 1 problem")
	c.write(t, 2, "PUT", keysPath+"k?w=all", `{"value":1}`)
}
