package kvsim

import (
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// grepSources returns the matches of a pattern in the Go files below some directories of the module, except in tests.
// Each match is the text of the last group, and maps to one file that has it.
func grepSources(t *testing.T, pattern string, dirs ...string) map[string]string {
	t.Helper()
	module := os.DirFS("../..")
	expression := regexp.MustCompile(pattern)
	matches := make(map[string]string)
	for _, dir := range dirs {
		err := fs.WalkDir(module, dir, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			text, err := fs.ReadFile(module, path)
			for _, groups := range expression.FindAllStringSubmatch(string(text), -1) {
				matches[groups[len(groups)-1]] = path
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return matches
}

func TestEveryRareBranchIsTaken(t *testing.T) {
	tier.Slow(t)
	missing := grepSources(t, `\.rareBranch\("([^"]+)"\)`, "core")
	if len(missing) == 0 {
		t.Fatal("core has no rare branches")
	}
	system, err := Find("mixed+rare-branches")
	if err != nil {
		t.Fatal(err)
	}
	for seed := uint64(0); seed < 200 && len(missing) > 0; seed++ {
		for _, probe := range system.Runner().Run(seed).Probes {
			delete(missing, strings.TrimPrefix(probe.Name, "buggify."))
		}
	}
	if len(missing) > 0 {
		t.Errorf("no seed takes the rare branches %v", slices.Sorted(maps.Keys(missing)))
	}
}

func TestProductionHasNoRareBranches(t *testing.T) {
	const pattern = `\bRareBranch\b`
	if len(grepSources(t, pattern, "internal/kvsim/harness")) == 0 {
		t.Fatalf("the harness does not match %s", pattern)
	}
	for name, path := range grepSources(t, pattern, "httpnode", "client", "cmd/kvnode", "internal/recording") {
		t.Errorf("%s uses core.Config.%s, which must stay nil in production", path, name)
	}
}
