package flaky

import (
	"cmp"
	"context"
	"errors"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/gotest"
)

// changeSet describes the changes of a branch. All its paths are absolute and have their symbolic links resolved.
type changeSet struct {
	top   string   // the root of the repository
	files []string // modified, added, deleted and untracked
	graph packageGraph
	names map[string][]fileName // the results of fileNamesIn, by source file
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

// changesSince lists the changes since the branch has left the history of a commit, including uncommitted ones. If a
// shallow clone lacks that point, it lists all differences from the commit.
func changesSince(ctx context.Context, commit string, graph packageGraph) (*changeSet, error) {
	top, err := commandOutput(ctx, "", "git", "rev-parse", "--show-toplevel")
	if err != nil {
		return nil, err
	}
	top = realPath(strings.TrimSpace(top))
	if base, err := commandOutput(ctx, top, "git", "merge-base", "--end-of-options", commit, "HEAD"); err == nil {
		commit = strings.TrimSpace(base)
	}
	tracked, diffErr := commandOutput(ctx, top, "git", "diff", "--name-only", "--no-renames", "-z", "--end-of-options", commit, "--")
	untracked, filesErr := commandOutput(ctx, top, "git", "ls-files", "--others", "--exclude-standard", "-z")
	index, indexErr := commandOutput(ctx, top, "git", "ls-files", "--stage", "-z")
	if err := cmp.Or(diffErr, filesErr, indexErr); err != nil {
		return nil, err
	}
	c := &changeSet{top: top, graph: graph, names: map[string][]fileName{}}
	for name := range strings.FieldsFuncSeq(tracked+untracked, func(r rune) bool { return r == 0 }) {
		c.files = append(c.files, filepath.Join(top, filepath.FromSlash(name)))
	}
	for entry := range strings.SplitSeq(index, "\x00") {
		if _, name, _ := strings.Cut(entry, "\t"); strings.HasPrefix(entry, "120000") { // a symbolic link changes with its target
			link := filepath.Join(top, filepath.FromSlash(name))
			if target, err := filepath.EvalSymlinks(link); err != nil || c.changesWithin(target) {
				c.files = append(c.files, link)
			}
		}
	}
	return c, nil
}

// realPath resolves the symbolic links in the part of a path that exists.
func realPath(name string) string {
	if resolved, err := filepath.EvalSymlinks(name); err == nil {
		return resolved
	} else if dir := filepath.Dir(name); dir != name {
		return filepath.Join(realPath(dir), filepath.Base(name))
	}
	return name
}

// isWithin reports whether name is dir or lies below it.
func isWithin(name, dir string) bool {
	return name == dir || strings.HasPrefix(name, dir+string(filepath.Separator))
}

// elementsBelow returns the elements of a path that follow dir, or nil if it lies elsewhere.
func elementsBelow(name, dir string) []string {
	if below, ok := strings.CutPrefix(name, dir+string(filepath.Separator)); ok {
		return strings.Split(below, string(filepath.Separator))
	}
	return nil
}

func (c *changeSet) changesWithin(dir string) bool {
	return slices.ContainsFunc(c.files, func(file string) bool { return isWithin(file, dir) })
}

// includes reports whether a path has changed. Git lists a submodule as one file, which stands for all paths below it.
func (c *changeSet) includes(name string) bool {
	return slices.ContainsFunc(c.files, func(file string) bool { return isWithin(name, file) })
}

// affects reports whether the changes can affect the tests of p. A change of one test can break any other. earlier is
// the cache entry of p, or nil.
func (c *changeSet) affects(p *gotest.Package, earlier *cacheEntry) bool {
	dir, dependencies := realPath(p.Dir), c.graph.dependencies(p.ImportPath)
	if dependencies == nil || c.changesWithin(filepath.Join(dir, "testdata")) || earlier != nil && c.changesInputs(earlier.Inputs) {
		return true
	}
	return slices.ContainsFunc(dependencies, func(dep *listedPackage) bool {
		withTests := dep.ImportPath == p.ImportPath
		return dep.isEditable() && (c.changesBuild(dep, withTests) || c.changesNamedFile(dep, withTests, dir))
	})
}

// changesInputs reports whether a file that an earlier search has read, or a directory that it has listed, has changed.
func (c *changeSet) changesInputs(in gotest.Inputs) bool {
	return slices.ContainsFunc(in.Files, func(name string) bool { return c.includes(realPath(name)) }) ||
		slices.ContainsFunc(in.Listings, func(name string) bool {
			dir := realPath(name)
			return c.includes(dir) || slices.ContainsFunc(c.files, func(file string) bool { return filepath.Dir(file) == dir })
		})
}

// changesBuild reports whether a source file or an embedded file of a package has changed, or the list of its modules.
func (c *changeSet) changesBuild(p *listedPackage, withTests bool) bool {
	dir, patterns, goMod := realPath(p.Dir), p.EmbedPatterns, ""
	if withTests {
		patterns = slices.Concat(patterns, p.TestEmbedPatterns, p.XTestEmbedPatterns)
	}
	if p.Module != nil && p.Module.GoMod != "" {
		goMod = realPath(p.Module.GoMod)
	}
	return c.includes(dir) || slices.ContainsFunc(c.files, func(file string) bool {
		below := elementsBelow(file, dir)
		return file == goMod || filepath.Base(file) == "go.work" && isWithin(dir, filepath.Dir(file)) ||
			len(below) == 1 && isSource(file) && (withTests || !isTestFile(file)) ||
			below != nil && slices.ContainsFunc(patterns, func(pattern string) bool {
				return beginsWith(below, strings.Split(strings.TrimPrefix(pattern, "all:"), "/"))
			})
	})
}

// beginsWith reports whether the first elements of a path match patterns of path.Match.
func beginsWith(elements, patterns []string) bool {
	return len(patterns) <= len(elements) && slices.EqualFunc(elements[:len(patterns)], patterns, func(element, pattern string) bool {
		matches, _ := path.Match(pattern, element) // a malformed pattern can still be a name
		return matches || element == pattern
	})
}

// changesNamedFile reports whether a string in the source of a package may name a changed file, when the tests in
// testDir run. Only test files count as naming Go source.
func (c *changeSet) changesNamedFile(p *listedPackage, withTests bool, testDir string) bool {
	if p.Module != nil && p.Module.Dir == "" { // like other published code, a vendored module knows nothing of this one
		return false
	}
	sources := slices.DeleteFunc(p.sourceFiles(withTests), func(name string) bool { return filepath.Ext(name) != ".go" })
	for _, file := range c.files {
		changed := newChangedFile(file, c.top, testDir)
		for _, source := range sources {
			if changed.isCode && !isTestFile(source) {
				continue
			}
			if _, known := c.names[source]; !known {
				c.names[source] = fileNamesIn(source)
			}
			if slices.ContainsFunc(c.names[source], func(n fileName) bool { return n.mayName(changed, isTestFile(source)) }) {
				return true
			}
		}
	}
	return false
}
