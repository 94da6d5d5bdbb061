package core

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/heap"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Some work takes several requests: a write that is repeated, a write of several keys, the end of what a failed node has begun.
// The node makes these requests itself, as its own client. Nothing of an errand is on record: if the node fails, the owners
// find what it has left open (recover.go).

// internalMark tells the request of an errand from those of clients and imports.
const internalMark RequestID = 3 << 62

// taskRunner runs the work that is due, one piece after the other, at the end of a Step.
type taskRunner struct {
	*env
	submit func(call) // routes a call, which comes back to finish

	last      RequestID
	callbacks map[RequestID]func(result) // what follows on each request
	ready     []func()
	delayed   heap.Heap[*delayedFunc]
	abandoned bool // this life serves no more: every request fails, and no pause is kept
}

type delayedFunc struct {
	due   time.Duration
	then  func()
	index int
}

func newTaskRunner(e *env, submit func(call)) taskRunner {
	pauses := heap.New(func(a, b *delayedFunc) bool { return a.due < b.due }, func(p *delayedFunc) *int { return &p.index })
	return taskRunner{env: e, submit: submit, callbacks: make(map[RequestID]func(result)), delayed: pauses}
}

// enqueue has some work done later in this Step.
func (tr *taskRunner) enqueue(then func()) { tr.ready = append(tr.ready, then) }

// schedule has some work done after a while.
func (tr *taskRunner) schedule(d time.Duration, then func()) *delayedFunc {
	p := &delayedFunc{due: tr.mono + d, then: then}
	tr.delayed.Push(p)
	return p
}

// unschedule drops paused work, if it still waits.
func (tr *taskRunner) unschedule(p *delayedFunc) {
	if p != nil && p.then != nil {
		tr.delayed.Remove(p.index)
		p.then = nil
	}
}

// run does all that is due, and tells whether there was anything.
func (tr *taskRunner) run() (some bool) {
	for items := tr.delayed.Items(); len(items) > 0 && (items[0].due <= tr.mono || tr.abandoned); items = tr.delayed.Items() {
		tr.enqueue(items[0].then)
		tr.unschedule(items[0])
	}
	for i := 0; i < len(tr.ready); i++ { // it grows meanwhile
		tr.ready[i]()
	}
	some = len(tr.ready) > 0
	clear(tr.ready)
	tr.ready = tr.ready[:0]
	return some
}

// abandon brings all errands to their end, once their requests have been answered.
func (tr *taskRunner) abandon() {
	for tr.abandoned = true; tr.run(); {
	}
}

// due is when run has something to do, not later than latest.
func (tr *taskRunner) due(latest time.Duration) time.Duration {
	if len(tr.ready) > 0 {
		return tr.mono
	}
	if items := tr.delayed.Items(); len(items) > 0 {
		return min(latest, items[0].due)
	}
	return latest
}

// finish takes the result of a request.
func (tr *taskRunner) finish(c *call, r result) {
	if then := tr.callbacks[c.request]; then != nil {
		delete(tr.callbacks, c.request)
		tr.enqueue(func() { then(r) })
	}
}

// internalTask is one line of work.
type internalTask struct {
	*taskRunner
	seen  causal.Context // what it follows, and all that it has met
	after Position       // of all state that its results have revealed
	until time.Duration  // when it tries nothing again
	limit time.Duration  // when its requests end at the latest; zero: each by itself
}

// internalRequest is a request of an errand.
type internalRequest struct {
	key     string
	step    *hidden.Step // nil: a read
	context causal.Context
	decided bool // by the leaseholder, with a quorum
	copies  Copies
}

// issue makes a request, and has then take its result. It must be called from work that errands runs.
func (e *internalTask) issue(q internalRequest, then func(result)) RequestID {
	e.last++
	c := call{
		op: wire.OpGet, key: q.key, slot: shard.SlotOf(q.key), context: q.context.Clone(), step: q.step, copies: q.copies,
		request: internalMark | e.last, after: e.after, limit: e.limit, timer: -1, waitIndex: -1,
	}
	if q.step != nil {
		c.op, c.value = wire.OpStep, q.step.Change.Value // counted while it waits; a forward has the whole step
	}
	if c.when.Asked = q.decided; q.decided && q.step.Kind == hidden.Apply && q.step.Change.If.Asked {
		c.when = q.step.Change.If // losers get turns
	}
	e.callbacks[c.request] = func(r result) {
		if e.after = max(e.after, r.after); r.status.Tells() {
			r.context.MergeInto(&e.seen)
		}
		then(r)
	}
	if e.abandoned {
		e.finish(&c, result{status: wire.StatusRefused, reason: e.refusal})
	} else {
		e.submit(c)
	}
	return c.request
}

// retry does some work again after a moment; false: it is too late for that.
func (e *internalTask) retry(again func()) bool {
	if e.mono >= e.until || e.abandoned {
		return false
	}
	e.schedule(e.config.HeartbeatInterval/8, again)
	return true
}

// submit routes the request of an errand.
func (m *Machine) submit(c call) {
	m.current = c
	if status, reason := m.notServing(); status != 0 {
		m.answer(&m.current, result{status: status, reason: reason})
		return
	}
	m.route(&m.current)
}

// runTasks ends a Step. What errands do may end the waits of other calls, and their answers may be those of errands.
func (m *Machine) runTasks() {
	for m.releaseHeld() || m.tasks.run() {
		m.contests.advance()
		m.lister.notify()
	}
}
