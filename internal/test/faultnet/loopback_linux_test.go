package faultnet

import (
	"net"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/ports"
)

// A duplicate of the socket stands for the one that a child process has between fork and exec.
func TestListenAwaitsInheritedSocket(t *testing.T) {
	address := ports.For(t, 1)[0]
	first, err := loopback{}.listen(address)
	if err != nil {
		t.Fatal(err)
	}
	inherited, err := first.(*net.TCPListener).File()
	first.Close()
	if err != nil {
		t.Fatal(err)
	}
	time.AfterFunc(20*time.Millisecond, func() { inherited.Close() })
	second, err := loopback{}.listen(address)
	if err != nil {
		t.Fatal(err)
	}
	second.Close()
}
