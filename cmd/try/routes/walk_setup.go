package routes

import (
	"context"
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

// interpreter is the abstract interpreter. It walks the program's syntax trees without running them, to find its
// routes.
type interpreter struct {
	*program
	ctx          context.Context
	steps, limit int

	packages    *scope // package-level variables
	scope       *scope
	frame       *callFrame
	branchDepth int              // number of undecided branches around the statement
	request     *handlerAnalysis // the request being served; empty during setup

	fields       map[types.Object]abstractValue // the last known value of each struct field, in any object
	settings     map[string]abstractValue       // the defaults of flags and configuration keys
	provided     map[string]abstractValue       // results of constructors that a library calls, by type
	stats        map[*ast.BlockStmt]*callStats
	implementing map[*types.Interface]int // an index in named, or -1
	deferred     []*closure               // callbacks in library structs, such as a command's Run

	defaultMux    *externalValue
	registrations []*routeRegistration
}

// The maximum numbers of statements and expressions that are interpreted for the program's startup code and for one
// HTTP handler.
const (
	setupSteps   = 3_000_000
	handlerSteps = 30_000
)

func newInterpreter(ctx context.Context, p *program) *interpreter {
	w := &interpreter{
		program: p, ctx: ctx, packages: (*scope)(nil).child(), frame: &callFrame{}, request: &handlerAnalysis{},
		fields: map[types.Object]abstractValue{}, settings: map[string]abstractValue{}, provided: map[string]abstractValue{},
		stats: map[*ast.BlockStmt]*callStats{}, implementing: map[*types.Interface]int{},
		defaultMux: &externalValue{pkg: "http", name: "NewServeMux", args: []abstractValue{}},
	}
	w.scope = w.packages.child()
	return w
}

// countStepAndCheckLimit counts one interpreted statement or expression, and reports whether the interpreter must stop
// because it has reached its step limit or the context is canceled.
func (w *interpreter) countStepAndCheckLimit() bool {
	if w.steps++; w.steps%4096 == 0 && w.ctx.Err() != nil {
		w.limit = 0
	}
	return w.steps > w.limit
}

// walkStartupCode interprets the program's init and main functions, and then any function that registers routes but was
// not reached from them.
func (w *interpreter) walkStartupCode() {
	w.limit = setupSteps
	for _, d := range w.functions {
		if f := w.info.Defs[d.Name].(*types.Func); d.Recv == nil && (f.Name() == "init" || f.Name() == "main" && f.Pkg() == w.main) {
			w.deferred = append(w.deferred, w.closureForFunc(f, nil))
		}
	}
	slices.SortStableFunc(w.deferred, func(a, b *closure) int { return strings.Compare(a.name, b.name) }) // init before main
	w.walkPendingCallbacks()
	for _, d := range w.unvisitedRouteSetupFuncs() {
		if w.stats[d.Body] == nil {
			w.limit = w.steps + setupSteps/20
			w.deferred = append(w.deferred, w.closureForFunc(w.info.Defs[d.Name].(*types.Func), nil))
			w.walkPendingCallbacks()
		}
	}
}

func (w *interpreter) walkPendingCallbacks() {
	for ; len(w.deferred) > 0; w.deferred = w.deferred[1:] {
		if c := w.deferred[0]; w.stats[c.body] == nil {
			w.invokeAsCallback(c)
		}
	}
}

// invokeAsCallback interprets a call of the function c by a library, such as a dependency injection framework. For each
// parameter it passes the value of that type that an earlier callback returned.
func (w *interpreter) invokeAsCallback(c *closure) {
	if w.isHandler(c) {
		return
	}
	var args []abstractValue
	for _, t := range c.parameterTypes() {
		args = append(args, w.provided[t.String()])
	}
	if v := firstResult(w.invoke(c, args)); v != nil && c.sig.Results().Len() > 0 {
		w.provided[c.sig.Results().At(0).Type().String()] = v
	}
}

// unvisitedRouteSetupFuncs returns the functions that register routes, directly or indirectly, and that the interpreter
// has not visited. Callers come before their callees. A function that is never referenced is included only if no route
// has been found yet, or if it is a method that calls a route-registering function, because a library may call that
// method.
func (w *interpreter) unvisitedRouteSetupFuncs() (order []*ast.FuncDecl) {
	users := map[string][]*ast.FuncDecl{}
	mentioned := map[string]bool{}
	var registering []*ast.FuncDecl
	for name, o := range w.info.Uses {
		if _, ok := o.(*types.Func); ok {
			mentioned[name.Name] = true
		}
	}
	for _, d := range w.functions {
		if w.stats[d.Body] != nil {
			continue
		}
		ast.Inspect(d.Body, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.Ident:
				if _, ok := w.info.Uses[n].(*types.Func); ok {
					users[n.Name] = appendUnique(users[n.Name], d)
				}
			case *ast.CallExpr:
				if s, ok := n.Fun.(*ast.SelectorExpr); ok && len(n.Args) >= 2 && isRouteRegistrationFuncName(s.Sel.Name) && w.mayBePath(n.Args[0]) {
					registering = appendUnique(registering, d)
				}
			}
			return true
		})
	}
	seen := map[*ast.FuncDecl]bool{}
	var climb func(d *ast.FuncDecl, depth int)
	climb = func(d *ast.FuncDecl, depth int) {
		if seen[d] || depth > 4 {
			return
		}
		seen[d] = true
		for _, user := range users[d.Name.Name] {
			climb(user, depth+1)
		}
		if mentioned[d.Name.Name] || d.Recv != nil && len(users[d.Name.Name]) == 0 && depth > 0 || len(w.registrations) == 0 {
			order = append(order, d)
		}
	}
	for _, d := range registering {
		climb(d, 0)
	}
	return order
}

func (w *interpreter) mayBePath(e ast.Expr) bool {
	if b, ok := e.(*ast.BinaryExpr); ok {
		return w.mayBePath(b.X) || w.mayBePath(b.Y)
	}
	if c := w.info.Types[e].Value; c != nil {
		s, ok := stringOf(scalarFromConstant(c))
		return ok && (s == "" || isPath(s))
	}
	return false
}

// findRoutesInStruct examines a newly created struct for route registrations. The struct may be an HTTP server with a
// handler, a CLI command with a callback, or an entry of a route table.
func (w *interpreter) findRoutesInStruct(o *structValue, where token.Pos) {
	var row []abstractValue
	var handlers []abstractValue
	for _, name := range o.names {
		v := o.fields[name]
		s, isText := stringOf(v)
		c, isClosure := v.(*closure)
		switch {
		case name == "Handler" && strings.HasSuffix(nameOfType(o.typ), ".Server") && isTypeFromUnloadedPackage(o.typ):
			w.registerRootHandler(v, where)
		case isText && isHTTPMethod(s):
			row = slices.Insert(row, 0, v)
		case isText && isPath(s):
			row = append(row, v)
		case w.isHandler(v):
			handlers = append(handlers, v)
		case isClosure && (o.typ == nil || isTypeFromUnloadedPackage(o.typ)):
			w.deferred = append(w.deferred, c)
		case strings.HasPrefix(strings.ToLower(name), "method") && v != nil:
			row = slices.Insert(row, 0, v)
		}
	}
	if len(handlers) == 1 && len(o.names) <= 8 {
		if r := w.parseRegistration("Handle", append(row, handlers...), where); r != nil {
			r.fromTable = true
			w.addRegistration(r)
		}
	}
}
