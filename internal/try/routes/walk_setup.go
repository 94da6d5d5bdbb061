package routes

import (
	"context"
	"go/ast"
	"go/types"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/fallback"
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
	unreached   bool             // main does not reach the code being walked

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

// walkStartupCode interprets the program's init and main functions, the callbacks that they set, and then any function
// that registers routes but was not reached from them.
func (w *interpreter) walkStartupCode() {
	w.limit = setupSteps
	for _, d := range w.functions {
		if f := w.info.Defs[d.Name].(*types.Func); d.Recv == nil && (f.Name() == "init" || f.Name() == "main" && f.Pkg() == w.main) {
			w.deferred = append(w.deferred, w.closureForFunc(f, nil))
		}
	}
	slices.SortStableFunc(w.deferred, func(a, b *closure) int { return strings.Compare(a.name, b.name) }) // init before main
	w.walkPendingCallbacks()
	w.unreached = true
	defer func() { w.unreached = false }()
	unvisited := slices.DeleteFunc(slices.Clone(w.functions), func(d *ast.FuncDecl) bool { return w.stats[d.Body] != nil })
	for _, d := range fallback.UnreachedRouteFuncs(w.info, unvisited, w.mayRegisterRoute, len(w.registrations) == 0) {
		w.limit = w.steps + setupSteps/20
		w.deferred = append(w.deferred, w.closureForFunc(w.info.Defs[d.Name].(*types.Func), nil))
		w.walkPendingCallbacks()
	}
}

// mayRegisterRoute reports whether a call has the name and the first argument of a route registration.
func (w *interpreter) mayRegisterRoute(e *ast.CallExpr) bool {
	s, ok := e.Fun.(*ast.SelectorExpr)
	return ok && len(e.Args) >= 2 && isRouteRegistrationFuncName(s.Sel.Name) && w.mayBePath(e.Args[0])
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
	for p := range c.sig.Params().Variables() {
		args = append(args, w.provided[p.Type().String()])
	}
	if v := firstResult(w.invoke(c, args)); v != nil && c.sig.Results().Len() > 0 {
		w.provided[c.sig.Results().At(0).Type().String()] = v
	}
}
