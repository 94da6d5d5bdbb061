//go:build !js && !wasip1

package program

import (
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Session is what one run has of a server outside of the simulation: a database of its own.
// Package outside has them. The world stands still during each call.
type Session interface {
	// Dial begins a connection.
	Dial() (Link, error)
	// Pass says what time it is, in nanoseconds since the Unix epoch.
	Pass(wall int64)
	// Settle returns when the server has nothing more to say on any link. It tells whether a
	// request still waits, as for a lock.
	Settle() (waits bool, err error)
	Close()
}

// Link is a connection of a Session.
type Link interface {
	Send(data []byte) error
	// Take returns what has come since the last call.
	Take() Reply
	// Close ends the connection, and with it an open transaction.
	Close()
}

// Reply is what a server has said on a link.
type Reply struct {
	Data      []byte
	Steps     []string // what it did to its data, for stories
	Committed bool     // it has made a change permanent
	Ended     bool     // it has closed the connection
}

// Gateway is a machine that hands the connections to all of its ports on to a real server. Faults
// hit the machine and its connections. The data is the server's, and survives them all.
type Gateway struct {
	machine Node // for its network
	open    func(random uint64) (Session, error)
	random  uint64
	session Session // nil before the first connection
	conns   []*proxiedConn
	waits   bool
}

// proxiedConn is a simulated connection and the real one that it is handed on to.
type proxiedConn struct {
	conn *conn
	link Link
}

var (
	_ netsim.Stopper[Message] = (*Gateway)(nil)
	_ netsim.Ender            = (*Gateway)(nil)
	_ netsim.Releaser         = (*Gateway)(nil)
)

// OutsideRule is the rule of a Failure that the real server has caused, and not a program.
const OutsideRule = "real server"

// NewGateway switches such a machine on. It calls open once in a run.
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

// Session is that of the run; nil while nobody has connected.
func (g *Gateway) Session() Session { return g.session }

// run hands on what has arrived, and sends what the server says to it.
func (g *Gateway) run(asks bool) {
	const again = 100 * netsim.Millisecond // a request that waits may time out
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

// accept dials the server for each new connection, and tells whether there was one.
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
		c.keepAlive = [...]int{keepAliveOn: 1, keepIdle: 2, keepInterval: 1, keepCount: 9} // the locks of a client without power do not stay for hours
		g.conns, some = append(g.conns, &proxiedConn{c, link}), true
	}
	arrived.queue = nil
	if g.session != nil {
		g.session.Pass(g.machine.now.Wall)
	}
	return some
}

// forwardRequests sends the server what clients have sent, and tells whether it has heard of anything.
func (g *Gateway) forwardRequests() (some bool) {
	g.conns = slices.DeleteFunc(g.conns, func(l *proxiedConn) bool {
		if data := make([]byte, len(l.conn.in)); len(data) > 0 {
			some = true
			if g.machine.out.Breaks() {
				g.breakConn(l, nil, "a connection broke before the server had the request")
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

// forwardResponses sends clients what the server has said, and tells whether a connection has ended.
func (g *Gateway) forwardResponses() (ended bool) {
	g.conns = slices.DeleteFunc(g.conns, func(l *proxiedConn) bool {
		r := l.link.Take()
		if r.Committed && g.machine.out.Breaks() {
			g.breakConn(l, r.Steps, "the connection broke before the answer")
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

// breakConn breaks a connection: the client reads its end, or a reset.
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

// must ends the run if the real server has failed.
func (g *Gateway) must(err error) {
	if err != nil {
		panic(Failure{OutsideRule, g.machine.names[g.machine.id] + ": " + err.Error()})
	}
}
