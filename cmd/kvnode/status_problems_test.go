package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode"
)

func TestStatusMergesProblems(t *testing.T) {
	type problem = httpnode.ProblemStatus
	node := func(address string, problems ...problem) nodeStatus {
		return nodeStatus{Address: address, Shard: "1", Up: true, Status: &httpnode.Status{Serving: true, Release: "0.7.0", Problems: problems, SlowestSync: 1.5004}}
	}
	s := &clusterStatus{Serving: true, Cluster: "1", Nodes: []nodeStatus{
		node("a:1",
			problem{Kind: core.ProblemLossyLink, Member: "b:1", Text: "a-b at a"},
			problem{Kind: core.ProblemBrokenLink, Member: "c:1", Text: "a-c at a"},
			problem{Kind: core.ProblemSlowDisk, Member: "b:1", Text: "disk at a"},
			problem{Kind: core.ProblemFailingCommands, Shard: "1", Text: "shard 1 at a"},
			problem{Kind: core.ProblemNoQuorum, Shard: "1", Text: "quorum at a"}),
		node("b:1",
			problem{Kind: core.ProblemOneWayLink, Member: "a:1", Text: "a-b at b"},
			problem{Kind: core.ProblemSlowDisk, Member: "b:1", Text: "disk at b"},
			problem{Kind: core.ProblemFailingCommands, Shard: "2", Text: "shard 2 at b"}),
		node("c:1",
			problem{Kind: core.ProblemLossyLink, Member: "a:1", Text: "a-c at c"},
			problem{Kind: core.ProblemSlowDisk, Member: "b:1", Text: "disk at c"},
			problem{Kind: core.ProblemFailingCommands, Shard: "1", Text: "shard 1 at c"},
			problem{Kind: core.ProblemNoQuorum, Shard: "1", Text: "quorum at c"}),
	}}
	s.aggregateNodeReports()
	want := `  1      a:1   yes  0     0                0        0.7.0    no quorum
  1      b:1   yes  0     0                0        0.7.0    slow disk: syncs take up to 1.5s
  1      c:1   yes  0     0                0        0.7.0    no quorum
problem (broken-link): a-c at a
problem (failing-commands): shard 1 at a; they also fail at c:1
problem (failing-commands): shard 2 at b
problem (no-quorum): quorum at a
problem (no-quorum): quorum at c
problem (one-way-link): a-b at b
problem (slow-disk): disk at b
`
	var out strings.Builder
	if err := printStatus(&out, s, false); err != nil || !strings.HasSuffix(out.String(), want) {
		t.Errorf("%v\n%s\nwant\n%s", err, &out, want)
	}
	if got := s.Problems[6].Observers; !slices.Equal(got, []string{"b:1", "a:1", "c:1"}) {
		t.Errorf("the disk is observed by %v", got)
	}
	if err := s.err(); !s.Serving || err == nil || err.Error() != "the cluster has 7 problems" {
		t.Errorf("serving: %t, error: %v", s.Serving, err)
	}
}

func TestStatusWarnsOfMixedQuorumSettings(t *testing.T) {
	problems := func(settings ...bool) []clusterProblem {
		s := &clusterStatus{Nodes: []nodeStatus{{Address: "down:1"}}}
		for i, requires := range settings {
			s.Nodes = append(s.Nodes, nodeStatus{Address: string(rune('a'+i)) + ":1", Status: &httpnode.Status{RequiresQuorum: requires}})
		}
		s.aggregateNodeReports()
		return s.Problems
	}
	if got := slices.Concat(problems(true, true), problems(false, false)); len(got) > 0 {
		t.Errorf("nodes that agree have the problems %v", got)
	}
	const want = "problem (mixed-settings): --require-quorum is set on a:1, c:1, but not on b:1; use the same value on all nodes"
	if got := problems(true, false, true); len(got) != 1 || got[0].line() != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

func TestStatusWarnsOfMissingReplaceAfter(t *testing.T) {
	s := &clusterStatus{Nodes: []nodeStatus{{Address: "a:1", Status: &httpnode.Status{ReplaceAfter: 60}}, {Address: "b:1", Status: new(httpnode.Status)}}}
	s.aggregateNodeReports()
	const want = "problem (mixed-settings): --replace-after is set on a:1, but not on b:1; use the same value on all nodes"
	if len(s.Problems) != 1 || s.Problems[0].line() != want {
		t.Errorf("got %v, want %s", s.Problems, want)
	}
}

func TestStatusAllowsCanaryForADay(t *testing.T) {
	const day = 24 * 3600
	for _, test := range []struct {
		oldUptime, newUptime float64
		want                 int
	}{{30 * day, day - 1, 0}, {60, 30 * day, 0}, {30 * day, day, 1}} {
		s := &clusterStatus{Nodes: []nodeStatus{
			{Address: "a:1", Status: &httpnode.Status{Release: "0.7.0", Uptime: test.oldUptime}},
			{Address: "b:1", Status: &httpnode.Status{Release: "0.8.0", Uptime: test.newUptime}},
			{Address: "c:1", Status: &httpnode.Status{Release: "0.8.0", Uptime: test.newUptime}},
		}}
		if s.aggregateNodeReports(); len(s.Problems) != test.want {
			t.Errorf("%+v: got %v", test, s.Problems)
		}
	}
}

func TestStatusWarnsOfSmallSpare(t *testing.T) {
	warnings := func(room, live uint64) []string {
		return spareWarnings([]nodeStatus{
			{Address: "a:1", State: "serving", Shard: "1", Status: &httpnode.Status{Live: live << 20, Most: 100 << 20}},
			{Address: "b:1", State: "unassigned", Status: &httpnode.Status{ReplicaCount: 3, Most: room << 20}},
		})
	}
	if got := slices.Concat(warnings(50, 40), warnings(0, 90), warnings(100, 110)); len(got) > 0 {
		t.Errorf("spares that are large enough have the warnings %q", got)
	}
	if got := warnings(50, 60); len(got) != 1 || !strings.Contains(got[0], "b:1 has room for 50 MiB, but shard 1 takes 60 MiB") {
		t.Errorf("got %q", got)
	}
}

func TestSpareWarningsWithColdValues(t *testing.T) {
	const mib = 1 << 20
	onDisk := httpnode.Status{Most: 100 * mib, Live: 10 * mib, ResidentValueBytes: 80 * mib, ColdValueBytes: 200 * mib}
	inMemory := httpnode.Status{Most: 100 * mib, Live: 90 * mib, ResidentValueBytes: 80 * mib, Volatile: true}
	const allValues = "takes 290 MiB at a:1; it keeps all values in memory"
	for name, test := range map[string]struct {
		owner, spare httpnode.Status
		want         string
	}{
		"the keys fit":              {onDisk, httpnode.Status{Most: 20 * mib}, ""},
		"the keys do not fit":       {onDisk, httpnode.Status{Most: 5 * mib}, "takes 10 MiB at a:1; give it"},
		"the spare has no disk":     {onDisk, httpnode.Status{Most: 100 * mib, Volatile: true}, allValues},
		"all values fit":            {onDisk, httpnode.Status{Most: 300 * mib, Volatile: true}, ""},
		"only the spare has a disk": {inMemory, httpnode.Status{Most: 20 * mib}, ""},
	} {
		test.spare.ReplicaCount = 3
		got := strings.Join(spareWarnings([]nodeStatus{
			{Address: "a:1", State: "serving", Shard: "1", Status: &test.owner},
			{Address: "b:1", State: "unassigned", Status: &test.spare},
		}), "\n")
		if !strings.Contains(got, test.want) || test.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestNoQuorumLeadsToRecover(t *testing.T) {
	for name, test := range map[string]struct {
		leader string // at the node without a quorum
		other  httpnode.Status
		silent bool // a third node does not respond
		want   bool
	}{
		"a joining node knows of the loss": {other: httpnode.Status{Obstacle: "permanently: too many have lost their data"}, want: true},
		"a voter is down":                  {other: httpnode.Status{Obstacle: "missing: c:1"}},
		"only a member knows of the loss":  {other: httpnode.Status{VotersLost: true}, want: true},
		"that member lags behind a leader": {leader: "a:1", other: httpnode.Status{VotersLost: true}},
		"a silent node may be the leader":  {other: httpnode.Status{VotersLost: true}, silent: true},
	} {
		noQuorum := []httpnode.ProblemStatus{{Kind: "no-quorum", Shard: "1"}}
		nodes := []nodeStatus{
			{Address: "a:1", Status: &httpnode.Status{Leader: test.leader, Problems: noQuorum}},
			{Address: "b:1", Status: &test.other},
		}
		if test.silent {
			nodes = append(nodes, nodeStatus{Address: "c:1"})
		}
		problems := mergeProblems(nodes)
		if line := problems[0].line(); strings.Contains(line, "kvnode recover") != test.want {
			t.Errorf("%s: got %q", name, line)
		}
	}
}
