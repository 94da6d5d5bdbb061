package routes

import (
	"cmp"
	"go/ast"
	"go/token"
	"slices"
	"strings"
)

// mount is a place where one router passes requests to another.
type mount struct {
	on      *foreign
	prefix  string // what the inner router does not see
	headers []string
}

type finding struct {
	*registration
	*visitation
}

// collect walks the handlers of all registrations, and returns their routes.
func (w *walker) collect() (routes []Route) {
	var found []finding
	rows := map[token.Pos]bool{} // the handlers in tables
	for _, r := range w.counted() {
		if w.ctx.Err() != nil {
			return nil
		}
		base := join(r.router.whole(), r.pattern)
		if r.pattern == "/" && r.router.whole() != "" && among(r.router.root().pkg, "chi", "fiber") {
			base = r.router.whole() // these take it with and without the slash
		}
		for _, v := range w.probe(r, cmp.Or(base, "/")) {
			if v.delegate != nil {
				v.delegate.mountAt(r, v, base)
			} else if !v.static && (v.handler != "" || !r.listens && !r.mount) {
				found = append(found, finding{r, v})
				if r.tabled {
					rows[v.where] = true
				}
			}
		}
	}
	seen := map[string]bool{}
	for _, f := range found {
		searchesTable := f.indirect && rows[f.visitation.where] || len(rows) > 0 && strings.HasSuffix(f.handler, "ServeHTTP")
		if f.listens && (searchesTable || f.trace == "" && !f.cut && len(found) > 1) {
			continue
		}
		for _, m := range f.router.root().places(0) {
			route := w.route(f, m)
			key := route.Method + parameter.ReplaceAllString(route.Path, "{}")
			if !seen[key] && !containsAny(route.Path, "/debug/pprof", "/swagger") {
				seen[key], routes = true, append(routes, route)
			}
		}
	}
	return routes
}

// counted returns the registrations without the rows of tables that calls register.
func (w *walker) counted() []*registration {
	called := map[*ast.BlockStmt]bool{}
	var patterns []string
	for _, r := range w.registrations {
		if !r.tabled && !r.listens {
			patterns = append(patterns, join(r.router.whole(), r.pattern))
			if c, ok := r.handlers[len(r.handlers)-1].(*closure); ok {
				called[c.body] = true
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(w.registrations), func(r *registration) bool {
		c, ok := r.handlers[len(r.handlers)-1].(*closure)
		return r.tabled && (ok && called[c.body] || slices.ContainsFunc(patterns, func(p string) bool {
			return strings.HasSuffix(canonical(p), canonical(r.pattern))
		}))
	})
}

func (f *foreign) mountAt(r *registration, v *visitation, base string) {
	m := mount{on: r.router.root(), headers: v.headers}
	if r.mount || f.pkg == "chi" && r.router.root().pkg == "chi" {
		m.prefix = strings.TrimSuffix(base, "*")
	} else if asked := strings.TrimSuffix(v.asked, hole); v.path != v.asked {
		m.prefix = strings.TrimSuffix(asked, strings.TrimSuffix(v.path, hole))
	}
	m.prefix = strings.TrimSuffix(m.prefix, "/")
	if m.on != f && !slices.ContainsFunc(f.mounts, func(o mount) bool { return o.on == m.on && o.prefix == m.prefix }) {
		f.mounts = append(f.mounts, m)
	}
}

// places returns the whole prefixes under which a router is reached, with the headers that are read on the way.
func (f *foreign) places(depth int) (all []mount) {
	if len(f.mounts) == 0 || depth > 5 {
		return []mount{{}}
	}
	for _, m := range f.mounts {
		for _, outer := range m.on.places(depth + 1) {
			all = append(all, mount{prefix: join(outer.prefix, m.prefix), headers: with(outer.headers, m.headers...)})
		}
	}
	return all
}

func (w *walker) route(f finding, m mount) Route {
	v := f.visitation
	r := Route{
		Method: v.method, Path: canonical(join(m.prefix, v.asked)), Body: v.body, List: v.list,
		Fields: fieldsOf(v.fields), Query: fieldsOf(v.query), Headers: with(m.headers, v.headers...),
		Handler: v.handler, Place: w.place(v.where),
	}
	if v.asked == "/" && m.prefix != "" && among(f.router.root().pkg, "chi", "fiber") {
		r.Path = canonical(m.prefix)
	}
	for _, name := range f.queries {
		r.Query = slices.DeleteFunc(r.Query, func(q Field) bool { return q.Name == name })
		r.Query = append(r.Query, Field{Name: name, Required: true})
	}
	if r.Method == "GET" {
		r.Body, r.Fields, r.List = None, nil, false
	}
	if r.Body == None && writes(r.Method) && (v.handler == "" || v.escaped) {
		r.Body = Unknown
	}
	return r
}
