package try

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/try/fallback"
	"github.com/sequitur-kv/sequitur/internal/try/needs"
	"github.com/sequitur-kv/sequitur/internal/try/routes"
	"github.com/sequitur-kv/sequitur/internal/try/survey"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program/keep"
)

// analyzeSource finds the program's routes and requirements in its source. Errors in the source are left for the
// build to report.
func (t *serviceCommand) analyzeSource(ctx context.Context) error {
	step := t.startProgress("reading " + t.pkg)
	defer step.end()
	var both sync.WaitGroup
	both.Go(func() { t.routes, _ = routes.Find(ctx, t.pkg, t.tags) })
	found, err := needs.Find(ctx, t.pkg, t.tags, t.env)
	both.Wait()
	if t.needs = found; err != nil {
		t.needs = &needs.Requirements{Files: map[string]string{}}
		for _, v := range slices.Backward(t.env) { // the last flag for a name wins
			name, value, _ := strings.Cut(v, "=")
			t.needs.Env = append(t.needs.Env, needs.Setting{Name: name, Value: value, From: needs.Given})
		}
		t.warn("cannot read the service's settings: " + strings.TrimPrefix(err.Error(), "needs: "))
		return ctx.Err()
	}
	text := words.Counted(len(t.routes), "route")
	var kinds []string
	for _, w := range t.needs.Servers {
		kinds = append(kinds, string(w.Kind))
	}
	if len(kinds) > 0 {
		text += ", and a client of " + words.List(kinds)
	}
	step.end()
	t.printLine("source", "%s", text)
	return nil
}

// startAndDiscoverWorkload starts the program and its servers, and sends trial requests to find a workload for the runs
// with faults.
func (t *serviceCommand) startAndDiscoverWorkload(ctx context.Context) error {
	if err := t.startServers(ctx); err != nil {
		return err
	}
	step := t.startProgress("starting " + t.pkg)
	defer step.end()
	for {
		s, port, err := t.startProgram(ctx)
		if err != nil {
			step.end()
			t.printEnvironment()
			return err
		}
		found, again, err := t.probeRoutes(ctx, step, s, port)
		if s.close(); again && err == nil {
			continue
		}
		step.end()
		t.crash = s.crash
		t.closeServers(func(one *server) bool { return one.real != nil && !s.reached[one] && one.mode != realOnly })
		t.printEnvironment()
		if port == 0 {
			return t.handleNonHTTPProgram(s)
		}
		t.printLine("listens", "at port %d, %.1f s after its start", port, t.report.StartsWithin.Duration().Seconds())
		if err != nil {
			return err
		}
		return t.adoptDiscoveredWorkload(ctx, found, s.readWrites)
	}
}

// probeRoutes sends trial requests to learn how the program's routes behave. The result "again" is true if the program
// tried to connect to an additional server, such as a database, in the meantime. The probing must then be repeated with
// that server running.
func (t *serviceCommand) probeRoutes(ctx context.Context, step *progressLine, s *probeSimulation, port int) (found *survey.Result, again bool, err error) {
	if port == 0 {
		return nil, false, nil
	}
	t.machines[0].program.Port, t.report.Port = port, port
	if slices.Contains(s.Names(), "c1") {
		return nil, false, errors.New("the node name c is reserved for the simulated clients; choose another in --name, --with or --real")
	}
	if err := t.checkStablePort(ctx, port); err != nil {
		return nil, false, err
	}
	for _, m := range t.machines {
		m.program.Restart = netsim.Second // as a supervisor would
	}
	options := survey.Options{Given: t.workload, Routes: t.routes, Login: t.login, Keys: t.apiKeys(), Clients: clientCount, Queued: t.hasServer(needs.Kafka, needs.NATS),
		Header: strings.Join(slices.Concat(t.headers, []string{""}), "\n"), Discover: t.scenario.Discover, LastChange: func() netsim.Time { return s.lastChange },
		Progress: func(what string, done, all int) {
			step.setText("trying its %s, %d of %d", what, done, all)
		}}
	if len(t.routes) == 0 { // fall back to catch-all routes
		options.Routes = []routes.Route{{Path: "/", Body: routes.Unknown}, {Path: "/{rest}", Body: routes.Unknown}}
	}
	if t.targetNodes(realServerNodes) != 0 {
		if other, tables, err := t.startWithTables(ctx); err == nil { // the rows and enumerations are only hints
			enumerations, _ := other.Enumerations()
			other.Close()
			options.Tables, options.Passwords = tables, t.passwordsInSource()
			for _, r := range t.routes {
				addSchemaHints(r.Fields, r.Path, enumerations)
				addSchemaHints(r.Query, r.Path, enumerations)
			}
		}
	}
	if err = s.Wait(warmUpTime); err == nil {
		found, err = survey.Run(s, options)
	}
	if err == nil {
		again, err = t.startServerForFailedDial(ctx, s)
	}
	return found, again, err
}

// hasServer reports whether one of the servers is of one of the given kinds.
func (t *serviceCommand) hasServer(kinds ...needs.ServerKind) bool {
	return slices.ContainsFunc(t.servers, func(s *server) bool { return slices.Contains(kinds, needs.ServerKind(s.kind)) })
}

var apiKeyName = regexp.MustCompile(`(?i)api_?keys?$|(auth|admin|access|api|bearer)_?token$|admin_?key$`)

// apiKeys returns the values of settings that may authenticate a client: keys first, and then passwords.
func (t *serviceCommand) apiKeys() (all []string) {
	const maxOfKind = 4
	for _, matches := range []func(string) bool{apiKeyName.MatchString, fallback.IsAdminPasswordSetting} {
		limit := len(all) + maxOfKind
		for _, v := range t.needs.Env {
			if matches(v.Name) && v.Value != "" && len(all) < limit {
				all = append(all, v.Value)
			}
		}
	}
	return all
}

// passwordsInSource returns the passwords that the service, or a command that prepares it, may give to its accounts.
// It adds them to the secrets.
func (t *serviceCommand) passwordsInSource() []string {
	var packages []string
	for _, m := range t.machines {
		packages = append(packages, m.pkg)
	}
	passwords := fallback.Passwords(packages, t.tags)
	for _, password := range passwords {
		t.secrets.AddConfigEntry("the source", "password", password)
	}
	return passwords
}

// adoptDiscoveredWorkload sets the workload of the simulated clients to the requests that were found by probing the
// service's routes, and prints those requests. readWrites is true if a read has changed data.
func (t *serviceCommand) adoptDiscoveredWorkload(ctx context.Context, found *survey.Result, readWrites bool) error {
	t.survey, t.script, t.workload = *found, found.Script, found.Requests
	t.report.Requests = append([]survey.Trait{}, found.Traits...)
	for _, route := range found.Skipped {
		t.report.Skipped = append(t.report.Skipped, route.Request)
	}
	t.warn(found.Warnings...)
	if found.Limited {
		t.pace = netsim.Second
	}
	if found.Warms > 0 {
		t.machines[0].program.Warms = 2*found.Warms + netsim.Second
		t.warn(fmt.Sprintf("the service responds without its data for %.1f s after a start; no data is lost, and the clients wait that long",
			found.Warms.Duration().Seconds()))
	}
	t.dryRun(ctx)
	for _, r := range t.report.Requests {
		meaning := strings.Replace(r.Meaning, survey.LeftOut, "not read back: ", 1) // it is still part of the script
		request := oneLine(t.secrets.Mask(r.Request))
		if short := fmt.Sprintf("%.90s", request); short != request {
			request = short + "…"
		}
		t.printLine("", "%s   %s", request, strings.TrimSpace(fmt.Sprint(r.Status, "   ", meaning)))
	}
	canRace := readWrites || t.targetNodes(realServerNodes) != 0 && len(t.writeRouteNames(slices.Concat(t.script, t.survey.Rejected))) > 0
	if len(t.named) == 0 && len(t.readableWrites()) == 0 && !canRace {
		return t.noWorkloadError()
	}
	return nil
}

// noWorkloadError returns the error that explains why a program cannot be tested: no request was found that writes a
// value which another request can read back.
func (t *serviceCommand) noWorkloadError() error {
	const how = `Write the requests in try.hurl ("try init" drafts it), or specify them with --request "PUT /path hello" --request "GET /path", or as curl commands` + "\n" +
		"--requests FILE reads one request per line, an OpenAPI description or an HTTP archive; --verbose prints the attempts; --help lists all flags"
	r := t.survey.Refusal
	instance := "\n  " + oneLine(r.Request) + "\n  response: " + oneLine(r.Answer)
	switch {
	case len(t.survey.Doubts) > 0:
		return errors.New(t.unreadableWriteMessage())
	case r.Status == http.StatusUnauthorized || r.Status == http.StatusForbidden:
		return fmt.Errorf("the service requires authentication; for example%s\n"+
			`Log in with --login 'POST /login {"user":"x","password":"y"}', or send a key with --header 'Authorization: Bearer KEY'`, instance)
	case r.Status >= http.StatusInternalServerError && r.Status != http.StatusNotImplemented:
		if t.firstErrorLine != "" {
			instance += "\n  the service logged: " + t.firstErrorLine
		}
		return fmt.Errorf("found no write request that succeeds and whose value can be read back; for example%s\n"+
			"If tables are missing, pass --schema PATH; if a server is missing, pass --real or --with\n%s", instance, how)
	case len(t.report.Requests) > 0:
		return errors.New("none of the service's writes can be read back, so a lost write cannot be detected\n" + how)
	case r.Status != 0:
		return fmt.Errorf("the service rejects the requests derived from its source; for example%s\n%s", instance, how)
	}
	return errors.New("found no route in the source that writes data, so there is nothing to check\n" + how)
}

// handleNonHTTPProgram handles a program that does not serve HTTP. The only checks for such a program are that it
// starts again after a crash, and the durability checks that the program itself makes with package netsim/program/keep.
func (t *serviceCommand) handleNonHTTPProgram(s *probeSimulation) error {
	kept := s.ProbeHits(keep.Committed)
	if kept == 0 && t.needs.GRPC && len(s.Service().ListeningPorts()) > 0 {
		return errors.New("the service uses gRPC, which try does not support")
	}
	if text := s.Service().Output(); kept == 0 && len(s.Service().ListeningPorts()) == 0 && len(t.routes) > 0 {
		return errors.New(strings.Join(append([]string{"the service is not listening on any port a minute after its start"}, text[max(0, len(text)-3):]...), "\n"))
	}
	t.report.StartsWithin = 0
	text := "at no port"
	if ports := s.Service().ListeningPorts(); len(ports) > 0 {
		text = "at port " + strings.Trim(fmt.Sprint(ports), "[]") + ", but not for HTTP"
	}
	t.noHTTP = true
	t.printLine("listens", "%s", text)
	if kept > 0 {
		t.printLine("", "package keep committed %s", words.Counted(kept, "value"))
		return nil
	}
	t.warn("only restarts were tested, because the program has no HTTP API; use package netsim/program/keep to check that its data survives")
	return nil
}
