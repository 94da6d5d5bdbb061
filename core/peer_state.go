package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// peerState is this node's knowledge of another member. Only the methods of each part assign its fields.
type peerState struct {
	peerMembership
	peerContact
	peerHeartbeats
	peerNotices
	peerJumpNotices
	peerClock
	peerReports
	peerTransfers
}

// beginBoot records that the peer has started a new process, which has a new monotonic clock.
func (p *peerState) beginBoot(boot uint64) {
	p.peerHeartbeats.beginBoot()
	p.peerNotices.beginBoot(boot)
	p.peerClock.beginBoot()
	p.peerReports.beginBoot()
}

// beginEpoch forgets the state that is valid only within one epoch.
func (p *peerState) beginEpoch() {
	p.setLeads(false)
	p.peerReports.beginEpoch()
	p.peerTransfers.beginEpoch()
}

// hasDurableWrite reports whether the peer has reported the write as durable.
func (p *peerState) hasDurableWrite(slot shard.Slot, dot causal.Dot) bool {
	return p.have.At(slot).Covers(dot) || p.report != nil && p.report.Have.At(slot).Covers(dot)
}

// durableCoverage returns all the writes that the peer has reported as durable, in heartbeats or in its durability
// report. A slot may appear twice in the result.
func (p *peerState) durableCoverage() causal.Coverage {
	if p.report == nil {
		return p.have
	}
	return slices.Concat(p.have, p.report.Have)
}

// peerMembership holds the version of a peer's configuration, and its role in the logs.
type peerMembership struct {
	epoch          uint64         // highest epoch that it is known to have
	configs        throttle       // configurations sent because it is behind
	finals         throttle       // configurations sent by shareFinalsOfLogs
	release        release.Number // the release announced since the last request; see upgrade.go
	leads          bool           // an owner of its shard has named it as the leader, when it relayed a command of this node
	keepsVoteUntil time.Duration  // if it is leaving, the end of its wait for the promotion of another member
}

// observeEpoch records the epoch of a message.
func (p *peerMembership) observeEpoch(epoch uint64) { p.epoch = max(p.epoch, epoch) }

func (p *peerMembership) setRelease(n release.Number) { p.release = n }

func (p *peerMembership) setLeads(leads bool) { p.leads = leads }

// keepsVote reports whether less than wait has passed since the first call.
func (p *peerMembership) keepsVote(now, wait time.Duration) bool {
	if p.keepsVoteUntil == 0 {
		p.keepsVoteUntil = now + wait
	}
	return now < p.keepsVoteUntil
}

// throttle spaces out the messages of one kind. The zero value allows one at once.
type throttle struct{ next time.Duration }

// allow reports whether a message may be sent now. If so, the next one must wait for interval.
func (t *throttle) allow(now, interval time.Duration) bool {
	if now < t.next {
		return false
	}
	t.next = now + interval
	return true
}

// siblingReplica is another member that holds some of the same slots as this node.
type siblingReplica struct {
	member int
	slots  shard.Set // slots in common
	serves shard.Set // the subset of slots that it serves
}
