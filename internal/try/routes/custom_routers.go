package routes

import (
	"go/ast"
	"go/token"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/fallback"
)

// invokeInStartupCode calls one of the program's functions while interpreting its startup code. If the call looks like
// a route registration but registers nothing with a known router, the program is assumed to implement its own router,
// and the call itself is recorded as the registration.
func (w *interpreter) invokeInStartupCode(c *closure, args []abstractValue, e *ast.CallExpr) abstractValue {
	before := len(w.registrations)
	v := w.invoke(c, args)
	name := c.name[strings.LastIndex(c.name, ".")+1:]
	if v == nil && slices.ContainsFunc(args, w.isHandler) { // a wrapper that was not understood
		v = w.unknownLibraryCallResult("", name, args)
	}
	if len(w.registrations) > before || !isRouteRegistrationFuncName(name) && !fallback.IsRouterMethodName(name) {
		return v
	}
	if r := w.parseRegistration(name, args, e.Pos()); r != nil && slices.ContainsFunc(r.handlers, w.isHandler) {
		if o, ok := c.recv.(*structValue); ok {
			for _, field := range o.names {
				if s, _ := stringOf(o.fields[field]); strings.HasPrefix(s, "/") {
					r.router.prefix = s
				}
			}
		}
		r.fromTable = true
		w.addRegistration(r)
	}
	return v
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
		re, isExpression := v.(regexpValue)
		switch {
		case name == "Handler" && strings.HasSuffix(nameOfType(o.typ), ".Server") && isTypeFromUnloadedPackage(o.typ):
			w.registerRootHandler(v, where)
		case isText && isHTTPMethod(s):
			row = slices.Insert(row, 0, v)
		case isText && isPath(s):
			row = append(row, v)
		case isExpression:
			row = append(row, scalarValue{is: fallback.PathPatternOfRegexp(string(re))})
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

// findRoutesInMap examines a newly created map, and registers a route for each entry that maps a path to a handler.
func (w *interpreter) findRoutesInMap(l *listValue, where token.Pos) {
	for i, key := range l.keys {
		if s, _ := stringOf(key); isPath(s) && w.isHandler(valueAt(l.items, i)) {
			r := w.parseRegistration("Handle", []abstractValue{key, l.items[i]}, where)
			r.fromTable = true
			w.addRegistration(r)
		}
	}
}

// deduplicatedRegistrations returns the route registrations without duplicates. It omits an entry of a route table (a
// slice or map of routes) if an explicit call registers the same handler or path pattern.
func (w *interpreter) deduplicatedRegistrations() []*routeRegistration {
	called := map[*ast.BlockStmt]bool{}
	var patterns []string
	for _, r := range w.registrations {
		if !r.fromTable && !r.listens {
			patterns = append(patterns, joinPath(r.router.fullPrefix(), r.pattern))
			if c, ok := r.handlers[len(r.handlers)-1].(*closure); ok {
				called[c.body] = true
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(w.registrations), func(r *routeRegistration) bool {
		c, ok := r.handlers[len(r.handlers)-1].(*closure)
		return r.fromTable && (ok && called[c.body] || slices.ContainsFunc(patterns, func(p string) bool {
			return strings.HasSuffix(canonicalPattern(p), canonicalPattern(r.pattern))
		}))
	})
}
