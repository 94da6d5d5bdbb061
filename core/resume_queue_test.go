package core_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
)

func TestPostponedWritesResumeInBatches(t *testing.T) {
	const writes, batch = 20, 4
	c := newCluster(t, 2, 1, func(config *core.Config) { config.Limits.ResumedBytes = batch * 4 << 10 })
	c.advance(time.Second)
	c.crash("n1")
	c.cut["n2->*"] = true
	c.restart("n1")
	for i := range writes {
		c.put("n1", fmt.Sprint("key", i), "1", "")
	}
	n := c.nodes["n1"]
	if keys := n.machine.Stats().Keys; keys != 0 {
		t.Fatalf("%d writes ran during the catch-up, want none", keys)
	}
	c.now += time.Second / 2
	for step, before := 0, 0; before < writes; step++ {
		c.step("n1", core.Input{Kind: core.InputWake})
		keys := int(n.machine.Stats().Keys)
		if keys-before > batch || step > 1000 {
			t.Fatalf("step %d went from %d to %d keys, want batches of %d up to %d", step, before, keys, batch, writes)
		}
		queued := 0
		for id := range core.RequestID(10 * writes) {
			if n.machine.IsRequestQueued(id) {
				queued++
			}
		}
		if keys > 0 && queued != writes-keys || keys == 0 && queued != 0 {
			t.Fatalf("step %d left %d requests queued after %d of %d writes", step, queued, keys, writes)
		}
		if before = keys; keys == 0 {
			c.now += 10 * time.Millisecond
		}
	}
}
