// Package policy decides where a client sends a request, how long it waits, and when it retries. It does no IO and reads
// no clock, and the caller must serialize its calls.
//
// The rules are in docs/store/failover.md. The Python and TypeScript clients have the same module, and
// testdata/scenarios.txt tests all three.
//
// # Reading order
//
//	policy.go  what a client knows about each address; the retry budget
//	route.go   the attempts of one call
//	probe.go   probes, and when a request is abandoned
package policy

import (
	"slices"
	"time"
)

const (
	failurePenalty  = 2 * time.Second // how long other endpoints are preferred after a failure
	noQuorumPenalty = 5 * time.Second // how long a report of a missing quorum holds

	retryBurst    = 256                   // the size of the retry budget
	retryInterval = 20 * time.Millisecond // the time in which the budget regains one retry
)

type health uint8

const (
	responsive health = iota
	silent            // its last response did not arrive in time
	down              // it is unreachable, and not merely slow
)

// Endpoint is an address at which the client reaches the cluster. The caller sets the exported fields.
type Endpoint struct {
	Handle      any           // the caller's state for the address
	Name        string        // the address by which the members know its node; "" if unknown
	Shard       string        // "" if none or unknown
	Indirect    bool          // it is not its node's own address, so each connection may reach another node
	OtherRegion bool          // the client has a region, and the node is not known to be in it
	OtherZone   bool          // the same for the zone
	Latency     time.Duration // of the last discovery; 0 if unknown
	Rank        uint32        // a random tie-breaker that spreads clients over equally good endpoints

	health   health
	lagging  bool
	failedAt time.Time

	noQuorumAt map[string]time.Time // its last report, by shard, or "" for an unknown one

	probing    bool
	probeBegan time.Time
	probeEnded time.Time
	probe      ProbeResult
}

// IsResponsive reports whether e has responded since it last failed to.
func (e *Endpoint) IsResponsive() bool { return e.health == responsive }

// MarkDown records that a discovery could not reach e.
func (e *Endpoint) MarkDown() {
	e.health = down
	e.Latency = 0
}

func (e *Endpoint) hasFailed(now time.Time) bool { return within(now, e.failedAt, failurePenalty) }

// lacksQuorum reports whether e is assumed to have no quorum of the given shard, or of some shard if that is "".
func (e *Endpoint) lacksQuorum(now time.Time, shard string) bool {
	for id, at := range e.noQuorumAt {
		if (shard == "" || shard == id) && within(now, at, noQuorumPenalty) {
			return true
		}
	}
	return e.probe == Isolated && (shard == "" || shard == e.Shard)
}

// within reports whether t is set, and less than d before now.
func within(now, t time.Time, d time.Duration) bool { return !t.IsZero() && now.Sub(t) < d }

// Policy is what a client has learned from all its calls. The zero value knows nothing.
type Policy struct {
	Endpoints []*Endpoint

	leaders     map[string]string // by shard, the name of its leader
	latency     time.Duration     // the moving average of the response time
	lastFailure time.Time
	refilledAt  time.Time // when the retry budget is full again
}

// Heard records a response of any kind from e. leader is the leader that it names for its shard, or "".
func (p *Policy) Heard(e *Endpoint, lagging bool, leader string) {
	e.health = responsive
	e.lagging = lagging
	if leader == "" {
		return
	}
	if p.leaders == nil {
		p.leaders = map[string]string{}
	}
	p.leaders[e.Shard] = leader
}

// Served records that a request got its result after the given time. That earns one retry.
func (p *Policy) Served(took time.Duration) {
	p.latency += (took - p.latency) / 8
	p.refilledAt = p.refilledAt.Add(-retryInterval)
}

// UsualTime returns the time within which a healthy node nearly always responds.
func (p *Policy) UsualTime() time.Duration { return 4*p.latency + 30*time.Millisecond }

// TakeRetry takes one retry from the budget, and reports whether there was one.
func (p *Policy) TakeRetry(now time.Time) bool {
	if p.refilledAt.Before(now) {
		p.refilledAt = now
	}
	if p.refilledAt.Sub(now) > (retryBurst-1)*retryInterval {
		return false
	}
	p.refilledAt = p.refilledAt.Add(retryInterval)
	return true
}

// DiscoveryInterval returns the time from the discovery that ended at last to the next one.
func (p *Policy) DiscoveryInterval(last time.Time) time.Duration {
	switch {
	case within(last, p.lastFailure, failurePenalty):
		return time.Second
	case slices.ContainsFunc(p.Endpoints, func(e *Endpoint) bool { return e.lagging }):
		return 5 * time.Second
	}
	return 30 * time.Second
}

// leaderOf returns the name of the presumed leader of a shard, or "". An unknown shard has a leader only if there is no
// second shard. Otherwise the leaders would have to forward the commands of other shards.
func (p *Policy) leaderOf(shard string) string {
	if shard != "" {
		return p.leaders[shard]
	}
	for _, e := range p.Endpoints {
		if shard == "" {
			shard = e.Shard
		} else if e.Shard != "" && e.Shard != shard {
			return ""
		}
	}
	if shard == "" {
		return ""
	}
	return p.leaders[shard]
}
