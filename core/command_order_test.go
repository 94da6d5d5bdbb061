package core_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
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
