//go:build !js && !wasip1

package wasmbuild

import (
	"context"
	"errors"
	"fmt"
	"go/ast"
	"go/types"
	"hash/fnv"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

// compilerEdit is the source edit that makes the Go compiler accept -race for WebAssembly.
var compilerEdit = fileEdit{
	file: "internal/platform/supported.go",
	edit: locateFunc("RaceDetectorSupported").insertAtStart(`if goos == "wasip1" { return true }`),
	why:  "the compiler accepts -race for WebAssembly",
}

var (
	// rewriteRulesFile matches the names of the Go compiler's source files that hold the SSA rewrite rules of one
	// architecture.
	rewriteRulesFile = regexp.MustCompile(`^rewrite(386|[A-Z]\w*)\.go$`)
	// ruleEntry matches the names of the entry functions of a file of SSA rewrite rules, which the rest of the compiler
	// calls.
	ruleEntry = regexp.MustCompile(`^rewrite(Value|Block)[A-Za-z0-9]+$`)
)

// removeNonWasmBackEnds removes the other architectures from the compiler, which saves a third of the time to build it.
func (g *buildEnv) removeNonWasmBackEnds(files map[string][]byte) error {
	const main = "cmd/compile/main.go"
	file, _, err := readGoFile(g.stdlibPath(main))
	if err != nil {
		return fmt.Errorf("compile: -race needs the source of the compiler of %s: %w", g.Version, err)
	}
	if err := g.applyStdlibEdits(files, fileEditsWithReason("the compiler has only one back end", main, backEndRemovalEdits(file)...)); err != nil {
		return err
	}
	ssa := g.stdlibPath("cmd/compile/internal/ssa")
	entries, err := os.ReadDir(ssa)
	if err != nil {
		return fmt.Errorf("compile: %w", err)
	}
	for _, e := range entries {
		if !rewriteRulesFile.MatchString(e.Name()) || e.Name() == "rewriteWasm.go" {
			continue
		}
		name := filepath.Join(ssa, e.Name())
		if files[name], err = stubRewriteRules(name); err != nil {
			return fmt.Errorf("compile: %w", err)
		}
	}
	return nil
}

// backEndRemovalEdits returns the edits that remove all back ends but wasm from the compiler's main file. It recognizes
// a back end as a package whose Init function is a value in a map literal. If a future Go version lists the back ends
// in another way, they are not removed.
func backEndRemovalEdits(file *ast.File) (edits []nodeEdit) {
	removed := map[string]bool{}
	for n := range ast.Preorder(file) {
		entry, ok := n.(*ast.KeyValueExpr)
		if !ok {
			continue
		}
		name, isBackEnd := strings.CutSuffix(types.ExprString(entry.Value), ".Init")
		if !isBackEnd || name == "wasm" {
			continue
		}
		edits = append(edits, nodeLocator{}.literalElement(types.ExprString(entry.Key)).replace("nil"))
		if !removed[name] {
			removed[name], edits = true, append(edits, locateImport("cmd/compile/internal/"+name).remove())
		}
	}
	return edits
}

// stubRewriteRules returns a replacement for the compiler's file of SSA rewrite rules for one architecture. The
// replacement has only the entry points, which panic.
func stubRewriteRules(name string) ([]byte, error) {
	file, text, err := readGoFile(name)
	if err != nil {
		return nil, err
	}
	stubs := fmt.Appendf(nil, "package %s\n", file.Name)
	for _, d := range file.Decls {
		if f, ok := d.(*ast.FuncDecl); ok && ruleEntry.MatchString(f.Name.Name) {
			header := text[f.Pos()-file.FileStart : f.Type.End()-file.FileStart]
			stubs = fmt.Appendf(stubs, "\n%s { panic(\"this compiler is for WebAssembly\") }\n", header)
		}
	}
	return stubs, nil
}

func readGoFile(name string) (*ast.File, []byte, error) {
	text, err := os.ReadFile(name)
	if err != nil {
		return nil, nil, err
	}
	file, err := parseGo(text)
	return file, text, err
}

// raceCompiler returns the path of the program to pass to -toolexec: the compiler of the installed Go, edited to accept
// -race for WebAssembly. The first call builds it, which takes a while.
func (g *buildEnv) raceCompiler(ctx context.Context, cache string) (string, error) {
	files := map[string][]byte{}
	if err := g.applyStdlibEdits(files, []fileEdit{compilerEdit}); err != nil {
		return "", err
	}
	var err error
	if files[g.stdlibPath("cmd/compile/world.go")], err = std.ReadFile("std/compiler.go.txt"); err != nil {
		return "", err
	}
	hash, replace := fnv.New64a(), map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		_, _ = hash.Write(files[name]) // a hash never fails
	}
	dir := filepath.Join(cache, fmt.Sprintf("compiler-%s-%s-%x", g.Version, runtime.GOARCH, hash.Sum64()))
	name := filepath.Join(dir, "compile.exe") // the same name on every OS
	if _, err := os.Stat(name); err == nil {
		return name, nil
	}
	if err := errors.Join(g.removeNonWasmBackEnds(files), os.MkdirAll(dir, 0o755)); err != nil {
		return "", err
	}
	for of, source := range files {
		replace[of] = filepath.Join(dir, filepath.Base(of))
		if err := writeAtomic(replace[of], source); err != nil {
			return "", err
		}
	}
	overlay, err := writeOverlay(dir, "overlay", replace)
	if err != nil {
		return "", err
	}
	if info, err := os.Stderr.Stat(); err == nil && info.Mode()&os.ModeCharDevice != 0 { // gotestsum would count an error
		fmt.Fprintf(os.Stderr, "compile: first use of -race: building a compiler from the source of %s, which takes about 30 s\n", g.Version)
	}
	fresh := fmt.Sprintf("%s-%x", name, rand.Uint64()) // unique, since builds may run concurrently
	// Omit debug information, but keep the flags with which the user's build cache has the standard library.
	noDWARF := "-gcflags=all=-dwarf=false"
	if !slices.Contains(splitGoFlags(g.goFlags), noDWARF) {
		noDWARF = "-gcflags=cmd=-dwarf=false"
	}
	cmd := exec.CommandContext(ctx, filepath.Join(g.Root, "bin", "go"), "build", noDWARF, "-overlay", overlay, "-o", fresh, "-pgo=off", "-ldflags=-s -w", "cmd/compile")
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "GOOS="+runtime.GOOS, "GOARCH="+runtime.GOARCH, "CGO_ENABLED=0", "GOFLAGS=", "GOGC=400", "GOWORK=off", "GOTOOLCHAIN=local", "GOROOT="+g.Root)
	if goOutput, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("compile: cannot build a compiler for -race from %s: %w\n%s", g.Root, err, goOutput)
	}
	return name, os.Rename(fresh, name)
}
