// Package compat checks that this tree is compatible with every release, so that programs and scripts written for
// one keep working. It is a separate module, so that importers of the store do not depend on its tools.
package compat

import (
	"cmp"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core/release"
)

const (
	module = "github.com/sequitur-kv/sequitur"
	today  = "../../.."
)

var write = flag.Bool("write", false, "record the flags and results of the releases' programs in testdata")

// releases returns the commits to compare with, by name. After adding a release, run go test -write.
func releases() map[string]string {
	commits := map[string]string{"47f359b": "47f359b"} // between 0.1.0 and 0.2.0, without a number
	for _, r := range release.Earlier() {
		commits[r.Number.String()] = r.Commit
	}
	return commits
}

// run runs a program that must succeed, and returns its standard output.
func run(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	var complaints strings.Builder
	command := exec.Command(program, args...)
	command.Dir, command.Stderr = dir, &complaints
	text, err := command.Output()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", program, args, err, &complaints)
	}
	return string(text)
}

// tree returns a directory with the files of a commit.
func tree(t *testing.T, commit string) string {
	t.Helper()
	dir := t.TempDir()
	run(t, today, "git", "archive", "-o", filepath.Join(dir, "tar"), commit)
	run(t, dir, "tar", "-xf", "tar")
	return dir
}

// built holds the directories that programs has filled during this run.
var built = map[string]bool{}

// programs builds the programs of a commit, or of this tree if commit is empty, and returns their directory. They are
// kept under bin/, because a release takes minutes to build and never changes.
func programs(t *testing.T, commit string) string {
	t.Helper()
	bin := absolute(t, filepath.Join(today, "bin", "compat", cmp.Or(commit, "today")))
	if built[bin] {
		return bin
	}
	source := today
	if commit != "" {
		source = tree(t, commit)
	}
	dirs, err := os.ReadDir(filepath.Join(source, "cmd"))
	must(t, err)
	for _, dir := range dirs {
		program := filepath.Join(bin, dir.Name())
		if _, err := os.Stat(program); err != nil || commit == "" {
			run(t, source, "go", "build", "-o", program, "./cmd/"+dir.Name())
		}
	}
	built[bin] = true
	return bin
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func absolute(t *testing.T, path string) string {
	t.Helper()
	path, err := filepath.Abs(path)
	must(t, err)
	return path
}
