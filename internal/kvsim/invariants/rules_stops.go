package invariants

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim"
)

// stopsRules check that a rolling restart, which waits for each node to be ready, loses no write and fails no plain
// request, even if it replaces all disks. Most of them apply only while the run is orderly; see rolling_restart.go.
const stopsRules ruleGroup = "stops"

var _ = stopsRules.define(rule{
	name: "stop.loses_nothing", spec: 26, scenario: "rolling-three", at: atSettled,
	description: "A rolling restart loses no write that a client has seen.",
	check: func(r *run, _ *observation) error {
		if !r.rolling.orderly {
			return nil
		}
		var lost []string
		for dot, w := range r.oracle.allWrites {
			if w.told && !r.anyServerHas(w, func(s *server) bool { return r.isMember(s.index) }) {
				lost = append(lost, fmt.Sprintf("%s of %s", dot, w.key))
			}
		}
		if len(lost) == 0 {
			return nil
		}
		return fmt.Errorf("a rolling restart lost %s that clients have seen: %s",
			words.Counted(len(lost), "write"), words.List(lost))
	},
})

var _ = stopsRules.define(rule{
	name: "stop.is_heard", spec: 26, scenario: "rolling-three", at: atExit, severity: severityMinor,
	description: "A process that exits promptly has notified all members that are up of its shutdown.",
	check: func(r *run, o *observation) error {
		s := o.server
		c, took := s.machine.Configuration(), r.world.Now()-s.stopping.since
		if c == nil || took >= netsim.Time(s.settings.HeartbeatInterval)/2 {
			return nil // a process need not wait longer for acknowledgments
		}
		for _, other := range r.servers {
			if other == nil || other == s || !r.world.Up(other.id()) || other.adopted == nil {
				continue
			}
			own, its := other.adopted.MemberOf(s.life), c.MemberOf(other.life)
			if own >= 0 && its >= 0 && s.machine.IsMemberUp(its) && other.machine.IsMemberUp(own) &&
				!(other.times.entered >= s.stopping.since && r.exemptAt(restartedSinceNotice, s.stopping.since, netsim.Nodes(other.id()))) {
				return fmt.Errorf("%s exited %s after the shutdown request, but %s has not received its shutdown notice", r.names[s.index], formatSeconds(took), r.names[other.index])
			}
		}
		return nil
	},
})

var _ = stopsRules.define(rule{
	name: "stop.leaves_nothing_behind", spec: 26, scenario: "rolling-three", at: atExit, severity: severityMinor,
	description: "When a process exits during a rolling restart, another node serves every write that clients " +
		"have seen. That node is ready, or was when the shutdown was requested.",
	check: func(r *run, o *observation) error {
		if !r.rolling.orderly || len(r.servers) == 1 {
			return nil
		}
		for dot, w := range r.oracle.allWrites {
			if w.told && !r.oracle.isWriteLost(dot) && !r.anyServerHas(w, func(other *server) bool { return other != o.server && r.canTakeOver(other, o.server) }) {
				return fmt.Errorf("%s exited during a rolling restart, but no other ready node has %s, a write of %s that clients have seen", r.names[o.server.index], dot, w.key)
			}
		}
		return nil
	},
})

// anyServerHas reports whether one of the selected servers has a write, or a newer write of the same key.
func (r *run) anyServerHas(w *writeRecord, among func(s *server) bool) bool {
	return slices.ContainsFunc(r.servers, func(s *server) bool { return among(s) && r.hasWriteOrNewer(s, w) })
}

// restartObligations records which requests had to be served during a rolling restart.
type restartObligations struct {
	mustServe map[int32]bool // by operation: its node was ready when the request arrived
}

var _ = stopsRules.define(rule{
	name: "stop.disturbs_nobody", spec: 26, scenario: "rolling-three", at: atOperationEnd, severity: severityMinor,
	description: "During a rolling restart, a ready node serves all plain reads and writes, and no node leaves a write with an unknown outcome.",
	updates: stateUpdates{
		atRequest: func(r *run, o *observation) {
			if r.rolling.orderly && r.isReady(o.server) && (r.rolling.begun || r.allReadyExcept(o.server)) {
				setMapEntry(&runState[restartObligations](r).mustServe, o.number, true)
			}
		},
	},
	check: func(r *run, o *observation) error {
		s, f, plan := o.server, &r.opStates[o.number], &r.plan[o.number]
		mustServe := runState[restartObligations](r).mustServe[o.number] && r.servers[s.index] == s
		if s.stopping.asked { // it may reject requests
			mustServe = f.outcome == unknown
		}
		if !mustServe || !r.rolling.orderly || !plan.Op.IsCausallyConsistent() || f.outcome == succeeded || r.wasDisturbedSince(f.invoked) || r.mayFailDuringRestart(o) {
			return nil
		}
		if f.outcome == timedOut {
			return fmt.Errorf("%s was ready, but did not respond to %s for %s during a rolling restart", r.names[s.index], plan.name(), formatSeconds(f.returned-f.invoked))
		}
		return fmt.Errorf("%s responded to %s with %q during a rolling restart", r.names[s.index], plan.name(), o.status())
	},
})

// hasCrashed reports whether s has ended without a request to stop. That makes the run disorderly, but the run learns
// it only at the next boot, which an overlapping Stop can delay beyond the end of the crash.
func hasCrashed(s *server) bool { return s != nil && s.stopping.endedAt != 0 && !s.stopping.asked }

// mayFailDuringRestart reports whether a ready node may fail an operation during a rolling restart. Requests that need
// several nodes may be rejected (SPEC §26); sweeps compare the rate of such failures with the last release.
func (r *run) mayFailDuringRestart(o *observation) bool {
	s, f, plan, c := o.server, &r.opStates[o.number], &r.plan[o.number], r.oracle.newest
	decided := plan.If != unconditional
	switch member := c.MemberOf(f.life); {
	case r.timedOutOnSlowSyncs(o), slices.ContainsFunc(r.servers, hasCrashed):
		return true
	case f.outcome == unknown:
		return r.mayHaveIgnoredForward(f.invoked) ||
			decided && (r.scenario.VariesSettings && r.exempt(lowLimits, f.invoked) || r.exempt(slowDisk, f.invoked))
	case decided || plan.Op == wire.OpList || plan.TTL != 0 && o.status() == wire.StatusUnsatisfied,
		f.outcome == timedOut && plan.Copies != core.CopiesOne:
		return r.exempt(needsStoppedNode, f.invoked)
	case f.outcome == timedOut: // the client may have a very short timeout
		return f.returned-f.invoked < 5*second
	case o.status() == wire.StatusOverloaded: // requests that a fault has delayed may still fill the queue
		return r.wasDisturbedSince(f.invoked-netsim.Time(s.settings.DependencyWait)) || r.exempt(lowLimits, f.invoked)
	default:
		return isNotServing(o.status()) && (member < 0 || c.Members[member].Leaving)
	}
}

// catchUp records the writes that a process may have missed when it started, or resumed after a long pause.
type catchUp struct {
	at     netsim.Time
	missed []peerSnapshot // cleared once the process is ready
}

// peerSnapshot records the writes that a peer had on disk when a process returned.
type peerSnapshot struct {
	peer *server
	have causal.Coverage
}

var _ = stopsRules.define(rule{
	name: "ready.has_what_it_missed", spec: 26, at: atStep,
	description: "A node that reports ready has the writes that the reachable members had when it returned. This is " +
		"checked in rolling restarts, and in runs whose only faults are pauses.",
	updates: stateUpdates{
		atRestored: startCatchUp,
		atStep: func(r *run, o *observation) {
			if s := o.server; s.times.gap > netsim.Time(s.settings.SuspectAfter+s.settings.HeartbeatInterval) && r.hasOnlyPauses() {
				startCatchUp(r, o)
			}
		},
	},
	check: func(r *run, o *observation) error {
		s, state := o.server, &o.server.hot.catchUp
		if state.missed == nil || s.machine.NotReadyReason() != "" {
			return nil
		}
		missed, c := state.missed, s.machine.Configuration()
		state.missed = nil
		if !r.rolling.orderly && !r.hasOnlyPauses() || s.times.peerChanged > state.at {
			return nil
		}
		for _, a := range c.AssignmentsOf(s.life) {
			slot, ok := a.Slots.First()
			if a.Stage != view.Serving || !ok {
				continue
			}
			for _, b := range missed {
				if member := c.MemberOf(b.peer.life); member < 0 || !s.machine.IsMemberUp(member) || r.servers[b.peer.index] != b.peer {
					continue
				}
				if dot, lacks := c.Missing(slot, s.machine.Applied().At(slot), b.have.At(slot)); lacks {
					return fmt.Errorf("%s reports ready but lacks the write %s, which %s had when this node returned", r.names[s.index], dot, r.names[b.peer.index])
				}
			}
		}
		return nil
	},
})

// startCatchUp records the writes that a process may have missed.
func startCatchUp(r *run, o *observation) {
	state := &o.server.hot.catchUp
	*state = catchUp{at: r.world.Now()}
	if !r.rolling.orderly && !r.hasOnlyPauses() || o.server.machine.Configuration() == nil {
		return
	}
	for _, other := range r.servers {
		if other != nil && other != o.server && other.stepped && r.world.Up(other.id()) {
			state.missed = append(state.missed, peerSnapshot{peer: other, have: other.synced.Clone()})
		}
	}
}

// hasOnlyPauses reports whether all faults of the run are pauses.
func (r *run) hasOnlyPauses() bool {
	return !slices.ContainsFunc(r.impact.schedule, func(f netsim.Fault) bool { return f.Kind != netsim.Pause })
}

// verifiedVoters caches a list of voters that were all found to be members of a configuration.
type verifiedVoters struct {
	in     *view.Configuration
	voters []consensus.ID
}

var _ = stopsRules.define(rule{
	name: "ready.counts_on_votes", spec: 26, at: atStep,
	description: "No node reports ready while a former member is still a voter in the configuration log.",
	check: func(r *run, o *observation) error {
		s := o.server
		if s.adopted == nil {
			return nil
		}
		voters, known := s.log.Voters, &s.hot.verifiedVoters
		if known.in == s.adopted && slices.Equal(known.voters, voters) {
			return nil
		}
		gone := slices.IndexFunc(voters, func(id consensus.ID) bool { return s.adopted.MemberOf(view.IncarnationID(id)) < 0 })
		if gone < 0 {
			known.in, known.voters = s.adopted, append(known.voters[:0], voters...)
		} else if s.machine.NotReadyReason() == "" {
			return fmt.Errorf("%s reports ready, although incarnation %s is still a voter and no longer a member", r.names[s.index], view.IncarnationID(voters[gone]))
		}
		return nil
	},
})

var _ = stopsRules.define(rule{
	name: "settled.nodes_say_what_is_so", spec: 26, at: atSettled,
	description: "All members of a settled cluster report that they are ready.",
	check: func(r *run, _ *observation) error {
		for i, s := range r.servers {
			if why := s.machine.NotReadyReason(); why != "" && r.isMember(i) && !r.hasLostQuorumOrShard() && !r.isAwaitingVoterStatus(why) {
				return fmt.Errorf("%s is not ready after the cluster has settled: %s", r.names[i], why)
			}
		}
		return nil
	},
})

// maxShutdownTime is how long an undisturbed shutdown may take.
const maxShutdownTime = 10 * second

var _ = stopsRules.define(rule{
	name: "stop.ends_in_time", spec: 26, scenario: "rolling-three", at: atKill,
	description: "A process exits within 10 s of the request to stop, unless a fault disturbs it.",
	check: func(r *run, o *observation) error {
		stop := &o.server.stopping
		if took := stop.endedAt - stop.since; r.rolling.orderly && stop.asked && took >= maxShutdownTime && !r.wasDisturbedSince(stop.since) {
			return fmt.Errorf("%s had not exited %s after the request to stop, and was killed", r.names[o.server.index], formatSeconds(took))
		}
		return nil
	},
})
