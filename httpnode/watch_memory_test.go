package httpnode

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// watchClient is the connection of a watcher that can stop reading.
type watchClient struct {
	*httptest.ResponseRecorder
	expired chan struct{} // closed when the write deadline is set to the past
	ended   chan struct{} // closed when the handler returns
	gone    <-chan struct{}
	reads   bool
	delay   time.Duration // how long a large write takes
	mu      sync.Mutex    // guards the recorder's body
}

func (c *watchClient) Write(p []byte) (int, error) {
	if len(p) > maxBufferedBytes {
		time.Sleep(c.delay)
	}
	if c.reads || len(p) <= maxBufferedBytes { // small writes fit into the socket's buffer
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.ResponseRecorder.Write(p)
	}
	select {
	case <-c.expired:
	case <-c.gone:
	}
	return 0, os.ErrDeadlineExceeded
}

func (c *watchClient) SetWriteDeadline(t time.Time) error {
	if t.Before(time.Now()) {
		close(c.expired)
	}
	return nil
}

func (c *watchClient) hasEnded() bool {
	select {
	case <-c.ended:
		return true
	default:
		return false
	}
}

// watchScene is a node with a small event budget, in a synctest bubble.
type watchScene struct {
	t       *testing.T
	node    *Node
	ctx     context.Context
	clients sync.WaitGroup
	delay   time.Duration // for new clients; see watchClient
}

const (
	sceneValue   = 1_000_000       // bytes
	sceneBudget  = 4 << 20         // enough for two catch-ups
	stallTimeout = 2 * time.Second // after which a client that does not read may lose its memory
)

// withWatchers runs test, disconnects all watchers, and checks that they have released their memory.
func withWatchers(t *testing.T, test func(*watchScene)) {
	synctest.Test(t, func(t *testing.T) {
		ctx, hangUp := context.WithCancel(t.Context())
		s := &watchScene{t: t, node: realNode(t, Config{}), ctx: ctx}
		s.node.clients.events.Limit = sceneBudget
		test(s)
		hangUp()
		s.clients.Wait()
		wantNothingReserved(t, s.node)
	})
}

// settle lets the hub and the watchers get through their pauses.
func (*watchScene) settle() {
	time.Sleep(stallTimeout / 10)
	synctest.Wait()
}

func (s *watchScene) put(key string, size int) {
	s.t.Helper()
	if w := do(s.node.Handler(), "PUT", keyPathPrefix+key, `{"value":"`+strings.Repeat("x", size)+`"}`); w.Code >= 300 {
		s.t.Errorf("PUT %s: %d %s", key, w.Code, w.Body)
	}
	s.settle()
}

func (s *watchScene) watch(prefix string, reads bool) *watchClient {
	c := &watchClient{ResponseRecorder: httptest.NewRecorder(), expired: make(chan struct{}), ended: make(chan struct{}), gone: s.ctx.Done(), reads: reads, delay: s.delay}
	r := httptest.NewRequestWithContext(s.ctx, "GET", listingPath+"?prefix="+prefix, http.NoBody)
	r.Header.Set("Accept", eventStreamType)
	s.clients.Go(func() {
		defer close(c.ended)
		s.node.Handler().ServeHTTP(c, r)
	})
	s.settle()
	return c
}

// wantKeys checks that c is connected, and has received n entries and the end of an event.
func (s *watchScene) wantKeys(c *watchClient, n int) {
	s.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	text := c.Body.String()
	if got := strings.Count(text, `{"key":`); got != n || n > 0 && !strings.Contains(text, "causal-metadata") || c.hasEnded() {
		s.t.Errorf("the watcher has %d entries, want %d; ended: %t; %.200s", got, n, c.hasEnded(), text)
	}
}

// TestStalledSnapshots checks that snapshots wait for memory, and that watchers that do not read lose theirs only when
// another watcher needs it.
func TestStalledSnapshots(t *testing.T) {
	withWatchers(t, func(s *watchScene) {
		for i := range 5 {
			s.put("large"+strconv.Itoa(i), sceneValue)
		}
		s.put("small", 1)
		first, second := s.watch("large", false), s.watch("large", false)
		waiting := s.watch("large", true)
		s.wantKeys(waiting, 0)
		s.wantKeys(s.watch("small", true), 1)
		if w := do(s.node.Handler(), "GET", listingPath+"?key=large0", ""); w.Code != http.StatusOK {
			s.t.Errorf("a large read gets %d while watchers are stalled", w.Code)
		}
		time.Sleep(2 * stallTimeout)
		s.wantKeys(waiting, 5)
		if !first.hasEnded() || second.hasEnded() {
			s.t.Errorf("stalled watchers ended: %t and %t, want only the first", first.hasEnded(), second.hasEnded())
		}
	})
}

// TestSnapshotWithoutMemory checks that a watcher gets 503 if no memory becomes available.
func TestSnapshotWithoutMemory(t *testing.T) {
	withWatchers(t, func(s *watchScene) {
		s.put("large", sceneValue)
		var held int64
		events := &s.node.clients.events
		events.TryAcquire(&held, events.Limit)
		defer events.ReleaseReserved(&held)
		rejected := s.watch("large", true)
		<-rejected.ended
		wantJSON(s.t, rejected.ResponseRecorder, 503, `{"error":"Too many large requests are in progress; try again later","message":"Error in GET"}`)
	})
}
