package try

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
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

// startupAttempts is the state of repeated attempts to start a program. After each failed attempt, it adds a server,
// database tables or settings that the program seems to lack.
type startupAttempts struct {
	*serviceCommand
	spare     []needs.Setting // settings not yet supplied
	arguments [][]string      // command lines not yet tried
}

// startProgram starts the program, retrying with more servers and settings if necessary. It returns the simulation in
// which the program is running, and the port on which it serves HTTP, or 0 if there is none.
func (t *serviceCommand) startProgram(ctx context.Context) (s *probeSimulation, port int, err error) {
	const attempts = 40
	st := startupAttempts{serviceCommand: t, spare: t.needs.Spare, arguments: t.needs.Args}
	var first error // the error without guessed arguments
	for range attempts {
		if s, err = t.newProbeSimulation(ctx, 1); err != nil {
			return nil, 0, err
		}
		port, err = t.findHTTPPort(s)
		if port == 0 && err == nil && s.Service().HasExited() {
			err = errors.New("the program " + s.Service().Condition() + "\ntry tests only programs that keep running, such as servers")
		}
		err = s.explainPreparation(err)
		if len(t.machines[0].program.Args) == len(t.arguments) {
			first = err
		}
		again, failed := st.addMissingServersOrTables(ctx, s, port != 0)
		if !again && failed == nil && port == 0 && !errors.Is(err, errStillRunning) && ctx.Err() == nil && s.ProbeHits(keep.Committed) == 0 && (err != nil || len(t.routes) > 0) && !t.needsUnsupportedFeature(first) {
			again = t.guessing && t.addMissingDir(s) || st.prepareNextAttempt(s)
		}
		if !again && failed == nil && err == nil {
			t.dialedTooEarly = s.preparationDialedService()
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
func (t *serviceCommand) needsUnsupportedFeature(err error) bool {
	var failure program.Failure
	return len(t.unavailable) > 0 || errors.As(err, &failure) && failure.Rule() == unsupportedRule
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
func (st *startupAttempts) addMissingServersOrTables(ctx context.Context, s *probeSimulation, isServing bool) (bool, error) {
	if changed, err := st.startServerForFailedDial(ctx, s); changed || err != nil {
		return changed, err
	}
	for _, server := range st.servers {
		scripts := st.schemaScripts(server)
		switch {
		case len(scripts) == 0 || server.schema != nil && len(server.schema) == 0:
		case len(server.schema) > 0:
			if !isServing && tableExists.MatchString(s.programOutput()) {
				return true, st.loadSchema(ctx, server, []needs.SQLScript{})
			}
		case isServing:
			if count, err := outside.CountTables(ctx, s.serverSession(server)); count == 0 && err == nil && server.real != nil {
				return true, st.loadSchema(ctx, server, scripts)
			}
		case len(st.arguments)+len(st.spare) == 0 || tableMissing.MatchString(s.programOutput()):
			return true, st.loadSchema(ctx, server, scripts)
		}
	}
	return false, nil
}

// startServerForFailedDial starts a server for a port to which the program tried and failed to connect, and reports
// whether it started one. A port that resembles a server's default, such as 5433 or 15432, is assigned to that server.
func (t *serviceCommand) startServerForFailedDial(ctx context.Context, s *probeSimulation) (bool, error) {
	known := slices.Clone(t.needs.Servers)
	for _, server := range t.servers {
		known = append(known, needs.Server{Kind: needs.ServerKind(server.kind), Ports: server.ports})
	}
	for _, port := range s.Service().DialedPortsWithoutListener() {
		i := slices.IndexFunc(known, func(w needs.Server) bool {
			near := port - w.Ports[0]
			return slices.Contains(w.Ports, port) || near > 0 && (near < 10 || near%1000 == 0) || port/10 == w.Ports[0]
		})
		if guess := slices.IndexFunc(known, func(w needs.Server) bool { return t.mayDialUnusedServer(s, port, w.Kind) }); i < 0 && guess >= 0 {
			if t.portsInDoubt = true; t.guessing {
				i = guess
			}
		}
		switch {
		case i < 0 || t.machines[0].program.Forward[port] != "":
		case t.addServer(needs.Server{Kind: known[i].Kind, Ports: []int{port}}) != nil:
			return true, t.startServers(ctx)
		case !slices.Contains(t.unavailable, string(known[i].Kind)):
			t.unavailable = append(t.unavailable, string(known[i].Kind))
		}
	}
	return false, nil
}

// prepareNextAttempt changes the settings for the next attempt to start the program. It tries, in this order: the
// environment variables that the program's output mentions, the next candidate command line, and all remaining
// variables. It returns false if there is nothing left to try.
func (st *startupAttempts) prepareNextAttempt(s *probeSimulation) bool {
	text := strings.ToLower(s.programOutput())
	named := func(v needs.Setting) bool {
		return regexp.MustCompile(`\b` + regexp.QuoteMeta(strings.ToLower(v.Name)) + `\b`).MatchString(text)
	}
	p := st.machines[0].program
	switch {
	case slices.ContainsFunc(st.spare, named) && len(text) < 2000: // longer output is a help text that lists every variable
	case len(st.arguments) > 0 && len(st.serviceCommand.arguments) == 0:
		p.Args, st.arguments = st.arguments[0], st.arguments[1:]
		return true
	case len(st.spare) > 0:
		p.Args, st.arguments, named = st.serviceCommand.arguments, st.needs.Args, func(needs.Setting) bool { return true }
	default:
		return false
	}
	st.spare = slices.DeleteFunc(slices.Clone(st.spare), func(v needs.Setting) bool {
		if named(v) {
			st.needs.Env, p.Env = append(st.needs.Env, v), append(p.Env, v.Name+"="+v.Value)
		}
		return named(v)
	})
	return true
}

// printEnvironment prints the settings, files, arguments and servers that try supplied to make the program start.
func (t *serviceCommand) printEnvironment() {
	var parts []string
	names := map[string][]string{}
	for _, v := range t.needs.Env {
		if v.From != needs.Given && !strings.HasPrefix(v.Name, "PGSSL") {
			names[v.From] = append(names[v.From], v.Name)
		}
	}
	for _, from := range slices.Sorted(maps.Keys(names)) {
		list := strings.Join(names[from], ", ")
		if from != needs.MadeUp {
			from = "from " + from
		}
		parts = append(parts, list+" "+from)
	}
	if files := slices.Sorted(maps.Keys(t.needs.Files)); len(files) > 0 {
		const limit = 8 // a container path can stand for hundreds of migrations
		if len(files) > limit {
			files = append(files[:limit-1], words.Counted(len(files)-limit+1, "more file"))
		}
		parts = append(parts, "its own "+strings.ReplaceAll(words.List(files), "/"+fallback.DirMarker, "/"))
	}
	if guessed := t.machines[0].program.Args; len(guessed) > len(t.arguments) {
		parts = append(parts, "the arguments "+strings.Join(guessed, " "))
	}
	if t.report.Settings = strings.Join(parts, "; "); len(parts) > 0 {
		t.printLine("settings", "%s", t.report.Settings)
	}
	t.printServers()
}

// findHTTPPort waits until the program serves HTTP on some port, and then briefly for more ports. It returns the first
// of them, unless another serves more routes, or 0 if there is none.
func (t *serviceCommand) findHTTPPort(s *probeSimulation) (best int, err error) {
	const longest, pause, more = 60 * netsim.Second, 100 * netsim.Millisecond, netsim.Second
	var serving []int
	for end, timeout := longest, 2*pause; s.Now() < end && !s.Service().HasExited() && err == nil; {
		before := len(s.Service().ListeningPorts())
		err = s.WaitFor(pause, func() bool { return len(s.Service().ListeningPorts()) > before })
		opened := s.Now()
		for _, port := range s.Service().ListeningPorts() {
			if slices.Contains(serving, port) || t.port != 0 && port != t.port || err != nil {
				continue
			}
			var response program.Message
			t.machines[0].program.Port = port
			if response, err = s.roundTrip(program.Message{Path: "/no/such/route"}, timeout); response.Status == 0 {
				timeout = min(2*timeout, longest/6)
			} else if serving = append(serving, port); best == 0 || t.countRoutesOnPort(s, port) > t.countRoutesOnPort(s, best) {
				best, t.report.StartsWithin, end = port, opened, min(end, s.Now()+more)
			}
		}
	}
	if err != nil || s.Service().HasExited() {
		return 0, err
	}
	if len(serving) > 1 {
		t.portsInDoubt = true
		t.warn(fmt.Sprintf("the service serves HTTP on the ports %d; try used %d, and --port selects another", serving, best))
	}
	return best, nil
}

// countRoutesOnPort returns how many of the routes without parameters exist on a port.
func (t *serviceCommand) countRoutesOnPort(s *probeSimulation, port int) (count int) {
	t.machines[0].program.Port = port
	if t.guessing {
		return t.countKnownPaths(s)
	}
	for _, r := range t.routes {
		if read := cmp.Or(routes.Match(t.routes, http.MethodGet, r.Path), &r); !strings.Contains(read.Path, "{") {
			if response, _ := s.roundTrip(program.Message{Path: r.Path}, netsim.Second); response.Status != 0 && response.Status != http.StatusNotFound { // the caller's next wait returns the error
				count++
			}
		}
	}
	return count
}

// checkStablePort returns an error if the program listens on an ephemeral port, where clients would not find it after
// a restart.
func (t *serviceCommand) checkStablePort(ctx context.Context, port int) error {
	const firstChosen = 32768 // the first ephemeral port on Linux
	if port < firstChosen {
		return nil
	}
	s, err := t.newProbeSimulation(ctx, 2)
	if err != nil {
		return err
	}
	defer s.close()
	err = s.WaitFor(t.report.StartsWithin+netsim.Second, func() bool { return slices.Contains(s.Service().ListeningPorts(), port) })
	if err != nil || slices.Contains(s.Service().ListeningPorts(), port) {
		return err
	}
	return fmt.Errorf("the service listens on port %d, but on a different port after a restart, so clients cannot reach it\n"+
		"Set a fixed port with an argument or with --env PORT=8080", port)
}
