package client

import (
	"context"
	"strings"
	"sync"
	"time"
)

const (
	stallAge           = 5 * time.Second // a healthy watch lags by at most about 2 s
	stallCheckInterval = 250 * time.Millisecond
)

// stallMonitor decides whether a watch has stalled, and why.
type stallMonitor struct {
	mu        sync.Mutex
	asOf      time.Time // when the watch began, or was last up to date with a quorum
	reason    Error
	explained bool // a node has given the reason, which says more than a failed connection to another
}

// start calls report when a stall begins or ends, until ctx ends or stop has returned.
func (m *stallMonitor) start(ctx context.Context, report func(*Error)) (stop func()) {
	m.asOf = time.Now()
	m.reason = Error{
		Code:   Unavailable,
		Reason: "no event has arrived; a shard may be down, or only an unreachable node has a write of the session",
	}
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for stalled := false; ctx.Err() == nil; sleepContext(ctx, stallCheckInterval) {
			if stall := m.current(); stalled != (stall != nil) {
				stalled = !stalled
				report(stall)
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// current returns the reason for the stall, or nil if there is none.
func (m *stallMonitor) current() *Error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if time.Since(m.asOf) <= stallAge {
		return nil
	}
	return new(m.reason)
}

// recordEvent records an event from n that completes a step or is a heartbeat.
func (m *stallMonitor) recordEvent(n *node, e *watchEvent) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.reason = Error{Code: Unavailable, Node: n.baseURL}
	m.explained = len(e.NoQuorum) > 0
	if m.explained {
		m.reason.Reason = "the node sees no quorum of shard " + strings.Join(e.NoQuorum, ", ")
		return
	}
	m.reason.Reason = "the events are late; the node is out of contact with other members, or the loop over the steps is slow"
	m.asOf = e.asOf
}

// recordFailure records the error that has ended a stream, or prevented one.
func (m *stallMonitor) recordFailure(err *Error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err.Cause == nil || !m.explained {
		m.reason = *err
		m.explained = err.Cause == nil
	}
}
