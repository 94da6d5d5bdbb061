//go:build !js && !wasip1

package stack

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/compile"
)

const module = "github.com/sequitur-kv/sequitur"

// Programs supplies the programs of a run. Each function is called for every run that needs its program.
type Programs struct {
	Node     func() (*program.Program, error) // kvnode
	Previous func() (*program.Program, error) // kvnode of the previous release
	App      func() (*program.Program, error)
}

// Build returns programs that are compiled on first use, from the checkout that contains the current directory. flags
// are passed to go build, except for the previous release.
func Build(ctx context.Context, flags ...string) *Programs {
	return &Programs{
		Node:     sync.OnceValues(func() (*program.Program, error) { return build(ctx, module+"/cmd/kvnode", flags...) }),
		Previous: sync.OnceValues(func() (*program.Program, error) { return buildPrevious(ctx) }),
		App:      sync.OnceValues(func() (*program.Program, error) { return build(ctx, module+"/internal/stack/app", flags...) }),
	}
}

func build(ctx context.Context, pkg string, flags ...string) (*program.Program, error) {
	// The version includes the state of the checkout, and would change the digests.
	wasm, err := compile.Program(ctx, pkg, append(slices.Clip(flags), "-buildvcs=false")...)
	if err != nil {
		return nil, err
	}
	return program.New(wasm)
}

// buildPrevious builds kvnode from the commit of the previous release.
func buildPrevious(ctx context.Context) (_ *program.Program, err error) {
	earlier := release.Earlier()
	previous := earlier[len(earlier)-1]
	root, err := exec.CommandContext(ctx, "git", "rev-parse", "--show-toplevel").Output()
	var archive []byte
	if err == nil {
		archive, err = exec.CommandContext(ctx, "git", "-C", strings.TrimSpace(string(root)), "archive", previous.Commit).Output()
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read release %v (commit %s) from the history; in a shallow clone, run git fetch --unshallow: %w", previous.Number, previous.Commit, err)
	}
	dir, err := os.MkdirTemp("", "sequitur-previous-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	extract := exec.CommandContext(ctx, "tar", "-x", "-C", dir)
	extract.Stdin = bytes.NewReader(archive)
	if output, err := extract.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("extracting release %v: %w\n%s", previous.Number, err, output)
	}
	return build(ctx, "./cmd/kvnode", "-C", dir)
}
