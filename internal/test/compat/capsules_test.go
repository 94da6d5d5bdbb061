package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// ignoredLines matches the lines of a capsule that do not affect its run.
var ignoredLines = regexp.MustCompile(`(?m)^(#|digest ).*\n`)

// otherPrograms matches the directories whose capsules simulate does not run.
var otherPrograms = regexp.MustCompile(`^(netsim|internal/test/shell/testdata/stack)/`)

// TestCapsules replays the store's capsules of every release. Each must get a verdict, and must not show a violation
// unless it expects that one. Most expect a planted bug, which this tree does not have. No digest may be compared.
func TestCapsules(t *testing.T) {
	dir := t.TempDir()
	files := releasedCapsules(t, dir)
	if len(files) < 400 {
		t.Fatalf("found only %d different capsules", len(files))
	}
	simulate := filepath.Join(dir, "simulate")
	run(t, today, "go", "build", "-o", simulate, "./cmd/simulate")
	var complaints strings.Builder
	command := exec.Command(simulate, slices.Concat([]string{"replay", "--json"}, files)...)
	command.Dir, command.Stderr = dir, &complaints
	output, _ := command.Output() // it fails if any verdict is not the expected one
	var results []struct{ File, Verdict, Rule, Differs string }
	if err := json.Unmarshal(output, &results); err != nil || len(results) != len(files) {
		t.Fatalf("%d results for %d capsules: %v\n%s", len(results), len(files), err, &complaints)
	}
	for _, r := range results {
		if r.Verdict != "holds" && (r.Verdict != "violated" || r.Differs != "" || strings.Contains(r.File, "/planted/")) {
			t.Errorf("%s: %s %s", r.File, r.Verdict, r.Rule)
		}
		if strings.Contains(r.Differs, "digest") {
			t.Errorf("%s: %s", r.File, r.Differs)
		}
	}
}

// releasedCapsules writes the capsules of all releases into dir, and returns the names of those that differ.
func releasedCapsules(t *testing.T, dir string) (files []string) {
	seen := make(map[string]bool)
	for name, commit := range releases() {
		var paths []string
		for path := range strings.FieldsSeq(run(t, today, "git", "ls-tree", "-r", "--name-only", commit)) {
			if strings.HasSuffix(path, ".capsule") && !otherPrograms.MatchString(path) {
				paths = append(paths, path)
			}
		}
		if paths == nil {
			continue
		}
		archive := filepath.Join(dir, "tar")
		run(t, today, "git", slices.Concat([]string{"archive", "-o", archive, fmt.Sprintf("--prefix=%s/", name), commit}, paths)...)
		run(t, dir, "tar", "-xf", archive)
		for _, path := range paths {
			text, err := os.ReadFile(filepath.Join(dir, name, path))
			must(t, err)
			if content := ignoredLines.ReplaceAllString(string(text), ""); !seen[content] {
				seen[content], files = true, append(files, filepath.Join(name, path))
			}
		}
	}
	return files
}
