//go:build linux

package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestZones gives zones to a running cluster, repairs its placement, and then kills each zone in turn during a reshard.
func TestZones(t *testing.T) {
	tier.Long(t)
	const zoneSize, reshard = 3, "/key-value-store-shard/reshard"
	c := newClusterIn(t, t.TempDir(), 3*zoneSize, "SHARD_COUNT=3")
	startInZone := func(i int) { c.start(t, i, fmt.Sprint("ZONE=z", i/zoneSize)) }
	awaitStatus := func(text string, count int) {
		t.Helper()
		c.until(t, 0, "/sequitur/status", func(r api.Response) bool { return strings.Count(r.Text, text) == count })
	}
	awaitReady := func() {
		t.Helper()
		c.waitServing(t)
		c.waitReady(t)
		c.until(t, 0, reshard, func(r api.Response) bool { return r.Members["phase"] == "idle" })
	}
	awaitStatus(`"placement-risks":[]`, 1)
	for i := range c.Addresses {
		c.Nodes[i].Kill()
		startInZone(i)
	}
	awaitStatus(`"zone":`, len(c.Addresses))
	awaitStatus("would make the shard unavailable", 3)
	awaitReady()
	if r := c.request(t, 0, "PUT", reshard, `{"shard-count":3}`); r.Status != 200 {
		t.Fatalf("repairing the placement: %v", r)
	}
	for zone := range 3 {
		awaitReady()
		awaitStatus(`"placement-risks":[]`, 1)
		survivor, resharded := (zone+1)%3*zoneSize, make(chan struct{})
		epoch := c.request(t, survivor, "GET", "/sequitur/status", "").Members["epoch"]
		go func() {
			defer close(resharded)
			_, _ = c.try(survivor, "PUT", reshard, fmt.Sprintf(`{"shard-count":%d}`, 1+zone%2*2)) // it may be rolled back
		}()
		c.until(t, survivor, "/sequitur/status", func(r api.Response) bool { return r.Members["epoch"] != epoch })
		for i := range zoneSize {
			c.Nodes[zone*zoneSize+i].Kill()
		}
		for key := range 30 {
			r := c.retry(t, survivor, "POST", fmt.Sprint(api.KeysPath, key), `{"add":1}`, "Idempotency-Key", fmt.Sprint(zone))
			if fmt.Sprint(r.Members["value"]) != fmt.Sprint(zone+1) {
				t.Fatalf("without zone %d, an addition got %v", zone, r)
			}
		}
		for i := range zoneSize {
			startInZone(zone*zoneSize + i)
		}
		<-resharded
	}
}

// TestMistakesAreReported starts a cluster whose nodes have misspelled locations.
func TestMistakesAreReported(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	addresses := loopbackAddresses(t, 3)
	c := newStoppedCluster(t, "", addresses, "REGION=eu")
	for i, own := range []string{"ZONE=a", "ZONE=A", "ZONE=b LEADER_REGION=ue"} {
		c.start(t, i, strings.Fields(own)...)
	}
	want := []string{
		`problem (misspelled-location): the zones "a"`, `problem (misspelled-location): LEADER_REGION is "ue"`,
	}
	output := wantStatus(t, addresses[0], exitFailed, want...)
	if strings.Count(output, "differ only in case") != 1 || strings.Contains(output, "To survive") {
		t.Errorf("want one line about the zones, and no advice for another risk:\n%s", output)
	}
	poll.Until(t, "the metrics count both mistakes", func() bool { return c.metrics(t, 2)[`sequitur_problems{kind="misspelled-location"}`] == 2 })
}

// TestHosts starts a cluster on three hosts, lets two nodes exchange theirs, and follows the advice of kvnode status.
func TestHosts(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := newStoppedCluster(t, t.TempDir(), loopbackAddresses(t, 6), "SHARD_COUNT=2")
	for i := range c.Addresses {
		c.start(t, i, fmt.Sprint("PHYSICAL_HOST=h", i/2))
	}
	awaitNoRisk := func() {
		t.Helper()
		wantStatus(t, c.Addresses[0], exitOK, " host ", " h2 ")
		c.until(t, 0, "/sequitur/status", func(r api.Response) bool { return strings.Contains(r.Text, `"placement-risks":[]`) })
	}
	awaitNoRisk()

	shardOf := func(i int) any { return c.request(t, i, "GET", "/sequitur/status", "").Members["shard-id"] }
	other := 2
	if shardOf(other) == shardOf(1) {
		other = 3
	}
	for i, host := range map[int]string{1: "h1", other: "h0"} {
		terminate(t, c.Nodes[i])
		c.start(t, i, "PHYSICAL_HOST="+host)
	}
	wantStatus(t, c.Addresses[0], exitOK, `warning: host "h0" has 2 of the 3`, `warning: host "h1" has 2 of the 3`, "kvnode shard reshard 2")
	if r := c.retry(t, 0, "PUT", "/key-value-store-shard/reshard", `{"shard-count":2}`); r.Status != 200 {
		t.Fatalf("repairing the placement: %v", r)
	}
	awaitNoRisk()
}
