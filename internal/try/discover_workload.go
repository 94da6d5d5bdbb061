package try

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/fallback"
	"github.com/sequitur-kv/sequitur/internal/try/needs"
	"github.com/sequitur-kv/sequitur/internal/try/routes"
	"github.com/sequitur-kv/sequitur/internal/try/survey"
	"github.com/sequitur-kv/sequitur/netsim"
)

// A discovery is the result of an attempt to start the service and find a workload for it.
type discovery struct {
	deployment     *deployment
	workload       workload
	crash          *failureReport // a crash during the trial requests
	firstErrorLine string         // see probeSimulation
	unavailable    []string       // see launcher
	settings       string         // describes what try supplied to make the service start
	servers        []string       // describes each server
}

// An attempt starts the service in one deployment, and fills in a discovery. It holds back its lines and warnings,
// because only the best attempt is reported.
type attempt struct {
	console
	discovery
	subject  *subject
	launcher *launcher
	log      *transcript
	lines    strings.Builder // the output of log
	err      error           // why the service cannot be tested
	outcome  discoveryOutcome
}

// runAttempt makes an attempt with the deployment d, whose report starts with the given warnings. guessing is true if d
// has the guesses of package fallback.
func runAttempt(ctx context.Context, s *subject, d *deployment, guessing bool, warnings []string) *attempt {
	a := &attempt{console: d.console, subject: s, discovery: discovery{deployment: d, workload: workload{Requests: s.user.named}}}
	a.log = &transcript{out: &a.lines, warnings: slices.Clone(warnings)}
	a.launcher = &launcher{subject: s, deployment: d, log: a.log, guessing: guessing}
	a.err = a.startAndDiscoverWorkload(ctx)
	a.unavailable = a.launcher.unavailable
	a.outcome = a.rate()
	return a
}

// startAndDiscoverWorkload starts the program and its servers, and sends trial requests to find a workload for the runs
// with faults.
func (a *attempt) startAndDiscoverWorkload(ctx context.Context) error {
	if err := a.deployment.startServers(ctx); err != nil {
		return err
	}
	step := a.startProgress("starting " + a.deployment.options.pkg)
	defer step.end()
	for {
		s, port, err := a.launcher.startProgram(ctx)
		if err != nil {
			step.end()
			a.printEnvironment()
			return err
		}
		found, again, err := a.probeRoutes(ctx, step, s, port)
		a.firstErrorLine = cmp.Or(a.firstErrorLine, s.firstErrorLine)
		if s.close(); again && err == nil {
			continue
		}
		step.end()
		a.crash = s.crash
		a.deployment.servers.closeIf(func(one *server) bool { return one.real != nil && !s.reached[one] && one.mode != realOnly })
		a.printEnvironment()
		if port == 0 {
			return a.launcher.handleNonHTTPProgram(s)
		}
		a.log.printLine("listens", "at port %d, %.1f s after its start", port, a.deployment.startsWithin.Duration().Seconds())
		if err != nil {
			return err
		}
		return a.adoptDiscoveredWorkload(ctx, found, s.readWrites)
	}
}

// printEnvironment prints the settings, files, arguments and servers that try supplied to make the program start.
func (a *attempt) printEnvironment() {
	d := a.deployment
	a.settings, a.servers = d.describeSettings(), d.servers.describe()
	if a.settings != "" {
		a.log.printLine("settings", "%s", a.settings)
	}
	for _, line := range a.servers {
		a.log.printLine("server", "%s", line)
	}
	if d.servers.schemaError != "" {
		a.log.warn(d.servers.schemaError)
	}
}

// probeRoutes sends trial requests to learn how the program's routes behave. The result "again" is true if the program
// tried to connect to an additional server, such as a database, in the meantime. The probing must then be repeated with
// that server running.
func (a *attempt) probeRoutes(ctx context.Context, step *progressLine, s *probeSimulation, port int) (found *survey.Result, again bool, err error) {
	if port == 0 {
		return nil, false, nil
	}
	if err := a.launcher.usePort(ctx, s, port); err != nil {
		return nil, false, err
	}
	d, user := a.deployment, &a.subject.user
	options := survey.Options{Given: user.named, Routes: a.subject.routes, Login: user.login, Keys: a.apiKeys(), Clients: clientCount, Queued: d.servers.has(needs.Kafka, needs.NATS),
		Header: strings.Join(slices.Concat(d.options.headers, []string{""}), "\n"), Discover: user.scenario.Discover, LastChange: func() netsim.Time { return s.lastChange },
		Progress: func(what string, done, all int) {
			step.setText("trying its %s, %d of %d", what, done, all)
		}}
	if len(a.subject.routes) == 0 { // fall back to catch-all routes
		options.Routes = []routes.Route{{Path: "/", Body: routes.Unknown}, {Path: "/{rest}", Body: routes.Unknown}}
	}
	if d.servers.hasReal() {
		if other, tables, err := startWithTables(ctx, d); err == nil { // the rows and enumerations are only hints
			enumerations, _ := other.Enumerations()
			other.Close()
			options.Tables, options.Passwords = tables, a.passwordsInSource()
			for _, r := range a.subject.routes {
				addSchemaHints(r.Fields, r.Path, enumerations)
				addSchemaHints(r.Query, r.Path, enumerations)
			}
		}
	}
	if err = s.Wait(warmUpTime); err == nil {
		found, err = survey.Run(s, options)
	}
	if err == nil {
		again, err = a.launcher.startServerForFailedDial(ctx, s)
	}
	return found, again, err
}

var apiKeyName = regexp.MustCompile(`(?i)api_?keys?$|(auth|admin|access|api|bearer)_?token$|admin_?key$`)

// apiKeys returns the values of settings that may authenticate a client: keys first, and then passwords.
func (a *attempt) apiKeys() (all []string) {
	const maxOfKind = 4
	for _, matches := range []func(string) bool{apiKeyName.MatchString, fallback.IsAdminPasswordSetting} {
		limit := len(all) + maxOfKind
		for _, v := range a.deployment.needs.Env {
			if matches(v.Name) && v.Value != "" && len(all) < limit {
				all = append(all, v.Value)
			}
		}
	}
	return all
}

// passwordsInSource returns the passwords that the service, or a command that prepares it, may give to its accounts.
// It adds them to the secrets.
func (a *attempt) passwordsInSource() []string {
	var packages []string
	for _, m := range a.deployment.machines {
		packages = append(packages, m.pkg)
	}
	passwords := fallback.Passwords(packages, a.deployment.options.tags)
	for _, password := range passwords {
		a.secrets.AddConfigEntry("the source", "password", password)
	}
	return passwords
}

// adoptDiscoveredWorkload sets the workload of the simulated clients to the requests that were found by probing the
// service's routes, and prints those requests. readWrites is true if a read has changed data.
func (a *attempt) adoptDiscoveredWorkload(ctx context.Context, found *survey.Result, readWrites bool) error {
	a.workload = workload(*found)
	a.workload.Traits = append([]survey.Trait{}, found.Traits...) // not null in JSON
	a.deployment.finish(found.Warms)
	a.log.warn(found.Warnings...)
	if found.Warms > 0 {
		a.log.warn(fmt.Sprintf("the service responds without its data for %.1f s after a start; no data is lost, and the clients wait that long",
			found.Warms.Duration().Seconds()))
	}
	a.dryRun(ctx)
	for _, r := range a.workload.Traits {
		meaning := strings.Replace(r.Meaning, survey.LeftOut, "not read back: ", 1) // it is still part of the script
		request := oneLine(a.secrets.Mask(r.Request))
		if short := fmt.Sprintf("%.90s", request); short != request {
			request = short + "…"
		}
		a.log.printLine("", "%s   %s", request, strings.TrimSpace(fmt.Sprint(r.Status, "   ", meaning)))
	}
	canRace := readWrites || a.deployment.servers.hasReal() && len(a.subject.routes.writeRouteNames(slices.Concat(a.workload.Script, a.workload.Rejected))) > 0
	if len(a.subject.user.named) == 0 && len(a.workload.readableWrites()) == 0 && !canRace {
		return a.workload.noWorkloadError(a.firstErrorLine)
	}
	return nil
}

// A discoveryOutcome rates the result of the start and the trial requests. A higher value is closer to a verdict.
type discoveryOutcome int

const (
	notStarted discoveryOutcome = iota
	noWorkload
	tooFewRoutes
	crashed
	testable
)

// rate returns the outcome of the attempt. The result does not depend on --faults or --seed, so the command that
// reproduces a failure makes the same choice.
func (a *attempt) rate() discoveryOutcome {
	switch {
	case a.crash != nil && a.deployment.port != 0:
		return crashed
	case a.err != nil && a.deployment.port == 0:
		return notStarted
	case a.err != nil:
		return noWorkload
	case a.launcher.dialedTooEarly:
		return noWorkload
	case a.deployment.noHTTP:
		return testable
	}
	options := *a.deployment.options
	options.seed, options.faultNames = 0, nil
	best := evidence{options: &options, subject: a.subject, discovery: a.discovery} // as if every write that succeeded will be checked
	best.results.tried = []faultResult{{ReadBack: 1}}
	if a.deployment.servers.hasReal() {
		best.results.raced = a.workload.Script
	}
	if best.measureCoverage().why != "" {
		return tooFewRoutes
	}
	return testable
}

// fallbacksDiffer reports whether the fallbacks could change the behavior of a service that has started.
func (a *attempt) fallbacksDiffer() bool {
	values := func(r *needs.Requirements) map[string]string {
		all := map[string]string{}
		for _, v := range r.Env {
			all[v.Name] = v.Value
		}
		return all
	}
	used, guessed := a.deployment.needs, a.subject.fallbackNeeds
	return !maps.Equal(values(used), values(guessed)) || !maps.Equal(used.Files, guessed.Files) ||
		!maps.EqualFunc(used.Schema, guessed.Schema, slices.Equal) || used.Migrates != guessed.Migrates ||
		!slices.EqualFunc(used.Servers, guessed.Servers, func(a, b needs.Server) bool { return a.Optional == b.Optional && slices.Equal(a.Ports, b.Ports) }) ||
		a.deployment.hasGuessedArguments() || a.launcher.portsInDoubt
}
