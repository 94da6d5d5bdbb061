package lab

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/netsim"
)

// client sends its operations of a case, one at a time.
type client[M any] struct {
	sim        *planRun[M]
	index      int
	operations []int // indices into Case.Operations
	next       int   // index into operations

	waiting  bool // for the response to operations[next]
	invoked  netsim.Time
	deadline netsim.Time
	node     int // target of the current request
	calls    []Call
}

var _ netsim.Node[int] = (*client[int])(nil)

// Start implements netsim.Node.
func (c *client[M]) Start(now netsim.Clock, out *netsim.Outbox[M]) { c.proceed(now, out) }

// Wake implements netsim.Node.
func (c *client[M]) Wake(now netsim.Clock, out *netsim.Outbox[M]) { c.proceed(now, out) }

// Receive implements netsim.Node.
func (c *client[M]) Receive(now netsim.Clock, from netsim.NodeID, m M, out *netsim.Outbox[M]) {
	if !c.waiting || !c.sim.Clients.Answers(c.request(), m) {
		return // a response to an earlier request
	}
	c.node = int(from)
	c.complete(now, m)
	c.proceed(now, out)
}

// Inside implements Inspectable.
func (c *client[M]) Inside() []string {
	if !c.waiting {
		return nil
	}
	return []string{fmt.Sprintf("waiting since %.6f s for a response from %s to %s", c.invoked.Duration().Seconds(), c.sim.cast.Names[c.node], c.sim.Describe(c.request()))}
}

// operation returns the index of the current operation in the case.
func (c *client[M]) operation() int { return c.operations[c.next] }

func (c *client[M]) request() M {
	m := c.sim.runCase.Operations[c.operation()].Request.(message[M]).M
	if c.sim.Clients.Fill != nil {
		m = c.sim.Clients.Fill(m, c.calls)
	}
	return m
}

// proceed handles a timeout, starts the next operation if it is due, and sets the timer. Operations that have not
// started by Phases.Settled are skipped.
func (c *client[M]) proceed(now netsim.Clock, out *netsim.Outbox[M]) {
	if c.waiting && now.Mono >= c.deadline {
		if c.sim.Clients.Insist {
			c.node = (c.node + 1) % c.sim.Clients.Ask
			c.send(now, out)
		} else {
			c.complete(now, nil)
		}
	}
	if !c.waiting && c.next < len(c.operations) {
		o := &c.sim.runCase.Operations[c.operation()]
		if now.Mono >= c.sim.runCase.Settled {
			return
		}
		if o.At > now.Mono {
			out.WakeAt(o.At)
			return
		}
		c.waiting, c.invoked, c.node = true, now.Mono, o.Node
		c.send(now, out)
	}
	if c.waiting {
		out.WakeAt(c.deadline)
	}
}

func (c *client[M]) send(now netsim.Clock, out *netsim.Outbox[M]) {
	c.deadline = now.Mono + c.sim.runCase.Operations[c.operation()].Timeout
	m := c.request()
	if c.sim.shares && c.sim.Clone == nil { // copy it: the receiver may modify it, and it may be resent
		text, _ := message[M]{m}.Text()
		if again, err := parseRequest[M](text); err == nil {
			m = again.(message[M]).M
		}
	}
	out.Send(netsim.NodeID(c.node), m, 0)
}

// complete finishes the current request with its response, which is nil after a timeout.
func (c *client[M]) complete(now netsim.Clock, answer any) {
	c.calls = append(c.calls, c.call(now.Mono, answer))
	c.waiting = false
	c.next++
}

func (c *client[M]) call(now netsim.Time, answer any) Call {
	return Call{
		Client: c.index, Operation: c.operation() + 1, Node: c.sim.cast.Names[c.node],
		Request: c.request(), Answer: answer, Invoked: c.invoked, Returned: now,
	}
}
