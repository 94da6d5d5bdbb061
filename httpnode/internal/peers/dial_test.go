package peers

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http/httptest"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// TestTransportFamilies checks that nodes with IPv4 addresses, IPv6 addresses and host names can all reach each
// other.
func TestTransportFamilies(t *testing.T) {
	for _, at := range []string{"127.0.0.1", "127.0.0.2", "[::1]"} {
		listener, err := net.Listen("tcp", at+":0")
		if errors.Is(err, syscall.EADDRNOTAVAIL) || errors.Is(err, syscall.EAFNOSUPPORT) {
			t.Logf("this machine has no %s", at)
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		received := make(chan uint64, 10)
		server := httptest.NewUnstartedServer(fakeNode(t, epochsOf(received)))
		server.Listener.Close()
		server.Listener = listener
		server.Start()
		defer server.Close()
		_, port, _ := net.SplitHostPort(listener.Addr().String())
		names := map[string][]string{
			"127.0.0.1": {"127.0.0.1", "localhost", "[::ffff:127.0.0.1]"},
			"127.0.0.2": {"127.0.0.2"},
			"[::1]":     {"[::1]", "[0:0:0:0:0:0:0:1]"},
		}
		for _, self := range []string{"127.0.0.1:1", "127.3.2.1:1", "[::1]:1", "[::ffff:127.0.0.1]:1", "localhost:1", "node1:1", "10.0.0.1:1"} {
			for _, name := range names[at] {
				tr := newTransport(self, slog.New(slog.DiscardHandler))
				tr.send(name+":"+port, heartbeat(1))
				tr.Close(longTimeout)
				if len(received) != 1 {
					t.Errorf("%s does not reach %s", self, name)
					continue
				}
				<-received
			}
		}
	}
}

// TestTransportUnreachable checks that an unreachable peer is logged once if the cause is local and persistent, and
// again only after the peer was reached in between.
func TestTransportUnreachable(t *testing.T) {
	dial := func(err error) error { return &net.OpError{Op: "dial", Net: "tcp", Err: err} }
	call := func(errno syscall.Errno) error { return dial(os.NewSyscallError("connect", errno)) }
	tests := []struct {
		err  error
		want int
	}{
		{dial(&net.DNSError{Err: "no such host", Name: "node7", IsNotFound: true}), 1},
		{call(syscall.ENETUNREACH), 1},
		{call(syscall.EADDRNOTAVAIL), 1},
		{call(syscall.EAFNOSUPPORT), 1},
		{call(syscall.ECONNREFUSED), 0},
		{call(syscall.EHOSTUNREACH), 0},
		{call(syscall.ETIMEDOUT), 0},
		{dial(context.Canceled), 0},
		{&rejectionError{reason: "it starts", temporary: true}, 0},
		{errNoResponse, 0},
	}
	for _, test := range tests {
		synctest.Test(t, func(t *testing.T) {
			lines := new(logLines)
			tr := newTransport("a:1", lines.logger())
			defer tr.Close(0)
			p := newPeer("b:1", newPeerLink(tr.ctx, tr.dialerFor("b:1"), &tr.readers, "a:1", "b:1"))
			fail := func(want int) {
				t.Helper()
				for range 3 {
					tr.logFailure(p, test.err)
				}
				if got := lines.count("peer is unreachable"); got != want {
					t.Errorf("%v: logged %d times, want %d: %s", test.err, got, want, lines.text.String())
				}
			}
			fail(0)
			time.Sleep(localErrorGrace)
			fail(test.want)
			p.link.arrived = trafficCount{1, 1}
			p.updateStats(0)
			fail(test.want)
			time.Sleep(localErrorGrace)
			fail(2 * test.want)
		})
	}
}
