//go:build !js && !wasip1

package gotest

import (
	"bytes"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim/program"
)

// sourceFile is a parsed file of the module under test.
type sourceFile struct {
	path      string
	text      []byte
	syntax    *ast.File
	positions *token.File
	loopLines map[int]bool // the lines inside a loop of the same function that may be endless
	pollLines map[int]bool // the lines inside a loop of the same function that waits for a condition
	sendLines map[int]bool // the select statements that send
	syncLines map[int]bool // the lines that appear to synchronize with other goroutines or to use the clock

	rangeLines  map[int]bool // the first lines of range statements
	keysLines   map[int]bool // the calls that appear to iterate over a map
	randomLines map[int]bool // the calls that appear to use random numbers
}

// synchronization matches source text that probably affects or observes other goroutines. It only guides the search.
var synchronization = regexp.MustCompile(`<-|\b(select|go)\b|\b(atomic|time|context)\.[A-Z]\w*\(|` +
	`(?i:lock|wait|done|signal|broadcast|load|store|swap|close|cancel|stop|reset|\.add|\.do|\.err|read|write)\(`)

func (s *Suite) isInModule(at program.Place) bool {
	return strings.HasPrefix(at.File, s.Package.Module+"/") && !strings.Contains(at.File, "@") // a dependency can have a longer path
}

func (s *Suite) isInLoop(at program.Place) bool { return s.source(at).loopLines[at.Line] }

// source returns the file of a position. The result is empty if the file is not in the module or cannot be parsed.
func (s *Suite) source(at program.Place) *sourceFile {
	if cached, ok := s.sources.Load(at.File); ok {
		return cached.(*sourceFile)
	}
	file := &sourceFile{}
	if name, ok := strings.CutPrefix(at.File, s.Package.Module+"/"); ok {
		file = parseSourceFile(filepath.Join(s.Package.Root, filepath.FromSlash(name)))
	}
	s.sources.Store(at.File, file)
	return file
}

// isInsideCall reports whether an interruption point lies between the evaluation of a call's arguments and the call. Such
// a point has the position of the closing parenthesis.
func (f *sourceFile) isInsideCall(at program.Place) bool {
	if f.syntax == nil || at.Line > f.positions.LineCount() {
		return false
	}
	offset := f.positions.Offset(f.positions.LineStart(at.Line)) + at.Column - 1
	return at.Column > 0 && offset < len(f.text) && f.text[offset] == ')'
}

// declarationAt returns the top-level declaration that contains a line, or nil.
func (f *sourceFile) declarationAt(line int) ast.Decl {
	if f.syntax == nil {
		return nil
	}
	for _, d := range f.syntax.Decls {
		if f.positions.Line(d.Pos()) <= line && line <= f.positions.Line(d.End()) {
			return d
		}
	}
	return nil
}

// callerOf returns the outermost of the frames in test files, unless it is in the same function as the position at.
func (s *Suite) callerOf(at program.Place, testFrames []program.Place) string {
	if len(testFrames) == 0 {
		return ""
	}
	own := testFrames[len(testFrames)-1]
	if file := s.source(own); path.Base(own.File) == path.Base(at.File) && file.declarationAt(own.Line) == file.declarationAt(at.Line) {
		return ""
	}
	return s.formatPosition(own)
}

// endsEarly reports whether the body of a loop has a break or return statement.
func endsEarly(body *ast.BlockStmt) (found bool) {
	ast.Inspect(body, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncLit:
			return false
		case *ast.ReturnStmt:
			found = true
		case *ast.BranchStmt:
			found = found || n.Tok == token.BREAK || n.Tok == token.GOTO
		}
		return !found
	})
	return found
}

func isSendCase(clause ast.Stmt) bool {
	_, sends := clause.(*ast.CommClause).Comm.(*ast.SendStmt)
	return sends
}

func parseSourceFile(name string) *sourceFile {
	text, err := os.ReadFile(name)
	if err != nil {
		return &sourceFile{}
	}
	set := token.NewFileSet()
	syntax, err := parser.ParseFile(set, name, text, parser.SkipObjectResolution)
	if err != nil {
		return &sourceFile{}
	}
	f := &sourceFile{path: name, text: text, syntax: syntax, positions: set.File(syntax.Pos()), loopLines: map[int]bool{}, pollLines: map[int]bool{}, syncLines: map[int]bool{}, sendLines: map[int]bool{}}
	f.rangeLines, f.keysLines, f.randomLines = map[int]bool{}, map[int]bool{}, map[int]bool{}
	for i, line := range bytes.Split(text, []byte("\n")) {
		f.syncLines[i+1] = synchronization.Match(line)
	}
	mark := func(lines map[int]bool, n ast.Node, value bool) {
		for line := f.positions.Line(n.Pos()); line <= f.positions.Line(n.End()); line++ {
			lines[line] = value
		}
	}
	for n := range ast.Preorder(syntax) {
		switch n := n.(type) {
		case *ast.ForStmt:
			mark(f.loopLines, n, true)
			if and, _ := n.Cond.(*ast.BinaryExpr); n.Post == nil || and == nil || and.Op == token.LAND || endsEarly(n.Body) {
				mark(f.pollLines, n, true)
			}
		case *ast.CallExpr:
			f.markRandomness(n)
		case *ast.RangeStmt:
			f.rangeLines[f.positions.Line(n.Pos())] = true
			if n.Value == nil { // it may range over a channel
				mark(f.loopLines, n, true)
			}
			if endsEarly(n.Body) {
				mark(f.pollLines, n, true)
			}
		case *ast.SelectStmt:
			f.sendLines[f.positions.Line(n.Pos())] = slices.ContainsFunc(n.Body.List, isSendCase)
		case *ast.FuncLit, *ast.GoStmt:
			mark(f.loopLines, n, false)
			mark(f.pollLines, n, false)
		}
	}
	return f
}
