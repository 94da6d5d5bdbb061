package invariants

import (
	"regexp"
	"testing"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/noderules"
	"github.com/sequitur-kv/sequitur/netsim"
)

// notPlain matches text that is unfit for a message to users: raw Go values, bare numbers, and wrong plurals.
var notPlain = regexp.MustCompile(`[^"]\b(true|false|nil)\b|%!|\[\]|map\[|[ :]""|\b(stage|request|operation) \d|(^| )1 (write|key|slot|shard|request|event)s\b|\d(s|ms)\b`)

func plainWords(t *testing.T, text string) {
	t.Helper()
	if found := notPlain.FindString(text); found != "" {
		t.Errorf("%q is not for people: %s", found, text)
	}
}

// TestDescribeUnsettledState checks the descriptions of what keeps a cluster from settling.
func TestDescribeUnsettledState(t *testing.T) {
	r := finished(t)
	c := r.Known.Newest
	a, m := c.Assignments[0], c.Members[0]
	says := func(what, text, want string) {
		t.Helper()
		if plainWords(t, text); text != want {
			t.Errorf("%s: %s\nwant %s", what, text, want)
		}
	}
	for _, test := range []struct {
		stage  view.AssignmentStage
		target bool
		fixed  bool
		want   string
	}{
		{view.Serving, true, false, "is still part of a reshard"},
		{view.Learning, false, false, "has not finished its state transfer"},
		{view.Prepared, false, false, "has finished its state transfer but is not serving"},
		{view.Closed, false, false, "has stopped writing, but its last sequence number is not decided"},
		{view.Closed, false, true, "has stopped writing and its last sequence number is decided, but it has not retired"},
	} {
		a.Stage, a.Target, a.Fixed = test.stage, test.target, test.fixed
		says("assignment", noderules.DescribeAssignment(r.Run, &a), "n1, as replica 1 of shard 1, "+test.want)
	}
	m.Leaving = true
	says("leaving", noderules.DescribeStaleMember(r.Run, &m), "n1 is still a member, although it was removed")
	m.Life++
	says("amnesiac", noderules.DescribeStaleMember(r.Run, &m), "n1 is still a member, under the incarnation that lost its data instead of its new one")
	m.Life = 0
	says("invited", noderules.DescribeStaleMember(r.Run, &m), "n1 is still a member, although it has not contacted the cluster since it was added to the view")

	coverage := causal.Coverage{{Vector: causal.Vector{{Replica: 1, Seq: 4}, {Replica: 2, Seq: 1}}}}
	says("coverage", harness.FormatCoverage(coverage), "1.4 and 2.1")
	says("no coverage", harness.FormatCoverage(nil), "nothing")
	says("parts", harness.FormatCoverage(append(coverage, causal.SlotGroupVector{})), "1.4 and 2.1 in 0 slots, nothing in 0 slots")

	killed := NewRunner(Standard())
	runWithFaults(t, killed, 1, "at 40s kill n1..n3")
	says("dead", noderules.DescribeStaleMember(killed.run.Run, &killed.run.Known.Newest.Members[0]), "n1 is still a member, although it is permanently down")
	says("quiet", harness.FormatSeconds(1500*netsim.Millisecond), "1.5 s")
}
