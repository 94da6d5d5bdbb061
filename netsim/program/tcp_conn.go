//go:build !js && !wasip1

package program

import "github.com/sequitur-kv/sequitur/netsim"

// TCP parameters, with the Linux defaults (tcp(7)).
const (
	tcpWindowSize    = 64 << 10                 // bytes buffered on each side before a writer blocks
	initialRTO       = 200 * netsim.Millisecond // first retransmission timeout; doubles
	initialSynRTO    = 1 * netsim.Second        // first timeout of a dial; doubles after linearSynRetries
	linearSynRetries = 4                        // net.ipv4.tcp_syn_linear_timeouts, since Linux 6.5
	maxRTO           = 120 * netsim.Second      // upper limit of both timeouts
	synRetries       = 6 + linearSynRetries     // retries before a dial times out
	dataRetries      = 15                       // retries before a connection times out, about 15 minutes
)

// socketAddr is an IPv4 address and a port.
type socketAddr struct {
	ip   uint32
	port uint16
}

// These constants are indexes into tcpConn.keepAlive, which holds the TCP keep-alive options: whether keep-alive is on,
// the idle time before the first probe and the interval between probes (in seconds), and the number of probes. Go's
// package net sets all of them.
const (
	keepAliveOn = iota
	keepIdle
	keepInterval
	keepCount
)

// tcpConn is one end of a TCP connection. Everything written at one end is read at the other in order, or the
// connection fails.
type tcpConn struct {
	stack         *networkStack
	peer          netsim.NodeID
	number        uint64 // assigned by the dialer
	dialer        bool
	local, remote socketAddr
	status        errno    // eInProgress while dialing, ok, or the reason for failure
	localPeer     *tcpConn // the other end, if it is on the same host
	pollDesc      uint64   // the address of the runtime's poll descriptor, which appears in stack traces

	in                 []byte // received but not yet read
	received, consumed uint64 // bytes received in order (a FIN counts as one byte), and bytes read by the process
	eof                bool   // FIN was received

	out          []byte // written but not yet acknowledged
	base         uint64 // stream offset of out[0]
	sent         uint64 // stream offset up to which data was sent; a FIN counts as one byte
	sendLimit    uint64 // offset at which the peer's window ends
	fin          bool   // writing is shut down
	finAcked     bool   // the peer has acknowledged the FIN
	closed       bool   // the process has closed the descriptor
	readShutdown bool   // reads return only buffered data
	errReported  bool   // a read or write has returned the failure
	resetOnClose bool   // close sends a reset (SO_LINGER 0)
	keepAlive    [4]int // keep-alive settings

	needsAck bool // an acknowledgement must be sent
	probe    bool // the next segment requests an acknowledgement
	timerAt  netsim.Time
	backoff  netsim.Time // current retransmission timeout
	tries    int
}

// send sends a segment to the peer.
func (c *tcpConn) send(s Segment) {
	s.Conn, s.Dialer, s.From, s.To, s.Ack, s.Read = c.number, c.dialer, c.local.port, c.remote.port, c.received, c.consumed
	c.stack.node.out.Send(c.peer, Message{Segment: s}, 0)
}

// hasUnacked reports whether any data or the FIN is still unacknowledged.
func (c *tcpConn) hasUnacked() bool { return len(c.out) > 0 || c.fin && !c.finAcked }

// sendPending sends pending segments and retransmits those that were not acknowledged in time. It returns false if the
// connection timed out.
func (c *tcpConn) sendPending(now netsim.Time) bool {
	if c.timerAt > 0 && now >= c.timerAt && !c.handleTimeout() {
		return false
	}
	switch c.status {
	case eInProgress:
		if c.timerAt == 0 {
			c.send(Segment{Kind: Dial})
			c.timerAt = now + c.backoff
		}
	case ok:
		c.sendData()
		switch {
		case c.timerAt != 0:
		case c.hasUnacked():
			c.timerAt = now + c.backoff
		case c.keepAlive[keepAliveOn] == 0:
		case c.tries == 0:
			c.timerAt = now + netsim.Time(c.keepAlive[keepIdle])*netsim.Second
		default:
			c.timerAt = now + netsim.Time(c.keepAlive[keepInterval])*netsim.Second
		}
	default: // already failed; nothing to send
	}
	return true
}

// handleTimeout handles an expired retransmission or keep-alive timer. It returns false if the connection timed out.
func (c *tcpConn) handleTimeout() bool {
	limit, idle := dataRetries, false
	switch {
	case c.status == eInProgress:
		limit = synRetries
	case !c.hasUnacked():
		limit, idle = c.keepAlive[keepCount], true
	}
	if c.tries++; c.tries > limit {
		c.fail(eTimedOut)
		return false
	}
	if !idle && (c.status != eInProgress || c.tries > linearSynRetries) {
		c.backoff = min(2*c.backoff, maxRTO)
	}
	c.sent, c.timerAt, c.probe = c.base, 0, true
	return true
}

func (c *tcpConn) sendData() {
	total := c.base + uint64(len(c.out))
	from := min(c.sent, total)
	to := max(from, min(total, c.sendLimit))
	fin := c.fin && to == total && c.sent <= total && !c.finAcked
	if from == to && !fin && !c.needsAck && !c.probe {
		return
	}
	c.send(Segment{Kind: Data, Seq: from, Data: string(c.out[from-c.base : to-c.base]), Fin: fin, Probe: c.probe})
	c.needsAck, c.probe = false, false
	if from == c.base && (to > from || fin) { // all earlier data was acknowledged, so restart the timer
		c.timerAt = 0
	}
	if c.sent = max(c.sent, to); fin {
		c.sent = total + 1
	}
}

// receive handles a segment from the peer.
func (c *tcpConn) receive(s *Segment) {
	switch {
	case c.status != ok && c.status != eInProgress: // this end has failed
		if s.Kind != Reset && !s.isPureAck() {
			c.send(Segment{Kind: Reset})
		}
		return
	case s.Kind == Reset && c.status == eInProgress:
		c.fail(eRefused)
		return
	case s.Kind == Reset:
		c.fail(eReset)
		return
	case c.closed && s.Data != "" && s.Seq+uint64(len(s.Data)) > c.received: // new data that will never be read
		c.send(Segment{Kind: Reset})
		c.fail(eReset)
		return
	case s.Kind == Dial: // retransmitted because the Accept was lost
		c.send(Segment{Kind: Accept})
		return
	case c.status == eInProgress:
		c.status, c.backoff, c.timerAt = ok, initialRTO, 0
	}
	if !c.hasUnacked() {
		c.timerAt, c.tries = 0, 0
	}
	c.sendLimit = max(c.sendLimit, s.Read+tcpWindowSize)
	if s.Ack > c.base {
		c.backoff, c.timerAt, c.tries = initialRTO, 0, 0
		length := s.Ack - c.base
		if length > uint64(len(c.out)) {
			length, c.finAcked = uint64(len(c.out)), true
		}
		c.out = c.out[length:]
		c.base += length
		c.sent = max(c.sent, c.base)
	}
	if s.Kind == Data && !s.isPureAck() {
		c.needsAck = true
		c.appendData(s)
	}
}

// appendData appends to the receive buffer those bytes of the segment s that come next in the stream, if there are any.
func (c *tcpConn) appendData(s *Segment) {
	known := c.received - s.Seq
	if s.Seq > c.received || known > uint64(len(s.Data)) || c.eof {
		return
	}
	c.in = append(c.in, s.Data[known:]...)
	c.received = s.Seq + uint64(len(s.Data))
	if s.Fin {
		c.eof = true
		c.received++
	}
}

// fail marks the connection as failed.
func (c *tcpConn) fail(reason errno) {
	if c.eof && reason == eReset { // the peer sent a FIN before the reset
		reason = ePipe
	}
	c.status, c.timerAt, c.out = reason, 0, nil
}

// canDiscard reports whether the connection is closed and has nothing left to send, so that its state can be dropped.
func (c *tcpConn) canDiscard() bool {
	return c.closed && (c.status != ok || !c.hasUnacked())
}

// deliverLocal moves written data to the other end of a connection within one host.
func (c *tcpConn) deliverLocal() {
	m := c.localPeer
	if m.closed && len(c.out) > 0 {
		c.fail(eReset)
		return
	}
	room := min(len(c.out), max(0, tcpWindowSize-len(m.in)))
	m.in = append(m.in, c.out[:room]...)
	if c.out = c.out[room:]; len(c.out) > 0 {
		return
	}
	c.out = nil
	if c.fin {
		m.eof, c.finAcked = true, true
	}
}

// readable implements descriptor.
func (c *tcpConn) readable() bool {
	return len(c.in) > 0 || c.eof || c.readShutdown || c.status != ok && c.status != eInProgress
}

// writable implements descriptor.
func (c *tcpConn) writable() bool {
	return c.status == ok && len(c.out) < tcpWindowSize || c.status != ok && c.status != eInProgress
}

// read implements descriptor.
func (c *tcpConn) read(buf []byte) (int, errno) {
	switch {
	case len(c.in) > 0:
		count := copy(buf, c.in)
		if c.in = c.in[count:]; len(c.in) == 0 {
			c.in = nil
		}
		full := c.received-c.consumed >= tcpWindowSize
		c.consumed += uint64(count)
		c.needsAck = c.needsAck || full // the peer is waiting for a window update
		return count, ok
	case c.eof || c.readShutdown || c.errReported:
		return 0, ok
	case c.status != ok && c.status != eInProgress:
		c.errReported = true
		return 0, c.status
	}
	return 0, eAgain
}

// write implements descriptor.
func (c *tcpConn) write(buf []byte) (int, errno) {
	switch {
	case c.fin || c.errReported:
		return 0, ePipe
	case c.status != ok && c.status != eInProgress:
		c.errReported = true
		return 0, c.status
	case !c.writable():
		return 0, eAgain
	}
	count := min(len(buf), tcpWindowSize-len(c.out))
	c.out = append(c.out, buf[:count]...)
	return count, ok
}

// close implements descriptor. Data already written is still delivered. As on Linux, closing with unread data or with
// SO_LINGER 0 resets the connection.
func (c *tcpConn) close() {
	c.closed = true
	if c.status != ok {
		c.fail(eReset)
		return
	}
	if len(c.in) > 0 || c.resetOnClose {
		c.abort()
		return
	}
	c.fin = true
}

// abort sends pending data and then resets the connection.
func (c *tcpConn) abort() {
	if c.localPeer != nil {
		c.deliverLocal()
		c.localPeer.fail(eReset)
	} else {
		c.sendData()
		c.send(Segment{Kind: Reset})
	}
	c.fail(eReset)
}
