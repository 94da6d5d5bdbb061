package try

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/sequitur-kv/sequitur/internal/try/needs"
	"github.com/sequitur-kv/sequitur/internal/try/routes"
	"github.com/sequitur-kv/sequitur/internal/try/scenario"
	"github.com/sequitur-kv/sequitur/internal/try/stepper"
	"github.com/sequitur-kv/sequitur/internal/try/survey"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// serviceCommand is one invocation of "try PACKAGE", which tests a service. It holds the flags, what has been
// discovered about the service, and the report.
type serviceCommand struct {
	console

	flags              *pflag.FlagSet
	pkg                string
	arguments          []string
	requestFlags       []string
	requestsFile       string
	scenarioFile       string
	checkFlags         []string
	drafting           bool // the command is "try init"
	logins, headers    []string
	nodeName           string
	nodeCount          int
	withFlags, env     []string
	realFlags, schemas []string
	files              []string
	tags               string
	port               int
	faultNames         []string
	seed               uint64
	seeds              int
	timeLimit          time.Duration
	testFile           string
	json, verbose      bool

	needs          *needs.Requirements // the requirements in use
	fallbackNeeds  *needs.Requirements // those to try if the service cannot be tested with needs; may be nil
	guessing       bool                // the fallbacks are in use
	heldLines      *strings.Builder    // if not nil, it receives the lines of the report
	portsInDoubt   bool                // the service serves several ports, or dials one that only a guess assigns to a server
	dialedTooEarly bool                // a preparation tried to connect to the service
	routes         []routes.Route
	machines       []*machineGroup
	servers        []*server
	schema         []needs.SQLScript // from --schema
	schemaError    string            // describes an SQL script that a server rejected
	firstErrorLine string            // the program's error output at its first 5xx response
	unavailable    []string          // servers that the program dialed and that try cannot provide
	login          web.Requests
	scenario       scenario.Scenario
	named          web.Requests   // the requests that the user specified
	workload       web.Requests   // the requests whose responses are checked for lost and duplicate writes
	script         web.Requests   // all requests; see survey.Result
	raced          web.Requests   // the writes that were checked for races
	unchanged      web.Requests   // writes that succeeded in the search for races, but changed no data
	survey         survey.Result  // the findings of the trial requests
	validated      []survey.Trait // the statuses of the scenario, run from top to bottom
	crash          *failureReport // a crash during the trial requests
	pace           netsim.Time    // the delay between requests that avoids the service's rate limit
	noHTTP         bool           // the program does not serve HTTP
	report         serviceReport
}

// run implements the command. It builds the program, discovers how its requests behave without faults, and then runs it
// with faults.
func (t *serviceCommand) run(ctx context.Context) error {
	if err := t.parseFlags(); err != nil {
		return err
	}
	if err := t.analyzeSource(ctx); err != nil {
		return err
	}
	if all := t.needs.Alternatives; len(all) > 1 {
		t.needs, t.fallbackNeeds = all[0], all[1]
	}
	t.selectServers()
	t.collectSettingSecrets()
	defer t.closeServers(func(*server) bool { return true })
	started := make(chan error, 1)
	building, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		err := t.startRealServers(ctx)
		if started <- err; err != nil && !t.fallbacksMayAvoid(err) {
			stop()
		}
	}()
	built := t.buildPrograms(building)
	serverErr := <-started
	if serverErr != nil && !t.fallbacksMayAvoid(serverErr) && (built == nil || errors.Is(built, stepper.ErrInterrupted)) {
		return serverErr
	}
	if built != nil {
		return built
	}
	unusable := t.discover(ctx)
	if serverErr != nil && unusable != nil && t.crash == nil {
		return serverErr
	}
	return t.testService(ctx, unusable)
}

// testService tests the programs after the discovery of their workload, which has returned the error unusable.
func (t *serviceCommand) testService(ctx context.Context, unusable error) error {
	if t.drafting && len(t.script)+len(t.survey.Rejected) > 0 {
		return t.writeDraft(ctx)
	}
	if t.drafting || unusable != nil && t.crash == nil {
		return t.reportUndecided(cmp.Or(unusable, errors.New("found no request to write to a scenario file")))
	}
	if unusable == nil {
		if err := t.validateScenario(ctx); err != nil {
			return err
		}
	}
	if t.crash != nil {
		t.addResult(faultResult{Faults: "none", Runs: 1, Verdict: lab.Violated.String(), Failure: t.crash})
	}
	for _, g := range t.selectedFaultGroups() {
		switch {
		case unusable != nil, ctx.Err() != nil, t.noHTTP && !g.killsProcess, t.programLostAllDataOnRestart() && g.killsProcess:
		case g.name == racesGroup:
			t.searchRaces(ctx)
		case !t.noHTTP && len(t.named)+len(t.raced)+len(t.readableWrites())+len(t.checks()) == 0: // nothing could be checked
		case g.name != "none" || t.crash == nil:
			t.runFaultGroup(ctx, g)
		}
	}
	if len(t.report.Tried) == 0 && len(t.readableWrites()) == 0 && !t.noHTTP && ctx.Err() == nil {
		return t.reportUndecided(t.noWorkloadError())
	}
	if t.testFile != "" {
		if err := t.writeTest(ctx); err != nil {
			return err
		}
	}
	return t.printVerdict(ctx.Err() != nil)
}

// parseFlags parses and validates the flag values before any slow work starts.
func (t *serviceCommand) parseFlags() (err error) {
	t.collectFlagSecrets()
	if t.workload, err = t.parseRequests(); err != nil {
		return err
	}
	for _, line := range t.headers {
		if name, _, found := strings.Cut(line, ":"); !found || strings.ContainsAny(name, " \t") || name == "" || strings.ContainsAny(line, "\r\n") {
			return errors.New(`--header: want one line of the form "NAME: VALUE", such as "X-API-Key: secret"`)
		}
	}
	if t.login, err = t.parseRequestFlag("--login", t.logins); err != nil {
		return err
	}
	if err := errors.Join(t.validateTestFileName(), t.validateFaultFlags(), t.readScenario()); err != nil {
		return err
	}
	t.named = t.workload
	for i, v := range t.env {
		if name, _, found := strings.Cut(v, "="); !found || name == "" {
			return fmt.Errorf("the value of --env flag number %d is not of the form NAME=VALUE", i+1) // not quoted: a value without a name may be a secret
		}
	}
	if err := t.parseServerFlags(); err != nil {
		return err
	}
	t.machines, err = t.machineGroupsFromFlags()
	return err
}

// warn adds warnings to the report, except those that it already has.
func (t *serviceCommand) warn(texts ...string) {
	for _, text := range texts {
		if !slices.Contains(t.report.Warnings, text) {
			t.report.Warnings = append(t.report.Warnings, text)
		}
	}
}

// printLine prints a labeled line of the report, unless --json is set.
func (t *serviceCommand) printLine(label, format string, args ...any) {
	var to io.Writer = t.out
	if t.heldLines != nil {
		to = t.heldLines
	}
	if !t.json {
		_, _ = fmt.Fprintf(to, "  %-10s %s\n", label, fmt.Sprintf(format, args...))
	}
}

// oneLine replaces each run of white space in a text with one space.
func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }
