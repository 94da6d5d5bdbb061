//go:build !js && !wasip1

// Package programtest compiles programs for the simulator from within a Go test.
package programtest

import (
	"context"
	"strings"
	"sync"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/wasmbuild"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

var (
	mutex sync.Mutex
	built = map[string]*program.Program{} // by package and flags
)

// Build compiles a package to a program. pkg and flags are as for go build; "." is the test's own package. Each
// program is compiled once for all tests. Because that takes some seconds, Build skips the test under -short.
func Build(t testing.TB, pkg string, flags ...string) *program.Program {
	t.Helper()
	if testing.Short() {
		t.Skip("skipped in short mode: compiles a program")
	}
	mutex.Lock()
	defer mutex.Unlock()
	key := strings.Join(append([]string{pkg}, flags...), " ")
	if p := built[key]; p != nil {
		return p.With(p.Args...)
	}
	wasm, err := wasmbuild.Program(context.Background(), pkg, flags...)
	if err != nil {
		t.Fatal(err)
	}
	p, err := program.New(wasm)
	if err != nil {
		t.Fatal(err)
	}
	built[key] = p
	return p.With()
}

// Files reads the given files and directory trees for use as Program.Files. The program finds them under the same
// paths.
func Files(t testing.TB, paths ...string) map[string]string {
	t.Helper()
	files, err := program.ReadFiles(paths...)
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// Folder reads a directory for use as Program.Tree. files adds or replaces files, by their paths within it.
func Folder(t testing.TB, path string, files map[string]string) *program.FileTree {
	t.Helper()
	tree, err := program.ReadTree(path, "")
	if err != nil {
		t.Fatal(err)
	}
	return tree.WithFiles(files)
}
