package try

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/try/fallback"
	"github.com/sequitur-kv/sequitur/internal/try/needs"
	"github.com/sequitur-kv/sequitur/internal/try/routes"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/keep"
	"github.com/sequitur-kv/sequitur/netsim/program/outside"
)

// A launcher starts the service. After each failed start, it adds to the deployment a server, database tables or
// settings that the program seems to lack.
type launcher struct {
	subject    *subject
	deployment *deployment
	log        *transcript
	guessing   bool // the guesses of package fallback are in use

	portsInDoubt   bool     // the service serves several ports, or dials one that only a guess assigns to a server
	dialedTooEarly bool     // a preparation tried to connect to the service
	unavailable    []string // servers that the program dialed and that try cannot provide
}

// untriedSettings holds what a launcher can still supply to a program that does not start.
type untriedSettings struct {
	spare     []needs.Setting
	arguments [][]string
}

// startProgram starts the program, retrying with more servers and settings if necessary. It returns the simulation in
// which the program is running, and the port on which it serves HTTP, or 0 if there is none.
func (l *launcher) startProgram(ctx context.Context) (s *probeSimulation, port int, err error) {
	const attempts = 40
	untried := untriedSettings{spare: l.deployment.needs.Spare, arguments: l.deployment.needs.Args}
	var first error // the error without guessed arguments
	for range attempts {
		if s, err = newProbeSimulation(ctx, l.deployment, 1); err != nil {
			return nil, 0, err
		}
		port, err = l.findHTTPPort(s)
		if port == 0 && err == nil && s.Service().HasExited() {
			err = errors.New("the program " + s.Service().Condition() + "\ntry tests only programs that keep running, such as servers")
		}
		err = s.explainPreparation(err)
		if len(l.deployment.service().Args) == len(l.deployment.options.arguments) {
			first = err
		}
		again, failed := l.addMissingServersOrTables(ctx, s, &untried, port != 0)
		if !again && failed == nil && port == 0 && !errors.Is(err, errStillRunning) && ctx.Err() == nil && s.ProbeHits(keep.Committed) == 0 && (err != nil || len(l.subject.routes) > 0) && !l.needsUnsupportedFeature(first) {
			again = l.guessing && l.deployment.addMissingDir(s.programOutput()) || untried.supplyNext(l.deployment, s.programOutput())
		}
		if !again && failed == nil && err == nil {
			l.dialedTooEarly = s.preparationDialedService()
			return s, port, nil
		}
		if s.close(); !again || failed != nil {
			return nil, 0, cmp.Or(failed, first, err)
		}
	}
	return nil, 0, cmp.Or(first, err, errors.New("the program did not start"))
}

// needsUnsupportedFeature reports whether the program needs a server or a system call that try cannot provide. In that
// case try stops guessing settings, because a guessed setting could start the program in a mode that the user does not
// intend to test.
func (l *launcher) needsUnsupportedFeature(err error) bool {
	var failure program.Failure
	return len(l.unavailable) > 0 || errors.As(err, &failure) && failure.Rule() == unsupportedRule
}

// unsupportedRule is the name of the failure that the simulator reports when a program makes an unsupported system
// call.
const unsupportedRule = "unsupported"

// Patterns that match the error messages of databases for a missing table, and for a table that already exists.
var (
	tableMissing = regexp.MustCompile(`(?i)does not exist|doesn't exist`)
	tableExists  = regexp.MustCompile(`(?i)already exists|duplicate (column|key)`)
)

// addMissingServersOrTables starts the servers that the program has tried to connect to, and creates the tables that it
// lacks. It reports whether anything changed. isServing is true if the program already responds to HTTP requests.
func (l *launcher) addMissingServersOrTables(ctx context.Context, s *probeSimulation, untried *untriedSettings, isServing bool) (bool, error) {
	if changed, err := l.startServerForFailedDial(ctx, s); changed || err != nil {
		return changed, err
	}
	set := l.deployment.servers
	for _, server := range set.all {
		scripts := set.schemaScripts(server, l.deployment.needs)
		switch {
		case len(scripts) == 0 || server.schema != nil && len(server.schema) == 0:
		case len(server.schema) > 0:
			if !isServing && tableExists.MatchString(s.programOutput()) {
				return true, set.loadSchema(ctx, server, []needs.SQLScript{})
			}
		case isServing:
			if count, err := outside.CountTables(ctx, s.serverSession(server)); count == 0 && err == nil && server.real != nil {
				return true, set.loadSchema(ctx, server, scripts)
			}
		case len(untried.arguments)+len(untried.spare) == 0 || tableMissing.MatchString(s.programOutput()):
			return true, set.loadSchema(ctx, server, scripts)
		}
	}
	return false, nil
}

// startServerForFailedDial starts a server for a port to which the program tried and failed to connect, and reports
// whether it started one. A port that resembles a server's default, such as 5433 or 15432, is assigned to that server.
func (l *launcher) startServerForFailedDial(ctx context.Context, s *probeSimulation) (bool, error) {
	known := slices.Clone(l.deployment.needs.Servers)
	for _, server := range l.deployment.servers.all {
		known = append(known, needs.Server{Kind: needs.ServerKind(server.kind), Ports: server.ports})
	}
	for _, port := range s.Service().DialedPortsWithoutListener() {
		i := slices.IndexFunc(known, func(w needs.Server) bool {
			near := port - w.Ports[0]
			return slices.Contains(w.Ports, port) || near > 0 && (near < 10 || near%1000 == 0) || port/10 == w.Ports[0]
		})
		if guess := slices.IndexFunc(known, func(w needs.Server) bool { return l.mayDialUnusedServer(s, port, w.Kind) }); i < 0 && guess >= 0 {
			if l.portsInDoubt = true; l.guessing {
				i = guess
			}
		}
		switch {
		case i < 0 || l.deployment.service().Forward[port] != "":
		case l.deployment.servers.add(needs.Server{Kind: known[i].Kind, Ports: []int{port}}, l.deployment.machines) != nil:
			return true, l.deployment.startServers(ctx)
		case !slices.Contains(l.unavailable, string(known[i].Kind)):
			l.unavailable = append(l.unavailable, string(known[i].Kind))
		}
	}
	return false, nil
}

// mayDialUnusedServer reports whether a connection to port may be meant for the real server of the given kind, to which
// the program has not connected otherwise.
func (l *launcher) mayDialUnusedServer(s *probeSimulation, port int, kind needs.ServerKind) bool {
	return slices.ContainsFunc(l.deployment.servers.all, func(one *server) bool {
		return one.kind == string(kind) && one.real != nil && s.serverSession(one) == nil && fallback.ResemblesPort(port, defaultPort(one.kind))
	})
}

// supplyNext changes the settings for the next attempt to start the program. It tries, in this order: the
// environment variables that the program's output mentions, the next candidate command line, and all remaining
// variables. It returns false if there is nothing left to try.
func (u *untriedSettings) supplyNext(d *deployment, programOutput string) bool {
	text := strings.ToLower(programOutput)
	named := func(v needs.Setting) bool {
		return regexp.MustCompile(`\b` + regexp.QuoteMeta(strings.ToLower(v.Name)) + `\b`).MatchString(text)
	}
	p := d.service()
	switch {
	case slices.ContainsFunc(u.spare, named) && len(text) < 2000: // longer output is a help text that lists every variable
	case len(u.arguments) > 0 && len(d.options.arguments) == 0:
		p.Args, u.arguments = u.arguments[0], u.arguments[1:]
		return true
	case len(u.spare) > 0:
		p.Args, u.arguments, named = d.options.arguments, d.needs.Args, func(needs.Setting) bool { return true }
	default:
		return false
	}
	u.spare = slices.DeleteFunc(slices.Clone(u.spare), func(v needs.Setting) bool {
		if named(v) {
			d.addSetting(v)
		}
		return named(v)
	})
	return true
}

// findHTTPPort waits until the program serves HTTP on some port, and then briefly for more ports. It returns the first
// of them, unless another serves more routes, or 0 if there is none.
func (l *launcher) findHTTPPort(s *probeSimulation) (best int, err error) {
	const longest, pause, more = 60 * netsim.Second, 100 * netsim.Millisecond, netsim.Second
	var serving []int
	for end, timeout := longest, 2*pause; s.Now() < end && !s.Service().HasExited() && err == nil; {
		before := len(s.Service().ListeningPorts())
		err = s.WaitFor(pause, func() bool { return len(s.Service().ListeningPorts()) > before })
		opened := s.Now()
		for _, port := range s.Service().ListeningPorts() {
			if slices.Contains(serving, port) || l.deployment.options.port != 0 && port != l.deployment.options.port || err != nil {
				continue
			}
			var response program.Message
			l.deployment.service().Port = port
			if response, err = s.roundTrip(program.Message{Path: "/no/such/route"}, timeout); response.Status == 0 {
				timeout = min(2*timeout, longest/6)
			} else if serving = append(serving, port); best == 0 || l.countRoutesOnPort(s, port) > l.countRoutesOnPort(s, best) {
				best, l.deployment.startsWithin, end = port, opened, min(end, s.Now()+more)
			}
		}
	}
	if err != nil || s.Service().HasExited() {
		return 0, err
	}
	if len(serving) > 1 {
		l.portsInDoubt = true
		l.log.warn(fmt.Sprintf("the service serves HTTP on the ports %d; try used %d, and --port selects another", serving, best))
	}
	return best, nil
}

// countRoutesOnPort returns how many of the routes without parameters exist on a port.
func (l *launcher) countRoutesOnPort(s *probeSimulation, port int) (count int) {
	l.deployment.service().Port = port
	if l.guessing {
		return l.countKnownPaths(s)
	}
	for _, r := range l.subject.routes {
		if read := cmp.Or(routes.Match(l.subject.routes, http.MethodGet, r.Path), &r); !strings.Contains(read.Path, "{") {
			if response, _ := s.roundTrip(program.Message{Path: r.Path}, netsim.Second); response.Status != 0 && response.Status != http.StatusNotFound { // the caller's next wait returns the error
				count++
			}
		}
	}
	return count
}

// countKnownPaths returns how many of the first requests and routes get another status than a path that does not exist.
// Unlike countRoutesOnPort, it also tries paths with parameters.
func (l *launcher) countKnownPaths(s *probeSimulation) (count int) {
	const enough = 8
	status := func(path string) int {
		response, _ := s.roundTrip(program.Message{Path: path}, netsim.Second) // the caller's next wait returns the error
		return response.Status
	}
	var paths []string
	for _, r := range l.subject.user.named {
		paths = append(paths, r.Path)
	}
	for _, r := range l.subject.routes {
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

// usePort directs all further requests to port, and makes the programs restart when they exit.
func (l *launcher) usePort(ctx context.Context, s *probeSimulation, port int) error {
	l.deployment.service().Port, l.deployment.port = port, port
	if slices.Contains(s.Names(), "c1") {
		return errors.New("the node name c is reserved for the simulated clients; choose another in --name, --with or --real")
	}
	if err := l.checkStablePort(ctx, port); err != nil {
		return err
	}
	for _, m := range l.deployment.machines {
		m.program.Restart = netsim.Second // as a supervisor would
	}
	return nil
}

// checkStablePort returns an error if the program listens on an ephemeral port, where clients would not find it after
// a restart.
func (l *launcher) checkStablePort(ctx context.Context, port int) error {
	const firstChosen = 32768 // the first ephemeral port on Linux
	if port < firstChosen {
		return nil
	}
	s, err := newProbeSimulation(ctx, l.deployment, 2)
	if err != nil {
		return err
	}
	defer s.close()
	err = s.WaitFor(l.deployment.startsWithin+netsim.Second, func() bool { return slices.Contains(s.Service().ListeningPorts(), port) })
	if err != nil || slices.Contains(s.Service().ListeningPorts(), port) {
		return err
	}
	return fmt.Errorf("the service listens on port %d, but on a different port after a restart, so clients cannot reach it\n"+
		"Set a fixed port with an argument or with --env PORT=8080", port)
}

// handleNonHTTPProgram handles a program that does not serve HTTP. The only checks for such a program are that it
// starts again after a crash, and the durability checks that the program itself makes with package netsim/program/keep.
func (l *launcher) handleNonHTTPProgram(s *probeSimulation) error {
	kept := s.ProbeHits(keep.Committed)
	if kept == 0 && l.deployment.needs.GRPC && len(s.Service().ListeningPorts()) > 0 {
		return errors.New("the service uses gRPC, which try does not support")
	}
	if text := s.Service().Output(); kept == 0 && len(s.Service().ListeningPorts()) == 0 && len(l.subject.routes) > 0 {
		return errors.New(strings.Join(append([]string{"the service is not listening on any port a minute after its start"}, text[max(0, len(text)-3):]...), "\n"))
	}
	l.deployment.startsWithin = 0
	text := "at no port"
	if ports := s.Service().ListeningPorts(); len(ports) > 0 {
		text = "at port " + strings.Trim(fmt.Sprint(ports), "[]") + ", but not for HTTP"
	}
	l.deployment.noHTTP = true
	l.log.printLine("listens", "%s", text)
	if kept > 0 {
		l.log.printLine("", "package keep committed %s", words.Counted(kept, "value"))
		return nil
	}
	l.log.warn("only restarts were tested, because the program has no HTTP API; use package netsim/program/keep to check that its data survives")
	return nil
}
