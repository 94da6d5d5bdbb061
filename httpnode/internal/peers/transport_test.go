package peers

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/test/faultnet"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// logLines captures log output for tests.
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

func TestTransportDelivers(t *testing.T) {
	const messages = 10_000
	received := make(chan uint64, messages)
	n := fakeNode(t, epochsOf(received))
	var mu sync.Mutex
	remotes := map[string]bool{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		remotes[r.RemoteAddr] = true
		mu.Unlock()
		n.ServeHTTP(w, r)
	}))
	defer server.Close()
	tr := newTransport("127.3.2.1:1", slog.New(slog.DiscardHandler))
	to := server.Listener.Addr().String()
	for i := range uint64(messages) {
		tr.send(to, heartbeat(i))
		if i%1000 == 0 { // let the bounded queue drain
			for last := uint64(0); last != i; {
				last = <-received
			}
		}
	}
	tr.Close(10 * time.Second)
	close(received)
	want := uint64(messages - 999)
	for epoch := range received {
		if epoch != want {
			t.Fatalf("received %d, want %d", epoch, want)
		}
		want++
	}
	if want != messages {
		t.Errorf("received up to %d, want %d", want, messages)
	}
	mu.Lock()
	defer mu.Unlock()
	if len(remotes) != 1 {
		t.Errorf("%d connections, want 1: %v", len(remotes), remotes)
	}
	for remote := range remotes {
		if host, _, err := net.SplitHostPort(remote); err != nil || host != "127.3.2.1" {
			t.Errorf("dialled from %s, want the node's own address", remote)
		}
	}
}

// Large replies arrive intact between small ones, although they share memory with their frames.
func TestLargeRepliesAreNotCopied(t *testing.T) {
	var values, received [][]byte
	for i, size := range []int{10, maxPooledFrame, maxPooledFrame, 10, 2 * maxCopiedBytes} {
		values = append(values, bytes.Repeat([]byte{byte(i)}, size))
	}
	tr := newTransport("a:1", slog.New(slog.DiscardHandler))
	remote := newTransport("b:1", slog.New(slog.DiscardHandler))
	defer remote.Close(time.Minute)
	receiver := NewReceiver(remote, func(messages []*wire.Message) error {
		for _, m := range messages {
			received = append(received, m.Body.(*wire.Reply).Value)
		}
		return nil
	})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := receiver.readMessages(&frameReader{reader: bufio.NewReader(r.Body)}, "", 0); err != nil {
			t.Error(err)
		}
		w.WriteHeader(http.StatusNoContent)
	}))
	for _, value := range values {
		tr.Queue(server.Listener.Addr().String(), &wire.Message{From: 1, To: 2, Body: &wire.Reply{Status: wire.StatusAnswered, Value: value}})
	}
	tr.Flush()
	tr.Close(time.Minute)
	server.Close()
	if !slices.EqualFunc(received, values, bytes.Equal) {
		t.Errorf("%d of %d replies have arrived, or one has changed", len(received), len(values))
	}

	parts := frameInParts(&wire.Message{From: 1, To: 2, Body: &wire.Reply{Status: wire.StatusAnswered, Value: values[1]}})
	if &parts[1][0] != &values[1][0] {
		t.Error("the sender has copied the value")
	}
	frame := slices.Concat(parts...)
	m, err := new(frameReader).decode(frame[frameHeader:])
	if err != nil || &m.Body.(*wire.Reply).Value[0] != &frame[len(parts[0])] {
		t.Errorf("the receiver has copied the value, or failed: %v", err)
	}
}

// TestTransportOtherVersion sends to a peer with another protocol version.
func TestTransportOtherVersion(t *testing.T) {
	const want = `{"error":"The peer speaks version 2; run the same release everywhere"}`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			t.Error(err)
		}
		http.Error(w, want, http.StatusBadRequest)
	}))
	defer server.Close()
	lines := new(logLines)
	tr := newTransport("a:1", lines.logger())
	for range 3 {
		tr.send(server.Listener.Addr().String(), heartbeat(1))
		tr.senders.Wait()
	}
	tr.Close(time.Second)
	if got := lines.count("run the same release"); got != 1 {
		t.Errorf("the sender logged %d times, want once: %s", got, lines.text.String())
	}
	if got := lines.count("lost"); got != 0 {
		t.Errorf("losses logged %d times although nothing was ever delivered: %s", got, lines.text.String())
	}
}

// TestTransportLosses tests a peer that accepts one request and then rejects all others.
func TestTransportLosses(t *testing.T) {
	var status atomic.Int64
	status.Store(http.StatusNoContent)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(int(status.Load())) }))
	defer server.Close()
	lines := new(logLines)
	tr := newTransport("a:1", lines.logger())
	for range 4 {
		tr.send(server.Listener.Addr().String(), heartbeat(1))
		tr.senders.Wait()
		status.Store(http.StatusServiceUnavailable)
	}
	if got := tr.Stats()[0]; got.Sent != 1 || got.Bodies != 1 || got.Dropped != 3 {
		t.Errorf("figures %+v", got)
	}
	tr.Close(time.Second)
	if got := lines.count("messages=1"); got != 1 {
		t.Errorf("losses logged %d times within a minute, want once: %s", got, lines.text.String())
	}
}

// TestTransportTogether checks that messages queued before a flush share one body.
func TestTransportTogether(t *testing.T) {
	received := make(chan uint64, 10)
	n := fakeNode(t, epochsOf(received))
	server := httptest.NewServer(n)
	defer server.Close()
	tr := newTransport("a:1", slog.New(slog.DiscardHandler))
	for i := range uint64(10) {
		tr.Queue(server.Listener.Addr().String(), heartbeat(i))
	}
	if tr.peers[server.Listener.Addr().String()].bodies != 0 {
		t.Error("delivered before the flush")
	}
	tr.Flush()
	tr.senders.Wait()
	if got := tr.Stats()[0]; got.Sent != 10 || got.Bodies != 1 {
		t.Errorf("%d messages in %d bodies, want 10 in 1", got.Sent, got.Bodies)
	}
	tr.Close(time.Second)
}

// TestLinkStale closes the connection of an idle link and checks that the next body arrives over a new one.
func TestLinkStale(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) }))
	defer server.Close()
	tr := newTransport("a:1", slog.New(slog.DiscardHandler))
	defer tr.Close(time.Second)
	to := server.Listener.Addr().String()
	for range 2 {
		tr.send(to, heartbeat(1))
		tr.senders.Wait()
		server.CloseClientConnections()
		poll.Until(t, "the link to see the close", func() bool { return len(tr.peers[to].link.responses) > 0 })
	}
	p := tr.peers[to]
	if got := p.stats(); got.Sent != 2 || got.Dropped != 0 {
		t.Errorf("%d delivered, %d lost; want 2, 0", got.Sent, got.Dropped)
	}
	p.closeConnIfIdle()
	if p.link.conn != nil {
		t.Error("a connection that rests too long stays open")
	}
}

func TestTransportNoNode(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	lines := new(logLines)
	tr := newTransport("a:1", lines.logger())
	tr.send(server.Listener.Addr().String(), heartbeat(1))
	tr.senders.Wait()
	tr.Close(time.Second)
	if lines.count("HTTP status 404") != 1 {
		t.Errorf("log: %s", lines.text.String())
	}
}

// TestTransportHanging sends to a peer that accepts connections and never responds.
func TestTransportHanging(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := faultnet.InMemory(t)
		tr, self := transportOn(t, network)
		to := network.NewAddress()
		network.SetLink(self, to, faultnet.Link{StallsWrites: true})
		begin := time.Now()
		for i := range uint64(4 * maxQueued) {
			tr.send(to, &wire.Message{Epoch: i, From: 1, To: 2, Body: &wire.Reply{Value: make([]byte, 1<<10)}})
		}
		if took := time.Since(begin); took > 0 {
			t.Errorf("sending blocked for %v", took)
		}
		p := tr.peers[to]
		p.mu.Lock()
		queued, dropped := len(p.queue), p.dropped
		newest := p.queue[queued-1].message.Epoch
		p.mu.Unlock()
		if queued > maxQueued || dropped < maxQueued || newest != 4*maxQueued-1 {
			t.Errorf("%d queued, %d dropped, newest %d", queued, dropped, newest)
		}
		begin = time.Now()
		tr.Close(50 * time.Millisecond)
		if took := time.Since(begin); took > time.Second {
			t.Errorf("closing took %v", took)
		}
	})
}

// Replies count from when they are queued until they are dropped, whether by a full queue or by a failed write.
func TestCopiedBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := faultnet.InMemory(t)
		tr, self := transportOn(t, network)
		to := network.NewAddress()
		network.SetLink(self, to, faultnet.Link{StallsWrites: true})
		value := make([]byte, 1<<20)
		for range 100 {
			tr.Queue(to, &wire.Message{From: 1, To: 2, Body: &wire.Reply{Status: wire.StatusAnswered, Value: value}})
		}
		if got, want := tr.CopiedBytes(), maxQueuedBytes-len(value); got != want {
			t.Errorf("a full queue has %d copied bytes, want %d", got, want)
		}
		tr.Flush()
		time.Sleep(2 * deliverTimeout)
		if got := tr.CopiedBytes(); got != 0 {
			t.Errorf("%d copied bytes remain after the failure", got)
		}
		tr.Close(0)
	})
}

func TestPeerQueueDropsOnlyOldBatches(t *testing.T) {
	p := &peer{maxBatchBytes: 4 << 20}
	forward := &wire.Message{Body: &wire.Forward{Value: make([]byte, 8<<20)}}
	p.enqueue(forward)
	writes := []store.Version{{Value: make([]byte, 1<<20)}}
	for i := range 20 {
		batch := &wire.Message{Body: &wire.Batch{Writes: writes}}
		p.enqueue(batch)
		kept := len(p.queue) - 1
		if p.queue[0].message != forward || p.queue[kept].message != batch || kept > 4 || int(p.dropped) != i+1-kept {
			t.Fatalf("after %d batches, %d are queued and %d dropped", i+1, kept, p.dropped)
		}
	}
	if !p.takeQueue() || p.batchBytes != 0 {
		t.Errorf("the empty queue counts %d bytes", p.batchBytes)
	}
}

func TestPeerQueueBytes(t *testing.T) {
	p := &peer{}
	big := &wire.Message{From: 1, To: 2, Body: &wire.Batch{Writes: []store.Version{{Value: make([]byte, maxQueuedBytes/4)}}}}
	for i := range 10 {
		if call := p.enqueue(big); call != (i == 0) || call && !p.wakeSenderOrMarkRunning() {
			t.Errorf("push %d wants a sender: %v", i, call)
		}
	}
	if len(p.queue) != 3 || p.bytes > maxQueuedBytes || p.takeDroppedCount() != 7 {
		t.Errorf("%d queued, %d bytes, dropped %d", len(p.queue), p.bytes, p.dropped)
	}
	huge := &wire.Message{From: 1, To: 2, Body: &wire.Forward{Value: make([]byte, 2*maxQueuedBytes)}}
	p.enqueue(huge)
	if !p.takeQueue() || len(p.batch) != 1 || p.batch[0].message != huge {
		t.Error("a message above the bound is not kept alone")
	}
	if p.takeQueue() || !p.stopSenderIfQueueEmpty() || !p.releaseIfIdle() || p.bytes != 0 {
		t.Error("an empty queue keeps its sender")
	}
}

// countingServer starts a node that sends the epochs of its messages to received and counts its open connections.
func countingServer(t *testing.T, received chan<- uint64, open *atomic.Int64) (address string) {
	n := fakeNode(t, epochsOf(received))
	server := httptest.NewUnstartedServer(n)
	server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		switch state {
		case http.StateNew:
			open.Add(1)
		case http.StateClosed:
			open.Add(-1)
		default:
		}
	}
	server.Start()
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// TestTransportFollows changes the membership. A removed member still gets its last message and is then forgotten; a
// remaining member is kept.
func TestTransportFollows(t *testing.T) {
	var open atomic.Int64
	received := make(chan uint64, 10)
	stays, goes := countingServer(t, received, &open), countingServer(t, received, &open)
	tr := newTransport("a:1", slog.New(slog.DiscardHandler))
	defer tr.Close(time.Second)
	both := func() {
		tr.send(stays, heartbeat(1))
		tr.send(goes, heartbeat(2))
		tr.senders.Wait()
	}
	peer := func(address string) *peer {
		tr.mu.Lock()
		defer tr.mu.Unlock()
		return tr.peers[address]
	}
	rest := func() { // simulate the idle timeout
		for _, address := range []string{stays, goes} {
			if p := peer(address); p != nil {
				p.onIdleTimeout()
			}
		}
	}
	both() // before bootstrap, the members are unknown
	first := peer(goes)
	rest()
	if len(received) != 2 || peer(goes) != first {
		t.Fatalf("%d received, the peer is %v", len(received), peer(goes))
	}
	tr.SetMembers([]string{stays, goes})
	both()
	tr.SetMembers([]string{stays})
	tr.send(goes, heartbeat(3))
	tr.senders.Wait()
	rest()
	if len(received) != 5 || peer(goes) != nil || peer(stays) == nil || len(tr.Stats()) != 1 {
		t.Errorf("%d received; peers %v", len(received), tr.Stats())
	}
	// onIdleTimeout closes idle connections to members too.
	poll.Until(t, "all connections to close", func() bool { return open.Load() == 0 })
	tr.send(goes, heartbeat(4)) // a response to a non-member
	tr.senders.Wait()
	if p := peer(goes); p == nil || !p.nonMember {
		t.Errorf("the peer is %+v", p)
	}
	tr.SetMembers([]string{stays, goes})
	rest()
	if p := peer(goes); p == nil || p.nonMember {
		t.Errorf("a member is forgotten: %+v", p)
	}
}

func TestTransportPeersBounded(t *testing.T) {
	tr := newTransport(testAddress, slog.New(slog.DiscardHandler))
	tr.cancel() // every delivery fails at once
	for i := range 3 * maxPeers {
		tr.send(fmt.Sprintf("127.0.0.1:%d", i+1), heartbeat(1))
	}
	if len(tr.peers) > maxPeers {
		t.Errorf("%d peers are remembered", len(tr.peers))
	}
	tr.Close(0)
	tr.send("127.0.0.1:1", heartbeat(1)) // no effect after Close
}

func TestFrames(t *testing.T) {
	var body []byte
	for i := range uint64(3) {
		body, _ = AppendFrame(body, heartbeat(i))
	}
	all := func(int64) bool { return true }
	in := &frameReader{reader: bufio.NewReader(bytes.NewReader(body))}
	for i := range uint64(3) {
		frame, err := in.readFrame(all)
		if err != nil {
			t.Fatal(err)
		}
		if message, err := wire.Decode(frame); err != nil || message.Epoch != i {
			t.Errorf("frame %d: %+v, %v", i, message, err)
		}
	}
	if _, err := in.readFrame(all); !errors.Is(err, io.EOF) {
		t.Errorf("at the end: %v", err)
	}
	for _, bad := range []string{"\x00", "\x00\x00\x00\x01", "\x04\x00\x00\x01", "\xff\xff\xff\xff", "\x00\x00\x00\x02a"} {
		in := &frameReader{reader: bufio.NewReader(strings.NewReader(bad)), large: new(bytes.Buffer)}
		if _, err := in.readFrame(all); !errors.Is(err, errFrame) {
			t.Errorf("%q: %v", bad, err)
		}
		if in.large.Cap() > 1<<10 {
			t.Errorf("%q made the reader allocate %d bytes", bad, in.large.Cap())
		}
	}
}
