// Package released compares this tree with each release: programs and scripts that were written for one
// have to keep working. It is a module of its own, so that nobody who imports the store gets its tools.
package released

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const (
	module = "github.com/sequitur-kv/sequitur"
	today  = "../.."
)

// releases are the released commits. After adding one, run go test -write.
var releases = []string{"931a961", "47f359b", "8fa7afb", "1a87b9e"}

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
