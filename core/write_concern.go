package core

import (
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A plain write is made at one owner. The node that the client contacted then holds the response until enough replicas
// report the write for its write concern. If too few do, the response reports that (§7).

// WriteConcern is a write concern: the number of replicas at which a write must be durable before it is acknowledged.
type WriteConcern uint8

// The write concerns.
const (
	CopiesOne      WriteConcern = iota
	CopiesMajority              // more than half of the replicas: the write survives the loss of all others
	CopiesAll                   // every replica, including those that are down
	CopiesLocal                 // more than half of the replicas in the region of the node that receives the request
	// CopiesDefault is that of a request without options: more than half of the owners. A write that cannot reach them
	// succeeds nevertheless, with Response.Unconfirmed.
	CopiesDefault

	copiesReachable // every owner that is up and has disk space; for the flow control of imports
)

// writeConcernTracker holds responses until their write concern is met.
type writeConcernTracker struct {
	*replicaState
	waiting   *waitingCalls
	collector *tombstoneCollector
	responder *responder

	confirming []*call       // writes waiting for their write concern; may include finished calls
	recheck    bool          // more writes may have become durable since the last scan
	due        time.Duration // earliest time of the next scan
}

// respondWhenConfirmed responds to a request that has been executed, once as many replicas have its write as the client
// requested.
func (cf *writeConcernTracker) respondWhenConfirmed(c *call, r callResult) {
	if !cf.holdResponseIfUnconfirmed(c, &r) {
		cf.responder.respond(c, r)
	}
}

// holdResponseIfUnconfirmed takes the result of a completed write, and holds the response if too few replicas have the
// write for its write concern. It reports whether it did. A deletion that found nothing waits too: a client that
// retries a deletion needs to know that the key will stay deleted.
func (cf *writeConcernTracker) holdResponseIfUnconfirmed(c *call, r *callResult) (waits bool) {
	repeated := c.isImport() && r.status == wire.StatusAnswered
	if c.copies == CopiesOne || c.state == callAwaitingReplicas || r.status > wire.StatusDeleted && !repeated {
		return false
	}
	if c.copies == CopiesMajority && r.isWrite() && cf.isCommitQuorumAMajority(c, r.dot) {
		return false
	}
	if c.copies == CopiesDefault && (r.committed || cf.configuration.Log(r.dot.Replica) != nil) {
		return false
	}
	count := cf.countReplicas(c, r)
	if count.isEnough() {
		return false
	}
	if count.isHopeless || !cf.responder.hasRoomToWait(c, callAwaitingReplicas) {
		cf.markUnconfirmed(c, r)
		return false
	}
	c.result = *r
	c.since = cf.mono
	cf.waiting.dropForwards(c)
	pollAfter := cf.config.HeartbeatInterval / 4
	if c.isImport() {
		pollAfter = min(pollAfter, cf.importPollInterval())
	}
	c = cf.responder.suspendCall(c, callAwaitingReplicas, cf.config.ForwardTimeout, pollAfter)
	c.deadline = cf.mono + cf.config.ForwardTimeout // the full timeout, even if the call has already waited for its owner
	cf.confirming = append(cf.confirming, c)
	cf.probe(ProbeConfirming)
	cf.pollReplicas(c)
	return true
}

// isCommitQuorumAMajority reports whether dot is a write of the shard's open log, and the quorum that has committed it
// is a majority of all replicas. It may be too small while the shard has learners.
func (cf *writeConcernTracker) isCommitQuorumAMajority(c *call, dot causal.Dot) bool {
	l := cf.configuration.Log(dot.Replica)
	return l != nil && l.Stage == view.Serving && len(l.Voters)/2 >= len(cf.replicaMembersFor(c))/2
}

// countedReplicas returns the members that count toward the write concern of c. For CopiesLocal those are the replicas
// in this node's region, unless it has none.
func (cf *writeConcernTracker) countedReplicas(c *call) []int {
	replicas, members := cf.replicaMembersFor(c), cf.configuration.Members
	owners := cf.configuration.Shard(cf.configuration.Layout.Owner(c.slot)).Serving
	if c.copies == CopiesDefault { // as for a command, so that no write waits while a learner copies
		return owners
	}
	if c.copies == copiesReachable {
		return slices.DeleteFunc(slices.Clone(owners), func(i int) bool { return !cf.detector.Up(i) || cf.isDiskFull(i) || cf.hasLowDisk(i) })
	}
	if c.copies == CopiesLocal {
		isRemote := func(i int) bool { return members[i].Location.Region != members[cf.self].Location.Region }
		if local := slices.DeleteFunc(slices.Clone(replicas), isRemote); len(local) > 0 {
			return local
		}
	}
	return replicas
}

// replicaCount compares the replicas that have a write with its write concern.
type replicaCount struct {
	have       int  // the replicas that are known to hold it durably
	want       int  // the number that it requires
	isHopeless bool // it has CopiesDefault, and too few of the others are available
}

func (n replicaCount) isEnough() bool { return n.have >= n.want }

// countReplicas counts the replicas that have the write of c. If the write's replica id has retired, all have it. The
// exception is a writer that was removed or lost its data before the response, whose write may be lost.
func (cf *writeConcernTracker) countReplicas(c *call, r *callResult) replicaCount {
	replicas := cf.countedReplicas(c)
	writer := cf.configuration.Assignment(r.dot.Replica)
	if writer != nil {
		c.writer = writer.Life
	}
	// The call may have found an earlier deletion or import, or a write of a shard log.
	found := c.writer == 0 && (r.status == wire.StatusNotFound || c.needsQuorum() || c.isImport())
	retired := writer == nil && r.dot.Replica < cf.configuration.NextReplica
	everywhere := retired && (found || c.writer != 0 && !cf.configuration.HasEnded(c.writer))
	owners := cf.configuration.Shard(cf.configuration.Layout.Owner(c.slot)).Serving
	var have, ownersHave, expected int
	for _, i := range replicas {
		isWriter := writer != nil && cf.incarnationOf(i) == writer.Life && !cf.isInLaterEpoch(i)
		if everywhere || isWriter || writer != nil && cf.isWriteDurableAt(i, c, r.dot) {
			have++
			if slices.Contains(owners, i) {
				ownersHave++
			}
		} else if cf.isVoterAvailable(i) && !cf.isStalled(i) {
			expected++
		}
	}
	want := max(1, len(replicas)) // there may be no replicas left
	if c.copies == CopiesMajority || c.copies == CopiesLocal || c.copies == CopiesDefault {
		want = len(replicas)/2 + 1
		// The barrier of a command queries only owners, so learners cannot stand in for them.
		if len(owners) > 0 && c.copies == CopiesMajority {
			want = max(want, have-ownersHave+len(owners)/2+1)
		}
	}
	return replicaCount{have: have, want: want, isHopeless: c.copies == CopiesDefault && have+expected < want}
}

// isWriteDurableAt reports whether a member is known to hold the write durably. This node may have applied another
// node's write without having synced it.
func (cf *writeConcernTracker) isWriteDurableAt(member int, c *call, dot causal.Dot) bool {
	if member == cf.self {
		return cf.coversWrite(cf.advertised.have, c, dot)
	}
	p := &cf.peers[member]
	isReported := p.report != nil && cf.coversWrite(p.report.Have, c, dot)
	return isReported || !cf.isInLaterEpoch(member) && cf.coversWrite(p.have, c, dot)
}

// isInLaterEpoch reports whether a member has a newer configuration than this node. It may then have got a write after
// the owners changed and the log was sealed, so its copy does not count toward the owners that this node knows.
func (cf *writeConcernTracker) isInLaterEpoch(member int) bool {
	return member != cf.self && cf.peers[member].epoch > cf.configuration.Epoch
}

// coversWrite reports whether have includes all of the write of c. A step of a transaction can write to several slots,
// of which a state transfer may have brought only some.
func (cf *writeConcernTracker) coversWrite(have causal.Coverage, c *call, dot causal.Dot) bool {
	if !have.At(c.slot).Covers(dot) {
		return false
	}
	return c.step == nil || !slices.ContainsFunc(c.step.Keys, func(key string) bool {
		slot := shard.SlotOf(key)
		return cf.configuration.Layout.Owner(slot) == cf.configuration.Layout.Owner(c.slot) && !have.At(slot).Covers(dot)
	})
}

// pollReplicas requests durability reports from the replicas that have not confirmed the write. Each replica gets one
// request at a time, which serves all waiting writes; writes that arrive meanwhile trigger the next request as soon as
// it responds. A replica that does not have the write when it responds confirms it in a later heartbeat.
//
// Imports do not wait for the pending request, since their window would take that wait for congestion.
func (cf *writeConcernTracker) pollReplicas(c *call) {
	lostAfter := min(cf.config.RetryInterval, cf.config.ForwardTimeout/2) // distant members send no regular heartbeats
	for _, i := range cf.countedReplicas(c) {
		p := &cf.peers[i]
		if i == cf.self || cf.isWriteDurableAt(i, c, c.result.dot) {
			continue
		}
		again := cf.mono - p.reportRequestedAt
		if p.reportPending && again >= cf.config.HeartbeatInterval/4 {
			p.await() // otherwise a distant member would count as up
		}
		overtakes := c.isImport() && c.since > p.reportRequestedAt && again >= cf.importPollInterval()
		if overtakes || again >= lostAfter || !p.reportPending && (c.since > p.reportRequestedAt || again >= cf.config.HeartbeatInterval/4) {
			cf.collector.requestDurabilityReport(i)
		}
	}
}

// importPollInterval returns the time between the polls for imports. It is well below the queueing delay at which their
// window stops growing.
func (cf *writeConcernTracker) importPollInterval() time.Duration { return cf.config.CopyPause / 4 }

// requestScan must be called when more writes may have become durable, or the replicas that count have changed.
func (cf *writeConcernTracker) requestScan() { cf.recheck = true }

// scanTimer is the timer of respondToConfirmedWrites.
func (cf *writeConcernTracker) scanTimer() timer {
	return timerIf(cf.recheck && len(cf.confirming) > 0, cf.due)
}

// respondToConfirmedWrites responds to the writes whose write concern is met, and keeps polling for the others.
func (cf *writeConcernTracker) respondToConfirmedWrites() {
	if !cf.scanTimer().isDue(cf.mono) {
		return
	}
	cf.recheck = false
	waiting := cf.confirming
	cf.confirming = nil
	for _, c := range waiting {
		if c.state != callAwaitingReplicas || !c.isWaiting() {
			continue // already finished or canceled
		}
		if cf.countReplicas(c, &c.result).isEnough() {
			cf.responder.respond(c, c.result)
			continue
		}
		cf.confirming = append(cf.confirming, c)
		cf.pollReplicas(c)
	}
	if n := len(cf.confirming); n > cf.config.Limits.Confirming {
		cf.due = cf.mono + time.Duration(n)*time.Microsecond
	}
}

// checkWaitingWrites returns an error if a write is waiting although its write concern is met, or would not be
// scanned.
func (cf *writeConcernTracker) checkWaitingWrites() error {
	for _, c := range cf.waiting.timers.Items() {
		if c.state == callAwaitingReplicas && !slices.Contains(cf.confirming, c) {
			return fmt.Errorf("write of %q is waiting for replicas, but is missing from the list of such writes", c.key)
		}
	}
	for _, c := range cf.confirming {
		if c.state != callAwaitingReplicas || !c.isWaiting() || cf.recheck {
			continue
		}
		if n := cf.countReplicas(c, &c.result); n.isEnough() {
			return fmt.Errorf("write of %q is still waiting for replicas: %d have it, %d required", c.key, n.have, n.want)
		}
	}
	return nil
}

// markUnconfirmed turns r into the result of a write that took effect but reached too few replicas. Unless the
// write has CopiesDefault, that is StatusUnconfirmed, with the number of replicas known to have the write.
func (cf *writeConcernTracker) markUnconfirmed(c *call, r *callResult) {
	cf.probe(ProbeUnconfirmed)
	if c.copies == CopiesDefault {
		r.unconfirmed = true
		return
	}
	n := cf.countReplicas(c, r)
	r.status = wire.StatusUnconfirmed
	r.reason = fmt.Sprintf("The write took effect, but only %d of its %s confirmed it; %d were requested. It may still reach the others",
		n.have, formatReplicaCountWithVerb(len(cf.countedReplicas(c))), n.want)
	if n.have == 0 && cf.configuration.HasEnded(c.writer) {
		r.reason = reasonMayBeLost
	}
}

const reasonMayBeLost = "The write took effect, but the replica that accepted it is gone, so it may be lost"

// stopWaiting responds to a write that cannot wait any longer. The last replica may have confirmed it in this same Step.
func (cf *writeConcernTracker) stopWaiting(c *call) {
	r := c.result
	if !cf.countReplicas(c, &r).isEnough() {
		cf.markUnconfirmed(c, &r)
	}
	cf.responder.respond(c, r)
}

func formatReplicaCountWithVerb(n int) string {
	if n == 1 {
		return "1 replica has"
	}
	return fmt.Sprintf("%d replicas have", n)
}

// setPeerDiskFull records whether a member's disk is full.
func (cf *writeConcernTracker) setPeerDiskFull(from int, full bool) {
	p := &cf.peers[from]
	if full == p.diskFull {
		return
	}
	p.setDiskFull(full)
	cf.recheck = true
	if full {
		cf.log("%s; sending writes to other replicas until it recovers", cf.describeOutOfSpace(from))
	} else {
		cf.log("%s has free disk space again", cf.addressOf(from))
	}
}
