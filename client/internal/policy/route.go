package policy

import "time"

// The pause between two rounds starts at MinBackoff, and doubles up to MaxBackoff.
const (
	MinBackoff = 50 * time.Millisecond
	MaxBackoff = time.Second
)

const (
	// maxFresherAttempts is how often a watch tries an indirect endpoint, where each connection may reach another node.
	maxFresherAttempts = 12

	// An endpoint is near if its latency is at most twice the lowest, plus a margin for the noise of one measurement.
	nearMargin   = time.Millisecond
	leaderMargin = 10 * time.Millisecond
)

// Goal is what a call wants from a node, beyond being responsive and near.
type Goal uint8

// Goals.
const (
	AnyNode    Goal = iota
	WithQuorum      // endpoints without a quorum come late
	Leader          // likewise, and the leader comes first among the replicas of a zone
	Fresher         // a watch is at a node without a quorum, and tries only endpoints that may have one
)

// Failure is the reason why an attempt did not end its call.
type Failure uint8

// Failures.
const (
	NoQuorum    Failure = iota + 1 // the node has no quorum
	Rejected                       // the node responded with another transient error
	Unanswered                     // the client stopped waiting, or the call was canceled
	Unreachable                    // the connection failed, or the node hangs
)

// Route is the state of one call, which tries each endpoint once in a round. The caller keeps the exported fields
// current.
type Route struct {
	Shard string // of the first key; "" if unknown
	Goal  Goal

	tried   []*Endpoint // in this round
	backoff time.Duration
}

// Try records that the call sends its request to e.
func (r *Route) Try(e *Endpoint) { r.tried = append(r.tried, e) }

// Backoff returns the next pause. After it, the call needs [Policy.TakeRetry] for a new round, or else pauses again.
func (r *Route) Backoff() time.Duration {
	r.backoff = min(max(MinBackoff, 2*r.backoff), MaxBackoff)
	return r.backoff
}

// NewRound lets the call try every endpoint again.
func (r *Route) NewRound() { r.tried = nil }

// Failed records that an attempt at e has failed after the given time.
func (p *Policy) Failed(now time.Time, r *Route, e *Endpoint, failure Failure, took time.Duration) {
	switch failure {
	case NoQuorum:
		if !e.lacksQuorum(now, "") || e.noQuorumAt == nil {
			e.noQuorumAt = map[string]time.Time{}
		}
		e.noQuorumAt[r.Shard] = now
	case Rejected:
		e.failedAt = now
	case Unanswered:
		e.health = max(e.health, silent)
		if took < p.UsualTime() { // probably the caller's haste, so any response restores e
			return
		}
		e.failedAt = now
	case Unreachable:
		e.health = down
		e.failedAt = now
	}
	p.lastFailure = now
}

// Next returns the endpoint for the next attempt, or nil at the end of the round.
func (p *Policy) Next(now time.Time, r *Route) *Endpoint {
	untried := func(e *Endpoint) bool { return r.attempts(e) == 0 }
	if r.Goal != Fresher {
		return p.best(now, r, untried)
	}
	promising := func(e *Endpoint) bool { return untried(e) && e.health == responsive && !e.lacksQuorum(now, r.Shard) }
	if e := p.best(now, r, promising); e != nil {
		return e
	}
	return p.best(now, r, func(e *Endpoint) bool {
		return e.Indirect && e.health != down && !untried(e) && r.attempts(e) < maxFresherAttempts
	})
}

// attempts returns how often the call has tried e in this round.
func (r *Route) attempts(e *Endpoint) (count int) {
	for _, tried := range r.tried {
		if tried == e {
			count++
		}
	}
	return count
}

// best returns the preferred one of the eligible endpoints, or nil.
func (p *Policy) best(now time.Time, r *Route, eligible func(*Endpoint) bool) (best *Endpoint) {
	var leader string
	if r.Goal == Leader {
		leader = p.leaderOf(r.Shard)
	}
	var nearest time.Duration
	for _, e := range p.Endpoints {
		if e.Latency > 0 && (nearest == 0 || e.Latency < nearest) {
			nearest = e.Latency
		}
	}
	var lowest uint64
	for _, e := range p.Endpoints {
		if !eligible(e) {
			continue
		}
		isFar := func(margin time.Duration) bool { return e.Latency == 0 || e.Latency > 2*nearest+margin }
		cost := costOf(
			e.health == down,
			e.health == silent,
			r.Goal != AnyNode && e.lacksQuorum(now, r.Shard),
			e.hasFailed(now),
			e.lagging,
			e.OtherRegion,
			r.Shard == "" || e.Shard != r.Shard,
			e.OtherZone,
			leader == "" || e.Name != leader || isFar(leaderMargin),
			isFar(nearMargin),
		)<<32 | uint64(e.Rank)
		if best == nil || cost < lowest {
			best = e
			lowest = cost
		}
	}
	return best
}

// costOf returns a number in which each drawback outweighs all later ones.
func costOf(drawbacks ...bool) (cost uint64) {
	for _, applies := range drawbacks {
		cost *= 2
		if applies {
			cost++
		}
	}
	return cost
}
