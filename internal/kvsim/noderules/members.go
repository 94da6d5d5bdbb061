package noderules

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
)

// MemberSearch tracks the members that a server has learned of while it belongs to no cluster.
type MemberSearch struct {
	Pending []string    // the members that it has not contacted yet
	Since   netsim.Time // when it learned of them
	timeout netsim.Time // the time within which it must contact them

	// endedIn is the configuration in which the server has detected a loss of data, if it has yet to start over. It then
	// does so before it reads the next message.
	endedIn *view.Configuration
}

// syncProgress records when a server last completed a sync, or had no records to sync.
type syncProgress struct {
	durable core.Position
	at      netsim.Time
}

func updateSyncProgress(r *harness.Run, o *harness.Observation) {
	s := o.Server
	progress := harness.ProcessState[syncProgress](s)
	if progress.at == 0 || s.Durable != progress.durable || s.Durable >= r.Output.Position {
		*progress = syncProgress{durable: s.Durable, at: r.World.Now()}
	}
}

// removeContacted removes the members to which the current step sends a Hello.
func (q *MemberSearch) removeContacted(r *harness.Run) {
	for send := range harness.SentBodies[*wire.Hello](r) {
		q.Pending = slices.DeleteFunc(q.Pending, func(address string) bool { return address == send.To })
	}
}

var _ = define(harness.MembersRules, harness.Rule{
	Name: "search.asks_all_members", Spec: 12, At: harness.AtUnready,
	Description: "A node that learns that it is not a member contacts all members, regardless of its VIEW setting.",
	Updates: harness.StateUpdates{
		harness.AtUnready: updateSyncProgress,
		harness.AtAdopt: func(_ *harness.Run, o *harness.Observation) {
			*harness.ProcessState[MemberSearch](o.Server) = MemberSearch{}
			*harness.ProcessState[syncProgress](o.Server) = syncProgress{}
		},
		harness.AtProbe: func(r *harness.Run, o *harness.Observation) {
			if slices.Contains(r.Output.Probes, core.ProbeRollback) {
				harness.ProcessState[MemberSearch](o.Server).endedIn = o.Server.Adopted
			}
		},
	},
	Check: func(r *harness.Run, o *harness.Observation) error {
		s, now := o.Server, r.World.Now()
		if s.Adopted != nil {
			return nil
		}
		q := harness.ProcessState[MemberSearch](s)
		q.removeContacted(r)
		heartbeat := netsim.Time(s.Settings.HeartbeatInterval)
		diskHangs := now-harness.ProcessState[syncProgress](s).at >= netsim.Time(s.Settings.SuspectAfter) // it counts as full (§3)
		if s.HasFullDisk() || diskHangs || s.Times.Gap > 2*heartbeat {
			q.Since = now
		}
		if len(q.Pending) > 0 {
			if now-q.Since > q.timeout {
				return fmt.Errorf("%s is searching for its cluster, but has not contacted the known member %s for %s", r.Names[s.Index], q.Pending[0], harness.FormatSeconds(now-q.Since))
			}
			return nil
		}
		if c := cmp.Or(q.endedIn, excludingConfig(r)); c != nil {
			for i := range c.Members {
				if c.Members[i].Address != r.Names[s.Index] {
					q.Pending = append(q.Pending, c.Members[i].Address)
				}
			}
			q.removeContacted(r)
			q.Since, q.timeout, q.endedIn = now, 3*heartbeat, nil
			if slices.Contains(r.Output.Probes, core.ProbeStartedOver) { // it must contact them at once, before it learns more from any peer
				q.timeout = heartbeat / 2
			}
		}
		return nil
	},
})

// excludingConfig returns the configuration from which a server learns in the current step that it is not a member, or
// nil.
func excludingConfig(r *harness.Run) *view.Configuration {
	learns := slices.Contains(r.Output.Probes, core.ProbeStartedOver) || slices.Contains(r.Output.Probes, core.ProbeExcluded) ||
		slices.ContainsFunc(r.Output.Sends, func(s core.OutgoingMessage) bool { _, ok := s.Message.Body.(*wire.Enter); return ok })
	if r.Received == nil || !learns {
		return nil
	}
	var encoded []byte
	switch b := r.Received.Body.(type) {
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

var _ = define(harness.MembersRules, harness.Rule{
	Name: "place.is_taken_once", Spec: 12, Scenario: "membership", At: harness.AtProbe,
	Description: "An incarnation whose disk has lost the cluster's state does not rejoin as the same member.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		s := o.Server
		if s.Adopted != nil && slices.Contains(r.Output.Probes, core.ProbeJoined) && s.Adopted.HasReported(s.Life) {
			return fmt.Errorf("%s rejoined as the same incarnation with an empty disk, although it had already reported its progress", r.Names[s.Index])
		}
		return nil
	},
})

var _ = define(harness.MembersRules, harness.Rule{
	Name: "leaver.is_waited_for", Spec: 12, Scenario: "membership", At: harness.AtProbe,
	Description: "A leaving member that stops responding is expelled only after a timeout.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		s := o.Server
		if !slices.Contains(r.Output.Probes, core.ProbeLeaverSilent) {
			return nil
		}
		// Timers run before the input, so the message of this step may have ended the silence, or the membership of the
		// silent node, after the decision.
		longest := s.LongestLeaverSilence(0)
		if s.Adopted != s.Former || slices.Contains(r.Output.Probes, core.ProbePeerReturned) {
			longest = max(longest, s.LeaverSilence)
		}
		if longest < 0 || longest >= s.Settings.ForwardTimeout {
			return nil
		}
		return fmt.Errorf("%s expelled a leaving member that still had to hand over its writes, and had been silent for only %s", r.Names[s.Index], harness.FormatSeconds(netsim.Time(longest)))
	},
})

var _ = define(harness.MembersRules, harness.Rule{
	Name: "owner.is_not_the_last", Spec: 12, Scenario: "membership", At: harness.AtEntry,
	Description: "A removal never takes a shard's last member, its last owner, or its last owner that is up.",
	Check: func(_ *harness.Run, o *harness.Observation) error {
		request, _ := o.Entry.(view.Request)
		remove, ok := request.Operation.(view.Remove)
		at := o.Before.MemberAt(remove.Address)
		if !ok || at < 0 || o.Before.Members[at].Life == 0 || o.Before.Members[at].Leaving {
			return nil
		}
		life := o.Before.Members[at].Life
		if still := o.After.MemberOf(life); still >= 0 && !o.After.Members[still].Leaving {
			return nil
		}
		isActive := func(a *view.Assignment) bool { return a.Stage != view.Closed && !a.Target }
		down := func(life view.IncarnationID) bool { return slices.Contains(remove.Down, life) }
		var own *view.Assignment
		for i := range o.Before.Assignments {
			if a := &o.Before.Assignments[i]; a.Life == life && isActive(a) {
				own = a
			}
		}
		if own == nil {
			return nil
		}
		for a := range harness.PointersTo(o.Before.Assignments) {
			if a.Life != life && a.Shard == own.Shard && isActive(a) && (own.Stage != view.Serving || a.Stage == view.Serving && (down(life) || !down(a.Life))) {
				return nil
			}
		}
		return fmt.Errorf("log entry %d removes %s, which leaves shard %s without an available owner", o.After.Index, remove.Address, own.Shard)
	},
})

// maxRemovalTime is how long a removal may take if absent nodes are the only fault. The cluster must wait until they
// have been silent for a while, and the other members must receive the writes of the leaving one.
const maxRemovalTime = 15 * netsim.Second

// RemovalStartTimes records when each leaving member began to leave, by address.
type RemovalStartTimes map[string]netsim.Time

var _ = define(harness.MembersRules, harness.Rule{
	Name: "deletion.waits_for_nobody_absent", Spec: 12, Scenario: "replaced", At: harness.AtHeal,
	Description: "A removal completes within 15 s even if a member is absent, provided that the others have all " +
		"writes. That time begins again when an operator adds a replica, which must get those writes too.",
	Only: func(s *harness.Cluster) bool { return s.ReplacesMembers },
	Updates: harness.StateUpdates{harness.AtNewestConfig: func(r *harness.Run, o *harness.Observation) {
		kept, c := harness.RunState[RemovalStartTimes](r), r.Known.Newest
		before := *kept
		if slices.ContainsFunc(c.Assignments, func(a view.Assignment) bool { return a.Replica >= o.Before.NextReplica }) {
			before = nil
		}
		*kept = nil
		for i := range c.Members {
			// A restoring member has unreplicated keys, and each of its imports needs all replicas (§27).
			if m := &c.Members[i]; m.Leaving && !m.Restoring {
				harness.SetMapEntry(kept, m.Address, cmp.Or(before[m.Address], r.World.Now()))
			}
		}
	}},
	Check: func(r *harness.Run, _ *harness.Observation) error {
		since, c := r.Cluster.ChaosEnd-maxRemovalTime, r.Known.Newest
		absent, undisturbed := r.UnreachableNodesSince(since)
		if !undisturbed || c == nil || !r.HasQuorumWithout(absent) {
			return nil
		}
		serves := func(member int) bool { return !absent.Has(r.ServerAt(c.Members[member].Address)) }
		for server, name := range r.Names[:len(r.Servers)] {
			if at := (*harness.RunState[RemovalStartTimes](r))[name]; at != 0 && at < since && !absent.Has(netsim.NodeID(server)) && slices.ContainsFunc(c.Shards[0].Serving, serves) {
				return fmt.Errorf("the removal of %s began at %s, but it is still a member at %s, although others serve its shard", name, harness.FormatSeconds(at), harness.FormatSeconds(r.World.Now()))
			}
		}
		return nil
	},
})

var _ = define(harness.MembersRules, harness.Rule{
	Name: "final.is_told_by_who_knows", Spec: 13, Scenario: "membership", At: harness.AtEntry,
	Description: "The last sequence number of a dead replica id is decided only after all members that may have its writes have reported.",
	Check: func(_ *harness.Run, o *harness.Observation) error {
		for a := range o.After.Writers {
			was := AssignmentOf(o.Before, a.Replica)
			switch {
			case !a.Dead || !a.Fixed || was == nil || was.Fixed && was.Dead == a.Dead && was.Round == a.Round:
				continue // the entry did not change the last sequence numbers of a dead replica id
			case len(a.Finals) == 0 && (was.Fixed && len(was.Finals) == 0 || was.Stage < view.Serving):
				continue // the replica id made no writes
			}
			if err := checkHoldersHaveReported(o, a); err != nil {
				return fmt.Errorf("log entry %d fixes the last sequence number of replica id %d: %w", o.After.Index, a.Replica, err)
			}
		}
		return nil
	},
})

var _ = define(harness.MembersRules, harness.Rule{
	Name: "final.opens_at_a_death", Spec: 13, Scenario: "membership", At: harness.AtEntry,
	Description: "When an incarnation dies, the last sequence numbers of earlier dead replica ids in its slots are " +
		"determined again, because it may have had the only copy of a write.",
	Check: func(_ *harness.Run, o *harness.Observation) error {
		for lost := range harness.PointersTo(o.Before.Assignments) {
			if o.Before.HasEnded(lost.Life) || !o.After.HasEnded(lost.Life) {
				continue
			}
			for a := range o.After.Writers {
				was := AssignmentOf(o.Before, a.Replica)
				if a.Dead && a.Slots.Intersects(&lost.Slots) && a.Round != o.After.Epoch && !(was != nil && was.Fixed && len(was.Finals) == 0) {
					return fmt.Errorf("log entry %d ends incarnation %s, but does not ask the members which writes of replica id %d remain", o.After.Index, lost.Life, a.Replica)
				}
			}
		}
		return nil
	},
})
