package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/netsimtest"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/programtest"
)

// plan cuts the server's power once.
func plan(t *testing.T, options ...string) lab.Plan[program.Message] {
	t.Helper()
	nats := programtest.Build(t, ".")
	server := nats.With(append([]string{"serve"}, options...)...)
	publisher := nats.With("publish")
	return lab.Plan[program.Message]{
		Nodes:  slices.Concat(lab.Nodes("server", 1, server.Boot), lab.Nodes("publisher", 1, publisher.Boot)),
		Script: "at 5s for 500ms crash server1",
		Heals:  6 * netsim.Second,
		Ends:   10 * netsim.Second,
	}
}

// TestDefault checks that messages are lost, because by default JetStream syncs every two minutes.
func TestDefault(t *testing.T) {
	system, err := lab.New(plan(t))
	if err != nil {
		t.Fatal(err)
	}
	swept := lab.Sweep(t.Context(), system, lab.SweepOptions{First: 1, Last: 10})
	for _, failed := range swept.Failures {
		if name := failed.Failure.Name; name != "acknowledged" && name != "stream" {
			t.Fatalf("seed %d: %s", failed.Seed, failed.Failure.Headline())
		}
	}
	if len(swept.Failures) == 0 {
		t.Fatal("no seed lost an acknowledged message")
	}
	t.Logf("%d of 10 seeds: %s", len(swept.Failures), swept.Failures[0].Failure.Headline())
}

func TestSyncAlways(t *testing.T) {
	netsimtest.Sweep(t, 10, plan(t, "-sync-always"))
}

// TestStreamLost checks that a stream can be lost even with SyncAlways. A new stream has two files. After a power loss
// between them, the stream works until the next restart, and then disappears with all its acknowledged messages.
func TestStreamLost(t *testing.T) {
	for write := 1; write <= 8; write++ { // the critical write depends on the server's writes at startup
		two := plan(t, "-sync-always")
		two.Script = fmt.Sprintf("when %s disk.durable at server1 then crash server1 for 500ms\nat 5s for 500ms crash server1", ordinal(write))
		system, err := lab.New(two)
		if err != nil {
			t.Fatal(err)
		}
		swept := lab.Sweep(t.Context(), system, lab.SweepOptions{First: 1, Last: 3, FirstFailure: true})
		for _, failed := range swept.Failures {
			if failed.Failure.Name != "stream" {
				t.Fatalf("write %d, seed %d: %s", write, failed.Seed, failed.Failure.Headline())
			}
			t.Logf("a crash after write %d, seed %d: %s", write, failed.Seed, failed.Failure.Headline())
			return
		}
	}
	t.Fatal("no seed loses the stream")
}

// ordinal formats a number for a fault script: 1st, 2nd and so on.
func ordinal(n int) string {
	return fmt.Sprintf("%d%s", n, map[int]string{1: "st", 2: "nd", 3: "rd"}[n]+strings.Repeat("th", min(1, n/4)))
}
