package try

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/try/needs"
	"github.com/sequitur-kv/sequitur/internal/try/output"
	"github.com/sequitur-kv/sequitur/internal/try/survey"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/outside"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// tryExpecting runs the command with one seed by default, checks its exit code, and returns its output.
func tryExpecting(t *testing.T, want int, args ...string) string {
	t.Helper()
	code, out, stderr := try(t, append([]string{"--seeds", "1"}, args...)...)
	if code != want {
		t.Errorf("%q: exit code %d, want %d:\n%s%s", args, code, want, out, stderr)
	}
	return out + stderr
}

func writeScenario(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "try.hurl")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

const topUps = `# try: setup
POST {{host}}/wallets
{"label": "{{value}}"}
HTTP 200
[Captures]
wallet: jsonpath "$.id"

# try: test
POST {{host}}/wallets/{{wallet}}/topups
{"amount": 7}
`

// sixRaces has one request for each race of the shop, which spares the search most of its pairs.
const sixRaces = `# try: login
POST /register
{"email": "u{{client}}", "password": "sesame"}
POST /login
{"email": "u{{client}}", "password": "sesame"}
# try: setup
POST /events
{"title": "first"}
[Captures]
event: jsonpath "$.id"
POST /wallets
{}
[Captures]
other: jsonpath "$.id"
` + topUps + `POST /transfers
{"from": {{wallet}}, "to": {{other}}, "amount": 0}
POST /events/{{event}}/tickets
POST /vouchers/SPRING/redeem
POST /guards/1/rest
PUT /events/{{event}}
{"title": "{{value}}"}
GET /events/{{event}}
`

// TestVariantsOfTopUp checks the six races of the shop, the fix of its lost update, and a check that only faults can
// violate.
func TestVariantsOfTopUp(t *testing.T) {
	skipUnless(t, "NETSIM_SERVERS", "make test-with WHAT=servers")
	t.Chdir("testdata/shop")
	skipShrinking(t)
	path := writeScenario(t, topUps)
	out := tryExpecting(t, output.ExitFailed, "--scenario", writeScenario(t, sixRaces), "--faults", "races", ".")
	contains(t, out, "/redeem get responses", "/topups leave data", "/tickets leave data", "/rest leave data", "GET /events/$event leave data", "deadlock: ")
	_, seed, _ := strings.Cut(regexp.MustCompile(`--seed \d+`).FindString(out), " ") // of the top-up, in any scenario
	out = tryExpecting(t, output.ExitFailed, "--scenario", path, "--faults", "races", "--seed", seed, ".")
	contains(t, out, "table wallets: {balance=7 ", "table wallets: {balance=14 ", "[1, 7, 0]", "1 of 10 write routes checked", "POST /transfers: not among the given requests")
	if !regexp.MustCompile(`\| main.go:1\d\d: select balance`).MatchString(out) {
		t.Errorf("the second column does not show the line of the handler:\n%s", out)
	}
	const balanced = "select id from wallets w where balance <> (select sum(amount) from ledger where wallet = w.id)"
	out = tryExpecting(t, output.ExitFailed, "--scenario", path, "--check", balanced, "--faults", "connections", "--seeds", "3", ".", "fixed")
	contains(t, out, "broken connections       check failed")
	contains(t, tryExpecting(t, output.ExitUndecided, "--scenario", path, "--faults", "races", "--seed", "1", "."), "have this --seed")
	tryExpecting(t, output.ExitOK, "--scenario", path, "--check", balanced, "--faults", "races", "--seed", seed, ".", "fixed")
	out = tryExpecting(t, output.ExitOK, "--scenario", path, "--check", balanced, "--faults", "races", "--seed", seed, ".", "reconciled")
	contains(t, out, "only after a delay")

	const user = `{"email": "u{{client}}@example.com", "password": "sesame"}`
	path = writeScenario(t, "# try: setup\nPOST /register\n"+user+"\n# try: test\nPOST /login\n"+user)
	contains(t, tryExpecting(t, output.ExitUndecided, "--scenario", path, "--faults", "races", "."), "POST /login: succeeded, but changed no data")
}

// TestVariantsOfShop checks that try finds each race of the shop without help, and none once they are fixed.
func TestVariantsOfShop(t *testing.T) {
	skipUnless(t, "NETSIM_RACES", "make test-with WHAT=servers NETSIM_RACES=1")
	t.Chdir("testdata/shop")
	var report serviceReport
	_, out, _ := try(t, "--json", "--faults", "races", ".")
	if err := json.Unmarshal([]byte(out), &report); err != nil || len(report.Tried) != 6 {
		t.Fatalf("want 6 races; error %v in:\n%s", err, out)
	}
	contains(t, out, "/redeem get responses", "/topups leave data", "/tickets leave data", "/rest leave data", "GET /events/$event_id leave data", "deadlock: ")

	draft := filepath.Join(t.TempDir(), "try.hurl")
	if code, out, stderr := try(t, "init", "--scenario", draft, "."); code != output.ExitOK {
		t.Fatalf("try init: exit code %d:\n%s%s", code, out, stderr)
	}
	contains(t, tryExpecting(t, output.ExitOK, "--scenario", draft, "--faults", "none", ".", "fixed"), "9 of 10 write routes checked", "POST /login: succeeded, but changed no data")
	contains(t, tryExpecting(t, output.ExitError, "--scenario", writeScenario(t, topUps), "--check", "select * from missing", "."), "cannot run the check")
}

// TestVariantsOfGames checks that generated values neither hide a race nor cause a false alarm.
func TestVariantsOfGames(t *testing.T) {
	skipUnless(t, "NETSIM_SERVERS", "make test-with WHAT=servers")
	t.Chdir("testdata/shop")
	races := func(want int, first, second string, args ...string) string {
		return tryExpecting(t, want, append([]string{"--faults", "races", "-r", first, "-r", second, "./games"}, args...)...)
	}
	contains(t, races(output.ExitFailed, "POST /badges", `PUT /guards/1 {"active":true}`), "/badges leave data", "/guards/1 leave data")
	contains(t, races(output.ExitUndecided, "POST /spin", "GET /users"), "may lose an update of table wallets.balance")
	if os.Getenv("NETSIM_RACES") != "" {
		tryExpecting(t, output.ExitOK, "--faults", "races", "./games", "fixed")
	}
	races(output.ExitOK, "PUT /user", "GET /users")
	contains(t, races(output.ExitFailed, "POST /carts", "POST /toggle"), "/carts leave data", "repeated IDs in table items: [cart]", "/toggle can fail and leave a row in ledger")
}

// TestVariantsOfTeams checks that two members of a team compete to leave it, if each request names a new team, and if
// the setup has a spare member.
func TestVariantsOfTeams(t *testing.T) {
	skipUnless(t, "NETSIM_SERVERS", "make test-with WHAT=servers")
	t.Chdir("testdata/shop")
	for _, body := range []string{`{"name":"$value","team":"$value"}`, `{"name":"$value","team":"a","new":true}`} {
		out := tryExpecting(t, output.ExitFailed, "--faults", "races", "-r", "POST /staff "+body, "-r", "DELETE /staff/$id", "./games")
		contains(t, out, "table staff: no such row")
	}
	check := []string{"--faults", "races", "-r", `POST /staff {"name":"$value"}`, "--check"}
	contains(t, tryExpecting(t, output.ExitError, append(check, "select count(*) from staff", "./games")...), "returns rows before any request")
	contains(t, tryExpecting(t, output.ExitFailed, append(check, "select * from staff", "./games")...), "does not need concurrency")
}

// TestVariantsOfReplicas checks that a mutex does not pass for a fix if the service runs on several nodes.
func TestVariantsOfReplicas(t *testing.T) {
	skipUnless(t, "NETSIM_SERVERS", "make test-with WHAT=servers")
	t.Chdir("testdata/shop")
	out := tryExpecting(t, output.ExitFailed, "--faults", "races", "--machines", "2", "-r", "POST /badges", "./games", "fixed")
	contains(t, out, "B: POST /badges (on the second node)")
	if !regexp.MustCompile(`\| \S*main.go:\d+: select label`).MatchString(out) {
		t.Errorf("the second column does not show the read of the second node:\n%s", out)
	}
}

// TestVariantsOfServers checks that the scenario from "try init" reveals races in MySQL and in Redis.
func TestVariantsOfServers(t *testing.T) {
	withServers(t)
	draft := filepath.Join(t.TempDir(), "try.hurl")
	if code, out, stderr := try(t, "init", "--scenario", draft, "./others"); code != output.ExitOK {
		t.Fatalf("try init: exit code %d:\n%s%s", code, out, stderr)
	}
	out := tryExpecting(t, output.ExitFailed, "--scenario", draft, "--faults", "races", "./others")
	contains(t, out, "/visits get responses", "/welcome leave data", "[welcome]", "4 of 4 write routes checked")
}

// newEvidence returns evidence about a service without servers, for a test to fill in.
func newEvidence(o serviceOptions) *evidence {
	return &evidence{options: &o, subject: &subject{}, discovery: discovery{deployment: &deployment{servers: &serverSet{}, needs: &needs.Requirements{}}}}
}

// printed returns the end of the report for a verdict.
func printed(e *evidence, v verdict) string {
	var out strings.Builder
	_ = newServiceCommand(newConsole(&out, &out), e.options).printVerdict(e, v)
	return out.String()
}

func TestUnreliableRead(t *testing.T) {
	write := web.Request{Method: "POST", Path: "/scores"}
	for want, named := range map[string]web.Requests{"holds": {write}, "undecided": {write, {Path: "/scores"}}} {
		e := newEvidence(serviceOptions{})
		e.subject.user.named, e.workload.Doubts = named, []string{"GET /scores lacks a value"}
		e.results = testResults{raced: named[:1], tried: []faultResult{{Faults: racesGroup, Verdict: "holds"}}}
		contains(t, printed(e, e.decide(false)), want, e.workload.Doubts[0])
		e.workload.Stale = true
		contains(t, newServiceReport(e, e.decide(false), nil).Verdict, "undecided")
	}
}

// TestCrashes checks that a panic or an exit fails the run, although the process is restarted.
func TestCrashes(t *testing.T) {
	for path, want := range map[string][]string{
		"/handler":   {"an HTTP handler of s1 panicked", "actions/main.go:"},
		"/recovered": {"an HTTP handler of s1 panicked", "actions/main.go:"},
		"/goroutine": {"s1 crashed with panic: planted", "actions/main.go:"},
		"/later":     {"s1 exited unexpectedly with status 1", " sends to s1"},
		"/exit":      {"s1 exited unexpectedly with status 0"},
	} {
		contains(t, tryExpecting(t, output.ExitFailed, "--faults", "none", "-r", "POST /crash"+path, "./testdata/actions"), want...)
	}
}

func TestScenarioExpectations(t *testing.T) {
	for rest, want := range map[string]string{"HTTP 201": ":1: want status 201, got 200", "[Captures]\na: jsonpath \"$.missing\"": ":1: cannot capture a"} {
		contains(t, tryExpecting(t, output.ExitError, "--scenario", writeScenario(t, "POST /orders\n{\"item\":\"x\"}\n"+rest), "./testdata/orders"), want)
	}
}

func TestScenarioSecrets(t *testing.T) {
	t.Setenv("HURL_SECRET_client_id", "northwind")
	t.Setenv("HURL_SECRET_key", "open$sesame")
	var out strings.Builder
	c := newServiceCommand(newConsole(&out, &out), &serviceOptions{scenarioFile: writeScenario(t, "GET /a/{{client_id}}/{{key}}/$top")})
	var user userRequests
	if err := c.readScenario(&user); err != nil {
		t.Fatal(err)
	}
	c.log.printLine("key", "%s", user.named[0].About())
	contains(t, out.String(), "/a/SECRET/SECRET/$top")
}

func TestCoverage(t *testing.T) {
	pay, ship := web.Request{Method: "POST", Path: "/orders/$id/pay"}, web.Request{Method: "POST", Path: "/orders/1/ship"}
	typo, hang, cart := web.Request{Method: "GET", Path: "/odrers"}, web.Request{Method: "GET", Path: "/slow"}, web.Request{Method: "GET", Path: "/cart"}
	for _, test := range []struct {
		named web.Requests
		want  string
	}{
		{nil, "undecided  fewer than half"},
		{web.Requests{pay}, "; 2 write routes skipped"},
		{web.Requests{pay, ship}, "undecided  no request to POST /orders/{id}/ship succeeded"},
		{web.Requests{pay, typo}, "undecided  no request to GET /odrers succeeded"},
		{web.Requests{pay, hang}, "undecided  no request to GET /slow succeeded"},
		{web.Requests{pay, cart}, "holds"},
	} {
		e := newEvidence(serviceOptions{})
		e.subject.user.named = test.named
		e.subject.routes = routeTable{{Method: "DELETE", Path: "/orders/{id}"}, {Method: "POST", Path: "/orders/{id}/pay"}, {Method: "POST", Path: "/orders/{id}/ship"}}
		e.workload = workload{
			Script:  web.Requests{pay},
			Skipped: []survey.Trait{{Request: ship.String(), Status: 403}, {Request: typo.String(), Status: 404}},
			Traits:  []survey.Trait{{Request: cart.String(), Status: 404}},
		}
		e.validated = []survey.Trait{{Request: hang.String()}, {Request: cart.String(), Status: 200}}
		e.results = testResults{raced: web.Requests{pay}, tried: []faultResult{{Faults: racesGroup, Verdict: "holds"}}}
		contains(t, printed(e, e.decide(false)), "1 of 3 write routes checked", "DELETE /orders/{id}: ", "/ship: rejected with status 403", test.want)
	}
}

func TestCoverageOfNamedRoutes(t *testing.T) {
	named := web.Requests{{Method: "POST", Path: "/a"}, {Method: "POST", Path: "/b"}, {Method: "POST", Path: "/c"}}
	for name, test := range map[string]struct {
		options   serviceOptions
		user      userRequests
		unchanged web.Requests
		raced     int
		want      string
	}{
		"all":                {raced: 3},
		"all but one":        {raced: 2, want: "POST /c was not checked: sent, but neither interleaved nor read back"},
		"unchanged":          {unchanged: named[2:], raced: 2, want: "POST /c was not checked: succeeded, but changed no data"},
		"check without runs": {user: userRequests{checks: []string{"select 1"}}, options: serviceOptions{faultNames: []string{racesGroup}}, raced: 2, want: "POST /c was not checked"},
		"login":              {user: userRequests{login: named[2:]}, raced: 2},
		"one seed":           {options: serviceOptions{seed: 7}, raced: 1},
		"most of a file":     {options: serviceOptions{requestsFile: "api.har"}, raced: 2},
		"little of a file":   {options: serviceOptions{requestsFile: "api.har"}, raced: 1, want: "fewer than half of the write routes that you named"},
	} {
		e := newEvidence(test.options)
		e.subject.user, e.results = test.user, testResults{raced: named[:test.raced], unchanged: test.unchanged}
		e.subject.user.named, e.workload.Script = named, named
		if got := e.measureCoverage().why; !strings.HasPrefix(got, test.want) || test.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

// TestFailingRequestBesideFile checks that a --request must succeed, unlike the requests of a file.
func TestFailingRequestBesideFile(t *testing.T) {
	for failing, want := range map[string]bool{"GET /flag": true, "GET /file": false} {
		e := newEvidence(serviceOptions{requestFlags: []string{"GET /flag"}, requestsFile: "api.har"})
		e.subject.user.named = web.Requests{{Method: "GET", Path: "/flag"}, {Method: "GET", Path: "/file"}}
		e.workload.Traits = []survey.Trait{{Request: failing, Status: 404}}
		if why := e.measureCoverage().why; (why != "") != want {
			t.Errorf("%s fails: got %q, want undecided = %t", failing, why, want)
		}
	}
}

// TestCoverageOfCurlReads checks that a curl command without -X counts as a read, and that it must succeed.
func TestCoverageOfCurlReads(t *testing.T) {
	for status, want := range map[int]string{200: "", 404: "no request to GET /b succeeded; --verbose prints the responses"} {
		var out strings.Builder
		e := newEvidence(serviceOptions{nodeName: "s", nodeCount: 1, seeds: 1})
		e.options.requestFlags = []string{"POST /a", "curl localhost/a", "curl localhost/b", "curl -I localhost/a"}
		var err error
		if e.subject, err = newServiceCommand(newConsole(&out, &out), e.options).parseFlags(); err != nil {
			t.Fatal(err)
		}
		e.results.raced, e.workload.Traits = e.subject.user.named[:1], []survey.Trait{{Request: "GET /b", Status: status}}
		if got := e.measureCoverage(); got.why != want || len(got.routes) != 1 {
			t.Errorf("status %d: got %q and the write routes %v, want %q and only POST /a", status, got.why, got.routes, want)
		}
	}
}

func TestSecretsInStatements(t *testing.T) {
	const random = "q7Zk2Xw9Lp4Vb8Nc3Rt6Ym1D"
	for want, s := range map[string]program.Statement{
		"[ann SECRET bob SECRET]": {Text: "insert into u(name, at, `pin`) values (?, f(1, 2), ?), (?, '?', ?)", Parameters: []string{"ann", "4711", "bob", "0815"}},
		"[7 SECRET]":              {Text: `update u set "reset_token" = $2 where id = $1`, Parameters: []string{"7", "letmein"}},
		"[SECRET SECRET]":         {Text: "select f($1, $2)", Parameters: []string{random, "$2a$04$ab.cd/" + random[:9]}},
		"('ann', 'SECRET')":       {Text: "insert into u(name, password) values ('ann', 'sesame')"},
		"SET login:SECRET 7":      {Text: "SET login:" + random + " 7"},
		"GET session:SECRET ":     {Text: "GET session:3f2a9c1e-7b4d-4e8a-9c3b-1d5e7f9a2b4c"},
	} {
		var out strings.Builder
		c := newConsole(&out, &out)
		c.maskStatement(&s)
		contains(t, c.secrets.Mask(fmt.Sprintln(s.Text, s.Parameters)), want)
	}
	var out strings.Builder
	c := newConsole(&out, &out)
	tester := faultTester{console: c, log: &transcript{out: c.out}}
	tester.addResult(faultResult{Faults: "none", Verdict: "violated", Failure: &failureReport{Rule: outside.CheckRule, Details: `[{"invite":"` + random + `"}]`}})
	contains(t, out.String(), `"invite":"SECRET"`)
}

// TestVariantsOfLimiter checks a race between reads, which only the expiry of a Redis key reveals. The fixed service has
// no write, so it cannot pass.
func TestVariantsOfLimiter(t *testing.T) {
	skipUnless(t, "NETSIM_SERVERS", "make test-with WHAT=servers")
	args := []string{"--faults", "races", "--real", "redis", "./testdata/limiter"}
	contains(t, tryExpecting(t, output.ExitFailed, args...), "GET /quote leave a Redis key without the expiry", "key: hits")
	tryExpecting(t, output.ExitUndecided, append(args, "fixed")...)
}
