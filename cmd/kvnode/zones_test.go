//go:build linux

package main

import (
	"fmt"
	"slices"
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

// TestMistakesAreReported starts a cluster in which each node has a different mistake.
func TestMistakesAreReported(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	addresses := loopbackAddresses(t, 3)
	c := newStoppedCluster(t, "", addresses, "REGION=eu")
	for i, own := range []string{"ZONE=a DATADIR=x", "ZONE=A", "ZONE=b LEADER_REGION=ue"} {
		c.start(t, i, strings.Fields(own)...)
	}
	want := []string{
		`problem (misspelled-location): the zones "a"`, `problem (misspelled-location): LEADER_REGION is "ue"`,
		"warning: the variable DATADIR is ignored, but resembles DATA_DIR (" + addresses[0] + ")",
	}
	output := wantStatus(t, addresses[0], exitFailed, want...)
	if strings.Count(output, "differ only in case") != 1 || strings.Contains(output, "To survive") {
		t.Errorf("want one line about the zones, and no advice for another risk:\n%s", output)
	}
	poll.Until(t, "the metrics count both mistakes", func() bool { return c.metrics(t, 2)[`sequitur_problems{kind="misspelled-location"}`] == 2 })
	terminate(t, c.Nodes[0])
	if log := c.Nodes[0].Log(); !strings.Contains(log, `"variable":"DATADIR"`) {
		t.Errorf("the log lacks the misspelled variable:\n%s", log)
	}
}

func TestPlacementAdvice(t *testing.T) {
	const reshard, addNodes, fewerShards, setZone = "/reshard", "Add nodes", "fewer shards", "Set ZONE"
	// Each member is a zone, or - for none, and a shard.
	for members, want := range map[string][]string{
		"a1 a1 a2 a2": {addNodes}, "a1 a1 a1 a1 a2 a2 a": {addNodes}, "a1 b1 a2 b2": {addNodes}, "a1 a1 b1 a2 b2 b2": {addNodes},
		"a1 a1 b2 b2": {reshard}, "a1 b1 a2 b2 c c": {reshard},
		"a1 b1 a2 c2":       {addNodes, fewerShards},
		"a1 -1 -1 -2 -2 -2": {setZone}, "a1 a1 -2 -2": {setZone},
	} {
		s := &clusterStatus{Cluster: "1", Shards: 2, PlacementRisks: []string{"a risk"}}
		for member := range strings.FieldsSeq(members) {
			s.Nodes = append(s.Nodes, nodeStatus{Zone: strings.Trim(member[:1], "-"), Shard: member[1:]})
		}
		var out strings.Builder
		if err := printStatus(&out, s, false); err != nil {
			t.Fatal(err)
		}
		for _, advice := range []string{reshard, addNodes, fewerShards, setZone} {
			if strings.Contains(out.String(), advice) != slices.Contains(want, advice) {
				t.Errorf("%s: want the advice %q; got\n%s", members, want, &out)
			}
		}
	}
}
