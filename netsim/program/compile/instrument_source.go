//go:build !js && !wasip1

package compile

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
)

// insertedText matches the text that insertInterruptionPoints adds.
var insertedText = regexp.MustCompile(strings.NewReplacer("%d", `\d+`, "\n", "|").Replace(
	regexp.QuoteMeta(strings.Join([]string{pointImport, pointCall, testPointCall, ";;" + testPointCall, deferredPointCall}, "\n"))))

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
// them, or does not parse. A test binary also gets points between deferred calls, and before those of a function
// without results.
func insertInterruptionPoints(source []byte, tests bool) []byte {
	set := token.NewFileSet()
	file, err := parser.ParseFile(set, "", source, parser.SkipObjectResolution|parser.ParseComments)
	if err != nil || ast.IsGenerated(file) || bytes.HasPrefix(source[set.Position(file.Name.End()).Offset:], []byte(pointImport)) {
		return nil
	}
	var places []int
	at := func(p token.Pos) { places = append(places, set.Position(p).Offset) }
	deferred := map[int]bool{} // the offsets of the defer statements that follow another one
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
			if tests && isDefer(s) && slices.ContainsFunc(list[:i], isDefer) {
				deferred[set.Position(s.Pos()).Offset] = true
			}
			switch s.(type) {
			case *ast.CaseClause, *ast.CommClause: // a point may go inside a clause, not before it
			default:
				at(s.Pos())
			}
		}
		return true
	})
	if len(places) == 0 {
		return nil
	}
	slices.Sort(places)
	begin := set.Position(file.Name.End()).Offset
	changed := append(append(make([]byte, 0, len(source)+len(pointCall)*(len(places)+2)), source[:begin]...), pointImport...)
	for _, place := range places {
		changed = append(append(changed, source[begin:place]...), pointAt(source, place, tests, deferred[place])...)
		begin = place
	}
	return append(changed, source[begin:]...)
}

// pointAt returns the text of the interruption point at an offset of source.
func pointAt(source []byte, offset int, tests, deferred bool) string {
	if !tests {
		return pointCall
	}
	column := offset - bytes.LastIndexByte(source[:offset], '\n')
	call := fmt.Sprintf(testPointCall, column)
	if deferred {
		return call + fmt.Sprintf(deferredPointCall, column)
	}
	if source[offset] == '}' { // the preceding statement may be on the same line
		return ";;" + call
	}
	return call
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
