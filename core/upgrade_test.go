package core_test

import (
	"slices"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/codec"
	inner "github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// newClusterWithOldVotes returns three crashed nodes of one shard. Their disks hold a bootstrap vote for an
// earlier minimum release, which is returned too. Release 0.4.0 votes for zero.
func newClusterWithOldVotes(t *testing.T, minRelease release.Number) (c *cluster, vote view.BootstrapProposal) {
	c = newCluster(t, 3, 1, nil)
	return c, c.crashWithOldVotes(minRelease)
}

// crashWithOldVotes is like newClusterWithOldVotes, for nodes that have just booted.
func (c *cluster) crashWithOldVotes(minRelease release.Number) (vote view.BootstrapProposal) {
	c.cut["*->* vote"] = true
	c.advance(time.Second)
	for _, name := range c.names {
		c.crash(name)
		for i, unit := range c.nodes[name].log {
			for k := range unit {
				if string(unit[k].Key) == "p" {
					r := codec.NewReader(unit[k].Value)
					vote = view.ReadBootstrapProposal(&r)
					vote.MinRelease = minRelease
					c.nodes[name].log[i][k].Value = view.AppendBootstrapProposal(nil, vote)
				}
			}
		}
	}
	if len(vote.Founders) != len(c.names) {
		c.t.Fatalf("the vote is %+v", vote)
	}
	return vote
}

// newOldCluster returns a cluster that release 0.4.0 has bootstrapped. Announcements of releases are dropped, so it is
// not upgraded until c.cut is cleared.
func newOldCluster(t *testing.T) *cluster {
	c, vote := newClusterWithOldVotes(t, 0)
	c.cut["*->* release"] = true
	first := view.InitialConfiguration(vote)
	for _, name := range c.names {
		c.restart(name)
		c.step(name, core.Input{Kind: core.InputMessage, Message: &wire.Message{
			Cluster: first.Cluster, Epoch: 1, From: 1, To: c.nodes[name].machine.Incarnation(),
			Body: &wire.Configuration{Encoded: view.AppendConfiguration(nil, first)},
		}})
	}
	c.advance(10 * time.Second)
	c.wantUpgraded(false)
	return c
}

// newClusterOfRelease is like newOldCluster, for a release from 0.5.0 on.
func newClusterOfRelease(t *testing.T, minRelease release.Number) *cluster {
	c := newCluster(t, 3, 1, nil)
	c.bootstrapAtRelease(minRelease)
	return c
}

// bootstrapAtRelease is like newClusterOfRelease, for nodes that have just booted.
func (c *cluster) bootstrapAtRelease(minRelease release.Number) {
	c.crashWithOldVotes(minRelease)
	clear(c.cut)
	c.cut["*->* release"] = true
	for _, name := range c.names {
		c.restart(name)
	}
	c.advance(10 * time.Second)
	c.wantMinRelease(minRelease)
}

func (c *cluster) wantMinRelease(want release.Number) {
	c.t.Helper()
	for _, name := range c.names {
		if configuration := c.nodes[name].machine.Configuration(); configuration == nil || configuration.MinRelease != want {
			c.t.Fatalf("%s has the configuration %+v; want the minimum release %v", name, configuration, want)
		}
	}
}

func (c *cluster) wantUpgraded(want bool) {
	c.t.Helper()
	for _, name := range c.names {
		if m := c.nodes[name].machine; m != nil && (m.Configuration() == nil || m.Configuration().HasShardLogs() != want) {
			c.t.Fatalf("%s has the configuration %+v; want upgraded: %t", name, m.Configuration(), want)
		}
	}
}

// inherit restarts all nodes with versions on their disks, as if release 0.4.0 had written and replicated them.
func (c *cluster) inherit(versions ...store.Version) {
	for _, v := range versions {
		c.put("n1", "filler", "1", "") // provides a dot that all nodes have applied
		c.advance(time.Second)
		filler := c.nodes["n1"].machine.Lookup("filler")
		v.Dot, v.Context = filler.Dot, slices.Clone(filler.Context)
		for _, n := range c.nodes {
			n.log[n.durable-1] = append(n.log[n.durable-1], core.Record{Key: []byte("v" + v.Key), Value: store.AppendVersion(nil, &v)})
		}
	}
	c.put("n1", "filler", "1", "")
	c.advance(time.Second)
	for _, name := range c.names {
		c.crash(name)
		c.restart(name)
	}
}

func TestBootstrapWithVotesOfOldRelease(t *testing.T) {
	c, _ := newClusterWithOldVotes(t, 0)
	for _, name := range c.names {
		c.restart(name)
	}
	clear(c.cut)
	c.advance(2 * time.Second)
	c.wantUpgraded(true)
}

// The minimum release rises only to that of the oldest member.
func TestUpgradeFollowsOldestMember(t *testing.T) {
	c := newOldCluster(t)
	leader := c.nodes[c.nodes["n1"].machine.Stats().Leader]
	for _, round := range [][2]release.Number{{release.V050, release.V060}, {release.V060, release.V050}, {release.Formats + 1000, release.Formats + 1000}} {
		m, numbers := leader.machine, round[:]
		for _, name := range c.names {
			if from := c.nodes[name]; from != leader {
				c.step(m.Stats().Leader, core.Input{Kind: core.InputMessage, Message: &wire.Message{
					Cluster: m.Configuration().Cluster, Epoch: m.Configuration().Epoch, From: from.machine.Incarnation(), To: m.Incarnation(),
					Body: &wire.Release{Number: numbers[0]},
				}})
				numbers = numbers[1:]
			}
		}
		c.advance(5 * time.Second)
		c.wantMinRelease(min(round[0], round[1], release.Formats))
	}
}

// After the upgrade from 0.4.0, each idempotent transaction first looks for a decision of that release. Later upgrades
// must not bring that request back.
func TestLaterUpgradeAddsNoRequests(t *testing.T) {
	c := newClusterOfRelease(t, release.V050)
	clear(c.cut)
	c.advance(5 * time.Second)
	c.wantMinRelease(release.Formats)
	if at := c.nodes["n1"].machine.Configuration().UpgradedAt; at != 0 {
		t.Errorf("the cluster never ran 0.4.0, but claims to have left it at %v", at)
	}
}

func TestUpgradeWaitsForAllMembers(t *testing.T) {
	c := newOldCluster(t)
	leader := c.nodes["n1"].machine.Stats().Leader
	others := slices.DeleteFunc(slices.Clone(c.names), func(name string) bool { return name == leader })
	announce := func(from string, number release.Number) {
		m := c.nodes[leader].machine
		c.step(leader, core.Input{Kind: core.InputMessage, Message: &wire.Message{
			Cluster: m.Configuration().Cluster, Epoch: 1, From: c.nodes[from].machine.Incarnation(), To: m.Incarnation(), Body: &wire.Release{Number: number},
		}})
		c.settle()
	}
	create := func() wire.Status {
		id := c.do("n2", core.Request{Op: wire.OpPut, Key: "x", Value: []byte("1"), If: wire.Condition{Asked: true, Not: true}})
		c.advance(time.Second)
		return c.replies[id].Status
	}
	if got := create(); got != wire.StatusNoMajority {
		t.Errorf("conditional write before the upgrade: %v", got)
	}
	announce(others[0], release.V050)
	announce(others[1], release.V040)
	c.wantUpgraded(false)

	c.advance(time.Second) // others[0] may have been rolled back since
	announce(others[1], release.V050)
	c.wantUpgraded(false)

	c.crash(others[1])
	clear(c.cut)
	c.advance(10 * time.Second)
	c.wantUpgraded(false)

	c.restart(others[1])
	c.advance(2 * time.Second)
	c.wantUpgraded(true)
	if got := create(); got != wire.StatusCreated {
		t.Errorf("conditional write after the upgrade: %v", got)
	}
}

// An intent of release 0.4.0 is resolved by its decision, even if no quorum had confirmed that. A read of an
// unconfirmed commit waits for the upgrade, and nothing stays open afterwards.
func TestInheritedTransactions(t *testing.T) {
	attempt := inner.Attempt{Decision: inner.DecisionKey("x", inner.ID{1}), Time: 1, Nonce: 7}
	intent := inner.Intent{Attempt: attempt, Writes: true, Next: store.Version{Key: "x", Value: []byte("1")}}
	commit := inner.Decision{Verdict: inner.Committed, Attempt: attempt, Keys: []string{"x"}}
	commit.Context.Epoch, commit.Context.Clock = 1, 2
	for name, test := range map[string]struct {
		decision *inner.Decision
		want     wire.Status
	}{
		"undecided":          {nil, wire.StatusNotFound},
		"unconfirmed abort":  {&inner.Decision{Fence: 1}, wire.StatusNotFound},
		"unconfirmed commit": {&commit, wire.StatusFound},
	} {
		t.Run(name, func(t *testing.T) {
			c := newOldCluster(t)
			versions := []store.Version{{Key: inner.IntentKey("x", attempt.Nonce), Value: intent.Encode()}}
			if test.decision != nil {
				versions = append(versions, store.Version{Key: attempt.Decision, Value: inner.AppendDecision(nil, test.decision)})
			}
			c.inherit(versions...)
			c.advance(3 * time.Second)
			seen := c.get("n1", "filler", "") // its token covers the intent
			read := c.get("n2", "x", c.tokens[seen])
			c.settle()
			if _, isAnswered := c.replies[read]; isAnswered != (test.decision != &commit) {
				t.Errorf("x before the upgrade: %v", c.answer(read))
			}
			clear(c.cut)
			c.advance(20 * time.Second)
			if got := c.replies[read].Status; got != test.want {
				t.Errorf("the first read of x: %v, want %v", c.answer(read), test.want)
			}
			c.wantUpgraded(true)
			recoveries := c.probes[core.ProbeJointRecovered]
			c.advance(20 * time.Second)
			if now := c.probes[core.ProbeJointRecovered]; recoveries == 0 || now != recoveries {
				t.Errorf("%d recoveries, and %d later", recoveries, now)
			}
			for _, name := range c.names {
				if got := c.replies[c.get(name, "x", "")].Status; got != test.want {
					t.Errorf("x at %s: %v, want %v", name, got, test.want)
				}
			}
		})
	}
}

// Release 0.4.0 may have left the only receipt of a DELETE in its tombstone. It must outlive that tombstone.
func TestInheritedReceiptOutlivesTombstone(t *testing.T) {
	c := newOldCluster(t)
	write := wire.Write{ID: "id", Changes: []wire.Change{{Key: "x", Action: wire.Delete}}}
	receipt := inner.Receipt{
		ID: inner.IDOf("x", write.ID), Print: inner.PrintOf(write.Changes), Clock: hlc.At(epochMillis), Effect: wire.Effect{Status: wire.StatusDeleted},
	}
	c.inherit(store.Version{Key: "x", Deleted: true, Notes: store.Metadata{Receipts: inner.AppendReceipt(nil, &receipt)}.Encode()})
	clear(c.cut)
	c.advance(20 * time.Second)
	if v := c.nodes["n1"].machine.Lookup("x"); v != nil {
		t.Fatalf("the tombstone is still there: %+v", v)
	}
	c.put("n1", "x", "2", "")
	c.advance(time.Second)
	id := c.do("n1", core.Request{Op: wire.OpChange, Value: wire.AppendWrite(nil, &write)})
	c.advance(time.Second)
	if outcome, _ := wire.ReadOutcome(c.replies[id].Value); !outcome.Repeated || c.nodes["n1"].machine.Lookup("x").Deleted {
		t.Errorf("the retry was executed again: %+v", outcome)
	}
}
