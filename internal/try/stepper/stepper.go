// Package stepper runs a service in a simulation without faults, in which the caller sends each request and advances
// the time.
package stepper

import (
	"context"
	"errors"
	"fmt"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// ErrInterrupted is returned once the context of a Simulation is canceled.
var ErrInterrupted = errors.New("interrupted")

// A Simulation contains the programs, their servers and one client.
type Simulation struct {
	*netsim.World[program.Message]
	// OnStatements, if not nil, is called before a program receives the response of a real server.
	OnStatements func(program.ServerResponse)

	ctx    context.Context
	client client
	lastID int
}

// New starts a simulation in which each message takes the given latency. The caller must close it.
func New(ctx context.Context, machines []lab.Machines[program.Message], seed netsim.Seed, latency netsim.Time) (s *Simulation, err error) {
	const long = 1000 * 3600 * netsim.Second
	var names []string
	var boots []func(netsim.Boot[program.Message]) netsim.Node[program.Message]
	for _, m := range machines {
		for i := range m.Count {
			names, boots = append(names, fmt.Sprint(m.Prefix, i+1)), append(boots, m.Boot)
		}
	}
	s = &Simulation{ctx: ctx, client: client{queue: make([][]program.Message, len(names)), responses: map[int]program.Message{}}}
	s.World, err = netsim.New(netsim.Config[program.Message]{
		Seed: seed, Names: append(names, "scout"), ChaosEnd: long, End: 2 * long,
		Network: netsim.Network{Latency: netsim.Range{Min: latency, Max: latency}},
		Disk:    netsim.DiskModel{Sync: netsim.Range{Min: netsim.Millisecond, Max: netsim.Millisecond}},
		Boot: func(b netsim.Boot[program.Message]) netsim.Node[program.Message] {
			if int(b.ID) == len(names) {
				return &s.client
			}
			n := boots[b.ID](b)
			if g, ok := n.(*program.Gateway); ok {
				g.Observe(func(r program.ServerResponse) {
					if s.OnStatements != nil {
						s.OnStatements(r)
					}
				})
			}
			return n
		},
	})
	return s, err
}

// Service returns the first node of the service.
func (s *Simulation) Service() *program.Node {
	if supervisor, ok := s.Node(0).(interface{ Unwrap() *program.Node }); ok {
		return supervisor.Unwrap()
	}
	return s.Node(0).(*program.Node)
}

// Send queues a request to a node, and returns its ID.
func (s *Simulation) Send(to netsim.NodeID, m program.Message) int {
	s.lastID++
	m.ID = s.lastID
	s.client.queue[to] = append(s.client.queue[to], m)
	return m.ID
}

// Response returns the response to a request. Its status is 0 if it has not arrived.
func (s *Simulation) Response(id int) program.Message { return s.client.responses[id] }

// RoundTrip sends a request to the first node and waits for the response. Its status is 0 after the timeout.
func (s *Simulation) RoundTrip(m program.Message, timeout netsim.Time) (program.Message, error) {
	id := s.Send(0, m)
	defer delete(s.client.responses, id)
	err := s.WaitFor(timeout, func() bool { return s.Response(id).Status != 0 })
	return s.Response(id), err
}

// Release delivers a response that OnStatements has held.
func (s *Simulation) Release(r program.ServerResponse) {
	r.Release()
	s.Send(r.Gateway, program.Message{})
}

// Wait advances the simulation by d.
func (s *Simulation) Wait(d netsim.Time) error { return s.WaitFor(d, func() bool { return false }) }

// Idle is like Wait, but is much cheaper for a long time, because the client sends nothing. It returns the number of
// events.
func (s *Simulation) Idle(d netsim.Time) (events int, err error) {
	s.client.pause = d
	err = s.WaitFor(d, func() bool { events++; return false })
	s.client.pause = 0
	return events, err
}

// WaitFor advances the simulation until done returns true, but for no longer than limit.
func (s *Simulation) WaitFor(limit netsim.Time, done func() bool) error {
	for end := s.Now() + limit; !done() && s.Now() < end && s.Step(); {
		if s.ctx.Err() != nil {
			return ErrInterrupted
		}
	}
	if stopped, ok := errors.AsType[*netsim.Violation](s.Violation()); ok {
		return stopped.Err
	}
	return nil
}

// client is a netsim.Node that sends its queued messages every millisecond.
type client struct {
	queue     [][]program.Message // by destination
	responses map[int]program.Message
	pause     netsim.Time // replaces the next millisecond
}

func (c *client) Start(now netsim.Clock, out *netsim.Outbox[program.Message]) { c.Wake(now, out) }

func (c *client) Wake(now netsim.Clock, out *netsim.Outbox[program.Message]) {
	for to, messages := range c.queue {
		for _, m := range messages {
			out.Send(netsim.NodeID(to), m, 0)
		}
	}
	clear(c.queue)
	out.WakeAt(now.Mono + max(netsim.Millisecond, c.pause-netsim.Millisecond))
	c.pause = 0
}

func (c *client) Receive(now netsim.Clock, _ netsim.NodeID, m program.Message, out *netsim.Outbox[program.Message]) {
	c.responses[m.ID] = m
	out.WakeAt(now.Mono + netsim.Millisecond)
}
