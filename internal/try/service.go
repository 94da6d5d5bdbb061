package try

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/needs"
	"github.com/sequitur-kv/sequitur/internal/try/stepper"
	"github.com/sequitur-kv/sequitur/netsim/program/outside"
)

// serviceCommand is one invocation of "try PACKAGE", which tests a service. It keeps no findings: each phase takes the
// results of the earlier ones as arguments, and returns its own.
type serviceCommand struct {
	console
	options *serviceOptions
	log     *transcript // prints nothing with --json
}

func newServiceCommand(c console, o *serviceOptions) *serviceCommand {
	if o.json {
		return &serviceCommand{c, o, &transcript{out: io.Discard}}
	}
	return &serviceCommand{c, o, &transcript{out: c.out}}
}

// A subject holds what the flags and the source say about the service. Once the programs have been built, only the
// hints in its routes change.
type subject struct {
	user          userRequests
	machines      []*machineGroup
	servers       serverSet // from the flags; each deployment runs its own copies
	routes        routeTable
	needs         *needs.Requirements
	fallbackNeeds *needs.Requirements // those to try if the service cannot be tested with needs; may be nil
}

// fallbacksMayAvoid reports whether err is about a server that is not installed, and the guesses require fewer servers.
func (s *subject) fallbacksMayAvoid(err error) bool {
	return errors.Is(err, outside.ErrNotInstalled) && s.fallbackNeeds != nil && slices.ContainsFunc(s.fallbackNeeds.Servers, func(guess needs.Server) bool {
		return guess.Optional && slices.ContainsFunc(s.needs.Servers, func(w needs.Server) bool { return w.Kind == guess.Kind && !w.Optional })
	})
}

// run implements the command. It builds the program, discovers how its requests behave without faults, and then runs it
// with faults.
func (t *serviceCommand) run(ctx context.Context) error {
	s, err := t.parseFlags()
	if err != nil {
		return err
	}
	if s.routes, s.needs, err = t.analyzeSource(ctx); err != nil {
		return err
	}
	if all := s.needs.Alternatives; len(all) > 1 {
		s.needs, s.fallbackNeeds = all[0], all[1]
	}
	t.collectSettingSecrets(t.options, s, s.needs)
	attempts := discoverer{console: t.console, options: t.options, subject: s}
	defer attempts.close()
	servers := attempts.newServers(s.needs)
	started := make(chan error, 1)
	building, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		err := servers.startReal(ctx)
		if started <- err; err != nil && !s.fallbacksMayAvoid(err) {
			stop()
		}
	}()
	built := t.buildPrograms(building, s.machines)
	serverErr := <-started
	if serverErr != nil && !s.fallbacksMayAvoid(serverErr) && (built == nil || errors.Is(built, stepper.ErrInterrupted)) {
		return serverErr
	}
	if built != nil {
		return built
	}
	best := attempts.discover(ctx, servers)
	t.log.print(best.lines.String())
	t.log.warn(best.log.warnings...)
	if serverErr != nil && best.err != nil && best.crash == nil {
		return serverErr
	}
	return t.testService(ctx, s, best.discovery, best.err)
}

// testService tests the programs after the discovery of their workload, which has returned the error unusable.
func (t *serviceCommand) testService(ctx context.Context, s *subject, found discovery, unusable error) error {
	e := &evidence{discovery: found, options: t.options, subject: s, results: newTestResults()}
	d, w := e.deployment, &e.workload
	if t.options.drafting && len(w.Script)+len(w.Rejected) > 0 {
		return t.writeDraft(ctx, d, w)
	}
	if t.options.drafting || unusable != nil && e.crash == nil {
		return t.printVerdict(e, e.undecided(cmp.Or(unusable, errors.New("found no request to write to a scenario file"))))
	}
	if unusable == nil {
		v, err := t.validateScenario(ctx, &s.user, d, w)
		if err != nil {
			return err
		}
		e.validated, e.crash, e.firstErrorLine = v.statuses, cmp.Or(e.crash, v.crash), cmp.Or(e.firstErrorLine, v.firstErrorLine)
	}
	e.results = testFaults(ctx, t.log, s, &e.discovery, unusable == nil)
	if len(e.results.tried) == 0 && len(w.readableWrites()) == 0 && !d.noHTTP && ctx.Err() == nil {
		return t.printVerdict(e, e.undecided(w.noWorkloadError(e.firstErrorLine)))
	}
	if t.options.testFile != "" {
		if err := t.writeTest(ctx); err != nil {
			return err
		}
	}
	return t.printVerdict(e, e.decide(ctx.Err() != nil))
}

// parseFlags parses and validates the flag values before any slow work starts.
func (t *serviceCommand) parseFlags() (s *subject, err error) {
	s = &subject{}
	t.collectFlagSecrets(t.options)
	if s.user.named, err = t.parseRequests(t.options); err != nil {
		return nil, err
	}
	for _, line := range t.options.headers {
		if name, _, found := strings.Cut(line, ":"); !found || strings.ContainsAny(name, " \t") || name == "" || strings.ContainsAny(line, "\r\n") {
			return nil, errors.New(`--header: want one line of the form "NAME: VALUE", such as "X-API-Key: secret"`)
		}
	}
	if s.user.login, err = t.parseRequestFlag("--login", t.options.logins); err != nil {
		return nil, err
	}
	if err := errors.Join(t.options.validateTestFileName(), t.options.validateFaultFlags(), t.readScenario(&s.user)); err != nil {
		return nil, err
	}
	s.user.checks = slices.Concat(s.user.scenario.Checks, t.options.checkFlags)
	for i, v := range t.options.env {
		if name, _, found := strings.Cut(v, "="); !found || name == "" {
			return nil, fmt.Errorf("the value of --env flag number %d is not of the form NAME=VALUE", i+1) // not quoted: a value without a name may be a secret
		}
	}
	if s.servers, err = t.parseServerFlags(t.options.schemas, t.options.realFlags, t.options.withFlags); err != nil {
		return nil, err
	}
	s.machines, err = machineGroupsFromFlags(t.options, &s.servers)
	return s, err
}
