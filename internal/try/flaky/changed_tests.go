package flaky

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim/program/gotest"
)

// changeSet describes the changes since a commit. All its paths are absolute and have their symbolic links resolved.
type changeSet struct {
	commit   string
	files    []string // modified, added, deleted and untracked
	packages map[string]*listedPackage
}

// listedPackage is a package as printed by go list -json.
type listedPackage struct {
	ImportPath, Dir     string
	Standard            bool
	Deps, EmbedPatterns []string
}

// commandOutput runs a program in dir and returns its output. An error is the first line of its standard error.
func commandOutput(ctx context.Context, dir, name string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir = dir
	out, err := cmd.Output()
	if failed := (*exec.ExitError)(nil); errors.As(err, &failed) && len(failed.Stderr) > 0 {
		first, _, _ := strings.Cut(string(failed.Stderr), "\n")
		err = errors.New(first)
	}
	return string(out), err
}

// changesSince lists the changes since a commit, including uncommitted ones. listArgs select the packages for go list.
func changesSince(ctx context.Context, commit string, listArgs []string) (*changeSet, error) {
	if strings.HasPrefix(commit, "-") {
		return nil, fmt.Errorf("%q is not a commit", commit)
	}
	top, err := commandOutput(ctx, "", "git", "rev-parse", "--show-toplevel")
	if err != nil {
		return nil, err
	}
	top = realPath(strings.TrimSpace(top))
	tracked, diffErr := commandOutput(ctx, top, "git", "diff", "--name-only", "--no-renames", "-z", commit, "--")
	untracked, filesErr := commandOutput(ctx, top, "git", "ls-files", "--others", "--exclude-standard", "-z")
	listed, listErr := commandOutput(ctx, "", "go", append([]string{"list", "-e", "-deps", "-test", "-json=ImportPath,Dir,Standard,Deps,EmbedPatterns"}, listArgs...)...)
	if err := cmp.Or(diffErr, filesErr, listErr); err != nil {
		return nil, err
	}
	c := &changeSet{commit: commit, packages: map[string]*listedPackage{}}
	for name := range strings.FieldsFuncSeq(tracked+untracked, func(r rune) bool { return r == 0 }) {
		c.files = append(c.files, filepath.Join(top, filepath.FromSlash(name)))
	}
	for decoder := json.NewDecoder(strings.NewReader(listed)); decoder.More(); {
		p := &listedPackage{}
		if err := decoder.Decode(p); err != nil {
			return nil, fmt.Errorf("go list: %w", err)
		}
		c.packages[p.ImportPath] = p
	}
	return c, nil
}

// realPath resolves the symbolic links in a path, if it exists.
func realPath(name string) string {
	if resolved, err := filepath.EvalSymlinks(name); err == nil {
		return resolved
	}
	return name
}

// isWithin reports whether name is dir or lies below it.
func isWithin(name, dir string) bool {
	return name == dir || strings.HasPrefix(name, dir+string(filepath.Separator))
}

// affectedTests returns the tests of p that have changed. all is set if anything else that they depend on has.
func (c *changeSet) affectedTests(ctx context.Context, p *gotest.Package) (names []string, all bool) {
	dir := realPath(p.Dir)
	if c.changesImports(p) || c.changesLinkTargets(dir, map[string]bool{}) {
		return nil, true
	}
	for _, file := range c.files {
		switch parent, base := filepath.Dir(file), filepath.Base(file); {
		case parent == dir && slices.Contains(p.Files, base):
			changed := c.changedTestFuncs(ctx, file)
			if changed == nil {
				return nil, true
			}
			names = append(names, changed...)
		case belongsToPackage(file, dir), (base == "go.mod" || base == "go.sum" || base == "go.work") && isWithin(dir, parent):
			return nil, true
		}
	}
	return withoutDuplicates(names), false
}

// belongsToPackage reports whether a file is in dir or below, and not in the directory of another package.
func belongsToPackage(file, dir string) bool {
	if isWithin(file, filepath.Join(dir, "testdata")) || isWithin(dir, file) { // the latter is a Git submodule
		return true
	}
	if !isWithin(file, dir) {
		return false
	}
	for parent := filepath.Dir(file); parent != dir; parent = filepath.Dir(parent) {
		entries, _ := os.ReadDir(parent) // a deleted directory has none
		if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return filepath.Ext(e.Name()) == ".go" }) {
			return false
		}
	}
	return true
}

var sourceFileName = regexp.MustCompile(`\.(go|s|c|cc|cpp|h|mod)$`)

// changesImports reports whether a package that the tests of p import, directly or not, has changed.
func (c *changeSet) changesImports(p *gotest.Package) bool {
	binary := c.packages[p.ImportPath+".test"]
	return binary == nil || slices.ContainsFunc(binary.Deps, func(name string) bool {
		dep := c.packages[name]
		if dep == nil || dep.Dir == "" { // it was deleted
			return true
		}
		if dep.Standard {
			return false
		}
		dir := realPath(dep.Dir)
		return c.changesLinkedSources(dir) || slices.ContainsFunc(c.files, func(file string) bool {
			isSource := filepath.Dir(file) == dir && sourceFileName.MatchString(file)
			return !strings.HasSuffix(file, "_test.go") && (isSource || len(dep.EmbedPatterns) > 0 && isWithin(file, dir) || isWithin(dir, file))
		})
	})
}

// changesLinkedSources reports whether a symbolic link directly in dir leads to a changed file.
func (c *changeSet) changesLinkedSources(dir string) bool {
	entries, _ := os.ReadDir(dir) // the build reports an unreadable directory
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		return e.Type()&fs.ModeSymlink != 0 && slices.Contains(c.files, realPath(filepath.Join(dir, e.Name())))
	})
}

// changesLinkTargets reports whether a symbolic link in dir or below is broken, or leads to a changed file.
func (c *changeSet) changesLinkTargets(dir string, visited map[string]bool) (changed bool) {
	visited[dir] = true
	_ = filepath.WalkDir(dir, func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.Type()&fs.ModeSymlink == 0 || changed || !belongsToPackage(name, dir) {
			return nil // tests cannot use an unreadable directory either
		}
		target, err := filepath.EvalSymlinks(name)
		changed = err != nil || slices.ContainsFunc(c.files, func(file string) bool { return isWithin(file, target) }) ||
			!visited[target] && c.changesLinkTargets(target, visited)
		return nil
	})
	return changed
}

var hunkHeader = regexp.MustCompile(`(?m)^@@ -\S+ \+(\d+)(?:,(\d+))? @@`)

// changedTestFuncs returns the tests of a file that have changed. It returns nil if anything else in it may have.
func (c *changeSet) changedTestFuncs(ctx context.Context, file string) (names []string) {
	diff, diffErr := commandOutput(ctx, filepath.Dir(file), "git", "diff", "--unified=0", "--no-color", "--no-ext-diff", c.commit, "--", ":(literal)"+filepath.Base(file))
	set := token.NewFileSet()
	source, err := parser.ParseFile(set, file, nil, parser.SkipObjectResolution)
	if diffErr != nil || err != nil {
		return nil
	}
	for _, hunk := range hunkHeader.FindAllStringSubmatch(diff, -1) {
		first, _ := strconv.Atoi(hunk[1]) // both consist of digits
		count, _ := strconv.Atoi(cmp.Or(hunk[2], "1"))
		last := first + count - 1
		if count == 0 { // lines were deleted after the first
			last = first + 1
		}
		i := slices.IndexFunc(source.Decls, func(d ast.Decl) bool {
			f, ok := d.(*ast.FuncDecl)
			return ok && isTestFunc(f) && set.Position(f.Pos()).Line <= first && last <= set.Position(f.End()).Line
		})
		if i < 0 {
			return nil
		}
		names = append(names, source.Decls[i].(*ast.FuncDecl).Name.Name)
	}
	return names
}
