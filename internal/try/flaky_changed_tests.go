package try

import (
	"context"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim/program/gotest"
)

// changedLineRanges maps file paths to the line ranges that have changed since a commit.
type changedLineRanges map[string][][2]int

var (
	changedFile  = regexp.MustCompile(`^\+\+\+ (.+?)\t?$`)
	changedLines = regexp.MustCompile(`^@@ -\S+ \+(\d+)(?:,(\d+))? @@`)
)

// changedLinesSince returns the lines that have changed since commit, including uncommitted changes. It runs git diff
// in the current directory.
func changedLinesSince(ctx context.Context, commit string) (changedLineRanges, error) {
	if strings.HasPrefix(commit, "-") {
		return nil, fmt.Errorf("-since: %q is not a commit", commit)
	}
	top, err := exec.CommandContext(ctx, "git", "rev-parse", "--show-toplevel").Output()
	if err != nil {
		return nil, errors.New("-since: the current directory is not in a Git repository")
	}
	diff := exec.CommandContext(ctx, "git", "-c", "core.quotePath=false", "diff", "--unified=0", "--no-color", "--no-ext-diff", "--no-prefix", commit, "--", ":/")
	out, err := diff.Output()
	var failed *exec.ExitError
	if errors.As(err, &failed) {
		first, _, _ := strings.Cut(string(failed.Stderr), "\n")
		return nil, fmt.Errorf("-since: %s", first)
	}
	if err != nil {
		return nil, fmt.Errorf("-since: %w", err)
	}
	found, file := changedLineRanges{}, ""
	for line := range strings.Lines(string(out)) {
		line = strings.TrimRight(line, "\r\n")
		if m := changedFile.FindStringSubmatch(line); m != nil {
			file = filepath.Join(strings.TrimSpace(string(top)), filepath.FromSlash(m[1]))
		} else if m := changedLines.FindStringSubmatch(line); m != nil {
			from, _ := strconv.Atoi(m[1])
			count := 1
			if m[2] != "" {
				count, _ = strconv.Atoi(m[2])
			}
			found[file] = append(found[file], [2]int{from, from + max(count, 1) - 1})
		}
	}
	return found, nil
}

// changedTests returns the names of the tests in p that have changed. The result "all" is true if code outside those
// tests has changed, so that every test of the package may be affected.
func (c changedLineRanges) changedTests(p *gotest.Package) (names []string, all bool) {
	for file, lines := range c {
		if strings.HasPrefix(file, filepath.Join(p.Dir, "testdata")+string(filepath.Separator)) {
			return nil, true
		}
		if filepath.Dir(file) != p.Dir || filepath.Ext(file) != ".go" {
			continue
		}
		if !slices.Contains(p.Files, filepath.Base(file)) {
			return nil, true
		}
		set := token.NewFileSet()
		source, err := parser.ParseFile(set, file, nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, true // the build will report the error
		}
		for _, at := range lines {
			name := enclosingTestName(set, source, at)
			if name == "" {
				return nil, true
			}
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), false
}

// enclosingTestName returns the name of the test that contains the whole line range, or "".
func enclosingTestName(set *token.FileSet, source *ast.File, lines [2]int) string {
	for _, d := range source.Decls {
		f, is := d.(*ast.FuncDecl)
		if is && f.Recv == nil && strings.HasPrefix(f.Name.Name, "Test") && set.Position(f.Pos()).Line <= lines[0] && lines[1] <= set.Position(f.End()).Line {
			return f.Name.Name
		}
	}
	return ""
}
