//go:build !js && !wasip1

package program

import (
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
)

// ServerSession is the private database of one simulated run, on a real server outside the simulation. Package outside
// provides implementations. Simulated time does not advance during a method call.
type ServerSession interface {
	// Dial opens a connection.
	Dial() (ServerLink, error)
	// Pass sets the simulated time that the real server sees. wall is in nanoseconds since the Unix epoch.
	Pass(wall int64)
	// Settle blocks until the server has sent all the responses that it can on every connection. It reports whether a
	// request is still blocked, for example on a lock.
	Settle() (waits bool, err error)
	Close()
}

// ServerLink is one connection from a ServerSession to the real server.
type ServerLink interface {
	Send(data []byte) error
	// Take returns what the real server has sent on this connection since the previous call of Take.
	Take() ServerOutput
	// Close closes the connection, which ends any open transaction.
	Close()
}

// ServerOutput is the output of the real server on one connection.
type ServerOutput struct {
	Data       []byte
	Steps      []string    // the server's data operations, for failure traces
	Statements []Statement // all completed statements, if the gateway has an observer
	Committed  bool        // the server committed a change
	Ended      bool        // the server closed the connection
}

// Gateway is a simulated node that forwards the connections on all of its ports to a real server. Faults affect the
// node and its connections, but not the data, which is stored on the real server.
type Gateway struct {
	host           Node // runs no process; only its network stack is used
	open           func(random uint64) (ServerSession, error)
	random         uint64
	session        ServerSession // nil before the first connection
	conns          []*proxiedConn
	requestBlocked bool
	observe        func(ServerResponse)
}

// proxiedConn pairs a simulated connection with the real one that it is forwarded to.
type proxiedConn struct {
	conn    *tcpConn
	link    ServerLink
	held    bool   // see ServerResponse.Hold
	delayed []byte // the responses that are held
}

var (
	_ netsim.Stopper[Message]  = (*Gateway)(nil)
	_ netsim.ProcessEndHandler = (*Gateway)(nil)
	_ netsim.ResourceReleaser  = (*Gateway)(nil)
)

// OutsideRule is the rule name that Failure.Rule returns if a run fails because of an error of the real database
// server, rather than because of a simulated program.
const OutsideRule = "real server"

// NewGateway creates a Gateway node. It calls open once per run, to create the run's ServerSession on the real server.
func NewGateway(boot netsim.Boot[Message], open func(random uint64) (ServerSession, error)) *Gateway {
	g := &Gateway{host: Node{id: boot.ID, names: boot.Names, faultRand: netsim.Seed(boot.Random).Stream("breaks")}, open: open, random: boot.Random}
	g.host.stack = &networkStack{node: &g.host}
	g.host.stack.anyPort = &listener{stack: g.host.stack}
	if before, ok := boot.Crashed.(*Gateway); ok {
		g.session, before.session = before.session, nil
	}
	return g
}

// Start implements netsim.Node.
func (g *Gateway) Start(netsim.Clock, *netsim.Outbox[Message]) {}

// Receive implements netsim.Node.
func (g *Gateway) Receive(now netsim.Clock, from netsim.NodeID, m Message, out *netsim.Outbox[Message]) {
	g.host.now, g.host.out = now, out
	if m.Segment.Kind != 0 {
		g.host.stack.receive(from, &m.Segment)
	}
	g.relayTraffic(m.Segment.Kind == 0 && g.session != nil) // an empty message triggers a poll
}

// Wake implements netsim.Node.
func (g *Gateway) Wake(now netsim.Clock, out *netsim.Outbox[Message]) {
	g.host.now, g.host.out = now, out
	g.relayTraffic(g.requestBlocked)
}

// Stop implements netsim.Stopper: a server that shuts down closes its connections.
func (g *Gateway) Stop(now netsim.Clock, out *netsim.Outbox[Message]) {
	g.host.now, g.host.out = now, out
	for _, l := range g.conns {
		l.conn.close()
	}
	g.host.stack.sendPending(now.Mono)
	out.Exit()
}

// End implements netsim.ProcessEndHandler.
func (g *Gateway) End() {
	for _, l := range g.conns {
		l.link.Close()
	}
	g.conns = nil
}

// Release implements netsim.ResourceReleaser.
func (g *Gateway) Release() {
	if g.session != nil {
		g.session.Close()
		g.session = nil
	}
}

// Session returns this run's database session on the real server, or nil before the first connection.
func (g *Gateway) Session() ServerSession { return g.session }

// Connect opens this run's session, unless it is already open.
func (g *Gateway) Connect() (err error) {
	if g.session == nil {
		g.session, err = g.open(g.random)
	}
	return err
}

// relayTraffic forwards the clients' requests to the real server, and its responses to the clients. If pollServer is
// set, it waits for the server's output even if there is no new request.
func (g *Gateway) relayTraffic(pollServer bool) {
	const pollInterval = 100 * netsim.Millisecond // a blocked request may time out on the server
	s, now := g.host.stack, g.host.now
	pollServer = g.acceptConnections() || pollServer
	for more := true; more; more = s.sendPending(now.Mono) {
		for pollServer = g.forwardRequests() || pollServer; pollServer; pollServer = g.forwardResponses() {
			var err error
			g.requestBlocked, err = g.session.Settle()
			g.failRunOnError(err)
		}
	}
	next := s.nextTimer()
	if g.requestBlocked {
		next = earlierTime(next, now.Mono+pollInterval)
	}
	g.host.out.WakeAt(next)
}

// acceptConnections dials the server for each new connection, and reports whether there was any.
func (g *Gateway) acceptConnections() (active bool) {
	arrived := g.host.stack.anyPort
	for _, c := range arrived.queue {
		g.failRunOnError(g.Connect())
		if recorder, ok := g.session.(interface{ RecordStatements() }); ok && g.observe != nil {
			recorder.RecordStatements()
		}
		link, err := g.session.Dial()
		g.failRunOnError(err)
		c.keepAlive = [...]int{keepAliveOn: 1, keepIdle: 2, keepInterval: 1, keepCount: 9} // release a crashed client's locks in seconds, not hours
		g.conns, active = append(g.conns, &proxiedConn{conn: c, link: link}), true
	}
	arrived.queue = nil
	if g.session != nil {
		g.session.Pass(g.host.now.Wall)
	}
	return active
}

// forwardRequests passes the clients' data and disconnects to the server, and reports whether there were any.
func (g *Gateway) forwardRequests() (active bool) {
	g.conns = slices.DeleteFunc(g.conns, func(l *proxiedConn) bool {
		if data := make([]byte, len(l.conn.in)); len(data) > 0 {
			active = true
			if g.host.out.BreaksConnection() {
				g.breakConn(l, nil, "a connection broke before the server received the request")
				return true
			}
			l.conn.read(data)
			g.failRunOnError(l.link.Send(data))
			return false
		}
		if !l.conn.readable() {
			return false
		}
		l.conn.close()
		l.link.Close()
		active = true
		return true
	})
	return active
}

// forwardResponses sends the server's output to the clients, and reports whether a connection was closed.
func (g *Gateway) forwardResponses() (ended bool) {
	g.conns = slices.DeleteFunc(g.conns, func(l *proxiedConn) bool {
		r := l.link.Take()
		if r.Committed && g.host.out.BreaksConnection() {
			g.breakConn(l, r.Steps, "the connection broke before the response")
			ended = true
			return true
		}
		g.traceServerOperations(r.Steps)
		if len(r.Statements) > 0 && g.observe != nil {
			g.observe(ServerResponse{r.Statements, l.conn.peer, g.host.id, l})
		}
		if l.held && !r.Ended {
			l.delayed = append(l.delayed, r.Data...)
		} else if l.conn.status == ok {
			ServerResponse{conn: l}.Release()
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
	g.traceServerOperations(append(steps, how))
	l.conn.in, l.conn.resetOnClose = nil, g.host.faultRand.Below(2) == 0
	l.conn.close()
	l.link.Close()
}

func (g *Gateway) traceServerOperations(steps []string) {
	if len(steps) > 0 && g.host.out.TracingEnabled() {
		g.host.out.ReportActivity(quoteUnprintable(strings.Join(steps, " → ")) + "\n")
	}
}

// failRunOnError fails the run if the real server returned an error.
func (g *Gateway) failRunOnError(err error) {
	if err != nil {
		panic(Failure{OutsideRule, g.host.names[g.host.id] + ": " + err.Error()})
	}
}
