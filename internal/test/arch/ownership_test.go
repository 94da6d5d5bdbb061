//go:build !js && !wasip1

package arch

import (
	"context"
	"fmt"
	"go/ast"
	"go/types"
	"path/filepath"
	"runtime"
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/tools/gosource"
)

// TestCoreStateHasOneOwner checks the boundaries of the components of core.Machine, which are its named struct fields.
func TestCoreStateHasOneOwner(t *testing.T) {
	core := checkedPackage(t, filepath.Join("..", "..", "..", "core"))
	for _, fault := range ownershipErrors(core, namedType(core, "Machine")) {
		t.Error(fault)
	}
}

func TestOwnershipErrors(t *testing.T) {
	p := checkedPackage(t, filepath.Join("testdata", "ownership"))
	want := []string{
		"counter.go: Machine escapes to the field parent",
		"machine.go: step assigns counter.count",
		"machine.go: step assigns counter.seen",
		"machine.go: step passes the Machine on",
	}
	if got := ownershipErrors(p, namedType(p, "Machine")); !slices.Equal(got, want) {
		t.Errorf("found %q, want %q", got, want)
	}
}

func checkedPackage(t *testing.T, dir string) *gosource.CheckedPackage {
	t.Helper()
	checked, err := gosource.TypeCheck(context.Background(), dir, runtime.GOARCH, ".")
	if err != nil || len(checked) != 1 || len(checked[0].Errors) > 0 {
		t.Fatalf("cannot type-check %s: %v", dir, err)
	}
	return checked[0]
}

func namedType(p *gosource.CheckedPackage, name string) *types.Named {
	for id, object := range p.Info.Defs {
		if _, isType := object.(*types.TypeName); isType && id.Name == name {
			return namedOf(object.Type())
		}
	}
	return nil
}

// namedOf returns the named type that t is or points to, or nil.
func namedOf(t types.Type) *types.Named {
	if pointer, ok := t.(*types.Pointer); ok {
		t = pointer.Elem()
	}
	named, _ := t.(*types.Named)
	return named
}

// ownershipErrors returns the places where a component could reach the machine, or where a field of a component is
// assigned outside the methods of that component.
func ownershipErrors(p *gosource.CheckedPackage, machine *types.Named) (faults []string) {
	owners := componentFields(machine)
	for _, file := range p.Files {
		report := func(format string, args ...any) {
			faults = append(faults, filepath.Base(p.Fset.File(file.Pos()).Name())+": "+fmt.Sprintf(format, args...))
		}
		for _, decl := range file.Decls {
			if f, ok := decl.(*ast.FuncDecl); ok {
				checkAssignments(p, f, owners, report)
				checkMachineStays(p, f, machine, report)
				continue
			}
			ast.Inspect(decl, func(n ast.Node) bool {
				if id, ok := n.(*ast.Ident); ok {
					if field, ok := p.Info.Defs[id].(*types.Var); ok && namedOf(field.Type()) == machine {
						report("Machine escapes to the field %s", id.Name)
					}
				}
				return true
			})
		}
	}
	slices.Sort(faults)
	return slices.Compact(faults)
}

// componentFields maps the fields of the machine's components, and of the structs that they embed, to the component.
func componentFields(machine *types.Named) map[types.Object]*types.Named {
	owners := map[types.Object]*types.Named{}
	var add func(t types.Type, component *types.Named)
	add = func(t types.Type, component *types.Named) {
		if s, ok := t.Underlying().(*types.Struct); ok {
			for field := range s.Fields() {
				if owners[field] = component; field.Embedded() {
					add(field.Type(), component)
				}
			}
		}
	}
	for field := range machine.Underlying().(*types.Struct).Fields() {
		if !field.Embedded() {
			add(field.Type(), namedOf(field.Type()))
		}
	}
	return owners
}

// checkAssignments reports the fields of other components that f assigns, as a whole or in part.
func checkAssignments(p *gosource.CheckedPackage, f *ast.FuncDecl, owners map[types.Object]*types.Named, report func(string, ...any)) {
	var receiver *types.Named
	if f.Recv != nil {
		receiver = namedOf(p.Info.TypeOf(f.Recv.List[0].Type))
	}
	check := func(target ast.Expr) {
		for {
			switch e := ast.Unparen(target).(type) {
			case *ast.IndexExpr:
				target = e.X
			case *ast.SelectorExpr:
				if owner := owners[p.Info.Uses[e.Sel]]; owner != nil {
					if owner != receiver {
						report("%s assigns %s.%s", f.Name.Name, owner.Obj().Name(), e.Sel.Name)
					}
					return
				}
				target = e.X
			default:
				return
			}
		}
	}
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.AssignStmt:
			for _, target := range n.Lhs {
				check(target)
			}
		case *ast.IncDecStmt:
			check(n.X)
		case *ast.CallExpr:
			if id, ok := n.Fun.(*ast.Ident); ok && (id.Name == "delete" || id.Name == "clear") {
				check(n.Args[0])
			}
		}
		return true
	})
}

// checkMachineStays reports a method of the machine that passes its receiver on, for example as an interface.
func checkMachineStays(p *gosource.CheckedPackage, f *ast.FuncDecl, machine *types.Named, report func(string, ...any)) {
	if f.Recv == nil || namedOf(p.Info.TypeOf(f.Recv.List[0].Type)) != machine {
		return
	}
	receiver := p.Info.Defs[f.Recv.List[0].Names[0]]
	isReceiver := func(n ast.Node) bool { id, ok := n.(*ast.Ident); return ok && p.Info.Uses[id] == receiver }
	ast.Inspect(f.Body, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.SelectorExpr:
			return !isReceiver(n.X)
		case *ast.StarExpr:
			return !isReceiver(n.X)
		}
		if isReceiver(n) {
			report("%s passes the Machine on", f.Name.Name)
		}
		return true
	})
}
