package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/netsimtest"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/programtest"
)

// plan partitions the servers, and cuts the power of one and then of all.
func plan(t *testing.T, options ...string) lab.Plan[program.Message] {
	t.Helper()
	etcd := programtest.Build(t, ".")
	server, client := etcd.With(append([]string{"serve", "3"}, options...)...), etcd.With("count", "3")
	return lab.Plan[program.Message]{
		Nodes: slices.Concat(lab.Nodes("server", 3, server.Boot), lab.Nodes("client", 1, client.Boot)),
		Script: `at 8s for 3s partition server1 | server2,server3,client1
at 13s for 2s partition server1,server3,client1 | server2
at 17s for 1s crash server3
at 20s for 1s crash server1..server3`,
		Sometimes: []string{"serves.again"},
		Heals:     22 * netsim.Second,
		Ends:      30 * netsim.Second,
	}
}

func TestDefault(t *testing.T) { netsimtest.Sweep(t, 3, plan(t)) }

// TestNoFsync checks that acknowledged writes are lost without fsync.
func TestNoFsync(t *testing.T) {
	system, err := lab.New(plan(t, "unsafe-no-fsync"))
	if err != nil {
		t.Fatal(err)
	}
	swept := lab.Sweep(t.Context(), system, lab.SweepOptions{First: 1, Last: 4, Workers: 1})
	for _, failed := range swept.Failures {
		if f := failed.Failure; f.Name != "acknowledged" && !strings.Contains(f.Explanation, "panic: ") {
			t.Fatalf("seed %d: %s", failed.Seed, f.Explanation)
		}
	}
	if len(swept.Failures) == 0 {
		t.Fatal("no seed lost a write without fsync")
	}
	first, _, _ := strings.Cut(swept.Failures[0].Failure.Explanation, "\n\n")
	t.Logf("%d of 4 seeds: %s", len(swept.Failures), first)
}
