// Package compat checks that the code and files of users keep working: Go programs with the documented packages,
// scripts with the documented commands, and capsules. It is a separate module, so that importers of the store do not
// depend on its tools.
package compat

import (
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

const (
	module = "github.com/sequitur-kv/sequitur"
	today  = "../../.."
)

var write = flag.Bool("write", false, "rewrite the results or capsules of the selected tests in testdata")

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

// buildPrograms builds into a lasting directory, so that go build links only the programs that have changed.
var buildPrograms = sync.OnceValue(func() error {
	args := []string{"-C", today, "build", "-o", "bin/compat/", "./cmd/kvnode", "./cmd/simulate", "./cmd/judge", "./cmd/try"}
	if output, err := exec.Command("go", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("go build: %w\n%s", err, output)
	}
	return nil
})

// programs returns the directory with the programs of this tree.
func programs(t *testing.T) string {
	t.Helper()
	must(t, buildPrograms())
	return absolute(t, filepath.Join(today, "bin", "compat"))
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
