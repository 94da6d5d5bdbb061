//go:build !js && !wasip1

package wasmbuild

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// Tag is the build tag of programs that are compiled for a simulation.
const Tag = "netsim"

// tzdataTag embeds the time zone database in the program, because simulated hosts have no zoneinfo files.
const tzdataTag = "timetzdata"

// Program compiles a package and returns its WebAssembly. pkg and flags are passed to go build, which runs in the
// current directory unless -C is given.
func Program(ctx context.Context, pkg string, flags ...string) ([]byte, error) {
	return compileCached(ctx, "build", pkg, flags)
}

// Tests compiles the tests of a package, as go test -c does, and returns their WebAssembly. flags are as for go build.
//
// The packages of the main module and their tests are built from the files that Linux would use, and see
// runtime.GOOS as "linux". If that does not compile for the simulator, they are built as Program builds them.
func Tests(ctx context.Context, pkg string, flags ...string) ([]byte, error) {
	return compileCached(ctx, "test", pkg, flags)
}

// compileCached builds pkg and returns the binary. It first puts the cached binary of the previous build at the output
// path, so that go build skips linking if nothing has changed.
func compileCached(ctx context.Context, name, pkg string, flags []string) ([]byte, error) {
	dir, err := os.MkdirTemp("", "netsim-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	here, _ := os.Getwd() // after an error, programs from different directories may share a cache entry
	wasm, kept := filepath.Join(dir, "program.wasm"), filepath.Join(cacheDir(), "programs", hashForFileName(here, name, pkg, flags)+".wasm")
	last, err := os.ReadFile(kept)
	if err == nil {
		if err := os.WriteFile(wasm, last, 0o600); err != nil {
			return nil, err
		}
	}
	goOutput, err := runBuild(ctx, name, append(append([]string{"-o", wasm}, flags...), pkg))
	if err != nil {
		return nil, err
	}
	if strings.Contains(goOutput, "[no test files]") { // the output file was not written
		return nil, fmt.Errorf("compile: package %s has no tests", pkg)
	}
	program, err := os.ReadFile(wasm)
	if err == nil && !bytes.Equal(program, last) {
		cacheProgram(kept, program)
	}
	return program, err
}

// cacheProgram stores a compiled program for the next build, and removes cache entries that are older than a week.
// Errors are ignored, because at worst the next build has to link the program again.
func cacheProgram(name string, program []byte) {
	dir := filepath.Dir(name)
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if info, err := e.Info(); err == nil && time.Since(info.ModTime()) > 7*24*time.Hour {
			_ = os.Remove(filepath.Join(dir, e.Name()))
		}
	}
	if os.MkdirAll(dir, 0o755) == nil {
		_ = writeAtomic(name, program)
	}
}

// cacheDir returns the directory for all files that builds generate.
func cacheDir() string {
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = os.TempDir()
	}
	return filepath.Join(cache, "netsim-overlay")
}

// hashForFileName returns a hash of parts for use in a file name.
func hashForFileName(parts ...any) string {
	hash := fnv.New64a()
	fmt.Fprintln(hash, parts...)
	return fmt.Sprintf("%x", hash.Sum64())
}

// goCommand returns a command that runs the go tool of the build's Go installation, in the build directory.
func (g *buildEnv) goCommand(ctx context.Context, arguments ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, filepath.Join(g.Root, "bin", "go"), arguments...)
	cmd.Dir = g.dir
	cmd.Env = append(cmd.Environ(), "GOTOOLCHAIN=local", "GOROOT="+g.Root)
	cmd.Env = append(cmd.Env, "GOFLAGS="+cmp.Or(g.goFlags, " "))  // an empty value would restore the one from go env -w
	if os.Getenv("GOGC") == "" && os.Getenv("GOMEMLIMIT") == "" { // less garbage collection in the compiler and linker
		cmd.Env = append(cmd.Env, "GOGC=400", "GOMEMLIMIT=2GiB")
	}
	return cmd
}

// overlayCommand returns a go subcommand, such as build, with the simulator's overlay and the given go build arguments.
func (g *buildEnv) overlayCommand(ctx context.Context, name, cache string, ported map[string][]string, arguments []string) (*exec.Cmd, error) {
	var err error
	if g.stdOverlay == "" {
		if g.stdOverlay, err = g.writeStdlibOverlay(cache); err != nil {
			return nil, err
		}
	}
	modules, err := g.moduleFlags(ctx, cache, ported)
	if err != nil {
		return nil, err
	}
	if modules != nil {
		_, arguments = cutFlag("mod", arguments)
		_, arguments = cutFlag("modfile", arguments)
	}
	tags, arguments := cutFlag("tags", append(modules, arguments...))
	others, arguments := cutFlag("overlay", arguments)
	overlay, err := mergeOverlays(cache, append(others, g.stdOverlay))
	if err != nil {
		return nil, err
	}
	tags = append(strings.Fields(strings.Join(tags, " ")), Tag, tzdataTag)
	flags := []string{name, "-overlay", overlay, "-trimpath", "-pgo=off"} // a profile would prevent sharing of compiled packages
	switch {
	case name == "test":
		flags = append(flags, "-c", "-vet=off")
	case name == "list" && g.tests:
		flags = append(flags, "-test")
	case name == "build":
		flags = append(flags, "-buildmode=exe")
	}
	if g.compiler != "" {
		var race []string
		race, arguments = g.raceFlags(arguments)
		tags, flags = append(tags, "race"), append(flags, race...)
	}
	flags = append(flags, "-tags", strings.Join(tags, ","))
	cmd := g.goCommand(ctx, append(flags, arguments...)...)
	cmd.Env = append(cmd.Env, "GOOS=wasip1", "GOARCH=wasm", "CGO_ENABLED=0")
	return cmd, nil
}

// cutFlag removes all occurrences of a flag from go build arguments, and returns their values and the remaining
// arguments. The go command would honor only the last occurrence.
func cutFlag(flag string, arguments []string) (values, others []string) {
	for i := 0; i < len(arguments); i++ {
		name, value, given := strings.Cut(strings.TrimLeft(arguments[i], "-"), "=")
		if !strings.HasPrefix(arguments[i], "-") || name != flag {
			others = append(others, arguments[i])
			continue
		}
		if !given && i+1 < len(arguments) {
			i++
			value = arguments[i]
		}
		values = append(values, value)
	}
	return values, others
}

// findBuildEnv runs the go command in PATH to locate the toolchain that builds the module in dir. An empty dir means
// the current directory.
func findBuildEnv(ctx context.Context, dir string) (*buildEnv, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	if info, err := os.Stat(dir); err != nil || !info.IsDir() {
		return nil, fmt.Errorf("compile: -C: %s is not a directory", dir)
	}
	cmd := exec.CommandContext(ctx, "go", "env", "-json", "GOROOT", "GOVERSION", "GOMOD", "GOWORK", "GOMODCACHE", "GOFLAGS")
	cmd.Dir = dir
	var env struct{ GOROOT, GOVERSION, GOMOD, GOWORK, GOMODCACHE, GOFLAGS string }
	if err := decodeCommandJSON(cmd, &env); errors.Is(err, exec.ErrNotFound) {
		return nil, fmt.Errorf("%w; is Go installed and in PATH?", err)
	} else if err != nil {
		return nil, err
	}
	if env.GOWORK == "off" {
		env.GOWORK = ""
	}
	version, _, _ := strings.Cut(env.GOVERSION, " ") // drop the list of experiments
	return &buildEnv{Root: env.GOROOT, Version: version, Mod: env.GOMOD, work: env.GOWORK, dir: dir, modCache: env.GOMODCACHE, goFlags: env.GOFLAGS}, nil
}

// commandOutput runs a go command and returns its standard output. An error includes the command's standard error.
func commandOutput(cmd *exec.Cmd) ([]byte, error) {
	var goOutput strings.Builder
	cmd.Stderr = &goOutput
	out, err := cmd.Output()
	if err != nil {
		return out, cmp.Or(environmentError(goOutput.String()), fmt.Errorf("compile: go %s: %w\n%s", cmd.Args[1], err, strings.TrimSpace(goOutput.String())))
	}
	return out, nil
}

// decodeCommandJSON runs a go command and decodes its JSON output.
func decodeCommandJSON(cmd *exec.Cmd, into any) error {
	out, err := commandOutput(cmd)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(out, into); err != nil {
		return fmt.Errorf("compile: go %s: %w", cmd.Args[1], err)
	}
	return nil
}
