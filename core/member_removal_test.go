package core_test

import (
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/wire"
)

const adviceToForce = "kvnode member remove --force"

func (c *cluster) deleteMember(name string) core.RequestID {
	return c.do("n6", core.Request{Op: wire.OpRemove, Member: name})
}

// newClusterWithLaggingReplica returns two shards of three nodes, and a key of shard 1 that n1 and n2 have committed
// while n3 was down. All nodes are up again, but n3 cannot catch up until the cuts are cleared.
func newClusterWithLaggingReplica(t *testing.T, minimum release.Number) (c *cluster, key string) {
	t.Helper()
	c = newCluster(t, 6, 2, func(config *core.Config) { config.MaxRelease = minimum })
	c.advance(3 * time.Second)
	key = c.keyOfShard(1)
	c.crash("n3")
	c.advance(5 * time.Second)
	c.wantLock("n1", key, 0, wire.StatusCreated)
	c.cut["*->n3 state"] = true
	c.restart("n3")
	c.advance(5 * time.Second)
	return c, key
}

func TestDeletionKeepsCommittedWrites(t *testing.T) {
	for name, deleteBoth := range map[string]func(*cluster){
		"both are down": func(c *cluster) {
			c.crash("n1")
			c.crash("n2")
			c.advance(5 * time.Second)
			c.wantResponse(c.deleteMember("n1"), wire.StatusDeclined, "shard 1 are up, so they may lack committed writes; start n1 or n2.")
		},
		"both have only just failed": func(c *cluster) {
			c.crash("n1")
			c.crash("n2")
			c.wantResponse(c.deleteMember("n1"), wire.StatusDeclined, adviceToForce)
		},
		"the second fails before the seal": func(c *cluster) {
			c.crash("n1")
			c.wantResponse(c.deleteMember("n1"), wire.StatusAnswered, "")
			c.crash("n2")
		},
		"the second is leaving": func(c *cluster) {
			c.deleteMember("n2")
			c.advance(time.Second)
			c.crash("n1")
			c.crash("n2")
			c.advance(15 * time.Second) // it would be expelled by now
		},
	} {
		for _, minimum := range []release.Number{release.V070, release.V080} {
			t.Run(name+"/"+minimum.String(), func(t *testing.T) {
				c, key := newClusterWithLaggingReplica(t, minimum)
				deleteBoth(c)
				c.wantResponse(c.deleteMember("n2"), wire.StatusDeclined, adviceToForce)
				if c.nodes["n3"].machine.Lookup(key) != nil {
					t.Fatal("n3 has the write, so nothing was at risk")
				}
				clear(c.cut)
				c.restart("n2")
				c.advance(10 * time.Second)
				c.wantResponse(c.do("n6", core.Request{Op: wire.OpGet, Key: key}), wire.StatusFound, "")
			})
		}
	}
}

func TestOneDeadNodeOfTwoIsDeleted(t *testing.T) {
	c := newCluster(t, 6, 3, nil)
	c.advance(3 * time.Second)
	c.crash("n1")
	c.wantResponse(c.deleteMember("n1"), wire.StatusAnswered, "")
	c.advance(3 * time.Second)
	c.wantLock("n2", c.keyOfShard(1), 0, wire.StatusCreated)
}

func TestForcedRemovalNeedsNoReplicaCount(t *testing.T) {
	for _, minimum := range []release.Number{release.V060, release.V070, release.V080} {
		t.Run(minimum.String(), func(t *testing.T) {
			c, key := newClusterWithLaggingReplica(t, minimum)
			c.crash("n1")
			c.crash("n2")
			clear(c.cut)
			c.advance(5 * time.Second)
			forced := removal("n1", "n2")
			forced.Force = true
			c.wantResponse(c.reconfigure("n6", forced), wire.StatusAnswered, "")
			c.advance(10 * time.Second)
			c.wantMembers("n6", "n3:1 n4:2 n5:2 n6:2")
			c.wantLock("n3", key, 0, wire.StatusCreated)
		})
	}
}
