package peers

import (
	"bufio"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/auth"
)

const muteAddress = "mute:1"

// mutePair is a transport that cannot dial, and a peer that offers it connections. It is the Dialer of both.
type mutePair struct {
	mute, peer       *Transport
	offers, received atomic.Int64 // connections and messages that the peer has served
	open             atomic.Int64 // connections that it is serving
	response         atomic.Value // if set, the mute side reaches a process at the peer's address that sends this string
}

// newMutePair starts the offers. The arguments are the cluster secrets of both sides.
func newMutePair(t *testing.T, muteSecret, peerSecret string) *mutePair {
	m, logger := new(mutePair), slog.New(slog.DiscardHandler)
	start := func(address, secret string) *Transport {
		guard, err := auth.New(auth.Config{Secret: secret}, logger)
		if err != nil {
			t.Fatal(err)
		}
		transport := NewTransport(address, logger, guard, m)
		t.Cleanup(func() { transport.Close(time.Second) })
		return transport
	}
	m.mute, m.peer = start(muteAddress, muteSecret), start(testAddress, peerSecret)
	m.send()
	receiver := fakeNode(t, func(*wire.Message) { m.received.Add(1) })
	m.peer.readers.Go(func() {
		m.peer.offerAndRenew(muteAddress, func(conn net.Conn) {
			m.offers.Add(1)
			m.open.Add(1)
			go func() {
				defer m.open.Add(-1)
				defer conn.Close()
				servePipe(conn, receiver)
			}()
		})
	})
	synctest.Wait()
	return m
}

// send sends a message from the mute side, and lets some time pass.
func (m *mutePair) send() {
	m.mute.Queue(testAddress, heartbeat(1))
	m.mute.Flush()
	time.Sleep(time.Second / 4)
}

func (m *mutePair) DialContext(_ context.Context, _, address string) (net.Conn, error) {
	if response, ok := m.response.Load().(string); ok && address != muteAddress {
		near, far := net.Pipe()
		go func() {
			defer far.Close()
			if _, err := http.ReadRequest(bufio.NewReader(far)); err == nil {
				_, _ = io.WriteString(far, response)
				_, _ = io.Copy(io.Discard, far)
			}
		}()
		return near, nil
	}
	if address != muteAddress {
		return nil, errors.New("blocked by the firewall")
	}
	near, far := net.Pipe()
	go func() {
		r, err := http.ReadRequest(bufio.NewReader(far))
		if err != nil || !m.mute.AcceptOffer(hijacker{httptest.NewRecorder(), far}, r) {
			far.Close()
		}
	}()
	return near, nil
}

type hijacker struct {
	http.ResponseWriter
	conn net.Conn
}

func (h hijacker) Hijack() (net.Conn, *bufio.ReadWriter, error) { return h.conn, nil, nil }

// TestReversedConnIsRenewed checks that a reversed connection is replaced as often as a dialed one, without a lost
// message or a gap in the report. In the second case, only the mute node has begun to be secured.
func TestReversedConnIsRenewed(t *testing.T) {
	for _, secret := range []string{"open", "open " + auth.NewSecret()} {
		synctest.Test(t, func(t *testing.T) {
			m, sent := newMutePair(t, secret, "open"), int64(0)
			for begin := time.Now(); time.Since(begin) < 3*auth.ConnLifetime+time.Second; sent++ {
				if m.send(); len(m.mute.ReversedLinks()) != 1 {
					t.Fatalf("the link is not reported after %v", time.Since(begin))
				}
			}
			if offers, open, received := m.offers.Load(), m.open.Load(), m.received.Load(); offers != 4 || open != 1 || received != sent {
				t.Errorf("%d offers, %d open and %d messages, want 4, 1 and %d", offers, open, received, sent)
			}
		})
	}
}

// TestOfferNeedsCredential checks that a secured node sends nothing to a peer without a credential.
func TestOfferNeedsCredential(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMutePair(t, auth.NewSecret(), "open")
		for range 40 {
			m.send()
		}
		if offers, received := m.offers.Load(), m.received.Load(); offers == 0 || received != 0 {
			t.Errorf("%d messages have arrived after %d offers", received, offers)
		}
	})
}

// TestUnusedOfferExpires checks that a node with nothing to send neither keeps an offer nor probes the peer forever.
func TestUnusedOfferExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMutePair(t, "", "")
		time.Sleep(offerLifetime + 2*directCheckInterval)
		if offers, open := m.offers.Load(), m.open.Load(); offers != 1 || open != 0 {
			t.Errorf("%d offers and %d open, want 1 and 0", offers, open)
		}
	})
}

// TestEmptyNodeDisplacesNoRunningMember checks the offers of a node without a cluster, whose address may be a mistake.
func TestEmptyNodeDisplacesNoRunningMember(t *testing.T) {
	for _, test := range []struct {
		isDown, listens, accepted bool
		response                  string
	}{
		{isDown: true, accepted: true},
		{isDown: true, listens: true, response: "HTTP/1.1 204 No Content\r\n\r\n"},
		{isDown: true, listens: true, response: "HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\n\r\n"},
		{isDown: true, listens: true}, // paused
		{isDown: false},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newMutePair(t, "", "")
			if test.listens {
				m.response.Store(test.response)
			}
			m.mute.EnableReversal(Reversal{IsDown: func(string) bool { return test.isDown }})
			m.peer.EnableReversal(Reversal{HasCluster: func() bool { return false }, Hostname: "127.0.0.1"})
			if accepted := m.peer.offerConn(muteAddress) != nil; accepted != test.accepted {
				t.Errorf("%+v: accepted is %v", test, accepted)
			}
		})
	}
}

// TestEmptyNodeDisplacesNoPartitionedMember checks that a node without a cluster needs evidence that its address is its own.
func TestEmptyNodeDisplacesNoPartitionedMember(t *testing.T) {
	for _, test := range []struct {
		name, hostname string
		responder      processID // at the address, as the empty node sees it
		offers         bool
	}{
		{name: "the member is cut off from all", hostname: "pod-2"},
		{name: "only the empty node reaches the member", hostname: "pod-2", responder: "member"},
		{name: "the hostname is only a prefix", hostname: "pod-1"},
		{name: "the address leads to the node", hostname: "pod-2", responder: "own", offers: true},
		{name: "its own name is cached too", hostname: "pod-10", offers: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			const address = "pod-10.nodes:8085"
			m := newMutePair(t, "", "")
			m.mute.EnableReversal(Reversal{IsDown: func(string) bool { return true }})
			m.mute.Queue(address, heartbeat(1))

			network := &mutePair{mute: m.mute}
			if test.responder != "" {
				network.response.Store("HTTP/1.1 204 No Content\r\n" + ProcessHeader + ": " + string(test.responder) + "\r\n\r\n")
			}
			empty := NewTransport(address, m.peer.logger, m.peer.guard, network)
			defer empty.Close(time.Second)
			empty.process.Store(new(processID("own")))
			empty.EnableReversal(Reversal{HasCluster: func() bool { return false }, Hostname: test.hostname})
			if got := empty.offerConn(muteAddress) != nil; got != test.offers {
				t.Errorf("%s: link reversed: %v, want %v", test.name, got, test.offers)
			}
		})
	}
}
