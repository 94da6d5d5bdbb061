package try

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/sequitur-kv/sequitur/internal/try/output"
	"github.com/sequitur-kv/sequitur/internal/try/routes"
	"github.com/sequitur-kv/sequitur/internal/try/stepper"
)

func withDesk(t *testing.T) {
	t.Helper()
	skipUnless(t, "NETSIM_SERVERS", "make test-with WHAT=servers")
	t.Chdir("testdata/shop")
}

// raceDesk searches the program desk for races. args end with the package and its arguments.
func raceDesk(t *testing.T, want int, args ...string) string {
	t.Helper()
	return tryExpecting(t, want, slices.Concat([]string{"--faults", "races", "--schema", "desk/tables.txt"}, args)...)
}

// TestVariantsOfServerErrors checks that a 500 is a failure, even if a single statement causes it, unless it is a
// timeout.
func TestVariantsOfServerErrors(t *testing.T) {
	withDesk(t)
	out := raceDesk(t, output.ExitFailed, "-r", "POST /notes", "./desk")
	contains(t, out, "POST /notes fails with status 500", "(not yet committed)", "duplicate key")
	contains(t, raceDesk(t, output.ExitOK, "-r", "POST /charges", "./desk"), "timed out while try paused a request")
}

// TestVariantsOfLimits checks a race that needs both a choice from the schema and an amount near the balance.
func TestVariantsOfLimits(t *testing.T) {
	withDesk(t)
	out := raceDesk(t, output.ExitFailed, "--with", "seed ./desk seed", "-r", `POST /accounts/1/entries {"kind":"credit","amount":3}`, "./desk")
	contains(t, out, `{"kind":"debit","amount":351}`, "balance=-2")
}

// TestVariantsOfTokens checks a token that only the database reveals, and that only another user can redeem.
func TestVariantsOfTokens(t *testing.T) {
	withDesk(t)
	const user = ` {"email":"tester$client@example.com","password":"sesame"}`
	out := raceDesk(t, output.ExitFailed, "--login", "POST /signup"+user, "--login", "POST /login"+user,
		"-r", `POST /invitations {"email":"$value@example.com"}`, "-r", "POST /invitations/unknown/accept", "./desk")
	contains(t, out, "/accept get responses that no serial order produces", "POST /invitations/SECRET/accept")
}

// TestVariantsOfJobs checks that a job must not overwrite a request.
func TestVariantsOfJobs(t *testing.T) {
	withDesk(t)
	out := raceDesk(t, output.ExitFailed, "-r", "POST /reports", "-r", "POST /reports/$id/cancel", "./desk", "jobs")
	contains(t, out, "a background job overwrites the result of POST /reports/", "B: a background job", "desk/jobs.go:")
}

// TestVariantsOfPreparation checks the order of the commands, a second node, restarts, and a command that fails.
func TestVariantsOfPreparation(t *testing.T) {
	withDesk(t)
	const payout = `POST /accounts/1/payouts {"amount":1}`
	tryExpecting(t, output.ExitOK, "--with", "migrate ./desk migrate", "--with", "seed ./desk seed", "--machines", "2", "--faults", "restart",
		"--check", "select from accounts where id > 1", "-r", payout, "./desk", "fixed")
	out := tryExpecting(t, output.ExitUndecided, "--with", "seed ./desk seed", "--with", "migrate ./desk migrate", "-r", payout, "./desk")
	contains(t, out, "the command seed (./desk seed) failed", `relation "accounts" does not exist`)
}

// TestVariantsOfDesk checks that try finds each race of the desk without help, and none once they are fixed.
func TestVariantsOfDesk(t *testing.T) {
	skipUnless(t, "NETSIM_RACES", "make test-with WHAT=servers NETSIM_RACES=1")
	withDesk(t)
	out := raceDesk(t, output.ExitFailed, "--with", "seed ./desk seed", "./desk", "jobs")
	contains(t, out, "/refresh leave data", "/reset get responses", "GET /confirm?token=",
		"/accept get responses", "/entries leave data", "/payouts leave data", "/labels fails with", "/notes fails with",
		"/coins and a background job lose an update", "overwrites the result of POST /reports/$report_id/cancel")
	raceDesk(t, output.ExitOK, "--with", "seed ./desk seed", "./desk", "jobs", "fixed")
}

func TestSchemaHints(t *testing.T) {
	fields := []routes.Field{{Name: "status", Hints: []string{"late", "paid"}}, {Name: "accountKind"}, {Name: "note"}}
	addSchemaHints(fields, "/deliveries/{id}", []stepper.Enumeration{
		{Table: "accounts", Column: "status", Values: []string{"frozen"}},
		{Table: "accounts", Column: "kind", Values: []string{"loan"}},
		{Table: "deliveries", Column: "status", Values: []string{"new", "paid"}},
	})
	got := [][]string{fields[0].Hints, fields[1].Hints, fields[2].Hints}
	if diff := cmp.Diff([][]string{{"new", "paid", "late"}, {"loan"}, nil}, got); diff != "" {
		t.Error(diff)
	}
}
