//go:build linux

package main

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

func TestDeadNodeIsReplaced(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	all := loopbackAddresses(t, 4)
	c := newStoppedCluster(t, t.TempDir(), all[:3], "SHARD_REPLICAS=3", "REPLACE_AFTER=1s")
	c.startAll(t)
	c.write(t, 2, http.MethodPut, keysPath+"kept", `{"value":1,"w":"all"}`)
	c.write(t, 2, http.MethodPut, keysPath+"deleted", `{"value":1,"w":"all"}`)

	if got := c.metrics(t, 0)["sequitur_replace_after_seconds"]; got != 1 {
		t.Errorf("replace_after_seconds is %v, want 1", got)
	}

	c.Nodes[2].Kill()
	c.write(t, 0, http.MethodDelete, keysPath+"deleted", "")
	wantStatus(t, c.Addresses[0], exitFailed, "shard 1 would have fewer than 3 replicas, and no spare is up")

	c.Addresses = all
	c.start(t, 3)
	c.until(t, 0, "/sequitur/status", func(a api.Response) bool { return statusOf(t, a).Tombstones == 0 })
	c.until(t, 3, "/sequitur/status", func(a api.Response) bool { s := statusOf(t, a); return s.Shard == "1" && s.Keys == 1 })
	wantStatus(t, c.Addresses[0], exitOK, all[3])

	c.start(t, 2)
	c.until(t, 0, "/sequitur/status", func(a api.Response) bool {
		return slices.ContainsFunc(statusOf(t, a).Members, func(m httpnode.MemberStatus) bool { return m.Address == all[2] && m.State == "unassigned" })
	})
	wantStatus(t, c.Addresses[0], exitOK, all[2])
	if a := c.request(t, 2, http.MethodGet, keysPath+"deleted", ""); a.Status != http.StatusNotFound {
		t.Errorf("the deleted key is back: %v", a)
	}
	poll.Until(t, "the spare has removed its old data", func() bool { return !c.hasSetAside(2) })
	terminate(t, c.Nodes[0])
	wantText(t, c.Nodes[0].Log(), `"WARN","msg":"`+all[2]+" was removed from the view")
}

func TestBlockedTombstonesFailStatus(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := newClusterIn(t, t.TempDir(), 3, "MAX_MEMORY=96MiB")
	c.Nodes[2].Kill()
	for i := range 5000 { // about an eighth of the threshold
		c.write(t, 0, http.MethodPut, fmt.Sprint(keysPath, strings.Repeat("k", 1000), i, "?w=1"), `{"value":1,"ttl":1}`)
	}
	wantStatus(t, c.Addresses[0], exitFailed, "problem (tombstones-blocked): while "+c.Addresses[2]+" is down")
	if got := c.metrics(t, 0); got[`sequitur_problems{kind="tombstones-blocked"}`] != 1 {
		t.Errorf("the metrics do not have the problem: %v", got)
	}
	c.write(t, 0, http.MethodPut, keysPath+"more", `{"value":1}`)
	c.start(t, 2)
	wantStatus(t, c.Addresses[0], exitOK)
}

// TestSpareTooSmall lets a spare take over a shard that exceeds its memory.
func TestSpareTooSmall(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	d := new(drill)
	d.begin(t, 3, "SHARD_REPLICAS=3", "REPLACE_AFTER=1s", "MAX_MEMORY=512MiB")
	value := residentBody(350_000)
	for i := range 250 {
		d.write(t, 0, "PUT", fmt.Sprint(keysPath, i), value)
	}
	start(t, "SOCKET_ADDRESS="+d.spare, "VIEW="+d.Addresses[0], "REPLACE_AFTER=1s", "MAX_MEMORY=64MiB")
	wantStatus(t, d.Addresses[0], exitOK, "warning: the spare "+d.spare+" has room for")
	d.stop(2)
	wantStatus(t, d.Addresses[0], exitFailed, "problem (memory-full): shard 1 does not fit into the memory of "+d.spare)
}
