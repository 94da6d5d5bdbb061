//go:build !js && !wasip1

package program

import (
	"cmp"

	"github.com/sequitur-kv/sequitur/netsim"
)

// stack is a host's network stack: its listeners and connections. It outlives processes and lasts until the host
// loses power.
type stack struct {
	node      *Node
	listeners map[address]*listener
	conns     []*conn   // in order of creation
	anyPort   *listener // a Gateway's listener on all ports
	missed    []int     // ports that the process dialed without finding a listener
	dialed    uint64
	lastPort  uint16
	datagrams *datagrams // nil if the process does not use UDP
}

// listener is a listening TCP socket.
type listener struct {
	stack *stack
	at    address // IP 0 means all addresses of the host
	queue []*conn
}

// Addresses are 10.0.0.1 for the first node of the world, and so on.
const (
	firstIP  = 10<<24 + 1
	loopback = 127<<24 + 1
)

// firstPort is the lowest ephemeral port.
const firstPort = 32768

func (s *stack) ip() uint32 { return firstIP + uint32(s.node.id) }

func (s *stack) freePort() uint16 {
	for {
		s.lastPort = firstPort + (s.lastPort+1)%(1<<15)
		if !s.inUse(address{0, s.lastPort}) {
			return s.lastPort
		}
	}
}

// inUse reports whether listening on at would conflict with an existing listener.
func (s *stack) inUse(at address) bool {
	for other := range s.listeners {
		if other.port == at.port && (other.ip == at.ip || other.ip == 0 || at.ip == 0) {
			return true
		}
	}
	return false
}

// listener returns the listener that accepts connections to at, or nil.
func (s *stack) listener(at address) *listener {
	if l := s.listeners[at]; l != nil {
		return l
	}
	return s.listeners[address{0, at.port}]
}

// listen creates a listener. IP 0 means all addresses of the host.
func (s *stack) listen(ip uint32, port uint16) (*listener, errno) {
	if ip != 0 && ip>>24 != 127 && ip != s.ip() {
		return nil, eNotHere
	}
	if port == 0 {
		port = s.freePort()
	}
	at := address{ip, port}
	if s.inUse(at) {
		return nil, eInUse
	}
	l := &listener{stack: s, at: at}
	s.listeners[at] = l
	return l, ok
}

// dial starts a connection.
func (s *stack) dial(to address) (*conn, errno) {
	to = s.forwarded(to)
	peer := netsim.NodeID(to.ip - firstIP)
	switch {
	case to.ip>>24 == 127:
		return s.dialLocal(address{loopback, s.freePort()}, to), ok
	case peer == s.node.id:
		return s.dialLocal(address{to.ip, s.freePort()}, to), ok
	case to.ip < firstIP || int(peer) >= len(s.node.names):
		return nil, eHost
	}
	s.dialed++
	c := &conn{stack: s, peer: peer, number: s.dialed, dialer: true, status: eInProgress,
		local: address{s.ip(), s.freePort()}, remote: to, sendLimit: window, backoff: initialSynRTO}
	s.conns = append(s.conns, c)
	return c, ok
}

// dialLocal connects to a port on the same host, with the source address from.
func (s *stack) dialLocal(from, to address) *conn {
	here := &conn{stack: s, local: from, remote: to, status: eRefused}
	l := s.listener(to)
	if l == nil {
		return here
	}
	there := &conn{stack: s, local: to, remote: from, localPeer: here}
	here.localPeer, here.status = there, ok
	l.queue = append(l.queue, there)
	s.conns = append(s.conns, here, there)
	return here
}

// receive handles a segment from another host.
func (s *stack) receive(from netsim.NodeID, segment *Segment) {
	if segment.Kind == Datagram {
		s.deliver(firstIP+uint32(from), s.ip(), segment)
		return
	}
	for _, c := range s.conns {
		if c.localPeer == nil && c.peer == from && c.number == segment.Conn && c.dialer != segment.Dialer {
			c.receive(segment)
			return
		}
	}
	l := cmp.Or(s.listener(address{s.ip(), segment.To}), s.anyPort)
	switch {
	case segment.Kind == Dial && l != nil:
		c := &conn{stack: s, peer: from, number: segment.Conn, local: address{s.ip(), segment.To},
			remote: address{firstIP + uint32(from), segment.From}, sendLimit: window, backoff: initialRTO}
		s.conns = append(s.conns, c)
		l.queue = append(l.queue, c)
		c.send(Segment{Kind: Accept})
	case segment.Kind != Reset && !segment.empty(): // the connection ended with an exit or a power loss
		unknown := conn{stack: s, peer: from, number: segment.Conn, dialer: !segment.Dialer,
			local: address{port: segment.To}, remote: address{port: segment.From}}
		unknown.send(Segment{Kind: Reset})
	}
}

// deliverLocal moves written data across all connections within this host.
func (s *stack) deliverLocal() {
	for _, c := range s.conns {
		if c.localPeer != nil {
			c.deliverLocal()
		}
	}
}

// flush sends the pending segments of all connections to other hosts. It reports whether one of them timed out, which
// the process must be woken for.
func (s *stack) flush(now netsim.Time) (broke bool) {
	live := s.conns[:0]
	for _, c := range s.conns {
		if c.localPeer == nil && !c.flush(now) {
			broke = true
		}
		if !c.done() {
			live = append(live, c)
		}
	}
	clear(s.conns[len(live):])
	s.conns = live
	return broke
}

// due returns the earliest timer of any connection, or zero if there is none.
func (s *stack) due() (at netsim.Time) {
	for _, c := range s.conns {
		at = earlier(at, c.due)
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
