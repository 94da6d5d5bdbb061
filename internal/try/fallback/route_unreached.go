package fallback

import (
	"go/ast"
	"go/types"
	"slices"
)

// UnreachedRouteFuncs returns those of the functions in unvisited that register routes, directly or indirectly, and
// that may run although the analysis did not reach them from main. Callers come before their callees. registers reports
// whether a call looks like the registration of a route.
//
// A function that is never referenced is included only if noRoutes is true, or if it is a method that calls a function
// that registers routes, because a library may call that method.
func UnreachedRouteFuncs(info *types.Info, unvisited []*ast.FuncDecl, registers func(*ast.CallExpr) bool, noRoutes bool) (order []*ast.FuncDecl) {
	referenced := map[string]bool{}
	for name, o := range info.Uses {
		if _, ok := o.(*types.Func); ok {
			referenced[name.Name] = true
		}
	}
	callers := map[string][]*ast.FuncDecl{}
	var registering []*ast.FuncDecl
	for _, d := range unvisited {
		for n := range ast.Preorder(d.Body) {
			switch n := n.(type) {
			case *ast.Ident:
				if _, ok := info.Uses[n].(*types.Func); ok && !slices.Contains(callers[n.Name], d) {
					callers[n.Name] = append(callers[n.Name], d)
				}
			case *ast.CallExpr:
				if registers(n) {
					registering = append(registering, d)
				}
			}
		}
	}
	const maxDepth = 4
	seen := map[*ast.FuncDecl]bool{}
	var climb func(d *ast.FuncDecl, depth int)
	climb = func(d *ast.FuncDecl, depth int) {
		if seen[d] || depth > maxDepth {
			return
		}
		seen[d] = true
		for _, caller := range callers[d.Name.Name] {
			climb(caller, depth+1)
		}
		if referenced[d.Name.Name] || d.Recv != nil && depth > 0 || noRoutes {
			order = append(order, d)
		}
	}
	for _, d := range registering {
		climb(d, 0)
	}
	return order
}
