package routes

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

// requestWalk is the state of the walk of one request through a handler and its middleware.
type requestWalk struct {
	method      string
	requestPath string // the path of the request
	path        string // the path that the handler sees, after StripPrefix

	// How the handler used the method and the path.
	mentioned  []string // methods that it compared with
	proposals  []string // paths to walk next
	trace      string   // the branches that the path decided
	slicedPath bool     // it extracted a part of the path
	routed     bool     // the method or the path decided the last branch
	dispatched bool     // the next function that receives the request is the handler
	rejected   bool
	matched    bool      // the last such branch was taken
	responded  bool      // it wrote a response
	delegate   *external // the router that it passed the request to
	static     bool      // it is a file server or the like

	// The parts of the request that the handler read.
	body    Encoding
	list    bool
	fields  []*input
	query   []*input
	headers []string

	entered  map[entry]bool
	handler  string
	where    token.Pos
	indirect bool // the handler was called through a variable
	escaped  bool // the request was passed to unknown code
}

func (w *walker) serving() bool { return w.visit.method != "" }

func (w *walker) serve(r *registration, method, path string) *requestWalk {
	v := &requestWalk{method: method, requestPath: path, path: path}
	w.visit, w.branchDepth = v, 0
	all := slices.Concat(r.middleware, r.handlers)
	for f := r.router; f != nil; f = f.parent {
		if f.pkg == "mux" || f.pkg == "echo" && f.parent == nil { // their middleware also covers earlier routes
			all = slices.Concat(f.uses, all)
		}
	}
	for _, middleware := range all[:len(all)-1] {
		w.limit = w.steps + handlerSteps
		w.handle(middleware, 0)
	}
	*v = requestWalk{method: method, requestPath: path, path: path, where: r.where, headers: v.headers, body: v.body, fields: v.fields}
	if v.body != JSON {
		v.body, v.fields = None, nil
	}
	if w.ctx.Err() == nil {
		w.limit = w.steps + handlerSteps
	}
	w.handle(all[len(all)-1], 0)
	w.visit = &requestWalk{}
	return v
}

// handle passes the request to a handler or to middleware.
func (w *walker) handle(h value, depth int) {
	if depth > 12 || w.outOfSteps() {
		return
	}
	switch h := h.(type) {
	case typed:
		if c, ok := h.handler.(*closure); ok && len(c.parameters()) == 2 {
			args := []value{nil, w.bindHumaInput(c.parameters()[1])}
			w.visit.handler, w.visit.where, w.visit.responded = c.name, c.syntax.Pos(), true
			w.invoke(c, args)
		}
	case scoped:
		if strings.HasPrefix(w.visit.requestPath, h.prefix) {
			w.handle(&list{items: h.uses}, depth+1)
		}
	case *closure:
		if w.visit.alreadyEntered(h) {
			return
		}
		var args []value
		for _, t := range h.parameters() {
			args = append(args, w.argumentFor(t))
		}
		w.enter(h, args, true)
		if next, ok := first(w.invoke(h, args)).(*closure); ok { // h was middleware, or a factory
			w.handle(next, depth+1)
		}
	case *object:
		w.handle(w.member(h, h.typ, "ServeHTTP"), depth+1)
	case *list:
		for _, item := range h.items {
			w.handle(item, depth+1)
		}
	case *external:
		w.handleExternal(h, depth)
	}
}

// entry is a handler with the path that it sees.
type entry struct {
	body  *ast.BlockStmt
	scope *scope
	recv  *object
	path  string
}

// alreadyEntered records that c receives the request, and reports whether it has received it before. Middleware may
// call the next handler in several branches.
func (v *requestWalk) alreadyEntered(c *closure) bool {
	recv, _ := c.recv.(*object)
	e := entry{c.body, c.scope, recv, v.path}
	if _, isFunc := c.recv.(*closure); isFunc || v.entered[e] {
		return !isFunc
	}
	if v.entered == nil {
		v.entered = map[entry]bool{}
	}
	v.entered[e] = true
	return false
}

func (w *walker) argumentFor(t types.Type) value {
	if p := partOfType(t); p != nil {
		return p
	}
	if _, name, _ := strings.Cut(nameOfType(t), "."); opaque(t) && isOneOf(name, "Context", "Ctx", "Request") && nameOfType(t) != "context.Context" {
		return request // an unknown framework's request
	}
	if takesRequest(t) {
		return &object{typ: t, typeOnly: true}
	}
	return nil
}

func (w *walker) handleExternal(h *external, depth int) {
	v := w.visit
	if b, ok := h.recv.(bound); ok { // a method value, such as mux.ServeHTTP
		if inner, ok := b.to.(*external); ok {
			w.handle(inner, depth+1)
		}
		return
	}
	name := strings.ToLower(h.pkg + "." + h.name)
	switch {
	case h.routes > 0:
		v.delegate = h.root()
		return
	case h.name == "StripPrefix":
		prefix, _ := textOf(at(h.args, 0))
		v.path = strings.TrimPrefix(v.path, strings.TrimLeft(prefix, gap))
	case containsAny(name, "fileserver", "pprof", "swagger", "promhttp", "expvar", "profiler", "static", "filesystem", "http.notfound"):
		v.static = true
		return
	case containsAny(name, "jwt", "basicauth", "keyauth"):
		v.headers = appendUnique(v.headers, "Authorization")
	}
	if h.parent != nil && h.parent.routes == 0 { // a chain of middleware
		w.handle(h.parent, depth+1)
		v.handler, v.static = "", false
	}
	for _, a := range h.args {
		if o, ok := a.(*object); !ok || w.isHandler(o) || !opaque(o.typ) {
			w.handle(a, depth+1)
		}
	}
}

func containsAny(s string, words ...string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(s, word) })
}

// enter records a call that passes the request on to the next handler. That is a call through a variable, a call
// selected by the method or the path, or a call of a method with the same name, as in generated wrappers.
func (w *walker) enter(c *closure, args []value, indirect bool) {
	v := w.visit
	if v.routed && containsAny(strings.ToLower(c.name), "notfound", "notallowed", "404", "405") {
		v.rejected = true
	}
	if !w.isHandler(c) && v.handler != "" || !slices.ContainsFunc(args, carriesRequest) {
		return
	}
	last := func(name string) string { return name[strings.LastIndex(name, ".")+1:] }
	chosen := v.dispatched && v.routed && c.syntax.Results.NumFields() == 0 && len(args) <= 4 &&
		!containsAny(strings.ToLower(c.name), "write", "respond", "render", "error", "json")
	if !chosen && !indirect && last(c.name) != last(v.handler) {
		return
	}
	if indirect && v.trace == "" && !v.routed { // the caller was middleware
		v.mentioned = nil
	}
	if v.body == Raw {
		v.body = None
	}
	if len(v.headers) > 0 { // middleware takes a token from the query only if the header lacks it
		for _, in := range v.query {
			in.Required = false
		}
	}
	v.handler, v.where, v.indirect = c.name, c.syntax.Pos(), indirect
	v.dispatched, v.escaped, v.static = false, false, false
}

// carriesRequest reports whether v contains any part of the request.
func carriesRequest(v value) bool {
	switch v := v.(type) {
	case part, *input:
		return true
	case scalar:
		return v.from != 0
	case *list:
		return v.element != nil || v.from != 0
	case *object:
		return v.inputs != nil || v.typeOnly && takesRequest(v.typ) || slices.ContainsFunc(v.names, func(name string) bool {
			switch v.fields[name].(type) {
			case part, *input:
				return true
			}
			return false
		})
	}
	return false
}
