package peers

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/core/wire"
)

// longLink is a Dialer whose connections reach one node over a link with delay and limited bandwidth.
type longLink struct {
	roundTrip time.Duration
	rate      int // bytes per second
	peer      *node
}

func (l *longLink) DialContext(context.Context, string, string) (net.Conn, error) {
	near, entry := net.Pipe()
	exit, far := net.Pipe()
	go l.carry(entry, exit)
	go l.carry(exit, entry)
	go func() {
		defer far.Close()
		servePipe(far, l.peer)
	}()
	return near, nil
}

// carry copies one direction of a connection.
func (l *longLink) carry(from, to net.Conn) {
	type packet struct {
		arrival time.Time
		data    []byte
	}
	inFlight := make(chan packet, 1<<12)
	defer close(inFlight)
	go func() {
		defer to.Close()
		for p := range inFlight {
			time.Sleep(time.Until(p.arrival))
			_, _ = to.Write(p.data) // fails once the test has ended
		}
	}()
	for buf := make([]byte, 64<<10); ; {
		n, err := from.Read(buf)
		if err != nil {
			return
		}
		time.Sleep(l.transmissionTime(n))
		inFlight <- packet{time.Now().Add(l.roundTrip / 2), bytes.Clone(buf[:n])}
	}
}

func (l *longLink) transmissionTime(size int) time.Duration {
	return time.Duration(size) * time.Second / time.Duration(l.rate)
}

// longLinkRun sends messages over a longLink. It checks that they arrive in order, and measures their delay.
type longLinkRun struct {
	transport *Transport

	mu      sync.Mutex
	sentAt  []time.Time // by epoch
	arrived int
	longest time.Duration
}

func startLongLinkRun(t *testing.T, link *longLink, onArrival func(*wire.Message)) *longLinkRun {
	r := &longLinkRun{transport: NewTransport(testAddress, slog.New(slog.DiscardHandler), nil, link)}
	link.peer = fakeNode(t, func(m *wire.Message) {
		r.mu.Lock()
		if m.Epoch != uint64(r.arrived) && !t.Failed() {
			t.Errorf("message %d arrived in place of %d", m.Epoch, r.arrived)
		}
		r.arrived++
		r.longest = max(r.longest, time.Since(r.sentAt[m.Epoch]))
		r.mu.Unlock()
		onArrival(m)
	})
	return r
}

func (r *longLinkRun) send(body wire.Body) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.transport.send("far:1", &wire.Message{Epoch: uint64(len(r.sentAt)), From: 1, To: 2, Body: body})
	r.sentAt = append(r.sentAt, time.Now())
}

// finish checks that every message arrives, and within the given time.
func (r *longLinkRun) finish(t *testing.T, within time.Duration) {
	t.Helper()
	r.transport.Close(time.Minute)
	time.Sleep(time.Minute) // the link drains
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.arrived != len(r.sentAt) || r.longest > within {
		t.Errorf("%d of %d messages arrived, the slowest after %v; want all within %v", r.arrived, len(r.sentAt), r.longest, within)
	}
}

// TestLongLinkCarriesWindow sends the parts of a state transfer, with 8 MiB in flight, amid 4,000 writes per second.
// Only the link and that window may limit the rate, and only the window may delay a message.
func TestLongLinkCarriesWindow(t *testing.T) {
	const partBytes, window, parts, writeBytes, writesPerSecond = 1 << 20, 8, 40, 1000, 4000
	part := &wire.State{Versions: writeBatch(0, 1, partBytes).Body.(*wire.Batch).Writes}
	for _, megabits := range []int{100, 1000} {
		t.Run(fmt.Sprint(megabits), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				link := &longLink{roundTrip: 80 * time.Millisecond, rate: megabits * 1e6 / 8}
				pulls := make(chan struct{}, window)
				for range window {
					pulls <- struct{}{}
				}
				r := startLongLinkRun(t, link, func(m *wire.Message) {
					if _, ok := m.Body.(*wire.State); ok {
						time.AfterFunc(link.roundTrip/2, func() { pulls <- struct{}{} })
					}
				})
				writes := time.NewTicker(time.Second / writesPerSecond)
				begin := time.Now()
				for pulled := 0; pulled < window+parts && !t.Failed(); {
					select {
					case <-writes.C:
						r.send(writeBatch(0, 1, writeBytes).Body)
					case <-pulls:
						if pulled++; pulled <= parts {
							r.send(part)
						}
					}
				}
				spare := longLink{rate: link.rate - writesPerSecond*writeBytes}
				ideal := max(spare.transmissionTime(parts*partBytes), parts/window*(link.roundTrip+link.transmissionTime(partBytes))) + link.roundTrip
				if took := time.Since(begin); took > ideal*11/10 {
					t.Errorf("the transfer took %v, and the link allows %v", took, ideal)
				}
				r.finish(t, link.roundTrip+spare.transmissionTime(window*partBytes))
			})
		})
	}
}

// TestLongLinkSendsSparseMessagesAtOnce sends each message in a request of its own, several per round trip.
func TestLongLinkSendsSparseMessagesAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		link := &longLink{roundTrip: 300 * time.Millisecond, rate: 1e9}
		r := startLongLinkRun(t, link, ignore)
		for range 20 {
			r.send(&wire.Heartbeat{})
			time.Sleep(idleWaitTime + time.Millisecond)
		}
		r.finish(t, link.roundTrip/2+time.Millisecond)
	})
}
