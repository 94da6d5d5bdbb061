package core

import "github.com/sequitur-kv/sequitur/core/causal"

// One event can end the wait of thousands of calls: the end of a catch-up, a missing write, or a new configuration. A
// step resumes only Limits.ResumedBytes of them. The others stay parked in waitingCalls.ready for the next steps.

// resumeOverhead is the cost of resuming a call apart from its key and value, in bytes.
const resumeOverhead = 4 << 10

// admitResumedCall reports whether this step may resume the parked call c. If not, it queues c for a later step.
func (m *Machine) admitResumedCall(c *call) bool {
	if m.resumedBytes < m.config.Limits.ResumedBytes {
		m.resumedBytes += resumeOverhead + c.payloadBytes()
		return true
	}
	m.waiting.removeFromStateIndex(c)
	c.missing = causal.Dot{}
	m.waiting.ready.add(c)
	return false
}

func (m *Machine) hasReadyCalls() bool { return m.waiting.ready.len() > 0 && m.configuration != nil }

// IsRequestQueued reports whether a local client's request waits only for a later step, because the last one has resumed
// as many requests as Limits.ResumedBytes allows.
func (m *Machine) IsRequestQueued(id RequestID) bool {
	c := m.waiting.byRequestID[id]
	return c != nil && m.waiting.ready.contains(c) && m.resumedBytes >= m.config.Limits.ResumedBytes
}

// resumeReadyCalls resumes the next batch of the calls that admitResumedCall has queued.
func (m *Machine) resumeReadyCalls() {
	if !m.hasReadyCalls() {
		return
	}
	for _, c := range m.waiting.ready.all() {
		if m.resumedBytes >= m.config.Limits.ResumedBytes {
			return
		}
		if m.waiting.ready.contains(c) && m.admitResumedCall(c) {
			m.waiting.ready.remove(c)
			m.routeCall(c)
		}
	}
}
