//go:build linux

package main

import (
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

func TestNothingWaitsForRemovedDirectory(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := newClusterIn(t, t.TempDir(), 3)
	c.write(t, 0, "PUT", keysPath+"before?w=all", `{"value":1}`)
	if err := os.RemoveAll(c.DataDir(0)); err != nil {
		t.Fatal(err)
	}
	within(t, 4*time.Second, "the first write", func() {
		// If the node has noticed the removal before the write, a sibling accepts it.
		if r := c.request(t, 0, "PUT", keysPath+"first", `{"value":1}`); r.Status != 201 && !strings.Contains(r.Text, "Outcome unknown") {
			t.Errorf("the first write: %v", r)
		}
	})
	c.want(t, 0, "PUT", keysPath+"forwarded", `{"value":1}`, 201, api.AddedBody)
	within(t, 15*time.Second, "verify", func() {
		stdout, progress := command(t, exitFailed, "verify", "--endpoints", c.Addresses[1])
		wantText(t, stdout, c.Addresses[0]+" cannot compare: its data directory was removed")
		if strings.Count(progress, "compared 50 %") > 1 {
			t.Errorf("repeated progress:\n%s", progress)
		}
	})
	c.until(t, 1, "/sequitur/status", func(r api.Response) bool { return strings.Contains(r.Text, "slow-disk") })
	if stdout, _ := command(t, exitFailed, "status", c.Addresses[1]); strings.Contains(stdout, "slow") {
		t.Errorf("kvnode status reports a slow disk:\n%s", stdout)
	}
	within(t, 5*time.Second, "the shutdown", func() {
		sendSignal(t, c.Nodes[0], syscall.SIGTERM)
		if _, err := c.Nodes[0].Wait(); err != nil {
			t.Error(err)
		}
	})
	if logged := c.Nodes[0].Log(); strings.Contains(logged, "on this node's disk") {
		t.Errorf("the log refers to the disk:\n%s", logged)
	}
}
