package main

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

// trial is one call of the command.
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
	schema         []needs.Script // of --schema
	badScript      string         // one that a server has refused, and why
	firstErrorLine string         // what the program has printed at its first error
	unavailable    []string       // servers that the program has dialed, and that cannot be had
	login          web.Requests
	workload       web.Requests
	missedWrites   []string       // what was missing for one client without faults
	skipped        []survey.Trait // routes that write, and that clients do not ask
	slowest        netsim.Time    // of their answers
	rateLimited    bool           // it limits their rate
	noHTTP         bool           // the program answers no HTTP
	report         report
}

var errInterrupted = errors.New("interrupted")

// run is the command: it builds the program, looks at it, and then disturbs it.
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

// parseFlags reads the flags, before anything takes time.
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
			return fmt.Errorf("--env number %d: write NAME=VALUE", i+1) // without a name, nothing shows whether it is a secret
		}
	}
	if t.servers, err = t.serversFromFlags(); err != nil {
		return err
	}
	t.machines, err = t.parseMachines()
	return err
}

// warn adds something that whoever reads the verdict should know.
func (t *trial) warn(text string) {
	if !slices.Contains(t.report.Warnings, text) {
		t.report.Warnings = append(t.report.Warnings, text)
	}
}

// printLine prints a line of the report, unless the report is for a program.
func (t *trial) printLine(what, format string, args ...any) {
	if !t.json {
		_, _ = fmt.Fprintf(t.out, "  %-10s %s\n", what, fmt.Sprintf(format, args...))
	}
}

// oneLine replaces each run of white space in a text with one space.
func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }
