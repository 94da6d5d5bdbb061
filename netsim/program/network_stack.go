//go:build !js && !wasip1

package program

import (
	"cmp"

	"github.com/sequitur-kv/sequitur/netsim"
)

// networkStack is a host's network stack: its listeners and connections. It outlives processes and lasts until the host
// loses power.
type networkStack struct {
	node          *Node
	listeners     map[socketAddr]*listener
	conns         []*tcpConn // in order of creation
	anyPort       *listener  // a Gateway's listener on all ports
	unservedPorts []int      // ports that the process dialed without finding a listener
	dialed        uint64
	lastPort      uint16
	datagrams     *udpReceiver // nil if the process does not use UDP
}

// listener is a listening TCP socket.
type listener struct {
	stack *networkStack
	at    socketAddr // IP 0 means all addresses of the host
	queue []*tcpConn
}

// The simulated nodes have consecutive IPv4 addresses, starting at 10.0.0.1.
const (
	firstIP  = 10<<24 + 1
	loopback = 127<<24 + 1
)

// firstPort is the lowest ephemeral port.
const firstPort = 32768

func (s *networkStack) ip() uint32 { return firstIP + uint32(s.node.id) }

func (s *networkStack) freePort() uint16 {
	for {
		s.lastPort = firstPort + (s.lastPort+1)%(1<<15)
		if !s.isAddressInUse(socketAddr{0, s.lastPort}) {
			return s.lastPort
		}
	}
}

// isAddressInUse reports whether listening on at would conflict with an existing listener.
func (s *networkStack) isAddressInUse(at socketAddr) bool {
	for other := range s.listeners {
		if other.port == at.port && (other.ip == at.ip || other.ip == 0 || at.ip == 0) {
			return true
		}
	}
	return false
}

// findListener returns the listener that accepts connections to at, or nil.
func (s *networkStack) findListener(at socketAddr) *listener {
	if l := s.listeners[at]; l != nil {
		return l
	}
	return s.listeners[socketAddr{0, at.port}]
}

// listen creates a listener. IP 0 means all addresses of the host.
func (s *networkStack) listen(ip uint32, port uint16) (*listener, errno) {
	if ip != 0 && ip>>24 != 127 && ip != s.ip() {
		return nil, eNotHere
	}
	if port == 0 {
		port = s.freePort()
	}
	at := socketAddr{ip, port}
	if s.isAddressInUse(at) {
		return nil, eInUse
	}
	l := &listener{stack: s, at: at}
	s.listeners[at] = l
	return l, ok
}

// dial starts a connection.
func (s *networkStack) dial(to socketAddr) (*tcpConn, errno) {
	to = s.applyPortForwarding(to)
	peer := netsim.NodeID(to.ip - firstIP)
	switch {
	case to.ip>>24 == 127:
		return s.dialLocal(socketAddr{loopback, s.freePort()}, to), ok
	case peer == s.node.id:
		return s.dialLocal(socketAddr{to.ip, s.freePort()}, to), ok
	case to.ip < firstIP || int(peer) >= len(s.node.names):
		return nil, eHost
	}
	s.dialed++
	c := &tcpConn{stack: s, peer: peer, number: s.dialed, dialer: true, status: eInProgress,
		local: socketAddr{s.ip(), s.freePort()}, remote: to, sendLimit: tcpWindowSize, backoff: initialSynRTO}
	s.conns = append(s.conns, c)
	return c, ok
}

// dialLocal connects to a port on the same host, with the source address from.
func (s *networkStack) dialLocal(from, to socketAddr) *tcpConn {
	here := &tcpConn{stack: s, local: from, remote: to, status: eRefused}
	l := s.findListener(to)
	if l == nil {
		return here
	}
	there := &tcpConn{stack: s, local: to, remote: from, localPeer: here}
	here.localPeer, here.status = there, ok
	l.queue = append(l.queue, there)
	s.conns = append(s.conns, here, there)
	return here
}

// receive handles a segment from another host.
func (s *networkStack) receive(from netsim.NodeID, segment *Segment) {
	if segment.Kind == Datagram {
		s.deliverDatagram(firstIP+uint32(from), s.ip(), segment)
		return
	}
	for _, c := range s.conns {
		if c.localPeer == nil && c.peer == from && c.number == segment.Conn && c.dialer != segment.Dialer {
			c.receive(segment)
			return
		}
	}
	l := cmp.Or(s.findListener(socketAddr{s.ip(), segment.To}), s.anyPort)
	switch {
	case segment.Kind == Dial && l != nil:
		c := &tcpConn{stack: s, peer: from, number: segment.Conn, local: socketAddr{s.ip(), segment.To},
			remote: socketAddr{firstIP + uint32(from), segment.From}, sendLimit: tcpWindowSize, backoff: initialRTO}
		s.conns = append(s.conns, c)
		l.queue = append(l.queue, c)
		c.send(Segment{Kind: Accept})
	case segment.Kind != Reset && !segment.isPureAck(): // the connection is unknown: its process exited, or the host lost power
		unknown := tcpConn{stack: s, peer: from, number: segment.Conn, dialer: !segment.Dialer,
			local: socketAddr{port: segment.To}, remote: socketAddr{port: segment.From}}
		unknown.send(Segment{Kind: Reset})
	}
}

// deliverLocal moves written data across all connections within this host.
func (s *networkStack) deliverLocal() {
	for _, c := range s.conns {
		if c.localPeer != nil {
			c.deliverLocal()
		}
	}
}

// sendPending sends the pending segments of all connections to other hosts. It reports whether a connection timed out,
// in which case the process must be woken to see the error.
func (s *networkStack) sendPending(now netsim.Time) (timedOut bool) {
	live := s.conns[:0]
	for _, c := range s.conns {
		if c.localPeer == nil && !c.sendPending(now) {
			timedOut = true
		}
		if !c.canDiscard() {
			live = append(live, c)
		}
	}
	clear(s.conns[len(live):])
	s.conns = live
	return timedOut
}

// nextTimer returns the earliest timer of any connection, or zero if there is none.
func (s *networkStack) nextTimer() (at netsim.Time) {
	for _, c := range s.conns {
		at = earlierTime(at, c.timerAt)
	}
	return at
}

// readable implements descriptor.
func (l *listener) readable() bool { return len(l.queue) > 0 }

// writable implements descriptor.
func (l *listener) writable() bool { return true }

// read implements descriptor.
func (l *listener) read([]byte) (int, errno) { return 0, eInval }

// write implements descriptor.
func (l *listener) write([]byte) (int, errno) { return 0, eInval }

// close implements descriptor.
func (l *listener) close() {
	delete(l.stack.listeners, l.at)
	for _, c := range l.queue { // they will never be accepted
		c.closed = true
		c.abort()
	}
}
