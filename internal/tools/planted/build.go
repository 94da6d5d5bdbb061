package planted

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"sync"
)

// Build builds the simulator from the tree at root with the edit in editFile ("" for none). It writes the
// binary to dir and returns its path.
func Build(ctx context.Context, root, editFile, dir string) (string, error) {
	overlay := ""
	if editFile != "" {
		var err error
		if overlay, err = Overlay(root, editFile, dir); err != nil {
			return "", err
		}
	}
	return compileBinary(ctx, root, overlay, simulatorPackage, dir)
}

// simulatorPackage is the only package that Builder builds as a program. For any other package, it builds the test
// binary.
const simulatorPackage = "cmd/simulate"

// compileBinary builds the simulator, or the test binary of another package.
func compileBinary(ctx context.Context, root, overlay, pkgDir, dir string) (string, error) {
	binary, err := filepath.Abs(filepath.Join(dir, strings.ReplaceAll(pkgDir, "/", "-")+".exe"))
	if err != nil {
		return "", err
	}
	args := []string{"build"}
	if pkgDir != simulatorPackage {
		args = []string{"test", "-c", "-vet=off"}
	}
	command := exec.CommandContext(ctx, "go", append(args, "-overlay="+overlay, "-ldflags=-s -w", "-o", binary, "./"+pkgDir)...)
	command.Dir = root
	if output, err := command.CombinedOutput(); err != nil {
		return "", fmt.Errorf("planted: package %s does not compile with the build overlay %q: %w\n%s", pkgDir, overlay, err, output)
	}
	return binary, nil
}

// Builder builds binaries with planted bugs: one for all bugs that can share a build, and one for each of the others.
type Builder struct {
	root, dir string
	source    *Source
	shared    *sharedBuild
	overlay   string // path of the overlay file for the shared build

	mu    sync.Mutex
	built map[string]func() (string, error) // keyed by package, and by bug if that needs its own build
	clean map[string]func() error           // the result of each test without a bug, keyed by package and name
}

// NewBuilder returns a Builder for the tree at root that writes its binaries to dir.
func NewBuilder(root string, bugs []Bug, dir string) (*Builder, error) {
	mod, err := os.ReadFile(filepath.Join(root, "go.mod"))
	if err != nil {
		return nil, err
	}
	module, _, _ := strings.Cut(strings.TrimPrefix(string(mod), "module "), "\n")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	b := &Builder{root: root, dir: dir, built: make(map[string]func() (string, error)), clean: make(map[string]func() error)}
	if b.source, err = ReadSource(root); err != nil {
		return nil, err
	}
	if b.shared, err = newSharedBuild(b.source, bugs); err != nil {
		return nil, err
	}
	b.overlay, err = b.shared.writeOverlay(root, module, dir)
	return b, err
}

// Simulate returns a command that runs the simulator with a bug, or without any if bug is nil.
func (b *Builder) Simulate(ctx context.Context, bug *Bug, args ...string) (*exec.Cmd, error) {
	return b.newCommand(ctx, bug, simulatorPackage, args...)
}

func (b *Builder) newCommand(ctx context.Context, bug *Bug, pkgDir string, args ...string) (*exec.Cmd, error) {
	program, err := b.buildOnce(ctx, bug, pkgDir)
	if err != nil {
		return nil, err
	}
	command := exec.CommandContext(ctx, program, args...)
	command.Env = append(os.Environ(), BugEnvVar+"=")
	if bug != nil {
		command.Env = append(command.Env, BugEnvVar+"="+bug.Name)
	}
	return command, nil
}

// buildOnce returns the path of a binary, building it on first use.
func (b *Builder) buildOnce(ctx context.Context, bug *Bug, pkgDir string) (string, error) {
	key, overlay, dir := pkgDir, b.overlay, b.dir
	if bug != nil && !b.shared.included[bug.Name] {
		key, dir = pkgDir+" "+bug.Name, filepath.Join(b.dir, bug.Name)
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return "", err
		}
		var err error
		if overlay, err = b.source.Overlay(bug.File, dir); err != nil {
			return "", err
		}
	}
	b.mu.Lock()
	build := b.built[key]
	if build == nil {
		build = sync.OnceValues(func() (string, error) { return compileBinary(ctx, b.root, overlay, pkgDir, dir) })
		b.built[key] = build
	}
	b.mu.Unlock()
	return build()
}

// DedicatedTestFails runs the script or unit test that a bug's file names, with and without the bug, and reports
// whether it fails with the bug. It returns an error if the test fails even without the bug, or cannot be run with it.
// A unit test runs in an empty directory.
func (b *Builder) DedicatedTestFails(ctx context.Context, bug *Bug) (bool, error) {
	pkgDir, name := "", ""
	if bug.Script != "" {
		pkgDir, name = path.Dir(path.Dir(bug.Script)), "TestScripts/"+strings.TrimSuffix(path.Base(bug.Script), ".txt")
	} else {
		pkgDir, name, _ = strings.Cut(bug.Test, " ")
	}
	pattern := "^" + strings.Replace(name, "/", "$/^", 1) + "$"
	run := func(with *Bug) ([]byte, error) {
		command, err := b.newCommand(ctx, with, pkgDir, "-test.v", "-test.run", pattern, "-rapid.nofailfile")
		if err != nil {
			return nil, err
		}
		if command.Dir = filepath.Join(b.root, pkgDir); bug.Script == "" { // a sweep that fails saves a capsule
			if command.Dir, err = os.MkdirTemp(b.dir, "test"); err != nil {
				return nil, err
			}
		}
		return command.CombinedOutput()
	}
	b.mu.Lock()
	passes := b.clean[pkgDir+" "+name]
	if passes == nil {
		passes = sync.OnceValue(func() error {
			if output, err := run(nil); err != nil || !bytes.Contains(output, []byte("--- PASS: "+name+" ")) {
				return fmt.Errorf("planted: the test %s fails even without the planted bug: %w\n%s", name, err, output)
			}
			return nil
		})
		b.clean[pkgDir+" "+name] = passes
	}
	b.mu.Unlock()
	if err := passes(); err != nil {
		return false, err
	}
	output, err := run(bug)
	if err != nil && !bytes.Contains(output, []byte("--- FAIL: "+name+" ")) {
		return false, fmt.Errorf("planted: cannot run the test for the bug in %s: %w\n%s", bug.File, err, output)
	}
	return err != nil, nil
}
