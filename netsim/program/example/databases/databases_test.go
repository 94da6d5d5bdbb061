package main

import (
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/netsimtest"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/programtest"
)

// plan cuts the power ten times, at random times.
func plan(t *testing.T, arguments ...string) lab.Plan[program.Message] {
	t.Helper()
	db := programtest.Build(t, ".").With(arguments...)
	return lab.Plan[program.Message]{
		Nodes:  lab.Nodes("db", 1, db.Boot),
		Faults: netsim.Swarm{Count: 10, Kinds: []netsim.FaultKind{netsim.Crash}, Longest: netsim.Second},
		Heals:  10 * netsim.Second,
		Ends:   12 * netsim.Second,
	}
}

// loses checks that some seeds fail, and that every failure message contains text.
func loses(t *testing.T, text string, arguments ...string) {
	t.Helper()
	system, err := lab.New(plan(t, arguments...))
	if err != nil {
		t.Fatal(err)
	}
	swept := lab.Sweep(t.Context(), system, lab.SweepOptions{First: 1, Last: 20})
	for _, failed := range swept.Failures {
		if !strings.Contains(failed.Failure.Explanation, text) {
			t.Fatalf("seed %d: %s", failed.Seed, failed.Failure.Headline())
		}
	}
	if len(swept.Failures) == 0 {
		t.Fatal("no seed fails")
	}
	t.Logf("%d of 20 seeds: %s", len(swept.Failures), swept.Failures[0].Failure.Headline())
}

// TestSQLiteFull passes because of ext4: SQLite does not sync the journal's removal, but the next sync of any file does.
func TestSQLiteFull(t *testing.T) { netsimtest.Sweep(t, 20, plan(t, "sqlite", "FULL")) }

func TestSQLiteExtra(t *testing.T) { netsimtest.Sweep(t, 20, plan(t, "sqlite", "EXTRA")) }

func TestBolt(t *testing.T) { netsimtest.Sweep(t, 20, plan(t, "bbolt")) }

func TestBadger(t *testing.T) { netsimtest.Sweep(t, 20, plan(t, "badger")) }

// TestLevelDB reproduces a known bug: goleveldb switches to a new manifest without syncing it.
func TestLevelDB(t *testing.T) { loses(t, "manifest corrupted", "leveldb") }
