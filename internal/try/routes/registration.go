package routes

import (
	"cmp"
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/fallback"
)

// routeRegistration is a call that adds a handler to a router.
type routeRegistration struct {
	router     *externalValue
	methods    []string
	pattern    string
	handlers   []abstractValue // the last is the handler; the others are middleware
	middleware []abstractValue // the router's middleware at the time of the call
	queries    []string        // the query parameters that a request must have
	where      token.Pos
	subtree    bool // matches all paths below the pattern
	mount      bool // the handler sees only the rest of the path
	listens    bool // the handler is a server's root handler
	fromTable  bool // a row of a route table; ignored if a call registers the same handler
	guessed    bool // see Route.Guessed
}

// isRouteRegistrationFuncName reports whether a function with the given name may register an HTTP handler with a
// router.
func isRouteRegistrationFuncName(name string) bool {
	return isHTTPMethod(strings.ToUpper(name)) || strings.HasPrefix(strings.ToLower(name), "handle") ||
		isOneOf(name, "Any", "All", "Add", "AddRoute", "Match", "Method", "MethodFunc", "Mount", "Del")
}

// parseRegistration parses the arguments of a call that registers a route: a path, optional HTTP methods before or
// after it, and then the handlers. It returns nil if the arguments have another form.
func (w *interpreter) parseRegistration(name string, args []abstractValue, where token.Pos) *routeRegistration {
	r := &routeRegistration{router: &externalValue{}, where: where, mount: name == "Mount"}
	if m := strings.ToUpper(name); isHTTPMethod(m) {
		r.methods = []string{m}
	} else if name == "Del" {
		r.methods = []string{"DELETE"}
	}
	hasPath := false
	for _, a := range args {
		s, isText := stringOf(a)
		switch {
		case len(httpMethodsIn(a)) > 0:
			r.methods = append(r.methods, httpMethodsIn(a)...)
		case isText && !hasPath:
			r.pattern, hasPath = s, true
		case hasPath && !isText:
			r.handlers = append(r.handlers, a)
		}
	}
	if len(r.handlers) == 0 || !isPath(r.pattern) && (strings.ContainsAny(r.pattern, " \n") || !slices.ContainsFunc(r.handlers, w.isHandler)) {
		return nil
	}
	if method, rest, ok := strings.Cut(r.pattern, " "); ok {
		r.methods, r.pattern = []string{method}, strings.TrimSpace(rest)
		r.pattern = r.pattern[max(0, strings.Index(r.pattern, "/")):] // drop the host
	}
	r.subtree = r.mount || strings.HasPrefix(name, "Handle") && strings.HasSuffix(r.pattern, "/")
	return r
}

func httpMethodsIn(v abstractValue) []string {
	s, _ := stringOf(v)
	if l, ok := v.(*listValue); ok {
		for _, item := range l.items {
			s += "," + strings.ToUpper(formatValue(item))
		}
	}
	return slices.DeleteFunc(strings.Split(s, ","), func(m string) bool { return !isHTTPMethod(m) })
}

func (w *interpreter) addRegistration(r *routeRegistration) {
	for f := r.router; f != nil; f = f.parent {
		f.routes++
		r.middleware = slices.Concat(f.middleware, r.middleware)
		if len(r.methods) == 0 {
			r.methods = f.methods
		}
	}
	r.guessed = r.guessed || r.fromTable || w.unreached
	w.registrations = append(w.registrations, r)
}

func (w *interpreter) registerRootHandler(handler abstractValue, where token.Pos) {
	if handler != nil {
		w.addRegistration(&routeRegistration{router: &externalValue{}, pattern: "/", handlers: []abstractValue{handler}, where: where, subtree: true, listens: true})
	}
}

// assignExternalField interprets an assignment to a field of a library's struct, such as the Handler field of an
// http.Server.
func (w *interpreter) assignExternalField(name string, v abstractValue) {
	if c, ok := v.(*closure); ok && !w.isHandler(c) {
		w.deferred = append(w.deferred, c)
	} else if name == "Handler" && !w.isInHandler() {
		w.registerRootHandler(v, token.NoPos)
	}
}

// isHandler reports whether v is known to be an HTTP handler.
func (w *interpreter) isHandler(v abstractValue) bool {
	switch v := v.(type) {
	case *closure:
		return slices.ContainsFunc(slices.Collect(v.sig.Params().Variables()), func(p *types.Var) bool { return isOrContainsRequestType(p.Type()) })
	case *structValue:
		return w.methodOf(v.typ, "ServeHTTP", v) != nil
	case *externalValue:
		return v.wraps
	}
	return false
}

// isOrContainsRequestType reports whether t is the type of an HTTP request, or a struct with a field of such a type.
func isOrContainsRequestType(t types.Type) bool {
	isRequest := func(f *types.Var) bool { return requestPartForType(f.Type()) == partRequest }
	s, ok := underlyingType(t).(*types.Struct)
	return requestPartForType(t) == partRequest || ok && slices.ContainsFunc(slices.Collect(s.Fields()), isRequest)
}

// evalRouterCall interprets a call of a router's method or of a routing function. router is nil for a plain function
// and for an unknown receiver.
func (w *interpreter) evalRouterCall(f, router *externalValue, args []abstractValue, e *ast.CallExpr) (abstractValue, bool) {
	switch {
	case f.role() == fallback.OperationRegistrar:
		return nil, w.registerOperation(f.name, args, e.Pos())
	case f.role() == fallback.OperationGroup:
		router, args = firstOfType[*externalValue](args), args[min(1, len(args)):]
	case isOneOf(f.name, "ListenAndServe", "ListenAndServeTLS", "Serve") && f.pkg != "" && len(args) >= 2:
		w.registerRootHandler(args[len(args)-1], e.Pos())
		return nil, true
	case f.pkg == "http" && isOneOf(f.name, "Handle", "HandleFunc"):
		router = w.defaultMux
	case f.pkg != "":
		return nil, false
	}
	known := router != nil && !router.isMember
	router = cmp.Or(router, &externalValue{})
	if group := w.evalGroupCall(f.name, router, args); group != nil {
		return group, true
	}
	if setsHandler(f.name) && len(args) == 1 && router.partial {
		args = []abstractValue{scalarValue{is: ""}, args[0]}
	}
	if _, ok := stringOf(valueAt(args, 0)); !ok && len(args) > 1 && isHTTPMethod(strings.ToUpper(f.name)) && known && w.isHandler(args[1]) {
		args = append([]abstractValue{scalarValue{is: unknownText}}, args[1:]...)
	}
	r := w.parseRegistration(f.name, args, e.Pos())
	if r == nil || !w.isLikelyRegistration(f.name, r, router) {
		return nil, false
	}
	if r.router = router; router.partial && r.pattern == "" {
		r.subtree = router.name == "PathPrefix" && !strings.HasSuffix(router.prefix, "}")
	} else if !r.mount && isOneOf(router.rootRouter().pkg, "chi", "mux", "gin", "httprouter") {
		r.subtree = false
	}
	if router.rootRouter().pkg == "echo" || hasParameterOfType(r.handlers[0], "echo.Context") { // echo takes middleware after the handler
		r.handlers = append(slices.Clone(r.handlers[1:]), r.handlers[0])
	}
	r.guessed = fallback.RoleInFramework(f.name) == fallback.HandlerSetter
	w.addRegistration(r)
	return &externalValue{pkg: router.pkg, name: f.name, parent: router, last: r, args: []abstractValue{}}, true
}

// setsHandler reports whether the named method completes a partial route with its handler.
func setsHandler(name string) bool {
	return isOneOf(name, "Handler", "HandlerFunc") || fallback.RoleInFramework(name) == fallback.HandlerSetter
}

func hasParameterOfType(v abstractValue, typeName string) bool {
	c, ok := v.(*closure)
	return ok && slices.ContainsFunc(slices.Collect(c.sig.Params().Variables()), func(p *types.Var) bool { return nameOfType(p.Type()) == typeName })
}

// isLikelyRegistration reports whether r is likely a route registration, rather than a call of an HTTP client or a
// cache with similar arguments.
func (w *interpreter) isLikelyRegistration(name string, r *routeRegistration, router *externalValue) bool {
	if slices.ContainsFunc(r.handlers, w.isHandler) {
		return isRouteRegistrationFuncName(name) || setsHandler(name) || isPath(r.pattern) && !strings.HasPrefix(name, "Static")
	}
	isRouter := router.rootRouter().routes > 0 || isOneOf(router.rootRouter().pkg, "gin", "echo", "fiber", "chi", "mux", "httprouter")
	return isRouteRegistrationFuncName(name) && (isRouter || r.mount || strings.HasPrefix(name, "Handle") || slices.ContainsFunc(r.handlers, isA[*closure]))
}

// evalGroupCall interprets a call that creates or modifies a route group. It returns nil for any other call.
func (w *interpreter) evalGroupCall(name string, router *externalValue, args []abstractValue) *externalValue {
	prefix, hasPrefix := stringOf(valueAt(args, 0))
	g := &externalValue{pkg: router.pkg, name: name, parent: router, prefix: prefix, args: []abstractValue{}}
	switch {
	case isOneOf(name, "Use", "Pre", "UseFunc", "UseMiddleware"):
		if sub, ok := valueAt(args, 1).(*externalValue); ok && hasPrefix && sub.pkg == "fiber" && sub.name == "New" {
			w.addRegistration(&routeRegistration{router: router, pattern: prefix, handlers: args[1:], subtree: true, mount: true})
		} else if hasPrefix {
			limited := prefixMiddleware{joinPath(router.fullPrefix(), strings.TrimSuffix(prefix, "*")), args[1:]}
			router.middleware = slices.Concat(router.middleware, []abstractValue{limited})
		} else {
			router.middleware = slices.Concat(router.middleware, args)
		}
		return router
	case name == "Methods" && router.last != nil: // gorilla/mux accepts it before or after the handler
		router.last.methods = httpMethodsIn(&listValue{items: args})
		return router
	case name == "Methods":
		g.name, g.prefix, g.partial, g.methods = router.name, "", true, httpMethodsIn(&listValue{items: args})
	case name == "Queries" && router.last != nil:
		for pair := range slices.Chunk(args, 2) {
			router.last.queries = append(router.last.queries, formatValue(pair[0]))
		}
		return router
	case name == "Queries", name == "Name" && router.last != nil:
		return router
	case name == "Path" && fallback.RoleInFramework(router.name) == fallback.PrefixedRouterType:
		router.prefix = prefix
		return router
	case isHTTPMethod(name) && len(args) == 1 && hasPrefix:
		g.partial, g.methods = true, []string{name}
	case isOneOf(name, "Path", "PathPrefix") && len(args) == 1:
		g.partial = true
	case isOneOf(name, "Group", "Route", "With", "Party", "NewGroup", "PartyFunc", "Subrouter"):
		for _, a := range args {
			if c, ok := a.(*closure); ok && name != "With" && !w.isHandler(c) && c.syntax.Results.NumFields() == 0 {
				w.invoke(c, []abstractValue{g})
			} else if a != abstractValue(router) {
				g.middleware = append(g.middleware, a)
			}
		}
	case router.partial && !setsHandler(name) && !isRouteRegistrationFuncName(name):
		return router
	default:
		return nil
	}
	return g
}

// prefixMiddleware is middleware that applies only to request paths that start with a given prefix.
type prefixMiddleware struct {
	prefix string
	uses   []abstractValue
}

// unknownLibraryCallResult returns a placeholder value for the result of a library call that the interpreter does not
// recognize. The placeholder keeps the arguments, because they may include a handler.
func (w *interpreter) unknownLibraryCallResult(pkg, name string, args []abstractValue) *externalValue {
	return &externalValue{pkg: pkg, name: name, args: append([]abstractValue{}, args...), wraps: slices.ContainsFunc(args, w.isHandler)}
}
