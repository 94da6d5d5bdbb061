package noderules

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
)

// removalAwareness records whether a process has reported that it was removed from the cluster.
type removalAwareness struct{ known bool }

var _ = define(harness.ConfigurationRules, harness.Rule{
	Name: "settled.all_formed", Spec: 4, At: harness.AtSettled, Severity: harness.SeverityGuard,
	Description: "Every node of a settled cluster serves requests. A removed node reports that it was removed.",
	Updates: harness.StateUpdates{
		harness.AtAdopt: func(_ *harness.Run, o *harness.Observation) {
			harness.ProcessState[removalAwareness](o.Server).known = false
		},
		harness.AtProbe: func(r *harness.Run, o *harness.Observation) {
			if slices.Contains(r.Output.Probes, core.ProbeExcluded) {
				harness.ProcessState[removalAwareness](o.Server).known = true
			}
		},
	},
	Check: func(r *harness.Run, _ *harness.Observation) error {
		for i, s := range r.Servers {
			if r.IsDead(i) {
				continue
			}
			c, reason := s.Machine.Configuration(), s.Machine.NotServingReason()
			removed := r.Known.Newest != nil && r.Known.Newest.MemberAt(r.Names[i]) < 0
			switch {
			case reason != "" && r.CannotFindCluster(s):
			case removed && (c != nil || reason == "" || !harness.ProcessState[removalAwareness](s).known):
				return fmt.Errorf("%s was removed from the cluster but has not noticed: it %s", r.Names[i], describeNotServingReason(reason))
			case !removed && (c == nil || reason != ""):
				return fmt.Errorf("%s is not serving: it %s", r.Names[i], describeNotServingReason(reason))
			}
		}
		return nil
	},
})

var _ = define(harness.ConfigurationRules, harness.Rule{
	Name: "settled.configurations_agree", Spec: 10, At: harness.AtSettled, Severity: harness.SeverityGuard,
	Description: "All members of a settled cluster are in the same epoch. No state transfer, removal or retirement " +
		"is pending.",
	Check: func(r *harness.Run, _ *harness.Observation) error {
		c := r.Known.Newest
		if c == nil {
			return nil // settled.all_formed reports that
		}
		for i, s := range r.Servers {
			own := s.Machine.Configuration()
			if r.IsMember(i) && own != nil && own.Epoch != c.Epoch {
				return fmt.Errorf("the newest configuration has index %d and epoch %d, but the configuration of %s has index %d and epoch %d",
					c.Index, c.Epoch, r.Names[i], own.Index, own.Epoch)
			}
		}
		for m := range harness.PointersTo(c.Members) {
			at := int(r.ServerAt(m.Address))
			if m.Life == 0 && r.CannotFindCluster(r.Servers[at]) {
				continue
			}
			if m.Leaving || r.IsDead(at) || r.Servers[at].Machine.Incarnation() != m.Life {
				return errors.New(DescribeStaleMember(r, m))
			}
		}
		for a := range c.Writers {
			if a.Stage != view.Serving || a.Target {
				return errors.New(DescribeAssignment(r, a))
			}
		}
		for i := range c.Shards {
			if len(c.Shards[i].Serving) == 0 {
				return fmt.Errorf("no member serves shard %s", c.Shards[i].ID)
			}
		}
		return nil
	},
})

var _ = define(harness.ConfigurationRules, harness.Rule{
	Name: "replica.has_one_life", Spec: 10, At: harness.AtAdopt,
	Description: "A replica id is never assigned to a second incarnation.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		c := o.Server.Adopted
		for a := range c.Writers {
			if of := r.Known.Replica(a.Replica); c == r.Known.Newest && of.Life != a.Life {
				if r.Impact.Forked = r.Impact.DiskLied && r.Exempt(harness.DiskHasLied, 0); r.Impact.Forked {
					return nil
				}
				return fmt.Errorf("replica id %d belonged to incarnation %s and was reassigned to incarnation %s", a.Replica, of.Life, a.Life)
			}
		}
		return nil
	},
})

var _ = define(harness.ConfigurationRules, harness.Rule{
	Name: "entry.counts_once", Spec: 10, Scenario: "membership", At: harness.AtEntry,
	Description: "A log entry that is a duplicate, is outdated, or is meant for another incarnation has no effect.",
	Check: func(_ *harness.Run, o *harness.Observation) error {
		if o.Before == o.After {
			return nil
		}
		if why := harness.StaleEntryReason(o.Before, o.Entry); why != "" {
			return fmt.Errorf("log entry %d changed the configuration, although %s", o.After.Index, why)
		}
		return nil
	},
})

// PreviousLogStatus is the status of a process's configuration log after its previous step.
type PreviousLogStatus struct {
	Open, full        bool
	Applied, Snapshot uint64
}

var _ = define(harness.ConfigurationRules, harness.Rule{
	Name: "log.is_shortened", Spec: 11, At: harness.AtChange,
	Description: "A configuration log that has grown too long is compacted in the next step.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		s, now, kept := o.Server, &o.Server.Log, harness.ProcessState[PreviousLogStatus](o.Server)
		before := *kept
		full := s.HasFullDisk() || s.Adopted != nil && s.Machine.IsMemberDiskFull(s.Adopted.MemberOf(s.Life)) // or it hangs (§3)
		*kept = PreviousLogStatus{len(now.Voters) > 0, full, now.Applied, now.Snapshot}
		limit := uint64(cmp.Or(s.Settings.Limits.Entries, 1024))
		if now.Applied-now.Snapshot >= limit {
			s.WatchNextStep()
		}
		if full || s.Adopted == nil || !before.Open || now.Snapshot != before.Snapshot {
			return nil
		}
		if length := before.Applied - before.Snapshot; length >= limit {
			if before.full {
				return nil // the log requests compaction in the first step in which the disk has space
			}
			return fmt.Errorf("the configuration log of %s has %d applied entries and a limit of %d, but was not compacted", r.Names[s.Index], length, limit)
		}
		return nil
	},
})

var _ = define(harness.ConfigurationRules, harness.Rule{
	Name: "change.is_known_to_all", Spec: 16, Scenario: "membership", At: harness.AtReply, NeedsHonestDisk: true,
	Description: "When a node reports that a member was added or a reshard is complete, every member that it " +
		"considers up knows of the change.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		op, outcome := o.Call.Request.Op, &o.Response.Outcome
		if op != wire.OpAddMember && op != wire.OpReshard || o.Response.Status != wire.StatusAnswered || outcome.Result != view.Done || o.Server.Adopted == nil {
			return nil
		}
		if added := AssignmentOf(o.Server.Adopted, outcome.Replica); op == wire.OpAddMember && (added == nil || added.Stage != view.Serving) {
			return nil // the added member did serve, but no longer does
		}
		for i := range o.Server.Adopted.Members {
			life := o.Server.Adopted.Members[i].Life
			if life == 0 || life == o.Server.Life || !o.Server.Machine.IsMemberUp(i) || r.Received != nil && r.Received.From == life {
				continue // a sender may have been marked as up in this step, after the response was produced
			}
			s := r.Servers[r.Known.ServerOf(life)]
			if s == nil || s.Life != life || s.Adopted == nil {
				continue
			}
			reshard, a := &s.Adopted.Reshard, AssignmentOf(s.Adopted, outcome.Replica)
			if op == wire.OpReshard && (reshard.Started < outcome.Index || reshard.Started == outcome.Index && reshard.Phase != view.Switched) ||
				op == wire.OpAddMember && (s.Adopted.NextReplica <= outcome.Replica || a != nil && a.Stage < view.Serving) {
				return fmt.Errorf("%s reported that %s is complete, but %s is up and does not know of it", r.Names[o.Server.Index], op, r.Names[s.Index])
			}
		}
		return nil
	},
})

// DescribeStaleMember explains why a member should no longer be one.
func DescribeStaleMember(r *harness.Run, m *view.Member) string {
	server := int(r.ServerAt(m.Address))
	why := ""
	switch {
	case r.IsDead(server):
		why = "although it is permanently down"
	case m.Life == 0:
		why = "although it has not contacted the cluster since it was added to the view"
	case r.Servers[server].Machine.Incarnation() != m.Life:
		why = "under the incarnation that lost its data instead of its new one"
	default:
		why = "although it was removed"
	}
	return fmt.Sprintf("%s is still a member, %s", m.Address, why)
}

// DescribeAssignment describes the unfinished work of an assignment.
func DescribeAssignment(r *harness.Run, a *view.Assignment) string {
	what := ""
	switch {
	case a.Target:
		what = "is still part of a reshard"
	case a.Stage == view.Learning:
		what = "has not finished its state transfer"
	case a.Stage == view.Prepared:
		what = "has finished its state transfer but is not serving"
	case !a.Fixed:
		what = "has stopped writing, but its last sequence number is not decided"
	default:
		what = "has stopped writing and its last sequence number is decided, but it has not retired"
	}
	who := "a log"
	if a.Life != 0 {
		who = r.Names[r.Known.ServerOf(a.Life)]
	}
	return fmt.Sprintf("%s, as replica %d of shard %s, %s", who, a.Replica, a.Shard, what)
}

// describeNotServingReason describes a node's reason for not serving.
func describeNotServingReason(reason string) string {
	if reason == "" {
		return "reports no reason for not serving"
	}
	return "reports: " + reason
}

var _ = define(harness.ConfigurationRules, harness.Rule{
	Name: "settled.is_upgraded", Spec: 30, Scenario: "standard+upgrade", At: harness.AtSettled,
	Description: "A settled cluster uses the newest formats once all its members support them.",
	Only:        func(s *harness.Cluster) bool { return s.Upgrades },
	Check: func(r *harness.Run, _ *harness.Observation) error {
		c := r.Known.Newest
		if c == nil || c.MinRelease == release.Formats ||
			slices.ContainsFunc(r.Servers, func(s *harness.Server) bool { return s != nil && r.IsMember(s.Index) && s.Settings.MaxRelease != 0 }) {
			return nil
		}
		return fmt.Errorf("all members support release %s, but the cluster still uses the formats of %s", release.Formats, c.MinRelease)
	},
})
