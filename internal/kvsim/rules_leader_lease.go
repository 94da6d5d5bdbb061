package kvsim

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/mandate"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// leaderLeaseRules check how the leader lease is granted, used and handed over. They are listed as part of the group
// of conditionsRules.
const leaderLeaseRules ruleGroup = "conditions/leader-lease"

// leaseSpan is the range of timestamps of the writes made under one leader lease.
type leaseSpan struct {
	owners      uint64
	ballot      mandate.Ballot
	first, last hlc.Time
}

var _ = leaderLeaseRules.define(rule{
	name: "write.is_later_than_earlier_mandates", spec: 34, scenario: "contended", at: atNewWrite, needsHonestDisk: true,
	description: "A write under a later leader lease has a higher timestamp than all writes under earlier leases, " +
		"including those of a leaseholder that has not noticed the end of its lease.",
	only: func(s *Scenario) bool { return s.Workload.Conditional > 0 },
	check: func(r *run, o *observation) error {
		owners, ballot := o.server.machine.LeaderLease()
		number := int32(o.accepted.Request) - 1
		if ballot == (mandate.Ballot{}) || o.accepted.Anew == nil && (number < 0 || r.plan[number].If == unconditional) {
			return nil
		}
		spans, timestamp, own := runState[[]leaseSpan](r), o.newWrite.order.clock, -1
		for i := range *spans {
			switch other := &(*spans)[i]; {
			case other.owners != owners:
			case other.ballot == ballot:
				own = i
			case other.ballot.Replica == ballot.Replica: // a replica knows its own surviving writes, and a crash may have lost the others
			case other.ballot.Compare(ballot) < 0 && timestamp <= other.last, other.ballot.Compare(ballot) > 0 && timestamp >= other.first:
				return fmt.Errorf("%s gave a conditional write the timestamp %s under the leader lease of %s, but the writes under the lease of %s have timestamps from %s to %s",
					r.names[o.server.index], timestamp, ballot.Time, other.ballot.Time, other.first, other.last)
			}
		}
		if own < 0 {
			*spans = append(*spans, leaseSpan{owners, ballot, timestamp, timestamp})
		} else {
			t := &(*spans)[own]
			t.first, t.last = min(t.first, timestamp), max(t.last, timestamp)
		}
		return nil
	},
})

var _ = leaderLeaseRules.define(rule{
	name: "write.anew_changes_nothing", spec: 34, scenario: "contended", at: atImport, needsHonestDisk: true,
	description: "When a new leaseholder rewrites a key, the value stays the same and expires at most a second " +
		"later.",
	check: func(r *run, o *observation) error {
		v := o.accepted.Anew
		if v == nil || v.Deleted {
			return nil
		}
		var was *writeRecord // the latest earlier write of this value
		for _, dot := range r.oracle.byKey[r.keyIndex(v.Key)] {
			w := r.oracle.lookupWrite(dot)
			if r.plan[w.operation].Op == wire.OpPut && r.plan[w.operation].Value == string(v.Value) && w.order.compare(o.newWrite.order) < 0 &&
				(was == nil || was.order.compare(w.order) < 0) {
				was = w
			}
		}
		switch {
		case was == nil:
			return fmt.Errorf("%s rewrote %s with the value %s, which no client has written", r.names[o.server.index], v.Key, v.Value)
		case (v.TTL == 0) != (r.expiryTime(was) == 0), v.TTL != 0 && v.Expires() > r.expiryTime(was)+hlc.At(1000):
			return fmt.Errorf("%s rewrote %s, which moved its expiry to %s from %s", r.names[o.server.index], was.order.dot, v.Expires(), r.expiryTime(was))
		}
		return nil
	},
})

// leaseVotes records the votes that a process has received for the leader lease that it requested last.
type leaseVotes struct {
	ballot         mandate.Ballot
	lastRound      uint64                        // the round of its latest vote request
	confirmedRound map[view.IncarnationID]uint64 // by voter: the latest round that it has confirmed
	refused        map[view.IncarnationID]bool   // the voters that have voted for a later ballot
	roundAtArrival map[int32]uint64              // by operation: the latest round before the request arrived
	waits          []replicaWait                 // the responses that had to wait for replicas
}

// replicaWait records when a response began to wait for replicas, and how many owners its shard had then.
type replicaWait struct {
	at     netsim.Time
	owners int
}

// ownersAtDecision returns the number of owners that a server's shard had when the server decided an operation.
func (b *leaseVotes) ownersAtDecision(r *run, s *server, number int32) int {
	owners := s.numOwners()
	for _, h := range b.waits {
		if r.plan[number].Copies != core.CopiesOne && h.at >= r.opStates[number].invoked {
			owners = min(owners, h.owners)
		}
	}
	return owners
}

// recordStep records the votes that the current step receives and the vote requests that it sends.
func (b *leaseVotes) recordStep(r *run) {
	if message, ok := receivedBody[*wire.LeaderLease](r); ok && message.Answer && b.confirmedRound != nil {
		if message.Ballot == b.ballot {
			b.confirmedRound[r.received.From] = max(b.confirmedRound[r.received.From], message.Round)
		} else if message.Ballot.Compare(b.ballot) > 0 {
			b.refused[r.received.From] = true
		}
	}
	for _, request := range sentBodies[*wire.LeaderLease](r) {
		if request.Answer || request.Ballot == (mandate.Ballot{}) {
			continue
		}
		if b.lastRound = request.Round; b.ballot != request.Ballot {
			b.ballot, b.confirmedRound, b.refused = request.Ballot, make(map[view.IncarnationID]uint64), make(map[view.IncarnationID]bool)
		}
	}
}

// numOwners returns the number of owners of the server's shard, or 0 if it has no shard.
func (s *server) numOwners() int {
	if s.adopted == nil || s.adopted.Shard(s.machine.Shard()) == nil {
		return 0
	}
	return len(s.adopted.Shard(s.machine.Shard()).Serving)
}

var _ = leaderLeaseRules.define(rule{
	name: "condition.is_judged_with_fresh_votes", spec: 34, scenario: "contended", at: atReply,
	description: "A leaseholder reports a failed condition only after a quorum has confirmed its lease since the " +
		"request arrived.",
	only: func(s *Scenario) bool { return s.Workload.Conditional > 0 },
	updates: stateUpdates{
		atStep: func(r *run, o *observation) { processState[leaseVotes](o.server).recordStep(r) },
		atProbe: func(r *run, o *observation) {
			if b := processState[leaseVotes](o.server); slices.Contains(r.output.Probes, core.ProbeConfirming) {
				b.waits = append(b.waits, replicaWait{r.world.Now(), o.server.numOwners()})
			}
		},
		atNewIncarnation: func(_ *run, o *observation) { *processState[leaseVotes](o.server) = leaseVotes{} },
		atRequest: func(_ *run, o *observation) {
			b := processState[leaseVotes](o.server)
			setMapEntry(&b.roundAtArrival, o.number, b.lastRound)
		},
	},
	check: func(r *run, o *observation) error {
		s, f, plan := o.server, &r.opStates[o.number], &r.plan[o.number]
		status := o.response.Status
		if plan.If == unconditional || f.forwarded || f.proxied || status != wire.StatusUnmet && status != wire.StatusNotFound {
			return nil
		}
		b, confirmations := processState[leaseVotes](s), 1
		for _, round := range b.confirmedRound {
			if round > b.roundAtArrival[o.number] {
				confirmations++
			}
		}
		if owners := b.ownersAtDecision(r, s, o.number); 2*confirmations <= owners {
			return fmt.Errorf("%s responded to %s with \"%s\", but of %d owners only %d have confirmed its leader lease since the request arrived",
				r.names[s.index], plan.name(), status, owners, confirmations)
		}
		return nil
	},
})

var _ = leaderLeaseRules.define(rule{
	name: "mandate.is_kept", spec: 34, scenario: "contended", at: atReceiveWork,
	description: "A leaseholder does not abandon a write that it has made while a quorum may still vote for its " +
		"lease.",
	only: func(s *Scenario) bool { return s.Workload.Conditional > 0 },
	check: func(r *run, o *observation) error {
		s := o.server
		message, ok := receivedBody[*wire.LeaderLease](r)
		lost := slices.Index(r.output.Probes, core.ProbeMandateLost)
		if !ok || !message.Answer || lost < 0 || !slices.Contains(r.output.Probes[lost:], core.ProbeConditionUnknown) {
			return nil
		}
		if owners, refused := s.numOwners(), len(processState[leaseVotes](s).refused); 2*(owners-refused) > owners {
			return fmt.Errorf("%s abandoned a write made under its leader lease, although only %d of %d owners have voted for another candidate", r.names[s.index], refused, owners)
		}
		return nil
	},
})

// voterID identifies an incarnation as a voter within one set of owners.
type voterID struct {
	owners uint64
	life   view.IncarnationID
}

// voterBaselines records the state of each server at the time when it joined a set of owners.
type voterBaselines struct {
	applied map[voterID]causal.Coverage // the writes that it had on disk
	since   map[voterID]netsim.Time     // when it joined; not set for the initial owners of a new cluster
}

// reportArrivals records when a process last received a durability report. The key holds the incarnations of the
// receiver and the sender.
type reportArrivals map[[2]view.IncarnationID]netsim.Time

var _ = leaderLeaseRules.define(rule{
	name: "vote.is_of_who_has_everything", spec: 34, scenario: "contended", at: atSendWork, needsHonestDisk: true,
	description: "A voter has every write that the other owners had when they became owners, and has received their " +
		"durability reports.",
	only: func(s *Scenario) bool { return s.Workload.Conditional > 0 },
	updates: stateUpdates{
		atAdopt: func(r *run, o *observation) {
			s, v := o.server, runState[voterBaselines](r)
			owners, _ := s.machine.LeaderLease()
			at := voterID{owners, s.life}
			if _, known := v.applied[at]; owners != 0 && !known {
				setMapEntry(&v.applied, at, s.synced.Clone())
				all := s.adopted.Assignments // initial members that have been the only owners need no reports, in whichever epoch they start
				if len(all)+1 != int(s.adopted.NextReplica) || slices.ContainsFunc(all, func(a view.Assignment) bool { return a.Born > 1 }) {
					setMapEntry(&v.since, at, r.world.Now())
				}
			}
		},
		atReceiveWork: func(r *run, o *observation) {
			s, m := o.server, r.received
			if _, ok := m.Body.(*wire.DurabilityReport); ok && s.adopted != nil && m.Epoch == s.adopted.Epoch && m.To == s.life {
				setMapEntry(processState[reportArrivals](s), [2]view.IncarnationID{s.life, m.From}, r.world.Now())
			}
		},
	},
	check: func(r *run, o *observation) error {
		s, c := o.server, o.server.adopted
		for _, vote := range sentBodies[*wire.LeaderLease](r) {
			if !vote.Answer || c == nil || c.Shard(s.machine.Shard()) == nil {
				continue
			}
			if owners, _ := s.machine.LeaderLease(); vote.Owners != owners {
				continue // a repeated vote for an earlier set of owners
			}
			home := c.Shard(s.machine.Shard())
			since, isNew := runState[voterBaselines](r).since[voterID{vote.Owners, s.life}]
			for _, member := range home.Serving {
				life := c.Members[member].Life
				if isNew && since > s.hot.catchUp.at && life != s.life && (*processState[reportArrivals](s))[[2]view.IncarnationID{s.life, life}] < since {
					return fmt.Errorf("%s voted on the leader lease without a durability report from %s since both became owners", r.names[s.index], c.Members[member].Address)
				}
				for _, p := range runState[voterBaselines](r).applied[voterID{vote.Owners, life}] {
					common := p.Slots.Intersect(&home.Slots)
					slot, some := common.First()
					if !some {
						continue
					}
					if dot, lacks := c.Missing(slot, s.machine.Applied().At(slot), p.Vector); lacks {
						return fmt.Errorf("%s voted on the leader lease without the write %s, which %s had when it became an owner",
							r.names[s.index], dot, c.Members[member].Address)
					}
				}
			}
		}
		return nil
	},
})

// isActiveMember reports whether a server is a member whose disk is not full, and whose configuration did not change in
// the current step.
func (s *server) isActiveMember() bool {
	if s.adopted == nil || s.adopted != s.former {
		return false
	}
	self := s.adopted.MemberOf(s.life)
	return self >= 0 && !s.machine.IsMemberDiskFull(self)
}

// senderIndex returns the index of the member whose message the server received in this step. It returns -1 if there is
// none, or if the server is not an active member.
func (s *server) senderIndex() int {
	m := s.run.received
	if m == nil || !s.isActiveMember() || m.Cluster != s.adopted.Cluster || m.To != s.life {
		return -1
	}
	return s.adopted.MemberOf(m.From)
}

// candidacy records a process's progress towards the next leader lease.
type candidacy struct {
	ballot       mandate.Ballot              // the ballot for which it last requested votes
	announced    time.Duration               // when it next announced its candidacy, or zero
	responded    map[view.IncarnationID]bool // the incarnations that have responded since that request
	skippedOwner view.IncarnationID          // an owner whose response this step did not wait for
}

// silentOwner returns another owner that could have responded to the candidate but has not, or zero if there is none.
func (c *candidacy) silentOwner(r *run, s *server) view.IncarnationID {
	if !s.isActiveMember() || s.machine.Shard() == 0 {
		return 0
	}
	for _, i := range s.adopted.Shard(s.machine.Shard()).Serving {
		life := s.adopted.Members[i].Life
		if life != s.life && s.machine.IsMemberUp(i) && !s.machine.IsMemberDiskFull(i) && !c.responded[life] && (r.received == nil || r.received.From != life) {
			return life
		}
	}
	return 0
}

// leaseHandover holds the ballot under which a process must decide no more writes.
type leaseHandover struct {
	ended mandate.Ballot // as of the previous step
	ends  mandate.Ballot // as of the current step
}

// recordStep records the votes that the current step receives, and the announcements and vote requests that it sends.
func (c *candidacy) recordStep(r *run, s *server) {
	if message, ok := receivedBody[*wire.LeaderLease](r); ok && message.Answer {
		setMapEntry(&c.responded, r.received.From, true)
	}
	c.skippedOwner = 0
	for _, request := range sentBodies[*wire.LeaderLease](r) {
		switch {
		case request.Answer || request.Ballot == c.ballot && request.Ballot.Replica != 0:
		case request.Ballot.Replica == 0:
			c.announced = cmp.Or(c.announced, s.input.Mono)
		default:
			if c.announced == 0 || s.input.Mono-c.announced < s.settings.RetryInterval {
				c.skippedOwner = c.silentOwner(r, s)
			}
			c.ballot, c.announced = request.Ballot, 0
			clear(c.responded)
		}
	}
}

// recordStep ends the current ballot if the step received another candidate's announcement or a shutdown request.
func (t *leaseHandover) recordStep(r *run, s *server) {
	t.ended = t.ends
	message, ok := receivedBody[*wire.LeaderLease](r)
	if !ok && s.input.Kind != core.InputStop {
		return
	}
	if owners, ballot := s.machine.LeaderLease(); !ok || !message.Answer && message.Ballot.Replica == 0 && message.Owners == owners && s.senderIndex() >= 0 {
		t.ends = ballot
	}
}

var _ = leaderLeaseRules.define(rule{
	name: "mandate.is_handed_over", spec: 34, scenario: "contended", at: atSendWork | atNewWrite, severity: severityMinor,
	description: "A candidate requests votes only after the other owners have responded to its announcement, or " +
		"after RetryInterval. A leaseholder decides no more writes once it has received an announcement or " +
		"a shutdown request.",
	only: func(s *Scenario) bool { return s.Workload.Conditional > 0 },
	updates: stateUpdates{atStep: func(r *run, o *observation) {
		processState[candidacy](o.server).recordStep(r, o.server)
		processState[leaseHandover](o.server).recordStep(r, o.server)
	}},
	check: func(r *run, o *observation) error {
		s := o.server
		if life := processState[candidacy](s).skippedOwner; life != 0 {
			return fmt.Errorf("%s requested votes without waiting for incarnation %s to respond to its announcement", r.names[s.index], life)
		}
		if o.hook != atNewWrite || r.plan[o.newWrite.operation].If == unconditional {
			return nil
		}
		if _, ballot := s.machine.LeaderLease(); ballot == processState[leaseHandover](s).ended && ballot.Replica == o.accepted.Dot.Replica {
			return fmt.Errorf("%s executed %s under a leader lease that it must hand over", r.names[s.index], r.plan[o.newWrite.operation].name())
		}
		return nil
	},
})
