package main

import (
	"errors"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync/atomic"
	"time"
)

// unreliableTransport delays and drops the responses to one client. The simulator's faults cannot do that, since all
// clients share a process.
type unreliableTransport struct {
	http.RoundTripper
	maxDelay time.Duration
	outage   time.Duration // for how long the client may be cut off after a delayed response
	cutUntil atomic.Int64  // in Unix nanoseconds
}

var errConnectionLost = errors.New("connection lost")

func (t *unreliableTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if time.Now().UnixNano() < t.cutUntil.Load() {
		return nil, errConnectionLost
	}
	response, err := t.RoundTripper.RoundTrip(r)
	if err != nil || !strings.HasPrefix(r.URL.Path, "/key-value-store") {
		return response, err
	}
	switch fate := rand.N(16); {
	case fate == 0:
		response.Body.Close()
		return nil, errConnectionLost
	case fate < 8:
		time.Sleep(rand.N(t.maxDelay))
		if r.Method == http.MethodPut && rand.N(2) == 0 {
			t.cutUntil.Store(time.Now().Add(t.outage).UnixNano())
		}
	}
	return response, nil
}
