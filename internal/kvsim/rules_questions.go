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

var _ = questionsRules.define(rule{
	name: "view.lists_who_is_up", spec: 19, scenario: "membership+variety", at: atReply, only: hasVariety,
	says: "A view is sorted, and has members only. It has the node itself and all that the node takes for up, and no " +
		"member that has been silent for long.",
	check: func(r *run, o *observation) error {
		s, c, got := o.server, o.server.adopted, o.response.Members
		if r.plan[o.number].Op != wire.OpView || o.response.Status != wire.StatusAnswered || c == nil || c != s.former {
			return nil
		}
		var want []string
		for i := range c.Members {
			m := &c.Members[i]
			may := m.Life == 0 || s.machine.Silent(i) <= 2*s.settings.SuspectAfter
			if m.Life == s.life || s.machine.Up(i) || may && slices.Contains(got, m.Address) {
				want = append(want, m.Address)
			}
		}
		if !slices.Equal(got, want) {
			return fmt.Errorf("the view of %s is %s, and not %s", r.names[s.index], words.List(got), words.List(want))
		}
		return nil
	},
})

// counted is, by operation, how many keys the owners had that answered it: at least, and at most.
type counted map[int32][][2]uint64

// noteCount counts the keys of a shard that a server holds. One that expires may be gone or not.
func (r *run) noteCount(s *server, number int32) {
	var count [2]uint64
	for _, key := range r.scenario.Workload.allKeys() {
		v := s.machine.Lookup(key)
		if v == nil || v.Deleted && v.TTL == 0 || s.adopted.Layout.Owner(shard.SlotOf(key)) != r.plan[number].Shard {
			continue
		}
		if count[1]++; v.TTL == 0 {
			count[0]++
		}
	}
	all := runState[counted](r)
	setMapEntry(all, number, append((*all)[number], count))
}

var _ = questionsRules.define(rule{
	name: "count.is_that_of_a_replica", spec: 5, scenario: "membership+variety", at: atReply, only: hasVariety,
	says: "The key count of a shard is the number of its keys at the replica that answers.",
	notes: stateUpdates{
		atSendWork: func(r *run, o *observation) {
			for send, reply := range sentBodies[*wire.Reply](r) {
				way := r.forwards[forwardID{send.Message.To, reply.Counter}]
				if way.op == wire.OpKeyCount && reply.Status == wire.StatusAnswered && o.server.adopted != nil {
					r.noteCount(o.server, int32(way.request)-1)
				}
			}
		},
		atReplies: func(r *run, o *observation) {
			for response := range pointersTo(r.output.Replies) {
				if id := response.ID; id > 0 && int64(id) <= int64(len(r.plan)) && r.plan[id-1].Op == wire.OpKeyCount &&
					o.server.adopted != nil && o.server.machine.Shard() == r.plan[id-1].Shard {
					r.noteCount(o.server, int32(id)-1)
				}
			}
		},
	},
	check: func(r *run, o *observation) error {
		plan, got, counts := &r.plan[o.number], o.response.Count, (*runState[counted](r))[o.number]
		if plan.Op != wire.OpKeyCount || o.response.Status != wire.StatusAnswered ||
			slices.ContainsFunc(counts, func(c [2]uint64) bool { return c[0] <= got && got <= c[1] }) {
			return nil
		}
		had := "no replica has answered"
		if len(counts) > 0 {
			had = fmt.Sprintf("the replica has %d to %d", counts[0][0], counts[0][1])
		}
		return fmt.Errorf("%s counts %s in shard %s; %s", r.names[o.server.index], words.Counted(int(got), "key"), plan.Shard, had)
	},
})
