package core_test

import (
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// TestConfirmedJustBeforeDeadline checks that a timeout counts the replicas again. A node with many waiting writes
// defers that count, so it may not have seen the last confirmation.
func TestConfirmedJustBeforeDeadline(t *testing.T) {
	const timeout = 100 * time.Millisecond
	c := newCluster(t, 3, 1, func(config *core.Config) { config.ForwardTimeout, config.Limits.Confirming = timeout, 1 })
	c.advance(3 * time.Second)
	c.held["n1->*"] = true
	var ids []core.RequestID
	for _, key := range []string{"a", "b", "c"} {
		ids = append(ids, c.do("n1", core.Request{Op: wire.OpPut, Key: key, Value: []byte("1"), Copies: core.CopiesAll}))
	}
	c.advance(timeout - time.Microsecond)
	clear(c.held)
	c.advance(time.Second)
	if c.replies[ids[0]].Status != wire.StatusCreated {
		t.Errorf("got %q, want created", c.answer(ids[0]))
	}
}
