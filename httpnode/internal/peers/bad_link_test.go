package peers

import (
	"bufio"
	"context"
	"io"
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
)

// blackHole is a Dialer whose link to the address "bad:1" is broken until healAt. Whatever begins on that link before
// then never succeeds, as after a firewall has lost the state of a connection.
type blackHole struct {
	healAt time.Time
	stalls string // "dial", "write" or "response"
	peers  map[string]*node
	closed <-chan struct{}
}

func (b *blackHole) DialContext(ctx context.Context, _, address string) (net.Conn, error) {
	isBroken := address == "bad:1" && time.Now().Before(b.healAt)
	if isBroken && b.stalls == "dial" {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	near, far := net.Pipe()
	go func() {
		defer far.Close()
		switch {
		case !isBroken:
			servePipe(far, b.peers[address])
		case b.stalls == "write":
			<-b.closed
		default:
			_, _ = io.Copy(io.Discard, far)
		}
	}()
	return near, nil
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
	for _, stalls := range []string{"dial", "write", "response"} {
		for outage := interval; outage < 40*time.Second; outage += outage/4 + interval {
			synctest.Test(t, func(t *testing.T) {
				var mu sync.Mutex
				newest := map[string]uint64{}
				network := &blackHole{healAt: time.Now().Add(outage), stalls: stalls, peers: map[string]*node{}, closed: t.Context().Done()}
				for _, address := range []string{"bad:1", "good:1"} {
					network.peers[address] = fakeNode(t, func(m *wire.Message) {
						mu.Lock()
						defer mu.Unlock()
						newest[address] = m.Epoch
					})
				}
				transport := NewTransport(testAddress, slog.New(slog.DiscardHandler), nil, network)
				defer transport.Close(time.Second)
				for epoch, recovered := uint64(1), false; !recovered; epoch++ {
					time.Sleep(interval)
					for address := range network.peers {
						transport.RecordMessageFrom(address, transport.oldestAccepted())
						transport.Queue(address, heartbeat(epoch))
					}
					transport.FlushDirectly()
					synctest.Wait()
					mu.Lock()
					good, bad := newest["good:1"], newest["bad:1"]
					mu.Unlock()
					if good != epoch {
						t.Fatalf("a stalled %s delays message %d to another peer", stalls, epoch)
					}
					if recovered = bad == epoch; time.Since(network.healAt) > limit {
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
