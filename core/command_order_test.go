package core_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

func TestOverloadIsNotReportedAsMissingQuorum(t *testing.T) {
	c := newCluster(t, 3, 1, func(config *core.Config) { config.Limits.LogMessageBytes = 1 })
	c.advance(3 * time.Second)
	for _, n := range c.nodes {
		n.syncTime = 50 * time.Millisecond
	}
	var requests []core.RequestID
	for i := range 100 {
		put := core.Request{Op: wire.OpPut, Key: fmt.Sprint("k", i), Value: []byte("1"), If: core.Condition{Asked: true, Not: true}}
		requests = append(requests, c.do("n1", put))
	}
	c.advance(5 * time.Second)
	counts := make(map[wire.Status]int)
	for _, id := range requests {
		counts[c.replies[id].Status]++
	}
	if len(counts) != 2 || counts[wire.StatusCreated] == 0 || counts[wire.StatusOverloaded] == 0 {
		t.Errorf("got the statuses %v, want only created and overloaded", counts)
	}
}

// Each entry has room for one command, and the transactions keep the home shard busy with commands of higher priority.
func TestCommitsDoNotStarveOtherCommands(t *testing.T) {
	c := newCluster(t, 6, 2, func(config *core.Config) { config.Limits.LogMessageBytes = 1 })
	c.advance(3 * time.Second)
	configuration := c.nodes["n1"].machine.Configuration()
	home, other := &configuration.Shards[0], &configuration.Shards[1]
	for _, member := range home.Serving {
		c.nodes[configuration.Members[member].Address].syncTime = 50 * time.Millisecond
	}
	number := 0
	newKey := func(prefix string, s *view.Shard) string {
		for {
			number++
			if key := fmt.Sprint(prefix, number); s.Slots.Has(shard.SlotOf(key)) {
				return key
			}
		}
	}
	var writers [8]core.RequestID
	transactFor := func(d time.Duration) {
		const pause = 10 * time.Millisecond
		for range d / pause {
			for i, id := range writers {
				if _, isDone := c.replies[id]; isDone || id == 0 {
					w := wire.Write{RequireQuorum: true, Changes: []wire.Change{
						{Key: newKey("a", home), Action: wire.Put, Value: []byte("1")},
						{Key: newKey("b", other), Action: wire.Put, Value: []byte("1")},
					}}
					writers[i] = c.do("n1", core.Request{Op: wire.OpChange, Value: wire.AppendWrite(nil, &w)})
				}
			}
			c.advance(pause)
		}
	}
	transactFor(time.Second)
	id := c.startCreating(newKey("c", home))
	transactFor(4 * time.Second)
	if got := c.replies[id].Status; got != wire.StatusCreated {
		t.Errorf("a conditional write beside the transactions got the status %v, want created", got)
	}
}
