package scaling

import (
	"errors"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
)

// The coverage probes of these rules.
const (
	ProbeSafeRemoval = "removal.is_safe"       // a node receives a removal that it must accept
	ProbeRestarted   = "removal.node_restarts" // a removed node restarts with its old volume
)

// safeRemovals holds the epoch in which each safe removal has reached its node.
type safeRemovals map[core.RequestID]uint64

var acceptsRemoval = harness.Rule{
	Name: "removal.is_accepted", At: harness.AtReply,
	Description: "A healthy cluster at rest accepts a removal if the remaining members can fill its shards or, with merge, one shard.",
	Updates: harness.StateUpdates{harness.AtRequest: func(r *harness.Run, o *harness.Observation) {
		if isSafeRemoval(r, o.Call) {
			r.Outbox.Probe(ProbeSafeRemoval)
			harness.SetMapEntry(harness.RunState[safeRemovals](r), o.Call.ID, r.Known.Newest.Epoch)
		}
	}},
	Check: func(r *harness.Run, o *harness.Observation) error {
		epoch, isSafe := (*harness.RunState[safeRemovals](r))[o.Response.ID]
		if isSafe && epoch == r.Known.Newest.Epoch {
			return fmt.Errorf("%s has not begun the safe removal of %s (%s): %s",
				r.Names[o.Server.Index], words.List(o.Call.Change().Addresses), o.Status(), o.Response.Reason)
		}
		return nil
	},
}

func isSafeRemoval(r *harness.Run, call *harness.Call) bool {
	c := r.Known.Newest
	change := call.Change()
	if change.Kind != view.RemoveMembers || r.World.Now() < r.Cluster.ChaosEnd+r.RecoveryPeriod() {
		return false
	}
	staying := r.StayingServers()
	var removed netsim.NodeSet
	for _, address := range change.Addresses {
		removed |= netsim.Nodes(r.ServerAt(address)) & staying
	}
	isAtRest := c.AllReplicasServing() && staying.Len() == len(c.Members) && r.AllReadyExcept(nil) && r.IsMember(call.Server)
	fits := r.HasEnoughNodes(removed) || change.Merge && (staying&^removed).Len() >= c.ReplicaCount
	return c.ReplicaCount > 0 && removed != 0 && isAtRest && fits
}

var isComplete = harness.Rule{
	Name: "settled.copies_are_complete", At: harness.AtSettled,
	Description: "Each shard of a settled cluster has as many owners as the replica count, and accepted removals have finished. " +
		"A shard may lack owners, or keep a draining one, only if no spare is left.",
	Check: func(r *harness.Run, _ *harness.Observation) error {
		c := r.Known.Newest
		if c == nil || c.AwaitsUpgrade() {
			return nil
		}
		want := replicaCount(r, c)
		if want == 0 {
			return errors.New("the cluster has not adopted the replica count of its members")
		}
		spare := ""
		for _, m := range c.Members {
			switch {
			case m.Shard == 0 && m.Draining:
				return fmt.Errorf("the removal of %s has not finished, although it has no replica", m.Address)
			case m.Shard == 0 && m.Life != 0:
				spare = m.Address
			}
		}
		for i, s := range c.Shards {
			staying := len(slices.DeleteFunc(owners(c, i), func(m view.Member) bool { return m.Draining }))
			switch {
			case staying < want && spare != "":
				return fmt.Errorf("shard %s has %d of %s that stay, although %s is a spare",
					s.ID, staying, words.Counted(want, "owner"), spare)
			case staying >= want && len(s.Serving) > want:
				return fmt.Errorf("shard %s still has %d owners, although the replica count is %d", s.ID, len(s.Serving), want)
			}
		}
		return nil
	},
}

// takenSteps lists the steps of the planner since the last event that can have changed the plan.
type takenSteps []view.Step

var rests = harness.Rule{
	Name: "plan.comes_to_rest", At: harness.AtEntry,
	Description: "Once the faults have ended, the planner takes no step twice, unless a request or a new member comes in between.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		if o.Server == nil || o.Before == o.After || r.World.Now() < r.Cluster.ChaosEnd+r.RecoveryPeriod() {
			return nil
		}
		taken := harness.RunState[takenSteps](r)
		switch entry := o.Entry.(type) {
		case view.Request, view.Enter:
			*taken = nil
		case view.Advance:
			if slices.Contains(*taken, entry.Step) {
				return fmt.Errorf("log entry %d repeats the step %q", o.After.Index, entry.Step)
			}
			*taken = append(*taken, entry.Step)
		}
		return nil
	},
}

// restartedOutside records that a process has started after the removal of its incarnation.
type restartedOutside struct{ life view.IncarnationID }

var rejoins = harness.Rule{
	Name: "removed.returns_as_spare", At: harness.AtSettled,
	Description: "With a replica count, a removed node that restarts with its old volume joins again.",
	Updates: harness.StateUpdates{harness.AtRestored: func(r *harness.Run, o *harness.Observation) {
		s := o.Server
		if c := r.Known.Newest; c != nil && c.HasEnded(s.FormerLife) && c.MemberAt(r.Names[s.Index]) < 0 {
			r.Outbox.Probe(ProbeRestarted)
			harness.ProcessState[restartedOutside](s).life = s.FormerLife
		}
	}},
	Check: func(r *harness.Run, _ *harness.Observation) error {
		for _, s := range r.Servers { // settled.all_formed requires a new incarnation to join
			if !r.IsDead(s.Index) && harness.ProcessState[restartedOutside](s).life == s.Life {
				return fmt.Errorf("%s has restarted after its removal, but has not become a spare", r.Names[s.Index])
			}
		}
		return nil
	},
}
