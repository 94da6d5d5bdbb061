//go:build !js && !wasip1

package stack

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/internal/wasmbuild"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

const module = "github.com/sequitur-kv/sequitur"

// Programs supplies the programs of a run. Each function is called for every run that needs its program.
type Programs struct {
	Node     func() (*program.Program, error) // kvnode, with package guest
	Released func() (*program.Program, error) // kvnode of the last release
	App      func() (*program.Program, error)
}

// Build returns programs that are compiled on first use, from the checkout that contains the current directory. flags
// are passed to go build, except for the last release.
func Build(ctx context.Context, flags ...string) *Programs {
	return &Programs{
		Node:     sync.OnceValues(func() (*program.Program, error) { return buildNode(ctx, flags) }),
		Released: sync.OnceValues(func() (*program.Program, error) { return buildRelease(ctx, release.Last()) }),
		App:      sync.OnceValues(func() (*program.Program, error) { return build(ctx, module+"/internal/stack/app", flags...) }),
	}
}

func build(ctx context.Context, pkg string, flags ...string) (*program.Program, error) {
	// The version includes the state of the checkout, and would change the digests.
	wasm, err := wasmbuild.Program(ctx, pkg, append(slices.Clip(flags), "-buildvcs=false")...)
	if err != nil {
		return nil, err
	}
	return program.New(wasm)
}

// buildNode builds kvnode with one more file in package httpnode, which starts package guest.
func buildNode(ctx context.Context, flags []string) (*program.Program, error) {
	dir, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}", module).Output()
	if err != nil {
		return nil, fmt.Errorf("cannot find the module %s; run the command inside its checkout: %w", module, err)
	}
	root := strings.TrimSpace(string(dir))
	overlay, _ := json.Marshal(map[string]map[string]string{"Replace": { // strings always encode
		filepath.Join(root, "httpnode", "guest.go"): filepath.Join(root, "internal", "stack", "guest", "httpnode.go.txt"),
	}})
	// Package wasmbuild reuses the last program only if the flags are the same, so the name depends only on the content.
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = os.TempDir()
	}
	file := filepath.Join(cache, "sequitur", fmt.Sprintf("stack-%.8x.json", sha256.Sum256(overlay)))
	if written, _ := os.ReadFile(file); !bytes.Equal(written, overlay) {
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, overlay, 0o600)); err != nil {
			return nil, err
		}
	}
	return build(ctx, module+"/cmd/kvnode", append(slices.Clip(flags), "-overlay", file)...)
}

// buildRelease builds kvnode from the commit of an earlier release.
func buildRelease(ctx context.Context, previous release.Release) (_ *program.Program, err error) {
	root, err := exec.CommandContext(ctx, "git", "rev-parse", "--show-toplevel").Output()
	var archive []byte
	if err == nil {
		archive, err = exec.CommandContext(ctx, "git", "-C", strings.TrimSpace(string(root)), "archive", previous.Commit).Output()
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read release %v (commit %s) from the history; in a shallow clone, run git fetch --unshallow: %w",
			previous.Number, previous.Commit, err)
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
