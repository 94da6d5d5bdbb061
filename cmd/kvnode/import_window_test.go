package main

import (
	"context"
	"fmt"
	"hash/maphash"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// distantNode accepts every request after a round trip, and serves one at a time for perRequest.
type distantNode struct {
	roundTrip, perRequest time.Duration

	mu             sync.Mutex
	free           time.Time
	inFlight, most int
}

func (n *distantNode) RoundTrip(*http.Request) (*http.Response, error) {
	n.mu.Lock()
	wait := max(time.Until(n.free), 0) + n.perRequest
	n.free, n.inFlight, n.most = time.Now().Add(wait), n.inFlight+1, max(n.most, n.inFlight+1)
	n.mu.Unlock()
	time.Sleep(wait + n.roundTrip)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.inFlight--
	return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
}

func TestImportAdaptsToTheRoundTrip(t *testing.T) {
	const lines = 4000
	var input strings.Builder
	for i := range lines {
		fmt.Fprintf(&input, `{"key":"k%d","value":1}`+"\n", i)
	}
	for name, test := range map[string]struct {
		node     *distantNode
		time     time.Duration
		requests int
	}{
		"distant": {&distantNode{roundTrip: 150 * time.Millisecond}, 10 * time.Second, mostImportRequests}, // 38 s with 16 requests
		"busy":    {&distantNode{roundTrip: 150 * time.Millisecond, perRequest: 10 * time.Millisecond}, 45 * time.Second, 80},
		"nearby":  {&distantNode{roundTrip: time.Millisecond}, time.Second, leastImportRequests},
	} {
		synctest.Test(t, func(t *testing.T) {
			store := &retryingClient{client: &http.Client{Transport: test.node}, baseURL: "http://node"}
			imp := &importer{env: environment{stdout: io.Discard, stderr: io.Discard}, store: store, fromLine: 1, seed: maphash.MakeSeed(), window: newImportWindow()}
			imp.objects.emit = imp.assignToWorker
			began := time.Now()
			if err := imp.run(context.Background(), strings.NewReader(input.String())); err != nil || imp.written != lines {
				t.Fatalf("%s: imported %d of %d lines: %v", name, imp.written, lines, err)
			}
			t.Logf("%s: %v with up to %d requests", name, time.Since(began), test.node.most)
			if time.Since(began) > test.time || test.node.most > test.requests {
				t.Errorf("%s: want at most %v and %d requests", name, test.time, test.requests)
			}
		})
	}
}
