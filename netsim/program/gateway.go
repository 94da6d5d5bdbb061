//go:build !js && !wasip1

package program

import (
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Session is one run's private database on a real server outside the simulation. Package outside provides
// implementations. Simulated time does not advance during a call.
type Session interface {
	// Dial opens a connection.
	Dial() (Link, error)
	// Pass sets the current time, in nanoseconds since the Unix epoch.
	Pass(wall int64)
	// Settle blocks until the server has no more output on any link. It reports whether a request is still blocked,
	// for example on a lock.
	Settle() (waits bool, err error)
	Close()
}

// Link is a connection of a Session.
type Link interface {
	Send(data []byte) error
	// Take returns the server's output since the last call.
	Take() Reply
	// Close closes the connection, which ends any open transaction.
	Close()
}

// Reply is a server's output on a link.
type Reply struct {
	Data      []byte
	Steps     []string // the server's data operations, for failure traces
	Committed bool     // the server committed a change
	Ended     bool     // the server closed the connection
}

// Gateway is a node that proxies connections on all of its ports to a real server. Faults affect the node and its
// connections. The data is on the real server and survives all of them.
type Gateway struct {
	machine Node // used for its network stack
	open    func(random uint64) (Session, error)
	random  uint64
	session Session // nil before the first connection
	conns   []*proxiedConn
	waits   bool
}

// proxiedConn pairs a simulated connection with the real one that it is forwarded to.
type proxiedConn struct {
	conn *conn
	link Link
}

var (
	_ netsim.Stopper[Message] = (*Gateway)(nil)
	_ netsim.Ender            = (*Gateway)(nil)
	_ netsim.Releaser         = (*Gateway)(nil)
)

// OutsideRule is the rule of a Failure caused by the real server rather than by a program.
const OutsideRule = "real server"

// NewGateway boots a Gateway. It calls open once per run.
func NewGateway(boot netsim.Boot[Message], open func(random uint64) (Session, error)) *Gateway {
	g := &Gateway{machine: Node{id: boot.ID, names: boot.Names, faultRand: netsim.Seed(boot.Random).Stream("breaks")}, open: open, random: boot.Random}
	g.machine.stack = &stack{node: &g.machine}
	g.machine.stack.anyPort = &listener{stack: g.machine.stack}
	if before, ok := boot.Crashed.(*Gateway); ok {
		g.session, before.session = before.session, nil
	}
	return g
}

// Start implements netsim.Node.
func (g *Gateway) Start(netsim.Clock, *netsim.Outbox[Message]) {}

// Receive implements netsim.Node.
func (g *Gateway) Receive(now netsim.Clock, from netsim.NodeID, m Message, out *netsim.Outbox[Message]) {
	g.machine.now, g.machine.out = now, out
	if m.Segment.Kind != 0 {
		g.machine.stack.receive(from, &m.Segment)
	}
	g.run(false)
}

// Wake implements netsim.Node.
func (g *Gateway) Wake(now netsim.Clock, out *netsim.Outbox[Message]) {
	g.machine.now, g.machine.out = now, out
	g.run(g.waits)
}

// Stop implements netsim.Stopper: a server that shuts down closes its connections.
func (g *Gateway) Stop(now netsim.Clock, out *netsim.Outbox[Message]) {
	g.machine.now, g.machine.out = now, out
	for _, l := range g.conns {
		l.conn.close()
	}
	g.machine.stack.flush(now.Mono)
	out.Exit()
}

// End implements netsim.Ender.
func (g *Gateway) End() {
	for _, l := range g.conns {
		l.link.Close()
	}
	g.conns = nil
}

// Release implements netsim.Releaser.
func (g *Gateway) Release() {
	if g.session != nil {
		g.session.Close()
		g.session = nil
	}
}

// Session returns the run's session, or nil before the first connection.
func (g *Gateway) Session() Session { return g.session }

// run forwards received data to the server, and the server's responses to the clients.
func (g *Gateway) run(asks bool) {
	const again = 100 * netsim.Millisecond // a blocked request may time out
	s, now := g.machine.stack, g.machine.now
	asks = g.accept() || asks
	for more := true; more; more = s.flush(now.Mono) {
		for asks = g.forwardRequests() || asks; asks; asks = g.forwardResponses() {
			var err error
			g.waits, err = g.session.Settle()
			g.must(err)
		}
	}
	next := s.due()
	if g.waits {
		next = earlier(next, now.Mono+again)
	}
	g.machine.out.WakeAt(next)
}

// accept dials the server for each new connection, and reports whether there was any.
func (g *Gateway) accept() (some bool) {
	arrived := g.machine.stack.anyPort
	for _, c := range arrived.queue {
		var err error
		if g.session == nil {
			g.session, err = g.open(g.random)
			g.must(err)
		}
		link, err := g.session.Dial()
		g.must(err)
		c.keepAlive = [...]int{keepAliveOn: 1, keepIdle: 2, keepInterval: 1, keepCount: 9} // release a crashed client's locks in seconds, not hours
		g.conns, some = append(g.conns, &proxiedConn{c, link}), true
	}
	arrived.queue = nil
	if g.session != nil {
		g.session.Pass(g.machine.now.Wall)
	}
	return some
}

// forwardRequests passes the clients' data and disconnects to the server, and reports whether there were any.
func (g *Gateway) forwardRequests() (some bool) {
	g.conns = slices.DeleteFunc(g.conns, func(l *proxiedConn) bool {
		if data := make([]byte, len(l.conn.in)); len(data) > 0 {
			some = true
			if g.machine.out.Breaks() {
				g.breakConn(l, nil, "a connection broke before the server received the request")
				return true
			}
			l.conn.read(data)
			g.must(l.link.Send(data))
			return false
		}
		if !l.conn.readable() {
			return false
		}
		l.conn.close()
		l.link.Close()
		some = true
		return true
	})
	return some
}

// forwardResponses sends the server's output to the clients, and reports whether a connection was closed.
func (g *Gateway) forwardResponses() (ended bool) {
	g.conns = slices.DeleteFunc(g.conns, func(l *proxiedConn) bool {
		r := l.link.Take()
		if r.Committed && g.machine.out.Breaks() {
			g.breakConn(l, r.Steps, "the connection broke before the response")
			ended = true
			return true
		}
		g.trace(r.Steps)
		if l.conn.status == ok {
			l.conn.out = append(l.conn.out, r.Data...)
		}
		if r.Ended || l.conn.readable() && len(l.conn.in) == 0 {
			l.conn.close()
			l.link.Close()
			ended = true
			return true
		}
		return false
	})
	return ended
}

// breakConn breaks a connection. The client sees either EOF or a reset.
func (g *Gateway) breakConn(l *proxiedConn, steps []string, how string) {
	g.trace(append(steps, how))
	l.conn.in, l.conn.resetOnClose = nil, g.machine.faultRand.Below(2) == 0
	l.conn.close()
	l.link.Close()
}

func (g *Gateway) trace(steps []string) {
	if len(steps) > 0 && g.machine.out.Heard() {
		g.machine.out.Tell(printable(strings.Join(steps, " → ")) + "\n")
	}
}

// must fails the run if the real server returned an error.
func (g *Gateway) must(err error) {
	if err != nil {
		panic(Failure{OutsideRule, g.machine.names[g.machine.id] + ": " + err.Error()})
	}
}
