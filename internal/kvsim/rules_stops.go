package kvsim

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/consensus"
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
				!(other.times.entered >= s.stopping.since && r.exemptAt(restartedSinceNotice, s.stopping.since, netsim.Nodes(other.id()))) {
				return fmt.Errorf("%s ends %s after it was asked to, and %s has not heard that it stops", r.names[s.index], formatSeconds(took), r.names[other.index])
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

// service records which requests had to be served during a rolling restart.
type service struct {
	owed      map[int32]bool       // by operation: its node was ready when the request arrived
	shardless []view.IncarnationID // members that were removed while they had no shard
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
	says: "During a rolling restart, a ready node serves all plain reads and writes, and leaves no write with an unknown outcome.",
	notes: stateUpdates{
		atNewestConfig: noteShardless,
		atRequest: func(r *run, o *observation) {
			if r.rolling.orderly && r.isReady(o.server) && (r.rolling.begun || r.allReadyExcept(o.server)) {
				setMapEntry(&runState[service](r).owed, o.number, true)
			}
		},
	},
	check: func(r *run, o *observation) error {
		s, f, plan := o.server, &r.opStates[o.number], &r.plan[o.number]
		owed := r.rolling.orderly && runState[service](r).owed[o.number] && plan.Op.Follows() && !s.stopping.asked && r.servers[s.index] == s
		if !owed || f.outcome == succeeded || r.wasDisturbedSince(f.invoked) || r.mayFailDuringRestart(o) {
			return nil
		}
		if f.outcome == timedOut {
			return fmt.Errorf("%s was ready, but did not respond to %s for %s during a rolling restart", r.names[s.index], plan.name(), formatSeconds(f.returned-f.invoked))
		}
		return fmt.Errorf("%s was ready, but responded to %s with %q during a rolling restart", r.names[s.index], plan.name(), o.status())
	},
})

// mayFailDuringRestart reports whether a ready node may fail an operation during a rolling restart. Requests that need
// several nodes may be rejected (SPEC §32); sweeps compare the rate of such failures with the last release.
func (r *run) mayFailDuringRestart(o *observation) bool {
	s, f, plan, c := o.server, &r.opStates[o.number], &r.plan[o.number], r.oracle.newest
	decided := plan.If != unconditional || plan.isTxn()
	switch member := c.MemberOf(f.life); {
	case f.outcome == unknown:
		return s.adopted == nil && slices.Contains(runState[service](r).shardless, f.life) && r.exempt(removedWithoutShard, f.invoked) ||
			r.mayHaveIgnoredForward(f.invoked) ||
			decided && (r.scenario.VariesSettings && r.exempt(lowLimits, f.invoked) || r.exempt(slowDisk, f.invoked))
	case decided || plan.Op == wire.OpList || plan.TTL != 0 && o.status() == wire.StatusUnsatisfied:
		return true
	case f.outcome == timedOut:
		return plan.Copies != core.CopiesOne || f.returned-f.invoked < 5*second
	case o.status() == wire.StatusOverloaded: // requests that a fault has delayed may still fill the queue
		return r.wasDisturbedSince(f.invoked-netsim.Time(s.settings.DependencyWait)) || r.exempt(lowLimits, f.invoked)
	default:
		return isObstacle(o.status()) && (member < 0 || c.Members[member].Leaving)
	}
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
	return b.told != nil && !b.told.At(slot).Covers(dot) && r.exempt(readyByOldReport, 0)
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
	says: "All members of a settled cluster report that they are ready.",
	check: func(r *run, _ *observation) error {
		for i, s := range r.servers {
			if why := s.machine.NotReadyReason(); why != "" && r.isMember(i) && !r.hasLostQuorumOrShard() && !r.isAwaitingVoterStatus(why) {
				return fmt.Errorf("%s is not ready after the cluster has settled: %s", r.names[i], why)
			}
		}
		return nil
	},
})
