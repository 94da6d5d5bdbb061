package httpnode

import (
	"fmt"
	"net"
	"os"
	"slices"
	"sync"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode/internal/peers"
)

// enableReversal lets the transport open connections for members that cannot open any to this node. server serves them
// like those that listener accepts.
func (n *Node) enableReversal(server httpServer, listener *limitListener) {
	hostname, _ := os.Hostname() // empty if it is unknown
	n.transport.EnableReversal(peers.Reversal{
		Hostname:   hostname,
		HasCluster: n.hasCluster,
		IsDown:     n.isMemberDown,
		IsNeeded:   n.needsReversal,
		Serve: func(conn net.Conn) {
			listener.open.Add(1)
			one := &singleConnListener{conn: &limitedConn{Conn: n.guard.WrapConn(conn), listener: listener}, address: listener.Addr()}
			_ = server.Serve(one) // it fails at the second Accept, and keeps serving the connection
		},
	})
}

func (n *Node) hasCluster() bool { return n.engine.currentConfiguration() != nil }

func (n *Node) isMemberDown(address string) (down bool) {
	n.engine.inspectMachine(func(m stateMachine) {
		if c := m.Configuration(); c != nil {
			i := runningMemberAt(m, address)
			down = i >= 0 && !m.IsMemberUp(i)
		}
	})
	return down
}

func (n *Node) needsReversal(address string) (needed bool) {
	n.engine.inspectMachine(func(m stateMachine) {
		if c := m.Configuration(); c != nil {
			i := runningMemberAt(m, address)
			needed = i >= 0 && (!m.IsMemberUp(i) || n.engine.contact.awaitsDirectMessage(m, i))
		}
	})
	return needed
}

// runningMemberAt returns the index of the member at address, or of its proxy if that is up, or -1.
func runningMemberAt(m stateMachine, address string) int {
	c := m.Configuration()
	i := c.MemberAt(address)
	if c.HasProxy(i) && m.IsMemberUp(i+1) {
		return i + 1
	}
	return i
}

// appendReversedLinks appends the one-way links that the state machine no longer sees, because the transport works
// around them.
func (n *Node) appendReversedLinks(problems []ProblemStatus) []ProblemStatus {
	for _, peer := range n.transport.ReversedLinks() {
		if !slices.ContainsFunc(problems, func(p ProblemStatus) bool { return p.Kind == core.ProblemOneWayLink && p.Member == peer }) {
			const text = "the link from %s to %s is down, although the opposite direction works; messages use a connection that %[2]s has opened"
			problems = append(problems, ProblemStatus{Kind: core.ProblemOneWayLink, Member: peer, Text: fmt.Sprintf(text, n.Address(), peer)})
		}
	}
	return problems
}

// singleConnListener accepts one connection, and then behaves as if it were closed.
type singleConnListener struct {
	address net.Addr
	mu      sync.Mutex
	conn    net.Conn // nil once it has been accepted or closed
}

func (l *singleConnListener) Accept() (net.Conn, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	conn := l.conn
	if l.conn = nil; conn == nil {
		return nil, net.ErrClosed
	}
	return conn, nil
}

func (l *singleConnListener) Close() error {
	if conn, _ := l.Accept(); conn != nil {
		return conn.Close()
	}
	return nil
}

func (l *singleConnListener) Addr() net.Addr { return l.address }
