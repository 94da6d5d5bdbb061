package core_test

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	steps "github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// forwardCommand delivers step to n1, as a command on the key "x" that n2 has forwarded.
func (c *cluster) forwardCommand(step *steps.Step, counter uint64) {
	m := c.nodes["n1"].machine
	c.step("n1", core.Input{Kind: core.InputMessage, Message: &wire.Message{
		Cluster: m.Configuration().Cluster, Epoch: m.Configuration().Epoch, From: c.nodes["n2"].machine.Incarnation(), To: m.Incarnation(),
		Body: &wire.Forward{Counter: counter, Op: wire.OpStep, Key: "x", Value: step.Encode(), If: wire.Condition{Asked: true}},
	}})
	c.advance(time.Second)
}

// createX makes a conditional write of the key "x" at n1, and returns its status.
func (c *cluster) createX() core.Status {
	id := c.do("n1", core.Request{Op: wire.OpPut, Key: "x", Value: []byte("1"), If: wire.Condition{Asked: true, Not: true}})
	c.advance(4 * time.Second)
	return c.replies[id].Status
}

func attemptOnX() steps.Attempt {
	return steps.Attempt{Decision: steps.DecisionKey("x", steps.ID{1}), Time: 1, Nonce: 3, Arbiter: steps.ByLog}
}

// TestFirstEntryNeedsAllVoters checks that a step without a barrier cannot begin the log of an upgraded shard, since
// the voter that is down may hold writes of release 0.4.0.
func TestFirstEntryNeedsAllVoters(t *testing.T) {
	c := newOldCluster(t)
	clear(c.cut)
	for _, kind := range []string{"log-vote", "barrier", "append", "ack"} {
		c.cut["*->n3 "+kind], c.cut["n3->* "+kind] = true, true
	}
	c.advance(3 * time.Second)
	c.wantUpgraded(true)
	c.crash("n3")
	c.advance(5 * time.Second)
	c.forwardCommand(&steps.Step{Kind: steps.Resolve, Keys: []string{"x"}, Attempt: attemptOnX()}, 50)
	if got := c.createX(); got != wire.StatusNoMajority {
		t.Errorf("conditional write: got %v, want %v", got, wire.StatusNoMajority)
	}
}

// TestMalformedCommands checks that the leader survives steps that no coordinator sends.
func TestMalformedCommands(t *testing.T) {
	c := newCluster(t, 3, 1, nil)
	c.advance(3 * time.Second)
	changes := []wire.Change{{Key: "x", Action: wire.Put, Value: []byte("2")}}
	for i, step := range []steps.Step{
		{Kind: steps.Transact, Attempt: attemptOnX()},
		{Kind: steps.Transact, Changes: changes, ID: steps.ID{1}},
		{Kind: steps.Decide, Proposal: steps.Decision{Verdict: steps.Committed, Attempt: attemptOnX()}},
	} {
		c.forwardCommand(&step, uint64(50+i))
	}
	if got := c.createX(); got != wire.StatusCreated {
		t.Errorf("conditional write: got %v, want %v", got, wire.StatusCreated)
	}
}

// TestOpenIntentsAreBounded checks that several large transactions cannot make the table of a slot too large for a
// message.
func TestOpenIntentsAreBounded(t *testing.T) {
	const limit = 100 << 10
	c := newCluster(t, 4, 2, func(config *core.Config) { config.Limits.CommandBytes = limit })
	c.advance(3 * time.Second)
	m := c.nodes["n1"].machine
	slot, _ := m.Configuration().Shard(1).Slots.First()
	var here, there []string
	for i := 0; len(here) < 3; i++ {
		if key := fmt.Sprint("k", i); shard.SlotOf(key) == slot {
			here = append(here, key)
		} else if m.Configuration().Layout.Owner(shard.SlotOf(key)) == 2 {
			there = append(there, key)
		}
	}
	c.held["n1->n3"], c.held["n1->n4"] = true, true // the intents in the first shard stay open
	for i := range here {
		w := wire.Write{Changes: []wire.Change{
			{Key: here[i], Action: wire.Put, Value: bytes.Repeat([]byte("1"), limit*2/5)},
			{Key: there[i], Action: wire.Put, Value: []byte("1")},
		}}
		c.do("n1", core.Request{Op: wire.OpChange, Value: wire.AppendWrite(nil, &w)})
		c.advance(10 * time.Millisecond)
	}
	if open := len(store.TransactionTableOf(m.Lookup(store.TransactionTableKey(slot))).Open); open != 2 {
		t.Errorf("the slot has %d open intents, want the 2 that fit", open)
	}
}

// TestCommitLeavesRoomForIntents checks the same bound for a Commit, whose entry holds its writes and the table of its
// slot.
func TestCommitLeavesRoomForIntents(t *testing.T) {
	const limit = 100 << 10
	c := newCluster(t, 6, 2, func(config *core.Config) { config.Limits.CommandBytes = limit })
	c.advance(3 * time.Second)
	m := c.nodes["n1"].machine
	here, _ := m.Configuration().Shard(1).Slots.First()
	there, _ := m.Configuration().Shard(2).Slots.First()
	keyIn := func(slot shard.Slot, key string) string {
		for i := 0; ; i++ {
			if key := fmt.Sprint(key, i); shard.SlotOf(key) == slot {
				return key
			}
		}
	}
	write := func(node, large, small string) core.RequestID {
		w := wire.Write{ID: large, Changes: []wire.Change{
			{Key: large, Action: wire.Put, Value: bytes.Repeat([]byte("1"), limit*3/5)},
			{Key: small, Action: wire.Put, Value: []byte("1")},
		}}
		defer c.advance(10 * time.Millisecond)
		return c.do(node, core.Request{Op: wire.OpChange, Value: wire.AppendWrite(nil, &w)})
	}
	c.held["n2->n4 forward"] = true // the Commit of the first transaction, whose intent in the first shard stays open
	write("n2", keyIn(here, "b"), keyIn(there, "a"))
	if open := len(store.TransactionTableOf(m.Lookup(store.TransactionTableKey(here))).Open); open != 1 {
		t.Fatalf("the slot has %d open intents, want 1", open)
	}
	home := keyIn(here, "c")
	second := write("n3", home, keyIn(there, "d"))
	if m.Lookup(home) != nil {
		t.Fatal("a Commit was logged although it exceeds the limit together with the open intent")
	}
	clear(c.held)
	if c.advance(time.Second); c.replies[second].Status != wire.StatusAnswered {
		t.Errorf("after the intent is resolved, the second transaction gets %v", c.replies[second].Status)
	}
}
