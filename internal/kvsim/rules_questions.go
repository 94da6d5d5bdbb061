package kvsim

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// Questions: a node says of the store what its configuration and its keys say, also during faults.
// It believes no token that the store has not made.
const questionsRules ruleGroup = "questions"

func hasVariety(s *Scenario) bool { return s.Workload.Variety }

// isQuestion tells whether an operation asks about the store, and namesShard whether about one shard.
func isQuestion(op core.Op) bool { return !op.Follows() && !op.Administers() }
func namesShard(op core.Op) bool { return op == wire.OpShardMembers || op == wire.OpKeyCount }

// isObstacle tells whether an answer says that the node does not serve at all.
func isObstacle(status wire.Status) bool {
	return status == wire.StatusForming || status == wire.StatusRefused
}

var _ = questionsRules.define(rule{
	name: "token.of_nobody_has_no_effect", spec: 6, scenario: "standard+variety", at: atClientResponse | atLateResponse, only: hasVariety,
	says: "A request with a damaged or foreign token is refused, wherever that token stands among others. " +
		"The answer has no token.",
	check: func(r *run, o *observation) error {
		plan, status := &r.plan[o.number], o.response.Status
		if plan.Sends.isInvalid() && (status != wire.StatusBadToken && !isObstacle(status) || len(o.response.Token) > 0) {
			return fmt.Errorf("%s has a %s token, and is answered \"%s\"", plan.name(), tokenModeNames[plan.Sends], status)
		}
		return nil
	},
})

var _ = questionsRules.define(rule{
	name: "question.is_answered_by_the_configuration", spec: 17, scenario: "membership+variety", at: atReply, only: hasVariety,
	says: "A node names the shards, their members, its own shard and the phase of a reshard as its configuration " +
		"has them. It knows which shards do not exist.",
	check: func(r *run, o *observation) error {
		s, plan, got := o.server, &r.plan[o.number], o.response
		if !isQuestion(plan.Op) || s.adopted == nil || s.adopted != s.former || isObstacle(got.Status) || r.opStates[o.number].forwarded {
			return nil
		}
		want := answerOf(s.adopted, s.life, plan)
		switch {
		case plan.Op == wire.OpKeyCount && want.Status == wire.StatusAnswered && got.Status != wire.StatusNoShard:
			return nil // it may take an owner
		case plan.Op == wire.OpView:
			want.Members = got.Members
		}
		if got.Status != want.Status || got.Shard != want.Shard || !slices.Equal(got.Members, want.Members) ||
			got.Progress.Phase != want.Progress.Phase || got.Progress.Moved > got.Progress.ToMove {
			return fmt.Errorf("%s is asked for %s, and answers %s; its configuration says %s", r.names[s.index], describeQuery(plan),
				responseInWords(got), responseInWords(&want))
		}
		return nil
	},
})

// responseAboutWrite is what a configuration says to a question. It goes by the assignments, and not by what
// the configuration derives from them for the machine.
func answerOf(c *view.Configuration, self view.IncarnationID, question *Operation) core.Response {
	want, shards := core.Response{Status: wire.StatusAnswered}, len(c.Layout.Shards())
	home, closed := map[view.IncarnationID]shard.ID{}, false
	for a := range pointersTo(c.Assignments) {
		if closed = closed || a.Stage == view.Closed; a.Stage != view.Closed && !a.Target {
			home[a.Life] = a.Shard
		}
	}
	switch op := question.Op; {
	case op == wire.OpNodeShard && home[self] == 0, namesShard(op) && (question.Shard == 0 || int(question.Shard) > shards):
		want.Status = wire.StatusNoShard
	case op == wire.OpNodeShard:
		want.Shard = home[self]
	case op == wire.OpShardIDs:
		for id := range shards {
			want.Members = append(want.Members, strconv.Itoa(id+1))
		}
	case op == wire.OpShardMembers:
		for m := range pointersTo(c.Members) {
			if home[m.Life] == question.Shard {
				want.Members = append(want.Members, m.Address)
			}
		}
	case op == wire.OpProgress && c.Target != nil:
		want.Progress.Phase = core.PhaseCopying
	case op == wire.OpProgress && c.Reshard.Phase == view.Switched && closed:
		want.Progress.Phase = core.PhaseSwitched
	}
	if namesShard(question.Op) {
		want.Shard = question.Shard
	}
	return want
}

// responseInWords is an answer to a question.
func responseInWords(r *core.Response) string {
	text := `"` + r.Status.String() + `"`
	if r.Shard != 0 {
		text += ", shard " + r.Shard.String()
	}
	if len(r.Members) > 0 {
		text += ": " + words.List(r.Members)
	}
	if p := r.Progress; p != (core.Progress{}) {
		text += fmt.Sprintf(": %s, %d of %d keys moved", p.Phase, p.Moved, p.ToMove)
	}
	return text
}
