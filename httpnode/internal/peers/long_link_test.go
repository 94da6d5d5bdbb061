package peers

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/test/faultnet"
)

// longLinkRun sends messages over a link with delay and limited bandwidth. It checks that they arrive in order, and
// measures their delay.
type longLinkRun struct {
	transport *Transport
	far       string

	mu      sync.Mutex
	sentAt  []time.Time // by epoch
	arrived int
	longest time.Duration
}

func startLongLinkRun(t *testing.T, link faultnet.Link, onArrival func(*wire.Message)) *longLinkRun {
	network := faultnet.InMemory(t)
	r := new(longLinkRun)
	r.far = servePeer(t, network, func(m *wire.Message) {
		r.mu.Lock()
		if m.Epoch != uint64(r.arrived) && !t.Failed() {
			t.Errorf("message %d arrived in place of %d", m.Epoch, r.arrived)
		}
		r.arrived++
		r.longest = max(r.longest, time.Since(r.sentAt[m.Epoch]))
		r.mu.Unlock()
		onArrival(m)
	})
	var near string
	r.transport, near = transportOn(t, network)
	network.SetLink(near, r.far, link)
	return r
}

func (r *longLinkRun) send(body wire.Body) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.transport.send(r.far, &wire.Message{Epoch: uint64(len(r.sentAt)), From: 1, To: 2, Body: body})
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
				const roundTrip = 80 * time.Millisecond
				link := faultnet.Link{Delay: roundTrip / 2, Rate: megabits * 1e6 / 8}
				pulls := make(chan struct{}, window)
				for range window {
					pulls <- struct{}{}
				}
				r := startLongLinkRun(t, link, func(m *wire.Message) {
					if _, ok := m.Body.(*wire.State); ok {
						time.AfterFunc(link.Delay, func() { pulls <- struct{}{} })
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
				spare := faultnet.Link{Rate: link.Rate - writesPerSecond*writeBytes}
				ideal := max(spare.TransmissionTime(parts*partBytes), parts/window*(roundTrip+link.TransmissionTime(partBytes))) + roundTrip
				if took := time.Since(begin); took > ideal*11/10 {
					t.Errorf("the transfer took %v, and the link allows %v", took, ideal)
				}
				r.finish(t, roundTrip+spare.TransmissionTime(window*partBytes))
			})
		})
	}
}

// TestLongLinkSendsSparseMessagesAtOnce sends each message in a request of its own, several per round trip.
func TestLongLinkSendsSparseMessagesAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		link := faultnet.Link{Delay: 150 * time.Millisecond, Rate: 1e9}
		r := startLongLinkRun(t, link, ignore)
		for range 20 {
			r.send(&wire.Heartbeat{})
			time.Sleep(idleWaitTime + time.Millisecond)
		}
		r.finish(t, link.Delay+time.Millisecond)
	})
}
