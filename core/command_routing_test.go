package core_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// newClusterWithTwoHops returns a cluster and a key whose commands travel from n4 through n1 to the leader n2.
func newClusterWithTwoHops(t *testing.T, adapt func(*core.Config)) (c *cluster, key string) {
	c = newCluster(t, 6, 2, adapt)
	c.advance(3 * time.Second)
	slots := &c.nodes["n1"].machine.Configuration().Shards[0].Slots
	for i := 0; key == "" || !slots.Has(shard.SlotOf(key)); i++ {
		key = fmt.Sprint("key", i)
	}
	c.crash("n1")
	c.advance(3 * time.Second)
	put := changeRequest(wire.Write{Changes: []wire.Change{{Key: key, Action: wire.Put, Value: []byte("1")}}}) // it sets no guard
	c.do("n2", put)
	c.advance(time.Second)
	c.restart("n1")
	c.advance(5 * time.Second)
	c.do("n2", put) // informs n1 of the leader
	c.advance(time.Second)
	return c, key
}

func (c *cluster) startReplacing(key, token string) core.RequestID {
	return c.do("n4", core.Request{Op: wire.OpPut, Key: key, Value: []byte("3"), Tokens: token, If: wire.Condition{Asked: true}})
}

// wantReplacedAfterHealing checks that a request is still waiting, and succeeds once all links work.
func (c *cluster) wantReplacedAfterHealing(id core.RequestID) {
	c.t.Helper()
	if got := c.answer(id); got != "waiting" {
		c.t.Fatalf("got %q while the command was still waiting", got)
	}
	clear(c.cut)
	clear(c.held)
	if c.advance(2 * time.Second); c.replies[id].Status != wire.StatusReplaced {
		c.t.Errorf("got %q, want replaced", c.answer(id))
	}
}

// The first node waits for longer than ForwardTimeout if the leader, two hops away, waits for a dependency.
func TestForwarderWaitsForDependencyOfLeader(t *testing.T) {
	c, key := newClusterWithTwoHops(t, nil)
	c.cut["*->n2 batch"], c.cut["*->n2 state"] = true, true
	plain := c.put("n1", key, "2", "")
	c.settle()
	id := c.startReplacing(key, c.tokens[plain])
	c.advance(6 * time.Second)
	c.wantReplacedAfterHealing(id)
}

// The first node waits for longer than ForwardTimeout if a leader returns the command, which then begins another wait.
func TestForwarderWaitsForReturnedCommand(t *testing.T) {
	c, key := newClusterWithTwoHops(t, func(config *core.Config) { config.RetryInterval = 5 * time.Second }) // no forward is late
	var last wire.Message
	c.hooks.sent = func(m *wire.Message) {
		if f, ok := m.Body.(*wire.Forward); ok && f.Final {
			last = wire.Message{Cluster: m.Cluster, Epoch: m.Epoch, From: m.To, To: m.From, Body: &wire.Reply{Counter: f.Counter, Status: wire.StatusMoved}}
		}
	}
	c.cut["n1->n2 forward"] = true
	id := c.startReplacing(key, "")
	c.advance(4 * time.Second)
	moved, vote := last, last
	vote.Body = &wire.LogVote{LogHeader: wire.LogHeader{Log: c.nodes["n1"].machine.Configuration().Logs[0].Replica, Term: 9}}
	c.held["n1->n2"], c.held["n1->n3"] = true, true
	c.step("n1", core.Input{Kind: core.InputMessage, Message: &vote}) // n1 forgets the leader, and campaigns
	c.step("n1", core.Input{Kind: core.InputMessage, Message: &moved})
	c.advance(1200 * time.Millisecond)
	c.wantReplacedAfterHealing(id)
}
