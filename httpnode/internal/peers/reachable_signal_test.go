package peers

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/core/release"
)

func TestReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReachableSignal()
		for _, step := range []struct {
			silent time.Duration
			want   bool
		}{{0, true}, {0, false}, {silenceThreshold - 1, false}, {silenceThreshold - 1, false}, {silenceThreshold, true}, {1, false}, {time.Hour, true}} {
			time.Sleep(step.silent)
			if got := r.recordMessage(); got != step.want {
				t.Errorf("heard after %v: returned %v", step.silent, got)
			}
		}
	})
}

// TestTransportReturns tests a peer whose first connection is stuck, as after a cable was unplugged and plugged in
// again. When a message arrives from that peer, or from any peer after all were silent, queued messages must use a
// new connection. Messages in flight on the first one may still arrive.
func TestTransportReturns(t *testing.T) {
	t.Run("peer", func(t *testing.T) { testReturn(t, true) })
	t.Run("other", func(t *testing.T) { testReturn(t, false) })
}

func signalOf(t *Transport, address string) *reachableSignal {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.peers[address].link.reachable
}

func testReturn(t *testing.T, itself bool) {
	received := make(chan uint64, 10)
	peer := fakeNode(t, epochsOf(received))
	stuck, loose := make(chan struct{}), make(chan struct{})
	var requests atomic.Int64
	to := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		if requests.Add(1) == 1 {
			close(stuck)
			<-loose
		}
		peer.ServeHTTP(w, r)
	})
	n := fakeNode(t, ignore)
	n.transport.send(to, heartbeat(1))
	<-stuck
	from := "other:1"
	if itself {
		from = to
		n.transport.anyPeer.recordMessage() // other peers were never silent
		r := signalOf(n.transport, to)
		r.mu.Lock()
		if r.lastHeard.IsZero() {
			t.Error("the silence of the peer is not counted from the request, so a prompt response would replace the connection")
		}
		r.lastHeard = r.lastHeard.Add(-silenceThreshold)
		r.mu.Unlock()
	}
	frame, _ := AppendFrame(nil, heartbeat(0))
	w, r := httptest.NewRecorder(), httptest.NewRequest("POST", Path, bytes.NewReader(frame))
	r.Header.Set(FromHeader, from)
	r.Header.Set(ReleaseHeader, release.Current.String())
	if n.ServeHTTP(w, r); w.Code != http.StatusNoContent {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	n.transport.send(to, heartbeat(2))
	select {
	case got := <-received:
		if got != 2 {
			t.Errorf("received %d", got)
		}
	case <-time.After(longTimeout):
		t.Error("what is queued waits for the first connection")
	}
	close(loose)
	if got := <-received; got != 1 {
		t.Errorf("received %d", got)
	}
}

// TestLinkOverdue tests a peer that returns while a response is outstanding.
func TestLinkOverdue(t *testing.T) {
	loose := make(chan struct{})
	l := testLink(t, startServer(t, func(w http.ResponseWriter, r *http.Request) {
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			t.Error(err)
		}
		<-loose
		w.WriteHeader(http.StatusNoContent)
	}))
	if err := l.send([]byte("body"), 2, longTimeout); err != nil {
		t.Fatal(err)
	}
	first := l.conn
	l.reachable.broadcast()
	if err := l.finishRequests(longTimeout); err != nil || l.conn != nil {
		t.Errorf("the connection is %v, error %v", l.conn, err)
	}
	wantCounts(t, l, trafficCount{}, trafficCount{})
	if err := l.send([]byte("body"), 3, longTimeout); err != nil || l.conn == first {
		t.Errorf("the connection is the same, error %v", err)
	}
	close(loose)
	if err := l.finishRequests(longTimeout); err != nil {
		t.Error(err)
	}
	l.close()
	l.readers.Wait()
	wantCounts(t, l, trafficCount{5, 2}, trafficCount{})
}

// TestLinkRedialsOnReturn checks that a hanging dial is restarted when the peer returns, instead of running for its
// full second.
func TestLinkRedialsOnReturn(t *testing.T) {
	var readers sync.WaitGroup
	dialling := make(chan struct{}, 10)
	dialer := &net.Dialer{ControlContext: func(ctx context.Context, _, _ string, _ syscall.RawConn) error {
		if dialling <- struct{}{}; len(dialling) == 1 {
			<-ctx.Done()
		}
		return ctx.Err()
	}}
	l := newPeerLink(t.Context(), dialer, &readers, testAddress, startServer(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) }))
	var peer sync.WaitGroup
	peer.Go(func() {
		for len(dialling) == 0 {
			time.Sleep(time.Millisecond)
		}
		l.reachable.broadcast()
	})
	if err := l.ensureConnected(); err != nil || len(dialling) != 2 {
		t.Errorf("dialled %d times: %v", len(dialling), err)
	}
	peer.Wait()
	l.close()
	readers.Wait()
}

// TestBackoffEndsOnReturn checks that the backoff after a failure ends when the peer returns.
func TestBackoffEndsOnReturn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr := newTransport(testAddress, slog.New(slog.DiscardHandler))
		r, begin := newReachableSignal(), time.Now()
		time.AfterFunc(maxBackoff/2, r.broadcast)
		tr.sleepBeforeRetry(maxBackoff, r.whenReachableAgain())
		if took := time.Since(begin); took != maxBackoff/2 {
			t.Errorf("the pause took %v", took)
		}
		tr.Close(0)
	})
}
