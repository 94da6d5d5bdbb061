//go:build linux

package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestZones gives zones to a running cluster, repairs its placement, and then kills each zone in turn during a reshard.
func TestZones(t *testing.T) {
	tier.Long(t)
	const zoneSize, limit, reshard = 3, time.Minute, "/key-value-store-shard/reshard"
	c := newClusterIn(t, t.TempDir(), 3*zoneSize, "SHARD_COUNT=3")
	startInZone := func(i int) { c.start(t, i, fmt.Sprint("ZONE=z", i/zoneSize)) }
	awaitStatus := func(text string, count int) {
		t.Helper()
		c.until(t, limit, 0, "/sequitur/status", func(r api.Response) bool { return strings.Count(r.Text, text) == count })
	}
	awaitReady := func() {
		t.Helper()
		c.waitServing(t)
		for i := range c.addresses {
			c.until(t, limit, i, "/readyz", func(r api.Response) bool { return r.Status == 200 })
		}
		c.until(t, limit, 0, reshard, func(r api.Response) bool { return r.Members["phase"] == "idle" })
	}
	awaitStatus(`"placement-risks":[]`, 1)
	for i := range c.addresses {
		c.processes[i].kill()
		startInZone(i)
	}
	awaitStatus(`"zone":`, len(c.addresses))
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
		c.until(t, limit, survivor, "/sequitur/status", func(r api.Response) bool { return r.Members["epoch"] != epoch })
		for i := range zoneSize {
			c.processes[zone*zoneSize+i].kill()
		}
		for key, deadline := 0, time.Now().Add(limit); key < 30; {
			r := c.request(t, survivor, "POST", fmt.Sprint(api.KeysPath, key), `{"add":1}`, "Idempotency-Key", fmt.Sprint(zone))
			if r.Status == 503 && time.Now().Before(deadline) {
				pause(20 * time.Millisecond)
				continue
			}
			if key++; fmt.Sprint(r.Members["value"]) != fmt.Sprint(zone+1) {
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
	var nodes []*process
	for i, own := range []string{"ZONE=a DATADIR=x", "ZONE=A", "ZONE=b LEADER_REGION=ue"} {
		shared := []string{"SOCKET_ADDRESS=" + addresses[i], "VIEW=" + strings.Join(addresses, ","), "REGION=eu"}
		nodes = append(nodes, start(t, addresses[i], append(shared, strings.Fields(own)...)...))
	}
	want := []string{
		`problem (misspelled-location): the zones "a"`, `problem (misspelled-location): LEADER_REGION is "ue"`,
		"warning: the variable DATADIR is ignored, but resembles DATA_DIR (" + addresses[0] + ")",
	}
	for deadline := time.Now().Add(30 * time.Second); ; pause(100 * time.Millisecond) {
		code, stdout, stderr := execute(t.Context(), nil, "status", addresses[0])
		if code == exitFailed && strings.Count(stdout, "differ only in case") == 1 && containsAll(stdout, want) {
			if strings.Contains(stdout, "To survive") {
				t.Errorf("the advice is for another risk:\n%s", stdout)
			}
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("exit code %d\n%s%s", code, stdout, stderr)
		}
	}
	_, metrics, _, err := new(nodeClient).get(t.Context(), addresses[2], "/metrics", 10*time.Second)
	if err != nil || !strings.Contains(string(metrics), `sequitur_problems{kind="misspelled-location"} 2`) {
		t.Errorf("the metrics do not count both mistakes: %v\n%s", err, metrics)
	}
	nodes[0].terminate(t)
	if log := nodes[0].stderr.String(); !strings.Contains(log, `"variable":"DATADIR"`) {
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
