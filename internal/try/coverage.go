package try

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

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

// coverage describes how the write routes were checked.
type coverage struct {
	routes   []routeCoverage
	checked  int    // the number of routes that were checked for races or lost writes
	why      string // the reason why the coverage is too low for a pass, or ""
	warnings []string
}

// measureCoverage determines how each write route was checked, and whether that suffices.
func (e *evidence) measureCoverage() (measured coverage) {
	names, statuses := e.subject.routes.writeRouteNames(slices.Concat(e.workload.Script, e.subject.user.named)), map[string]int{}
	for _, r := range e.subject.routes {
		if r.Method != http.MethodGet && (r.Method != "" || r.Body != routes.None) {
			names = append(names, nameOfRoute(&r))
		}
	}
	for _, tried := range slices.Concat(e.workload.Skipped, e.workload.Traits, e.validated) {
		words := strings.Fields(tried.Request)
		if name := e.subject.routes.routeName(web.Request{Method: words[0], Path: words[1]}); statuses[name] == 0 || statuses[name] >= http.StatusBadRequest {
			statuses[name] = tried.Status
		}
	}
	raced, readable, named := e.subject.routes.writeRouteNames(e.results.raced), e.subject.routes.writeRouteNames(e.workload.readableWrites()), e.subject.routes.writeRouteNames(e.subject.user.named)
	wasRead := slices.ContainsFunc(e.results.tried, func(r faultResult) bool { // a crash ends a run before its reads are counted
		return r.ReadBack > 0 || r.Failure != nil && r.Failure != e.crash && r.Faults != racesGroup
	})
	chosen := len(e.subject.user.named) > 0 && !e.subject.user.scenario.Discover
	var namedRoutes, namedChecked int
	covered := map[string]bool{}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		c := routeCoverage{Route: name, Races: slices.Contains(raced, name), ReadBack: wasRead && slices.Contains(readable, name)}
		if strings.Contains(name, "{rest}") && e.subject.routes.registrationName(name) == name {
			measured.warnings = append(measured.warnings, name+" counts as one route, but may serve several; list them in try.hurl")
		}
		hasInvariants := false
		switch {
		case c.Races || c.ReadBack:
			measured.checked++
		case statuses[name] >= http.StatusBadRequest:
			c.Skipped = fmt.Sprint("rejected with status ", statuses[name])
		case slices.Contains(e.subject.routes.writeRouteNames(e.results.unchanged), name):
			c.Skipped = "succeeded, but changed no data"
		case slices.Contains(e.subject.routes.writeRouteNames(e.workload.Script), name):
			c.Skipped, hasInvariants = "sent, but neither interleaved nor read back", len(e.subject.user.checks) > 0 && !slices.Equal(e.options.faultNames, []string{racesGroup})
		case statuses[name] != 0:
			c.Skipped = "used only for the login or the setup"
		case chosen:
			c.Skipped = "not among the given requests"
		default:
			c.Skipped = "no safe and valid request was found"
		}
		measured.routes = append(measured.routes, c)
		if covered[name] = c.Skipped == "" || hasInvariants; slices.Contains(named, name) {
			if namedRoutes++; covered[name] {
				namedChecked++
			}
		}
	}
	measured.why = e.uncheckedRequest(measured.routes, statuses, covered)
	if measured.why == "" && e.options.seed == 0 && 2*namedChecked < namedRoutes {
		measured.why = "fewer than half of the write routes that you named were checked"
	}
	if !chosen && e.options.seed == 0 && 2*measured.checked < len(measured.routes) && !checkedHalfOfRegistrations(e.subject.routes, measured.routes) {
		measured.why = `fewer than half of the write routes were checked; "try init" drafts a scenario file in which you can correct or select the requests`
	}
	return measured
}

// uncheckedRequest returns the reason why a route that the user has named was not checked, or "". statuses and covered
// are indexed by the names of routes.
func (e *evidence) uncheckedRequest(all []routeCoverage, statuses map[string]int, covered map[string]bool) string {
	required := e.subject.user.named
	if e.options.requestsFile != "" { // a recording or an API description often has requests that cannot succeed
		required = e.subject.user.named[:len(e.options.requestFlags)]
	}
	for _, r := range required {
		name := e.subject.routes.routeName(r)
		if status, sent := statuses[name]; sent && (status == 0 || status >= http.StatusBadRequest) && !r.Opens && !slices.Contains(e.subject.routes.writeRouteNames(e.results.raced), name) {
			return "no request to " + name + " succeeded; --verbose prints the responses"
		}
	}
	if e.options.seed != 0 || e.deployment.servers.hasReal() && !e.options.selectsRaces() { // the flags select only some of the checks
		return ""
	}
	for _, c := range all {
		isLogin := slices.ContainsFunc(e.subject.user.login, func(r web.Request) bool { return e.subject.routes.routeName(r) == c.Route }) // "try init" repeats it as a test
		if !covered[c.Route] && !isLogin && slices.Contains(e.subject.routes.writeRouteNames(required), c.Route) {
			return c.Route + " was not checked: " + c.Skipped + `; correct or remove the request, or move it below "# try: setup" in a scenario`
		}
	}
	return ""
}

// checkedHalfOfRegistrations reports whether half of the write routes were checked, if the guessed paths of a handler
// count once for each method, and a guessed route counts only if it was checked. A wrong guess must not make the
// verdict undecided.
func checkedHalfOfRegistrations(table routeTable, measured []routeCoverage) bool {
	all, checked := map[string]bool{}, map[string]bool{}
	for _, c := range measured {
		if c.Skipped != "" && slices.ContainsFunc(table, func(r routes.Route) bool { return r.Guessed && nameOfRoute(&r) == c.Route }) {
			continue
		}
		name := table.registrationName(c.Route)
		if all[name] = true; c.Skipped == "" {
			checked[name] = true
		}
	}
	return len(checked) > 0 && 2*len(checked) >= len(all)
}

// printCoverage prints the first lines of the summary.
func printCoverage(log *transcript, measured coverage) {
	if len(measured.routes) == 0 {
		return
	}
	count := func(has func(routeCoverage) bool) int {
		return len(measured.routes) - len(slices.DeleteFunc(slices.Clone(measured.routes), has))
	}
	log.printLine("summary", "%d of %d write routes checked: %d for races, %d for lost writes", measured.checked, len(measured.routes),
		count(func(c routeCoverage) bool { return c.Races }), count(func(c routeCoverage) bool { return c.ReadBack }))
	for _, c := range measured.routes {
		if c.Skipped != "" {
			log.printLine("skipped", "%s: %s", c.Route, c.Skipped)
		}
	}
}
