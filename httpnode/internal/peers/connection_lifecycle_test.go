package peers

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/auth"
	"github.com/sequitur-kv/sequitur/internal/test/faultnet"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// longTimeout is a timeout that never expires in a passing test.
const longTimeout = 20 * time.Second

// testLink returns a link to address that is closed when the test ends.
func testLink(t *testing.T, address string) *peerLink {
	ctx, cancel := context.WithCancel(context.Background())
	var readers sync.WaitGroup
	l := newPeerLink(ctx, new(net.Dialer), &readers, testAddress, address)
	t.Cleanup(func() {
		l.close()
		cancel()
		readers.Wait()
	})
	return l
}

// startServer starts an HTTP server and returns its address.
func startServer(t *testing.T, handler http.HandlerFunc) (address string) {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// startServerOn is like startServer, for a test in a bubble of testing/synctest.
func startServerOn(t *testing.T, network *faultnet.Network, handler http.HandlerFunc) (address string) {
	server := &httptest.Server{Listener: newPort(t, network), Config: &http.Server{Handler: handler}}
	server.Start()
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

func wantCounts(t *testing.T, l *peerLink, arrived, lost trafficCount) {
	t.Helper()
	if a, b := l.takeDeliveryCounts(); a != arrived || b != lost {
		t.Errorf("%+v arrived, %+v lost; want %+v, %+v", a, b, arrived, lost)
	}
}

// TestLinkStreams checks that bodies arrive before their request ends, and that the next request starts before the
// previous one has a response.
func TestLinkStreams(t *testing.T) {
	arrived, requests := make(chan string, 100), make(chan string, 100)
	answer := make(chan struct{})
	l := testLink(t, startServer(t, func(w http.ResponseWriter, r *http.Request) {
		requests <- r.Header.Get(FromHeader)
		for buf := make([]byte, 100); ; {
			n, err := r.Body.Read(buf)
			if n > 0 {
				arrived <- string(buf[:n])
			}
			if err != nil {
				break
			}
		}
		<-answer
		w.WriteHeader(http.StatusNoContent)
	}))
	pass := func(body string) {
		t.Helper()
		if err := l.send([]byte(body), 2, longTimeout); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 3 {
		l.begun = time.Now() // keep the request young on a slow machine
		pass(fmt.Sprintf("body %d", i))
		if got := <-arrived; got != fmt.Sprintf("body %d", i) {
			t.Errorf("got %q", got)
		}
	}
	if len(requests) != 1 || <-requests != testAddress {
		t.Errorf("%d more requests", len(requests))
	}
	wantCounts(t, l, trafficCount{}, trafficCount{})
	l.begun = l.begun.Add(-maxRequestAge) // make the request expire
	pass("next")
	close(answer)
	if got := <-arrived; got != "next" || len(requests) != 1 {
		t.Errorf("%q in %d more requests", got, len(requests))
	}
	l.size = maxRequestBytes
	pass("third")
	if err := l.finishRequests(longTimeout); err != nil {
		t.Error(err)
	}
	wantCounts(t, l, trafficCount{10, 5}, trafficCount{})
	if len(requests) != 2 {
		t.Errorf("%d requests", len(requests))
	}
}

// TestLinkSilent tests a peer that reads everything and never responds.
func TestLinkSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leave := make(chan struct{})
		network := faultnet.InMemory(t)
		l := testLink(t, startServerOn(t, network, func(_ http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body) // the error is irrelevant
			<-leave
		}))
		l.dialer = network
		defer close(leave)
		const timeout = 200 * time.Millisecond
		for range maxPendingRequests {
			if err := l.send([]byte("body"), 1, timeout); err != nil {
				t.Fatal(err)
			}
			l.begun = l.begun.Add(-maxRequestAge)
		}
		if err := l.send([]byte("body"), 1, timeout); !errors.Is(err, errNoResponse) || l.conn != nil {
			t.Errorf("%v", err)
		}
		wantCounts(t, l, trafficCount{}, trafficCount{maxPendingRequests, maxPendingRequests}) // the transport counts bodies that the link never sent
		if err := l.send([]byte("body"), 1, timeout); err != nil {
			t.Error(err)
		}
		if err := l.finishRequests(timeout); !errors.Is(err, errNoResponse) || l.conn != nil {
			t.Errorf("%v", err)
		}
		wantCounts(t, l, trafficCount{}, trafficCount{1, 1})
	})
}

// TestLinkDiscardsUnsent tests a peer that starts reading only after the link has given up. Data in flight must be
// discarded, or a write in it would be applied late.
func TestLinkDiscardsUnsent(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	l := testLink(t, listener.Addr().String())
	if err := l.send(make([]byte, 32<<20), 1, 200*time.Millisecond); err == nil {
		t.Fatal("more was sent than a connection holds")
	}
	conn, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if n, err := io.Copy(io.Discard, conn); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("%d bytes came, and then %v", n, err)
	}
}

// TestLinkRefused tests a peer that rejects a request before it has ended.
func TestLinkRefused(t *testing.T) {
	refusing := make(chan string, 10)
	l := testLink(t, startServer(t, func(w http.ResponseWriter, r *http.Request) {
		if _, err := io.ReadFull(r.Body, make([]byte, 4)); err != nil {
			t.Error(err)
		}
		w.Header().Set("Connection", "close")
		fail(w, http.StatusBadRequest, <-refusing)
	}))
	refused := new(rejectionError)
	refusing <- "it is wrong"
	err := l.send([]byte("body"), 1, longTimeout)
	poll.Until(t, "the rejection", func() bool {
		if err == nil {
			err = l.send(make([]byte, 64<<10), 1, longTimeout)
		}
		return err != nil
	})
	if !errors.As(err, &refused) || refused.reason != "it is wrong" || refused.temporary {
		t.Errorf("%v", err)
	}
	if arrived, lost := l.takeDeliveryCounts(); arrived.bodies != 0 || lost.bodies == 0 || lost.bodies != lost.messages {
		t.Errorf("%+v arrived, %+v lost", arrived, lost)
	}
	refusing <- "it is wrong again"
	if err := l.send([]byte("body"), 1, longTimeout); err != nil {
		t.Fatal(err)
	}
	if err := l.finishRequests(longTimeout); !errors.As(err, &refused) || refused.reason != "it is wrong again" {
		t.Errorf("%v", err)
	}
}

// TestLinkUnsolicited tests a peer that sends unsolicited responses.
func TestLinkUnsolicited(t *testing.T) {
	for answers := 1; answers < 6; answers++ {
		l := testLink(t, rawServer(t, func(conn net.Conn, requests *bufio.Reader) {
			if _, err := requests.ReadString('\n'); err != nil {
				t.Error(err)
			}
			_, _ = io.WriteString(conn, strings.Repeat("HTTP/1.1 204 No Content\r\n\r\n", answers)) // the link may have closed the connection
			_, _ = io.Copy(io.Discard, conn)
		}))
		if err := l.send([]byte("body"), 1, longTimeout); err != nil {
			t.Fatal(err)
		}
		if err := l.awaitResponses(0, longTimeout, false); err == nil || errors.Is(err, errNoResponse) {
			t.Errorf("%d answers to a request that has no end: %v", answers, err)
		}
		l.close()
		wantCounts(t, l, trafficCount{}, trafficCount{1, 1})
	}
}

// rawServer serves a single connection with serve.
func rawServer(t *testing.T, serve func(conn net.Conn, requests *bufio.Reader)) (address string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var server sync.WaitGroup
	server.Go(func() {
		conn, err := listener.Accept()
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.Close()
		serve(conn, bufio.NewReader(conn))
	})
	t.Cleanup(func() {
		server.Wait()
		listener.Close()
	})
	return listener.Addr().String()
}

// TestLinkBoundsResponses checks that an idle link stops reading from a peer that keeps sending after its response.
func TestLinkBoundsResponses(t *testing.T) {
	const answer = "HTTP/1.1 204 No Content\r\n"
	for _, more := range []string{
		strings.Repeat(answer+"\r\n", 2*maxPendingRequests) + answer + "Connection: close\r\n\r\n",
		strings.Repeat(answer+"\r\n", maxPendingRequests) + answer + "Connection: close\r\n\r\n",
		answer + "X-Header: " + strings.Repeat("x", 64<<20),
		"HTTP/1.1 400 Bad Request\r\n\r\n" + strings.Repeat("x", 64<<20),
	} {
		ended := make(chan struct{})
		l := testLink(t, rawServer(t, func(conn net.Conn, requests *bufio.Reader) {
			defer close(ended)
			r, err := http.ReadRequest(requests)
			if err != nil {
				t.Error(err)
				return
			}
			if _, err := io.Copy(io.Discard, r.Body); err != nil {
				t.Error(err)
			}
			if _, err := io.WriteString(conn, answer+"\r\n"+more); err == nil && len(more) > 32<<20 {
				t.Error("all of it is read")
			}
		}))
		if err := l.send([]byte("body"), 1, longTimeout); err != nil {
			t.Fatal(err)
		}
		if err := l.finishRequests(longTimeout); err != nil {
			t.Error(err)
		}
		<-ended
		l.readers.Wait() // Transport.Close waits for this too
		wantCounts(t, l, trafficCount{1, 1}, trafficCount{})
	}
}

// TestLinkRejectionBeforeWriteError checks that a failed write returns the rejection that the peer sent before it.
func TestLinkRejectionBeforeWriteError(t *testing.T) {
	l := testLink(t, "127.0.0.1:1")
	conn, other := net.Pipe()
	other.Close()
	answers := make(chan error, maxPendingRequests+1)
	l.conn, l.responses, l.stopAfterFunc = conn, answers, func() bool { return true }
	l.pending, l.open, l.begun = []trafficCount{{3, 1}, {4, 2}}, true, time.Now()
	answers <- nil
	answers <- &rejectionError{reason: "it is wrong"}
	if refused := (*rejectionError)(nil); !errors.As(l.write(time.Second, []byte("body")), &refused) || refused.reason != "it is wrong" {
		t.Errorf("%v", refused)
	}
	l.close()
	wantCounts(t, l, trafficCount{3, 1}, trafficCount{4, 2})
}

// TestTransportBacksOff checks that the sender backs off, instead of dialing for every message, when the peer closes
// every connection with or without a rejection.
func TestTransportBacksOff(t *testing.T) {
	const dials = 4
	for _, words := range []string{"", "hello\r\n", "HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\n\r\n"} {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		dialled := make(chan struct{}, 1000)
		var server sync.WaitGroup
		server.Go(func() {
			for {
				conn, err := listener.Accept()
				if err != nil {
					return
				}
				dialled <- struct{}{}
				_, _ = io.WriteString(conn, words) // it need not be read
				conn.Close()
			}
		})
		tr := newTransport(testAddress, slog.New(slog.DiscardHandler))
		messages, begin := uint64(0), time.Now()
		more := time.NewTicker(time.Millisecond)
		for n := 0; n < dials; {
			select {
			case <-dialled:
				n++
			case <-more.C:
				tr.send(listener.Addr().String(), heartbeat(1))
				messages++
			}
		}
		more.Stop()
		took := time.Since(begin)
		tr.Close(time.Second)
		listener.Close()
		server.Wait()
		if got := tr.Stats()[0]; took < (dials-1)*minBackoff || got.Sent != 0 || got.Dropped != messages {
			t.Errorf("%q: dialled %d times in %v, %d messages, figures %+v", words, dials, took, messages, got)
		}
	}
}

// TestTransportKeepsUntried checks that messages still queued when the peer rejects a request are sent on the next
// connection.
func TestTransportKeepsUntried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		received, refuse := make(chan uint64, 10), make(chan struct{})
		n := fakeNode(t, epochsOf(received))
		var requests atomic.Int64
		network := faultnet.InMemory(t)
		to := startServerOn(t, network, func(w http.ResponseWriter, r *http.Request) {
			if requests.Add(1) == 1 {
				<-refuse
				w.Header().Set("Connection", "close")
				fail(w, http.StatusServiceUnavailable, "it starts")
				return
			}
			n.ServeHTTP(w, r)
		})
		tr, _ := transportOn(t, network)
		tr.send(to, heartbeat(1))
		synctest.Wait()            // the sender is idle, and its request is open
		tr.Queue(to, heartbeat(2)) // no Flush: the rejection wakes the sender
		close(refuse)
		if got := <-received; got != 2 {
			t.Errorf("received %d", got)
		}
		tr.Close(longTimeout)
		if got := tr.Stats()[0]; got.Sent != 1 || got.Dropped != 1 {
			t.Errorf("figures %+v", got)
		}
	})
}

// TestPeerStops cancels the contexts of all requests, as a node does on shutdown, and checks that an open request
// does not delay it.
func TestPeerStops(t *testing.T) {
	received := make(chan uint64, 1)
	n := fakeNode(t, epochsOf(received))
	ctx, cancel := context.WithCancel(context.Background())
	server := httptest.NewUnstartedServer(n)
	server.Config.BaseContext = func(net.Listener) context.Context { return ctx }
	server.Start()
	defer server.Close()
	l := testLink(t, server.Listener.Addr().String())
	frame, _ := AppendFrame(nil, heartbeat(1))
	if err := l.send(frame, 1, longTimeout); err != nil {
		t.Fatal(err)
	}
	<-received
	cancel()
	if err := l.awaitResponses(0, longTimeout, false); err == nil || errors.Is(err, errNoResponse) {
		t.Errorf("%v", err)
	}
}

// TestLinkConnectionClose checks that the next body uses a new connection after a response with "Connection: close".
func TestLinkConnectionClose(t *testing.T) {
	l := testLink(t, startServer(t, func(w http.ResponseWriter, r *http.Request) {
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			t.Error(err)
		}
		w.Header().Set("Connection", "close")
		w.WriteHeader(http.StatusNoContent)
	}))
	for range 3 {
		if err := l.send([]byte("body"), 1, longTimeout); err != nil {
			t.Fatal(err)
		}
		if err := l.finishRequests(longTimeout); err != nil {
			t.Fatal(err)
		}
		poll.Until(t, "the link to see the close", func() bool { return len(l.responses) > 0 })
	}
	wantCounts(t, l, trafficCount{3, 3}, trafficCount{})
}

// TestTransportLingers checks that a steady stream of messages shares one request, that each is delivered
// immediately, and that the request ends soon after the last one.
func TestTransportLingers(t *testing.T) {
	received, ended := make(chan uint64, 10), make(chan struct{}, 10)
	n := fakeNode(t, epochsOf(received))
	to := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		n.ServeHTTP(w, r)
		ended <- struct{}{}
	})
	tr := newTransport(testAddress, slog.New(slog.DiscardHandler))
	defer tr.Close(time.Second)
	last, late := time.Now(), 0
	for i := range uint64(5) {
		tr.send(to, heartbeat(i))
		if got := <-received; got != i {
			t.Errorf("received %d, want %d", got, i)
		}
		if time.Since(last) > idleWaitTime/2 { // a slow machine
			late++
		}
		last = time.Now()
	}
	tr.senders.Wait()
	if got := tr.Stats()[0]; got.Sent != 5 || got.Bodies != 5 || got.Dropped != 0 || len(ended) == 0 || len(ended) > 1+late {
		t.Errorf("figures %+v, %d requests, %d of them because messages came late", got, len(ended), late)
	}
}

// TestTransportTooLarge checks that a message too large for a frame does not affect other messages.
func TestTransportTooLarge(t *testing.T) {
	received := make(chan uint64, 10)
	n := fakeNode(t, epochsOf(received))
	to := startServer(t, n.ServeHTTP)
	tr := newTransport(testAddress, slog.New(slog.DiscardHandler))
	large := &wire.Message{From: 1, To: 2, Body: &wire.Reply{Value: make([]byte, maxFrame)}}
	for i := range uint64(3) {
		// On a slow machine, an open request would time out during the encoding.
		tr.senders.Wait()
		for tr.send(to, large); tr.Stats()[0].Queued > 0; { // wait until the sender has taken it on its own
			time.Sleep(time.Millisecond)
		}
		for epoch := range uint64(2) {
			tr.send(to, heartbeat(2*i+epoch))
			if got := <-received; got != 2*i+epoch {
				t.Errorf("received %d, want %d", got, 2*i+epoch)
			}
		}
	}
	tr.Close(longTimeout)
	if got := tr.Stats()[0]; got.Sent != 6 || got.Dropped != 3 {
		t.Errorf("figures %+v", got)
	}
}

// TestPeerPaused tests a sender that stalls in the middle of a request, or of a message. The receiver must close the
// connection without sending a rejection.
func TestPeerPaused(t *testing.T) {
	n := fakeNode(t, ignore)
	n.receiver.timeout = 20 * time.Millisecond
	frame, _ := AppendFrame(nil, heartbeat(1))
	for _, part := range [][]byte{frame, frame[:7]} {
		l := testLink(t, startServer(t, n.ServeHTTP))
		if err := l.send(part, 1, longTimeout); err != nil {
			t.Fatal(err)
		}
		if err := l.awaitResponses(0, longTimeout, false); err == nil || errors.Is(err, errNoResponse) || errors.As(err, new(*rejectionError)) {
			t.Errorf("%d of %d bytes: %v", len(part), len(frame), err)
		}
	}
}

// TestLinkRenewFails checks that nothing is lost when a connection is due for renewal and dialing fails.
func TestLinkRenewFails(t *testing.T) {
	l := testLink(t, startServer(t, func(w http.ResponseWriter, r *http.Request) {
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			t.Error(err)
		}
		w.WriteHeader(http.StatusNoContent)
	}))
	pass := func() {
		t.Helper()
		if err := errors.Join(l.send([]byte("body"), 1, longTimeout), l.finishRequests(longTimeout)); err != nil {
			t.Fatal(err)
		}
	}
	pass()
	d, err := auth.New(auth.Config{Secret: auth.NewSecret()}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	l.guard, l.dialled = d, l.dialled.Add(-auth.ConnLifetime)
	tried := 0
	l.dialer = &net.Dialer{Control: func(string, string, syscall.RawConn) error {
		tried++
		return syscall.EMFILE
	}}
	pass()
	wantCounts(t, l, trafficCount{2, 2}, trafficCount{})
	if tried == 0 {
		t.Error("no other connection was wanted")
	}
}
