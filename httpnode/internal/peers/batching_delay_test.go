package peers

import (
	"bufio"
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

func batch(seq uint64, size int) *wire.Message {
	return &wire.Message{From: 1, To: 2, Body: &wire.Batch{Replica: 1, From: seq - 1, To: seq, Writes: []store.Version{{Value: make([]byte, size)}}}}
}

// busyPeer returns a peer whose sender has just taken n messages.
func busyPeer(n uint64) *peer {
	p := newPeer("a:1", nil)
	p.takeBatches(n)
	return p
}

func (p *peer) takeBatches(n uint64) {
	for seq := range n {
		p.enqueue(batch(seq+1, 10))
	}
	p.takeQueue()
	p.releaseBuffers()
}

// TestGather checks how long a sender waits before it sends the next body.
func TestGather(t *testing.T) {
	const early = time.Millisecond
	for _, test := range []struct {
		name string
		last uint64        // messages in the last body
		idle time.Duration // time since the last body
		next *wire.Message
		late *wire.Message // arrives while the sender is waiting
		want time.Duration
	}{
		{"few writes", busyBatch - 1, 0, batch(100, 10), nil, 0},
		{"many writes", busyBatch, 0, batch(100, 10), nil, batchWaitInterval},
		{"many writes, a while ago", busyBatch, batchWaitInterval - early, batch(100, 10), nil, early},
		{"many writes, long ago", busyBatch, batchWaitInterval, batch(100, 10), nil, 0},
		{"nothing is queued", busyBatch, 0, nil, nil, 0},
		{"somebody waits", busyBatch, 0, heartbeat(1), nil, 0},
		{"somebody begins to wait", busyBatch, 0, batch(100, 10), heartbeat(1), early},
		{"more writes", busyBatch, 0, batch(100, 10), batch(101, 10), batchWaitInterval},
		{"a body is full", busyBatch, 0, batch(100, maxBodyBytes), nil, 0},
		{"a body becomes full", busyBatch, 0, batch(100, 10), batch(101, maxBodyBytes), early},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := busyPeer(test.last)
				time.Sleep(test.idle)
				if test.next != nil {
					p.enqueue(test.next)
				}
				if test.late != nil {
					time.AfterFunc(early, func() { p.enqueue(test.late) })
				}
				begin := time.Now()
				p.waitToFillBatch(nil)
				if took := time.Since(begin); took != test.want {
					t.Errorf("waited %v, want %v", took, test.want)
				}
			})
		})
	}
}

// TestGatherEnds checks that a wait that ends by timeout and wake-up at once does not shorten the next wait.
func TestGatherEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := busyPeer(busyBatch)
		closing := make(chan struct{})
		wantPause := func(want time.Duration) {
			t.Helper()
			p.enqueue(batch(100, 10))
			begin := time.Now()
			if p.waitToFillBatch(closing); time.Since(begin) != want {
				t.Errorf("waited %v, want %v", time.Since(begin), want)
			}
			p.takeQueue()
			p.takeBatches(busyBatch)
		}
		p.enqueue(batch(100, 10))
		if !p.beginBatchWait() {
			t.Fatal("no pause")
		}
		p.enqueue(heartbeat(1))
		p.clearSenderWaiting() // as if the timer had just expired
		p.takeQueue()
		p.takeBatches(busyBatch)
		wantPause(batchWaitInterval)
		time.AfterFunc(time.Millisecond, func() { close(closing) })
		wantPause(time.Millisecond)
	})
}

// pipeDialer passes the far end of each connection to a channel.
type pipeDialer chan net.Conn

func (d pipeDialer) DialContext(context.Context, string, string) (net.Conn, error) {
	near, far := net.Pipe()
	d <- far
	return near, nil
}

// On a link with a long round trip, the next message often follows an idle request before that has its response.
func TestMessageDoesNotWaitForResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dialer := make(pipeDialer, 2)
		transport := NewTransport(testAddress, slog.New(slog.DiscardHandler), nil, dialer)
		defer transport.Close(time.Second)
		transport.send("a:1", heartbeat(1))
		conn := <-dialer
		defer conn.Close()
		requests := bufio.NewReader(conn)
		for epoch := range uint64(2) {
			sent := time.Now()
			request, err := http.ReadRequest(requests)
			if err != nil || time.Since(sent) > 0 {
				t.Fatalf("request %d began after %v: %v", epoch+1, time.Since(sent), err)
			}
			if _, err := io.Copy(io.Discard, request.Body); err != nil {
				t.Fatal(err)
			}
			time.Sleep(150 * time.Millisecond)
			if epoch == 0 {
				transport.send("a:1", heartbeat(2))
			}
		}
		// Without any response, the sender still gives up.
		time.Sleep(promptResponseTime + deliverTimeout)
		if stats := transport.Stats()[0]; stats.Dropped != 2 {
			t.Errorf("got %+v, want 2 dropped messages", stats)
		}
	})
}
