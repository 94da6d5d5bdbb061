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

// errandMark tells the request of an errand from those of clients and imports.
const errandMark RequestID = 3 << 62

// errands runs the work that is due, one piece after the other, at the end of a Step.
type errands struct {
	*env
	submit func(call) // routes a call, which comes back to finish

	last      RequestID
	open      map[RequestID]func(result) // what follows on each request
	ready     []func()
	pauses    heap.Heap[*pausedWork]
	abandoned bool // this life serves no more: every request fails, and no pause is kept
}

type pausedWork struct {
	due   time.Duration
	then  func()
	place int
}

func newErrands(e *env, submit func(call)) errands {
	pauses := heap.New(func(a, b *pausedWork) bool { return a.due < b.due }, func(p *pausedWork) *int { return &p.place })
	return errands{env: e, submit: submit, open: make(map[RequestID]func(result)), pauses: pauses}
}

// soon has some work done later in this Step.
func (es *errands) soon(then func()) { es.ready = append(es.ready, then) }

// pause has some work done after a while.
func (es *errands) pause(d time.Duration, then func()) *pausedWork {
	p := &pausedWork{due: es.mono + d, then: then}
	es.pauses.Push(p)
	return p
}

// skip drops paused work, if it still waits.
func (es *errands) skip(p *pausedWork) {
	if p != nil && p.then != nil {
		es.pauses.Remove(p.place)
		p.then = nil
	}
}

// run does all that is due, and tells whether there was anything.
func (es *errands) run() (some bool) {
	for items := es.pauses.Items(); len(items) > 0 && (items[0].due <= es.mono || es.abandoned); items = es.pauses.Items() {
		es.soon(items[0].then)
		es.skip(items[0])
	}
	for i := 0; i < len(es.ready); i++ { // it grows meanwhile
		es.ready[i]()
	}
	some = len(es.ready) > 0
	clear(es.ready)
	es.ready = es.ready[:0]
	return some
}

// abandon brings all errands to their end, once their requests have been answered.
func (es *errands) abandon() {
	for es.abandoned = true; es.run(); {
	}
}

// due is when run has something to do, not later than latest.
func (es *errands) due(latest time.Duration) time.Duration {
	if len(es.ready) > 0 {
		return es.mono
	}
	if items := es.pauses.Items(); len(items) > 0 {
		return min(latest, items[0].due)
	}
	return latest
}

// finish takes the result of a request.
func (es *errands) finish(c *call, r result) {
	if then := es.open[c.request]; then != nil {
		delete(es.open, c.request)
		es.soon(func() { then(r) })
	}
}

// errand is one line of work.
type errand struct {
	*errands
	seen  causal.Context // what it follows, and all that it has met
	after Position       // of all state that its results have revealed
	until time.Duration  // when it tries nothing again
	limit time.Duration  // when its requests end at the latest; zero: each by itself
}

// query is a request of an errand.
type query struct {
	key     string
	step    *hidden.Step // nil: a read
	context causal.Context
	decided bool // by the leaseholder, with a quorum
	copies  Copies
}

// ask makes a request, and has then take its result. It must be called from work that errands runs.
func (e *errand) ask(q query, then func(result)) RequestID {
	e.last++
	c := call{
		op: wire.OpGet, key: q.key, slot: shard.SlotOf(q.key), context: q.context.Clone(), step: q.step, copies: q.copies,
		request: errandMark | e.last, after: e.after, limit: e.limit, timer: -1, inLine: -1,
	}
	if q.step != nil {
		c.op, c.value = wire.OpStep, q.step.Change.Value // counted while it waits; a forward has the whole step
	}
	if c.when.Asked = q.decided; q.decided && q.step.Kind == hidden.Apply && q.step.Change.If.Asked {
		c.when = q.step.Change.If // losers get turns
	}
	e.open[c.request] = func(r result) {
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
func (e *errand) retry(again func()) bool {
	if e.mono >= e.until || e.abandoned {
		return false
	}
	e.pause(e.config.HeartbeatInterval/8, again)
	return true
}

// submit routes the request of an errand.
func (m *Machine) submit(c call) {
	m.current = c
	if status, reason := m.obstacle(); status != 0 {
		m.answer(&m.current, result{status: status, reason: reason})
		return
	}
	m.route(&m.current)
}

// runErrands ends a Step. What errands do may end the waits of other calls, and their answers may be those of errands.
func (m *Machine) runErrands() {
	for m.releaseHeld() || m.errands.run() {
		m.contests.advance()
		m.lister.notify()
	}
}
