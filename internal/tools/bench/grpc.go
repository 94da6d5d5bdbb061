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

// channel is a minimal gRPC client for one server. All calls share one connection, as in etcd's own client.
//
// It implements just enough of HTTP/2. The net/http client uses a quarter of the CPUs under this load, which would
// make etcd look slower than it is. Requests must be small, because the server's flow-control windows are not
// tracked. Response headers are not decoded: a call has succeeded if it returns a message, which a failed call never
// does.
type channel struct {
	conn net.Conn
	wake chan struct{} // signals the writer that out has frames

	mu      sync.Mutex
	out     []byte
	indexed [][2]string // HPACK dynamic table, oldest first; stays below 60 entries
	nextID  uint32
	streams map[uint32]*stream // nil once the connection has ended
}

// stream is one call.
type stream struct {
	messages chan message // closed at the end of the call
	partial  []byte
}

// Types and flags of frames (RFC 9113).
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
	window       = 1 << 30 // flow-control window granted to the server, in bytes
	prefixLength = 5       // a compression flag and a length precede each message
)

// newChannel starts a channel on conn. Closing conn ends the channel.
func newChannel(conn net.Conn) *channel {
	c := &channel{conn: conn, wake: make(chan struct{}, 1), nextID: 1, streams: make(map[uint32]*stream)}
	c.out = []byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
	c.send(frameSettings, 0, 0, binary.BigEndian.AppendUint32([]byte{0, 4}, window)) // SETTINGS_INITIAL_WINDOW_SIZE
	c.send(frameWindow, 0, 0, binary.BigEndian.AppendUint32(nil, window))
	go c.write()
	go c.read()
	return c
}

// send queues a frame. The caller holds mu.
func (c *channel) send(kind, flags byte, id uint32, payload []byte) {
	c.out = binary.BigEndian.AppendUint32(c.out, uint32(len(payload))<<8|uint32(kind))
	c.out = append(binary.BigEndian.AppendUint32(append(c.out, flags), id), payload...)
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

func (c *channel) write() {
	var frames []byte
	for range c.wake {
		runtime.Gosched() // let imminent calls share the write
		c.mu.Lock()
		frames, c.out = c.out, frames[:0]
		c.mu.Unlock()
		if len(frames) == 0 {
			continue
		}
		if _, err := c.conn.Write(frames); err != nil {
			c.conn.Close() // read then fails the calls
		}
	}
}

func (c *channel) read() {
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
		c.take(head[3], head[4], binary.BigEndian.Uint32(head[5:]), payload)
		if head[3] == frameData {
			if received += length; received >= window/2 {
				c.send(frameWindow, 0, 0, binary.BigEndian.AppendUint32(nil, uint32(received)))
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

// take handles a frame from the server. The caller holds mu.
func (c *channel) take(kind, flags byte, id uint32, payload []byte) {
	switch {
	case kind == frameSettings && flags&flagAck == 0:
		c.send(kind, flagAck, 0, nil)
	case kind == framePing && flags&flagAck == 0:
		c.send(kind, flagAck, 0, payload)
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

// open starts a call and sends its first request, which is the only one if the call is unary.
func (c *channel) open(method string, request message, unary bool) *stream {
	flags, backlog := byte(0), 64
	if unary {
		flags, backlog = flagEndStream, 1
	}
	s := &stream{messages: make(chan message, backlog)}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.streams == nil {
		close(s.messages)
		return s
	}
	id := c.nextID
	c.streams[id], c.nextID = s, id+2
	c.send(frameHeaders, flagEndHeaders, id, c.encode([][2]string{
		{":method", "POST"}, {":scheme", "http"}, {":authority", "n"}, {":path", method}, {"content-type", "application/grpc"}, {"te", "trailers"},
	}))
	c.send(frameData, flags, id, append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(request))), request...))
	return s
}

// encode writes each header as a literal the first time, and as an index from then on (RFC 7541).
// Names and values are shorter than 127 bytes.
func (c *channel) encode(headers [][2]string) (block []byte) {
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

// receive waits for the next message, or until limit fires. limit may be nil.
func (s *stream) receive(limit <-chan time.Time) (message, error) {
	select {
	case m, ok := <-s.messages:
		if !ok {
			return nil, errors.New("the call failed")
		}
		return m, nil
	case <-limit:
		return nil, errors.New("no response")
	}
}

// call makes a unary call.
func (c *channel) call(method string, request message) (message, error) {
	limit := time.NewTimer(requestTimeout)
	defer limit.Stop()
	response, err := c.open(method, request, true).receive(limit.C)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", method, err)
	}
	return response, nil
}
