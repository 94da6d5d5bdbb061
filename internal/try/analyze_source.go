package try

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/sequitur-kv/sequitur/internal/base/mark"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/try/needs"
	"github.com/sequitur-kv/sequitur/internal/try/routes"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// analyzeSource finds the program's routes and requirements in its source. Errors in the source are left for the
// build to report.
func (t *serviceCommand) analyzeSource(ctx context.Context) (table routeTable, required *needs.Requirements, err error) {
	step := t.startProgress("reading " + t.options.pkg)
	defer step.end()
	var both sync.WaitGroup
	both.Go(func() { table, _ = routes.Find(ctx, t.options.pkg, t.options.tags) })
	required, err = needs.Find(ctx, t.options.pkg, t.options.tags, t.options.env)
	both.Wait()
	if err != nil {
		required = &needs.Requirements{Files: map[string]string{}}
		for _, v := range slices.Backward(t.options.env) { // the last flag for a name wins
			name, value, _ := strings.Cut(v, "=")
			required.Env = append(required.Env, needs.Setting{Name: name, Value: value, From: needs.Given})
		}
		t.log.warn("cannot read the service's settings: " + strings.TrimPrefix(err.Error(), "needs: "))
		return table, required, ctx.Err()
	}
	text := words.Counted(len(table), "route")
	var kinds []string
	for _, w := range required.Servers {
		kinds = append(kinds, string(w.Kind))
	}
	if len(kinds) > 0 {
		text += ", and a client of " + words.List(kinds)
	}
	step.end()
	t.log.printLine("source", "%s", text)
	return table, required, nil
}

// A routeTable holds the routes that were found in the source.
type routeTable []routes.Route

func nameOfRoute(r *routes.Route) string { return strings.TrimSpace(r.Method + " " + r.Path) }

// routeName returns the name of the route that serves r, or of r itself if the source has no such route.
func (table routeTable) routeName(r web.Request) string {
	if route := routes.Match(table, r.Method, r.Path); route != nil {
		return nameOfRoute(route)
	}
	path, _, _ := strings.Cut(mark.Plain(r.Path), "?")
	return r.Method + " " + path
}

func (table routeTable) writeRouteNames(requests web.Requests) (names []string) {
	for _, r := range requests {
		isSafe := r.Method == http.MethodGet || r.Method == http.MethodHead || r.Method == http.MethodOptions
		if !r.Opens && (!isSafe || r.Writes()) {
			names = append(names, table.routeName(r))
		}
	}
	return names
}

// registrationName returns the name of a route, unless its path is a guess about a handler that inspects the request
// path. All such routes of one handler and method get the same name.
func (table routeTable) registrationName(route string) string {
	for _, r := range table {
		if r.Subtree != "" && route == nameOfRoute(&r) {
			return r.Method + " below " + r.Subtree
		}
	}
	return route
}
