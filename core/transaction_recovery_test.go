package core_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// openTransactions returns the number of intents and decisions in the transaction tables of a node.
func (c *cluster) openTransactions(name string) (open int) {
	for v := range c.nodes[name].machine.Versions {
		if store.SystemKeyKind(v.Key) == store.KindTable {
			open += len(store.TransactionTableOf(v).Open)
		}
	}
	return open
}

// An owner starts the next recovery when one ends, and does not wait for its next heartbeat.
func TestRecoveryFollowsItsBacklog(t *testing.T) {
	c := newCluster(t, 6, 2, func(c *core.Config) { c.Limits.Recoveries = 1 })
	c.advance(3 * time.Second)
	var w wire.Write
	for i := range 100 {
		w.Changes = append(w.Changes, wire.Change{Key: fmt.Sprint("key", i), Action: wire.Put, Value: []byte("1"), If: wire.Condition{Asked: true, Not: true}})
	}
	c.cut["*->n6 reply"] = true
	c.do("n6", core.Request{Op: wire.OpChange, Value: wire.AppendWrite(nil, &w)})
	c.advance(100 * time.Millisecond)
	c.crash("n6")
	open := func() int { return c.openTransactions("n1") + c.openTransactions("n4") }
	if open() < 30 {
		t.Fatalf("the coordinator has left only %d intents", open())
	}
	c.advanceUntil("a recovery starts", func() bool { return c.probes[core.ProbeJointRecovered] > 0 })
	if c.advance(time.Second); open() > 0 {
		t.Errorf("%d intents are left a second after the first recovery", open())
	}
}
