package faultnet

import (
	"context"
	"net"
	"testing"
)

// loopback is a medium of TCP connections.
type loopback struct{ t testing.TB }

func (l loopback) newAddress() string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		l.t.Fatal(err)
	}
	defer listener.Close()
	return listener.Addr().String()
}

func (loopback) listen(address string) (net.Listener, error) { return net.Listen("tcp", address) }

func (loopback) dial(ctx context.Context, address string, _ Link) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}
