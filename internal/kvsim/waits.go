package kvsim

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// A request does not wait for ever, whatever happens elsewhere: the node that was asked answers in time, or is dead.

// waits are the requests that the process of a server has not answered.
type waits struct {
	open  []wait
	now   time.Duration // of the latest step
	wake  time.Duration // that it asked for then
	slept time.Duration // for how long the process did nothing, though it should have
	first time.Duration // of the first step, or when the process came to belong to a store
	awake time.Duration // when the process went on after it had stood still, or seemed to
	ahead time.Duration // by which its wall clock was ahead of the monotonic one in the latest step
}

// wait is a request that waits.
type wait struct {
	number       int32 // of the operation
	since, slept time.Duration
}

// pauseThreshold is how long a process stands still before it notices.
const pauseThreshold = 250 * time.Millisecond

// begin notes a request that was not answered in the step that took it.
func (w *waits) begin(number int32) {
	w.open = append(w.open, wait{number: number, since: w.now, slept: w.slept})
}

// sinceOf is when a request began to wait; one that is taken in this step, now.
func (w *waits) sinceOf(number int32) time.Duration {
	if at := slices.IndexFunc(w.open, func(request wait) bool { return request.number == number }); at >= 0 {
		return w.open[at].since
	}
	return w.now
}

// takes tells whether the latest step took a request. The time does not tell that: after a pause many steps have the same.
func (s *server) takes(number int32) bool {
	return s.input.Kind == core.InputRequest && s.input.Request.ID == core.RequestID(number+1)
}

// backAt is until when requests may wait for what a process has missed, or for who has given up meanwhile.
func (w *waits) backAt(c *core.Config) netsim.Time {
	back := w.first + c.HeartbeatInterval
	if w.awake != 0 {
		back = max(back, w.awake+c.HeartbeatInterval/4)
	}
	return netsim.Time(back)
}

// step notes what a step came to.
func (w *waits) step(now netsim.Clock, output *core.Output) {
	ahead := time.Duration(now.Wall) - now.Mono.Duration()
	if late := now.Mono.Duration() - w.wake; w.wake != 0 {
		w.slept += max(0, late)
		if late > pauseThreshold || ahead-w.ahead > time.Second {
			w.awake = now.Mono.Duration()
		}
	} else {
		w.first = now.Mono.Duration()
	}
	w.now, w.wake, w.ahead = now.Mono.Duration(), output.WakeAt, ahead
}

// judgeWaits judges what still waits after a step: what it waited for may have come.
func (s *server) judgeWaits() {
	for _, request := range s.waits.open {
		if f := &s.run.opStates[request.number]; f.replies == 0 && !f.forwarded && !f.hungUp {
			s.run.checkRules(atWait, observation{server: s, number: request.number})
		}
	}
}

// requestTimeout is how long a request may wait at a node: for an owner to take it, for what it depends on, and for the answer. A
// change waits to be decided, and then for the rest of it. False: there is no bound, as for a reshard, which copies for as long
// as that takes.
func requestTimeout(c *core.Config, op core.Op) (time.Duration, bool) {
	switch {
	case op == wire.OpReshard:
		return 0, false
	case op.Administers():
		return c.AdministrationWait + c.ReshardPatience + c.HeartbeatInterval/2, true // it looks for what is over so often
	case op == wire.OpChange: // the answer to a commit waits a while for its keys
		return c.DependencyWait + 2*c.ForwardTimeout + c.RetryInterval, true
	case op == wire.OpList: // the last part is asked for by then
		return pageTimeout.Duration() + c.DependencyWait + 2*c.ForwardTimeout, true
	default:
		return c.DependencyWait + 2*c.ForwardTimeout, true
	}
}
