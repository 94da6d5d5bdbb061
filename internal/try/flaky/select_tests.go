package flaky

import (
	"go/ast"
	"go/doc"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/gotest"
)

// declaredTests returns the tests, fuzz tests and examples that go test runs for a package. It reads the source, so the
// list is complete even if the test binary crashes or cannot be built for the simulator.
func declaredTests(p *gotest.Package) (names []string, err error) {
	for _, name := range p.Files {
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, name), nil, parser.ParseComments)
		if err != nil {
			return nil, err
		}
		for _, d := range file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && isTestFunc(f) {
				names = append(names, f.Name.Name)
			}
		}
		for _, e := range doc.Examples(file) {
			if e.Output != "" || e.EmptyOutput {
				names = append(names, "Example"+e.Name)
			}
		}
	}
	return withoutDuplicates(names), nil
}

var testFuncName = regexp.MustCompile(`^(Test|Fuzz)($|\P{Ll})`)

// isTestFunc reports whether f is a test or a fuzz test. TestMain is one only if it takes a *testing.T.
func isTestFunc(f *ast.FuncDecl) bool {
	return f.Recv == nil && testFuncName.MatchString(f.Name.Name) && !strings.HasSuffix(types.ExprString(f.Type), "M)")
}

func withoutDuplicates[T comparable](names []T) (unique []T) {
	for _, name := range names {
		if !slices.Contains(unique, name) {
			unique = append(unique, name)
		}
	}
	return unique
}

// selection restricts the tests of a package, in addition to -run and -skip. A nil selection includes all tests. The
// values are saved failing runs.
type selection map[string][]gotest.Run

// selectTests applies -kept, -since and -from to a package.
func (c *command) selectTests(p *gotest.Package) (selection, error) {
	switch {
	case c.kept:
		saved, err := readSavedRuns(p.Dir)
		runs := selection{}
		for _, s := range saved {
			runs[s.test] = append(runs[s.test], s.run)
		}
		return runs, err
	case c.changes != nil && !c.changes.affects(p, c.cache.read(p)):
		return selection{}, nil
	case c.redJob != nil:
		log, failed := c.redJob.of(p.ImportPath), selection{}
		for _, name := range log.failedTests() {
			failed[name] = nil
		}
		if len(failed) > 0 || !log.failed() {
			return failed, nil
		}
	}
	return nil, nil
}

// filter returns the named tests that the flags and the selection include.
func (c *command) filter(names []string, only selection) []string {
	names, _ = gotest.SelectTests(names, c.run, c.skip) // validate has checked the patterns
	return slices.DeleteFunc(names, func(name string) bool {
		_, selected := only[name]
		return only != nil && !selected
	})
}
