package flaky

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim/program/gotest"
)

// changeSet describes the changes since a commit. All its paths are absolute and have their symbolic links resolved.
type changeSet struct {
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
	top, err := commandOutput(ctx, "", "git", "rev-parse", "--show-toplevel")
	if err != nil {
		return nil, err
	}
	top = realPath(strings.TrimSpace(top))
	tracked, diffErr := commandOutput(ctx, top, "git", "diff", "--name-only", "--no-renames", "-z", "--end-of-options", commit, "--")
	untracked, filesErr := commandOutput(ctx, top, "git", "ls-files", "--others", "--exclude-standard", "-z")
	listed, listErr := commandOutput(ctx, "", "go", append([]string{"list", "-e", "-deps", "-test", "-json=ImportPath,Dir,Standard,Deps,EmbedPatterns"}, listArgs...)...)
	index, indexErr := commandOutput(ctx, top, "git", "ls-files", "--stage", "-z")
	if err := cmp.Or(diffErr, filesErr, listErr, indexErr); err != nil {
		return nil, err
	}
	c := &changeSet{packages: map[string]*listedPackage{}}
	for name := range strings.FieldsFuncSeq(tracked+untracked, func(r rune) bool { return r == 0 }) {
		c.files = append(c.files, filepath.Join(top, filepath.FromSlash(name)))
	}
	for entry := range strings.SplitSeq(index, "\x00") {
		if _, name, _ := strings.Cut(entry, "\t"); strings.HasPrefix(entry, "120000") { // a symbolic link changes with its target
			link := filepath.Join(top, filepath.FromSlash(name))
			if target, err := filepath.EvalSymlinks(link); err != nil || slices.ContainsFunc(c.files, func(file string) bool { return isWithin(file, target) }) {
				c.files = append(c.files, link)
			}
		}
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
	resolved, _ := filepath.EvalSymlinks(name)
	return cmp.Or(resolved, name)
}

// isWithin reports whether name is dir or lies below it.
func isWithin(name, dir string) bool {
	return name == dir || strings.HasPrefix(name, dir+string(filepath.Separator))
}

// affects reports whether the changes can affect the tests of p. A change of one test can break any other.
func (c *changeSet) affects(p *gotest.Package) bool {
	dir := realPath(p.Dir)
	return c.changesImports(p) || slices.ContainsFunc(c.files, func(file string) bool {
		inSubpackage := filepath.Dir(file) != dir && filepath.Ext(file) == ".go"
		return isWithin(file, dir) && !inSubpackage || mayRead(p, file)
	})
}

// mayRead reports whether the tests of p may read a file. Any file can be a fixture, but Go source and Markdown outside
// of testdata count only if a test file has a string that ends with their extension.
func mayRead(p *gotest.Package, file string) bool {
	ext := filepath.Ext(file)
	return ext != ".go" && ext != ".md" || strings.Contains(filepath.ToSlash(file), "/testdata/") || slices.ContainsFunc(p.Files, func(name string) bool {
		text, _ := os.ReadFile(filepath.Join(p.Dir, name)) // the build reports an unreadable file
		return strings.Contains(string(text), ext+`"`)
	})
}

// changesImports reports whether a package that the tests of p import, directly or not, has changed.
func (c *changeSet) changesImports(p *gotest.Package) bool {
	binary := c.packages[p.ImportPath+".test"]
	return binary == nil || slices.ContainsFunc(binary.Deps, func(name string) bool {
		dep := c.packages[name]
		if dep == nil || dep.Dir == "" { // it was deleted
			return true
		}
		dir := realPath(dep.Dir)
		return !dep.Standard && slices.ContainsFunc(c.files, func(file string) bool {
			isSource := filepath.Dir(file) == dir && filepath.Ext(file) == ".go"
			return !strings.HasSuffix(file, "_test.go") && (isSource || len(dep.EmbedPatterns) > 0 && isWithin(file, dir))
		})
	})
}
