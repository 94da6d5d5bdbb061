package relay

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// TestConnectionsShareLink sends 1 MB over each of two connections in one direction, and over one in the other.
func TestConnectionsShareLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(t.Context())
		n.Connect(Shape{RoundTrip: 80 * time.Millisecond, Rate: 1e6})
		senders, begin := []int{0, 0, 1}, time.Now()
		took := make([]time.Duration, len(senders))
		var transfers sync.WaitGroup
		for i, sender := range senders {
			transfers.Go(func() {
				r, w := io.Pipe()
				go n.carry(w, strings.NewReader(strings.Repeat("x", 1e6)), sender, 1-sender)
				if _, err := io.CopyN(io.Discard, r, 1e6); err != nil {
					t.Error(err)
				}
				took[i] = time.Since(begin).Round(time.Millisecond)
			})
		}
		transfers.Wait()
		if max(took[0], took[1]) != 2040*time.Millisecond || min(took[0], took[1]) < 1900*time.Millisecond || took[2] != 1040*time.Millisecond {
			t.Errorf("the connections took %v, want about 2.04 s, 2.04 s and 1.04 s", took)
		}
	})
}

// newSites returns a network with a server at each of the given sites. send sends a request from the site of one server
// to another server.
func newSites(t *testing.T, sites ...int) (n *Network, send func(from, to int) error) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(server.Close)
	n = New(t.Context())
	var relays []string
	var transports []*http.Transport
	for _, site := range sites {
		address, err := n.AddServer(server.Listener.Addr().String(), site)
		if err != nil {
			t.Fatal(err)
		}
		relays = append(relays, address)
		transports = append(transports, new(http.Transport))
	}
	return n, func(from, to int) error {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+relays[to], nil)
		if err != nil {
			return err
		}
		request.Header.Set("Sequitur-Node", relays[from])
		response, err := transports[from].RoundTrip(request)
		if err != nil {
			return err
		}
		return response.Body.Close()
	}
}

func TestDisconnectAffectsOnlyOtherSites(t *testing.T) {
	n, send := newSites(t, 0, 0, 1)
	n.Disconnect()
	if near, far := send(1, 0), send(2, 0); near != nil || far == nil {
		t.Errorf("after Disconnect, the same site gets the error %v, and another site %v", near, far)
	}
	n.Connect(Shape{})
	if err := send(2, 0); err != nil {
		t.Errorf("after Connect, another site gets the error %v", err)
	}
}

func TestBlockHoldsOneDirection(t *testing.T) {
	n, send := newSites(t, 0, 1)
	if err := send(0, 1); err != nil {
		t.Fatal(err)
	}
	n.Block(0, 1)
	held := make(chan error, 1)
	go func() { held <- send(0, 1) }()
	if err := send(1, 0); err != nil {
		t.Errorf("the opposite direction: %v", err)
	}
	select {
	case err := <-held:
		t.Fatalf("a blocked request returned, with the error %v", err)
	case <-time.After(50 * time.Millisecond):
	}
	n.Unblock()
	if err := <-held; err != nil {
		t.Errorf("after Unblock: %v", err)
	}
}
