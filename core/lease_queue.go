package core

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/sequitur-kv/sequitur/core/internal/apply"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// The leader of a shard's log queues the clients that wait for a lease, and notifies the first one when the key is
// absent (§25). That client then sends an ordinary acquisition, so safety never depends on the queue. The queue is not
// replicated: each client keeps a ticket with its arrival time, from which the next leader rebuilds the order.

// leaseQueues holds the queues of a leader.
type leaseQueues struct {
	*replicaState
	responder *responder
	commands  *commandQueue
	tasks     *taskRunner

	byKey   map[string]*leaseQueue
	waiters int // in all queues
}

// leaseQueue holds the clients that wait for one key.
type leaseQueue struct {
	node    *leaseQueues
	key     string
	waiters []*leaseWaiter // sorted by ticket
	last    uint64         // the highest ticket so far
}

// leaseWaiter is a client in a leaseQueue.
type leaseWaiter struct {
	ticket   uint64
	request  *call         // its pending request, or nil
	until    time.Duration // when that request gets its response or, without one, when the client is dropped
	notified bool          // it has been sent "ready", and the key has been absent since
}

// wait handles a wire.Wait or wire.Leave at the leader.
func (l *leaseQueues) wait(c *call) {
	q := l.byKey[c.key]
	if q == nil {
		q = &leaseQueue{node: l, key: c.key}
		l.byKey[c.key] = q
		l.tasks.schedule(l.config.HeartbeatInterval/4, q.tick)
	}
	change := &c.step.Change
	w := &leaseWaiter{ticket: change.Ticket, request: c, until: l.mono + min(l.config.RetryInterval, l.config.ForwardTimeout/2)}
	// A client that cannot use its turn, for example because another shard is down, must not block the others. Nor
	// must a ticket from the distant future exhaust the tickets.
	if at, found := q.find(w.ticket); w.ticket == 0 || w.ticket > 2*uint64(l.minTimestamp(c)) || found && q.waiters[at].notified {
		w.ticket = min(max(uint64(l.minTimestamp(c)), q.last+1), wire.MaxTicket)
	}
	q.remove(func(old *leaseWaiter) bool { return old.ticket == change.Ticket })
	switch {
	case change.Action == wire.Leave:
		q.respondTo(w)
	case l.waiters >= l.config.MaxWaiting/2: // leave room for the holders' requests
		l.responder.respond(c, callResult{status: wire.StatusOverloaded})
		return
	default:
		l.responder.removeWaitingCall(c) // the queue has its own timer
		l.commands.persistIfForwarded(c)
		at, _ := q.find(w.ticket)
		q.waiters, q.last = slices.Insert(q.waiters, at, w), max(q.last, w.ticket)
		l.countWaiters(1)
	}
	if q.notifyFirst(); w.ticket != change.Ticket {
		q.respondTo(w) // the client needs its ticket to leave, and after a failover
	}
}

// noteWrite is called when a command has written key.
func (l *leaseQueues) noteWrite(key string) {
	if q := l.byKey[key]; q != nil {
		l.tasks.enqueue(q.notifyFirst)
	}
}

func (l *leaseQueues) countWaiters(delta int) { l.waiters += delta }

func (l *leaseQueues) removeQueue(key string) { delete(l.byKey, key) }

func (q *leaseQueue) find(ticket uint64) (at int, found bool) {
	return slices.BinarySearchFunc(q.waiters, ticket, func(w *leaseWaiter, t uint64) int { return cmp.Compare(w.ticket, t) })
}

// notifyFirst notifies the first client if the key is absent. It does not wait for the commit of a release, because the
// acquisition follows it in the log.
func (q *leaseQueue) notifyFirst() {
	if len(q.waiters) == 0 || !q.node.commands.isLeading() {
		return
	}
	stored, _ := q.node.store.Lookup(q.key)
	v := mergeOptional(stored, q.node.commands.logs.Open().Unapplied(q.key))
	times := q.node.commands.evaluator.expiry.times()
	now := times.Passed
	if v != nil && !v.Deleted && !v.ExpiredBy(now) {
		q.remove(func(w *leaseWaiter) bool { return w.notified }) // one that has lost a race returns with its ticket
	} else if first := q.waiters[0]; first.request != nil {
		first.notified = true
		q.respondTo(first)
	}
}

// respondTo responds to the pending request of w, if it has one. The client then has one heartbeat interval to send its
// next request.
func (q *leaseQueue) respondTo(w *leaseWaiter) {
	if w.request == nil {
		return
	}
	effect := wire.Effect{Status: wire.StatusFound, Value: strconv.AppendUint(nil, w.ticket, 10)}
	if w.notified {
		effect.Status = wire.StatusNotFound
	}
	q.node.responder.respond(w.request, callResult{status: effect.Status, value: apply.EncodeOutcome(&effect, false)})
	w.request = nil
	w.until = q.node.mono + q.node.config.HeartbeatInterval
}

// remove removes the clients for which drop returns true, and responds to their requests.
func (q *leaseQueue) remove(drop func(*leaseWaiter) bool) {
	q.waiters = slices.DeleteFunc(q.waiters, func(w *leaseWaiter) bool {
		if !drop(w) {
			return false
		}
		q.respondTo(w)
		q.node.countWaiters(-1)
		return true
	})
}

// tick drops silent clients, ends long requests, and notices a key that has expired or was deleted by a plain write. It
// runs until the queue is empty, or this node no longer leads the key's shard.
func (q *leaseQueue) tick() {
	ended := q.node.tasks.abandoned || !q.node.commands.isLeading() || !q.node.commands.logs.Open().Slots.Has(shard.SlotOf(q.key))
	q.remove(func(w *leaseWaiter) bool { return ended || w.request == nil && w.until <= q.node.mono })
	q.notifyFirst()
	for _, w := range q.waiters {
		if w.until <= q.node.mono {
			q.respondTo(w)
		}
	}
	if len(q.waiters) == 0 {
		q.node.removeQueue(q.key)
	} else {
		q.node.tasks.schedule(q.node.config.HeartbeatInterval/4, q.tick)
	}
}
