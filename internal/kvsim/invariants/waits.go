package invariants

import (
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// No request waits forever, whatever happens to other nodes: the node that received it either responds in time or
// dies.

// waitTracker tracks the requests that a process has not answered yet.
type waitTracker struct {
	open  []waitingRequest
	now   time.Duration // time of the latest step
	wake  time.Duration // wake-up time requested by that step
	slept time.Duration // total time by which wake-ups were late
	first time.Duration // time of the first step, or of joining a cluster
	awake time.Duration // when the process resumed after a real or apparent pause
	ahead time.Duration // wall clock minus monotonic clock in the latest step
}

// waitingRequest is one waiting request.
type waitingRequest struct {
	number       int32 // plan index of the operation
	since, slept time.Duration
}

// pauseThreshold is how late a wake-up must be for a process to notice that it was paused.
const pauseThreshold = 250 * time.Millisecond

// addRequest records a request that was not answered in the step that received it.
func (w *waitTracker) addRequest(opIndex int32) {
	w.open = append(w.open, waitingRequest{number: opIndex, since: w.now, slept: w.slept})
}

// recordStep records the timing of a step.
func (w *waitTracker) recordStep(now netsim.Clock, output *core.Output) {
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

// checkWaitingRequests checks the requests that are still waiting after a step, since what they wait for may have
// arrived.
func (s *server) checkWaitingRequests() {
	for _, request := range s.waits.open {
		if f := &s.run.opStates[request.number]; f.replies == 0 && !f.forwarded && !f.hungUp {
			s.run.checkRules(atWait, observation{server: s, number: request.number})
		}
	}
}

// requestTimeout returns how long a request may wait at a node: for an owner to accept it, for its dependencies, and
// for the reply. An admin request waits to be decided and then to complete. The second result is false if there is no
// bound, as for a reshard, whose state transfer can take any time.
func requestTimeout(c *core.Config, op core.Op) (time.Duration, bool) {
	switch {
	case op == wire.OpReshard:
		return 0, false
	case op.IsAdministrative():
		return c.AdministrationWait + c.ReshardPatience + c.HeartbeatInterval/2, true // the node polls for completion at this interval
	case op == wire.OpList: // the last part is requested within shell.PageTimeout
		return shell.PageTimeout.Duration() + c.DependencyWait + 2*c.ForwardTimeout, true
	default:
		return c.DependencyWait + 2*c.ForwardTimeout, true
	}
}
