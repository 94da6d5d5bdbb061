package invariants

import (
	"reflect"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim"
)

// TestNodesDiffer checks that a node's settings are the same at each start and differ from its neighbor's, and that
// at least one initial member has the shard count set.
func TestNodesDiffer(t *testing.T) {
	s := scenarioNamed("limited")
	names := s.nodeNames()[:s.NumInitialMembers()]
	settings := func(seed netsim.Seed, node int) core.Config {
		c := s.Core
		c.Address, c.View, c.ShardCount = names[node], names, s.Shards
		s.VaryNodeSettings(seed, node, &c)
		return c
	}
	silent := 0
	for seed := range netsim.Seed(50) {
		said := 0
		for node := range names {
			c := settings(seed, node)
			if !reflect.DeepEqual(c, settings(seed, node)) || c.HeartbeatInterval == settings(seed, (node+1)%len(names)).HeartbeatInterval {
				t.Errorf("seed %d: the settings of n%d are %+v", seed, node+1, c)
			}
			if c.ShardCount != 0 {
				said++
			}
		}
		if said == 0 {
			t.Errorf("seed %d: nobody says how many shards there are to be", seed)
		}
		silent += len(names) - said
	}
	if silent < 50 {
		t.Errorf("%d founders of 50 stores do not say how many shards there are to be", silent)
	}
}

// TestLimited checks that the cluster works with very low limits.
func TestLimited(t *testing.T) {
	tier.Slow(t)
	if s := sweep(t, scenarioNamed("limited"), seeds(40)); s.Seeds >= 40 && len(s.Unreached) > 1 {
		t.Errorf("situations never reached: %v", s.Unreached)
	}
}

// TestForgetting checks that the remaining nodes keep working after the initial members are lost.
func TestForgetting(t *testing.T) {
	if s := sweep(t, scenarioNamed("forgetting"), seeds(40)); s.Seeds >= 40 && len(s.Unreached) > 2 {
		t.Errorf("situations never reached: %v", s.Unreached)
	}
}
