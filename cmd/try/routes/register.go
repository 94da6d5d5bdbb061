package routes

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

// registration is a call that adds a handler to a router.
type registration struct {
	router     *external
	methods    []string
	pattern    string
	handlers   []value // the last is the handler; the others are middleware
	middleware []value // the router's middleware at the time of the call
	queries    []string
	where      token.Pos
	subtree    bool // matches all paths below the pattern
	mount      bool // the handler sees only the rest of the path
	listens    bool // the handler is a server's root handler
	fromTable  bool // a row of a route table; ignored if a call registers the same handler
}

// registers reports whether a function of that name may register a handler.
func registers(name string) bool {
	return isMethod(strings.ToUpper(name)) || strings.HasPrefix(strings.ToLower(name), "handle") ||
		isOneOf(name, "Any", "All", "Add", "AddRoute", "Match", "Method", "MethodFunc", "Mount", "Del")
}

// parseRegistration parses arguments of the form [methods] path [methods] handlers. It returns nil if they have
// another form.
func (w *walker) parseRegistration(name string, args []value, where token.Pos) *registration {
	r := &registration{router: &external{}, where: where, mount: name == "Mount"}
	if m := strings.ToUpper(name); isMethod(m) {
		r.methods = []string{m}
	} else if name == "Del" {
		r.methods = []string{"DELETE"}
	}
	hasPath := false
	for _, a := range args {
		s, isText := textOf(a)
		switch {
		case len(methodsIn(a)) > 0:
			r.methods = append(r.methods, methodsIn(a)...)
		case isText && !hasPath:
			r.pattern, hasPath = s, true
		case hasPath && !isText:
			r.handlers = append(r.handlers, a)
		}
	}
	if !hasPath || len(r.handlers) == 0 {
		return nil
	}
	if !isPath(r.pattern) && (strings.ContainsAny(r.pattern, " \n") || !slices.ContainsFunc(r.handlers, w.isHandler)) {
		return nil
	}
	if method, rest, ok := strings.Cut(r.pattern, " "); ok {
		r.methods, r.pattern = []string{method}, strings.TrimSpace(rest)
		r.pattern = r.pattern[max(0, strings.Index(r.pattern, "/")):] // drop the host
	}
	r.subtree = r.mount || strings.HasPrefix(name, "Handle") && strings.HasSuffix(r.pattern, "/")
	return r
}

func methodsIn(v value) (found []string) {
	if l, ok := v.(*list); ok {
		for _, item := range l.items {
			if s, _ := textOf(item); isMethod(strings.ToUpper(s)) {
				found = append(found, strings.ToUpper(s))
			}
		}
		return found
	}
	s, _ := textOf(v)
	for m := range strings.SplitSeq(s, ",") {
		if isMethod(m) {
			found = append(found, m)
		}
	}
	return found
}

func (w *walker) register(r *registration) {
	for f := r.router; f != nil; f = f.parent {
		f.routes++
		r.middleware = slices.Concat(f.uses, r.middleware)
		if len(r.methods) == 0 {
			r.methods = f.methods
		}
	}
	w.registrations = append(w.registrations, r)
}

func (w *walker) listen(handler value, where token.Pos) {
	if handler != nil {
		w.register(&registration{router: &external{}, pattern: "/", handlers: []value{handler}, where: where, subtree: true, listens: true})
	}
}

// configure interprets an assignment to a field of an external value.
func (w *walker) configure(name string, v value) {
	if c, ok := v.(*closure); ok && !w.isHandler(c) {
		w.deferred = append(w.deferred, c)
	} else if name == "Handler" && !w.serving() {
		w.listen(v, token.NoPos)
	}
}

// isHandler reports whether v is known to be an HTTP handler.
func (w *walker) isHandler(v value) bool {
	switch v := v.(type) {
	case *closure:
		return slices.ContainsFunc(v.parameters(), takesRequest)
	case *object:
		return w.methodOf(v.typ, "ServeHTTP", v) != nil
	case *external:
		return v.wraps
	}
	return false
}

// takesRequest reports whether a parameter is a request, or a struct with one.
func takesRequest(t types.Type) bool {
	if s, ok := underlying(t).(*types.Struct); ok {
		for f := range s.Fields() {
			if partOfType(f.Type()) == request {
				return true
			}
		}
	}
	return partOfType(t) == request
}

// routerCall interprets a call of a router's method or of a routing function. router is nil for a plain function and
// for an unknown receiver.
func (w *walker) routerCall(f, router *external, args []value, e *ast.CallExpr) (value, bool) {
	switch {
	case f.pkg == "huma" && !isOneOf(f.name, "NewGroup", "DefaultConfig"):
		return w.operation(f.name, args, e)
	case isOneOf(f.name, "ListenAndServe", "ListenAndServeTLS", "Serve") && f.pkg != "" && len(args) >= 2:
		w.listen(args[len(args)-1], e.Pos())
		return nil, true
	case f.pkg == "http" && isOneOf(f.name, "Handle", "HandleFunc"):
		router = w.defaultMux
	case f.pkg == "huma" && f.name == "NewGroup":
		router = firstOf[*external](args)
	case f.pkg != "":
		return nil, false
	}
	known := router != nil && !router.isUnknownField()
	if router == nil {
		router = &external{}
	}
	if group := w.group(f.name, router, args); group != nil {
		return group, true
	}
	if isOneOf(f.name, "Handler", "HandlerFunc", "To") && len(args) == 1 && router.partial {
		args = []value{scalar{is: ""}, args[0]}
	}
	if _, ok := textOf(at(args, 0)); !ok && len(args) > 1 && isMethod(strings.ToUpper(f.name)) && known && w.isHandler(args[1]) {
		args = append([]value{scalar{is: gap}}, args[1:]...)
	}
	r := w.parseRegistration(f.name, args, e.Pos())
	if r == nil || !w.plausible(f.name, r, router) {
		return nil, false
	}
	if r.router = router; router.partial && r.pattern == "" {
		r.subtree = router.name == "PathPrefix" && !strings.HasSuffix(router.prefix, "}")
	} else if !r.mount && isOneOf(router.root().pkg, "chi", "mux", "gin", "httprouter") {
		r.subtree = false
	}
	if router.root().pkg == "echo" || w.takesType(r.handlers[0], "echo.Context") { // echo takes middleware after the handler
		r.handlers = append(slices.Clone(r.handlers[1:]), r.handlers[0])
	}
	w.register(r)
	return &external{pkg: router.pkg, name: f.name, parent: router, last: r, args: []value{}}, true
}

func (w *walker) takesType(v value, name string) bool {
	c, ok := v.(*closure)
	return ok && slices.ContainsFunc(c.parameters(), func(t types.Type) bool { return nameOfType(t) == name })
}

// plausible reports whether r is likely a route registration, rather than a call of an HTTP client or a cache with
// similar arguments.
func (w *walker) plausible(name string, r *registration, router *external) bool {
	if slices.ContainsFunc(r.handlers, w.isHandler) {
		return registers(name) || name == "To" || isPath(r.pattern) && !strings.HasPrefix(name, "Static")
	}
	if !registers(name) {
		return false
	}
	return r.mount || strings.HasPrefix(name, "Handle") || router.root().routes > 0 ||
		isOneOf(router.root().pkg, "gin", "echo", "fiber", "chi", "mux", "httprouter") || slices.ContainsFunc(r.handlers, isFunction)
}

// group interprets a call that creates or modifies a route group. It returns nil for any other call.
func (w *walker) group(name string, router *external, args []value) *external {
	prefix, hasPrefix := textOf(at(args, 0))
	g := &external{pkg: router.pkg, name: name, parent: router, prefix: prefix, args: []value{}}
	switch {
	case isOneOf(name, "Use", "Pre", "UseFunc", "UseMiddleware"):
		if sub, ok := at(args, 1).(*external); ok && hasPrefix && sub.pkg == "fiber" && sub.name == "New" {
			w.register(&registration{router: router, pattern: prefix, handlers: args[1:], subtree: true, mount: true})
		} else if hasPrefix {
			router.uses = slices.Concat(router.uses, []value{scoped{join(router.fullPrefix(), strings.TrimSuffix(prefix, "*")), args[1:]}})
		} else {
			router.uses = slices.Concat(router.uses, args)
		}
		return router
	case name == "Methods" || name == "Queries":
		return restrict(name, router, g, args)
	case name == "Name" && router.last != nil:
		return router
	case name == "Path" && router.name == "restful.WebService":
		router.prefix = prefix
		return router
	case isOneOf(name, "Path", "PathPrefix") && len(args) == 1:
		g.partial = true
	case isMethod(name) && len(args) == 1 && hasPrefix:
		g.partial, g.methods = true, []string{name}
	case isOneOf(name, "Group", "Route", "With", "Party", "NewGroup", "PartyFunc", "Subrouter"):
		if name == "NewGroup" && !hasPrefix {
			g.prefix, _ = textOf(at(args, 1))
		}
		for _, a := range args {
			if c, ok := a.(*closure); ok && name != "With" && !w.isHandler(c) && c.syntax.Results.NumFields() == 0 {
				w.invoke(c, []value{g})
			} else if a != value(router) {
				g.uses = append(g.uses, a)
			}
		}
	case router.partial && !isOneOf(name, "Handler", "HandlerFunc", "To") && !registers(name):
		return router
	default:
		return nil
	}
	return g
}

// restrict interprets Methods and Queries of gorilla/mux, which can be called before or after the handler is set.
func restrict(name string, router, g *external, args []value) *external {
	r := router.last
	switch {
	case name == "Queries":
		for i := 0; r != nil && i < len(args); i += 2 {
			r.queries = append(r.queries, formatValue(args[i]))
		}
	case r != nil:
		r.methods = methodsIn(&list{items: args})
	default:
		g.prefix, g.partial, g.methods = "", true, methodsIn(&list{items: args})
		if router.partial {
			g.name = router.name
		}
		return g
	}
	return router
}

// operation interprets huma.Register, huma.Post and similar calls.
func (w *walker) operation(name string, args []value, e *ast.CallExpr) (value, bool) {
	if o, ok := at(args, 1).(*object); ok && len(args) == 3 {
		args = []value{args[0], o.fields["Method"], o.fields["Path"], args[2]}
	}
	r := w.parseRegistration(name, args, e.Pos())
	if r == nil {
		return nil, false
	}
	if api, ok := args[0].(*external); ok {
		r.router = api
	}
	r.handlers = []value{typed{r.handlers[0]}}
	w.register(r)
	return nil, true
}

// typed is a handler whose second parameter is a struct that describes the request.
type typed struct{ handler value }

// scoped is middleware that applies only to paths with a prefix.
type scoped struct {
	prefix string
	uses   []value
}

// wrap returns the result of a call that the walker does not understand.
func (w *walker) wrap(pkg, name string, args []value) *external {
	return &external{pkg: pkg, name: name, args: append([]value{}, args...), wraps: slices.ContainsFunc(args, w.isHandler)}
}
