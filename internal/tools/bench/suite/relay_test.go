//go:build !js && !wasip1

package suite

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// TestConnectionsShareLink sends 1 MB over each of two connections in one direction, and over one in the other.
func TestConnectionsShareLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newRelayNetwork(t.Context())
		n.connect(linkShape{roundTrip: 80 * time.Millisecond, rate: 1e6})
		senders, begin := []int{0, 0, 1}, time.Now()
		took := make([]time.Duration, len(senders))
		expect(t, runConcurrently(len(senders), func(i int) error {
			r, w := io.Pipe()
			go n.carry(w, strings.NewReader(strings.Repeat("x", 1e6)), senders[i], 1-senders[i])
			_, err := io.CopyN(io.Discard, r, 1e6)
			took[i] = time.Since(begin).Round(time.Millisecond)
			return err
		}), "")
		if max(took[0], took[1]) != 2040*time.Millisecond || min(took[0], took[1]) < 1900*time.Millisecond || took[2] != 1040*time.Millisecond {
			t.Errorf("the connections took %v, want about 2.04 s, 2.04 s and 1.04 s", took)
		}
	})
}

func TestDisconnectAffectsOnlyOtherSites(t *testing.T) {
	sys, address := serve(t, func(http.ResponseWriter, *http.Request) {})
	n := sys.newRelayNetwork()
	var relays []string
	for _, site := range []int{0, 0, 1} {
		relay, err := n.addServer(address, site)
		if err != nil {
			t.Fatal(err)
		}
		relays = append(relays, relay)
	}
	reaches := func(sender int) bool {
		c, err := sys.connect(relays[0])
		if err != nil {
			t.Fatal(err)
		}
		return c.roundTripWithTimeout(rawRequest("GET", "/", fmt.Sprintf("Sequitur-Node: %s\r\n", relays[sender]), "")) == nil
	}
	if n.disconnect(); !reaches(1) || reaches(2) {
		t.Errorf("after disconnect, the same site reaches the server: %t; another site: %t", reaches(1), reaches(2))
	}
	if n.connect(linkShape{}); !reaches(2) {
		t.Error("another site does not reach the server after connect")
	}
}

func TestBlockHoldsOneDirection(t *testing.T) {
	sys, address := serve(t, func(http.ResponseWriter, *http.Request) {})
	n := sys.newRelayNetwork()
	var clients [2]*rawClient
	var requests [2][]byte
	for from := range clients {
		relay, err := n.addServer(address, 1-from)
		if err == nil {
			clients[from], err = sys.connect(relay)
		}
		if err != nil {
			t.Fatal(err)
		}
		n.addClient(fmt.Sprint("client-", from), from)
		requests[from] = rawRequest("GET", "/", fmt.Sprintf("Name: client-%d\r\n", from), "")
	}
	expect(t, clients[0].roundTripWithTimeout(requests[0]), "")
	n.block(0, 1)
	held := make(chan error, 1)
	go func() { held <- clients[0].roundTripWithTimeout(requests[0]) }()
	expect(t, clients[1].roundTripWithTimeout(requests[1]), "")
	select {
	case err := <-held:
		t.Fatalf("a blocked request returned, with the error %v", err)
	case <-time.After(50 * time.Millisecond):
	}
	n.unblock()
	expect(t, <-held, "")
}
