package kvsim

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/mandate"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Stops: an operator who restarts the nodes in turns, and waits for each to be ready, loses no write
// and disturbs no client, even if all disks are replaced. These rules forgive nothing while the run is
// in order (rolling_restart.go).
const stopsRules ruleGroup = "stops"

var _ = stopsRules.define(rule{
	name: "stop.loses_nothing", spec: 32, scenario: "rolling-three", at: atSettled,
	says: "Stops in turns lose no write that a client was told of.",
	check: func(r *run, _ *observation) error {
		if !r.rolling.orderly {
			return nil
		}
		var lost []string
		for dot, w := range r.oracle.allWrites {
			if w.told && !r.somebodyHas(w, func(s *server) bool { return r.isMember(s.index) }) {
				lost = append(lost, fmt.Sprintf("%s of %s", dot, w.key))
			}
		}
		if len(lost) == 0 {
			return nil
		}
		return fmt.Errorf("nodes were only stopped in order, one at a time, and %s that clients know of are lost: %s",
			words.Counted(len(lost), "write"), words.List(lost))
	},
})

var _ = stopsRules.define(rule{
	name: "stop.is_heard", spec: 32, scenario: "rolling-three", at: atExit, severity: severityMinor,
	says: "A process that ends at once has told all members that are up.",
	check: func(r *run, o *observation) error {
		s := o.server
		c, took := s.machine.Configuration(), r.world.Now()-s.stopping.since
		if c == nil || took >= netsim.Time(s.settings.HeartbeatInterval)/2 {
			return nil // it need not wait for longer
		}
		for _, other := range r.servers {
			if other == nil || other == s || !r.world.Up(other.id()) || other.adopted == nil {
				continue
			}
			own, its := other.adopted.MemberOf(s.life), c.MemberOf(other.life)
			if own >= 0 && its >= 0 && s.machine.Up(its) && other.machine.Up(own) &&
				!(other.times.entered >= s.stopping.since && r.excusedAt(heardBefore, s.stopping.since, netsim.Nodes(other.id()))) {
				return fmt.Errorf("%s ends %s after it was asked to, and %s has not heard that it stops", r.names[s.index], formatSeconds(took), r.names[other.index])
			}
		}
		return nil
	},
})

var _ = stopsRules.define(rule{
	name: "stop.answers_its_clients", spec: 32, scenario: "rolling-three", at: atExit | atOperationEnd, severity: severityMinor,
	says: "A process that stops in order answers all its clients first. It may refuse, but leaves no outcome " +
		"unknown.",
	check: func(r *run, o *observation) error {
		s, name := o.server, r.names[o.server.index]
		if o.hook == atOperationEnd {
			if s.stopping.asked && r.opStates[o.number].outcome == unknown && r.failedInOrder(o.number) {
				return fmt.Errorf("%s is stopped in order itself, and answers %s with \"%s\"", name, r.plan[o.number].name(), o.status())
			}
			return nil
		}
		for _, request := range s.waits.open {
			if f := &r.opStates[request.number]; r.rolling.orderly && f.replies == 0 && f.outcome == pending {
				return fmt.Errorf("%s ends in order, and %s has no answer", name, r.plan[request.number].name())
			}
		}
		return nil
	},
})

var _ = stopsRules.define(rule{
	name: "stop.leaves_nothing_behind", spec: 32, scenario: "rolling-three", at: atExit, severity: severityMinor,
	says: "When a process ends in order, a ready node has every write that clients were told of.",
	check: func(r *run, o *observation) error {
		if !r.rolling.orderly || len(r.servers) == 1 {
			return nil
		}
		for dot, w := range r.oracle.allWrites {
			if w.told && !r.oracle.isWriteLost(dot) && !r.somebodyHas(w, func(other *server) bool { return other != o.server && r.isReady(other) }) {
				return fmt.Errorf("%s ends in order, and nobody else who is ready has %s, a write of %s that clients know of", r.names[o.server.index], dot, w.key)
			}
		}
		return nil
	},
})

// somebodyHas tells whether one of some servers has a write, or what beats it.
func (r *run) somebodyHas(w *writeRecord, among func(s *server) bool) bool {
	return slices.ContainsFunc(r.servers, func(s *server) bool { return among(s) && r.hasWriteOrNewer(s, w) })
}

// stopPatience is how long a process may take to end when nothing keeps it from that.
const stopPatience = 10 * netsim.Second

var _ = stopsRules.define(rule{
	name: "stop.ends_in_time", spec: 32, scenario: "rolling-three", at: atKill,
	says: "A process ends within 10 s of the request to stop, if no fault is in its way.",
	check: func(r *run, o *observation) error {
		stop := &o.server.stopping
		if took := r.world.Now() - stop.since; r.rolling.orderly && stop.asked && took >= stopPatience && !r.wasDisturbedSince(stop.since) {
			return fmt.Errorf("%s was asked to end, had not done so after %s, and was killed", r.names[o.server.index], formatSeconds(took))
		}
		return nil
	},
})

// service is what clients could expect during stops in turns.
type service struct {
	owed        map[int32]bool       // by operation: its node was ready when the request came
	rearranging bool                 // owners change: the configuration is not at rest, or has not reached all members,
	rearranged  netsim.Time          // or they did so until then
	shardless   []view.IncarnationID // members that were deleted while they had no shard

	replaced map[shard.ID]netsim.Time // when an assignment of a shard last changed, in a run without operators
}

// noteReplaced notes the shards whose assignments have just changed. Without operators only a lost disk does that.
func noteReplaced(r *run, o *observation) {
	if !r.rolling.orderly || r.scenario.Administration.Clients != 0 {
		return
	}
	for a := range pointersTo(o.before.Assignments) {
		if now := r.oracle.newest.Assignment(a.Replica); now == nil || now.Stage != a.Stage {
			setMapEntry(&runState[service](r).replaced, a.Shard, r.world.Now())
		}
	}
}

// noteShardless notes the members without a shard whose deletion has just begun.
func noteShardless(r *run, o *observation) {
	c, known := r.oracle.newest, runState[service](r)
	for m := range pointersTo(o.before.Members) {
		at := c.MemberOf(m.Life)
		open := func(a *view.Assignment) bool { return a.Stage != view.Closed }
		if m.Life != 0 && !m.Leaving && (at < 0 || c.Members[at].Leaving) && !slices.ContainsFunc(o.before.AssignmentsOf(m.Life), open) {
			known.shardless = append(known.shardless, m.Life)
		}
	}
}

var _ = stopsRules.define(rule{
	name: "stop.disturbs_nobody", spec: 32, scenario: "rolling-three", at: atOperationEnd, severity: severityMinor,
	says: "A ready node serves its clients while other nodes stop in order. SPEC lists the refusals that are " +
		"allowed; none leaves a write in doubt.",
	notes: stateUpdates{
		atNewestConfig: func(r *run, o *observation) {
			noteShardless(r, o)
			noteReplaced(r, o)
		},
		atRequest: func(r *run, o *observation) {
			if r.rolling.orderly && r.isReady(o.server) && (r.rolling.begun || r.allReadyExcept(o.server)) {
				setMapEntry(&runState[service](r).owed, o.number, true)
			}
		},
		atStep: func(r *run, _ *observation) {
			c := r.oracle.newest
			if !r.rolling.orderly || c == nil || r.scenario.Workload.Conditional == 0 && !hasTxns(r.scenario) || r.scenario.Administration.Clients == 0 {
				return
			}
			m := runState[service](r)
			if m.rearranging = !c.Settled() || r.changedSince(r.world.Now()) || m.rearranging && !r.allReadyExcept(nil); m.rearranging {
				m.rearranged = r.world.Now()
			}
		},
	},
	check: func(r *run, o *observation) error {
		s, f, plan := o.server, &r.opStates[o.number], &r.plan[o.number]
		const others = "others were only stopped in order"
		switch {
		case !r.failedInOrder(o.number), s.stopping.asked, !runState[service](r).owed[o.number], r.servers[s.index] != s:
		case f.outcome == refused && r.mayRefuse(o.number, o.status()):
		case f.outcome == unknown && s.adopted == nil && slices.Contains(runState[service](r).shardless, f.life) && r.excused(goesAtOnce, f.invoked):
		case f.outcome == unknown && r.timedOutBeforeLeaseholder(s, o.number):
		case f.outcome != timedOut:
			return fmt.Errorf("%s was up all the time, and answers %s with \"%s\"; %s", r.names[s.index], plan.name(), o.status(), others)
		case plan.Copies == core.CopiesOne && f.returned-f.invoked >= 5*netsim.Second:
			return fmt.Errorf("%s was up all the time, and had no answer to %s for %s; %s", r.names[s.index], plan.name(), formatSeconds(f.returned-f.invoked), others)
		}
		return nil
	},
})

// failedInOrder tells whether an operation has failed with nothing in its way but stops in order.
func (r *run) failedInOrder(number int32) bool {
	f := &r.opStates[number]
	return r.rolling.orderly && r.plan[number].Op.Follows() && f.outcome != succeeded && !r.wasDisturbedSince(f.invoked) &&
		!(f.outcome == unknown && fewCounters.holds(r, f.invoked) && r.excused(inDoubt, f.invoked)) &&
		!(r.plan[number].If != unconditional && r.excused(slowVotes, f.invoked))
}

// timedOutBeforeLeaseholder reports whether s gave up on a conditional write or transaction during a change of owners,
// with a ForwardTimeout that ends before another node's wait for the leader lease does. The rejection that SPEC §32
// allows then arrives too late. This needs nodes with different timeouts.
func (r *run) timedOutBeforeLeaseholder(s *server, number int32) bool {
	f, plan, timeout := &r.opStates[number], &r.plan[number], s.settings.ForwardTimeout
	waitsLonger := func(other *server) bool {
		return other != nil && mandate.WaitForLease(other.settings.ForwardTimeout) >= timeout
	}
	return (plan.If != unconditional || plan.isTxn()) && runState[service](r).rearranged >= f.invoked &&
		f.returned-f.invoked >= netsim.Time(timeout) && slices.ContainsFunc(r.servers, waitsLonger) && r.excused(senderIsShorter, f.invoked)
}

// mayRefuse tells whether a server that was up all the time may answer that an operation was not done.
func (r *run) mayRefuse(number int32, status wire.Status) bool {
	f, plan := &r.opStates[number], &r.plan[number]
	c := r.oracle.newest
	if r.awaitedQuorum(number, status) {
		return true
	}
	switch status {
	case wire.StatusOverloaded: // calls that a fault has made wait may fill the queue for as long as they wait
		return r.wasDisturbedSince(f.invoked-netsim.Time(r.servers[f.server].settings.DependencyWait)) || r.excused(overloaded, f.invoked)
	case wire.StatusForming, wire.StatusRefused: // it is being deleted
		member := c.MemberOf(f.life)
		return member < 0 || c.Members[member].Leaving
	case wire.StatusUncovered: // deletions are forgotten: the client begins with all keys
		return plan.Kind == listChanges
	case wire.StatusMoved, wire.StatusNoShard: // the parts would be of two epochs: the client asks again
		return plan.Op == wire.OpList && r.changedSince(f.invoked)
	case wire.StatusUnsatisfied: // the wait for the lease has ended in a wait for new owners
		return plan.If != unconditional && runState[service](r).rearranged >= f.invoked && r.excused(unavailable, f.invoked) ||
			plan.TTL != 0 && r.excused(releasesUnknown, f.invoked)
	case wire.StatusBusy: // contention, which can outlast the lock wait with or without a stop
		return r.excused(keyIsLocked, f.invoked)
	case wire.StatusNoAnswer:
		return plan.Op == wire.OpList && r.excused(slowVotes, f.invoked)
	case wire.StatusNoMajority:
		away := slices.ContainsFunc(r.operationKeys(number), func(key string) bool {
			owners := c.Shard(c.Layout.Owner(shard.SlotOf(key))).Members
			return len(owners) == 2 && slices.ContainsFunc(owners, func(i int) bool { return r.awaySince(c.Members[i].Address, f.invoked) })
		})
		return (away || runState[service](r).rearranged >= f.invoked) && r.excused(unavailable, f.invoked) || r.excused(leaseMisfits, f.invoked) ||
			slices.ContainsFunc(r.operationKeys(number), func(key string) bool { return r.outlastedByReplacement(number, key) })
	default:
		return false
	}
}

// Round trips that a conditional write may need when a disk of its shard is replaced (SPEC §32).
const (
	tripsOfNewOwners = 5                      // holdings of the candidate and of a voter, announcement, lease, votes
	tripsOfReplacing = 3 + 2*tripsOfNewOwners // the old replica id retires; the owners are those who remain, then all
)

// outlastedByReplacement tells whether a conditional write has waited all its time for a lease among the owners
// that a replaced disk has left, while slowness made the round trips for that take longer.
func (r *run) outlastedByReplacement(number int32, key string) bool {
	f, c := &r.opStates[number], r.oracle.newest
	id := c.Layout.Owner(shard.SlotOf(key))
	changed, ok := runState[service](r).replaced[id]
	if !ok || r.hasDecided(id, changed, f.invoked) {
		return false
	}
	trips, slowness := netsim.Time(tripsOfNewOwners), netsim.Time(0)
	if changed >= f.invoked {
		trips = tripsOfReplacing
	}
	for slow := range pointersTo(r.faults()) {
		if slices.Contains(slowing, slow.Effect.Kind) && slow.Touched > 0 && (slow.Ended == 0 || slow.Ended >= f.invoked) {
			slowness += slow.Effect.Amount
		}
	}
	return slowness > 0 && slices.ContainsFunc(c.Shard(id).Members, func(i int) bool {
		wait := netsim.Time(mandate.WaitForLease(r.servers[r.serverAt(c.Members[i].Address)].settings.ForwardTimeout))
		return f.returned-f.invoked >= wait && 2*trips*(r.hop()+slowness) > wait
	}) && r.excused(leaseIsSoughtAnew, f.invoked)
}

// hasDecided tells whether a shard has got and decided a conditional write between two times.
func (r *run) hasDecided(id shard.ID, from, to netsim.Time) bool {
	for number := range r.opStates {
		f, plan := &r.opStates[number], &r.plan[number]
		if plan.If != unconditional && !plan.isTxn() && f.outcome == succeeded && f.invoked > from && f.returned < to && r.oracle.newest.Layout.Owner(shard.SlotOf(plan.Key)) == id {
			return true
		}
	}
	return false
}

// changedSince tells whether a server has got to another epoch since a time, or is still to get to the newest.
func (r *run) changedSince(since netsim.Time) bool {
	return slices.ContainsFunc(r.servers, func(s *server) bool {
		return s != nil && s.adopted != nil && r.world.Up(s.id()) && (s.times.epoch >= since || s.adopted.Epoch < r.oracle.newest.Epoch)
	})
}

// awaySince tells whether others could not count on the server at an address, at some moment since a time.
func (r *run) awaySince(address string, since netsim.Time) bool {
	s := r.servers[r.serverAt(address)]
	return !r.isReady(s) || s.stopping.readyAt >= since
}

// comeback is what a process may have missed when it started, or went on after a long pause.
type comeback struct {
	at     netsim.Time
	heeds  netsim.Time // from when on it cannot tell old holdings from new ones
	missed []held      // until it is ready
}

// held is what another process had on its disk.
type held struct {
	by   *server
	have causal.Coverage
	told causal.Coverage // the last holdings of it that have arrived since, and are older than that
}

var _ = stopsRules.define(rule{
	name: "ready.has_what_it_missed", spec: 32, at: atStep,
	says: "A node that calls itself ready has what the reachable members had when it came back. This is judged " +
		"where nodes are only stopped in turns, or only paused.",
	notes: stateUpdates{
		atRestored: comesBack,
		atStep: func(r *run, o *observation) {
			if s := o.server; s.times.gap > netsim.Time(s.settings.SuspectAfter+s.settings.HeartbeatInterval) && r.onlyPauses() {
				comesBack(r, o)
				s.hot.comeback.heeds += netsim.Time(s.settings.HeartbeatInterval) / 4
			}
			o.server.hot.comeback.noteOldHoldings(r)
		},
	},
	check: func(r *run, o *observation) error {
		s, back := o.server, &o.server.hot.comeback
		if back.missed == nil || s.machine.NotReadyReason() != "" {
			return nil
		}
		missed, c := back.missed, s.machine.Configuration()
		back.missed = nil
		if !r.rolling.orderly && !r.onlyPauses() || s.times.peerChanged > back.at {
			return nil
		}
		for _, a := range c.AssignmentsOf(s.life) {
			slot, ok := a.Slots.First()
			if a.Stage != view.Serving || !ok {
				continue
			}
			for _, b := range missed {
				if member := c.MemberOf(b.by.life); member < 0 || !s.machine.Up(member) || r.servers[b.by.index] != b.by {
					continue
				}
				if dot, lacks := c.Missing(slot, s.machine.Applied().At(slot), b.have.At(slot)); lacks && !b.hid(r, slot, dot) {
					return fmt.Errorf("%s says that it is ready, and lacks the write %s, which %s had when it started", r.names[s.index], dot, r.names[b.by.index])
				}
			}
		}
		return nil
	},
})

// comesBack notes what a process may have missed.
func comesBack(r *run, o *observation) {
	back := &o.server.hot.comeback
	*back = comeback{at: r.world.Now(), heeds: r.world.Now()}
	if !r.rolling.orderly && !r.onlyPauses() || o.server.machine.Configuration() == nil {
		return
	}
	for _, other := range r.servers {
		if other != nil && other != o.server && other.stepped && r.world.Up(other.id()) {
			back.missed = append(back.missed, held{by: other, have: other.synced.Clone()})
		}
	}
}

// noteOldHoldings notes holdings that have just arrived, and lack what their sender had at the return.
func (back *comeback) noteOldHoldings(r *run) {
	said, ok := receivedBody[*wire.DurabilityReport](r)
	if !ok || r.world.Now() < back.heeds {
		return
	}
	for b := range pointersTo(back.missed) {
		if b.by.life == r.received.From && !said.Have.CoversAll(b.have) {
			b.told = said.Have.Clone()
		}
	}
}

// hid tells whether old holdings have hidden a write.
func (b *held) hid(r *run, slot shard.Slot, dot causal.Dot) bool {
	return b.told != nil && !b.told.At(slot).Covers(dot) && r.excused(readyByOldNews, 0)
}

// onlyPauses tells whether the run has no other faults than pauses.
func (r *run) onlyPauses() bool {
	return !slices.ContainsFunc(r.impact.schedule, func(f netsim.Fault) bool { return f.Kind != netsim.Pause })
}

// presentVoters were all found to be members in a configuration.
type presentVoters struct {
	in     *view.Configuration
	voters []consensus.ID
}

var _ = stopsRules.define(rule{
	name: "ready.counts_on_votes", spec: 32, at: atStep,
	says: "No node calls itself ready while a former member still votes in the configuration log.",
	check: func(r *run, o *observation) error {
		s := o.server
		if s.adopted == nil {
			return nil
		}
		voters, known := s.log.Voters, &s.hot.presentVoters
		if known.in == s.adopted && slices.Equal(known.voters, voters) {
			return nil
		}
		gone := slices.IndexFunc(voters, func(id consensus.ID) bool { return s.adopted.MemberOf(view.IncarnationID(id)) < 0 })
		if gone < 0 {
			known.in, known.voters = s.adopted, append(known.voters[:0], voters...)
		} else if s.machine.NotReadyReason() == "" {
			return fmt.Errorf("%s says that it is ready, and life %s votes still, which is gone", r.names[s.index], view.IncarnationID(voters[gone]))
		}
		return nil
	},
})

var _ = stopsRules.define(rule{
	name: "settled.nodes_say_what_is_so", spec: 32, at: atSettled,
	says: "In a settled store all members say that they are ready, that all voters are up, and that others have " +
		"their writes.",
	check: func(r *run, _ *observation) error {
		if r.hasLostQuorumOrShard() || r.isConfigChangeStuck() {
			return nil
		}
		for i, s := range r.servers {
			if !r.isMember(i) {
				continue
			}
			if wrong := r.complains(s); wrong != "" && !r.isAwaitingVoterStatus(wrong) {
				return fmt.Errorf("all is well, and %s says: %s", r.names[i], wrong)
			}
		}
		return nil
	},
})

// complains is what a member has to say against the store or itself, "" for nothing.
func (r *run) complains(s *server) string {
	m, c := s.machine, s.machine.Configuration()
	if why := m.NotReadyReason(); why != "" {
		return why
	}
	f := m.Stats()
	switch {
	case f.Leader == "":
		return "nobody leads the configuration log"
	case f.VotersUp < f.Voters:
		return fmt.Sprintf("%d of %d voters are up", f.VotersUp, f.Voters)
	case f.KeptWhy == "is down" || f.KeptWhy == "has no room for writes" || f.KeptWhy == "runs an earlier release" || f.KeptWhy == "restores a backup":
		return f.KeptFor + " " + f.KeptWhy
	}
	if why := m.RejoinWarning(); why != "" {
		return why
	}
	if shard := m.Shard(); shard != 0 && len(c.Shards[shard-1].Serving) > 1 {
		return m.UnreplicatedWarning()
	}
	return ""
}

var _ = stopsRules.define(rule{
	name: "stop.hands_over", spec: 32, scenario: "situations", at: atExit, severity: severityMinor, needsHonestDisk: true,
	says: "Whatever faults there are, a process ends only when another node has each of its writes, or no other owner " +
		"is up that has room.",
	check: func(r *run, o *observation) error {
		s, c := o.server, o.server.adopted
		if c == nil || c != r.oracle.newest {
			return nil // others may have given up what it takes them to hold
		}
		for dot, w := range r.oracle.allWrites {
			if !s.machine.Applied().At(w.slot).Covers(dot) || r.somebodyHas(w, func(other *server) bool { return other != nil && other != s }) {
				continue
			}
			for _, i := range c.Shard(c.Layout.Owner(w.slot)).Serving {
				if m := &c.Members[i]; m.Life != s.life && s.machine.Up(i) && !s.machine.Full(i) && !r.bereaved() {
					return fmt.Errorf("%s ends, and alone has %s, a write of %s, though it takes %s for up", r.names[s.index], dot, w.key, m.Address)
				}
			}
		}
		return nil
	},
})
