package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/client"
)

// distantNode accepts every request after a round trip, and serves one at a time for perRequest.
type distantNode struct {
	roundTrip, perRequest time.Duration

	mu             sync.Mutex
	free           time.Time
	inFlight, most int
}

func (n *distantNode) RoundTrip(r *http.Request) (*http.Response, error) {
	response := &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader("{}"))}
	if r.Method == http.MethodGet { // the client's discovery and health checks
		response.Header = http.Header{"Sequitur-Time": {fmt.Sprint(time.Now().UnixMilli())}}
		return response, nil
	}
	n.mu.Lock()
	wait := max(time.Until(n.free), 0) + n.perRequest
	n.free, n.inFlight, n.most = time.Now().Add(wait), n.inFlight+1, max(n.most, n.inFlight+1)
	n.mu.Unlock()
	time.Sleep(wait + n.roundTrip)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.inFlight--
	return response, nil
}

func TestImportAdaptsToTheRoundTrip(t *testing.T) {
	const lines = 4000
	var input strings.Builder
	for i := range lines {
		fmt.Fprintf(&input, `{"key":"k%d","value":1}`+"\n", i)
	}
	for name, test := range map[string]struct {
		node        *distantNode
		consistency client.Consistency
		time        time.Duration
		requests    int
	}{
		"distant":            {&distantNode{roundTrip: 150 * time.Millisecond}, client.Strong, 10 * time.Second, mostImportRequests}, // 38 s with 16 requests
		"busy":               {&distantNode{roundTrip: 150 * time.Millisecond, perRequest: 10 * time.Millisecond}, client.Available, 45 * time.Second, 80},
		"busy with commands": {&distantNode{roundTrip: 150 * time.Millisecond, perRequest: 10 * time.Millisecond}, client.Strong, 45 * time.Second, 100},
		"nearby":             {&distantNode{roundTrip: time.Millisecond}, client.Strong, time.Second, leastImportCommands},
		"causal":             {&distantNode{roundTrip: time.Millisecond}, client.Available, time.Second, leastImportRequests},
	} {
		synctest.Test(t, func(t *testing.T) {
			writer, err := newImportClient(&http.Client{Transport: test.node}, "http://node", test.consistency, time.Minute)
			if err != nil {
				t.Fatal(err)
			}
			defer writer.store.Close()
			imp := &importer{stdout: io.Discard, stderr: io.Discard, writer: writer, window: newImportWindow(test.consistency), fromLine: 1}
			began := time.Now()
			if err := imp.run(context.Background(), strings.NewReader(input.String())); err != nil || imp.effects[effectOverwrite] != lines {
				t.Fatalf("%s: imported %d of %d lines: %v", name, imp.effects[effectOverwrite], lines, err)
			}
			t.Logf("%s: %v with up to %d requests", name, time.Since(began), test.node.most)
			if time.Since(began) > test.time || test.node.most > test.requests {
				t.Errorf("%s: want at most %v and %d requests", name, test.time, test.requests)
			}
		})
	}
}
