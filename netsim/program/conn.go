//go:build !js && !wasip1

package program

import "github.com/sequitur-kv/sequitur/netsim"

// The figures of TCP, as Linux has them by default (tcp(7)).
const (
	window           = 64 << 10                 // bytes that wait at either side before a writer has to
	initialRTO       = 200 * netsim.Millisecond // of what was not acknowledged; doubles
	initialSynRTO    = 1 * netsim.Second        // of a connection that nobody answered; doubles after linearSynRetries
	linearSynRetries = 4                        // net.ipv4.tcp_syn_linear_timeouts, of Linux 6.5 and later
	maxRTO           = 120 * netsim.Second      // the longest of them
	synRetries       = 6 + linearSynRetries     // then the connection timed out
	dataRetries      = 15                       // the same; by then it is a quarter of an hour
)

// address is a port of a machine.
type address struct {
	ip   uint32
	port uint16
}

// What keep has: how long a connection is at rest before it asks, how long it waits for an answer, in
// seconds, and how often it asks. Go sets all of them.
const (
	keepAliveOn = iota
	keepIdle
	keepInterval
	keepCount
)

// conn is one side of a connection. All that is written at one side is read at the
// other, in order, or the connection breaks.
type conn struct {
	stack         *stack
	peer          netsim.NodeID
	number        uint64 // at who dialed
	dialer        bool
	local, remote address
	status        errno // eInProgress while dialing, ok, or why it broke
	localPeer     *conn // the other side, if it is on the same machine

	in                 []byte // arrived, not read
	received, consumed uint64 // bytes that arrived in order, and how many of them were read; the end counts as one
	eof                bool   // nothing more will arrive

	out          []byte // written, not acknowledged
	base         uint64 // the place of its first byte
	sent         uint64 // how far it was sent; one more when the end was
	sendLimit    uint64 // how far the other side has room
	fin          bool   // nothing more will be written
	finAcked     bool   // and the other side knows it
	closed       bool   // the process is done with it
	readShutdown bool   // it reads no more than what is there
	errReported  bool   // it has heard why the connection broke
	resetOnClose bool   // to close it resets it
	keepAlive    [4]int // whether and how it asks at rest if the other side is still there

	needsAck bool // an acknowledgement
	probe    bool // asks for one
	due      netsim.Time
	backoff  netsim.Time // what due was set to last
	tries    int
}

// send sends a segment to the other side.
func (c *conn) send(s Segment) {
	s.Conn, s.Dialer, s.From, s.To, s.Ack, s.Read = c.number, c.dialer, c.local.port, c.remote.port, c.received, c.consumed
	c.stack.node.out.Send(c.peer, Message{Segment: s}, 0)
}

// hasUnacked tells whether the other side has still to hear of something.
func (c *conn) hasUnacked() bool { return len(c.out) > 0 || c.fin && !c.finAcked }

// flush sends what there is to say, and again what was not acknowledged in time. False:
// the connection broke.
func (c *conn) flush(now netsim.Time) bool {
	if c.due > 0 && now >= c.due && !c.retry() {
		return false
	}
	switch c.status {
	case eInProgress:
		if c.due == 0 {
			c.send(Segment{Kind: Dial})
			c.due = now + c.backoff
		}
	case ok:
		c.sendData()
		switch {
		case c.due != 0:
		case c.hasUnacked():
			c.due = now + c.backoff
		case c.keepAlive[keepAliveOn] == 0:
		case c.tries == 0:
			c.due = now + netsim.Time(c.keepAlive[keepIdle])*netsim.Second
		default:
			c.due = now + netsim.Time(c.keepAlive[keepInterval])*netsim.Second
		}
	default: // it is broken, and has said so
	}
	return true
}

// retry is for an answer that did not come in time. False: the connection broke.
func (c *conn) retry() bool {
	limit, rests := dataRetries, false
	switch {
	case c.status == eInProgress:
		limit = synRetries
	case !c.hasUnacked():
		limit, rests = c.keepAlive[keepCount], true
	}
	if c.tries++; c.tries > limit {
		c.fail(eTimedOut)
		return false
	}
	if !rests && (c.status != eInProgress || c.tries > linearSynRetries) {
		c.backoff = min(2*c.backoff, maxRTO)
	}
	c.sent, c.due, c.probe = c.base, 0, true
	return true
}

func (c *conn) sendData() {
	total := c.base + uint64(len(c.out))
	from := min(c.sent, total)
	to := max(from, min(total, c.sendLimit))
	fin := c.fin && to == total && c.sent <= total && !c.finAcked
	if from == to && !fin && !c.needsAck && !c.probe {
		return
	}
	c.send(Segment{Kind: Data, Seq: from, Data: string(c.out[from-c.base : to-c.base]), Fin: fin, Probe: c.probe})
	c.needsAck, c.probe = false, false
	if from == c.base && (to > from || fin) { // all before it was acknowledged
		c.due = 0
	}
	if c.sent = max(c.sent, to); fin {
		c.sent = total + 1
	}
}

// receive takes what the other side sent.
func (c *conn) receive(s *Segment) {
	switch {
	case c.status != ok && c.status != eInProgress: // this side has given up
		if s.Kind != Reset && !s.empty() {
			c.send(Segment{Kind: Reset})
		}
		return
	case s.Kind == Reset && c.status == eInProgress:
		c.fail(eRefused)
		return
	case s.Kind == Reset:
		c.fail(eReset)
		return
	case c.closed && s.Data != "" && s.Seq+uint64(len(s.Data)) > c.received: // nobody will read it
		c.send(Segment{Kind: Reset})
		c.fail(eReset)
		return
	case s.Kind == Dial: // it asks again, for the answer got lost
		c.send(Segment{Kind: Accept})
		return
	case c.status == eInProgress:
		c.status, c.backoff, c.due = ok, initialRTO, 0
	}
	if !c.hasUnacked() {
		c.due, c.tries = 0, 0
	}
	c.sendLimit = max(c.sendLimit, s.Read+window)
	if s.Ack > c.base {
		c.backoff, c.due, c.tries = initialRTO, 0, 0
		length := s.Ack - c.base
		if length > uint64(len(c.out)) {
			length, c.finAcked = uint64(len(c.out)), true
		}
		c.out = c.out[length:]
		c.base += length
		c.sent = max(c.sent, c.base)
	}
	if s.Kind == Data && !s.empty() {
		c.needsAck = true
		c.appendData(s)
	}
}

// appendData reads data that comes next, if some of it does.
func (c *conn) appendData(s *Segment) {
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

// fail breaks the connection.
func (c *conn) fail(reason errno) {
	if c.eof && reason == eReset { // the other side has said before that it ends
		reason = ePipe
	}
	c.status, c.due, c.out = reason, 0, nil
}

// done tells whether nobody needs the connection any more.
func (c *conn) done() bool {
	return c.closed && (c.status != ok || !c.hasUnacked())
}

// deliverLocal gives what was written to the other side, on the same machine.
func (c *conn) deliverLocal() {
	m := c.localPeer
	if m.closed && len(c.out) > 0 {
		c.fail(eReset)
		return
	}
	room := min(len(c.out), max(0, window-len(m.in)))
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
func (c *conn) readable() bool {
	return len(c.in) > 0 || c.eof || c.readShutdown || c.status != ok && c.status != eInProgress
}

// writable implements descriptor.
func (c *conn) writable() bool {
	return c.status == ok && len(c.out) < window || c.status != ok && c.status != eInProgress
}

// read implements descriptor.
func (c *conn) read(buf []byte) (int, errno) {
	switch {
	case len(c.in) > 0:
		count := copy(buf, c.in)
		if c.in = c.in[count:]; len(c.in) == 0 {
			c.in = nil
		}
		full := c.received-c.consumed >= window
		c.consumed += uint64(count)
		c.needsAck = c.needsAck || full // the other side waits for room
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
func (c *conn) write(buf []byte) (int, errno) {
	switch {
	case c.fin || c.errReported:
		return 0, ePipe
	case c.status != ok && c.status != eInProgress:
		c.errReported = true
		return 0, c.status
	case !c.writable():
		return 0, eAgain
	}
	count := min(len(buf), window-len(c.out))
	c.out = append(c.out, buf[:count]...)
	return count, ok
}

// close implements descriptor. What was written still arrives. Who closes without
// having read all resets the connection, as Linux does, and who has asked for that.
func (c *conn) close() {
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

// abort resets the connection. What was written before is under way.
func (c *conn) abort() {
	if c.localPeer != nil {
		c.deliverLocal()
		c.localPeer.fail(eReset)
	} else {
		c.sendData()
		c.send(Segment{Kind: Reset})
	}
	c.fail(eReset)
}
