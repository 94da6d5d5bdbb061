package invariants

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// adminRules check that admin requests are linearizable. The configuration log is their order, and a response names
// the entry that decided its request, so no search is needed: each decision must be valid where it stands in the log,
// and the responses must match the decisions.
const adminRules ruleGroup = "configuration/admin"

var _ = adminRules.define(rule{
	name: "admin.decision_is_valid", spec: 16, scenario: "membership", at: atEntry,
	description: "An admin request is declined only for a valid reason, and then has no effect. Otherwise it takes " +
		"effect. No member leaves without a request.",
	check: func(_ *run, o *observation) error {
		request, _ := o.entry.(view.Request)
		remove, _ := request.Operation.(view.Remove)
		for m := range pointersTo(o.before.Members) {
			if !m.Leaving && m.Address != remove.Address && !isStaying(o.after, m.Address) {
				return fmt.Errorf("log entry %d removes %s without a request", o.after.Index, m.Address)
			}
		}
		if d, ok := decisionOf(o); ok && !isValidDecision(d, o.before, o.after) {
			return fmt.Errorf("log entry %d decides an admin request as %q, which contradicts the configuration before or after it", d.Index, d.Result)
		}
		return nil
	},
})

// isStaying reports whether an address belongs to a member that is not leaving.
func isStaying(c *view.Configuration, address string) bool {
	at := c.MemberAt(address)
	return at >= 0 && !c.Members[at].Leaving
}

// adminDecision is a log entry that decided an operator's request.
type adminDecision struct {
	view.Request
	view.Outcome
	phase view.Phase // for a reshard, the last phase that was observed
}

// decisionOf returns the decision that a log entry makes. ok is false if it decides no request of an operator.
func decisionOf(o *observation) (d adminDecision, ok bool) {
	d.Request, ok = o.entry.(view.Request)
	if _, internal := d.Operation.(view.Abort); !ok || internal || o.before == o.after {
		return d, false
	}
	_, d.Outcome = o.before.Apply(o.after.Index, o.entry)
	return d, true
}

// isValidDecision reports whether a decision follows the table in SPEC §16.
func isValidDecision(d adminDecision, before, after *view.Configuration) bool {
	copying := before.Reshard.Phase == view.Copying
	var allowed map[view.Result]bool
	switch op := d.Operation.(type) {
	case view.Invite:
		exists := before.MemberAt(op.Address) >= 0
		allowed = map[view.Result]bool{view.Exists: exists, view.Done: !exists && isStaying(after, op.Address)}
	case view.Remove:
		at := before.MemberAt(op.Address)
		last := at >= 0 && before.Members[at].Shard != 0 && !slices.ContainsFunc(before.Shard(before.Members[at].Shard).Serving, func(owner int) bool {
			return owner != at && !slices.Contains(op.Down, before.Members[owner].Life)
		})
		allowed = map[view.Result]bool{
			view.NotFound: at < 0, view.LastMember: last, view.Busy: at >= 0 && copying,
			view.Done: at >= 0 && !isStaying(after, op.Address),
		}
	case view.AddMember:
		at, known := before.MemberAt(op.Address), op.Shard != 0 && int(op.Shard) <= len(before.Shards)
		if allowed = map[view.Result]bool{view.NoShard: !known, view.NotFound: at < 0}; !known || at < 0 {
			break
		}
		m := &before.Members[at]
		free := m.Life != 0 && !m.Leaving && m.Shard == 0
		allowed = map[view.Result]bool{
			view.NotSeen: m.Life == 0, view.Leaving: m.Leaving, view.Already: m.Shard == op.Shard, view.Elsewhere: m.Shard != 0 && m.Shard != op.Shard,
			view.Down: free && slices.Contains(op.Down, m.Life), view.Busy: copying,
			view.Done: free && !copying && after.Members[after.MemberAt(op.Address)].Shard == op.Shard,
		}
	case view.StartReshard:
		started := after.Reshard.Started == d.Index && after.Reshard.Count == op.Count
		up := slices.DeleteFunc(slices.Clone(op.Up), func(a string) bool { return !isStaying(before, a) || before.Members[before.MemberAt(a)].Life == 0 })
		allowed = map[view.Result]bool{view.Busy: copying, view.TooFew: !copying && (op.Count < 1 || op.Count > len(up)/2), view.Done: !copying && started}
	}
	return allowed[d.Result] && (d.Result == view.Done || after.Epoch == before.Epoch)
}

// adminLog holds the decisions of the configuration log, in order. A decision is missing if the first node to apply its
// entry compacted the log in the same step.
type adminLog []adminDecision

// recordEntry records the decision of a real log entry, and the progress of the current reshard.
func (l *adminLog) recordEntry(o *observation) {
	if o.server == nil || o.before == o.after {
		return
	}
	if d, ok := decisionOf(o); ok {
		*l = append(*l, d)
	}
	if d := l.decisionAt(o.after.Reshard.Started); d != nil && o.after.Reshard.Phase != view.Copying {
		d.phase = o.after.Reshard.Phase
	}
}

func (l adminLog) decisionAt(index uint64) *adminDecision {
	if at := slices.IndexFunc(l, func(d adminDecision) bool { return d.Index == index }); at >= 0 {
		return &l[at]
	}
	return nil
}

var _ = adminRules.define(rule{
	name: "administration", spec: 16, scenario: "membership", at: atEnd,
	description: "Admin requests are linearizable: each response reports the log entry that decided its request, and " +
		"each such entry belongs to one request that was not rejected.",
	updates: stateUpdates{
		atBootstrap: func(r *run, _ *observation) { *runState[adminLog](r) = nil },
		atEntry:     func(r *run, o *observation) { runState[adminLog](r).recordEntry(o) },
	},
	check: func(r *run, _ *observation) error {
		log, reported := *runState[adminLog](r), map[uint64]bool{}
		var open []int // the requests whose outcome is unknown
		for number := range r.opStates[:r.audits] {
			switch f := &r.opStates[number]; {
			case !r.plan[number].Op.IsAdministrative() || !f.delivered:
			case f.index != 0:
				if why := r.contradictionOf(number, log.decisionAt(f.index), reported[f.index]); why != "" {
					return adminFailure(number+1, r.describeOperation(int32(number))+", but "+why)
				}
				reported[f.index] = true
			case f.outcome != refused:
				open = append(open, number)
			}
		}
		for d := range pointersTo(log) {
			if reported[d.Index] {
				continue
			}
			at := slices.IndexFunc(open, func(number int) bool { return r.isDecidedBy(number, d) })
			if at < 0 {
				return adminFailure(0, fmt.Sprintf("log entry %d decides a request that was rejected, already decided or never sent", d.Index))
			}
			open = slices.Delete(open, at, at+1)
		}
		return nil
	},
})

func adminFailure(operation int, explanation string) error {
	return &lab.Failure{
		Kind: lab.KindLinearizability, Name: "administration", Operation: operation,
		Explanation: "the admin requests are not linearizable: " + explanation,
	}
}

// contradictionOf returns the reason why the response to an admin request cannot be true, or "". d is the decision that
// it reports, or nil if that was not observed. taken is true if another response reports the same log entry.
func (r *run) contradictionOf(number int, d *adminDecision, taken bool) string {
	switch f := &r.opStates[number]; {
	case f.index <= f.since || taken:
		return "the response refers to a log entry that decided an earlier request"
	case (f.status == wire.StatusDeclined) == (f.result == view.Done || f.result == view.Already):
		return fmt.Sprintf("the response has the result %q", f.result)
	case f.status == wire.StatusAnswered && f.unfinished:
		return "the change was still in progress"
	case d == nil:
	case !r.isDecidedBy(number, d) || d.Result != f.result:
		return "the log entry that it refers to made another decision"
	case f.status == wire.StatusAnswered && d.phase == view.Aborted, f.status == wire.StatusRolledBack && d.phase == view.Switched:
		return "the reshard ended the other way"
	}
	return ""
}

// isDecidedBy reports whether a decision may be that of an admin request.
func (r *run) isDecidedBy(number int, d *adminDecision) bool {
	plan, f, matches := &r.plan[number], &r.opStates[number], false
	switch op := d.Operation.(type) {
	case view.Invite:
		matches = plan.Op == wire.OpInvite && op.Address == f.member
	case view.Remove:
		matches = plan.Op == wire.OpRemove && op.Address == f.member
	case view.AddMember:
		matches = plan.Op == wire.OpAddMember && op.Address == f.member && op.Shard == plan.Shard
	case view.StartReshard:
		matches = plan.Op == wire.OpReshard && op.Count == plan.Count
	}
	return matches && d.By == f.life && d.Index > f.since
}

// isChangeInProgress reports whether the removal or reshard that an admin request has started is still running in the
// newest configuration.
func (r *run) isChangeInProgress(number int32) bool {
	c, f := r.oracle.newest, &r.opStates[number]
	if c == nil {
		return false
	}
	if at := c.MemberAt(f.member); r.plan[number].Op == wire.OpRemove {
		return at >= 0 && c.Members[at].Leaving && c.Members[at].Joined < f.index
	}
	return c.Reshard.Started == f.index && c.Reshard.Phase == view.Copying
}
