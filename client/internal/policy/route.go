package policy

import (
	"slices"
	"time"
)

// The pause between two rounds starts at MinBackoff, and doubles up to MaxBackoff.
const (
	MinBackoff = 50 * time.Millisecond
	MaxBackoff = time.Second
)

const (
	// An indirect endpoint must refuse a call maxRefusals times before it counts as having no quorum. For NoQuorumPenalty
	// after that, minRefusals suffice.
	maxRefusals = 12
	minRefusals = 3

	refusalAge = time.Second // an older refusal does not count in a new round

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
	Fresher         // a read has a result from a node without a quorum, and tries only endpoints that may have one
)

// Failure is the reason why an attempt did not end its call.
type Failure uint8

// Failures.
const (
	NoQuorum    Failure = iota + 1 // the node refused the request, or served a read, without a quorum
	Rejected                       // the node responded with another transient error
	Unanswered                     // the client stopped waiting, or the call was canceled
	Unreachable                    // the connection failed, or the node hangs
)

// Route is the state of one call, which tries each endpoint once in a round. The caller keeps the exported fields
// current.
type Route struct {
	Shard       string // of the first key; "" if unknown
	SeveralKeys bool   // other shards may be involved too
	Goal        Goal
	MayFallBack bool      // the call can do without a quorum if it finds none
	First       *Endpoint // if set, it comes first while it is responsive

	tried    []*Endpoint // in this round
	rejected []*Endpoint // likewise
	refusals []refusal
	backoff  time.Duration
}

type refusal struct {
	by *Endpoint
	at time.Time
}

// Refusals returns how often e has told the call that it has no quorum.
func (r *Route) Refusals(e *Endpoint) (count int) {
	for _, refusal := range r.refusals {
		if refusal.by == e {
			count++
		}
	}
	return count
}

// Try records that the call sends its request to e.
func (r *Route) Try(e *Endpoint) { r.tried = append(r.tried, e) }

// Backoff returns the next pause. After it, the call needs [Policy.TakeRetry] for a new round, or else pauses again.
func (r *Route) Backoff() time.Duration {
	r.backoff = min(max(MinBackoff, 2*r.backoff), MaxBackoff)
	return r.backoff
}

// NewRound lets the call try every endpoint again.
func (r *Route) NewRound(now time.Time) {
	r.tried = nil
	r.rejected = nil
	var kept []refusal
	for _, f := range r.refusals {
		// The refusals of an indirect endpoint add up while they continue, because other failures may interrupt them.
		continues := func(later refusal) bool { return later.by == f.by && within(now, later.at, NoQuorumPenalty) }
		if within(now, f.at, refusalAge) || f.by.Indirect && slices.ContainsFunc(r.refusals, continues) {
			kept = append(kept, f)
		}
	}
	r.refusals = kept
}

// FallBack starts a round that needs no quorum. A later search for one starts from the beginning.
func (r *Route) FallBack() {
	r.tried = nil
	r.rejected = nil
	r.refusals = nil
}

// Failed records that an attempt at e has failed after the given time.
func (p *Policy) Failed(now time.Time, r *Route, e *Endpoint, failure Failure, took time.Duration) {
	switch failure {
	case NoQuorum:
		e.recordNoQuorum(now, r)
	case Rejected:
		r.rejected = append(r.rejected, e)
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

func (e *Endpoint) recordNoQuorum(now time.Time, r *Route) {
	if !e.lacksQuorum(now, "") {
		e.noQuorumSince = now
		e.noQuorumAt = nil
	}
	if e.noQuorumAt == nil {
		e.noQuorumAt = map[string]time.Time{}
	}
	e.noQuorumAt[r.Shard] = now
	r.refusals = append(r.refusals, refusal{e, now})
	if r.Refusals(e) == maxRefusals {
		e.searchedAt = now
	}
}

// Next returns the endpoint for the next attempt, or nil at the end of the round.
func (p *Policy) Next(now time.Time, r *Route) *Endpoint {
	untried := func(e *Endpoint) bool { return !slices.Contains(r.tried, e) }
	searching := r.Goal == Fresher || r.MayFallBack && len(r.refusals) > 0
	if !searching {
		return p.best(now, r, p.Endpoints, untried)
	}
	replicas := p.reachableReplicas(r)
	promising := func(e *Endpoint) bool { return untried(e) && (r.Goal != Fresher || e.MayBeFresh(now, r)) }
	if e := p.best(now, r, replicas, promising); e != nil {
		return e
	}
	if e := p.best(now, r, replicas, func(e *Endpoint) bool { return r.shouldRepeat(now, e) }); e != nil || r.Goal == Fresher {
		return e
	}
	return p.best(now, r, p.Endpoints, untried)
}

// MayBeFresh reports whether a read that already has a result has reason to wait for e.
func (e *Endpoint) MayBeFresh(now time.Time, r *Route) bool {
	return e.health == responsive && !e.lacksQuorum(now, r.Shard)
}

// shouldRepeat reports whether e has refused each attempt, but a new connection to it may reach a node with a quorum.
func (r *Route) shouldRepeat(now time.Time, e *Endpoint) bool {
	attempts := 0
	for _, tried := range r.tried {
		if tried == e {
			attempts++
		}
	}
	return attempts > 0 && r.Refusals(e) >= attempts && !r.IsRuledOut(now, e)
}

// IsRuledOut reports whether e has refused the call often enough to show that it leads to no quorum.
func (r *Route) IsRuledOut(now time.Time, e *Endpoint) bool {
	searched := within(now, e.searchedAt, NoQuorumPenalty)
	switch {
	case !e.Indirect, searched && r.Goal == Fresher:
		return r.Refusals(e) > 0
	case searched:
		return r.Refusals(e) >= minRefusals
	}
	return r.Refusals(e) >= maxRefusals
}

// best returns the preferred one of the eligible endpoints, or nil.
func (p *Policy) best(now time.Time, r *Route, endpoints []*Endpoint, eligible func(*Endpoint) bool) (best *Endpoint) {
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
	for _, e := range endpoints {
		if !eligible(e) {
			continue
		}
		isFar := func(margin time.Duration) bool { return e.Latency == 0 || e.Latency > 2*nearest+margin }
		cost := costOf(
			e.health == down,
			e.health == silent,
			e != r.First,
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

// reachableReplicas returns the endpoints that know whether the call's shard has a quorum. These are its reachable
// replicas, or all reachable endpoints if it has none or is unknown.
func (p *Policy) reachableReplicas(r *Route) []*Endpoint {
	reachable := slices.DeleteFunc(slices.Clone(p.Endpoints), func(e *Endpoint) bool { return e.health == down })
	isReplica := func(e *Endpoint) bool { return e.Shard == r.Shard }
	if r.Shard == "" || r.SeveralKeys || !slices.ContainsFunc(reachable, isReplica) {
		return reachable
	}
	// An isolated node does not list the others, so a node whose shard is unknown may be a replica too.
	return slices.DeleteFunc(reachable, func(e *Endpoint) bool { return !isReplica(e) && e.Shard != "" })
}

// Verdict is the state of a call's search for a quorum.
type Verdict uint8

// Verdicts.
const (
	Possible  Verdict = iota // some endpoint may have a quorum
	Pending                  // a probe in flight will decide
	Exhausted                // no reachable node has a quorum, so the call may fall back
)

// Search returns the state of the call's search for a quorum.
func (p *Policy) Search(now time.Time, r *Route) Verdict {
	// Another failure at an indirect endpoint concerns only one of its nodes.
	unfinished := func(f refusal) bool { return !r.IsRuledOut(now, f.by) }
	if len(r.refusals) == 0 || slices.ContainsFunc(r.refusals, unfinished) {
		return Possible
	}
	verdict := Exhausted
	for _, e := range p.reachableReplicas(r) {
		switch {
		case r.IsRuledOut(now, e):
		case !slices.Contains(r.rejected, e):
			return Possible
		case e.probing:
			verdict = Pending
		case e.probe == Ready: // it is only busy, unlike a node that is starting or was deleted
			return Possible
		}
	}
	return verdict
}
