package noderules

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

var _ = define(harness.AdminRules, harness.Rule{
	Name: "admin.decision_is_valid", Spec: 16, Scenario: "membership", At: harness.AtEntry,
	Description: "An admin request is declined only for a valid reason, and then has no effect. Otherwise it takes " +
		"effect. No member leaves without a request or an eviction.",
	Check: func(_ *harness.Run, o *harness.Observation) error {
		request, _ := o.Entry.(view.Request)
		remove, _ := request.Operation.(view.Remove)
		reconfigure, _ := request.Operation.(view.Reconfigure)
		evict, _ := o.Entry.(view.Evict)
		for m := range harness.PointersTo(o.Before.Members) {
			if o.Before.IsProxy(o.Before.MemberOf(m.Life)) {
				continue // its address is judged with its member
			}
			isRequested := m.Leaving || m.Draining || m.Address == remove.Address ||
				slices.Contains(reconfigure.Change.Addresses, m.Address)
			if !isRequested && (m.Life == 0 || m.Life != evict.Life) && !IsStaying(o.After, m.Address) {
				return fmt.Errorf("log entry %d removes %s without a request", o.After.Index, m.Address)
			}
		}
		if d, ok := harness.DecisionOf(o); ok && !isValidDecision(d, o.Before, o.After) {
			return fmt.Errorf("log entry %d decides an admin request as %q, which contradicts the configuration before or after it", d.Index, d.Result)
		}
		return nil
	},
})

var _ = define(harness.AdminRules, harness.Rule{
	Name: "removal.keeps_half_of_the_voters", Spec: 12, Scenario: "membership", At: harness.AtEntry,
	Description: "Unless it is forced, no removal leaves a shard log that is not sealed with fewer than half of its voters.",
	Check: func(_ *harness.Run, o *harness.Observation) error {
		if !isUnforcedRemoval(o.Entry) || !o.Before.Enables(view.GuardedRemovals) {
			return nil
		}
		for log := range harness.PointersTo(o.Before.Logs) {
			left := len(slices.DeleteFunc(slices.Clone(log.Voters), o.After.HasEnded))
			if !log.Dead && !log.Fixed && 2*left < len(log.Voters) {
				return fmt.Errorf("log entry %d leaves %d of the %d voters of shard %s, and no operator has forced it",
					o.After.Index, left, len(log.Voters), log.Shard)
			}
		}
		return nil
	},
})

// isUnforcedRemoval reports whether an entry may remove a member, although no operator has accepted the loss of its data.
func isUnforcedRemoval(entry view.Entry) bool {
	switch e := entry.(type) {
	case view.Expel, view.Evict, view.Advance:
		return true
	case view.Request:
		reconfigure, _ := e.Operation.(view.Reconfigure)
		return !reconfigure.Change.Force
	default:
		return false
	}
}

// IsStaying reports whether an address belongs to a member that is neither draining nor leaving.
func IsStaying(c *view.Configuration, address string) bool {
	at := c.MemberAt(address)
	return at >= 0 && !c.Members[at].Leaving && !c.Members[at].Draining
}

// lacksHalfOfVoters reports whether an incarnation votes in a shard log of which fewer than half of the voters are up.
func lacksHalfOfVoters(c *view.Configuration, life view.IncarnationID, down []view.IncarnationID) bool {
	isDown := func(voter view.IncarnationID) bool {
		return c.HasEnded(voter) || slices.Contains(down, voter) || c.HasProxy(c.MemberOf(voter))
	}
	return slices.ContainsFunc(c.Logs, func(l view.ShardLog) bool {
		return slices.Contains(l.Voters, life) && 2*len(slices.DeleteFunc(slices.Clone(l.Voters), isDown)) < len(l.Voters)
	})
}

// isValidDecision reports whether a decision follows the table in SPEC §16.
func isValidDecision(d harness.AdminDecision, before, after *view.Configuration) bool {
	copying := before.Reshard.Phase == view.Copying
	var allowed map[view.Result]bool
	switch op := d.Operation.(type) {
	case view.Invite:
		at := before.MemberAt(op.Address)
		exists := at >= 0 && !before.Members[at].Draining
		allowed = map[view.Result]bool{view.Exists: exists, view.Done: !exists && IsStaying(after, op.Address)}
	case view.Remove:
		at := before.MemberAt(op.Address)
		isOtherLiveOwner := func(owner int) bool {
			return owner != at && !slices.Contains(op.Down, before.Members[owner].Life)
		}
		hasShard := at >= 0 && before.Members[at].Shard != 0
		last := hasShard && !slices.ContainsFunc(before.Shard(before.Members[at].Shard).Serving, isOtherLiveOwner)
		allowed = map[view.Result]bool{
			view.NotFound: at < 0, view.LastMember: last, view.Busy: at >= 0 && copying,
			view.Done:   at >= 0 && !IsStaying(after, op.Address),
			view.Unsafe: before.ReplicaCount > 0 || at >= 0 && lacksHalfOfVoters(before, before.Members[at].Life, op.Down),
		}
	case view.AddMember:
		at := before.MemberAt(op.Address)
		known := op.Shard != 0 && int(op.Shard) <= len(before.Shards)
		allowed = map[view.Result]bool{view.NoShard: !known, view.NotFound: at < 0}
		if !known || at < 0 {
			break
		}
		m := &before.Members[at]
		free := m.Life != 0 && !m.Leaving && !m.Draining && m.Shard == 0
		allowed = map[view.Result]bool{
			view.NotSeen: m.Life == 0, view.Leaving: m.Leaving || m.Draining,
			view.Already: m.Shard == op.Shard, view.Elsewhere: m.Shard != 0 && m.Shard != op.Shard,
			view.Down: free && slices.Contains(op.Down, m.Life), view.Busy: copying,
			view.Done: free && !copying && after.Members[after.MemberAt(op.Address)].Shard == op.Shard,
		}
	case view.StartReshard:
		started := after.Reshard.Started == d.Index && after.Reshard.Count == op.Count
		up := slices.DeleteFunc(slices.Clone(op.Up), func(a string) bool {
			at := before.MemberAt(a)
			return !IsStaying(before, a) || before.Members[at].Life == 0 || before.HasProxy(at)
		})
		allowed = map[view.Result]bool{
			view.Busy:   copying,
			view.TooFew: !copying && (op.Count < 1 || op.Count > len(up)/leastShardSize(before)),
			view.Unsafe: before.ReplicaCount > 0 && len(up) < len(before.Members),
			view.Done:   !copying && started,
		}
	case view.Reconfigure: // package scaling checks the reasons for declining
		stays := slices.ContainsFunc(op.Change.Addresses, func(a string) bool { return IsStaying(after, a) })
		hasCount := op.Change.Kind != view.ChangeReplicaCount || after.ReplicaCount == op.Change.Count
		allowed = map[view.Result]bool{
			view.Busy:       copying,
			view.TooFew:     op.Change.Merge,
			view.LastMember: op.Change.Force,
			view.Unsafe:     true,
			view.Done:       !stays && hasCount,
		}
	}
	return allowed[d.Result] && (d.Result == view.Done || after.Epoch == before.Epoch)
}

var _ = define(harness.AdminRules, harness.Rule{
	Name: "administration", Spec: 16, Scenario: "membership", At: harness.AtEnd,
	Description: "Admin requests are linearizable: each response reports the log entry that decided its request, and " +
		"each such entry belongs to one request that was not rejected.",
	Check: func(r *harness.Run, _ *harness.Observation) error {
		log, reported := r.Decisions, map[uint64]bool{}
		var open []*harness.Call // the requests whose outcome is unknown
		for _, f := range r.AdminCalls {
			switch {
			case r.Impact.DiskLied && f.Returned >= r.Impact.DiskLiedAt: // the log is recorded only up to the false sync
				open = append(open, f)
			case f.Index != 0:
				if why := contradictionOf(f, log.DecisionAt(f.Index), reported[f.Index]); why != "" {
					return adminFailure(f.Operation, r.DescribeAdminCall(r.NameOf(f), f)+", but "+why)
				}
				reported[f.Index] = true
			case f.Outcome != harness.Refused:
				open = append(open, f)
			}
		}
		matching := adminMatching{}
		for d := range harness.PointersTo(log) {
			if !reported[d.Index] && !matching.assign(d, open, map[*harness.Call]bool{}) {
				return adminFailure(0, fmt.Sprintf("log entry %d decides a request that was rejected, already decided or never sent", d.Index))
			}
		}
		return nil
	},
})

// adminMatching gives each request with an unknown outcome at most one decision.
type adminMatching map[*harness.Call]*harness.AdminDecision

// assign gives d to one of the requests that it has not tried yet, and reports whether it could. A decision can fit
// requests of two kinds, so assign moves earlier decisions to other requests if necessary.
func (m adminMatching) assign(d *harness.AdminDecision, requests []*harness.Call, tried map[*harness.Call]bool) bool {
	for _, f := range requests {
		if tried[f] || !isDecidedBy(f, d) {
			continue
		}
		tried[f] = true
		if m[f] == nil || m.assign(m[f], requests, tried) {
			m[f] = d
			return true
		}
	}
	return false
}

func adminFailure(operation int, explanation string) error {
	return &lab.Failure{
		Kind: lab.KindLinearizability, Name: "administration", Operation: operation,
		Explanation: "the admin requests are not linearizable: " + explanation,
	}
}

// contradictionOf returns the reason why the response to an admin request cannot be true, or "". d is the decision that
// it reports, or nil if that was not observed. taken is true if another response reports the same log entry.
func contradictionOf(f *harness.Call, d *harness.AdminDecision, taken bool) string {
	switch {
	case f.Index <= f.Since || taken:
		return "the response refers to a log entry that decided an earlier request"
	case (f.Status == wire.StatusDeclined) == (f.Result == view.Done || f.Result == view.Already):
		return fmt.Sprintf("the response has the result %q", f.Result)
	case f.Status == wire.StatusAnswered && f.Unfinished:
		return "the change was still in progress"
	case d == nil:
	case !isDecidedBy(f, d) || d.Result != f.Result:
		return "the log entry that it refers to made another decision"
	case f.Request.Op == wire.OpReconfigure: // its response does not wait for a merge
	case f.Status == wire.StatusAnswered && d.Phase == view.Aborted, f.Status == wire.StatusRolledBack && d.Phase == view.Switched:
		return "the reshard ended the other way"
	}
	return ""
}

// isDecidedBy reports whether a decision may be that of an admin request.
func isDecidedBy(f *harness.Call, d *harness.AdminDecision) bool {
	request := f.Request
	matches := false
	switch op := d.Operation.(type) {
	case view.Invite:
		matches = request.Op == wire.OpInvite && op.Address == f.Member
	case view.Remove:
		matches = request.Op == wire.OpRemove && op.Address == f.Member
	case view.AddMember:
		matches = request.Op == wire.OpAddMember && op.Address == f.Member && op.Shard == request.Shard
	case view.StartReshard:
		matches = request.Op == wire.OpReshard && op.Count == request.Count
	case view.Reconfigure:
		matches = slices.Equal(view.AppendChange(nil, op.Change), view.AppendChange(nil, f.Change()))
	}
	return matches && d.By == f.Life && d.Index > f.Since
}
