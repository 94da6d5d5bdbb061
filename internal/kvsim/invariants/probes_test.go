package invariants

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var declaredSituation = regexp.MustCompile(`(?m)^(?:const|\t)\s*[pP]robe\w+\s*= "([a-z_.]+)"`)

var named = regexp.MustCompile("`([^`]+)`")

// TestEveryProbeIsDocumented compares the simulator's own coverage probes with their table in docs/simulator/reference.md.
func TestEveryProbeIsDocumented(t *testing.T) {
	files, err := filepath.Glob("../harness/*.go")
	if err != nil {
		t.Fatal(err)
	}
	declared := map[string]bool{}
	for _, file := range append(files, "../shell/page.go", "../scaling/rules_progress.go") {
		for _, found := range declaredSituation.FindAllStringSubmatch(read(t, file), -1) {
			declared[found[1]] = true
		}
	}
	_, section, _ := strings.Cut(read(t, "../../../docs/simulator/reference.md"), "\n| probe | what happens |\n")
	table, _, _ := strings.Cut(section, "\n\n")
	listed := map[string]bool{}
	for row := range strings.Lines(table) {
		for _, name := range named.FindAllStringSubmatch(strings.Split(row, "|")[1], -1) {
			listed[name[1]] = true
			if !declared[name[1]] {
				t.Errorf("the page has %s, which nobody meets", name[1])
			}
		}
	}
	for name := range declared {
		if !listed[name] {
			t.Errorf("%s is not on the page", name)
		}
	}
	if len(declared) < 20 {
		t.Errorf("only %d situations are declared", len(declared))
	}
}
