package main

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"slices"
	"sync"
	"time"
)

// grpcConn is a minimal gRPC client for one server. All calls share one connection, as in etcd's own client.
//
// It implements just enough of HTTP/2. The net/http client uses a quarter of the CPUs under this load, which would
// make etcd look slower than it is. Requests must be small, because the server's flow-control windows are not
// tracked. Response headers are not decoded: a call has succeeded if it returns a message, which a failed call never
// does.
type grpcConn struct {
	conn net.Conn
	wake chan struct{} // signals the writer that out has frames

	mu      sync.Mutex
	out     []byte
	indexed [][2]string // HPACK dynamic table, oldest first; stays below 60 entries
	nextID  uint32
	streams map[uint32]*grpcStream // nil once the connection has ended
}

// grpcStream is one gRPC call, with the response messages that have arrived for it.
type grpcStream struct {
	messages chan protoMessage // closed at the end of the call
	partial  []byte
}

// HTTP/2 frame types and flags (RFC 9113).
const (
	frameData     = 0
	frameHeaders  = 1
	frameReset    = 3
	frameSettings = 4
	framePing     = 6
	frameWindow   = 8

	flagEndStream  = 1
	flagAck        = 1
	flagEndHeaders = 4
)

const (
	flowControlWindow = 1 << 30 // flow-control window granted to the server, in bytes
	prefixLength      = 5       // a compression flag and a length precede each message
)

// newGRPCConn starts an HTTP/2 connection on conn. Closing conn fails all calls and ends the goroutines that this
// starts.
func newGRPCConn(conn net.Conn) *grpcConn {
	c := &grpcConn{conn: conn, wake: make(chan struct{}, 1), nextID: 1, streams: make(map[uint32]*grpcStream)}
	c.out = []byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
	c.queueFrame(frameSettings, 0, 0, binary.BigEndian.AppendUint32([]byte{0, 4}, flowControlWindow)) // SETTINGS_INITIAL_WINDOW_SIZE
	c.queueFrame(frameWindow, 0, 0, binary.BigEndian.AppendUint32(nil, flowControlWindow))
	go c.writeLoop()
	go c.readLoop()
	return c
}

// queueFrame queues a frame. The caller holds mu.
func (c *grpcConn) queueFrame(kind, flags byte, id uint32, payload []byte) {
	c.out = binary.BigEndian.AppendUint32(c.out, uint32(len(payload))<<8|uint32(kind))
	c.out = append(binary.BigEndian.AppendUint32(append(c.out, flags), id), payload...)
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

func (c *grpcConn) writeLoop() {
	var frames []byte
	for range c.wake {
		runtime.Gosched() // let other goroutines queue frames, so that one write sends them all
		c.mu.Lock()
		frames, c.out = c.out, frames[:0]
		c.mu.Unlock()
		if len(frames) == 0 {
			continue
		}
		if _, err := c.conn.Write(frames); err != nil {
			c.conn.Close() // readLoop then fails all open calls
		}
	}
}

func (c *grpcConn) readLoop() {
	reader := bufio.NewReaderSize(c.conn, 64<<10)
	var head [9]byte
	var payload []byte
	for received := 0; ; {
		if _, err := io.ReadFull(reader, head[:]); err != nil {
			break
		}
		length := int(binary.BigEndian.Uint32(head[:]) >> 8)
		payload = slices.Grow(payload[:0], length)[:length]
		if _, err := io.ReadFull(reader, payload); err != nil {
			break
		}
		c.mu.Lock()
		c.handleFrame(head[3], head[4], binary.BigEndian.Uint32(head[5:]), payload)
		if head[3] == frameData {
			if received += length; received >= flowControlWindow/2 {
				c.queueFrame(frameWindow, 0, 0, binary.BigEndian.AppendUint32(nil, uint32(received)))
				received = 0
			}
		}
		c.mu.Unlock()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.streams {
		close(s.messages)
	}
	c.streams = nil
	close(c.wake)
}

// handleFrame handles a frame from the server. The caller holds mu.
func (c *grpcConn) handleFrame(kind, flags byte, id uint32, payload []byte) {
	switch {
	case kind == frameSettings && flags&flagAck == 0:
		c.queueFrame(kind, flagAck, 0, nil)
	case kind == framePing && flags&flagAck == 0:
		c.queueFrame(kind, flagAck, 0, payload)
	}
	s := c.streams[id]
	if s == nil {
		return
	}
	ended := kind == frameReset || (kind == frameData || kind == frameHeaders) && flags&flagEndStream != 0
	if kind == frameData {
		s.partial = append(s.partial, payload...)
	}
	for len(s.partial) >= prefixLength {
		end := prefixLength + int(binary.BigEndian.Uint32(s.partial[1:]))
		if len(s.partial) < end {
			break
		}
		select {
		case s.messages <- s.partial[prefixLength:end]:
		default:
			ended = true // the receiver is not keeping up
		}
		s.partial = s.partial[end:]
	}
	if ended {
		close(s.messages)
		delete(c.streams, id)
	}
}

// openStream starts a call and sends its first request, which is the only one if the call is unary.
func (c *grpcConn) openStream(method string, request protoMessage, unary bool) *grpcStream {
	flags, backlog := byte(0), 64
	if unary {
		flags, backlog = flagEndStream, 1
	}
	s := &grpcStream{messages: make(chan protoMessage, backlog)}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.streams == nil {
		close(s.messages)
		return s
	}
	id := c.nextID
	c.streams[id], c.nextID = s, id+2
	c.queueFrame(frameHeaders, flagEndHeaders, id, c.encodeHeaders([][2]string{
		{":method", "POST"}, {":scheme", "http"}, {":authority", "n"}, {":path", method}, {"content-type", "application/grpc"}, {"te", "trailers"},
	}))
	c.queueFrame(frameData, flags, id, append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(request))), request...))
	return s
}

// encodeHeaders returns the HPACK encoding of headers (RFC 7541). It encodes each header as a literal the first time,
// and as an index from then on. Names and values must be shorter than 127 bytes.
func (c *grpcConn) encodeHeaders(headers [][2]string) (block []byte) {
	const staticEntries, asIndex, asLiteral = 61, 0x80, 0x40
	for _, header := range headers {
		if i := slices.Index(c.indexed, header); i >= 0 {
			block = append(block, asIndex|byte(staticEntries+len(c.indexed)-i))
			continue
		}
		c.indexed, block = append(c.indexed, header), append(block, asLiteral)
		for _, text := range header {
			block = append(append(block, byte(len(text))), text...)
		}
	}
	return block
}

// receive waits for the next response message. It returns an error if timeout, which may be nil, fires first.
func (s *grpcStream) receive(timeout <-chan time.Time) (protoMessage, error) {
	select {
	case m, ok := <-s.messages:
		if !ok {
			return nil, errors.New("the gRPC call ended without a response message")
		}
		return m, nil
	case <-timeout:
		return nil, errors.New("the gRPC call timed out")
	}
}

// callUnary sends one gRPC request and waits for its single response.
func (c *grpcConn) callUnary(method string, request protoMessage) (protoMessage, error) {
	limit := time.NewTimer(requestTimeout)
	defer limit.Stop()
	response, err := c.openStream(method, request, true).receive(limit.C)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", method, err)
	}
	return response, nil
}
