package routes

import (
	"context"
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

// walker is the abstract interpreter.
type walker struct {
	*program
	ctx          context.Context
	steps, limit int

	packages    *scope // package-level variables
	scope       *scope
	frame       *frame
	branchDepth int          // number of undecided branches around the statement
	visit       *requestWalk // the request being served; empty during setup

	fields       map[types.Object]value // see rememberField
	settings     map[string]value       // the defaults of flags and configuration keys
	provided     map[string]value       // results of constructors that a library calls, by type
	stats        map[*ast.BlockStmt]*callStats
	implementing map[*types.Interface][]*types.Named
	deferred     []*closure // callbacks in library structs, such as a command's Run

	defaultMux    *external
	registrations []*registration
}

// The step budgets of one walk. A step is a statement or an expression.
const (
	setupSteps   = 3_000_000
	handlerSteps = 30_000
)

func newWalker(ctx context.Context, p *program) *walker {
	w := &walker{
		program: p, ctx: ctx, packages: (*scope)(nil).child(), frame: &frame{}, visit: &requestWalk{},
		fields: map[types.Object]value{}, settings: map[string]value{}, provided: map[string]value{},
		stats: map[*ast.BlockStmt]*callStats{}, implementing: map[*types.Interface][]*types.Named{},
		defaultMux: &external{pkg: "http", name: "NewServeMux", args: []value{}},
	}
	w.scope = w.packages.child()
	return w
}

// outOfSteps counts a step and reports whether the walk must stop.
func (w *walker) outOfSteps() bool {
	if w.steps++; w.steps%4096 == 0 && w.ctx.Err() != nil {
		w.limit = 0
	}
	return w.steps > w.limit
}

// setUp walks init and main, and then any function that registers routes and was not reached from them.
func (w *walker) setUp() {
	w.limit = setupSteps
	for _, d := range w.functions {
		if f := w.info.Defs[d.Name].(*types.Func); d.Recv == nil && (f.Name() == "init" || f.Name() == "main" && f.Pkg() == w.main) {
			w.deferred = append(w.deferred, w.function(f, nil))
		}
	}
	slices.SortStableFunc(w.deferred, func(a, b *closure) int { return strings.Compare(a.name, b.name) }) // init before main
	w.runDeferred()
	for _, d := range w.unreached() {
		if w.stats[d.Body] == nil {
			w.limit = w.steps + setupSteps/20
			w.deferred = append(w.deferred, w.function(w.info.Defs[d.Name].(*types.Func), nil))
			w.runDeferred()
		}
	}
}

func (w *walker) runDeferred() {
	for ; len(w.deferred) > 0; w.deferred = w.deferred[1:] {
		if c := w.deferred[0]; w.stats[c.body] == nil {
			w.callBack(c)
		}
	}
}

// callBack calls c as a library would. The arguments are the results of earlier constructors, as in dependency
// injection.
func (w *walker) callBack(c *closure) {
	if w.isHandler(c) {
		return
	}
	var args []value
	for _, t := range c.parameters() {
		args = append(args, w.provided[t.String()])
	}
	if v := first(w.invoke(c, args)); v != nil && c.sig != nil && c.sig.Results().Len() > 0 {
		w.provided[c.sig.Results().At(0).Type().String()] = v
	}
}

// unreached returns the functions that lead to a registration that has not been walked, callers first. It omits
// unreferenced functions, unless no route is known yet or they are methods that call such a function, because a
// library may call those.
func (w *walker) unreached() (order []*ast.FuncDecl) {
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
				if s, ok := n.Fun.(*ast.SelectorExpr); ok && len(n.Args) >= 2 && registers(s.Sel.Name) && w.mayBePath(n.Args[0]) {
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

func (w *walker) mayBePath(e ast.Expr) bool {
	if b, ok := e.(*ast.BinaryExpr); ok {
		return w.mayBePath(b.X) || w.mayBePath(b.Y)
	}
	if c := w.info.Types[e].Value; c != nil {
		s, ok := textOf(constantOf(c))
		return ok && (s == "" || isPath(s))
	}
	return false
}

// invokeInSetup calls one of the program's functions during setup. A call that looks like a registration but leads to
// none is taken to be a registration with the program's own router.
func (w *walker) invokeInSetup(c *closure, args []value, e *ast.CallExpr) value {
	before := len(w.registrations)
	v := w.invoke(c, args)
	name := c.name[strings.LastIndex(c.name, ".")+1:]
	if v == nil && slices.ContainsFunc(args, w.isHandler) { // a wrapper that was not understood
		v = w.wrap("", name, args)
	}
	if len(w.registrations) > before || !registers(name) && !strings.Contains(strings.ToLower(name), "route") {
		return v
	}
	if r := w.parseRegistration(name, args, e.Pos()); r != nil && slices.ContainsFunc(r.handlers, w.isHandler) {
		if o, ok := c.recv.(*object); ok {
			for _, field := range o.names {
				if s, _ := textOf(o.fields[field]); strings.HasPrefix(s, "/") {
					r.router.prefix = s
				}
			}
		}
		r.fromTable = true
		w.register(r)
	}
	return v
}

// inspectStruct examines a new struct, which may be a server, a command, or a row of a route table.
func (w *walker) inspectStruct(o *object, where token.Pos) {
	var row []value
	var handlers []value
	for _, name := range o.names {
		v := o.fields[name]
		s, isText := textOf(v)
		c, isClosure := v.(*closure)
		re, isExpression := v.(regexpValue)
		switch {
		case name == "Handler" && strings.HasSuffix(nameOfType(o.typ), ".Server") && opaque(o.typ):
			w.listen(v, where)
		case isText && isMethod(s):
			row = slices.Insert(row, 0, v)
		case isText && isPath(s):
			row = append(row, v)
		case isExpression:
			row = append(row, scalar{is: pathOfExpression(string(re))})
		case w.isHandler(v):
			handlers = append(handlers, v)
		case isClosure && (o.typ == nil || opaque(o.typ)):
			w.deferred = append(w.deferred, c)
		case strings.HasPrefix(strings.ToLower(name), "method") && v != nil:
			row = slices.Insert(row, 0, v)
		}
	}
	if len(handlers) == 1 && len(o.names) <= 8 {
		if r := w.parseRegistration("Handle", append(row, handlers...), where); r != nil {
			r.fromTable = true
			w.register(r)
		}
	}
}

// inspectMap examines a new map, which may be a route table.
func (w *walker) inspectMap(l *list, where token.Pos) {
	for i, key := range l.keys {
		if s, _ := textOf(key); isPath(s) && w.isHandler(at(l.items, i)) {
			r := w.parseRegistration("Handle", []value{key, l.items[i]}, where)
			r.fromTable = true
			w.register(r)
		}
	}
}
