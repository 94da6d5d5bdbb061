package core_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// TestCopyEndsWhileClientsWrite checks that a node that lost its data finishes a full transfer while clients write.
// If an owner of the previous layout is down, that layout's replica ids have not retired. If a key was ever deleted,
// there is a watermark.
func TestCopyEndsWhileClientsWrite(t *testing.T) {
	for i := range 4 {
		deletes, away := i&1 != 0, i&2 != 0
		t.Run(fmt.Sprintf("deleted before: %t, n3 is away: %t", deletes, away), func(t *testing.T) {
			c := newCluster(t, 6, 2, nil)
			c.advance(3 * time.Second)
			value := `"` + fmt.Sprintf("%01000d", 0) + `"`
			for i := range 200 {
				c.put(c.names[i%6], fmt.Sprintf("key-%d", i), value, "")
				c.settle()
			}
			if deletes {
				c.do("n1", core.Request{Op: wire.OpDelete, Key: "key-1"})
				c.advance(5 * time.Second)
			}
			if away {
				c.crash("n3")
			}
			c.advance(3 * time.Second)
			id := c.do("n1", core.Request{Op: wire.OpReshard, Count: 1})
			c.advance(5 * time.Second)
			if got := c.answer(id); got != "answered" {
				t.Fatal(got)
			}
			c.wipe("n6")
			c.held["*->n6 state"] = true
			serves := func() bool {
				configuration := c.nodes["n1"].machine.Configuration()
				for _, a := range configuration.Assignments {
					if a.Stage == view.Serving && a.Life == c.nodes["n6"].machine.Incarnation() {
						return true
					}
				}
				return false
			}
			begin := c.now
			for i := 0; c.now-begin < 2*time.Minute; i++ {
				c.put(c.names[i%2], fmt.Sprintf("key-%d", i%200), value, "")
				c.advance(5 * time.Millisecond)
				delete(c.held, "*->n6 state") // the link takes 5 ms
				inflight := c.inflight
				c.inflight = nil
				c.held["*->n6 state"] = true
				for _, e := range inflight {
					c.deliver(e)
				}
				if serves() {
					t.Logf("n6 serves after %v; withheld: %d", c.now-begin, c.probes[core.ProbeCopyWithheld])
					return
				}
			}
			t.Errorf("n6 does not serve after %v; overtaken %d, withheld %d", c.now-begin, c.probes[core.ProbeInstallOvertaken], c.probes[core.ProbeCopyWithheld])
		})
	}
}
