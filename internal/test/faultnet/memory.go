package faultnet

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"testing"
	"time"
)

// memory is a medium of buffered pipes.
type memory struct {
	lifetime context.Context

	mu        sync.Mutex
	addresses int
	listeners map[string]*pipeListener
}

func newMemory(t testing.TB) *memory {
	// Not t.Context, which ends before the servers have been stopped.
	lifetime, end := context.WithCancel(context.Background())
	t.Cleanup(end)
	return &memory{lifetime: lifetime, listeners: make(map[string]*pipeListener)}
}

func (m *memory) newAddress() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.addresses++
	return fmt.Sprintf("127.0.0.1:%d", 8080+m.addresses)
}

func (m *memory) listen(address string) (net.Listener, error) {
	parsed, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	l := &pipeListener{address: net.TCPAddrFromAddrPort(parsed), accepted: make(chan net.Conn)}
	l.open, l.close = context.WithCancel(m.lifetime)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.listeners[address] = l
	return l, nil
}

func (m *memory) dial(ctx context.Context, address string, link Link) (net.Conn, error) {
	m.mu.Lock()
	l := m.listeners[address]
	m.mu.Unlock()
	refused := &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
	if l == nil {
		return nil, refused
	}
	near, entry := net.Pipe()
	exit, far := net.Pipe()
	select {
	case l.accepted <- far:
	case <-l.open.Done():
		return nil, refused
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	context.AfterFunc(m.lifetime, func() {
		entry.Close()
		exit.Close()
	})
	go m.carry(entry, exit, link)
	go m.carry(exit, entry, link)
	return near, nil
}

// A connection buffers up to maxPackets writes of up to packetBytes in each direction.
const (
	maxPackets  = 1 << 12
	packetBytes = 64 << 10
)

type packet struct {
	arrival time.Time
	data    []byte
}

// carry copies one direction of a connection, at the speed of link.
func (m *memory) carry(from, to net.Conn, link Link) {
	inFlight := make(chan packet, maxPackets)
	defer close(inFlight)
	go func() {
		defer to.Close()
		for p := range inFlight {
			m.sleep(time.Until(p.arrival))
			_, _ = to.Write(p.data) // if the receiver has closed, the other direction tells the sender
		}
	}()
	buffer := make([]byte, packetBytes)
	for {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		m.sleep(link.TransmissionTime(n))
		inFlight <- packet{time.Now().Add(link.Delay), bytes.Clone(buffer[:n])}
	}
}

// TransmissionTime returns how long the link takes to send size bytes, not counting its delay.
func (l Link) TransmissionTime(size int) time.Duration {
	if l.Rate == 0 {
		return 0
	}
	return time.Duration(size) * time.Second / time.Duration(l.Rate)
}

// sleep waits for d, or until the test ends.
func (m *memory) sleep(d time.Duration) {
	if d <= 0 {
		return
	}
	select {
	case <-time.After(d):
	case <-m.lifetime.Done():
	}
}

type pipeListener struct {
	address  net.Addr
	accepted chan net.Conn
	open     context.Context
	close    context.CancelFunc
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.accepted:
		return c, nil
	case <-l.open.Done():
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error {
	l.close()
	return nil
}

func (l *pipeListener) Addr() net.Addr { return l.address }
