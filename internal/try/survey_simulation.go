package try

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// probeSimulation is a simulation without faults that is used to discover how the service behaves, by sending it trial
// requests one at a time. It implements survey.World.
type probeSimulation struct {
	trial   *serviceCommand
	ctx     context.Context
	seed    netsim.Seed
	world   *netsim.World[program.Message]
	first   *program.Node // the node that receives the requests
	client  *probeClient
	reached map[*server]bool // servers that the program connected to, across resets
}

// probeClient is the simulated client that sends trial requests to the service while its routes are being probed.
type probeClient struct {
	next     *program.Message // the request to send
	response *program.Message // the response to the last request
	lastID   int
}

const probePollInterval = netsim.Millisecond

// Start implements netsim.Node.
func (a *probeClient) Start(now netsim.Clock, out *netsim.Outbox[program.Message]) { a.Wake(now, out) }

// Wake implements netsim.Node.
func (a *probeClient) Wake(now netsim.Clock, out *netsim.Outbox[program.Message]) {
	if a.next != nil {
		out.Send(0, *a.next, 0)
		a.next = nil
	}
	out.WakeAt(now.Mono + probePollInterval)
}

// Receive implements netsim.Node.
func (a *probeClient) Receive(now netsim.Clock, _ netsim.NodeID, m program.Message, out *netsim.Outbox[program.Message]) {
	if m.ID == a.lastID {
		a.response = &m
	}
	out.WakeAt(now.Mono + probePollInterval)
}

func (t *serviceCommand) newProbeSimulation(ctx context.Context, seed netsim.Seed) (*probeSimulation, error) {
	s := &probeSimulation{trial: t, ctx: ctx, seed: seed, reached: map[*server]bool{}}
	return s, s.startSimulation()
}

// startSimulation creates a new simulation without faults that contains the programs, their servers and one client.
func (s *probeSimulation) startSimulation() (err error) {
	const long = 1000 * 3600 * netsim.Second
	var names []string
	var boots []func(netsim.Boot[program.Message]) netsim.Node[program.Message]
	for _, m := range s.trial.simulatedMachines() {
		for i := range m.Count {
			names, boots = append(names, fmt.Sprint(m.Prefix, i+1)), append(boots, m.Boot)
		}
	}
	s.client = &probeClient{}
	s.world, err = netsim.New(netsim.Config[program.Message]{
		Seed: s.seed, Names: append(names, "scout"), ChaosEnd: long, End: 2 * long,
		Network: netsim.Network{Latency: netsim.Range{Min: netsim.Millisecond, Max: netsim.Millisecond}},
		Disk:    netsim.DiskModel{Sync: netsim.Range{Min: netsim.Millisecond, Max: netsim.Millisecond}},
		Boot: func(b netsim.Boot[program.Message]) netsim.Node[program.Message] {
			if int(b.ID) == len(names) {
				return s.client
			}
			n := boots[b.ID](b)
			if b.ID == 0 {
				s.first = n.(*program.Node)
			}
			return n
		},
	})
	return err
}

func (s *probeSimulation) close() {
	for _, server := range s.trial.servers {
		s.reached[server] = s.reached[server] || s.serverSession(server) != nil
	}
	s.world.Close()
}

// serverSession returns this simulation's session with a real server, or nil if nothing has connected to it.
func (s *probeSimulation) serverSession(server *server) program.ServerSession {
	if id := slices.Index(s.world.Names(), server.name+"1"); id >= 0 {
		if gateway, ok := s.world.Node(netsim.NodeID(id)).(*program.Gateway); ok {
			return gateway.Session()
		}
	}
	return nil
}

// programOutput returns the program's most recent output.
func (s *probeSimulation) programOutput() string { return strings.Join(s.first.Output(), "\n") }

// runUntil advances the simulation until done returns true, but for no longer than limit.
func (s *probeSimulation) runUntil(limit netsim.Time, done func() bool) error {
	for end := s.world.Now() + limit; !done() && s.world.Now() < end; {
		if !s.world.Step() {
			break
		}
		if s.ctx.Err() != nil {
			return errInterrupted
		}
	}
	var stopped *netsim.Violation
	if errors.As(s.world.Violation(), &stopped) {
		return stopped.Err
	}
	return nil
}

func (s *probeSimulation) roundTrip(m program.Message, timeout netsim.Time) (answer program.Message, err error) {
	s.client.lastID++
	m.ID = s.client.lastID
	s.client.next, s.client.response = &m, nil
	if err = s.runUntil(timeout, func() bool { return s.client.response != nil }); err == nil && s.client.response != nil {
		answer = *s.client.response
	}
	s.trial.collectMessageSecrets(m)
	s.trial.collectMessageSecrets(answer)
	if s.trial.verbose {
		fmt.Fprintf(s.trial.progress, "    %8.3f s  %s; answer: %s\n", s.Now().Duration().Seconds(), oneLine(m.String()), formatResponse(answer))
	}
	return answer, err
}

// Ask implements survey.World.
func (s *probeSimulation) Ask(m program.Message) (program.Message, error) {
	answer, err := s.roundTrip(m, 10*netsim.Second)
	if text := s.first.Output(); answer.Status >= http.StatusInternalServerError && s.trial.firstErrorLine == "" {
		if i := slices.IndexFunc(text[max(0, len(text)-4):], errorLine.MatchString); i >= 0 {
			s.trial.firstErrorLine = oneLine(text[max(0, len(text)-4)+i])
		}
	}
	return answer, err
}

var errorLine = regexp.MustCompile(`(?i)error|fail|panic`)

// Now implements survey.World.
func (s *probeSimulation) Now() netsim.Time { return s.world.Now() }

// Wait implements survey.World.
func (s *probeSimulation) Wait(d netsim.Time) error {
	return s.runUntil(d, func() bool { return false })
}

// Restart implements survey.World.
func (s *probeSimulation) Restart() error {
	before := s.first
	if err := s.world.InjectFault(netsim.Fault{Kind: netsim.Stop, For: probePollInterval, Nodes: netsim.Nodes(0)}); err != nil {
		return err
	}
	return s.runUntil(netsim.Second+2*s.trial.report.StartsWithin, func() bool { return s.first != before && slices.Contains(s.listeningPorts(), s.trial.report.Port) })
}

// warmUpTime is how long a program runs before it gets the first trial request. It leaves time for a leader election,
// for example.
const warmUpTime = 3 * netsim.Second

// Reset implements survey.World.
func (s *probeSimulation) Reset() error {
	s.close()
	if err := s.startSimulation(); err != nil {
		return err
	}
	return s.Wait(s.trial.report.StartsWithin + warmUpTime)
}

// listeningPorts returns the ports on which the program listens, with 8080 first.
func (s *probeSimulation) listeningPorts() []int {
	ports := s.first.ListeningPorts()
	if i := slices.Index(ports, 8080); i > 0 {
		ports = slices.Concat([]int{8080}, ports[:i], ports[i+1:])
	}
	return ports
}

// formatResponse formats a response on one line.
func formatResponse(answer program.Message) string {
	if answer.Status == 0 {
		return "none"
	}
	return oneLine(answer.String())
}
