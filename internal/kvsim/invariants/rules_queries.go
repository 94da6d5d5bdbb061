package invariants

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
)

func hasVariety(s *Scenario) bool { return s.Workload.Variety }

// isClusterQuery reports whether an operation is a query about the cluster.
func isClusterQuery(op core.Op) bool { return !op.IsCausallyConsistent() && !op.IsAdministrative() }

// isShardQuery reports whether an operation is a query about one shard.
func isShardQuery(op core.Op) bool { return op == wire.OpShardMembers || op == wire.OpKeyCount }

// isNotServing reports whether a status means that the node serves no requests at all.
func isNotServing(status wire.Status) bool {
	return status == wire.StatusForming || status == wire.StatusRefused
}

var _ = define(harness.QueriesRules, workloadRule{
	name: "token.of_nobody_has_no_effect", spec: 6, scenario: "standard+variety", at: harness.AtClientResponse | harness.AtLateResponse, only: hasVariety,
	description: "A request with a corrupt or foreign token is rejected, regardless of that token's position among " +
		"the others. The response has no token.",
	check: func(r *run, o *harness.Observation) error {
		plan, status := &r.plan[o.Number], o.Response.Status
		if plan.Sends.isInvalid() && (status != wire.StatusBadToken && !isNotServing(status) || len(o.Response.Token) > 0) {
			return fmt.Errorf("%s has a %s token, but its response is \"%s\" or carries a token", plan.name(), tokenModeNames[plan.Sends], status)
		}
		return nil
	},
})

var _ = define(harness.QueriesRules, workloadRule{
	name: "question.is_answered_by_the_configuration", spec: 10, scenario: "membership+variety", at: harness.AtReply, only: hasVariety,
	description: "A node reports the shards, their members, its own shard and the phase of a reshard according to " +
		"its configuration. It knows which shards do not exist.",
	check: func(r *run, o *harness.Observation) error {
		s, plan, got := o.Server, &r.plan[o.Number], o.Response
		if !isClusterQuery(plan.Op) || s.Adopted == nil || s.Adopted != s.Former || isNotServing(got.Status) || r.opStates[o.Number].Forwarded {
			return nil
		}
		want := expectedQueryResponse(s.Adopted, s.Life, plan)
		switch {
		case plan.Op == wire.OpKeyCount && want.Status == wire.StatusAnswered && got.Status != wire.StatusNoShard:
			return nil // the count may have to come from an owner
		case plan.Op == wire.OpView:
			want.Members = got.Members
		}
		if got.Status != want.Status || got.Shard != want.Shard || !slices.Equal(got.Members, want.Members) ||
			got.Progress.Phase != want.Progress.Phase || got.Progress.Moved > got.Progress.ToMove {
			return fmt.Errorf("%s responded to a query for %s with %s, but its configuration implies %s", r.Names[s.Index], describeQuery(plan),
				describeQueryResponse(got), describeQueryResponse(&want))
		}
		return nil
	},
})

// expectedQueryResponse returns the response to a cluster query that a configuration implies. It uses the assignments
// directly, and not the derived fields that the machine uses.
func expectedQueryResponse(c *view.Configuration, self view.IncarnationID, query *Operation) core.Response {
	want := core.Response{Status: wire.StatusAnswered}
	shards := len(c.Layout.Shards())
	shardOf := map[view.IncarnationID]shard.ID{}
	closed := false
	for a := range harness.PointersTo(c.Assignments) {
		closed = closed || a.Stage == view.Closed
		if a.IsActive() && !a.Target {
			shardOf[a.Life] = a.Shard
		}
	}
	if i := c.MemberOf(self); i >= 0 && c.IsProxy(i) {
		self = c.Members[i-1].Life // a proxy reports the shard of its member
	}
	switch op := query.Op; {
	case op == wire.OpNodeShard && shardOf[self] == 0, isShardQuery(op) && (query.Shard == 0 || int(query.Shard) > shards):
		want.Status = wire.StatusNoShard
	case op == wire.OpNodeShard:
		want.Shard = shardOf[self]
	case op == wire.OpShardIDs:
		for id := range shards {
			want.Members = append(want.Members, strconv.Itoa(id+1))
		}
	case op == wire.OpShardMembers:
		for m := range harness.PointersTo(c.Members) {
			if shardOf[m.Life] == query.Shard {
				want.Members = append(want.Members, m.Address)
			}
		}
	case op == wire.OpProgress && c.Target != nil:
		want.Progress.Phase = core.PhaseCopying
	case op == wire.OpProgress && c.Reshard.Phase == view.Switched && closed:
		want.Progress.Phase = core.PhaseSwitched
	}
	if isShardQuery(query.Op) {
		want.Shard = query.Shard
	}
	return want
}

// describeQueryResponse formats the response to a cluster query.
func describeQueryResponse(r *core.Response) string {
	text := `"` + r.Status.String() + `"`
	if r.Shard != 0 {
		text += ", shard " + r.Shard.String()
	}
	if len(r.Members) > 0 {
		text += ": " + words.List(r.Members)
	}
	if p := r.Progress; p != (core.ReshardProgress{}) {
		text += fmt.Sprintf(": %s, %d of %d keys moved", p.Phase, p.Moved, p.ToMove)
	}
	return text
}
