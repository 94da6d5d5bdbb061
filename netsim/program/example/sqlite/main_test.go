package main

import (
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/netsimtest"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/keep"
	"github.com/sequitur-kv/sequitur/netsim/program/programtest"
)

const seeds = 20

// plan cuts the power ten times, at random times.
func plan(t *testing.T, database string) lab.Plan[program.Message] {
	t.Helper()
	return lab.Plan[program.Message]{
		Nodes:     lab.Nodes("db", 1, programtest.Build(t, ".").With(database).Boot),
		Faults:    netsim.Swarm{Count: 10, Kinds: []netsim.FaultKind{netsim.Crash}, Longest: netsim.Second},
		Sometimes: []string{keep.Checked},
		Heals:     10 * netsim.Second,
		Ends:      12 * netsim.Second,
	}
}

func TestLogSynced(t *testing.T) {
	netsimtest.Sweep(t, seeds, plan(t, "my.db?_journal_mode=WAL&_synchronous=FULL"))
}

// TestLog checks that commits are lost in WAL mode, where this driver's default syncs the log only when it is full.
func TestLog(t *testing.T) {
	system, err := lab.New(plan(t, "my.db?_journal_mode=WAL"))
	if err != nil {
		t.Fatal(err)
	}
	swept := lab.Sweep(t.Context(), system, lab.SweepOptions{First: 1, Last: seeds})
	if len(swept.Failures) == 0 {
		t.Fatal("no seed fails")
	}
	for _, failed := range swept.Failures {
		if failed.Failure.Name != "committed" {
			t.Errorf("seed %d: %s", failed.Seed, failed.Failure.Headline())
		}
	}
	t.Logf("%d of %d seeds: %s", len(swept.Failures), seeds, swept.Failures[0].Failure.Headline())
}

func TestJournal(t *testing.T) { netsimtest.Sweep(t, seeds, plan(t, "my.db")) }
