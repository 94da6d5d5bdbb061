//go:build !js && !wasip1

package gotest

import (
	"go/ast"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim/program"
)

// maxRandomSources limits the map loops, and the uses of random numbers, that a finding names.
const maxRandomSources = 3

// sourcesOfRandomness returns the last statements before a failure of the latest, recorded run that appear to range over
// a map, and those that appear to use random numbers. It goes by names, because the types are not known.
func (r *testRunner) sourcesOfRandomness(o *Outcome) (mapLoops, randomCalls []Frame) {
	var places []program.Place
	seen, files := map[uint64]bool{}, map[*sourceFile]bool{}
	for _, v := range slices.Backward(r.path.Visits) {
		if at := r.path.Places[v.Place]; !seen[v.Place] && (o.point == 0 || v.Point <= o.point) && r.suite.source(at).syntax != nil {
			seen[v.Place], files[r.suite.source(at)], places = true, true, append(places, at)
		}
	}
	maps := mapNames(files)
	add := func(list *[]Frame, at program.Place) {
		if frame := (Frame{trimPackagePath(at.Function), r.suite.formatPosition(at)}); len(*list) < maxRandomSources && !slices.Contains(*list, frame) {
			*list = append(*list, frame)
		}
	}
	loops, calls := map[program.Place]bool{}, map[program.Place]bool{}
	for file := range files {
		for n := range ast.Preorder(file.syntax) {
			at := program.Place{File: file.path, Line: file.positions.Line(n.Pos())}
			switch n := n.(type) {
			case *ast.RangeStmt:
				loops[at] = loops[at] || isMap(n.X, maps)
			case *ast.CallExpr:
				if method, ok := n.Fun.(*ast.SelectorExpr); ok {
					owner, name := lastName(method.X), method.Sel.Name
					loops[at] = loops[at] || owner == "maps" && (name == "Keys" || name == "Values" || name == "All") || name == "MapKeys"
					calls[at] = calls[at] || slices.Contains([]string{"rand", "mrand", "crand", "rng", "rnd", "random", "uuid"}, owner)
				}
			}
		}
	}
	for _, at := range places {
		if line := (program.Place{File: r.suite.source(at).path, Line: at.Line}); loops[line] {
			add(&mapLoops, at)
		} else if calls[line] {
			add(&randomCalls, at)
		}
	}
	return mapLoops, randomCalls
}

// mapNames returns the names of the types, variables, fields and functions that the files declare with a map type.
func mapNames(files map[*sourceFile]bool) map[string]bool {
	names := map[string]bool{}
	for known := -1; known < len(names); {
		known = len(names)
		for file := range files {
			for n := range ast.Preorder(file.syntax) {
				for name, typeOrValue := range declaredNames(n) {
					if name != "" && name != "_" && isMap(typeOrValue, names) {
						names[name] = true
					}
				}
			}
		}
	}
	return names
}

// declaredNames returns the type or the value of each name that a node declares or assigns.
func declaredNames(n ast.Node) (declared map[string]ast.Expr) {
	add := func(name, typeOrValue ast.Expr) {
		if declared == nil {
			declared = map[string]ast.Expr{}
		}
		declared[lastName(name)] = typeOrValue
	}
	switch n := n.(type) {
	case *ast.TypeSpec:
		add(n.Name, n.Type)
	case *ast.Field:
		for _, name := range n.Names {
			add(name, n.Type)
		}
	case *ast.FuncDecl:
		if n.Type.Results.NumFields() > 0 {
			add(n.Name, n.Type.Results.List[0].Type)
		}
	case *ast.ValueSpec:
		for i, name := range n.Names {
			if add(name, n.Type); n.Type == nil && i < len(n.Values) {
				add(name, n.Values[i])
			}
		}
	case *ast.AssignStmt:
		for i := range min(len(n.Lhs), len(n.Rhs)) {
			add(n.Lhs[i], n.Rhs[i])
		}
	}
	return declared
}

// isMap reports whether a type or a value is a map, given the names of other maps.
func isMap(e ast.Expr, names map[string]bool) bool {
	switch e := e.(type) {
	case *ast.MapType:
		return true
	case *ast.CompositeLit:
		return isMap(e.Type, names)
	case *ast.CallExpr:
		return isMap(e.Fun, names) || lastName(e.Fun) == "make" && len(e.Args) > 0 && isMap(e.Args[0], names)
	}
	return names[lastName(e)]
}

// lastName returns the name of a variable or a field, or "".
func lastName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	}
	return ""
}
