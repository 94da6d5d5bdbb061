package core_test

import (
	"os"
	"regexp"
	"slices"
	"strconv"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
)

// TestProbes checks that Probes lists exactly the constants in the source, which nothing else enforces.
func TestProbes(t *testing.T) {
	declared, listed := declaredProbes(t), core.Probes()
	if !slices.Equal(listed, declared) {
		t.Errorf("Probes lists %v,\nthe constants are %v", listed, declared)
	}
	slices.Sort(declared)
	if distinct := slices.Compact(declared); len(distinct) < len(listed) {
		t.Errorf("%d constants have %d values", len(listed), len(distinct))
	}
	listed[0] = ""
	if core.Probes()[0] == "" {
		t.Error("two callers share a slice")
	}
}

// TestProbesAreExplained checks that every probe has a comment, since SPEC §32 uses coverage_probes.go as its reference.
func TestProbesAreExplained(t *testing.T) {
	text, err := os.ReadFile("coverage_probes.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range declaredProbes(t) {
		if !regexp.MustCompile(regexp.QuoteMeta(strconv.Quote(string(p))) + ` +// \w`).Match(text) {
			t.Errorf("no comment says what %s means", p)
		}
	}
}
