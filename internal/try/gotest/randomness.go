//go:build !js && !wasip1

package gotest

import (
	"go/ast"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim/program"
)

// maxRandomSources limits the map loops, and the uses of random numbers, that a finding names.
const maxRandomSources = 3

// sourcesOfRandomness returns the last statements before a failure of the latest, recorded run that range over a map,
// and those that appear to use random numbers.
func (r *testRunner) sourcesOfRandomness(o *Outcome) (mapLoops, randomCalls []Frame) {
	add := func(list *[]Frame, at program.Place) {
		if frame := (Frame{trimPackagePath(at.Function), r.suite.formatPosition(at)}); len(*list) < maxRandomSources && !slices.Contains(*list, frame) {
			*list = append(*list, frame)
		}
	}
	seen := map[uint64]bool{}
	for _, v := range slices.Backward(r.path.Visits) {
		if seen[v.Place] || o.point != 0 && v.Point > o.point {
			continue
		}
		seen[v.Place] = true
		at := r.path.Places[v.Place]
		switch file := r.suite.source(at); {
		case file.keysLines[at.Line], file.rangeLines[at.Line] && r.suite.types.rangesOverMap(file.path, at.Line):
			add(&mapLoops, at)
		case file.randomLines[at.Line]:
			add(&randomCalls, at)
		}
	}
	return mapLoops, randomCalls
}

// markRandomness notes the line of a call that appears to iterate over a map or to use random numbers. It goes by names,
// because the types of other modules are not known.
func (f *sourceFile) markRandomness(call *ast.CallExpr) {
	method, ok := call.Fun.(*ast.SelectorExpr)
	if !ok {
		return
	}
	switch owner, name, line := lastName(method.X), method.Sel.Name, f.positions.Line(call.Pos()); {
	case owner == "maps" && (name == "Keys" || name == "Values" || name == "All"), name == "MapKeys":
		f.keysLines[line] = true
	case slices.Contains([]string{"rand", "mrand", "crand", "rng", "rnd", "random", "uuid"}, owner):
		f.randomLines[line] = true
	}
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
