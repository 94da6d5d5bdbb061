//go:build !js && !wasip1

package arch

import (
	"context"
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"path/filepath"
	"runtime"
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/tools/gosource"
)

// TestCoreStateHasOneOwner checks the boundaries of the components of core.Machine, of the state that they share, and of
// the parts of peerState.
func TestCoreStateHasOneOwner(t *testing.T) {
	core := checkedPackage(t, filepath.Join("..", "..", "..", "core"))
	for _, fault := range ownershipErrors(core, namedType(core, "Machine"), namedType(core, "peerState")) {
		t.Error(fault)
	}
}

func TestOwnershipErrors(t *testing.T) {
	p := checkedPackage(t, filepath.Join("testdata", "ownership"))
	want := []string{
		"counter.go: Machine escapes to the field parent",
		"machine.go: step assigns counter.count",
		"machine.go: step assigns counter.seen",
		"machine.go: step assigns heartbeats.count",
		"machine.go: step assigns shared.now",
		"machine.go: step passes the Machine on",
	}
	if got := ownershipErrors(p, namedType(p, "Machine"), namedType(p, "peer")); !slices.Equal(got, want) {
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

// ownershipErrors returns the places where a component could reach the machine, or where a field of a part of the
// machine or of peer is assigned outside the methods of that part.
func ownershipErrors(p *gosource.CheckedPackage, machine, peer *types.Named) (faults []string) {
	owners := fieldOwners(machine, peer)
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

// fieldOwners maps each field of the parts of the given structs to its part. A part also owns the structs that it embeds.
func fieldOwners(wholes ...*types.Named) map[types.Object]*types.Named {
	owners := map[types.Object]*types.Named{}
	var add func(t types.Type, part *types.Named)
	add = func(t types.Type, part *types.Named) {
		if s, ok := t.Underlying().(*types.Struct); ok {
			for field := range s.Fields() {
				owners[field] = part
				if field.Embedded() {
					add(field.Type(), part)
				}
			}
		}
	}
	for _, whole := range wholes {
		for field := range whole.Underlying().(*types.Struct).Fields() {
			owners[field] = whole
			add(field.Type(), namedOf(field.Type()))
		}
	}
	return owners
}

// buffers are the fields that all components write. They carry nothing from one step to the next.
var buffers = []string{"nodeEnv.out", "journal.scratch"}

// checkAssignments reports the fields of other components that f assigns, as a whole or in part.
func checkAssignments(p *gosource.CheckedPackage, f *ast.FuncDecl, owners map[types.Object]*types.Named, report func(string, ...any)) {
	var receiver *types.Named
	if f.Recv != nil {
		receiver = namedOf(p.Info.TypeOf(f.Recv.List[0].Type))
	}
	pointees := map[types.Object]ast.Expr{} // of the variables that f declares as the address of something
	check := func(target ast.Expr) {
		if _, isVariable := target.(*ast.Ident); isVariable {
			return
		}
		for {
			switch e := ast.Unparen(target).(type) {
			case *ast.Ident:
				target = pointees[p.Info.Uses[e]]
			case *ast.StarExpr:
				target = e.X
			case *ast.IndexExpr:
				target = e.X
			case *ast.SelectorExpr:
				if owner := owners[p.Info.Uses[e.Sel]]; owner != nil {
					field := owner.Obj().Name() + "." + e.Sel.Name
					if owner != receiver && !slices.Contains(buffers, field) {
						report("%s assigns %s", f.Name.Name, field)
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
			for i, value := range n.Rhs {
				if address, ok := value.(*ast.UnaryExpr); ok && address.Op == token.AND && n.Tok == token.DEFINE {
					pointees[p.Info.Defs[n.Lhs[i].(*ast.Ident)]] = address.X
				}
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
