package faultnet

import (
	"context"
	"net"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/ports"
)

// loopback is a medium of TCP connections.
type loopback struct{ t testing.TB }

func (l loopback) newAddress() string { return ports.For(l.t, 1)[0] }

func (loopback) listen(address string) (net.Listener, error) { return net.Listen("tcp", address) }

func (loopback) dial(ctx context.Context, address string, _ Link) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}
