package invariants

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// membersRules check that nodes join, lose their disks and leave correctly, and that no write is discarded while a
// member still has it.
const membersRules ruleGroup = "members"

// memberSearch tracks the members that a server has learned of while it belongs to no cluster.
type memberSearch struct {
	pending []string    // the members that it has not contacted yet
	since   netsim.Time // when it learned of them
	timeout netsim.Time // the time within which it must contact them
}

var _ = membersRules.define(rule{
	name: "search.asks_all_members", spec: 12, at: atUnready,
	description: "A node that learns that it is not a member contacts all members, regardless of its VIEW setting.",
	updates:     stateUpdates{atAdopt: func(_ *run, o *observation) { *processState[memberSearch](o.server) = memberSearch{} }},
	check: func(r *run, o *observation) error {
		s, now := o.server, r.world.Now()
		if s.adopted != nil {
			return nil
		}
		q := processState[memberSearch](s)
		for send := range sentBodies[*wire.Hello](r) {
			q.pending = slices.DeleteFunc(q.pending, func(address string) bool { return address == send.To })
		}
		heartbeat := netsim.Time(s.settings.HeartbeatInterval)
		if o.server.input.Full || s.times.gap > 2*heartbeat {
			q.since = now
		}
		if len(q.pending) > 0 {
			if now-q.since > q.timeout {
				return fmt.Errorf("%s is searching for its cluster, but has not contacted the known member %s for %s", r.names[s.index], q.pending[0], formatSeconds(now-q.since))
			}
			return nil
		}
		if c := r.excludingConfig(); c != nil {
			for i := range c.Members {
				if c.Members[i].Address != r.names[s.index] {
					q.pending = append(q.pending, c.Members[i].Address)
				}
			}
			q.since, q.timeout = now, 3*heartbeat
			if slices.Contains(r.output.Probes, core.ProbeStartedOver) { // it must contact them at once, before it learns more from any peer
				q.timeout = heartbeat / 2
			}
		}
		return nil
	},
})

// excludingConfig returns the configuration from which a server learns in the current step that it is not a member, or
// nil.
func (r *run) excludingConfig() *view.Configuration {
	learns := slices.Contains(r.output.Probes, core.ProbeStartedOver) || slices.Contains(r.output.Probes, core.ProbeExcluded) ||
		slices.ContainsFunc(r.output.Sends, func(s core.OutgoingMessage) bool { _, ok := s.Message.Body.(*wire.Enter); return ok })
	if r.received == nil || !learns {
		return nil
	}
	var encoded []byte
	switch b := r.received.Body.(type) {
	case *wire.Welcome:
		encoded = b.Store
	case *wire.Configuration:
		encoded = b.Encoded
	default:
		return nil
	}
	reader := codec.NewReader(encoded)
	return view.ReadConfiguration(&reader)
}

var _ = membersRules.define(rule{
	name: "place.is_taken_once", spec: 12, scenario: "membership", at: atProbe,
	description: "An incarnation whose disk has lost the cluster's state does not rejoin as the same member.",
	check: func(r *run, o *observation) error {
		s := o.server
		if s.adopted != nil && slices.Contains(r.output.Probes, core.ProbeJoined) && s.adopted.HasReported(s.life) {
			return fmt.Errorf("%s rejoined as the same incarnation with an empty disk, although it had already reported its progress", r.names[s.index])
		}
		return nil
	},
})

var _ = membersRules.define(rule{
	name: "leaver.is_waited_for", spec: 12, scenario: "membership", at: atProbe,
	description: "A leaving member that stops responding is expelled only after a timeout.",
	check: func(r *run, o *observation) error {
		s := o.server
		if !slices.Contains(r.output.Probes, core.ProbeLeaverSilent) {
			return nil
		}
		// Timers run before the input, so the message of this step may have ended the silence, or the membership of the
		// silent node, after the decision.
		longest := s.longestLeaverSilence(0)
		if s.adopted != s.former || slices.Contains(r.output.Probes, core.ProbePeerReturned) {
			longest = max(longest, s.leaverSilence)
		}
		if longest < 0 || longest >= s.settings.ForwardTimeout {
			return nil
		}
		return fmt.Errorf("%s expelled a leaving member that still had to hand over its writes, and had been silent for only %s", r.names[s.index], formatSeconds(netsim.Time(longest)))
	},
})

// longestLeaverSilence returns the longest time for which the server has not heard from a leaving member, once elapsed
// has passed since its latest step. It returns -1 if no member is leaving.
func (s *server) longestLeaverSilence(elapsed time.Duration) time.Duration {
	longest := time.Duration(-1)
	if s.adopted == nil {
		return longest
	}
	for i := range s.adopted.Members {
		if s.adopted.Members[i].Leaving {
			longest = max(longest, s.machine.MemberSilentFor(i)+elapsed)
		}
	}
	return longest
}

var _ = membersRules.define(rule{
	name: "owner.is_not_the_last", spec: 12, scenario: "membership", at: atEntry,
	description: "A removal never takes a shard's last member, its last owner, or its last owner that is up.",
	check: func(_ *run, o *observation) error {
		request, _ := o.entry.(view.Request)
		remove, ok := request.Operation.(view.Remove)
		at := o.before.MemberAt(remove.Address)
		if !ok || at < 0 || o.before.Members[at].Life == 0 || o.before.Members[at].Leaving {
			return nil
		}
		life := o.before.Members[at].Life
		if still := o.after.MemberOf(life); still >= 0 && !o.after.Members[still].Leaving {
			return nil
		}
		isActive := func(a *view.Assignment) bool { return a.Stage != view.Closed && !a.Target }
		down := func(life view.IncarnationID) bool { return slices.Contains(remove.Down, life) }
		var own *view.Assignment
		for i := range o.before.Assignments {
			if a := &o.before.Assignments[i]; a.Life == life && isActive(a) {
				own = a
			}
		}
		if own == nil {
			return nil
		}
		for a := range pointersTo(o.before.Assignments) {
			if a.Life != life && a.Shard == own.Shard && isActive(a) && (own.Stage != view.Serving || a.Stage == view.Serving && (down(life) || !down(a.Life))) {
				return nil
			}
		}
		return fmt.Errorf("log entry %d removes %s, which leaves shard %s without an available owner", o.after.Index, remove.Address, own.Shard)
	},
})

// maxRemovalTime is how long a removal may take if absent nodes are the only fault. The cluster must wait until they
// have been silent for a while, and the other members must receive the writes of the leaving one.
const maxRemovalTime = 15 * netsim.Second

// removalStartTimes records when each leaving member began to leave, by address.
type removalStartTimes map[string]netsim.Time

var _ = membersRules.define(rule{
	name: "deletion.waits_for_nobody_absent", spec: 12, scenario: "replaced", at: atHeal,
	description: "A removal completes within 15 s even if a member is absent, provided that the others have all " +
		"writes.",
	only: func(s *Scenario) bool { return s.ReplacesMembers },
	updates: stateUpdates{atNewestConfig: func(r *run, _ *observation) {
		kept, c := runState[removalStartTimes](r), r.oracle.newest
		before := *kept
		*kept = nil
		for i := range c.Members {
			if m := &c.Members[i]; m.Leaving {
				setMapEntry(kept, m.Address, cmp.Or(before[m.Address], r.world.Now()))
			}
		}
	}},
	check: func(r *run, _ *observation) error {
		since, c := r.scenario.ChaosEnd-maxRemovalTime, r.oracle.newest
		absent, undisturbed := r.unreachableNodesSince(since)
		if !undisturbed || c == nil || !r.hasQuorumWithout(absent) {
			return nil
		}
		serves := func(member int) bool { return !absent.Has(r.serverAt(c.Members[member].Address)) }
		for server, name := range r.names[:len(r.servers)] {
			if at := (*runState[removalStartTimes](r))[name]; at != 0 && at < since && !absent.Has(netsim.NodeID(server)) && slices.ContainsFunc(c.Shards[0].Serving, serves) {
				return fmt.Errorf("the removal of %s began at %s, but it is still a member at %s, although others serve its shard", name, formatSeconds(at), formatSeconds(r.world.Now()))
			}
		}
		return nil
	},
})

var _ = membersRules.define(rule{
	name: "final.is_told_by_who_knows", spec: 13, scenario: "membership", at: atEntry,
	description: "The last sequence number of a dead replica id is decided only after all members that may have its writes have reported.",
	check: func(_ *run, o *observation) error {
		for a := range o.after.Writers {
			was := assignmentOf(o.before, a.Replica)
			switch {
			case !a.Dead || !a.Fixed || was == nil || was.Fixed && was.Dead == a.Dead && was.Round == a.Round:
				continue // the entry did not change the last sequence numbers of a dead replica id
			case len(a.Finals) == 0 && (was.Fixed && len(was.Finals) == 0 || was.Stage != view.Serving && was.Stage != view.Closed):
				continue // the replica id made no writes
			}
			if err := checkHoldersHaveReported(o, a); err != nil {
				return fmt.Errorf("log entry %d fixes the last sequence number of replica id %d: %w", o.after.Index, a.Replica, err)
			}
		}
		return nil
	},
})

var _ = membersRules.define(rule{
	name: "final.opens_at_a_death", spec: 13, scenario: "membership", at: atEntry,
	description: "When an incarnation dies, the last sequence numbers of earlier dead replica ids in its slots are " +
		"determined again, because it may have had the only copy of a write.",
	check: func(_ *run, o *observation) error {
		for lost := range pointersTo(o.before.Assignments) {
			if o.before.HasEnded(lost.Life) || !o.after.HasEnded(lost.Life) {
				continue
			}
			for a := range o.after.Writers {
				was := assignmentOf(o.before, a.Replica)
				if a.Dead && a.Slots.Intersects(&lost.Slots) && a.Round != o.after.Epoch && !(was != nil && was.Fixed && len(was.Finals) == 0) {
					return fmt.Errorf("log entry %d ends incarnation %s, but does not ask the members which writes of replica id %d remain", o.after.Index, lost.Life, a.Replica)
				}
			}
		}
		return nil
	},
})
