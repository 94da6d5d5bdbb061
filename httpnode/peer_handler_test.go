package httpnode

import (
	"bytes"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/peers"
	"github.com/sequitur-kv/sequitur/internal/base/logbuf"
	"github.com/sequitur-kv/sequitur/internal/test/faultnet"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// logLines is a logger whose text a test can read.
type logLines struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logLines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *logLines) count(part string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.text.String(), part)
}

func (l *logLines) logger() *slog.Logger { return slog.New(slog.NewTextHandler(l, nil)) }

// longTimeout is longer than any expected event takes.
const longTimeout = 20 * time.Second

// startServer starts a server for handler and returns its address.
func startServer(t *testing.T, handler http.HandlerFunc) (address string) {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// sendTo sends one message through a transport.
func sendTo(tr *peers.Transport, to string, message *wire.Message) {
	tr.Queue(to, message)
	tr.Flush()
}

// TestPeerOtherVersion sends messages with another wire version.
func TestPeerOtherVersion(t *testing.T) {
	lines := new(logLines)
	n := fakeNode(t, &fakeMachine{}, Config{Logger: lines.logger()})
	frame := []byte{0, 0, 0, 2, wire.Version + 1, 1}
	const want = `{"error":"The peer speaks version 2 of the peer protocol, this node version 1; run the same release everywhere","message":"Error in POST"}`
	for range 3 {
		wantJSON(t, do(n.Handler(), "POST", peers.Path, string(frame), peers.FromHeader, "b:1"), 400, want)
	}
	wantJSON(t, do(n.Handler(), "POST", peers.Path, string(frame), peers.FromHeader, "c:1"), 400, want)
	logbuf.Drain(n.logger)
	if got := lines.count("run the same release"); got != 2 {
		t.Errorf("logged %d times, want once for each peer: %s", got, lines.text.String())
	}
}

// TestPeerOfLastRelease checks that a node of release 0.7.0 is a peer only in a cluster with that minimum release.
func TestPeerOfLastRelease(t *testing.T) {
	frame, _ := peers.AppendFrame(nil, heartbeat(1))
	for minimum, isAccepted := range map[release.Number]bool{0: false, release.V060: false, release.V070: true, release.V080: false} {
		m := &fakeMachine{configuration: bootstrapConfig(1, testAddress, "b:1")}
		m.configuration.MinRelease = minimum
		h := fakeNode(t, m, Config{}).Handler()
		send := func(runs release.Number) *httptest.ResponseRecorder {
			return do(h, "POST", peers.Path, string(frame), peers.FromHeader, "b:1", peers.ReleaseHeader, runs.String())
		}
		wantStatusAndText(t, send(release.Current), http.StatusNoContent, "")
		if isAccepted {
			wantStatusAndText(t, send(release.V070), http.StatusNoContent, "")
		} else {
			wantStatusAndText(t, send(release.V070), http.StatusBadRequest, "needs 0.8.0 or later")
		}
	}
}

// epochsOf returns a machine that reports the epoch of each message that it receives.
func epochsOf(received chan<- uint64) *fakeMachine {
	return &fakeMachine{onStep: func(input core.Input, _ *core.Output) {
		if input.Kind == core.InputMessage {
			received <- input.Message.Epoch
		}
	}}
}

// TestCloseDelivers closes a node while one message is in flight and another is queued.
func TestCloseDelivers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		entered, leave := make(chan struct{}, 2), make(chan struct{})
		handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, err := io.Copy(io.Discard, r.Body) // the first request ends when the queue is idle
			if entered <- struct{}{}; err != nil {
				t.Error(err)
			}
			<-leave
			w.WriteHeader(http.StatusNoContent)
		})
		network := faultnet.InMemory(t)
		listener, err := network.Listen(network.NewAddress())
		if err != nil {
			t.Fatal(err)
		}
		server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler}}
		server.Start()
		defer server.Close()
		n, err := New(Config{Machine: core.Config{Address: testAddress}, Dialer: network})
		if err != nil {
			t.Fatal(err)
		}
		sendTo(n.transport, server.Listener.Addr().String(), heartbeat(1))
		<-entered
		sendTo(n.transport, server.Listener.Addr().String(), heartbeat(2))
		closed := make(chan error, 1)
		go func() { closed <- n.Close() }()
		poll.Until(t, "the machine to stop", func() bool { return n.engine.err() != nil })
		time.Sleep(flushTime / 10) // the transport is closed next
		close(leave)
		if err := <-closed; err != nil {
			t.Error(err)
		}
		select {
		case <-entered:
		default:
			t.Error("what had been sent was not delivered")
		}
	})
}

func TestPeerGarbage(t *testing.T) {
	n := fakeNode(t, &fakeMachine{}, Config{})
	for _, body := range []string{"x", "\x00\x00\x00\x02\x01\xff", "\x00\x00\x00\x00"} {
		w := do(n.Handler(), "POST", peers.Path, body)
		if w.Code != http.StatusBadRequest || w.Header().Get("Content-Type") != "application/json" {
			t.Errorf("%q: %d %s", body, w.Code, w.Body)
		}
	}
}

// TestRefusedWhileDraining checks that a draining node rejects clients and still serves peers.
func TestRefusedWhileDraining(t *testing.T) {
	received := make(chan uint64, 1)
	n := fakeNode(t, epochsOf(received), Config{})
	n.leaving.Store(true)
	w := do(n.Handler(), "GET", "/", "")
	if w.Code == http.StatusServiceUnavailable || w.Header().Get("Connection") != "close" {
		t.Errorf("before it drains: %d, connection %q", w.Code, w.Header().Get("Connection"))
	}
	n.draining.Store(true)
	w = do(n.Handler(), "GET", "/key-value-store/x", "")
	wantJSON(t, w, 503, `{"error":"The node is shutting down","message":"Error in GET"}`)
	if w.Header().Get("Connection") != "close" {
		t.Error("the connection is kept")
	}
	body, _ := peers.AppendFrame(nil, heartbeat(7))
	if w := do(n.Handler(), "POST", peers.Path, string(body)); w.Code != http.StatusNoContent || <-received != 7 {
		t.Errorf("peers are refused: %d %s", w.Code, w.Body)
	}
}

// TestPeerStream streams messages to a node in one endless request, until the node stops.
func TestPeerStream(t *testing.T) {
	received := make(chan uint64, 10)
	n := fakeNode(t, epochsOf(received), Config{})
	to := startServer(t, n.Handler().ServeHTTP)
	body, more := io.Pipe()
	said := make(chan *http.Response, 1)
	var client sync.WaitGroup
	client.Go(func() {
		w, err := http.Post("http://"+to+peers.Path, "", body)
		if err != nil {
			t.Error(err)
		}
		said <- w
	})
	write := func(text []byte) {
		if _, err := more.Write(text); err != nil {
			t.Error(err)
		}
	}
	for i := range uint64(3) {
		frame, _ := peers.AppendFrame(nil, heartbeat(i))
		write(frame[:7])
		write(frame[7:])
		if got := <-received; got != i {
			t.Errorf("received %d, want %d", got, i)
		}
	}
	large, _ := peers.AppendFrame(nil, &wire.Message{Epoch: 3, From: 1, To: 2, Body: &wire.Reply{Counter: 1, Status: wire.StatusFound, Value: make([]byte, 40<<10)}})
	small, _ := peers.AppendFrame(nil, heartbeat(4))
	write(append(large, small...))
	if first, second := <-received, <-received; first != 3 || second != 4 {
		t.Errorf("received %d and %d", first, second)
	}
	n.engine.close()
	write(small)
	w := <-said
	if err := more.Close(); err != nil {
		t.Error(err)
	}
	client.Wait()
	if w == nil {
		return
	}
	defer w.Body.Close()
	if text, err := io.ReadAll(w.Body); w.StatusCode != http.StatusServiceUnavailable || !w.Close || err != nil {
		t.Errorf("%s %s, %v", w.Status, text, err)
	}
	if len(received) > 0 {
		t.Error("a node that has stopped takes messages")
	}
}
