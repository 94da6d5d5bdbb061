package core_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

const replaceAfter = 10 * time.Second

// newReplacingCluster returns a cluster with one shard of the first owners nodes, followed by spares. Its replica count is
// owners. adapt may be nil.
func newReplacingCluster(t *testing.T, owners, spares int, adapt func(*core.Config)) *cluster {
	c := newCluster(t, owners+spares, 1, func(config *core.Config) {
		config.ReplaceAfter = replaceAfter
		config.ReplicaCount = owners
		config.View = config.View[:owners]
		if !slices.Contains(config.View, config.Address) {
			config.ShardCount = 0
		}
		if adapt != nil {
			adapt(config)
		}
	})
	c.relays, c.unchecked = true, true
	c.advance(5 * time.Second)
	return c
}

// wantMembers checks the members that a node knows. Each is followed by its shard, or by 0 for a spare.
func (c *cluster) wantMembers(name, want string) {
	c.t.Helper()
	var got []string
	for _, m := range c.nodes[name].machine.Configuration().Members {
		got = append(got, fmt.Sprintf("%s:%d", m.Address, m.Shard))
	}
	if strings.Join(got, " ") != want {
		c.t.Fatalf("at %v, %s has the members %v, want %s", c.now, name, got, want)
	}
}

// replacementProblems returns the problems with replacements that the running nodes report.
func (c *cluster) replacementProblems() (text string) {
	for _, name := range c.names {
		if m := c.nodes[name].machine; m != nil {
			for _, p := range m.Problems() {
				if p.Kind == core.ProblemReplacementBlocked || p.Kind == core.ProblemMissingReplica || p.Kind == core.ProblemRemovalBlocked {
					text += fmt.Sprintf("%s: %s\n", p.Kind, p.Text)
				}
			}
		}
	}
	return text
}

func (c *cluster) wantProblem(text string) {
	c.t.Helper()
	if got := c.replacementProblems(); !strings.Contains(got, text) || text == "" && got != "" {
		c.t.Fatalf("at %v, the problems are %q, want %q", c.now, got, text)
	}
}

func TestDeadMemberIsReplaced(t *testing.T) {
	for _, dead := range []string{"n1", "n2", "n3"} { // one of them leads the configuration log
		c := newReplacingCluster(t, 3, 1, nil)
		c.put(dead, "kept", "1", "")
		c.put(dead, "deleted", "1", "")
		c.settle()
		c.crash(dead)
		c.advance(5 * time.Second)
		c.do("n4", core.Request{Op: wire.OpDelete, Key: "deleted"})
		c.advance(replaceAfter - 4*time.Second)
		c.wantMembers("n4", "n1:1 n2:1 n3:1 n4:0")
		c.advance(10 * time.Second)
		c.wantMembers("n4", strings.Replace("n1:1 n2:1 n3:1 n4:1", dead+":1 ", "", 1))
		c.wantProblem("")
		if m := c.nodes["n4"].machine; m.Lookup("kept") == nil || m.Stats().Tombstones != 0 {
			t.Errorf("the spare has %v and %d tombstones", m.Lookup("kept"), m.Stats().Tombstones)
		}
		c.restart(dead)
		c.advance(5 * time.Second)
		c.wantMembers(dead, strings.Replace("n1:1 n2:1 n3:1 n4:1", dead+":1", dead+":0", 1))
	}
}

func TestReplacementNeedsAReplicaCount(t *testing.T) {
	c := newReplacingCluster(t, 4, 1, func(config *core.Config) { config.ReplicaCount = 0 })
	c.crash("n3")
	c.advance(3 * replaceAfter)
	c.wantMembers("n1", "n1:1 n2:1 n3:1 n4:1 n5:0")
	c.wantProblem("n1 has --replace-after, but the cluster has no replica count")
	c.setReplicaCount(4)
	c.advance(2 * replaceAfter)
	c.wantMembers("n1", "n1:1 n2:1 n4:1 n5:1")
	c.wantProblem("")
}

func (c *cluster) setReplicaCount(count int) {
	c.t.Helper()
	c.wantResponse(c.reconfigure("n1", view.Change{Kind: view.ChangeReplicaCount, Count: count}), wire.StatusAnswered, "")
}

func TestShardWithoutQuorumKeepsItsMembers(t *testing.T) {
	c := newReplacingCluster(t, 4, 2, nil)
	c.crash("n1")
	c.crash("n2")
	c.advance(3 * replaceAfter)
	c.wantMembers("n3", "n1:1 n2:1 n3:1 n4:1 n5:1 n6:1")
	c.wantProblem("shard 1 has no quorum without it")
}

func TestShardOfTwoGetsTheSpareFirst(t *testing.T) {
	c := newReplacingCluster(t, 2, 2, nil)
	c.crash("n2")
	c.cut["*->* state"] = true
	c.advance(3 * replaceAfter)
	c.wantMembers("n1", "n1:1 n2:1 n3:1 n4:0")
	c.wantProblem("n2 has been down for more than 10s, but cannot be removed: a spare is still copying shard 1")
	clear(c.cut)
	c.advance(replaceAfter)
	c.wantMembers("n1", "n1:1 n3:1 n4:0")
	c.wantProblem("")
}

func TestSpareReportsItsZoneFirst(t *testing.T) {
	c := newReplacingCluster(t, 3, 1, func(config *core.Config) {
		config.Location.Zone = map[string]string{"n1": "a", "n2": "b", "n3": "c", "n4": "a"}[config.Address]
	})
	c.do("n1", core.Request{Op: wire.OpRemove, Member: "n4"})
	c.advance(5 * time.Second)
	c.crash("n3")
	c.advance(2 * replaceAfter)
	c.cut["n4->* propose"], c.cut["n4->* raft"] = true, true // it joins, but cannot report its zone yet
	c.wipe("n4")
	c.advance(5 * time.Second)
	if m := c.nodes["n1"].machine.Configuration().Members; m[len(m)-1].Location != (view.Location{}) {
		t.Fatalf("the last member is %+v", m[len(m)-1])
	}
	c.wantMembers("n1", "n1:1 n2:1 n3:1 n4:0")
}

// newImportingCluster returns three owners, the learner n4 and the spare n5. The learner has yet to import the key "saved".
func newImportingCluster(t *testing.T) *cluster {
	t.Helper()
	c := newReplacingCluster(t, 3, 0, nil)
	c.nodes["n4"] = &node{name: "n4", config: core.Config{Address: "n4", View: slices.Clone(c.names), ReplaceAfter: replaceAfter, HoldImports: true}}
	c.names = append(c.names, "n4")
	entry := core.BackupEntry{Key: "saved", Value: []byte("1"), Time: hlc.At(epochMillis)}
	c.boot("n4", [][]core.Record{{core.ImportRecord(1, &entry)}, core.EndOfImportRecords(1)}, 2)
	c.advance(5 * time.Second)
	c.cut["*->n4 state"] = true
	c.setReplicaCount(4)
	c.advance(5 * time.Second)
	c.addSpare("n5")
	c.advance(5 * time.Second)
	return c
}

// The configuration does not know the imports of an undivided backup of a node.
func TestImportingMemberIsKept(t *testing.T) {
	c := newImportingCluster(t)
	c.crash("n4")
	c.do("n1", core.Request{Op: wire.OpInvite, Member: "n6"}) // a new configuration must keep the state of the last heartbeat
	c.advance(3 * replaceAfter)
	c.wantMembers("n1", "n1:1 n2:1 n3:1 n4:1 n5:1 n6:0")
	c.wantProblem("n4 has been down for more than 10s, but cannot be removed: it has yet to import a backup")

	c.nodes["n4"].config.HoldImports = false
	c.restart("n4")
	c.advance(5 * time.Second)
	c.crash("n4")
	c.advance(2 * replaceAfter)
	c.wantMembers("n1", "n1:1 n2:1 n3:1 n5:1 n6:0")
}

// The others restart, and so forget that n4 has imports. Once it is evicted, they drop their tombstones.
func TestEvictedMemberResumesItsRestoreOnlyIfInvited(t *testing.T) {
	c := newImportingCluster(t)
	c.put("n1", "saved", "2", "")
	c.do("n1", core.Request{Op: wire.OpDelete, Key: "saved"})
	c.crash("n4")
	for _, name := range []string{"n1", "n2", "n3", "n5"} {
		c.restart(name)
	}
	c.advance(3 * replaceAfter)

	c.nodes["n4"].config.HoldImports = false
	for range 2 {
		c.restart("n4")
		c.advance(replaceAfter)
		if v := c.nodes["n1"].machine.Lookup("saved"); v != nil {
			t.Fatalf("the deleted key has the value %q", v.Value)
		}
		c.wantMembers("n1", "n1:1 n2:1 n3:1 n5:1")
	}
	c.do("n1", core.Request{Op: wire.OpInvite, Member: "n4"})
	c.advance(replaceAfter)
	if c.nodes["n1"].machine.Lookup("saved") == nil {
		t.Error("n4 has not imported its backup after an invitation")
	}
}

// In a large cluster, most members get no heartbeats from the one that fails. Here n5 gets none from n3.
func TestReplacementWithSparseHeartbeats(t *testing.T) {
	c := newReplacingCluster(t, 3, 4, func(config *core.Config) { config.Limits.FullMesh = 2 })
	for _, name := range c.names {
		c.cut["n3->"+name], c.cut[name+"->n3"] = name != "n5", true
	}
	c.advance(3 * replaceAfter)
	c.wantMembers("n1", "n1:1 n2:1 n3:1 n4:0 n5:0 n6:0 n7:0")
	c.wantProblem("not all members that are up agree")
	c.crash("n3")
	c.advance(2 * replaceAfter)
	c.wantMembers("n1", "n1:1 n2:1 n4:1 n5:0 n6:0 n7:0")
	c.wantProblem("")
}

func TestMemberIsKept(t *testing.T) {
	setAtN4 := func(value time.Duration) func(*core.Config) {
		return func(config *core.Config) {
			if config.Address == "n4" {
				config.ReplaceAfter = value
			}
		}
	}
	for _, test := range []struct {
		name    string
		owners  int
		adapt   func(*core.Config)
		fault   func(c *cluster, leader, other string)
		problem string
	}{
		{name: "the leader is deaf", fault: func(c *cluster, leader, _ string) { c.cut["*->"+leader] = true }},
		{name: "a follower is deaf", fault: func(c *cluster, _, other string) { c.cut["*->"+other] = true }},
		{name: "only the leader misses it", problem: "not all members that are up agree", fault: func(c *cluster, leader, other string) {
			c.relays, c.cut[other+"->"+leader] = false, true
		}},
		{name: "only one member hears it", owners: 5, problem: "not all members that are up agree", fault: func(c *cluster, leader, other string) {
			listener := c.names[slices.IndexFunc(c.names, func(name string) bool { return name != leader && name != other })]
			for _, name := range c.names {
				c.cut[other+"->"+name], c.cut[name+"->"+other] = name != listener, true
			}
		}},
		{name: "its disk is full", fault: func(c *cluster, _, other string) { c.nodes[other].full = true }},
		{name: "it keeps restarting", fault: func(c *cluster, _, other string) {
			for range 4 {
				c.crash(other)
				c.advance(replaceAfter)
				c.restart(other)
				c.advance(100 * time.Millisecond)
			}
		}},
		{name: "the network returns to it last", fault: func(c *cluster, _, other string) {
			c.cut["*->*"] = true
			c.advance(3 * replaceAfter)
			c.cut = map[string]bool{other + "->*": true, "*->" + other: true}
			c.advance(replaceAfter - time.Second)
			clear(c.cut)
		}},
		{name: "the others are paused", fault: func(c *cluster, _, other string) {
			c.crash(other)
			c.advance(3 * time.Second)
			c.now += 3 * replaceAfter
			c.advance(replaceAfter / 2)
			c.restart(other)
		}},
		{name: "it is the last to restart", fault: func(c *cluster, _, other string) {
			for _, name := range c.names {
				c.crash(name)
			}
			c.advance(3 * replaceAfter)
			for _, name := range slices.DeleteFunc(slices.Clone(c.names), func(name string) bool { return name == other }) {
				c.restart(name)
			}
			c.advance(replaceAfter)
			c.restart(other)
		}},
		{
			name: "one member does not have the setting", owners: 5, fault: func(c *cluster, _, _ string) { c.crash("n5") },
			adapt: setAtN4(0),
		},
		{
			name: "one member has a higher value", owners: 5, fault: func(c *cluster, _, _ string) { c.crash("n5") },
			adapt: setAtN4(time.Minute),
		},
		{
			name: "the cluster is not upgraded", fault: func(c *cluster, _, other string) { c.crash(other) },
			adapt: func(config *core.Config) { config.MaxRelease = release.V050 },
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := newReplacingCluster(t, max(4, test.owners), 1, test.adapt)
			before, leader, other := c.nodes["n3"].machine.Configuration(), c.nodes["n3"].machine.Stats().Leader, "n1"
			if leader == other {
				other = "n2"
			}
			test.fault(c, leader, other)
			c.advance(3 * replaceAfter)
			for _, name := range c.names {
				if m := c.nodes[name].machine; m != nil && m.Configuration().Epoch != before.Epoch {
					t.Fatalf("%s has the members %+v", name, m.Configuration().Members)
				}
			}
			if test.problem != "" {
				c.wantProblem(test.problem)
			}
		})
	}
}

// A response must not count in a later poll, since its sender may have heard from the member in between.
func TestLateResponseToAPollIsIgnored(t *testing.T) {
	c := newReplacingCluster(t, 3, 1, nil)
	leader := c.nodes["n1"].machine.Stats().Leader
	followers := slices.DeleteFunc(slices.Clone(c.names), func(name string) bool { return name == leader })
	c.relays, c.held[followers[0]+"->* absences"] = false, true
	c.cut[followers[1]+"->*"] = true
	c.advance(2 * replaceAfter)
	if !slices.ContainsFunc(c.inflight, func(e envelope) bool { return e.kind == "absences" }) {
		t.Fatal("no response is in flight")
	}
	c.cut = map[string]bool{followers[1] + "->" + leader: true, followers[1] + "->" + followers[2]: true}
	c.advance(3 * time.Second)
	clear(c.held)
	c.advance(replaceAfter)
	c.wantMembers(leader, "n1:1 n2:1 n3:1 n4:0")
}
