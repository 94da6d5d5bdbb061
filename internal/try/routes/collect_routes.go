package routes

import (
	"cmp"
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/fallback"
)

// routerMount records that a router is attached to an outer router, which forwards the requests under a path prefix to
// it.
type routerMount struct {
	on      *externalValue
	prefix  string // stripped before the inner router sees the path
	headers []string
}

// analyzedHandler pairs a route registration with the result of analyzing its handler for one request.
type analyzedHandler struct {
	*routeRegistration
	*handlerAnalysis
}

// collectRoutes analyzes the handler of every route registration, and returns the resulting routes.
func (w *interpreter) collectRoutes() (routes []Route) {
	var found []analyzedHandler
	rows := map[token.Pos]bool{} // handlers listed in route tables
	for _, r := range w.deduplicatedRegistrations() {
		base := joinPath(r.router.fullPrefix(), r.pattern)
		if r.pattern == "/" && r.router.fullPrefix() != "" && isOneOf(r.router.rootRouter().pkg, "chi", "fiber") {
			base = r.router.fullPrefix() // these routers accept the path with or without the slash
		}
		for _, v := range w.findAcceptedRequests(r, cmp.Or(base, "/")) {
			if v.delegate != nil {
				v.delegate.recordMount(r, v, base)
			} else if !v.static && (v.handler != "" || !r.listens && !r.mount) {
				found = append(found, analyzedHandler{r, v})
				if r.fromTable {
					rows[v.where] = true
				}
			}
		}
	}
	seen := map[string]bool{}
	for _, f := range found {
		isSpecific := f.method != "" && f.trace != "" && !strings.ContainsFunc(f.requestPath, fallback.IsUnknownSegment)
		searchesTable := f.indirect && rows[f.handlerAnalysis.where] || len(rows) > 0 && !isSpecific && strings.HasSuffix(f.handler, "ServeHTTP")
		if f.listens && (searchesTable || f.trace == "" && !f.slicedPath && len(found) > 1) {
			continue
		}
		for _, m := range f.router.rootRouter().mountPoints(0) {
			route := w.buildRoute(f, m)
			key := route.Method + canonicalParameter.ReplaceAllString(route.Path, "{}")
			if !seen[key] && !containsAny(route.Path, "/debug/pprof", "/swagger") {
				seen[key], routes = true, append(routes, route)
			}
		}
	}
	return routes
}

// recordMount records that the router f is mounted at the path base by the route registration r. v is the analysis of
// the handler that forwarded the request to f.
func (f *externalValue) recordMount(r *routeRegistration, v *handlerAnalysis, base string) {
	m := routerMount{on: r.router.rootRouter(), prefix: v.stripped, headers: v.headers}
	if r.mount || f.pkg == "chi" && r.router.rootRouter().pkg == "chi" {
		m.prefix = strings.TrimSuffix(base, "*")
	} else if removed, ok := strings.CutSuffix(v.paths.Path, v.path); ok && m.prefix == "" { // the handler may have shortened the path
		m.prefix = removed
	}
	m.prefix = strings.TrimSuffix(m.prefix, "/")
	if m.on != f && !slices.ContainsFunc(f.mounts, func(o routerMount) bool { return o.on == m.on && o.prefix == m.prefix }) {
		f.mounts = append(f.mounts, m)
	}
}

// mountPoints returns the full path prefixes at which the router f is mounted, each with the request headers that the
// outer routers read.
func (f *externalValue) mountPoints(depth int) (all []routerMount) {
	if len(f.mounts) == 0 || depth > 5 {
		return []routerMount{{}}
	}
	for _, m := range f.mounts {
		for _, outer := range m.on.mountPoints(depth + 1) {
			all = append(all, routerMount{prefix: joinPath(outer.prefix, m.prefix), headers: appendUnique(outer.headers, m.headers...)})
		}
	}
	return all
}

func (w *interpreter) buildRoute(f analyzedHandler, m routerMount) Route {
	v := f.handlerAnalysis
	r := Route{
		Method: v.method, Path: canonicalPattern(joinPath(m.prefix, v.requestPath)), Body: v.body, List: v.list,
		Fields: toExportedFields(v.fields), Query: toExportedFields(v.query), Headers: appendUnique(m.headers, v.headers...),
		Handler: v.handler, Place: w.formatPosition(v.where), Guessed: f.guessed,
	}
	if v.requestPath == "/" && m.prefix != "" && isOneOf(f.router.rootRouter().pkg, "chi", "fiber") {
		r.Path = canonicalPattern(m.prefix)
	}
	if v.below != "" {
		r.Subtree = canonicalPattern(joinPath(m.prefix, v.below))
	}
	for _, name := range f.queries {
		r.Query = slices.DeleteFunc(r.Query, func(q Field) bool { return q.Name == name })
		r.Query = append(r.Query, Field{Name: name, Required: true})
	}
	if r.Method == "GET" {
		r.Body, r.Fields, r.List = None, nil, false
	}
	if r.Body == None && isWriteMethod(r.Method) && (v.handler == "" || v.escaped) {
		r.Body = Unknown
	}
	w.addConstantHints(r.Fields, r.Path)
	w.addConstantHints(r.Query, r.Path)
	return r
}

// withUnresolvedWrites adds the write routes that the source appears to register in a way that the interpreter did not
// follow: calls and literals with a method, a constant path and a function. Their paths may lack a prefix, but omitting
// them would overstate the share of routes that were checked. Such a call or literal also confirms a guessed route.
func (w *interpreter) withUnresolvedWrites(found []Route) []Route {
	stem := func(path string) string { return strings.TrimSuffix(strings.TrimSuffix(path, "{rest}"), "/") }
	for _, file := range w.files {
		for n := range ast.Preorder(file) {
			var r Route
			switch n := n.(type) {
			case *ast.CallExpr:
				r = w.describeRegistration(append([]ast.Expr{n.Fun}, n.Args...))
			case *ast.CompositeLit:
				r = w.describeRegistration(append([]ast.Expr{n.Type}, n.Elts...))
			}
			matches := func(known Route) bool {
				return known.Method == r.Method && (strings.HasSuffix(stem(known.Path), stem(r.Path)) || strings.HasSuffix(stem(known.Subtree), stem(r.Path)))
			}
			if r.Path == "" || slices.ContainsFunc(found, func(known Route) bool { return matches(known) && !known.Guessed }) {
				continue
			}
			if i := slices.IndexFunc(found, matches); i >= 0 {
				found[i].Guessed = false
			} else {
				r.Place = w.formatPosition(n.Pos())
				found = append(found, r)
			}
		}
	}
	return found
}

var (
	writeMethodName = regexp.MustCompile(`(?i)(?:^"|\.|\.Method)(POST|PUT|PATCH|DELETE)(?:"?$| /)`)
	// handlerFollows matches the forms of huma and go-restful, whose handler is an argument of another call.
	handlerFollows = regexp.MustCompile(`^huma\.|\.(POST|PUT|PATCH|DELETE)$`)
)

// describeRegistration returns the write route that the parts of a call or literal describe, or the zero Route.
func (w *interpreter) describeRegistration(parts []ast.Expr) Route {
	r, hasHandler := Route{Body: Unknown}, false
	for i, e := range parts {
		if pair, ok := e.(*ast.KeyValueExpr); ok {
			e = pair.Value
		}
		if e == nil {
			continue
		}
		text := types.ExprString(e)
		if m := writeMethodName.FindStringSubmatch(text); m != nil && r.Method == "" {
			r.Method = strings.ToUpper(m[1])
		}
		if s, _ := strconv.Unquote(text); isPath(s) {
			r.Path = canonicalPattern(s[strings.Index(s, "/"):])
		}
		isFunc := isA[*types.Signature](underlyingType(w.info.TypeOf(e)))
		hasHandler = hasHandler || i > 0 && isFunc || handlerFollows.MatchString(text)
	}
	if !hasHandler || r.Method == "" {
		return Route{}
	}
	return r
}
