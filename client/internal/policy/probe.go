package policy

import (
	"slices"
	"time"
)

const (
	// ProbeTime is the timeout of a probe, the least time between two probes of an endpoint, and how long a request
	// waits before it causes any.
	ProbeTime = time.Second

	maxSilence   = 30 * time.Second // after this time a request leaves a hung node, even if no other responds
	probedOthers = 2                // how many alternatives a waiting request probes
)

// ProbeResult is the result of a request for /readyz. The zero value stands for none.
type ProbeResult uint8

// Results of a probe.
const (
	Missed   ProbeResult = iota + 1 // no response arrived within ProbeTime
	Foreign                         // the address leads to another cluster
	Unready                         // any other response than the following
	Isolated                        // the node has no quorum of its shard
	Ready
)

// Probed records the result of a probe.
func (e *Endpoint) Probed(now time.Time, result ProbeResult) {
	e.probing = false
	e.probeEnded = now
	e.probe = result
	if result >= Unready {
		e.health = responsive
	} else {
		e.health = max(e.health, silent)
	}
}

// beginProbes returns the endpoints that may be probed now, and marks their probes as in flight.
func beginProbes(now time.Time, endpoints []*Endpoint) (begun []*Endpoint) {
	for _, e := range endpoints {
		if !e.probing && !within(now, e.probeBegan, ProbeTime) {
			e.probing = true
			e.probeBegan = now
			begun = append(begun, e)
		}
	}
	return begun
}

// DueProbes returns the endpoints that the caller must now probe in the background. Call it at the start of a round,
// and after a failure. Endpoints that are down are left to the discovery.
func (p *Policy) DueProbes(now time.Time) []*Endpoint {
	var suspects []*Endpoint
	for _, e := range p.Endpoints {
		if e.health != down && (e.health == silent || e.hasFailed(now) || e.lacksQuorum(now, "")) {
			suspects = append(suspects, e)
		}
	}
	return beginProbes(now, suspects)
}

// siblings returns the other reachable replicas of the shard of e, or of any shard if that is unknown.
func (p *Policy) siblings(e *Endpoint) []*Endpoint {
	return slices.DeleteFunc(slices.Clone(p.Endpoints), func(other *Endpoint) bool {
		return other == e || e.Shard != "" && other.Shard != e.Shard || other.health == down
	})
}

// Wait is a request in flight.
type Wait struct {
	At       *Endpoint
	Since    time.Time     // when it should have arrived
	Patience time.Duration // after this time it may leave even a node that passes its probes; 0 for never
	Keyed    bool          // it is a command with an idempotency key
	Urgent   bool          // it renews a lease, so it needs no retry from the budget, and suspects its connection sooner

	missedAt time.Time // when At was last seen to miss a probe
}

// CommandPatience returns the patience for a command that is safe to retry. It allows for an election.
func (p *Policy) CommandPatience() time.Duration { return max(4*time.Second, 10*p.latency) }

// Review decides about a request that is still waiting. It returns the failure with which to abandon the request, or
// else 0 and the endpoints that the caller must now probe in the background.
func (p *Policy) Review(now time.Time, w *Wait) (Failure, []*Endpoint) {
	waited := now.Sub(w.Since)
	overdue := w.Patience > 0 && waited >= w.Patience
	if waited < ProbeTime && !overdue {
		return 0, nil
	}
	resultOf := func(e *Endpoint) ProbeResult {
		if e.probeEnded.After(w.Since) && within(now, e.probeEnded, 2*ProbeTime) {
			return e.probe
		}
		return 0
	}
	others := slices.DeleteFunc(slices.Clone(p.Endpoints), func(e *Endpoint) bool { return e == w.At })
	otherResponds := slices.ContainsFunc(others, func(e *Endpoint) bool { return resultOf(e) >= Unready })
	own := resultOf(w.At)
	if own == Foreign || own == Missed && (otherResponds || waited >= maxSilence) {
		return Unreachable, nil
	}
	if own == Missed {
		w.missedAt = now
	}

	// A node that is back, and still does not respond to the request, has probably lost the connection.
	repeatable := w.Keyed || w.Patience > 0
	returned := repeatable && own >= Unready && !w.missedAt.IsZero() && !within(now, w.missedAt, ProbeTime)
	siblingReady := slices.ContainsFunc(p.siblings(w.At), func(e *Endpoint) bool { return resultOf(e) == Ready })
	isolated := w.Keyed && (own == Isolated || own == Unready) && siblingReady
	stuck := own >= Unready && p.suspectsConnection(w, waited, overdue)
	slow := overdue && otherResponds
	if (returned || isolated || stuck || slow) && (w.Urgent || p.TakeRetry(now)) {
		return Unanswered, nil
	}

	targets := append([]*Endpoint{w.At}, nextAlternatives(others)...)
	if own == Isolated || own == Unready {
		targets = append(targets, p.siblings(w.At)...)
	}
	return 0, beginProbes(now, targets)
}

// suspectsConnection reports whether a request should get a new connection to an endpoint that passes its probes. Its own
// may have broken silently or, behind a load balancer, lead to a hung node.
func (p *Policy) suspectsConnection(w *Wait, waited time.Duration, overdue bool) bool {
	if w.At.Indirect {
		return overdue || w.Keyed && waited >= 2*p.CommandPatience()
	}
	return overdue && (w.Urgent || waited >= p.CommandPatience())
}

// nextAlternatives returns the endpoints among others that a waiting request probes. Unresponsive ones take turns, so
// that the first to return is found. It reorders its argument.
func nextAlternatives(others []*Endpoint) []*Endpoint {
	turn := func(e *Endpoint) time.Time {
		if e.health == responsive {
			return time.Time{}
		}
		return e.probeEnded
	}
	slices.SortStableFunc(others, func(a, b *Endpoint) int { return turn(a).Compare(turn(b)) })
	return others[:min(probedOthers, len(others))]
}
