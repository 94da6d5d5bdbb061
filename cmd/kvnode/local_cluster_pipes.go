package main

import (
	"context"
	"net"
	"sync"
)

// maxNodesOverTCP is the size up to which the nodes in one process connect to each other over TCP. Each pair of nodes
// takes four file descriptors, so larger clusters use in-memory pipes.
const maxNodesOverTCP = 32

// pipeNetwork connects the nodes of one process by in-memory pipes, and to other addresses over TCP. It maps addresses
// to listeners, and implements httpnode.Dialer.
type pipeNetwork map[string]*pipeListener

func (n pipeNetwork) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	l := n[address]
	if l == nil {
		return (&net.Dialer{Timeout: statusTimeout}).DialContext(ctx, network, address)
	}
	near, far := net.Pipe()
	select {
	case l.accepted <- acceptResult{conn: far}:
		return near, nil
	case <-l.closed:
		return nil, net.ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// listen returns a listener that accepts both the connections of tcp, and the pipes that are dialed to its address.
func (n pipeNetwork) listen(tcp net.Listener) net.Listener {
	l := &pipeListener{Listener: tcp, accepted: make(chan acceptResult), closed: make(chan struct{})}
	n[tcp.Addr().String()] = l
	go func() {
		for {
			conn, err := tcp.Accept()
			select {
			case l.accepted <- acceptResult{conn, err}:
			case <-l.closed:
				if conn != nil {
					conn.Close()
				}
				return
			}
		}
	}()
	return l
}

type pipeListener struct {
	net.Listener
	accepted chan acceptResult
	closed   chan struct{}
	closing  sync.Once
}

type acceptResult struct {
	conn net.Conn
	err  error
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case r := <-l.accepted:
		return r.conn, r.err
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error {
	l.closing.Do(func() { close(l.closed) })
	return l.Listener.Close()
}
