//go:build !js && !wasip1

package wasmbuild

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// A simulated process has one thread and no asynchronous preemption. So the build inserts an interruption point before
// each statement of the main module: a call into the runtime at which the simulator can delay the goroutine. Other
// modules get interruption points if the flag -interrupt names them.
const (
	pointImport = "; import netsimWorld \"runtime\"" // appended to the package clause, so that line numbers stay the same
	pointCall   = "netsimWorld.WorldPoint(); "
	// testPointCall is the interruption point of test binaries. It identifies its statement by the column.
	testPointCall = "if netsimWorld.WorldDue() { netsimWorld.WorldStop(%d) }; "
	// deferredPointCall precedes a defer statement, and so runs right after its call.
	deferredPointCall = "defer netsimWorld.WorldStep(%d); "
	// splitPrefix and splitSuffix enclose a call. They put a point between the evaluation of its arguments and the call.
	splitPrefix, splitSuffix = "func() { /*netsimWorld*/ defer ", "; netsimWorld.WorldStep(%d) }()"
)

// insertedText matches the text that insertInterruptionPoints adds.
var insertedText = regexp.MustCompile(strings.NewReplacer("%d", `\d+`, "\n", "|").Replace(
	regexp.QuoteMeta(strings.Join([]string{pointImport, pointCall, testPointCall, ";;" + testPointCall, deferredPointCall, splitPrefix, splitSuffix}, "\n"))))

// writeInterruptionOverlay writes an overlay to dir that adds an interruption point before each statement of the main
// module, and of the modules in others. It skips files that the user's -overlay flags in arguments replace.
func (g *buildEnv) writeInterruptionOverlay(dir string, packages []listedPackage, others, arguments []string) (string, error) {
	overlays, _ := cutFlag("overlay", arguments)
	given, err := readOverlayReplacements(g.dir, overlays)
	if err != nil {
		return "", err
	}
	replace, found := map[string]string{}, map[string]bool{}
	maps.Copy(replace, g.ported)
	for i := range packages {
		p := &packages[i]
		other := p.Module != nil && !p.Module.Main
		if other {
			found[p.Module.Path] = true
		}
		if p.Standard || other && !slices.Contains(others, p.Module.Path) {
			continue
		}
		for _, name := range p.GoFiles {
			name = filepath.Join(p.Dir, name)
			if _, replaced := given[name]; replaced {
				continue
			}
			source, err := os.ReadFile(cmp.Or(g.ported[name], name))
			if g.tests && errors.Is(err, fs.ErrNotExist) { // the test main, which go test generates
				continue
			}
			if err != nil {
				return "", err
			}
			changed := insertInterruptionPoints(source, g.tests)
			if changed == nil || other && g.addModuleFile(name, changed) { // files in the module cache cannot be overlaid
				continue
			}
			replace[name] = filepath.Join(dir, "points-"+hashForFileName(name, string(changed))+".go")
			if err := writeFileIfMissing(replace[name], changed); err != nil {
				return "", err
			}
		}
	}
	for _, module := range others {
		if !found[module] && len(packages) > 0 {
			return "", fmt.Errorf("compile: -interrupt=%s: the program imports no package from this module", module)
		}
	}
	return writeOverlay(dir, "points", replace)
}

// insertInterruptionPoints returns source with interruption points. It returns nil if the file needs none, already has
// them, or does not parse. A test binary also gets points between deferred calls, before those of a function
// without results, and in the middle of a read-modify-write statement.
func insertInterruptionPoints(source []byte, tests bool) []byte {
	set := token.NewFileSet()
	file, err := parser.ParseFile(set, "", source, parser.SkipObjectResolution|parser.ParseComments)
	if err != nil || ast.IsGenerated(file) || bytes.HasPrefix(source[set.Position(file.Name.End()).Offset:], []byte(pointImport)) {
		return nil
	}
	inserted := map[int]string{} // by offset
	insert := func(p token.Pos, text string) { inserted[set.Position(p).Offset] += text }
	column := func(p token.Pos) int { return set.PositionFor(p, false).Column }
	at := func(p token.Pos) { insert(p, pointText(source[set.Position(p).Offset], column(p), tests)) }
	enter := func(signature *ast.FuncType, body *ast.BlockStmt) bool {
		if tests && body != nil && signature.Results == nil && slices.ContainsFunc(body.List, isDefer) {
			at(body.Rbrace)
		}
		return !isSingleReturnWithoutCalls(body)
	}
	ast.Inspect(file, func(n ast.Node) bool {
		var list []ast.Stmt
		switch n := n.(type) {
		case *ast.FuncDecl:
			return !isNosplit(n) && enter(n.Type, n.Body)
		case *ast.FuncLit:
			return enter(n.Type, n.Body) || tests // only its position distinguishes one task of a worker pool from another
		case *ast.ForStmt:
			if len(n.Body.List) == 0 {
				at(n.Body.Rbrace)
			}
		case *ast.BlockStmt:
			list = n.List
		case *ast.CaseClause:
			list = n.Body
		case *ast.CommClause:
			list = n.Body
		}
		for i, s := range list {
			switch s.(type) {
			case *ast.CaseClause, *ast.CommClause: // a point may go inside a clause, not before it
			default:
				at(s.Pos())
			}
			if tests && isDefer(s) && slices.ContainsFunc(list[:i], isDefer) {
				insert(s.Pos(), fmt.Sprintf(deferredPointCall, column(s.Pos())))
			}
			if end := set.Position(s.End()).Offset; tests && isReadModifyWrite(s) {
				insert(s.Pos(), splitPrefix)
				inserted[end] = fmt.Sprintf(splitSuffix, column(s.End()-1)) + inserted[end]
			}
		}
		return true
	})
	if len(inserted) == 0 {
		return nil
	}
	insert(file.Name.End(), pointImport)
	changed, begin := make([]byte, 0, 2*len(source)), 0
	for _, offset := range slices.Sorted(maps.Keys(inserted)) {
		changed, begin = append(append(changed, source[begin:offset]...), inserted[offset]...), offset
	}
	return append(changed, source[begin:]...)
}

// pointText returns the text of an interruption point that precedes the character next.
func pointText(next byte, column int, tests bool) string {
	switch {
	case !tests:
		return pointCall
	case next == '}': // the preceding statement may be on the same line
		return ";;" + fmt.Sprintf(testPointCall, column)
	}
	return fmt.Sprintf(testPointCall, column)
}

// These match the names of methods and functions that usually write and read shared state.
var (
	writerName = regexp.MustCompile(`^(Store|Swap|CompareAndSwap|Add|Set|Put)(U?[iI]nt\w+|Pointer)?$`)
	readerName = regexp.MustCompile(`^(Load|Get|Value)(U?[iI]nt\w+|Pointer)?$`)
)

// isReadModifyWrite reports whether a statement looks like n.Store(n.Load() + 1).
func isReadModifyWrite(s ast.Stmt) bool {
	calls := func(n ast.Node, name *regexp.Regexp) bool {
		if call, ok := n.(*ast.CallExpr); ok {
			method, ok := call.Fun.(*ast.SelectorExpr)
			return ok && name.MatchString(method.Sel.Name)
		}
		return false
	}
	statement, ok := s.(*ast.ExprStmt)
	return ok && calls(statement.X, writerName) &&
		slices.ContainsFunc(slices.Collect(ast.Preorder(s)), func(n ast.Node) bool { return calls(n, readerName) })
}

func isDefer(s ast.Stmt) bool {
	_, ok := s.(*ast.DeferStmt)
	return ok
}

// isSingleReturnWithoutCalls reports whether a function body is a single return statement without calls. Such a
// function needs no interruption point: delaying it is equivalent to delaying its caller, and it can still be inlined.
func isSingleReturnWithoutCalls(body *ast.BlockStmt) bool {
	if body == nil || len(body.List) != 1 {
		return false
	}
	calls := false
	ast.Inspect(body, func(n ast.Node) bool {
		_, call := n.(*ast.CallExpr)
		calls = calls || call
		return !calls
	})
	_, returns := body.List[0].(*ast.ReturnStmt)
	return returns && !calls
}

// isNosplit reports whether f is marked go:nosplit, and so must not be interrupted.
func isNosplit(f *ast.FuncDecl) bool {
	return f.Doc != nil && slices.ContainsFunc(f.Doc.List, func(c *ast.Comment) bool { return strings.HasPrefix(c.Text, "//go:nosplit") })
}
