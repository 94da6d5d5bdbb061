package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// deprecationNotice is the paragraph that go doc, pkg.go.dev, gopls and staticcheck recognize.
	deprecationNotice = regexp.MustCompile(`(^|\n\n)Deprecated: \S`)
	soundsDeprecated  = regexp.MustCompile(`(?i)\bis (the|a|an) (former|old|earlier) name\b|\bdeprecated:|\bis deprecated\b|\b(kept|exists|remains) (only )?for compatibility\b`)
)

// TestDeprecatedNamesAreMarked checks all public packages of the module.
func TestDeprecatedNamesAreMarked(t *testing.T) {
	files := 0
	err := filepath.WalkDir("../../..", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains([]string{"internal", "testdata", "node_modules", ".git"}, entry.Name()):
			return filepath.SkipDir
		case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		files++
		for _, name := range unmarkedNames(t, path, nil) {
			t.Errorf(`%s: the doc comment of %s needs a paragraph that begins with "Deprecated: "`, path, name)
		}
		return nil
	})
	if err != nil || files < 100 {
		t.Fatalf("checked %d files, with the error %v", files, err)
	}
}

// TestPackageCommentsListDeprecatedNames checks the simulator's main packages, because the index that go doc prints
// after the package comment does not mark any name.
func TestPackageCommentsListDeprecatedNames(t *testing.T) {
	declared := regexp.MustCompile(`(?m)^(?:type |func (?:\(.*?\) )?)([A-Z]\w*)`)
	for _, doc := range []string{"netsim/doc.go", "netsim/lab/doc.go", "netsim/netsimtest/netsimtest.go"} {
		doc = filepath.Join("../../..", doc)
		comment, err := os.ReadFile(doc)
		source, otherErr := os.ReadFile(filepath.Join(filepath.Dir(doc), "deprecated.go"))
		if err != nil || otherErr != nil {
			t.Fatal(err, otherErr)
		}
		_, list, _ := strings.Cut(string(comment), "# Deprecated names")
		list, _, _ = strings.Cut(list, "\npackage ")
		for _, match := range declared.FindAllStringSubmatch(string(source), -1) {
			if !regexp.MustCompile(`\b` + match[1] + `\b`).MatchString(list) {
				t.Errorf("%s does not list %s as deprecated", doc, match[1])
			}
		}
	}
}

func TestUnmarkedNames(t *testing.T) {
	const source = `package p

// A is the former name of X.
// Deprecated: this is not a paragraph.
func A() {}

// B is the former name of X.
//
// Deprecated: use X.
func B() {}

// Deprecated: an editor does not show the comment of a group for a name with its own comment.
const (
	// C is the former name of X.
	C = 1
	D = 2
)

type E struct {
	F int // is the former name of X
}
`
	for file, want := range map[string][]string{"p.go": {"A", "C", "D", "F"}, "deprecated.go": {"A", "C", "D", "E", "F"}} {
		if got := unmarkedNames(t, file, source); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", file, got, want)
		}
	}
}

// unmarkedNames returns the exported names of a file that are deprecated but lack a notice of their own. A name is
// deprecated if it is declared in deprecated.go, or if its comment says so.
func unmarkedNames(t *testing.T, path string, source any) (unmarked []string) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), path, source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	inDeprecatedFile := filepath.Base(path) == "deprecated.go"
	check := func(names []*ast.Ident, isDeprecated bool, doc, other *ast.CommentGroup) {
		isDeprecated = isDeprecated || soundsDeprecated.MatchString(doc.Text()+other.Text())
		for _, name := range names {
			if name.IsExported() && isDeprecated && !deprecationNotice.MatchString(doc.Text()) {
				unmarked = append(unmarked, name.Name)
			}
		}
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			check([]*ast.Ident{n.Name}, inDeprecatedFile, n.Doc, nil)
			return false
		case *ast.Field:
			check(n.Names, false, n.Doc, n.Comment)
		case *ast.GenDecl:
			for _, spec := range n.Specs {
				var names []*ast.Ident
				var doc *ast.CommentGroup
				switch spec := spec.(type) {
				case *ast.TypeSpec:
					names, doc = []*ast.Ident{spec.Name}, spec.Doc
				case *ast.ValueSpec:
					names, doc = spec.Names, spec.Doc
				}
				if !n.Lparen.IsValid() {
					doc = n.Doc
				}
				check(names, inDeprecatedFile, doc, n.Doc)
			}
		}
		return true
	})
	return unmarked
}
