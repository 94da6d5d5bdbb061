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

	"github.com/sequitur-kv/sequitur/core/wire"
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

const sceneValue = 1_000_000 // bytes

// withWatchers runs test, disconnects all watchers, and checks that they have released their memory.
func withWatchers(t *testing.T, test func(*watchScene)) {
	synctest.Test(t, func(t *testing.T) {
		ctx, hangUp := context.WithCancel(t.Context())
		s := &watchScene{t: t, node: realNode(t, Config{}), ctx: ctx}
		s.node.clients.events.Limit = 2 * minCatchUpMemory
		test(s)
		hangUp()
		s.clients.Wait()
		wantNothingReserved(t, s.node)
	})
}

// settle lets the broadcaster and the watchers get through their pauses.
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

// TestStalledUpdates checks that an update that has left the broadcaster's buffer is charged once for all its watchers,
// and that they are disconnected if it does not fit.
func TestStalledUpdates(t *testing.T) {
	withWatchers(t, func(s *watchScene) {
		const fit, updates = 2 * minCatchUpMemory / sceneValue, 2*minCatchUpMemory/sceneValue + 2 + broadcasterBufferBytes/sceneValue
		reader := s.watch("", true)
		var stalled [fit + 2][2]*watchClient
		for i := range updates {
			key := string(rune('a' + i))
			if i < len(stalled) {
				stalled[i] = [2]*watchClient{s.watch(key, false), s.watch(key, false)}
			}
			s.put(key, sceneValue)
		}
		s.wantKeys(reader, updates)
		for i, pair := range stalled {
			if want := i >= fit; pair[0].hasEnded() != want || pair[1].hasEnded() != want {
				s.t.Errorf("watchers of update %d ended: %t and %t, want %t", i, pair[0].hasEnded(), pair[1].hasEnded(), want)
			}
		}
	})
}

// TestBacklogIsSmall checks that a watcher takes large updates from the broadcaster one at a time, and misses none.
func TestBacklogIsSmall(t *testing.T) {
	h := newWatchBroadcaster(nil, 1)
	h.tryMarkRunning(watchUpdate{})
	topic, _ := h.subscribe("")
	next, _, _ := h.streamPosition()
	for _, size := range []int{1, 1, sceneValue, sceneValue, 1} {
		h.publish(&watchUpdate{size: size, entries: make([]wire.Entry, 1)})
	}
	for i, want := range []int{2, 1, 1, 1, 0} {
		p, late := h.updatesSince(topic, next)
		if next = p.next; late || len(p.updates) != want {
			t.Errorf("backlog %d has %d updates, want %d; late: %t", i, len(p.updates), want, late)
		}
	}
}
