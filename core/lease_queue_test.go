package core_test

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// waiter is a client that waits for the lease "lock".
type waiter struct {
	node    string
	ticket  uint64
	pending core.RequestID
	ready   bool
	dead    bool
}

// leaseTest is a cluster in which "lock" is held, with its waiters in order of arrival.
type leaseTest struct {
	*cluster
	waiters []*waiter
}

func newLeaseTest(t *testing.T, ttl uint32, nodes ...string) *leaseTest {
	l := &leaseTest{cluster: newCluster(t, 3, 1, nil)}
	l.advance(3 * time.Second)
	l.change(wire.Change{Action: wire.Acquire, Value: []byte("0"), TTL: ttl})
	for _, node := range nodes {
		l.waiters = append(l.waiters, &waiter{node: node})
		l.run(0)
	}
	return l
}

func (l *leaseTest) send(node string, change wire.Change) core.RequestID {
	change.Key = "lock"
	id := l.do(node, core.Request{Op: wire.OpChange, Value: wire.AppendWrite(nil, &wire.Write{Changes: []wire.Change{change}})})
	l.settle()
	return id
}

func (l *leaseTest) change(change wire.Change) {
	l.t.Helper()
	if r := l.replies[l.send("n3", change)]; r.Status != wire.StatusAnswered {
		l.t.Fatalf("%+v: got %v %s", change, r.Status, r.Reason)
	}
}

// run lets the waiters repeat their requests for the duration d. The last one goes first, so that only tickets can
// preserve the order.
func (l *leaseTest) run(d time.Duration) {
	const step = 50 * time.Millisecond
	for ; ; d -= step {
		for _, w := range slices.Backward(slices.Concat(l.waiters, l.waiters)) {
			r, responded := l.replies[w.pending]
			if w.dead || w.pending != 0 && !responded {
				continue
			}
			if outcome, _ := wire.ReadOutcome(r.Value); len(outcome.Effects) == 1 {
				w.ticket, _ = strconv.ParseUint(string(outcome.Effects[0].Value), 10, 64)
				w.ready = outcome.Effects[0].Status == wire.StatusNotFound
			}
			if !w.ready {
				w.pending = l.send(w.node, wire.Change{Action: wire.Wait, Ticket: w.ticket})
			}
		}
		if d <= 0 || slices.ContainsFunc(l.waiters, func(w *waiter) bool { return w.ready }) {
			return
		}
		l.advance(step)
	}
}

// wantReady checks which waiters are the first to become ready within the duration d.
func (l *leaseTest) wantReady(d time.Duration, want ...int) {
	l.t.Helper()
	l.run(d)
	var got []int
	for i, w := range l.waiters {
		if w.ready {
			got = append(got, i)
		}
	}
	if !slices.Equal(got, want) {
		l.t.Fatalf("waiters %v are ready, want %v", got, want)
	}
}

// wantRotation checks that the lease passes through the waiters in order, twice, without any time passing.
func (l *leaseTest) wantRotation() {
	l.t.Helper()
	for turn := range 2 * len(l.waiters) {
		i := turn % len(l.waiters)
		l.change(wire.Change{Action: wire.Delete})
		l.wantReady(0, i)
		l.change(wire.Change{Action: wire.Acquire, Value: []byte("1"), TTL: 60})
		l.waiters[i] = &waiter{node: l.waiters[i].node}
		l.wantReady(0)
	}
}

func TestLeaseQueueKeepsOrder(t *testing.T) {
	l := newLeaseTest(t, 60, "n3", "n1", "n2", "n1")
	l.wantReady(10 * time.Second)
	l.wantRotation()
}

func TestLeaseQueueSurvivesFailover(t *testing.T) {
	l := newLeaseTest(t, 60, "n3", "n2", "n3", "n2")
	l.crash("n1")
	l.wantReady(10 * time.Second)
	l.wantRotation()
}

func TestLeaseQueueNoticesExpiry(t *testing.T) {
	l := newLeaseTest(t, 3, "n2", "n1")
	l.wantReady(2900 * time.Millisecond)
	l.wantReady(300*time.Millisecond, 0)
}

func TestLeaseQueueSkipsDeadWaiters(t *testing.T) {
	l := newLeaseTest(t, 60, slices.Repeat([]string{"n2"}, 20)...)
	for _, w := range l.waiters[:18] {
		w.dead = true
	}
	l.change(wire.Change{Action: wire.Delete})
	l.wantReady(2*time.Second, 18)
}

func TestLeaseQueueLeave(t *testing.T) {
	l := newLeaseTest(t, 60, "n1", "n2", "n3")
	leave := func(w *waiter) {
		w.dead, w.ready = true, false
		l.change(wire.Change{Action: wire.Leave, Ticket: w.ticket})
	}
	leave(l.waiters[0])
	l.change(wire.Change{Action: wire.Delete})
	l.wantReady(0, 1)
	leave(l.waiters[1])
	l.wantReady(0, 2)
}

func TestLeaseQueueAfterFailedAcquisition(t *testing.T) {
	l := newLeaseTest(t, 60, "n1", "n2")
	first := l.waiters[0]
	l.change(wire.Change{Action: wire.Delete})
	l.wantReady(0, 0)

	// A client that does not queue is faster. The first waiter keeps its place.
	l.change(wire.Change{Action: wire.Acquire, Value: []byte("1"), TTL: 60})
	first.ready, first.pending = false, 0
	l.wantReady(0)
	l.change(wire.Change{Action: wire.Delete})
	l.wantReady(0, 0)

	// It fails although the lease is free, and moves to the end.
	first.ready, first.pending = false, 0
	l.wantReady(0, 1)
}

func TestLeaseQueueReplacesImpossibleTicket(t *testing.T) {
	l := newLeaseTest(t, 60)
	for _, ticket := range []uint64{wire.MaxTicket, 0, 0} {
		l.waiters = append(l.waiters, &waiter{node: "n2", ticket: ticket})
		l.run(0)
	}
	l.wantRotation()
}
