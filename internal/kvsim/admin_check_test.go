package kvsim

import (
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// asked is an admin request and its response. from, at and to are log indexes: the newest when the request was sent,
// the one that decided it, and the newest when the response arrived.
type asked struct {
	op           core.Op
	node         int // the node it refers to, from 1
	id           shard.ID
	count        int
	from, at, to uint64
	status       wire.Status // zero if the client timed out
	result       view.Result
}

// administered returns a run of six initial members with the given admin history. The final configuration equals the
// initial one, except that node gone, if not zero, is missing.
func administered(requests []asked, gone int) *run {
	s := scenarioNamed("membership")
	r := newRun(&s)
	c := &view.Configuration{Shards: make([]view.Shard, 2)}
	for i := range 6 {
		if i+1 != gone {
			c.Members = append(c.Members, view.Member{Address: r.names[i], Life: 1, Shard: shard.ID(1 + i/3)})
		}
	}
	r.oracle.newest = c
	r.plan, r.opStates = make([]Operation, len(requests)), make([]opState, len(requests))
	for i, a := range requests {
		r.plan[i] = Operation{Client: 6, Number: i, Op: a.op, Shard: a.id, Count: a.count}
		f := opState{
			sent: true, delivered: true, status: a.status, result: a.result, since: a.from, index: a.at, known: a.to,
		}
		if a.op != wire.OpReshard {
			f.member = r.names[a.node-1]
		}
		if a.op == wire.OpReshard && a.result == view.Done {
			r.oracle.reshards = append(r.oracle.reshards,
				observedReshard{at: logSpan{a.at - 1, a.at}, started: a.at, copying: true}, observedReshard{at: logSpan{a.to - 1, a.to}, started: a.at})
		}
		switch a.status {
		case 0:
			f.outcome, f.index = timedOut, 0
			r.oracle.grantedEntries = append(r.oracle.grantedEntries, grantedEntry{at: logSpan{a.at - 1, a.at}, exact: true})
		case wire.StatusAnswered:
			f.outcome = succeeded
		case wire.StatusUnfinished, wire.StatusUnknown:
			f.outcome = unknown
		default:
			f.outcome = refused
		}
		r.opStates[i] = f
	}
	return r
}

func TestAdministrationIsLinearizable(t *testing.T) {
	const yes, no, goesOn, back = wire.StatusAnswered, wire.StatusDeclined, wire.StatusUnfinished, wire.StatusRolledBack
	for _, test := range []struct {
		name     string
		requests []asked
		gone     int
		culprit  int32 // from 1; 0 if linearizable; -1 if only the final state is wrong
	}{
		{"nothing", nil, 0, 0},
		{"deleted, and added again unseen", []asked{{op: wire.OpRemove, node: 3, from: 1, at: 2, to: 2, status: yes, result: view.Done}}, 3, 0},
		{"an effect that is lost", []asked{{op: wire.OpRemove, node: 3, from: 1, at: 2, to: 2, status: yes, result: view.Done}}, 0, -1},
		{"deleted without anybody asking", nil, 3, -1},
		{"perhaps deleted", []asked{{op: wire.OpRemove, node: 3, from: 1, at: 2, to: 2}}, 3, 0},
		{"perhaps not", []asked{{op: wire.OpRemove, node: 3, from: 1, at: 2, to: 2}}, 0, 0},
		{"it exists", []asked{{op: wire.OpInvite, node: 3, from: 1, at: 2, to: 2, status: no, result: view.Exists}}, 0, 0},
		{"it does not exist", []asked{{op: wire.OpInvite, node: 7, from: 1, at: 2, to: 2, status: no, result: view.Exists}}, 0, 1},
		{"added twice", []asked{
			{op: wire.OpInvite, node: 7, from: 1, at: 2, to: 2, status: yes, result: view.Done},
			{op: wire.OpInvite, node: 7, from: 3, at: 4, to: 4, status: yes, result: view.Done},
		}, 0, 2},
		{"added twice at once", []asked{
			{op: wire.OpInvite, node: 7, from: 1, at: 5, to: 6, status: yes, result: view.Done},
			{op: wire.OpInvite, node: 7, from: 2, at: 4, to: 4, status: yes, result: view.Done},
		}, 0, 1},
		{"two reshards at once", []asked{
			{op: wire.OpReshard, count: 3, from: 1, at: 2, to: 9, status: back, result: view.Done},
			{op: wire.OpReshard, count: 3, from: 2, at: 5, to: 5, status: no, result: view.Busy},
		}, 0, 0},
		{"two reshards, one inside of the other", []asked{
			{op: wire.OpReshard, count: 3, from: 1, at: 2, to: 3, status: goesOn, result: view.Done},
			{op: wire.OpReshard, count: 2, from: 4, at: 5, to: 9, status: yes, result: view.Done},
		}, 0, 0},
		{"two reshards, and nobody says how the first one ended", []asked{
			{op: wire.OpReshard, count: 3, from: 1, at: 2, to: 3, status: wire.StatusUnknown, result: view.Done},
			{op: wire.OpReshard, count: 2, from: 4, at: 5, to: 9, status: back, result: view.Done},
			{op: wire.OpAddMember, node: 1, id: 3, from: 9, at: 10, to: 10, status: no, result: view.NoShard},
		}, 0, 0},
		{"a reshard that is said to be done, and was rolled back", []asked{
			{op: wire.OpReshard, count: 3, from: 1, at: 2, to: 3, status: yes, result: view.Done},
			{op: wire.OpReshard, count: 2, from: 4, at: 5, to: 9, status: back, result: view.Done},
			{op: wire.OpAddMember, node: 1, id: 3, from: 9, at: 10, to: 10, status: no, result: view.NoShard},
		}, 0, 3},
		{"busy with nothing", []asked{{op: wire.OpReshard, count: 3, from: 2, at: 5, to: 5, status: no, result: view.Busy}}, 0, 1},
		{"a reshard that is forgotten", []asked{{op: wire.OpReshard, count: 3, from: 2, at: 5, to: 5, status: yes, result: view.Done}}, 0, -1},
		{"no such shard", []asked{{op: wire.OpAddMember, node: 1, id: 3, from: 2, at: 5, to: 5, status: no, result: view.NoShard}}, 0, 0},
		{"such a shard", []asked{{op: wire.OpAddMember, node: 1, id: 2, from: 2, at: 5, to: 5, status: no, result: view.NoShard}}, 0, 1},
		{"there already", []asked{{op: wire.OpAddMember, node: 1, id: 1, from: 2, at: 5, to: 5, status: yes, result: view.Already}}, 0, 0},
		{"not there", []asked{{op: wire.OpAddMember, node: 1, id: 2, from: 2, at: 5, to: 5, status: yes, result: view.Already}}, 0, 1},
		{"elsewhere", []asked{{op: wire.OpAddMember, node: 1, id: 2, from: 2, at: 5, to: 5, status: no, result: view.Elsewhere}}, 0, 0},
		{"not elsewhere", []asked{{op: wire.OpAddMember, node: 1, id: 1, from: 2, at: 5, to: 5, status: no, result: view.Elsewhere}}, 0, 1},
		{"decided before it was asked", []asked{{op: wire.OpInvite, node: 3, from: 3, at: 2, to: 4, status: no, result: view.Exists}}, 0, 1},
		{"decided with another one", []asked{
			{op: wire.OpInvite, node: 3, from: 1, at: 3, to: 3, status: no, result: view.Exists},
			{op: wire.OpInvite, node: 4, from: 1, at: 3, to: 3, status: no, result: view.Exists},
		}, 0, 2},
		{"added, and perhaps deleted before", []asked{
			{op: wire.OpInvite, node: 7, from: 1, at: 4, to: 4, status: yes, result: view.Done},
			{op: wire.OpRemove, node: 7, from: 1, at: 3, to: 3},
		}, 0, -1},
		{"added, and perhaps deleted afterwards", []asked{
			{op: wire.OpInvite, node: 7, from: 1, at: 3, to: 4, status: yes, result: view.Done},
			{op: wire.OpRemove, node: 7, from: 1, at: 4, to: 4},
		}, 0, 0},
		{"found, then not, then found", []asked{
			{op: wire.OpRemove, node: 3, from: 1, at: 4, to: 9, status: yes, result: view.Done},
			{op: wire.OpInvite, node: 3, from: 2, at: 3, to: 3, status: no, result: view.Exists},
			{op: wire.OpRemove, node: 3, from: 4, at: 5, to: 5, status: no, result: view.NotFound},
			{op: wire.OpInvite, node: 3, from: 6, at: 7, to: 7, status: no, result: view.Exists},
		}, 3, 4},
	} {
		f := administered(test.requests, test.gone).checkAdministration()
		switch {
		case test.culprit == 0 && f != nil:
			t.Errorf("%s: %s", test.name, f.Explanation)
		case test.culprit != 0 && (f == nil || f.Kind != lab.KindLinearizability || f.Operation != int(max(0, test.culprit))):
			t.Errorf("%s: %+v", test.name, f)
		case test.culprit < 0 && !strings.Contains(f.Explanation, "the final members"):
			t.Errorf("%s: %s", test.name, f.Explanation)
		}
	}
}

// TestAdministrationCanFail is the negative control on real runs: the check must detect an inverted response.
func TestAdministrationCanFail(t *testing.T) {
	runner := NewRunner(scenarioNamed("membership"))
	turned, noticed := 0, 0
	tried := seeds(12)
	for seed := range tried {
		if result := runner.Run(seed); result.Failure != nil {
			t.Fatalf("seed %d: %s", seed, result.Failure.Headline())
		}
		r := runner.run
		for number := range r.plan {
			plan, f := &r.plan[number], &r.opStates[number]
			if plan.Op != wire.OpInvite || f.status != wire.StatusDeclined || f.result != view.Exists || f.member == r.names[6] {
				continue
			}
			undo := replace(f, *f)
			f.status, f.result, f.outcome = wire.StatusAnswered, view.Done, succeeded
			turned++
			if failure := r.checkAdministration(); failure != nil && failure.Kind == lab.KindLinearizability {
				noticed++
			}
			undo()
			break
		}
	}
	if turned == 0 || uint64(turned)*12 < 5*tried || noticed*10 < turned*8 {
		t.Errorf("%d of %d wrong answers are noticed, in %d seeds", noticed, turned, tried)
	}
}

// TestMembershipIsEffective checks that admin requests reach every kind of outcome and that they affect client sessions.
func TestMembershipIsEffective(t *testing.T) {
	s := sweep(t, scenarioNamed("membership"), max(18, seeds(30))) // a share of fewer requests varies too much
	x := s.Stats
	if x.Admin < 15*s.Seeds || x.AdminDone*5 < x.Admin || x.AdminDeclined*20 < x.Admin || x.AdminRefused == 0 || x.AdminUnknown == 0 {
		t.Errorf("of the administrative requests too few end in one way: %+v", x)
	}
	if x.AdminWithheld == 0 || x.Lost == 0 || x.Lost*50 > x.Writes {
		t.Errorf("%d requests are withheld; %d of %d writes are lost", x.AdminWithheld, x.Lost, x.Writes)
	}
	if s.Seeds >= 30 && len(s.Unreached) > 8 {
		t.Errorf("situations never reached: %v", s.Unreached)
	}
}

// TestObserveSeveralEntriesInOneStep checks what the oracle infers when a server applies several log entries in one step.
// Only the resulting configuration is visible, which includes each member's last request.
func TestObserveSeveralEntriesInOneStep(t *testing.T) {
	var g oracle
	founding := view.BootstrapProposal{ShardCount: 1}
	for i, name := range []string{"n1", "n2", "n3"} {
		founding.Founders = append(founding.Founders, view.InitialMember{Address: name, Life: view.IncarnationID(i + 1)})
	}
	before := view.InitialConfiguration(founding)
	now, _ := before.Apply(2, view.Request{By: 1, Number: 1, Operation: view.Invite{Address: "n4"}})
	now, _ = now.Apply(3, view.Request{By: 2, Number: 1, Operation: view.Remove{Address: "n4"}})
	now, _ = now.Apply(4, view.Request{By: 3, Number: 1, Operation: view.Invite{Address: "n1"}})
	now, _ = now.Apply(5, view.Request{By: 1, Number: 2, Operation: view.Remove{Address: "n3", Down: []view.IncarnationID{3}}})
	g.incarnations = []incarnationRecord{{life: 2}, {life: 9}, {life: 4}}
	g.recordAdminEvents(before, now)
	want := []grantedEntry{
		{by: 1, at: logSpan{1, 4}}, {by: 1, at: logSpan{4, 5}, exact: true}, // only n1's last request is visible
		{by: 2, at: logSpan{1, 2}}, {by: 2, at: logSpan{2, 3}, exact: true},
		{by: 3, at: logSpan{1, 5}}, // n3's last request left with n3
	}
	if !slices.Equal(g.grantedEntries, want) {
		t.Errorf("observed are %v, want %v", g.grantedEntries, want)
	}

	reshards, _ := now.Apply(6, view.Request{By: 1, Number: 3, Operation: view.StartReshard{Count: 1, Up: []string{"n1", "n2"}}})
	g.recordAdminEvents(now, reshards)
	if _, over := g.reshardEnd(6); over != (reshards.Reshard.Phase != view.Copying) {
		t.Errorf("a reshard is over: %v, and is %v", over, reshards.Reshard)
	}
	next, _ := reshards.Apply(7, view.Request{By: 2, Number: 2, Operation: view.Abort{Started: 6}})
	next, _ = next.Apply(8, view.Request{By: 1, Number: 4, Operation: view.StartReshard{Count: 1, Up: []string{"n1", "n2"}}})
	g.recordAdminEvents(reshards, next)
	if at, over := g.reshardEnd(6); !over || at != (logSpan{6, 8}) {
		t.Errorf("a reshard is over: %v at %v", over, at)
	}
	joined, _ := next.Apply(9, view.Enter{Address: "n4", Life: 4})
	g.recordAdminEvents(next, joined)
	if g.incarnations[0].joined != (logSpan{}) || g.incarnations[1].joined != (logSpan{}) || g.incarnations[2].joined != (logSpan{8, 9}) {
		t.Errorf("joined: %v", g.incarnations)
	}
}

// TestSeedsThatFoundBugs reruns seeds that once exposed bugs in the store.
func TestSeedsThatFoundBugs(t *testing.T) {
	for _, test := range []struct {
		seed uint64
		why  string
	}{
		{700000089690, "a node that passed a read on put retired replica ids back into the token, whose epoch it did not know yet"},
	} {
		if result := NewRunner(scenarioNamed("membership")).Run(test.seed); result.Verdict != lab.Holds {
			t.Errorf("seed %d: %s: %s", test.seed, test.why, result.Failure.Headline())
		}
	}
}

// TestManyUnknownOutcomes runs a seed with so many unknown outcomes that the search can try only a small fraction of
// all orders.
func TestManyUnknownOutcomes(t *testing.T) {
	if result := NewRunner(scenarioNamed("expiring")).Run(5012078); result.Verdict != lab.Holds {
		t.Error(result.Failure.Headline())
	}
}

// TestSeedsWithFalseAlarms reruns seeds that once produced a false alarm or an undecided verdict.
func TestSeedsWithFalseAlarms(t *testing.T) {
	for _, test := range []struct {
		seed uint64
		why  string
	}{
		{340799, "one step applied an invitation and the deletion after it"},
		{333522, "reshards whose outcome nobody was told of may have begun at any of many moments"},
		{253, "a node made a request before it knew how the last one had ended, and one step applied both"},
		{342202, "two of four voters lost their memory while it was open who the voters were"},
		{343178, "one voter of five was deleted, and two lost their memory before their votes were taken from them"},
		{701943, "the founding was forgotten, and there was a second one"},
		{705924, "likewise, with a founder that was wiped twice"},
		{10002447, "a leader sent heartbeats in a step that compacted its log afterwards"},
		{373383, "the only owner of a slot lost its memory after it had reported that it has all, and then the others gave the slot up"},
		{700000059811, "a node came back without a write that nobody had seen, and gave its name to another one, while only a dead node knew that its life had ended"},
	} {
		if result := NewRunner(scenarioNamed("membership")).Run(test.seed); result.Verdict != lab.Holds {
			t.Errorf("seed %d: %s: %s", test.seed, test.why, result.Failure.Headline())
		}
	}
}
