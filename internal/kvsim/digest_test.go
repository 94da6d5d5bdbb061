package kvsim

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write testdata/digests.txt anew")

const goldenFile = "testdata/digests.txt"

// golden computes the table of digests. These runs exchange every kind of message and use every part of the machine.
func golden(t *testing.T) string {
	var b strings.Builder
	b.WriteString("# scenario, seed and digest, the same on every platform\n")
	b.WriteString("# after a change that is meant to change runs: go test ./internal/kvsim -run Golden -update\n")
	for _, table := range []struct {
		scenario string
		seeds    uint64
	}{{"standard", 10}, {"disks", 5}, {"membership", 5}, {"limited", 2}, {"forgetting", 2}, {"rolling", 2}, {"clocks", 2}, {"mixed", 2}} {
		system, err := Find(table.scenario)
		if err != nil {
			t.Fatal(err)
		}
		r := system.Runner()
		for seed := range table.seeds {
			fmt.Fprintf(&b, "%s %d %016x\n", table.scenario, seed, r.Run(seed).Digest)
		}
	}
	return b.String()
}

func TestGoldenDigests(t *testing.T) {
	got := golden(t)
	if *update {
		if err := os.WriteFile(goldenFile, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(goldenFile)
	if err != nil {
		t.Fatal(err)
	}
	wanted, table := strings.Split(string(want), "\n"), strings.Split(got, "\n")
	if len(wanted) != len(table) {
		t.Fatalf("%s has %d lines, want %d", goldenFile, len(wanted), len(table))
	}
	for i := range table {
		if table[i] != wanted[i] {
			t.Errorf("line %d: %q, the table says %q", i+1, table[i], wanted[i])
		}
	}
}
