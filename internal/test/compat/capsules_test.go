package compat

import (
	"cmp"
	"encoding/json"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"

	"github.com/sequitur-kv/sequitur/core/release"
)

// TestCapsules replays a sample of the store's capsules of each release. Each must get a verdict, and must not show a
// violation unless it expects that one. Most expect a planted bug, which this tree does not have. No digest may be
// compared.
func TestCapsules(t *testing.T) {
	for _, r := range release.Earlier() {
		t.Run(r.Number.String(), func(t *testing.T) {
			path := samplePath(r)
			if *write {
				must(t, os.WriteFile(path, txtar.Format(&txtar.Archive{Files: sampleCapsules(t, r)}), 0o644))
			}
			archive, err := txtar.ParseFile(path)
			if err != nil {
				t.Fatalf("%v; run go test -run TestCapsules/%v -write", err, r.Number)
			}
			replayCapsules(t, archive)
		})
	}
}

func samplePath(r release.Release) string {
	return filepath.Join("testdata", "capsules", r.Number.String()+".txt")
}

func replayCapsules(t *testing.T, archive *txtar.Archive) {
	dir := t.TempDir()
	files, err := txtar.FS(archive)
	must(t, err)
	must(t, os.CopyFS(dir, files))
	var complaints strings.Builder
	command := exec.Command(filepath.Join(programs(t), "simulate"), "replay", "--json")
	command.Dir, command.Stderr = dir, &complaints
	for _, f := range archive.Files {
		command.Args = append(command.Args, f.Name)
	}
	output, _ := command.Output() // it fails if any verdict is not the expected one
	var results []struct{ File, Verdict, Rule, Differs string }
	if err := json.Unmarshal(output, &results); err != nil || len(results) != len(archive.Files) {
		t.Fatalf("%d results for %d capsules: %v\n%s", len(results), len(archive.Files), err, &complaints)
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

var (
	// otherPrograms matches the directories whose capsules simulate does not run.
	otherPrograms = regexp.MustCompile(`^(netsim|internal/test/shell/testdata/stack)/`)
	commentLine   = regexp.MustCompile(`(?m)^#.*\n`)
	keyword       = regexp.MustCompile(`\b[a-z][a-z_.-]+[a-z]\b`)
)

// sampleCapsules returns the ten smallest capsules of a release, without their comments, and enough others to have every
// keyword that the earlier samples lack. Keywords are the names of scenarios, faults, operations, options and rules.
func sampleCapsules(t *testing.T, r release.Release) (sample []txtar.File) {
	dir := tree(t, r.Commit)
	var all []txtar.File
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".capsule") || otherPrograms.MatchString(path) {
			return err
		}
		text, err := os.ReadFile(filepath.Join(dir, path))
		all = append(all, txtar.File{Name: path, Data: commentLine.ReplaceAll(text, nil)})
		return err
	}))
	slices.SortStableFunc(all, func(a, b txtar.File) int { return cmp.Compare(len(a.Data), len(b.Data)) })
	uses := map[string]int{}
	for _, f := range slices.Concat(all, earlierSamples(t, r)) {
		for _, word := range keywords(f) {
			uses[word]++
		}
	}
	for i, f := range slices.Backward(all) {
		words := keywords(f)
		if i < 10 || slices.ContainsFunc(words, func(word string) bool { return uses[word] == 1 }) {
			sample = append(sample, f)
			continue
		}
		for _, word := range words {
			uses[word]--
		}
	}
	return sample
}

func earlierSamples(t *testing.T, r release.Release) (all []txtar.File) {
	releases := release.Earlier()
	for _, earlier := range releases[:slices.Index(releases, r)] {
		archive, err := txtar.ParseFile(samplePath(earlier))
		must(t, err)
		all = append(all, archive.Files...)
	}
	return all
}

// keywords returns the distinct keywords of a capsule.
func keywords(f txtar.File) []string {
	return slices.Compact(slices.Sorted(slices.Values(keyword.FindAllString(string(f.Data), -1))))
}
