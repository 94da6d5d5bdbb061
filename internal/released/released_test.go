// Package released compares this tree with each release: programs and scripts that were written for one
// have to keep working. It is a module of its own, so that nobody who imports the store gets its tools.
package released

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core/release"
)

const (
	module = "github.com/sequitur-kv/sequitur"
	today  = "../.."
)

// releases returns the commits to compare with, by name. After adding a release, run go test -write.
func releases() map[string]string {
	commits := map[string]string{"47f359b": "47f359b"} // between 0.1.0 and 0.2.0, without a number
	for _, r := range release.Earlier() {
		commits[r.Number.String()] = r.Commit
	}
	return commits
}

// run returns what a program prints that has to succeed.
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
