package peers

import (
	"bufio"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/test/faultnet"
)

// servePeer runs a fake node on a new address of network, and returns that address.
func servePeer(t *testing.T, network *faultnet.Network, receive func(*wire.Message)) string {
	port, n := newPort(t, network), fakeNode(t, receive)
	go func() {
		for {
			conn, err := port.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				servePipe(conn, n)
			}()
		}
	}()
	return port.Addr().String()
}

// transportOn returns a transport that dials from a new address of network, and that address.
func transportOn(t *testing.T, network *faultnet.Network) (*Transport, string) {
	port := newPort(t, network)
	return NewTransport(testAddress, slog.New(slog.DiscardHandler), nil, port), port.Addr().String()
}

func newPort(t *testing.T, network *faultnet.Network) *faultnet.Port {
	port, err := network.Listen(network.NewAddress())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(port.Disconnect)
	return port
}

func servePipe(conn net.Conn, n *node) {
	for requests := bufio.NewReader(conn); ; {
		r, err := http.ReadRequest(requests)
		if err != nil {
			return
		}
		w := httptest.NewRecorder()
		w.Header().Set("Content-Length", "0") // otherwise the response closes the connection
		if n.ServeHTTP(w, r); w.Result().Write(conn) != nil {
			return
		}
	}
}

// TestBlackHole breaks the link to one peer, whose own messages keep arriving, so that nothing signals the repair. The
// link must recover by itself, and never delay the messages to another peer.
func TestBlackHole(t *testing.T) {
	const interval = 250 * time.Millisecond
	const limit = promptResponseTime + deliverTimeout + maxBackoff
	for stalls, link := range map[string]faultnet.Link{
		"dial":     {StallsDials: true},
		"write":    {StallsWrites: true},
		"response": {Loses: faultnet.Everything},
	} {
		for outage := interval; outage < 40*time.Second; outage += outage/4 + interval {
			synctest.Test(t, func(t *testing.T) {
				var mu sync.Mutex
				newest := map[string]uint64{}
				network := faultnet.InMemory(t)
				addresses := map[string]string{}
				for _, name := range []string{"bad", "good"} {
					addresses[name] = servePeer(t, network, func(m *wire.Message) {
						mu.Lock()
						defer mu.Unlock()
						newest[name] = m.Epoch
					})
				}
				transport, self := transportOn(t, network)
				defer transport.Close(time.Second)
				network.SetLink(self, addresses["bad"], link)
				healAt := time.Now().Add(outage)
				time.AfterFunc(outage, network.Heal)
				for epoch, recovered := uint64(1), false; !recovered; epoch++ {
					time.Sleep(interval)
					for _, address := range addresses {
						transport.RecordMessageFrom(address, transport.oldestAccepted())
						transport.Queue(address, heartbeat(epoch))
					}
					transport.FlushDirectly()
					synctest.Wait()
					mu.Lock()
					good, bad := newest["good"], newest["bad"]
					mu.Unlock()
					if good != epoch {
						t.Fatalf("a stalled %s delays message %d to another peer", stalls, epoch)
					}
					if recovered = bad == epoch; time.Since(healAt) > limit {
						t.Fatalf("a %s that stalled for %v still blocks the link after %v", stalls, outage, limit)
					}
				}
			})
		}
	}
}

func via(message *wire.Message, relays ...view.IncarnationID) *wire.Message {
	if len(relays) > 0 {
		message.Route = &wire.Route{Via: relays}
	}
	return message
}

func TestRelayedBatchesMergeByRoute(t *testing.T) {
	for _, test := range []struct {
		first, second []view.IncarnationID
		want          int
	}{
		{[]view.IncarnationID{5, 6}, []view.IncarnationID{5, 6}, 2},
		{[]view.IncarnationID{5, 6}, []view.IncarnationID{5, 7}, 1},
		{[]view.IncarnationID{5}, nil, 1},
		{nil, []view.IncarnationID{5}, 1},
	} {
		first := via(writeBatch(0, 1, 1), test.first...)
		got, n := new(batchMerger).merge([]queuedMessage{{message: first}, {message: via(writeBatch(1, 2, 1), test.second...)}})
		if n != test.want || got.Route != first.Route {
			t.Errorf("routes %v and %v: merged %d with route %v, want %d", test.first, test.second, n, got.Route, test.want)
		}
	}
}

// TestRelayedReadHoldsNoReads checks that reads do not wait for a response that may never come from this peer.
func TestRelayedReadHoldsNoReads(t *testing.T) {
	read := func() *wire.Message { return &wire.Message{From: 1, To: 2, Body: &wire.Forward{Op: wire.OpGet}} }
	for want, first := range map[bool]*wire.Message{true: read(), false: via(read(), 5)} {
		p := newPeer("a:1", nil)
		p.enqueue(first)
		p.takeQueue()
		if p.enqueue(read()); p.isHoldingReads() != want {
			t.Errorf("after a read with route %v, the next one is held: %t", first.Route, !want)
		}
	}
}
