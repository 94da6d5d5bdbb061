package harness

import (
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/netsim"
)

// No request waits forever, whatever happens to other nodes: the node that received it either responds in time or
// dies.

// waitTracker tracks the requests that a process has not responded to yet. Its times are readings of the
// monotonic clock of that process.
type waitTracker struct {
	Open  []WaitingRequest
	Now   time.Duration // time of the latest step
	Wake  time.Duration // wake-up time requested by that step
	Slept time.Duration // total time by which wake-ups were late
	First time.Duration // time of the first step, of joining a cluster, or of returning after the others have counted it as down
	Awake time.Duration // when the process resumed after a real or apparent pause
	ahead time.Duration // wall clock minus monotonic clock in the latest step
}

// WaitingRequest is one waiting request.
type WaitingRequest struct {
	Call         *Call
	Since, Slept time.Duration
}

// pauseThreshold is how late a wake-up must be for a process to notice that it was paused.
const pauseThreshold = 250 * time.Millisecond

// addRequest records a request that was not answered in the step that received it.
func (w *waitTracker) addRequest(c *Call) {
	w.Open = append(w.Open, WaitingRequest{Call: c, Since: w.Now, Slept: w.Slept})
}

// recordStep records the timing of a step.
func (w *waitTracker) recordStep(now netsim.Clock, output *core.Output, suspectAfter time.Duration) {
	ahead := time.Duration(now.Wall) - now.Mono.Duration()
	if late := now.Mono.Duration() - w.Wake; w.Wake != 0 {
		w.Slept += max(0, late)
		if late > pauseThreshold || ahead-w.ahead > time.Second {
			w.Awake = now.Mono.Duration()
		}
		if max(late, ahead-w.ahead) > suspectAfter {
			w.First = now.Mono.Duration()
		}
	} else {
		w.First = now.Mono.Duration()
	}
	w.Now = now.Mono.Duration()
	w.Wake = output.WakeAt
	w.ahead = ahead
}

// checkWaitingRequests checks the requests that are still waiting after a step, since what they wait for may have
// arrived.
func (s *Server) checkWaitingRequests() {
	for _, request := range s.Waits.Open {
		if f := request.Call; f.Replies == 0 && !f.Forwarded && !f.hungUp {
			s.Run.CheckRules(AtWait, s.observationOf(f))
		}
	}
}
