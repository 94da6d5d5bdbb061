package httpnode

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/watch"
)

// distantOwner delays the parts that a machine returns, as if they came over a link.
type distantOwner struct {
	stateMachine
	roundTrip, perByte time.Duration

	free     time.Duration // when the link has sent everything
	inFlight []delayedPart
	ofFeed   []core.RequestID // the hub's queries, which are not parts of the scan

	sent, mostBytes, mostParts int           // bytes in total; the maxima in flight
	queue                      time.Duration // the longest wait for the link
}

type delayedPart struct {
	arrival time.Duration
	core.Response
}

func (d *distantOwner) Step(input core.Input, out *core.Output) {
	if q, _ := wire.ReadListing(input.Request.Value); q.Shared {
		d.ofFeed = append(d.ofFeed, input.Request.ID)
	}
	d.stateMachine.Step(input, out)
	for _, r := range out.Replies {
		r.Token = bytes.Clone(r.Token)
		d.queue, d.sent = max(d.queue, d.free-input.Mono), d.sent+len(r.Value)
		d.free = max(d.free, input.Mono) + time.Duration(len(r.Value))*d.perByte
		d.inFlight = append(d.inFlight, delayedPart{d.free + d.roundTrip, r})
	}
	size, parts := 0, 0
	for i := range d.inFlight {
		size += len(d.inFlight[i].Value)
		if !slices.Contains(d.ofFeed, d.inFlight[i].ID) {
			parts++
		}
	}
	d.mostBytes, d.mostParts = max(d.mostBytes, size), max(d.mostParts, parts)
	for out.Replies = out.Replies[:0]; len(d.inFlight) > 0 && d.inFlight[0].arrival <= input.Mono; d.inFlight = d.inFlight[1:] {
		out.Replies = append(out.Replies, d.inFlight[0].Response)
	}
	if len(d.inFlight) > 0 {
		out.WakeAt = min(out.WakeAt, d.inFlight[0].arrival)
	}
}

const distantValueBytes = 4000

// withDistantOwner fills a node with keys, puts them behind the link d, and returns how long read takes.
func withDistantOwner(t *testing.T, d *distantOwner, keys int, read func(*testing.T, *Node)) (took time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		n, body := realNode(t, Config{}), `{"value":"`+strings.Repeat("v", distantValueBytes)+`"}`
		for i := range keys {
			do(n.Handler(), http.MethodPut, fmt.Sprint(keyPathPrefix, i), body)
		}
		n.engine.mu.Lock()
		d.stateMachine, n.engine.machine = n.engine.machine, d
		n.engine.mu.Unlock()
		began := time.Now()
		read(t, n)
		took = time.Since(began)
	})
	t.Logf("%v for %d bytes, at most %d bytes in %d parts at once, and a queue of %v", took, d.sent, d.mostBytes, d.mostParts, d.queue)
	return took
}

func readSnapshot(t *testing.T, n *Node, emit func([]wire.Entry)) {
	s := clusterSnapshot{engine: n.engine, configuration: n.engine.currentConfiguration()}
	if err := s.read(context.Background(), func(entries []wire.Entry) error { emit(entries); return nil }); err != nil {
		t.Fatal(err)
	}
}

// firstEvent is a watch.Client that disconnects after its first complete event.
type firstEvent struct {
	emit     func([]wire.Entry)
	complete bool
}

func (c *firstEvent) Send(e watch.Event) bool {
	c.emit(e.Entries)
	c.complete = !e.More
	return e.More
}

func (*firstEvent) TimeSinceLastWrite() time.Duration { return time.Hour }

func (*firstEvent) Abort() {}

func readAsWatcher(t *testing.T, n *Node, emit func([]wire.Entry)) {
	w, _ := watch.NewHub(t.Context(), watchNode{n.engine}, &n.clients.events, 1).Subscribe(watch.Query{Values: true, Heartbeat: watchHeartbeat})
	defer w.Close()
	client := &firstEvent{emit: emit}
	if err := w.Run(t.Context(), client); !client.complete {
		t.Fatal(err)
	}
}

func TestChangesAreFetchedInAWindow(t *testing.T) {
	const ms, fast, slow = time.Millisecond, 80 * time.Nanosecond, 800 * time.Nanosecond // 100 and 10 Mbit/s
	for _, test := range []struct {
		name         string
		read         func(*testing.T, *Node, func([]wire.Entry))
		link         distantOwner
		keys         int
		time, queue  time.Duration
		bytes, parts int // in flight
	}{
		// One part per round trip would take 23 s, 37 s, 11 s and 95 s.
		{"snapshot", readSnapshot, distantOwner{roundTrip: 80 * ms, perByte: fast}, 8000, 3900 * ms, 200 * ms, 4 << 20, 64},
		{"snapshot on a wide link", readSnapshot, distantOwner{roundTrip: 150 * ms}, 8000, 2700 * ms, 0, snapshotWindow + 128<<10, 64},
		{"snapshot on a narrow link", readSnapshot, distantOwner{roundTrip: 80 * ms, perByte: slow}, 2000, 7500 * ms, 300 * ms, 512 << 10, 4},
		{"watch", readAsWatcher, distantOwner{roundTrip: 80 * ms, perByte: fast}, 4000, 3000 * ms, 100 * ms, 1<<20 + 16<<10, 64},
		{"nearby owner", readSnapshot, distantOwner{roundTrip: ms / 2}, 1000, 20 * ms, 0, 128 << 10, 1},
	} {
		t.Run(test.name, func(t *testing.T) {
			d, entries, keys := &test.link, 0, map[string]bool{}
			took := withDistantOwner(t, d, test.keys, func(t *testing.T, n *Node) {
				test.read(t, n, func(batch []wire.Entry) {
					for _, e := range batch {
						entries, keys[string(e.Key)] = entries+1, true
					}
				})
			})
			if entries != test.keys || len(keys) != test.keys {
				t.Errorf("got %d entries for %d keys, want each of %d keys once", entries, len(keys), test.keys)
			}
			if took > test.time || d.queue > test.queue || d.mostBytes > test.bytes || d.mostParts > test.parts {
				t.Errorf("want at most %v, %d bytes in %d parts at once, and a queue of %v", test.time, test.bytes, test.parts, test.queue)
			}
			if data := test.keys * distantValueBytes; d.sent > data*5/4 {
				t.Errorf("the owner sent %d bytes for %d bytes of values", d.sent, data)
			}
		})
	}
}

func TestPartsOfAListingGrowWithTheRoundTrip(t *testing.T) {
	const ms = time.Millisecond
	for _, test := range []struct {
		name string
		link distantOwner
		time time.Duration
		part int
	}{
		{"distant owner", distantOwner{roundTrip: 80 * ms, perByte: 80 * time.Nanosecond}, 500 * ms, 1 << 20}, // 6 s in parts of 16 KiB
		{"narrow link", distantOwner{roundTrip: 80 * ms, perByte: 8 * time.Microsecond}, 11 * time.Second, 64 << 10},
		{"nearby owner", distantOwner{roundTrip: ms / 2}, 200 * ms, 16 << 10},
	} {
		t.Run(test.name, func(t *testing.T) {
			took := withDistantOwner(t, &test.link, 400, func(t *testing.T, n *Node) {
				var response struct{ Entries []json.RawMessage }
				w := do(n.Handler(), http.MethodGet, listingPath+"?values=true", "")
				if err := json.Unmarshal(w.Body.Bytes(), &response); err != nil || len(response.Entries) < maxPageBytes/(distantValueBytes+10) {
					t.Errorf("got %d entries, want a full page: %v", len(response.Entries), err)
				}
			})
			if took > test.time || test.link.mostBytes > test.part {
				t.Errorf("want at most %v, in parts of at most %d bytes", test.time, test.part)
			}
		})
	}
}
