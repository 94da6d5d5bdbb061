package try

import (
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/try/output"
	"github.com/sequitur-kv/sequitur/internal/try/routes"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// TestRequestFallbacks checks that try guesses the login, paths, bounds and unique numbers of a service, and that flags
// and a scenario file replace those guesses.
func TestRequestFallbacks(t *testing.T) {
	run := func(args ...string) string {
		return tryExpecting(t, output.ExitOK, append(args, "--seeds", "2", "--faults", "none", "--env", "ADMIN_PASSWORD=c0nfigured-pass", "./testdata/guarded")...)
	}
	out := run()
	contains(t, out, `{"Username":"admin","Password":"SECRET"}   200`, `POST /api/notes {"Text":"aaaaaaaaaaaaaa$value"}   200   adds`,
		`POST /api/readings {"Level":$number}   200   adds`, "2 of 3 write routes checked")

	const login, note = `{"Username":"ann","Password":"of-ann"}`, `{"Text":"a note that is long enough `
	for _, args := range [][]string{
		{"--login", "POST /login " + login, "-r", "POST /api/notes " + note + `$value"}`, "-r", "GET /api/notes"},
		{"--scenario", writeScenario(t, "# try: discover\n# try: login\nPOST /login\n"+login+"\n# try: test\nPOST /api/notes\n"+note+`{{value}}"}`)},
	} {
		out := run(args...)
		if contains(t, out, `"Username":"ann"`, note+`$value"}   200   adds`); strings.Contains(out, `"admin"`) || strings.Contains(out, "aaaa") {
			t.Errorf("%q did not replace the guesses:\n%s", args, out)
		}
	}
}

// TestWrongGuessesKeepPass checks that guessed routes, writes and reads do not count against a correct service.
func TestWrongGuessesKeepPass(t *testing.T) {
	for _, variant := range []string{"", "large", "highest"} {
		out := tryExpecting(t, output.ExitOK, "--seeds", "2", "--faults", "none", "--env", "VARIANT="+variant, "./testdata/misleading")
		contains(t, out, "1 of 6 write routes checked")
	}
}

// TestCoverageOfGuessedPaths checks that the guessed paths of a handler count against the verdict once for each method.
func TestCoverageOfGuessedPaths(t *testing.T) {
	checked := web.Requests{{Method: "POST", Path: "/a/x"}}
	for _, test := range []struct {
		methods, subtree string
		holds            bool
	}{
		{"POST POST POST", "/a/", true},
		{"POST PUT PUT", "/a/", true},
		{"POST PUT PATCH", "/a/", false},
		{"POST POST POST", "", false},
	} {
		e := newEvidence(serviceOptions{})
		e.workload.Script, e.results.raced = checked, checked
		for i, method := range strings.Fields(test.methods) {
			e.subject.routes = append(e.subject.routes, routes.Route{Method: method, Path: "/a/" + "xyz"[i:i+1], Subtree: test.subtree})
		}
		if got := e.measureCoverage(); (got.why == "") != test.holds || len(got.routes) != 3 {
			t.Errorf("%+v: got %q and the routes %v", test, got.why, got.routes)
		}
	}
}
