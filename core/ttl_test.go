package core_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestExpiredKeysAreForgotten checks that expired keys leave nothing behind, even without further writes. One of the
// two nodes is down while they expire, and removes them after its restart, 256 per step.
func TestExpiredKeysAreForgotten(t *testing.T) {
	tier.Slow(t)
	for _, keys := range []int{1000, 20_000} {
		t.Run(fmt.Sprint(keys), func(t *testing.T) {
			c := newCluster(t, 2, 1, nil)
			c.advance(3 * time.Second)
			for i := range keys {
				c.do("n1", core.Request{Op: wire.OpPut, Key: fmt.Sprintf("key-%d", i), Value: []byte("1"), TTL: 20})
				if i%100 == 99 { // 20,000 writes per second
					c.advance(5 * time.Millisecond)
				}
			}
			c.crash("n2")
			c.advance(time.Minute)
			c.restart("n2")
			c.advance(10 * time.Minute)
			for _, name := range c.names {
				if f := c.nodes[name].machine.Stats(); f.Keys > 0 || f.Tombstones > 0 {
					t.Errorf("10 minutes later %s has %d keys and %d tombstones, kept for %q %q", name, f.Keys, f.Tombstones, f.KeptFor, f.KeptWhy)
				}
			}
		})
	}
}
