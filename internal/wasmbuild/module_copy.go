//go:build !js && !wasip1

package wasmbuild

import (
	"cmp"
	"context"
	"embed"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
)

// modules embeds the source files that the patches in module_patches.go add to third-party modules.
//
//go:embed modules
var modules embed.FS

// addedPackage is the name of the only new directory that the simulator's patch for a third-party module may create.
// All other files of a patch must go into directories that the module already has.
const addedPackage = "world"

// errPatchMismatch means that a patch does not apply to this version of its module.
var errPatchMismatch = errors.New("the simulator's patch does not apply to this version of the module")

// patchesFor returns the candidate patches for a module, of which the first that applies is used. If the module has
// packages to build from their Linux files, or files that the user adds, the last candidate is a fallback that makes
// only those changes.
func (g *buildEnv) patchesFor(path string, ported map[string][]string) (all []modulePatch) {
	for i := range modulePatches {
		if modulePatches[i].path == path {
			all = append(all, modulePatches[i])
		}
	}
	if len(ported[path]) > 0 || len(g.userFiles[path]) > 0 {
		all = append(all, modulePatch{path: path})
	}
	for i := range all {
		all[i].ported = slices.Compact(slices.Sorted(slices.Values(slices.Concat(all[i].ported, ported[path]))))
		all[i].userFiles = g.userFiles[path]
	}
	return all
}

// copyModules creates in cache the patched copies of modules that the program needs. It returns the versions that
// go.mod must require.
func (g *buildEnv) copyModules(ctx context.Context, cache string, ported map[string][]string) (required map[string]string, err error) {
	g.copies, required = map[string]string{}, map[string]string{}
	if m := g.usedModules[sqlite3Path]; m != nil && !m.Main {
		dir, err := g.createSQLiteBundle(ctx, cache)
		if err != nil {
			return nil, err
		}
		g.copies[dir], required[bundlePath] = bundlePath, "v0.0.0"
		g.usedModules[sysPath] = cmp.Or(g.usedModules[sysPath], &listedModule{Path: sysPath})
	}
	for _, path := range slices.Sorted(maps.Keys(g.usedModules)) {
		m := g.usedModules[path]
		if m.Main || path == bundlePath {
			continue
		}
		for _, h := range g.patchesFor(path, ported) {
			from, err := g.choosePinnedVersion(ctx, &h, m)
			if err != nil {
				return nil, err
			}
			dir, err := h.createCopy(cache, g, from)
			if errors.Is(err, errPatchMismatch) {
				continue
			}
			if err != nil {
				return nil, fmt.Errorf("compile: patching %s for WebAssembly: %w", path, err)
			}
			if g.copies[dir] = path; from.mod != nil && path == sysPath { // the build cache keys a package by its module's version
				required[path] = from.Version
			}
			break
		}
	}
	return required, nil
}

// patchedFiles returns the files that the patch adds to or replaces in the module in the directory from.
func (h *modulePatch) patchedFiles(from string) (added map[string][]byte, err error) {
	if _, err := os.Stat(filepath.Join(from, h.requiredPath)); err != nil {
		return nil, errPatchMismatch
	}
	added = map[string][]byte{}
	for name, file := range h.files {
		if _, err := os.Stat(filepath.Join(from, filepath.Dir(name))); err != nil && filepath.Dir(name) != addedPackage {
			return nil, errPatchMismatch
		}
		text, err := modules.ReadFile(file)
		if err != nil {
			return nil, err
		}
		if h.path == sqlite3Path {
			text = redirectImportsToBundle(text)
		}
		added[name] = withLanguageVersion(text, patchFilesGoVersion)
	}
	if err := applyModuleEdits(added, from, h.edits); err != nil {
		return nil, fmt.Errorf("%w: %w", errPatchMismatch, err)
	}
	for i := range h.optionalParts {
		part, err := h.optionalParts[i].patchedFiles(from)
		if err != nil && !errors.Is(err, errPatchMismatch) {
			return nil, err
		}
		maps.Copy(added, part)
	}
	if len(added)+len(h.ported)+len(h.userFiles) == 0 {
		return nil, errPatchMismatch
	}
	return added, nil
}

// applyModuleEdits applies changes to the module in dir, and stores the changed files by their relative paths.
func applyModuleEdits(files map[string][]byte, dir string, changes []fileEdit) (err error) {
	for _, c := range changes {
		if files[c.file] == nil {
			if files[c.file], err = os.ReadFile(filepath.Join(dir, filepath.FromSlash(c.file))); err != nil {
				return err
			}
		}
		if files[c.file], err = c.apply(files[c.file]); err != nil {
			return err
		}
	}
	return nil
}

// createCopy creates the patched copy of a module in dir, unless it exists.
func (h *modulePatch) createCopy(dir string, g *buildEnv, m *moduleCopySource) (string, error) {
	added, err := h.patchedFiles(m.Dir)
	if err != nil {
		return "", err
	}
	mod := m.mod
	if mod == nil {
		mod = g.goModForCopy(m.listedModule)
	}
	if h.path == sqlite3Path {
		mod = append(mod, "\nrequire "+bundlePath+" v0.0.0\n"...)
		added["world_version.go"] = sqlite3VersionFile(m.required)
	}
	hash := fnv.New64a()
	if _, cached := relativePathInside(g.modCache, m.Dir); !cached {
		writeFileMetadataListing(hash, m.Dir) // a local module may have been edited
	}
	for _, files := range []map[string][]byte{added, h.userFiles} {
		for _, name := range slices.Sorted(maps.Keys(files)) {
			fmt.Fprint(hash, name, string(files[name]))
		}
	}
	if h.stubbedPackage != "" {
		fmt.Fprint(hash, g.stdOverlay)
	}
	fmt.Fprint(hash, m.Dir, string(mod), h.ported, h.noAssembly, portVersion)
	name := fmt.Sprintf("%s-%s-%x", flattenPath(h.path), m.Version, hash.Sum64()) // go work edit rejects directories with an @
	return createDirIfMissing(filepath.Join(dir, name), func(to string) error {
		others, err := g.nestedModuleDirs(m.listedModule)
		if err != nil {
			return err
		}
		if err := h.writePatchedModule(to, g, m.Dir, added, others...); err != nil {
			return err
		}
		if m.mod != nil {
			if err := rewriteGoFiles(to, func(text []byte) []byte { return withLanguageVersion(text, m.GoVersion) }); err != nil {
				return err
			}
		}
		return os.WriteFile(filepath.Join(to, "go.mod"), mod, 0o644)
	})
}

var moduleLine = regexp.MustCompile(`(?m)^module[ \t]+[^\s(]+`)

// goModForCopy returns the go.mod file for the patched copy of a module. A vendored module, or an old module that has
// no go.mod, gets a minimal one.
func (g *buildEnv) goModForCopy(m *listedModule) []byte {
	text, err := os.ReadFile(m.GoMod)
	if _, vendored := relativePathInside(g.vendor, m.Dir); vendored || err != nil {
		return minimalGoMod(m.Path, m.GoVersion)
	}
	return moduleLine.ReplaceAllLiteral(text, []byte("module "+m.Path))
}

// writePatchedModule writes the patched module to a new directory, omitting the subdirectories in without.
func (h *modulePatch) writePatchedModule(to string, g *buildEnv, from string, added map[string][]byte, without ...string) error {
	if err := copyDir(to, from, without); err != nil {
		return err
	}
	if h.noAssembly {
		if err := removeAssembly(to); err != nil {
			return err
		}
	}
	if h.stubbedPackage != "" {
		own := map[string][]byte{}
		for name, text := range added {
			own[filepath.Join(from, name)] = text
		}
		names, _, err := generateLinuxStubs(filepath.Join(from, h.stubbedPackage), own, g.syscalls)
		if err != nil {
			return err
		}
		added[h.stubbedPackage+"/world_wasip1.go"] = withLanguageVersion(names, patchFilesGoVersion)
	}
	maps.Copy(added, h.userFiles)
	for name, text := range added {
		name = filepath.Join(to, filepath.FromSlash(name))
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, text, 0o644)); err != nil {
			return err
		}
	}
	for _, name := range h.ported {
		if err := rewriteToLinuxFiles(filepath.Join(to, name)); err != nil && !errors.Is(err, fs.ErrNotExist) { // not every version has the package
			return err
		}
	}
	return useLinuxFilesWhereWasmHasNone(to)
}

// createDirIfMissing creates a content-addressed directory by calling fill, unless it exists.
func createDirIfMissing(dir string, fill func(dir string) error) (string, error) {
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	made, err := os.MkdirTemp(filepath.Dir(dir), "new-")
	if err != nil {
		return "", err
	}
	defer func() { _ = os.RemoveAll(made) }()
	whole := filepath.Join(made, "module")
	if err := fill(whole); err != nil {
		return "", err
	}
	if err := os.Rename(whole, dir); err != nil && !errors.Is(err, fs.ErrExist) { // a concurrent build created it first
		return "", err
	}
	return dir, nil
}

// unusedFile matches the names of test files and of Go files for other platforms, which no build for the simulator
// uses. They make up most of a module that was translated from C.
var unusedFile = regexp.MustCompile(`_(test|(aix|darwin|dragonfly|freebsd|illumos|netbsd|openbsd|plan9|solaris|windows|zos)(_amd64)?|` +
	`386|arm|arm64|loong64|mips|mipsle|mips64|mips64le|ppc64|ppc64le|riscv64|s390x)\.go$`)

// copyDir copies a module, omitting unused files and the directories in without. Symbolic links to files become
// regular files.
func copyDir(to, from string, without []string) error {
	files := os.DirFS(from)
	return fs.WalkDir(files, ".", func(name string, e fs.DirEntry, err error) error {
		target := filepath.Join(to, filepath.FromSlash(name))
		switch {
		case err != nil:
			return err
		case e.IsDir() && (e.Name() == ".git" || slices.Contains(without, name)):
			return fs.SkipDir
		case e.IsDir():
			return os.MkdirAll(target, 0o755)
		case unusedFile.MatchString(name):
			return nil
		}
		if info, err := fs.Stat(files, name); err != nil || !info.Mode().IsRegular() {
			return nil //nolint:nilerr // the go command ignores broken links and special files too
		}
		text, err := fs.ReadFile(files, name)
		if err != nil {
			return err
		}
		return os.WriteFile(target, text, 0o644)
	})
}

// writeFileMetadataListing writes the name, size and modification time of each file in dir to w.
func writeFileMetadataListing(w io.Writer, dir string) {
	_ = filepath.WalkDir(dir, func(name string, e fs.DirEntry, err error) error {
		if err != nil {
			return nil //nolint:nilerr // copying the module fails at the same file, and reports the error
		}
		if info, err := e.Info(); err == nil && !e.IsDir() {
			_, _ = fmt.Fprintln(w, name, info.Size(), info.ModTime().UnixNano()) // a hash never fails
		}
		return nil
	})
}
