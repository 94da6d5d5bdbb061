//go:build !js && !wasip1

package wasmbuild

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"go/build/constraint"
	"go/parser"
	"go/token"
	"go/version"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// The build uses pinned versions of some modules instead of those in go.mod. This must not affect the rest of the
// program: a module that requires a newer Go would raise the build's go line, which changes the semantics of loop
// variables and the GODEBUG defaults. So the go.mod of such a copy requires nothing new, and each of its files
// declares its own language version.

const (
	sysPath     = "golang.org/x/sys"
	sysVersion  = "v0.51.0"
	sqlite3Path = "github.com/mattn/go-sqlite3"

	// bundlePath is the path of the SQLite bundle: a generated module that exists only during a build, and contains
	// each of bundledModules as a directory.
	bundlePath = "netsim.invalid/bundled"

	// unenforcedGoVersion is the newest Go version that a go.mod can declare without forcing the modules that import it
	// to declare at least the same version.
	unenforcedGoVersion = "1.20"

	// patchFilesGoVersion is the Go language version of the source files that patches add to other modules (see
	// modules/).
	patchFilesGoVersion = "1.26"
)

// bundledModules lists SQLite without cgo and its dependencies, which replace github.com/mattn/go-sqlite3. These
// modules get new import paths, so the program keeps its own versions of them, and all programs share one compiled
// SQLite.
var bundledModules = []moduleVersion{
	{"modernc.org/sqlite", "v1.64.0"},
	{"modernc.org/libc", "v1.80.1"},
	{"modernc.org/memory", "v1.12.1"},
	{"modernc.org/mathutil", "v1.7.1"},
	{"github.com/dustin/go-humanize", "v1.1.0"},
	{"github.com/google/uuid", "v1.6.0"},
	{"github.com/mattn/go-isatty", "v0.0.24"},
	{"github.com/ncruces/go-strftime", "v1.1.0"},
	{"github.com/remyoudompheng/bigfft", "v0.0.0-20230129092748-24d4a6f8daec"},
}

// bundledEdits maps a module path to the edits that apply only to the copy of that module in the SQLite bundle (see
// bundlePath).
var bundledEdits = map[string][]fileEdit{
	"modernc.org/sqlite": fileEditsWithReason("the program can register its own driver named sqlite", "sqlite.go",
		locateFunc("init").callOf("sql.Register").argument(0).replace(`"`+bundlePath+`"`)),
}

// moduleCopySource is the version of a module from which a patched copy is made.
type moduleCopySource struct {
	*listedModule
	mod      []byte // go.mod of the copy if this is the pinned version, otherwise nil
	required string // the version that the program uses outside the simulator
}

var languageLine = regexp.MustCompile(`(?m)^(go|toolchain)[ \t]+(\S+).*$`)

// choosePinnedVersion chooses the version of a module to patch. m is the version that the program uses. If m is older
// than the version that the patch pins, the pinned version is chosen, unless m is a fork or the pinned version cannot
// be downloaded. In all other cases m is chosen.
func (g *buildEnv) choosePinnedVersion(ctx context.Context, h *modulePatch, m *listedModule) (*moduleCopySource, error) {
	if m.isReplacedByFork() {
		return &moduleCopySource{listedModule: m, required: m.Version}, nil
	}
	required := cmp.Or(m.Replace, m).Version
	if h.pinned == "" || isNewerVersion(required, h.pinned) {
		return &moduleCopySource{listedModule: m, required: required}, nil
	}
	pinned, err := g.downloadModule(ctx, moduleVersion{m.Path, h.pinned})
	if err != nil && m.Dir != "" {
		return &moduleCopySource{listedModule: m, required: required}, nil
	}
	mod := bytes.TrimSpace(languageLine.ReplaceAll(g.goModForCopy(m), nil)) // keep its requirements, which affect the versions of other modules
	mod = append(mod, "\n\ngo "+unenforcedGoVersion+"\n"...)
	return &moduleCopySource{listedModule: pinned, mod: mod, required: required}, err
}

// sqlite3VersionFile returns a source file that selects the version of go-sqlite3 that its substitute imitates.
func sqlite3VersionFile(required string) []byte {
	return fmt.Appendf(nil, "package sqlite3\n\nconst since1_14_56 = %t\n", isNewerVersion(required, "v1.14.55"))
}

// isNewerVersion reports whether version a is newer than b. A version that ends in +incompatible predates the module's
// go.mod and counts as older.
func isNewerVersion(a, b string) bool {
	numbers := func(v string) []int {
		n := make([]int, 3)
		_, _ = fmt.Sscanf(v, "v%d.%d.%d", &n[0], &n[1], &n[2]) // an empty version is the oldest
		return n
	}
	return !strings.HasSuffix(a, "+incompatible") && slices.Compare(numbers(a), numbers(b)) > 0
}

// downloadModule downloads a module to the module cache unless it is there. The module path must not contain uppercase
// letters.
func (g *buildEnv) downloadModule(ctx context.Context, v moduleVersion) (*listedModule, error) {
	m := &listedModule{Path: v.Path, Version: v.Version, Dir: filepath.Join(g.modCache, filepath.FromSlash(v.Path)+"@"+v.Version)}
	_, dirErr := os.Stat(m.Dir)
	_, partialErr := os.Stat(filepath.Join(g.modCache, "cache", "download", filepath.FromSlash(v.Path), "@v", v.Version+".partial"))
	if dirErr != nil || partialErr == nil {
		if err := g.unreachable[v]; err != nil {
			return nil, err
		}
		cmd := g.goCommand(ctx, "mod", "download", v.Path+"@"+v.Version)
		cmd.Dir, cmd.Env = os.TempDir(), append(cmd.Env, "GOWORK=off", "GOFLAGS=-mod=mod") // inside a module it would modify go.sum
		if _, err := commandOutput(cmd); err != nil {
			g.unreachable[v] = err
			return nil, err
		}
	}
	text, _ := os.ReadFile(filepath.Join(m.Dir, "go.mod")) // an old module has none
	if line := languageLine.FindSubmatch(text); line != nil {
		m.GoVersion = string(line[2])
	}
	return m, nil
}

// createSQLiteBundle generates the module that contains SQLite without cgo and its dependencies (see bundlePath) in the
// directory cache, unless it is already there.
func (g *buildEnv) createSQLiteBundle(ctx context.Context, cache string) (string, error) {
	parts := []any{bundledModules, bundledEdits, portVersion}
	for _, v := range bundledModules {
		for _, h := range g.patchesFor(v.Path, nil) {
			parts = append(parts, h.edits, h.ported, h.noAssembly)
			for _, name := range slices.Sorted(maps.Keys(h.files)) {
				text, _ := modules.ReadFile(h.files[name]) // modulePatch.patchedFiles reports a missing file
				parts = append(parts, name, string(text))
			}
		}
	}
	return createDirIfMissing(filepath.Join(cache, "bundled-"+hashForFileName(parts...)), func(dir string) error {
		for _, v := range bundledModules {
			m, err := g.downloadModule(ctx, v)
			if err != nil {
				return err
			}
			if err := g.writeToSQLiteBundle(filepath.Join(dir, filepath.FromSlash(v.Path)), m); err != nil {
				return fmt.Errorf("compile: copying module %s, which the simulator needs to replace %s: %w", v.Path, sqlite3Path, err)
			}
		}
		return os.WriteFile(filepath.Join(dir, "go.mod"), append(minimalGoMod(bundlePath, unenforcedGoVersion), "\nrequire "+sysPath+" "+sysVersion+"\n"...), 0o644)
	})
}

// writeToSQLiteBundle writes a patched copy of the module m to a directory of the SQLite bundle.
func (g *buildEnv) writeToSQLiteBundle(to string, m *listedModule) error {
	h, added := modulePatch{path: m.Path}, map[string][]byte{}
	for _, help := range g.patchesFor(m.Path, nil) {
		help.userFiles = nil // the user's files are for the program's own version
		if content, err := help.patchedFiles(m.Dir); err == nil {
			h, added = help, content
			break
		}
	}
	if err := applyModuleEdits(added, m.Dir, bundledEdits[m.Path]); err != nil {
		return err
	}
	if err := errors.Join(h.writePatchedModule(to, g, m.Dir, added, "testdata", "include"), os.RemoveAll(filepath.Join(to, "go.mod"))); err != nil {
		return err
	}
	return rewriteGoFiles(to, func(text []byte) []byte { return withLanguageVersion(redirectImportsToBundle(text), m.GoVersion) })
}

// redirectImportsToBundle rewrites a Go file's imports of bundled modules to point into the bundle.
func redirectImportsToBundle(text []byte) []byte {
	set := token.NewFileSet()
	file, err := parser.ParseFile(set, "", text, parser.ImportsOnly)
	if err != nil {
		return text
	}
	for _, i := range slices.Backward(file.Imports) {
		path := strings.Trim(i.Path.Value, "\"`") + "/"
		if slices.ContainsFunc(bundledModules, func(v moduleVersion) bool { return strings.HasPrefix(path, v.Path+"/") }) {
			at := set.Position(i.Path.Pos()).Offset + 1
			text = slices.Concat(text[:at], []byte(bundlePath+"/"), text[at:])
		}
	}
	return text
}

// withLanguageVersion adds a build constraint that sets a Go file's language version regardless of its go.mod. The
// minimum is 1.21.
func withLanguageVersion(text []byte, language string) []byte {
	tag := version.Lang("go" + language)
	if version.Compare(tag, "go1.21") < 0 {
		tag = "go1.21"
	}
	var all constraint.Expr = &constraint.TagExpr{Tag: tag}
	at := 0
	for line := range bytes.Lines(text) {
		words := string(bytes.TrimSpace(line))
		if strings.HasPrefix(words, "package ") {
			break
		}
		if more, err := constraint.Parse(words); err == nil && constraint.IsGoBuild(words) {
			both := &constraint.AndExpr{X: more, Y: &constraint.TagExpr{Tag: tag}}
			return slices.Concat(text[:at], []byte("//go:build "+both.String()+"\n"), text[at+len(line):])
		} else if err == nil { // a +build line would be ignored next to a go:build line
			all = &constraint.AndExpr{X: more, Y: all}
		}
		at += len(line)
	}
	return slices.Concat([]byte("//go:build "+all.String()+"\n\n"), text)
}

// rewriteGoFiles applies change to each Go file below dir.
func rewriteGoFiles(dir string, change func([]byte) []byte) error {
	return filepath.WalkDir(dir, func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || filepath.Ext(name) != ".go" {
			return err
		}
		text, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		return os.WriteFile(name, change(text), 0o644)
	})
}
