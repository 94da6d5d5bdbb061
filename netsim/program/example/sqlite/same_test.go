package main

import (
	_ "embed"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/programtest"
)

//go:embed observe/differences.txt
var differences string

// TestSameAsDriver runs one program with the real driver and with the substitute. Exactly the lines in
// differences.txt must differ.
func TestSameAsDriver(t *testing.T) {
	simulated := withSubstitute(t)
	native := withDriver(t)
	if len(native) != len(simulated) || native[len(native)-1] != "end: bool(true)" {
		t.Fatalf("%d lines with the driver, %d with the substitute, whose last is %q", len(native), len(simulated), simulated[max(len(simulated)-1, 0):])
	}
	var known []string
	for line := range strings.Lines(differences) {
		if output, indented := strings.CutPrefix(line, "\t"); indented {
			known = append(known, strings.TrimSpace(output))
		}
	}
	for i, line := range simulated {
		if line == native[i] {
			continue
		}
		if at := slices.Index(known, line); at >= 0 {
			known = slices.Delete(known, at, at+1)
		} else {
			t.Errorf("\ndriver:     %s\nsubstitute: %s", native[i], line)
		}
	}
	for _, line := range known {
		t.Errorf("differences.txt lists a line that does not differ: %s", line)
	}
	t.Logf("%d observations", len(native))
}

func withSubstitute(t *testing.T) (lines []string) {
	t.Helper()
	p := programtest.Build(t, "./observe")
	p.Prints = func(_ netsim.Time, line string) { lines = append(lines, line) }
	boot := func(b netsim.Boot[program.Message]) *program.Node {
		lines = nil // a plan boots a node more than once
		return p.Boot(b)
	}
	system, err := lab.New(lab.Plan[program.Message]{Nodes: lab.Nodes("db", 1, boot), Ends: 30 * netsim.Second})
	if err != nil {
		t.Fatal(err)
	}
	for _, failed := range lab.Sweep(t.Context(), system, lab.SweepOptions{First: 1, Last: 1}).Failures {
		t.Fatalf("%s\n%s", failed.Failure.Headline(), strings.Join(lines[max(len(lines)-30, 0):], "\n"))
	}
	return lines
}

func withDriver(t *testing.T) []string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "observe")
	build := exec.CommandContext(t.Context(), "go", "build", "-o", name, "./observe")
	build.Env = append(os.Environ(), "CGO_ENABLED=1", "CGO_CFLAGS=-O0 -g0") // optimizing SQLite takes a minute
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("the real driver needs a C compiler: %v\n%s", err, out)
	}
	run := exec.CommandContext(t.Context(), name)
	run.Dir = t.TempDir()
	out, err := run.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return strings.Split(strings.TrimSpace(string(out)), "\n")
}
