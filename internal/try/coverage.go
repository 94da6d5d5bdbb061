package try

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/mark"
	"github.com/sequitur-kv/sequitur/internal/try/routes"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// routeCoverage describes how a write route was checked.
type routeCoverage struct {
	Route    string `json:"route"`
	Races    bool   `json:"races"`             // its statements were interleaved
	ReadBack bool   `json:"read_back"`         // its writes were read back
	Skipped  string `json:"skipped,omitempty"` // the reason, if neither applies
}

func nameOfRoute(r *routes.Route) string { return strings.TrimSpace(r.Method + " " + r.Path) }

// routeName returns the name of the route that serves r, or of r itself if the source has no such route.
func (t *serviceCommand) routeName(r web.Request) string {
	if route := routes.Match(t.routes, r.Method, r.Path); route != nil {
		return nameOfRoute(route)
	}
	path, _, _ := strings.Cut(mark.Plain(r.Path), "?")
	return r.Method + " " + path
}

func (t *serviceCommand) writeRouteNames(requests web.Requests) (names []string) {
	for _, r := range requests {
		isSafe := r.Method == http.MethodGet || r.Method == http.MethodHead || r.Method == http.MethodOptions
		if !r.Opens && (!isSafe || r.Writes()) {
			names = append(names, t.routeName(r))
		}
	}
	return names
}

// measureCoverage fills in the coverage of the report. It returns the reason if that is too low for a pass, or "".
func (t *serviceCommand) measureCoverage() (why string) {
	names, statuses := t.writeRouteNames(slices.Concat(t.script, t.named)), map[string]int{}
	for _, r := range t.routes {
		if r.Method != http.MethodGet && (r.Method != "" || r.Body != routes.None) {
			names = append(names, nameOfRoute(&r))
		}
	}
	for _, tried := range slices.Concat(t.survey.Skipped, t.report.Requests, t.validated) {
		words := strings.Fields(tried.Request)
		if name := t.routeName(web.Request{Method: words[0], Path: words[1]}); statuses[name] == 0 || statuses[name] >= http.StatusBadRequest {
			statuses[name] = tried.Status
		}
	}
	raced, readable, named := t.writeRouteNames(t.raced), t.writeRouteNames(t.readableWrites()), t.writeRouteNames(t.named)
	wasRead := slices.ContainsFunc(t.report.Tried, func(r faultResult) bool { // a crash ends a run before its reads are counted
		return r.ReadBack > 0 || r.Failure != nil && r.Failure != t.crash && r.Faults != racesGroup
	})
	chosen := len(t.named) > 0 && !t.scenario.Discover
	var namedRoutes, namedChecked int
	covered := map[string]bool{}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		c := routeCoverage{Route: name, Races: slices.Contains(raced, name), ReadBack: wasRead && slices.Contains(readable, name)}
		if strings.Contains(name, "{rest}") && t.registrationName(name) == name {
			t.warn(name + " counts as one route, but may serve several; list them in try.hurl")
		}
		hasInvariants := false
		switch {
		case c.Races || c.ReadBack:
			t.report.CheckedRoutes++
		case statuses[name] >= http.StatusBadRequest:
			c.Skipped = fmt.Sprint("rejected with status ", statuses[name])
		case slices.Contains(t.writeRouteNames(t.unchanged), name):
			c.Skipped = "succeeded, but changed no data"
		case slices.Contains(t.writeRouteNames(t.script), name):
			c.Skipped, hasInvariants = "sent, but neither interleaved nor read back", len(t.checks()) > 0 && !slices.Equal(t.faultNames, []string{racesGroup})
		case statuses[name] != 0:
			c.Skipped = "used only for the login or the setup"
		case chosen:
			c.Skipped = "not among the given requests"
		default:
			c.Skipped = "no safe and valid request was found"
		}
		t.report.Routes = append(t.report.Routes, c)
		if covered[name] = c.Skipped == "" || hasInvariants; slices.Contains(named, name) {
			if namedRoutes++; covered[name] {
				namedChecked++
			}
		}
	}
	why = t.uncheckedRequest(statuses, covered)
	if why == "" && t.seed == 0 && 2*namedChecked < namedRoutes {
		why = "fewer than half of the write routes that you named were checked"
	}
	if !chosen && t.seed == 0 && 2*t.report.CheckedRoutes < len(t.report.Routes) && !t.checkedHalfOfRegistrations() {
		return `fewer than half of the write routes were checked; "try init" drafts a scenario file in which you can correct or select the requests`
	}
	return why
}

// uncheckedRequest returns the reason why a route that the user has named was not checked, or "". statuses and covered
// are indexed by the names of routes.
func (t *serviceCommand) uncheckedRequest(statuses map[string]int, covered map[string]bool) string {
	required := t.named
	if t.requestsFile != "" { // a recording or an API description often has requests that cannot succeed
		required = t.named[:len(t.requestFlags)]
	}
	for _, r := range required {
		name := t.routeName(r)
		if status, sent := statuses[name]; sent && (status == 0 || status >= http.StatusBadRequest) && !r.Opens && !slices.Contains(t.writeRouteNames(t.raced), name) {
			return "no request to " + name + " succeeded; --verbose prints the responses"
		}
	}
	if t.seed != 0 || t.targetNodes(realServerNodes) != 0 && !t.selectsRaces() { // the flags select only some of the checks
		return ""
	}
	for _, c := range t.report.Routes {
		isLogin := slices.ContainsFunc(t.login, func(r web.Request) bool { return t.routeName(r) == c.Route }) // "try init" repeats it as a test
		if !covered[c.Route] && !isLogin && slices.Contains(t.writeRouteNames(required), c.Route) {
			return c.Route + " was not checked: " + c.Skipped + `; correct or remove the request, or move it below "# try: setup" in a scenario`
		}
	}
	return ""
}

// registrationName returns the name of a route, unless its path is a guess about a handler that inspects the request
// path. All such routes of one handler and method get the same name.
func (t *serviceCommand) registrationName(route string) string {
	for _, r := range t.routes {
		if r.Subtree != "" && route == nameOfRoute(&r) {
			return r.Method + " below " + r.Subtree
		}
	}
	return route
}

// checkedHalfOfRegistrations reports whether half of the write routes were checked, if the guessed paths of a handler
// count once for each method, and a guessed route counts only if it was checked. A wrong guess must not make the
// verdict undecided.
func (t *serviceCommand) checkedHalfOfRegistrations() bool {
	all, checked := map[string]bool{}, map[string]bool{}
	for _, c := range t.report.Routes {
		if c.Skipped != "" && slices.ContainsFunc(t.routes, func(r routes.Route) bool { return r.Guessed && nameOfRoute(&r) == c.Route }) {
			continue
		}
		name := t.registrationName(c.Route)
		if all[name] = true; c.Skipped == "" {
			checked[name] = true
		}
	}
	return len(checked) > 0 && 2*len(checked) >= len(all)
}

// readableWrites returns the writes of the workload whose values one of its reads returns.
func (t *serviceCommand) readableWrites() web.Requests {
	return slices.DeleteFunc(slices.Clone(t.workload), func(w web.Request) bool {
		return !slices.ContainsFunc(t.workload, func(r web.Request) bool { return (w.Writes() || w.Proves) && r.Reads() && r.About() == w.About() })
	})
}

// printCoverage prints the first lines of the summary.
func (t *serviceCommand) printCoverage() {
	if len(t.report.Routes) == 0 {
		return
	}
	count := func(has func(routeCoverage) bool) int {
		return len(t.report.Routes) - len(slices.DeleteFunc(slices.Clone(t.report.Routes), has))
	}
	t.printLine("summary", "%d of %d write routes checked: %d for races, %d for lost writes", t.report.CheckedRoutes, len(t.report.Routes),
		count(func(c routeCoverage) bool { return c.Races }), count(func(c routeCoverage) bool { return c.ReadBack }))
	for _, c := range t.report.Routes {
		if c.Skipped != "" {
			t.printLine("skipped", "%s: %s", c.Route, c.Skipped)
		}
	}
}
