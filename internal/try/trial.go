package try

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/cmd/try/needs"
	"github.com/sequitur-kv/sequitur/cmd/try/routes"
	"github.com/sequitur-kv/sequitur/cmd/try/survey"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// trial is one invocation of the command.
type trial struct {
	console

	pkg             string
	arguments       []string
	requestFlags    []string
	file            string
	logins, headers []string
	name            string
	count           int
	others, env     []string
	reals, schemas  []string
	files           []string
	tags            string
	port            int
	only            []string
	seed            uint64
	seeds           int
	limit           time.Duration
	test            string
	json, verbose   bool

	needs          *needs.Needs
	routes         []routes.Route
	machines       []machines
	servers        []*server
	schema         []needs.Script // from --schema
	badScript      string         // a script that a server rejected, and why
	firstErrorLine string         // the program's error output at its first 5xx response
	unavailable    []string       // servers that the program dialed and that try cannot provide
	login          web.Requests
	workload       web.Requests
	missedWrites   []string       // writes that a single client could not read back without faults
	skipped        []survey.Trait // write routes that are not in the workload
	slowest        netsim.Time    // the highest response latency in the survey
	rateLimited    bool           // the program limits the request rate
	noHTTP         bool           // the program does not serve HTTP
	report         report
}

var errInterrupted = errors.New("interrupted")

// run implements the command: it builds the program, surveys it, and then injects faults.
func (t *trial) run(ctx context.Context) error {
	if err := t.parseFlags(); err != nil {
		return err
	}
	if err := t.analyzeSource(ctx); err != nil {
		return err
	}
	t.collectSettings()
	defer t.closeServers(func(*server) bool { return true })
	started := make(chan error, 1)
	building, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		err := t.startReal(ctx)
		if started <- err; err != nil {
			stop()
		}
	}()
	built := t.build(building)
	if err := <-started; err != nil && (built == nil || errors.Is(built, errInterrupted)) {
		return err
	}
	if built != nil {
		return built
	}
	if err := t.discover(ctx); err != nil {
		return t.giveUp(err)
	}
	for _, g := range t.groups() {
		if ctx.Err() == nil && (!t.noHTTP || g.killsProcess) && !(t.keepsNothing() && g.killsProcess) {
			t.runFaults(ctx, g)
		}
	}
	if t.test != "" {
		if err := t.writeTest(); err != nil {
			return err
		}
	}
	return t.conclude(ctx.Err() != nil)
}

// parseFlags parses and validates the flag values before any slow work starts.
func (t *trial) parseFlags() (err error) {
	t.collectFlags()
	if t.workload, err = t.requests(); err != nil {
		return err
	}
	if t.login, err = t.loginRequests(); err != nil {
		return err
	}
	if err := errors.Join(t.checkTestFile(), t.checkGroups()); err != nil {
		return err
	}
	if t.schema, err = needs.ReadSchema(t.schemas...); err != nil {
		return fmt.Errorf("--schema: %s", strings.TrimPrefix(err.Error(), "needs: "))
	}
	for i, v := range t.env {
		if name, _, found := strings.Cut(v, "="); !found || name == "" {
			return fmt.Errorf("--env number %d is not of the form NAME=VALUE", i+1) // not quoted: a value without a name may be a secret
		}
	}
	if t.servers, err = t.serversFromFlags(); err != nil {
		return err
	}
	t.machines, err = t.parseMachines()
	return err
}

// warn adds a warning to the report, unless it is already there.
func (t *trial) warn(text string) {
	if !slices.Contains(t.report.Warnings, text) {
		t.report.Warnings = append(t.report.Warnings, text)
	}
}

// printLine prints a labeled line of the report, unless --json is set.
func (t *trial) printLine(what, format string, args ...any) {
	if !t.json {
		_, _ = fmt.Fprintf(t.out, "  %-10s %s\n", what, fmt.Sprintf(format, args...))
	}
}

// oneLine replaces each run of white space in a text with one space.
func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }
