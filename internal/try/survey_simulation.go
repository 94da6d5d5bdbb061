package try

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/stepper"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/outside"
)

// probeSimulation is a simulation without faults that is used to discover how the service behaves, by sending it trial
// requests one at a time. It implements survey.World.
type probeSimulation struct {
	*stepper.Simulation
	deployment *deployment
	ctx        context.Context
	seed       netsim.Seed
	reached    map[*server]bool // servers that the program connected to, across resets
	lastChange netsim.Time      // when a statement last changed data on a real server
	readWrites bool             // a read has changed data on a real server
	last       traceEvent       // the latest request
	crash      *failureReport   // the first panic or unexpected exit

	firstErrorLine string // the program's error output at its first 5xx response
}

func newProbeSimulation(ctx context.Context, d *deployment, seed netsim.Seed) (*probeSimulation, error) {
	s := &probeSimulation{deployment: d, ctx: ctx, seed: seed, reached: map[*server]bool{}}
	return s, s.startSimulation()
}

func (s *probeSimulation) startSimulation() (err error) {
	s.Simulation, err = stepper.New(s.ctx, s.deployment.simulatedMachines(), s.seed, netsim.Millisecond)
	s.lastChange, s.OnStatements = 0, func(r program.ServerResponse) {
		if slices.ContainsFunc(r.Statements, func(s program.Statement) bool { return s.Changed }) {
			s.lastChange = s.Now()
		}
	}
	return err
}

// startWithTables starts the service, and returns the rows with which its database starts.
func startWithTables(ctx context.Context, d *deployment) (s *probeSimulation, tables map[string][]outside.Row, err error) {
	if s, err = newProbeSimulation(ctx, d, 1); err != nil {
		return nil, nil, err
	}
	if err = s.Wait(d.readyAt()); err == nil {
		tables, err = outside.Snapshot(s.World)
	}
	if err != nil {
		s.Close()
	}
	return s, tables, err
}

// recordCrash saves the first crash, with the request that preceded it.
func (s *probeSimulation) recordCrash() {
	if err := program.NoCrashes(s.World); err != nil && s.crash == nil {
		text, stack, _ := strings.Cut(err.Error(), "\n")
		s.crash = &failureReport{Rule: program.CrashRule, Text: text, Details: stack, Seed: 1, Story: []traceEvent{s.last}, Reproduce: s.deployment.options.reproCommand("none", 1)}
	}
}

func (s *probeSimulation) close() {
	for _, server := range s.deployment.servers.all {
		s.reached[server] = s.reached[server] || s.serverSession(server) != nil
	}
	s.recordCrash()
	s.Close()
}

// serverSession returns this simulation's session with a real server, or nil if nothing has connected to it.
func (s *probeSimulation) serverSession(server *server) program.ServerSession {
	if id := slices.Index(s.Names(), server.name+"1"); id >= 0 {
		if gateway, ok := s.Node(netsim.NodeID(id)).(*program.Gateway); ok {
			return gateway.Session()
		}
	}
	return nil
}

// programOutput returns the program's most recent output.
func (s *probeSimulation) programOutput() string { return strings.Join(s.Service().Output(), "\n") }

func (s *probeSimulation) roundTrip(m program.Message, timeout netsim.Time) (program.Message, error) {
	s.recordCrash()
	answer, err := s.RoundTrip(m, timeout)
	s.last = traceEvent{Seconds: s.Now().Duration().Seconds(), Text: s.deployment.describeMessage(m) + "; response: " + formatResponse(answer), Wrong: true}
	s.recordCrash()
	s.deployment.collectMessageSecrets(answer)
	if s.deployment.options.verbose {
		fmt.Fprintf(s.deployment.progress, "    %8.3f s  %s; response: %s\n", s.Now().Duration().Seconds(), oneLine(m.String()), formatResponse(answer))
	}
	return answer, err
}

// Ask implements survey.World.
func (s *probeSimulation) Ask(m program.Message) (program.Message, error) {
	before := s.lastChange
	answer, err := s.roundTrip(m, 10*netsim.Second)
	s.readWrites = s.readWrites || m.Method == http.MethodGet && s.lastChange != before
	if text := s.Service().Output(); answer.Status >= http.StatusInternalServerError && s.firstErrorLine == "" {
		if i := slices.IndexFunc(text[max(0, len(text)-4):], errorLine.MatchString); i >= 0 {
			s.firstErrorLine = oneLine(text[max(0, len(text)-4)+i])
		}
	}
	return answer, err
}

var errorLine = regexp.MustCompile(`(?i)error|fail|panic`)

// Restart implements survey.World.
func (s *probeSimulation) Restart() error {
	before := s.Service()
	if err := s.InjectFault(netsim.Fault{Kind: netsim.Stop, For: netsim.Millisecond, Nodes: netsim.Nodes(0)}); err != nil {
		return err
	}
	return s.WaitFor(netsim.Second+2*s.deployment.startsWithin, func() bool {
		return s.Service() != before && slices.Contains(s.Service().ListeningPorts(), s.deployment.port)
	})
}

// Reset implements survey.World.
func (s *probeSimulation) Reset() error {
	s.close()
	if err := s.startSimulation(); err != nil {
		return err
	}
	return s.Wait(s.deployment.readyAt())
}

// formatResponse formats a response on one line.
func formatResponse(answer program.Message) string {
	if answer.Status == 0 {
		return "none"
	}
	return oneLine(answer.String())
}
