//go:build !js && !wasip1

package program

import (
	"fmt"
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
)

// testClient is a state machine that, on each wake-up, sends a program one new request and repeats the earlier ones.
type testClient struct {
	asked int
	heard []string
}

func (a *testClient) Start(_ netsim.Clock, out *netsim.Outbox[Message]) { out.WakeAt(netsim.Second) }

func (a *testClient) Wake(now netsim.Clock, out *netsim.Outbox[Message]) {
	a.asked++
	for id := range a.asked {
		out.Send(0, Message{ID: id + 1, Path: "/count", Header: "Name: Ada\nhost: elsewhere\r\n"}, 0)
	}
	if a.asked < 3 {
		out.WakeAt(now.Mono + netsim.Second)
	}
}

func (a *testClient) Receive(_ netsim.Clock, _ netsim.NodeID, m Message, _ *netsim.Outbox[Message]) {
	a.heard = append(a.heard, fmt.Sprintf("%d: %s, %s", m.ID, m, m.Get("greeting")))
}

func TestRequestFromStateMachine(t *testing.T) {
	p := built(t, "./testdata/tester")
	a := &testClient{}
	w, err := netsim.New(netsim.Config[Message]{
		Names: []string{"server", "asker"}, End: 10 * netsim.Second,
		Boot: func(b netsim.Boot[Message]) netsim.Node[Message] {
			if b.ID == 0 {
				return p.With("count").Boot(b)
			}
			return a
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	if err := w.Run(); err != nil {
		t.Fatal(err)
	}
	one, two, three := "1: 200 1 for 10.0.0.2, hello Ada at elsewhere", "2: 200 2 for 10.0.0.2, hello Ada at elsewhere", "3: 200 3 for 10.0.0.2, hello Ada at elsewhere"
	if want := []string{one, one, two, one, two, three}; !slices.Equal(a.heard, want) {
		t.Errorf("it heard %q, want %q: what comes again is answered as before", a.heard, want)
	}
}
