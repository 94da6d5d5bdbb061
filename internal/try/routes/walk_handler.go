package routes

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/fallback"
)

// handlerAnalysis holds what the interpreter learns while it follows one request through a handler and its middleware.
type handlerAnalysis struct {
	method      string
	requestPath string // the path of the request
	path        string // the path that the handler sees, after StripPrefix
	opaque      bool   // the handler does not see the path
	stripped    string // the prefix that StripPrefix removed from it
	below       string // see Route.Subtree

	// The following fields record how the handler used the request's method and path.
	mentioned  []string // the HTTP methods that the handler compared the request's method with
	paths      fallback.PathGuesser
	trace      string // identifies the branches that depended on the path, and their outcomes
	slicedPath bool   // the handler extracted a part of the path
	pathUses   int    // how often the handler read the path, other than to log it
	routed     bool   // the last branch depended on the method or the path
	matched    bool   // the last such branch was taken
	dispatched bool   // the next function that receives the request is the handler
	rejected   bool
	responded  bool           // the handler wrote a response
	delegate   *externalValue // the router to which the handler passed the request
	static     bool           // the handler serves static files, metrics or documentation

	// The parts of the request that the handler read.
	body    Encoding
	list    bool
	fields  []*requestField
	query   []*requestField
	headers []string

	entered  map[handlerCall]bool
	handler  string
	indirect bool // the handler was called through a variable
	where    token.Pos
	escaped  bool // the request was passed to unknown code
}

// isInHandler reports whether the interpreter is analyzing a request handler, rather than the program's startup code.
func (w *interpreter) isInHandler() bool { return w.request.method != "" }

// analyzeRequest interprets the middleware and the handler of the route r for a request with the given method and path.
// If opaque is true, the handler does not see the path, so no branch depends on it.
func (w *interpreter) analyzeRequest(r *routeRegistration, method, path string, opaque bool) *handlerAnalysis {
	start := handlerAnalysis{method: method, requestPath: path, path: path, paths: fallback.PathGuesser{Path: path}, where: r.where, opaque: opaque}
	v := new(start)
	w.request, w.branchDepth = v, 0
	all := slices.Concat(r.middleware, r.handlers)
	for f := r.router; f != nil; f = f.parent {
		if f.pkg == "mux" || f.pkg == "echo" && f.parent == nil { // their middleware also covers earlier routes
			all = slices.Concat(f.middleware, all)
		}
	}
	for _, middleware := range all[:len(all)-1] {
		w.limit = w.steps + handlerSteps
		w.walkHandler(middleware, 0)
	}
	if start.headers = v.headers; v.body == JSON {
		start.body, start.fields = JSON, v.fields
	}
	*v = start
	if w.ctx.Err() == nil {
		w.limit = w.steps + handlerSteps
	}
	w.walkHandler(all[len(all)-1], 0)
	w.request = &handlerAnalysis{}
	return v
}

// walkHandler interprets a call of the handler or middleware h with the current request.
func (w *interpreter) walkHandler(h abstractValue, depth int) {
	if depth > 12 || w.countStepAndCheckLimit() {
		return
	}
	switch h := h.(type) {
	case operationHandler:
		w.walkOperationHandler(h)
	case prefixMiddleware:
		if strings.HasPrefix(w.request.requestPath, h.prefix) {
			w.walkHandler(&listValue{items: h.uses}, depth+1)
		}
	case *closure:
		if w.request.checkAndMarkVisited(h) {
			return
		}
		var args []abstractValue
		for p := range h.sig.Params().Variables() {
			args = append(args, w.handlerArgument(p.Type()))
		}
		w.recordAsHandlerIfDelegated(h, args, true)
		if next, ok := firstResult(w.invoke(h, args)).(*closure); ok { // h was middleware, or a factory
			w.walkHandler(next, depth+1)
		}
	case *structValue:
		w.walkHandler(w.evalMember(h, h.typ, "ServeHTTP"), depth+1)
	case *listValue:
		for _, item := range h.items {
			w.walkHandler(item, depth+1)
		}
	case *externalValue:
		w.walkExternalHandler(h, depth)
	}
}

// handlerCall identifies one call of an HTTP handler. It consists of the handler function and the request path that the
// handler receives.
type handlerCall struct {
	body  *ast.BlockStmt
	scope *scope
	recv  *structValue
	path  string
}

// checkAndMarkVisited reports whether the handler c has already been analyzed for the current request, and marks it as
// analyzed. This avoids repeated work when middleware calls the next handler in several branches.
func (v *handlerAnalysis) checkAndMarkVisited(c *closure) bool {
	recv, _ := c.recv.(*structValue)
	e := handlerCall{c.body, c.scope, recv, v.path}
	if _, isFunc := c.recv.(*closure); isFunc || v.entered[e] {
		return !isFunc
	}
	if v.entered == nil {
		v.entered = map[handlerCall]bool{}
	}
	v.entered[e] = true
	return false
}

func (w *interpreter) handlerArgument(t types.Type) abstractValue {
	if p := requestPartForType(t); p != nil {
		return p
	}
	if _, name, _ := strings.Cut(nameOfType(t), "."); isTypeFromUnloadedPackage(t) && isOneOf(name, "Context", "Ctx", "Request") && nameOfType(t) != "context.Context" {
		return partRequest // an unknown framework's request
	}
	if isOrContainsRequestType(t) {
		return &structValue{typ: t, typeOnly: true}
	}
	return nil
}

func (w *interpreter) walkExternalHandler(h *externalValue, depth int) {
	v := w.request
	if h.isMember { // a method value, such as mux.ServeHTTP
		if inner, ok := h.recv.(*externalValue); ok {
			w.walkHandler(inner, depth+1)
		}
		return
	}
	name := strings.ToLower(h.pkg + "." + h.name)
	switch {
	case h.routes > 0:
		v.delegate = h.rootRouter()
		return
	case h.name == "StripPrefix":
		prefix, _ := stringOf(valueAt(h.args, 0))
		prefix = strings.TrimLeft(prefix, unknownText)
		v.path, v.stripped = strings.TrimPrefix(v.path, prefix), v.stripped+prefix
	case containsAny(name, "fileserver", "pprof", "swagger", "promhttp", "expvar", "profiler", "static", "filesystem", "http.notfound"):
		v.static = true
		return
	case containsAny(name, "jwt", "basicauth", "keyauth"):
		v.headers = appendUnique(v.headers, "Authorization")
	}
	if h.parent != nil && h.parent.routes == 0 { // a chain of middleware
		w.walkHandler(h.parent, depth+1)
		v.handler, v.static = "", false
	}
	for _, a := range h.args {
		if o, ok := a.(*structValue); !ok || w.isHandler(o) || !isTypeFromUnloadedPackage(o.typ) {
			w.walkHandler(a, depth+1)
		}
	}
}

func containsAny(s string, words ...string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(s, word) })
}

// recordAsHandlerIfDelegated records the function c as the route's handler if the call appears to delegate the request
// to it. That is assumed for a call through a variable, a call that depends on the request's method or path, and a call
// of a method with the same name as the current handler, as in generated wrappers.
func (w *interpreter) recordAsHandlerIfDelegated(c *closure, args []abstractValue, indirect bool) {
	v := w.request
	if v.routed && containsAny(strings.ToLower(c.name), "notfound", "notallowed", "404", "405") {
		v.rejected = true
	}
	if !w.isHandler(c) && v.handler != "" || !slices.ContainsFunc(args, containsRequestData) {
		return
	}
	last := func(name string) string { return name[strings.LastIndex(name, ".")+1:] }
	chosen := v.dispatched && v.routed && c.syntax.Results.NumFields() == 0 && len(args) <= 4 &&
		!containsAny(strings.ToLower(c.name), "write", "respond", "render", "error", "json")
	if !chosen && !indirect && last(c.name) != last(v.handler) {
		return
	}
	if indirect && v.trace == "" && !v.routed { // the caller was middleware
		v.mentioned, v.pathUses = nil, 0
	}
	if len(v.headers) > 0 { // middleware takes a token from the query only if the header lacks it
		for _, in := range v.query {
			in.Required = false
		}
	}
	if v.body == Raw {
		v.body = None
	}
	v.handler, v.where, v.indirect = c.name, c.syntax.Pos(), indirect
	v.dispatched, v.escaped, v.static = false, false, false
}

// containsRequestData reports whether v contains any part of the request.
func containsRequestData(v abstractValue) bool {
	switch v := v.(type) {
	case requestPart, *requestField:
		return true
	case scalarValue:
		return v.from != 0
	case *listValue:
		return v.element != nil || v.from != 0
	case *structValue:
		return v.inputs != nil || v.typeOnly && isOrContainsRequestType(v.typ) || slices.ContainsFunc(v.names, func(name string) bool {
			return isA[requestPart](v.fields[name]) || isA[*requestField](v.fields[name])
		})
	}
	return false
}

// recordRejectionStatus marks the request as rejected if a call's arguments include a status code that rejects the
// method or the path.
func (v *handlerAnalysis) recordRejectionStatus(args []abstractValue) {
	v.rejected = v.rejected || v.routed && slices.ContainsFunc(args, func(a abstractValue) bool {
		status, _ := scalarOf[int](a)
		return slices.Contains([]int{301, 400, 404, 405, 500, 501}, status)
	})
}
