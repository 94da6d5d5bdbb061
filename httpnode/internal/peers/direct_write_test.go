package peers

import (
	"bufio"
	"bytes"
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/wire"
)

const otherAddress = "a:1"

// recordingConn is a connection that records writes and never receives anything.
type recordingConn struct {
	net.Conn
	mu             sync.Mutex
	text           []byte
	writes, offers int
	room           int // bytes accepted per TryWrite
}

func (c *recordingConn) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.text, c.writes = append(c.text, p...), c.writes+1
	return len(p), nil
}

func (c *recordingConn) TryWrite(p []byte) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	p = p[:min(len(p), c.room)]
	c.text, c.offers = append(c.text, p...), c.offers+1
	return len(p)
}

func (c *recordingConn) DialContext(context.Context, string, string) (net.Conn, error) { return c, nil }

// newRecordedTransport returns a transport whose sender has sent message 1 and is idle.
func newRecordedTransport(t *testing.T, room int) (*Transport, *recordingConn) {
	near, _ := net.Pipe()
	c := &recordingConn{Conn: near, room: room}
	transport := NewTransport(testAddress, slog.New(slog.DiscardHandler), nil, c)
	t.Cleanup(func() { transport.Close(time.Second) })
	transport.Queue(otherAddress, heartbeat(1))
	transport.RecordMessageFrom(otherAddress, release.Current)
	transport.Flush()
	synctest.Wait()
	return transport, c
}

// want waits until all goroutines are idle, then checks that messages 1 to n were sent in order, with the given
// numbers of writes and offers.
func (c *recordingConn) want(t *testing.T, n uint64, writes, offers int) {
	t.Helper()
	synctest.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	request, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(slices.Concat(c.text, []byte(endOfRequest)))))
	if err != nil {
		t.Fatal(err)
	}
	var got uint64
	receiver := fakeNode(t, func(message *wire.Message) {
		if got++; message.Epoch != got {
			t.Errorf("message %d comes as number %d", message.Epoch, got)
		}
	}).receiver
	if err := receiver.Receive(httptest.NewRecorder(), request); err != nil || got != n || c.writes != writes || c.offers != offers {
		t.Errorf("%d messages in %d writes and %d offers (%v), want %d in %d and %d", got, c.writes, c.offers, err, n, writes, offers)
	}
}

func (t *Transport) replyDirectly(messages ...*wire.Message) {
	t.RecordMessageFrom(otherAddress, release.Current)
	for _, message := range messages {
		t.Queue(otherAddress, message)
	}
	t.FlushDirectly()
}

func TestDirect(t *testing.T) {
	for room, writes := range map[int]int{1 << 20: 1, 7: 3, 0: 3} {
		synctest.Test(t, func(t *testing.T) {
			transport, c := newRecordedTransport(t, room)
			transport.replyDirectly(heartbeat(2), heartbeat(3))
			synctest.Wait()
			time.Sleep(idleWaitTime - time.Millisecond)
			transport.replyDirectly(heartbeat(4))
			c.want(t, 4, writes, 2)
			time.Sleep(2 * time.Millisecond) // the request stays open: direct writes count as activity
			transport.send(otherAddress, heartbeat(5))
			c.want(t, 5, writes+1, 2)
		})
	}
}

// TestNotDirect checks that large messages, and those that a busy sender gathers, are not written directly.
func TestNotDirect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		transport, c := newRecordedTransport(t, 1<<20)
		transport.replyDirectly(&wire.Message{Epoch: 2, From: 1, To: 2, Body: &wire.Reply{Counter: 1, Status: wire.StatusFound, Value: make([]byte, maxDirectBytes)}})
		if synctest.Wait(); c.writes != 2 || c.offers != 0 {
			t.Errorf("a large answer: %d writes and %d offers", c.writes, c.offers)
		}
		transport.replyDirectly(slices.Repeat([]*wire.Message{batch(1, 1)}, busyBatch)...)
		transport.replyDirectly(batch(2, 1))
		if synctest.Wait(); c.writes != 2 || c.offers != 1 {
			t.Errorf("a write after many: %d writes and %d offers", c.writes, c.offers)
		}
	})
}

func read(n uint64) *wire.Message {
	return &wire.Message{Epoch: n, From: 1, To: 2, Body: &wire.Forward{Counter: n, Op: wire.OpGet, Key: "k"}}
}

// TestHoldsReads checks the three events that release reads held back behind a read in flight.
func TestHoldsReads(t *testing.T) {
	for name, end := range map[string]func(*testing.T, *Transport, *recordingConn){
		"the peer is heard": func(t *testing.T, transport *Transport, c *recordingConn) {
			transport.replyDirectly()
			c.want(t, 4, 2, 1)
		},
		"the time is over": func(t *testing.T, _ *Transport, c *recordingConn) {
			time.Sleep(readHoldTime / 2)
			c.want(t, 4, 3, 0)
		},
		"another message comes": func(t *testing.T, transport *Transport, c *recordingConn) {
			transport.send(otherAddress, heartbeat(5))
			c.want(t, 5, 3, 0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				transport, c := newRecordedTransport(t, 1<<20)
				transport.send(otherAddress, read(2))
				c.want(t, 2, 2, 0)
				transport.send(otherAddress, read(3))
				time.Sleep(readHoldTime / 2)
				transport.send(otherAddress, read(4))
				c.want(t, 2, 2, 0)
				end(t, transport, c)
			})
		})
	}
}
