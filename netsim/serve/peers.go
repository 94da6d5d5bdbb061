package serve

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/netsim"
)

// A node dials each peer, and sends a greeting and then frames; nothing flows back. The greeting is a hash of the
// cluster's addresses and the receiver's ID. A frame is a frameHeader followed by the encoded message.

const (
	maxQueuedMessages  = 4096     // for one peer
	maxQueuedBytes     = 32 << 20 // for one peer; one more message may exceed it
	connectionsPerPeer = 4

	networkTimeout = 3 * time.Second // for a dial, a greeting or the write of one frame
	redialDelay    = 100 * time.Millisecond
)

// envelope is an encoded message. Its sender or its receiver may be a client.
type envelope struct {
	from, to netsim.NodeID
	data     []byte
}

type frameHeader struct {
	From, To int64
	Size     uint32
}

// network carries envelopes between this node and its peers. It drops those that it cannot deliver.
type network struct {
	self      netsim.NodeID
	addresses []string
	maxBytes  int
	logger    *slog.Logger
	deliver   func(context.Context, envelope) // may block until the context ends

	listener net.Listener
	queues   []sendQueue // by NodeID
	ctx      context.Context
	cancel   context.CancelFunc
	senders  sync.WaitGroup
	readers  sync.WaitGroup
	warnedAt atomic.Int64 // Unix time of the last warning
}

type sendQueue struct {
	envelopes chan envelope
	bytes     atomic.Int64
}

func (n *network) start() {
	n.ctx, n.cancel = context.WithCancel(context.Background())
	n.queues = make([]sendQueue, len(n.addresses))
	for id := range netsim.NodeID(len(n.queues)) {
		n.queues[id].envelopes = make(chan envelope, maxQueuedMessages)
		n.senders.Go(func() { n.runSender(id) })
	}
	n.readers.Go(n.accept)
}

// close sends the queued envelopes for at most flushTime, and then closes all connections.
func (n *network) close(flushTime time.Duration) {
	for i := range n.queues {
		close(n.queues[i].envelopes)
	}
	timeout := time.AfterFunc(flushTime, n.cancel)
	n.senders.Wait()
	timeout.Stop()
	n.cancel()
	_ = n.listener.Close() // accept notices
	n.readers.Wait()
}

// warn logs a warning, at most once a second.
func (n *network) warn(text string, args ...any) {
	if now := time.Now().Unix(); n.warnedAt.Swap(now) != now {
		n.logger.Warn(text, args...)
	}
}

// send queues e for a node, which may be this one. It never blocks.
func (n *network) send(to netsim.NodeID, e envelope) {
	q := &n.queues[to]
	switch {
	case len(e.data) > n.maxBytes:
		n.warn("dropped a message that exceeds Config.MaxMessageBytes", "to", nodeName(to), "bytes", len(e.data))
	case len(q.envelopes) == maxQueuedMessages || q.bytes.Load() > maxQueuedBytes:
		n.warn("dropped a message, because its receiver is too slow", "to", nodeName(to))
	default:
		q.bytes.Add(int64(len(e.data)))
		q.envelopes <- e // there is only one caller at a time
	}
}

func (n *network) greeting(receiver netsim.NodeID) [sha256.Size]byte {
	return sha256.Sum256(fmt.Appendf(nil, "netsim 1 %s %d", strings.Join(n.addresses, ","), receiver))
}

// link is the sending end of a connection.
type link struct {
	conn  net.Conn
	w     *bufio.Writer
	close func()
	ended atomic.Bool // the connection is closed
}

func (n *network) runSender(to netsim.NodeID) {
	var l *link
	var redialAt time.Time
	q, reachable := &n.queues[to], true
	for e := range q.envelopes {
		if q.bytes.Add(-int64(len(e.data))); to == n.self {
			n.deliver(n.ctx, e)
			continue
		}
		if l != nil && l.ended.Load() { // the peer has restarted, and the connection would swallow this message
			l, redialAt = nil, time.Time{}
		}
		var err error
		if l == nil && time.Now().After(redialAt) {
			l, err = n.dial(to)
			if err != nil && reachable && n.ctx.Err() == nil {
				n.logger.Warn("a peer is unreachable", "peer", nodeName(to), "error", err)
			}
			reachable, redialAt = err == nil, time.Now().Add(redialDelay)
		}
		if l != nil && l.write(e, len(q.envelopes) == 0) != nil {
			l.close()
			l = nil
		}
	}
	if l != nil {
		l.close()
	}
}

func (n *network) dial(to netsim.NodeID) (*link, error) {
	conn, err := (&net.Dialer{Timeout: networkTimeout}).DialContext(n.ctx, "tcp", n.addresses[to])
	if err != nil {
		return nil, err
	}
	l, greeting := &link{conn: conn, w: bufio.NewWriter(conn), close: n.closeWithNetwork(conn)}, n.greeting(to)
	n.readers.Go(func() {
		_, _ = conn.Read(make([]byte, 1)) // nothing arrives, so it returns when the connection ends
		l.ended.Store(true)
		l.close()
	})
	_, err = l.w.Write(greeting[:])
	return l, err
}

// closeWithNetwork arranges that conn is closed when the network is, and returns a function that closes it earlier.
func (n *network) closeWithNetwork(conn net.Conn) func() {
	stop := context.AfterFunc(n.ctx, func() { conn.Close() })
	return func() {
		stop()
		conn.Close()
	}
}

func (l *link) write(e envelope, flush bool) error {
	header := frameHeader{From: int64(e.from), To: int64(e.to), Size: uint32(len(e.data))}
	if err := errors.Join(l.conn.SetWriteDeadline(time.Now().Add(networkTimeout)), binary.Write(l.w, binary.BigEndian, &header)); err != nil {
		return err
	}
	if _, err := l.w.Write(e.data); err != nil || !flush {
		return err
	}
	return l.w.Flush()
}

// accept serves the connections of peers. At the limit it closes the oldest one, whose peer has probably restarted.
func (n *network) accept() {
	type inbound struct {
		close func()
		ended *atomic.Bool
	}
	var open []inbound
	for n.ctx.Err() == nil {
		conn, err := n.listener.Accept()
		if err != nil {
			select {
			case <-time.After(redialDelay):
			case <-n.ctx.Done():
			}
			continue
		}
		if open = slices.DeleteFunc(open, func(c inbound) bool { return c.ended.Load() }); len(open) == connectionsPerPeer*len(n.addresses) {
			open[0].close()
			open = open[1:]
		}
		c := inbound{n.closeWithNetwork(conn), new(atomic.Bool)}
		open = append(open, c)
		n.readers.Go(func() {
			if problem := n.read(conn); problem != "" {
				n.warn("closed a connection: "+problem, "remote", conn.RemoteAddr())
			}
			c.close()
			c.ended.Store(true)
		})
	}
}

// read delivers the frames of a connection until it ends. problem is "" unless the other side has made a mistake.
func (n *network) read(conn net.Conn) (problem string) {
	r := bufio.NewReader(conn)
	var greeting [sha256.Size]byte
	_ = conn.SetReadDeadline(time.Now().Add(networkTimeout)) // the read reports a closed connection
	if _, err := io.ReadFull(r, greeting[:]); err != nil {
		return ""
	} else if greeting != n.greeting(n.self) {
		return "it is not from a peer, or the peer has other addresses in Config.Peers"
	}
	_ = conn.SetReadDeadline(time.Time{})
	for {
		var header frameHeader
		if binary.Read(r, binary.BigEndian, &header) != nil {
			return ""
		}
		if int64(header.Size) > int64(n.maxBytes) {
			return "a message exceeds Config.MaxMessageBytes"
		}
		e := envelope{from: netsim.NodeID(header.From), to: netsim.NodeID(header.To), data: make([]byte, header.Size)}
		if _, err := io.ReadFull(r, e.data); err != nil {
			return ""
		}
		n.deliver(n.ctx, e)
	}
}
