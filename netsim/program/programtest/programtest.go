//go:build !js && !wasip1

// Package programtest compiles programs for simulations in a go test.
package programtest

import (
	"context"
	"strings"
	"sync"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/compile"
)

var (
	mutex sync.Mutex
	built = map[string]*program.Program{} // by package and flags
)

// Build compiles the program of a package, given as for go build: "." is the one of the
// test itself. So are the flags. Each is compiled once for all tests. With -short the test is
// skipped, for it takes some seconds.
func Build(t testing.TB, pkg string, flags ...string) *program.Program {
	t.Helper()
	if testing.Short() {
		t.Skip("it compiles a program, which takes some seconds")
	}
	mutex.Lock()
	defer mutex.Unlock()
	key := strings.Join(append([]string{pkg}, flags...), " ")
	if p := built[key]; p != nil {
		return p.With(p.Args...)
	}
	wasm, err := compile.Program(context.Background(), pkg, flags...)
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

// Files reads files, and all that are in folders, for Program.Files. A program finds them
// by the paths that are given here.
func Files(t testing.TB, paths ...string) map[string]string {
	t.Helper()
	files, err := program.ReadFiles(paths...)
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// Folder is a folder for Program.Tree, with more files or other contents: texts by their paths in it.
func Folder(t testing.TB, path string, files map[string]string) *program.Tree {
	t.Helper()
	tree, err := program.ReadTree(path, "")
	if err != nil {
		t.Fatal(err)
	}
	return tree.With(files)
}
