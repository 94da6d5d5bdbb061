package try

import (
	"context"
	"errors"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/fallback"
	"github.com/sequitur-kv/sequitur/internal/try/needs"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/outside"
)

// A discoveryOutcome rates the result of the start and the trial requests. A higher value is closer to a verdict.
type discoveryOutcome int

const (
	notStarted discoveryOutcome = iota
	noWorkload
	tooFewRoutes
	crashed
	testable
)

// discover starts the service and discovers its workload. A program that is named like a preparation may need the
// running service, or never exit. So if the service cannot be tested, discover starts over with one preparation after
// another on a separate node, beginning with the last. It keeps the best attempt, and prints only its lines.
func (t *serviceCommand) discover(ctx context.Context) error {
	initial := *t
	initial.servers = slices.Clone(t.servers)
	initial.needs, initial.fallbackNeeds = cloneNeeds(t.needs), cloneNeeds(t.fallbackNeeds)
	err := t.discoverWithFallbacks(ctx)
	for keep := len(t.preparations()) - 1; keep >= 0 && t.discoveryOutcome(err) < crashed && ctx.Err() == nil; keep-- {
		discarded, outcome := *t, t.discoveryOutcome(err)
		*t = initial
		t.needs, t.fallbackNeeds = cloneNeeds(t.needs), cloneNeeds(t.fallbackNeeds)
		t.report.Warnings = slices.Clone(t.report.Warnings)
		t.selectServers()
		t.configurePrograms()
		for _, m := range t.preparations()[keep:] {
			m.prepares = false
			t.warn(m.name + " ran on a separate node together with the service, which could not be tested with " + m.name + " running first")
		}
		if next := t.discoverWithFallbacks(ctx); t.discoveryOutcome(next) > max(outcome, noWorkload) {
			err = next
		} else {
			*t, discarded = discarded, *t
		}
		discarded.closeServers(func(*server) bool { return true })
	}
	_, _ = io.WriteString(t.out, t.heldLines.String()) // as in printLine
	t.heldLines = nil
	return err
}

// cloneNeeds returns a copy of r, which may be nil, that an attempt to start the service can change.
func cloneNeeds(r *needs.Requirements) *needs.Requirements {
	if r == nil {
		return nil
	}
	clone := *r
	clone.Env, clone.Files = slices.Clone(r.Env), maps.Clone(r.Files)
	return &clone
}

// discoverWithFallbacks makes one attempt to start the service and discover its workload. If that cannot lead to a pass, it starts over
// with the guesses of package fallback, and keeps the better attempt. A wrong guess thus never affects a service that
// can be tested without it. It leaves the lines of the attempt that is kept in t.heldLines.
func (t *serviceCommand) discoverWithFallbacks(ctx context.Context) error {
	initial := *t
	initial.servers = slices.Clone(t.servers)
	t.heldLines = &strings.Builder{}
	err := t.startAndDiscoverWorkload(ctx)
	outcome := t.discoveryOutcome(err)
	if outcome == testable || ctx.Err() != nil || t.fallbackNeeds == nil || outcome != notStarted && !t.fallbacksDiffer() {
		return err
	}

	discarded := *t
	defer discarded.closeServers(func(*server) bool { return true })
	*t = initial
	t.useFallbacks()
	second := t.startAndDiscoverWorkload(ctx)
	if t.discoveryOutcome(second) <= outcome {
		*t, discarded = discarded, *t
		return err
	}
	if discarded.crash != nil {
		t.warn("the service crashed before try guessed its settings: " + discarded.crash.Text)
	}
	return second
}

// fallbacksMayAvoid reports whether err is about a server that is not installed, and the guesses require fewer servers.
func (t *serviceCommand) fallbacksMayAvoid(err error) bool {
	return errors.Is(err, outside.ErrNotInstalled) && t.fallbackNeeds != nil && slices.ContainsFunc(t.fallbackNeeds.Servers, func(guess needs.Server) bool {
		return guess.Optional && slices.ContainsFunc(t.needs.Servers, func(s needs.Server) bool { return s.Kind == guess.Kind && !s.Optional })
	})
}

// useFallbacks prepares new programs and servers with the guessed requirements.
func (t *serviceCommand) useFallbacks() {
	t.needs, t.guessing, t.heldLines = t.fallbackNeeds, true, &strings.Builder{}
	t.report.Warnings = slices.Clone(t.report.Warnings)
	t.collectSettingSecrets()
	for _, args := range t.needs.Args { // a deployment file may contain a password
		t.secrets.AddArguments("the guessed arguments", args)
	}
	t.selectServers()
	t.configurePrograms()
}

// discoveryOutcome rates an attempt for which startAndDiscoverWorkload returned err. The result does not depend on
// --faults or --seed, so the command that reproduces a failure makes the same choice.
func (t *serviceCommand) discoveryOutcome(err error) discoveryOutcome {
	switch {
	case t.crash != nil && t.report.Port != 0:
		return crashed
	case err != nil && t.report.Port == 0:
		return notStarted
	case err != nil:
		return noWorkload
	case t.dialedTooEarly:
		return noWorkload
	case t.noHTTP:
		return testable
	}
	best := *t // as if every write that succeeded will be checked
	best.seed, best.faultNames = 0, nil
	best.report = serviceReport{Requests: t.report.Requests, Tried: []faultResult{{ReadBack: 1}}}
	if t.targetNodes(realServerNodes) != 0 {
		best.raced = t.script
	}
	if best.measureCoverage() != "" {
		return tooFewRoutes
	}
	return testable
}

// fallbacksDiffer reports whether the fallbacks could change the behavior of a service that has started.
func (t *serviceCommand) fallbacksDiffer() bool {
	values := func(r *needs.Requirements) map[string]string {
		all := map[string]string{}
		for _, v := range r.Env {
			all[v.Name] = v.Value
		}
		return all
	}
	used, guessed := t.needs, t.fallbackNeeds
	return !maps.Equal(values(used), values(guessed)) || !maps.Equal(used.Files, guessed.Files) ||
		!maps.EqualFunc(used.Schema, guessed.Schema, slices.Equal) || used.Migrates != guessed.Migrates ||
		!slices.EqualFunc(used.Servers, guessed.Servers, func(a, b needs.Server) bool { return a.Optional == b.Optional && slices.Equal(a.Ports, b.Ports) }) ||
		len(t.machines[0].program.Args) > len(t.arguments) || t.portsInDoubt
}

// addMissingDir creates a directory on the simulated disk that the program's output reports as missing, and reports
// whether there was one.
func (t *serviceCommand) addMissingDir(s *probeSimulation) bool {
	for _, dir := range fallback.MissingDirs(s.programOutput()) {
		marker := path.Join(dir, fallback.DirMarker)
		if _, added := t.needs.Files[marker]; !added {
			p := t.machines[0].program
			t.needs.Files[marker], p.Tree = "", p.Tree.WithFiles(map[string]string{marker: ""})
			return true
		}
	}
	return false
}

// mayDialUnusedServer reports whether a connection to port may be meant for the real server of the given kind, to which
// the program has not connected otherwise.
func (t *serviceCommand) mayDialUnusedServer(s *probeSimulation, port int, kind needs.ServerKind) bool {
	return slices.ContainsFunc(t.servers, func(one *server) bool {
		return one.kind == string(kind) && one.real != nil && s.serverSession(one) == nil && fallback.ResemblesPort(port, defaultPort(one.kind))
	})
}

// countKnownPaths returns how many of the first requests and routes get another status than a path that does not exist.
// Unlike countRoutesOnPort, it also tries paths with parameters.
func (t *serviceCommand) countKnownPaths(s *probeSimulation) (count int) {
	const enough = 8
	status := func(path string) int {
		response, _ := s.roundTrip(program.Message{Path: path}, netsim.Second) // the caller's next wait returns the error
		return response.Status
	}
	var paths []string
	for _, r := range t.workload {
		paths = append(paths, r.Path)
	}
	for _, r := range t.routes {
		paths = append(paths, strings.NewReplacer("{", "", "}", "").Replace(r.Path))
	}
	unknown := status("/no/such/route")
	for _, path := range paths[:min(enough, len(paths))] {
		if got := status(path); got != 0 && got != unknown {
			count++
		}
	}
	return count
}
