//go:build !js && !wasip1

package program

import (
	"cmp"

	"github.com/sequitur-kv/sequitur/netsim"
)

// stack is the network of a machine: its ports and connections. It is there as long as
// the machine has power, whatever becomes of the process.
type stack struct {
	node      *Node
	listeners map[address]*listener
	conns     []*conn   // in the order of their beginning
	anyPort   *listener // of a Gateway
	missed    []int     // ports that the process has dialed, and that nobody has
	dialed    uint64
	lastPort  uint16
	datagrams *datagrams // of the process; nil: it uses no UDP
}

// listener is where a process accepts connections.
type listener struct {
	stack *stack
	at    address // the address 0 is all of the machine
	queue []*conn
}

// Addresses are 10.0.0.1 for the first node of the world, and so on.
const (
	firstIP  = 10<<24 + 1
	loopback = 127<<24 + 1
)

// firstPort is the first one that is given to who dials.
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

// inUse tells whether nobody can listen there, for somebody does.
func (s *stack) inUse(at address) bool {
	for other := range s.listeners {
		if other.port == at.port && (other.ip == at.ip || other.ip == 0 || at.ip == 0) {
			return true
		}
	}
	return false
}

// listener is who accepts what comes to an address.
func (s *stack) listener(at address) *listener {
	if l := s.listeners[at]; l != nil {
		return l
	}
	return s.listeners[address{0, at.port}]
}

// listen begins to accept connections, at all addresses of the machine for the address 0.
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

// dial begins a connection.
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

// dialLocal connects to a port of the same machine, for who has an address.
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

// receive takes a segment of another machine.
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
	case segment.Kind != Reset && !segment.empty(): // of a connection that ended with a process or the power
		unknown := conn{stack: s, peer: from, number: segment.Conn, dialer: !segment.Dialer,
			local: address{port: segment.To}, remote: address{port: segment.From}}
		unknown.send(Segment{Kind: Reset})
	}
}

// deliverLocal passes on what was written to connections that stay on this machine.
func (s *stack) deliverLocal() {
	for _, c := range s.conns {
		if c.localPeer != nil {
			c.deliverLocal()
		}
	}
}

// flush lets all other connections say what they have to. It tells whether one broke by
// that, which the process should hear of.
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

// due is when the next connection has something to do; zero: none has.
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
	for _, c := range l.queue { // nobody will accept them
		c.closed = true
		c.abort()
	}
}
