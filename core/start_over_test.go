package core_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// n3 returns with a disk from before a reshard. It makes one postponed write in each step, while the configuration log
// reveals the rollback. A write in the step that starts over would be missing from the data that n3 sets aside.
func TestWritesArePersistedBeforeStartingOver(t *testing.T) {
	c := newCluster(t, 3, 1, func(config *core.Config) { config.Limits.ResumedBytes = 1 })
	c.advance(5 * time.Second)
	oldDisk := slices.Clone(c.nodes["n3"].log)
	c.cut["*->n3 raft"] = true
	c.do("n1", core.Request{Op: wire.OpReshard, Count: 1})
	c.advance(time.Second)

	clear(c.cut)
	c.boot("n3", oldDisk, core.Position(len(oldDisk)))
	for i := range 200 {
		c.put("n3", fmt.Sprint("key", i), "1", "")
	}
	for end := c.now + 2*time.Second; c.probes[core.ProbeRollback] == 0 && c.now < end; {
		if len(c.inflight) == 0 {
			c.now += 50 * time.Millisecond
			for _, name := range c.names {
				c.step(name, core.Input{Kind: core.InputWake})
			}
			continue
		}
		e := c.inflight[0]
		if c.inflight = c.inflight[1:]; e.to != "n3" || e.kind == "raft" && len(c.accepted) > 0 {
			c.deliver(e)
		}
	}
	out := &c.output
	if len(out.Alarms) != 1 || len(out.Accepted) != 1 {
		t.Fatalf("the last step has the alarms %q and %d writes, want one of each", out.Alarms, len(out.Accepted))
	}
	if out.Forget || out.WakeAt > c.now {
		t.Fatalf("the step discards its write: %t, and the next is due in %v; want false and 0s", out.Forget, out.WakeAt-c.now)
	}
	if c.step("n3", core.Input{Kind: core.InputWake}); !out.Forget || len(out.Accepted) > 0 {
		t.Fatalf("the next step starts over: %t, and makes %d writes; want true and 0", out.Forget, len(out.Accepted))
	}

	c.advance(10 * time.Second)
	c.wantVote("n3")
}
