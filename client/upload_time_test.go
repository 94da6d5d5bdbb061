package client_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/client"
)

// slowUplink is a RoundTripper for a node behind a link of 2 Mbit/s. Like a link with large buffers, it delivers a body
// even if the request is canceled, and health checks queue behind it.
type slowUplink struct {
	mu      sync.Mutex
	free    time.Time // when the link has sent everything
	uploads int
	applied []time.Time
	mute    bool // writes get no response
}

func (l *slowUplink) RoundTrip(r *http.Request) (*http.Response, error) {
	l.mu.Lock()
	if l.free.Before(time.Now()) {
		l.free = time.Now()
	}
	l.free = l.free.Add(time.Duration(r.ContentLength) * 4 * time.Microsecond)
	arrival, status, body, broken := l.free, http.StatusOK, `{"cluster":"c","repeat-window-seconds":300}`, false
	if r.Method == http.MethodPut {
		l.uploads++
		if until, _ := time.Parse(time.RFC3339, r.URL.Query().Get("until")); arrival.After(until) {
			status, body = http.StatusServiceUnavailable, `{"error":"late","code":"unavailable"}`
		} else {
			l.applied = append(l.applied, arrival)
		}
		broken = l.mute
	}
	l.mu.Unlock()
	if broken {
		return nil, io.ErrUnexpectedEOF
	}
	select {
	case <-time.After(time.Until(arrival)):
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
	header := http.Header{"Date": {time.Now().UTC().Format(http.TimeFormat)}}
	return &http.Response{StatusCode: status, Header: header, Body: io.NopCloser(strings.NewReader(body))}, nil
}

func TestLargeValueOnSlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		link := &slowUplink{}
		store := open(t, client.Config{Nodes: []string{"node:1"}, Transport: link})
		large := strings.Repeat("x", 900_000)
		for i, most := range []int{2, 3} { // the second write profits from the first
			if err := store.Put(t.Context(), "a", large); err != nil || link.uploads > most || len(link.applied) != i+1 {
				t.Fatalf("write %d: %v after %d uploads, of which %d were applied", i, err, link.uploads, len(link.applied))
			}
		}
		wantNoLaterEffect := func(err error) {
			t.Helper()
			if late := time.Until(link.applied[len(link.applied)-1]); !errors.Is(err, client.Unknown) || late > 0 {
				t.Errorf("the call returned %v, and the last write takes effect %v later", err, late)
			}
			time.Sleep(time.Minute)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 3500*time.Millisecond)
		defer cancel()
		wantNoLaterEffect(store.Put(ctx, "a", large))
		link.mute = true
		wantNoLaterEffect(store.Put(t.Context(), "a", large, client.WithoutIdempotencyKey()))
	})
}
