package faultnet

import (
	"context"
	"errors"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/ports"
)

// loopback is a medium of TCP connections.
type loopback struct{ t testing.TB }

func (l loopback) newAddress() string { return ports.For(l.t, 1)[0] }

// listen waits while the address is in use. If another test starts a program, the child process keeps a closed listener
// open from fork to exec.
func (loopback) listen(address string) (net.Listener, error) {
	deadline := time.Now().Add(10 * time.Second)
	for {
		listener, err := net.Listen("tcp", address)
		if !errors.Is(err, syscall.EADDRINUSE) || time.Now().After(deadline) {
			return listener, err
		}
		time.Sleep(time.Millisecond)
	}
}

func (loopback) dial(ctx context.Context, address string, _ Link) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}
