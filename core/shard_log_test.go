package core_test

import (
	"slices"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	steps "github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// startCreating sends n1 a write on the condition that the key is absent, and delivers the resulting messages.
func (c *cluster) startCreating(key string) core.RequestID {
	id := c.do("n1", core.Request{Op: wire.OpPut, Key: key, Value: []byte("1"), If: wire.Condition{Asked: true, Not: true}})
	c.settle()
	return id
}

// newPairWithLeader returns a shard of two nodes, whose log has the leader n1 and one entry.
func newPairWithLeader(t *testing.T, adapt func(*core.Config)) *cluster {
	c := newCluster(t, 2, 1, adapt)
	c.advance(3 * time.Second)
	if got := c.createX(); got != wire.StatusCreated {
		t.Fatalf("the first command got %v", got)
	}
	return c
}

// TestCandidateBacksOff checks that lost elections slow a candidate down. Otherwise voters with slow disks would depose
// each other forever.
func TestCandidateBacksOff(t *testing.T) {
	const retry, intervals = 20 * time.Millisecond, 50
	c := newCluster(t, 2, 1, func(config *core.Config) { config.RetryInterval = retry })
	c.advance(3 * time.Second)
	c.hooks.delivered = func(_ envelope, m *wire.Message, _ bool) {
		if vote, ok := m.Body.(*wire.LogVote); ok {
			vote.Granted = false
		}
	}
	c.startCreating("x")
	c.advance(intervals * retry)
	if terms := c.probes[core.ProbeMandateSought]; terms < 5 || terms > intervals {
		t.Errorf("%d terms began in %d retry intervals, want 5 to %d", terms, intervals, intervals)
	}
}

// TestLongerLogCampaignsAtOnce checks that a candidate with a shorter log cannot keep the only voter that can win in
// its back-off.
func TestLongerLogCampaignsAtOnce(t *testing.T) {
	c := newPairWithLeader(t, nil)
	m := c.nodes["n1"].machine
	for round := range uint64(8) {
		clear(c.probes)
		c.step("n1", core.Input{Kind: core.InputMessage, Message: &wire.Message{
			Cluster: m.Configuration().Cluster, Epoch: m.Configuration().Epoch, From: c.nodes["n2"].machine.Incarnation(), To: m.Incarnation(),
			Body: &wire.LogVote{LogHeader: wire.LogHeader{Log: m.Configuration().Logs[0].Replica, Term: 2 + 2*round}},
		}})
	}
	if c.probes[core.ProbeMandateSought] != 1 {
		t.Error("n1 refused its vote to a shorter log, but did not campaign")
	}
}

// TestFullBufferKeepsUncommittedEntries checks that a follower does not drop the entry that it needs next.
func TestFullBufferKeepsUncommittedEntries(t *testing.T) {
	c := newPairWithLeader(t, func(config *core.Config) { config.MaxBuffered = 1 })
	c.held["n1->n2 append"] = true
	id := c.startCreating("a")
	c.forwardCommand(&steps.Step{Kind: steps.Resolve, Keys: []string{"x"}, Attempt: attemptOnX()}, 50) // needs no barrier
	slices.Reverse(c.inflight)
	clear(c.held)
	c.settle() // no time passes, so the leader repeats nothing
	if c.replies[id].Status != wire.StatusCreated {
		t.Errorf("got %q, want created", c.answer(id))
	}
}

// TestVoterExitsAfterBarrier checks that a command is rejected, and not left with an unknown outcome, if the other voter
// confirms its barrier and then shuts down.
func TestVoterExitsAfterBarrier(t *testing.T) {
	c := newPairWithLeader(t, nil)
	c.held["n2->n1 barrier"] = true
	id := c.startCreating("a")
	c.step("n2", core.Input{Kind: core.InputStop})
	c.settle()
	c.crash("n2")
	clear(c.held)
	c.advance(30 * time.Second)
	if c.replies[id].Status != wire.StatusNoMajority {
		t.Errorf("got %q, want %v", c.answer(id), wire.StatusNoMajority)
	}
}

// TestAbortHasTheTimeOfItsEntry checks the replies to the coordinator of a failed transaction. They become part of the
// client's token, so each must have at least the time of the entry that it names.
func TestAbortHasTheTimeOfItsEntry(t *testing.T) {
	c := newCluster(t, 4, 2, nil)
	c.advance(3 * time.Second)
	times, checked := map[causal.Dot]hlc.Time{}, 0
	c.hooks.delivered = func(_ envelope, m *wire.Message, _ bool) {
		switch b := m.Body.(type) {
		case *wire.LogAppend:
			if b.Entry != nil {
				times[causal.Dot{Replica: b.Log, Seq: b.Entry.ID}] = b.Entry.Time
			}
		case *wire.Reply:
			if want, ok := times[b.Dot]; ok && b.Status == wire.StatusDeleted {
				if checked++; b.Context.Clock() < want {
					t.Errorf("the reply about %s has the time %s, want at least %s", b.Dot, b.Context.Clock(), want)
				}
			}
		}
	}
	for failing := range 2 { // k0 and k1 are in different shards
		changes := changeEach([]string{"k0", "k1"}, wire.Change{Action: wire.Put, Value: []byte("1")})
		changes[failing].If = wire.Condition{Asked: true}
		c.write(wire.Write{Changes: changes})
	}
	if checked == 0 {
		t.Error("no intent was removed")
	}
}

// TestCommandTimesOutWithoutOpenLog checks a command that is still waiting when its node stops being an owner.
func TestCommandTimesOutWithoutOpenLog(t *testing.T) {
	c := newCluster(t, 3, 1, nil)
	c.advance(3 * time.Second)
	c.createX()
	c.cut["n1->* append"], c.held["n1->* barrier"] = true, true
	c.startCreating("x") // the next two commands share the following barrier
	c.startCreating("a")
	id := c.startCreating("a") // its condition fails because of an entry that is not committed
	clear(c.held)
	c.settle()
	for _, kind := range logKinds {
		c.cut["*->* "+kind] = true
	}
	c.do("n2", core.Request{Op: wire.OpRemove, Member: "n1"})
	c.advance(30 * time.Second)
	if c.replies[id].Status != wire.StatusNoMajority {
		t.Errorf("got %q, want %v", c.answer(id), wire.StatusNoMajority)
	}
}
