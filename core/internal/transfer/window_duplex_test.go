package transfer

import (
	"testing"
	"time"
)

// duplexEnd is one of two nodes that pull from each other. Its pulls and its parts share one outgoing queue.
type duplexEnd struct {
	window   Window
	rate     int64         // of the outgoing direction, in bytes per second
	free     time.Duration // when the outgoing queue is empty
	outgoing []duplexMessage
	served   int
	received int64
}

// duplexMessage is a pull, or the part that responds to it.
type duplexMessage struct {
	isPart            bool
	bytes             int
	served            int // by the requester, when it sent the pull
	pulledAt, arrival time.Duration
}

const duplexRoundTrip = 80 * time.Millisecond

func (e *duplexEnd) send(now time.Duration, m duplexMessage) {
	e.free = max(e.free, now)
	if m.isPart {
		e.free += time.Duration(int64(m.bytes) * int64(time.Second) / e.rate)
		e.served += m.bytes
	}
	m.arrival = e.free + duplexRoundTrip/2
	e.outgoing = append(e.outgoing, m)
}

func (e *duplexEnd) pull(now time.Duration) {
	for e.window.HasRoom() {
		bytes := max(e.window.Size()/partsPerWindow, 16<<10)
		e.window.Add(bytes)
		e.send(now, duplexMessage{bytes: bytes, served: e.served, pulledAt: now})
	}
}

func (e *duplexEnd) receive(now time.Duration, peer *duplexEnd) {
	for len(peer.outgoing) > 0 && peer.outgoing[0].arrival <= now {
		m := peer.outgoing[0]
		peer.outgoing = peer.outgoing[1:]
		if !m.isPart {
			m.isPart = true
			e.send(now, m)
			continue
		}
		e.received += int64(m.bytes)
		e.window.acknowledge(m.bytes, now-m.pulledAt, e.served-m.served)
	}
}

// runDuplex lets second begin to pull lead after first. It returns the smaller of their later rates, as a share of the
// slower direction, and the longest queueing delay.
func runDuplex(first, second *duplexEnd, lead time.Duration) (share float64, queued time.Duration) {
	const warmUp, measured = 4 * time.Second, 4 * time.Second
	for now := time.Duration(0); now < warmUp+measured; now += time.Millisecond {
		if now == warmUp {
			first.received, second.received = 0, 0
		}
		first.receive(now, second)
		second.receive(now, first)
		first.pull(now)
		if now >= lead {
			second.pull(now)
		}
		queued = max(queued, first.free-now, second.free-now)
	}
	rate := float64(min(first.received, second.received)) / measured.Seconds()
	return rate / float64(min(first.rate, second.rate)), queued
}

func TestOppositeTransfersDoNotStarveEachOther(t *testing.T) {
	const fast, slow = 12_500_000, 2_500_000
	for _, rates := range [][2]int64{{fast, fast}, {slow, slow}, {fast, slow}, {slow, fast}} {
		for lead := time.Duration(0); lead <= 2*time.Second; lead += 100 * time.Millisecond {
			for _, knowsIdleLink := range []bool{false, true} {
				first := &duplexEnd{window: NewWindow(32<<10, 8<<20, 25*time.Millisecond), rate: rates[0]}
				second := &duplexEnd{window: first.window, rate: rates[1]}
				if knowsIdleLink {
					second.window.Acknowledge(0, duplexRoundTrip)
				}
				if share, queued := runDuplex(first, second, lead); share < 0.65 || queued > 5*duplexRoundTrip {
					t.Errorf("rates %v, lead %v, idle link known %t: a share of %.2f and a queue of %v, want at least 0.65 and at most %v",
						rates, lead, knowsIdleLink, share, queued, 5*duplexRoundTrip)
				}
			}
		}
	}
}
