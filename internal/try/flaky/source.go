package flaky

import (
	"crypto/sha256"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/sequitur-kv/sequitur/internal/try/gotest"
)

// sourceTree reads the files of a package's module. It is safe for concurrent use.
type sourceTree struct {
	pkg    *gotest.Package
	mutex  sync.Mutex
	byName map[string]*sourceFile // by the argument of file
	byPath map[string]*sourceFile
	paths  func() []string // of all Go files, relative to the module
	digest func() string   // of those files and go.mod
}

// sourceFile is a parsed file of the module.
type sourceFile struct {
	path       string // relative to the module, with slashes
	text       string
	syntax     *ast.File
	positions  *token.File
	statements []statement // in source order
}

// statement is a statement that has no others inside, except in function literals, or else the header of one.
type statement struct {
	from, to int    // its lines
	code     string // on one line, without the bodies of function literals
	context  string // the condition that leads to it, or the preceding statement
	call     *ast.CallExpr
}

func newSourceTree(p *gotest.Package) *sourceTree {
	t := &sourceTree{pkg: p, byName: map[string]*sourceFile{}, byPath: map[string]*sourceFile{}}
	t.paths = sync.OnceValue(func() (all []string) {
		_ = fs.WalkDir(os.DirFS(p.Root), ".", func(name string, entry fs.DirEntry, err error) error { // unreadable files are not in the build
			if err == nil && entry.IsDir() && name != "." && (entry.Name()[0] == '.' || entry.Name() == "vendor" || entry.Name() == "node_modules") {
				return fs.SkipDir
			} else if strings.HasSuffix(name, ".go") {
				all = append(all, name)
			}
			return nil
		})
		return all
	})
	t.digest = sync.OnceValue(func() string {
		hash := sha256.New()
		for _, name := range append([]string{"go.mod"}, t.paths()...) {
			text, _ := os.ReadFile(filepath.Join(p.Root, filepath.FromSlash(name)))
			fmt.Fprintf(hash, "%s %d %s", name, len(text), text)
		}
		return fmt.Sprintf("%x", hash.Sum(nil))
	})
	return t
}

// file returns a file by its base name, or by a path that may be from another computer. It returns nil if the module has
// no such file.
func (t *sourceTree) file(name string) *sourceFile {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	if file, known := t.byName[name]; known {
		return file
	}
	found := t.resolve(strings.ReplaceAll(name, `\`, "/"))
	if _, known := t.byPath[found]; !known && found != "" {
		t.byPath[found] = parseSource(t.pkg.Root, found)
	}
	t.byName[name] = t.byPath[found]
	return t.byPath[found]
}

// resolve returns the path in the module of a named file, or "".
func (t *sourceTree) resolve(name string) string {
	if name == "testing.go" || strings.Contains(name, "@v") || strings.Contains(name, "/vendor/") {
		return ""
	}
	candidates := []string{path.Join(t.pkg.PathInModule(), name)}
	if path.IsAbs(name) {
		candidates = nil
	}
	for rest, more := name, true; more; _, rest, more = strings.Cut(rest, "/") {
		candidates = append(candidates, rest)
	}
	for _, candidate := range append(candidates, path.Join(t.pkg.PathInModule(), path.Base(name))) {
		if info, err := os.Stat(filepath.Join(t.pkg.Root, filepath.FromSlash(candidate))); filepath.IsLocal(candidate) && err == nil && info.Mode().IsRegular() {
			return candidate
		}
	}
	if i := slices.IndexFunc(t.paths(), func(other string) bool { return path.Base(other) == name && !strings.HasSuffix(name, "_test.go") }); i >= 0 {
		return t.paths()[i]
	}
	return ""
}

func parseSource(root, name string) *sourceFile {
	text, err := os.ReadFile(filepath.Join(root, filepath.FromSlash(name)))
	if err != nil {
		return nil
	}
	set := token.NewFileSet()
	syntax, err := parser.ParseFile(set, name, text, parser.SkipObjectResolution)
	if err != nil {
		return nil
	}
	f := &sourceFile{path: name, text: string(text), syntax: syntax, positions: set.File(syntax.Pos())}
	conditions := map[*ast.BlockStmt]string{}
	for n := range ast.Preorder(syntax) {
		switch n := n.(type) {
		case *ast.BlockStmt:
			f.addStatements(n.List, conditions[n], conditions)
		case *ast.CaseClause:
			f.addStatements(n.Body, f.code(n, n.Colon), conditions)
		case *ast.CommClause:
			f.addStatements(n.Body, f.code(n, n.Colon), conditions)
		}
	}
	slices.SortStableFunc(f.statements, func(a, b statement) int { return a.from - b.from })
	return f
}

// addStatements adds the statements of a block. It notes the conditions of the if statements among them.
func (f *sourceFile) addStatements(list []ast.Stmt, context string, conditions map[*ast.BlockStmt]string) {
	for _, n := range list {
		end := n.End()
		ast.Inspect(n, func(inner ast.Node) bool {
			switch inner := inner.(type) {
			case *ast.BlockStmt:
				end = min(end, inner.Pos())
			case *ast.CaseClause:
				end = min(end, inner.Colon)
			case *ast.CommClause:
				end = min(end, inner.Colon)
			}
			_, isLiteral := inner.(*ast.FuncLit)
			return !isLiteral && end == n.End()
		})
		s := statement{from: f.positions.Line(n.Pos()), to: f.positions.Line(end), code: f.code(n, end), context: context}
		switch n := n.(type) {
		case *ast.ExprStmt:
			s.call, _ = n.X.(*ast.CallExpr)
		case *ast.IfStmt:
			if conditions[n.Body] = s.code; s.code == "if err != nil" {
				conditions[n.Body] = context
			}
		}
		f.statements, context = append(f.statements, s), s.code
	}
}

// maxCodeLength limits the text of a statement, in characters.
const maxCodeLength = 120

var lineBreaks = strings.NewReplacer("( ", "(", "{ ", "{", ", )", ")", ", }", "}")

// code returns the text of a node up to the given position, on one line.
func (f *sourceFile) code(n ast.Node, end token.Pos) string {
	text, from := "", n.Pos()
	for inner := range ast.Preorder(n) {
		if literal, ok := inner.(*ast.FuncLit); ok && literal.Pos() >= from && literal.End() <= end {
			text, from = text+f.text[f.positions.Offset(from):f.positions.Offset(literal.Body.Pos())]+"{…}", literal.End()
		}
	}
	runes := []rune(lineBreaks.Replace(strings.Join(strings.Fields(text+f.text[f.positions.Offset(from):f.positions.Offset(end)]), " ")))
	return string(runes[:min(len(runes), maxCodeLength)])
}

// statementAt returns the outermost statement that begins at a line, or else the innermost one around it, or nil.
func (f *sourceFile) statementAt(line int) (found *statement) {
	for i := range f.statements {
		if s := &f.statements[i]; s.from == line {
			return s
		} else if s.from < line && line <= s.to && (line == s.to || !strings.Contains(s.code, "{…}")) {
			found = s
		}
	}
	return found
}

// functionAt returns the function declaration around a line, or nil.
func (f *sourceFile) functionAt(line int) *ast.FuncDecl {
	for _, d := range f.syntax.Decls {
		if function, ok := d.(*ast.FuncDecl); ok && f.positions.Line(d.Pos()) <= line && line <= f.positions.Line(d.End()) {
			return function
		}
	}
	return nil
}

// genericCall matches a statement such as t.Fatal(err), which does not identify the failure.
var genericCall = regexp.MustCompile(`^[\w.]+(\(\)\.\w+)?\((\w+(, )?)*\)$`)

// describe returns the code at a line. It includes the context of a statement that is generic, or not unique in its
// function.
func (f *sourceFile) describe(line int) string {
	s := f.statementAt(line)
	if s == nil {
		return ""
	}
	isAmbiguous := genericCall.MatchString(s.code) || slices.ContainsFunc(f.statements, func(other statement) bool {
		return other.code == s.code && other.from != s.from && f.functionAt(other.from) == f.functionAt(line)
	})
	if isAmbiguous && s.context != "" {
		return s.context + codeSeparator + s.code
	}
	return s.code
}

// codeSeparator precedes the last part of a failure's identity. The earlier parts only distinguish similar failures.
const codeSeparator = " → "

// identify returns the identity of a failure within its subtest. That consists of source text instead of line numbers, so
// that it survives other edits. Without source, it consists of the words of the message.
func (t *sourceTree) identify(s *symptom) string {
	var codes []string
	for _, at := range s.places {
		if file := t.file(at.file); file != nil && file.describe(at.line) != "" {
			codes = append(codes, file.describe(at.line))
		}
	}
	if slices.Sort(codes); codes == nil {
		first, _, _ := strings.Cut(s.text, "\n")
		all := wordsOf(first)
		return strings.Join(all[:min(len(all), 12)], " ")
	}
	text := map[symptomKind]string{crash: "panic in ", hang: "blocked in "}[s.kind] + strings.Join(slices.Compact(codes), " and ")
	if file := t.file(s.caller.file); file != nil && file.statementAt(s.caller.line) != nil {
		return file.statementAt(s.caller.line).code + codeSeparator + text
	}
	return text
}
