package core

import "github.com/sequitur-kv/sequitur/core/causal"

// One event can end the wait of thousands of calls: the end of a catch-up, a missing write, or a new configuration. A
// step resumes only Limits.ResumedBytes of them. The others stay parked in waitingCalls.ready for the next steps.

// resumeOverhead is the cost of resuming a call apart from its key and value, in bytes.
const resumeOverhead = 4 << 10

func (rt *callRouter) beginStep() { rt.resumedBytes = 0 }

// admitResumedCall reports whether this step may resume the parked call c. If not, it queues c for a later step.
func (rt *callRouter) admitResumedCall(c *call) bool {
	if rt.resumedBytes < rt.config.Limits.ResumedBytes {
		rt.resumedBytes += resumeOverhead + c.payloadBytes()
		return true
	}
	rt.waiting.removeFromStateIndex(c)
	c.missing = causal.Dot{}
	rt.waiting.ready.add(c)
	return false
}

func (rt *callRouter) hasReadyCalls() bool {
	return rt.waiting.ready.len() > 0 && rt.configuration != nil
}

// resumeReadyCalls resumes the next batch of the calls that admitResumedCall has queued.
func (rt *callRouter) resumeReadyCalls() {
	if !rt.hasReadyCalls() {
		return
	}
	for _, c := range rt.waiting.ready.all() {
		if rt.resumedBytes >= rt.config.Limits.ResumedBytes {
			return
		}
		if rt.waiting.ready.contains(c) && rt.admitResumedCall(c) {
			rt.waiting.ready.remove(c)
			rt.routeCall(c)
		}
	}
}
