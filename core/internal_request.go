package core

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/internal/heap"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Some operations take several requests: a retried write, a transaction, its recovery, or a read of several shards. The
// node runs these as internal tasks, which issue requests as if they were a local client. Tasks are not persisted. If
// the node fails, the owners resolve its open transactions (transaction_recovery.go).

// internalIDFlags holds the bits that are set in the ids of internal requests, so that these never collide with the ids
// of client requests or imports.
const internalIDFlags RequestID = 3 << 62

// taskRunner runs the callbacks of internal tasks, one at a time, at the end of a Step.
type taskRunner struct {
	*nodeEnv
	submit func(call) // routes a call; the result is delivered later

	last      RequestID
	callbacks map[RequestID]func(callResult) // by pending request
	onCancel  map[RequestID]func()           // by client request: runs if the client disconnects
	ready     []func()
	delayed   heap.Heap[*delayedFunc]
	abandoned bool // the incarnation has ended: requests fail, and delayed functions run at once
}

type delayedFunc struct {
	due   time.Duration
	then  func()
	index int
}

func newTaskRunner(e *nodeEnv, submit func(call)) taskRunner {
	pauses := heap.New(func(a, b *delayedFunc) bool { return a.due < b.due }, func(p *delayedFunc) *int { return &p.index })
	return taskRunner{
		nodeEnv: e, submit: submit, delayed: pauses,
		callbacks: make(map[RequestID]func(callResult)), onCancel: make(map[RequestID]func()),
	}
}

// cancel tells the task that serves a client's request, if there is one, that the client has disconnected.
func (tr *taskRunner) cancel(id RequestID) {
	if then := tr.onCancel[id]; then != nil {
		tr.enqueue(then)
	}
}

// watchClient makes cancel run onCancel for the client's request id, until unwatchClient is called.
func (tr *taskRunner) watchClient(id RequestID, onCancel func()) { tr.onCancel[id] = onCancel }

func (tr *taskRunner) unwatchClient(id RequestID) { delete(tr.onCancel, id) }

// dropCallback ignores the result of an internal request. It returns false if the request has already completed.
func (tr *taskRunner) dropCallback(id RequestID) bool {
	isPending := tr.callbacks[id] != nil
	delete(tr.callbacks, id)
	return isPending
}

// enqueue arranges for callback to run later in this Step.
func (tr *taskRunner) enqueue(callback func()) { tr.ready = append(tr.ready, callback) }

// schedule arranges for the function then to run after the delay d.
func (tr *taskRunner) schedule(d time.Duration, then func()) *delayedFunc {
	p := &delayedFunc{due: tr.mono + d, then: then}
	tr.delayed.Push(p)
	return p
}

// unschedule cancels p if it is still pending.
func (tr *taskRunner) unschedule(p *delayedFunc) {
	if p != nil && p.then != nil {
		tr.delayed.Remove(p.index)
		p.then = nil
	}
}

// runDueCallbacks runs all functions that are due, and reports whether there were any.
func (tr *taskRunner) runDueCallbacks() (ranAny bool) {
	for tr.timer().isDue(tr.mono) || tr.abandoned && tr.timer() != never {
		first := tr.delayed.Items()[0]
		tr.enqueue(first.then)
		tr.unschedule(first)
	}
	for i := 0; i < len(tr.ready); i++ { // the functions may append to ready
		tr.ready[i]()
	}
	ranAny = len(tr.ready) > 0
	clear(tr.ready)
	tr.ready = tr.ready[:0]
	return ranAny
}

// abandonTasks runs the remaining callbacks of all internal tasks, so that the tasks end. Their pending requests must
// have finished already.
func (tr *taskRunner) abandonTasks() {
	for tr.abandoned = true; tr.runDueCallbacks(); {
	}
}

// timer is due when the first delayed function is.
func (tr *taskRunner) timer() timer {
	if items := tr.delayed.Items(); len(items) > 0 {
		return timer(items[0].due)
	}
	return never
}

// hasReady reports whether a callback was enqueued too late for this Step.
func (tr *taskRunner) hasReady() bool { return len(tr.ready) > 0 }

// deliverResult schedules the callback that is waiting for the internal request c, and passes it the result r.
func (tr *taskRunner) deliverResult(c *call, r callResult) {
	if then := tr.callbacks[c.request]; then != nil {
		delete(tr.callbacks, c.request)
		tr.enqueue(func() { then(r) })
	}
}

// internalTask is a read that the node carries out by sending a sequence of requests of its own. These requests share a
// causal context.
type internalTask struct {
	*taskRunner
	seen  causal.Context // its dependencies, and everything that it has observed
	after Position       // position of all state that its results have revealed
	until time.Duration  // the task makes no retries after this time
	limit time.Duration  // deadline for all its requests; if zero, each has its own
}

// internalRequest is a read or write that the node issues itself, for example as part of a transaction.
type internalRequest struct {
	key     string
	step    *hidden.Step // nil for a read
	context causal.Context
	decided bool // a command, which goes through the shard's log
	copies  WriteConcern
}

// send submits an internal request, and later passes its result to the function then. It must be called from a callback
// that the taskRunner runs. after is the position of the state that the request reveals, and limit its deadline or zero.
func (tr *taskRunner) send(q internalRequest, after Position, limit time.Duration, then func(callResult)) RequestID {
	tr.last++
	c := call{
		op: wire.OpGet, key: q.key, slot: shard.SlotOf(q.key), context: q.context.Clone(), step: q.step, copies: q.copies,
		request: internalIDFlags | tr.last, after: after, waitState: notWaiting(),
	}
	c.maxDeadline = limit
	if q.step != nil && q.step.Kind != hidden.Read {
		c.op = wire.OpStep
		c.value = q.step.Change.Value // counts toward the waiting limit; a forward carries the whole step
	}
	c.mode = modeOf(c.op, q.decided)
	if q.decided && q.step.Kind == hidden.Apply {
		c.condition = q.step.Change.If // so that it can be queued if the key is contended
	}
	tr.callbacks[c.request] = then
	if tr.abandoned {
		tr.deliverResult(&c, callResult{status: wire.StatusRefused, reason: tr.refusal})
	} else {
		tr.submit(c)
	}
	return c.request
}

// sendRequest is like taskRunner.send, and makes the task depend on the result.
func (e *internalTask) sendRequest(q internalRequest, then func(callResult)) RequestID {
	return e.send(q, e.after, e.limit, func(r callResult) {
		if e.after = max(e.after, r.after); r.status.RevealsState() {
			r.context.MergeInto(&e.seen)
		}
		then(r)
	})
}

// scheduleRetry arranges for the function again to run after a short delay. It returns false if it is too late to
// retry.
func (e *internalTask) scheduleRetry(again func()) bool {
	if e.stopping {
		e.until = min(e.until, e.mono+e.config.RetryInterval)
	}
	if e.mono >= e.until || e.abandoned {
		return false
	}
	e.schedule(e.config.HeartbeatInterval/8, again)
	return true
}
