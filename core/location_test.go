package core_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// newZonedCluster starts twelve nodes in four shards. Each of three zones has four nodes with consecutive numbers.
func newZonedCluster(t *testing.T, seed byte) *cluster {
	var n byte
	c := newCluster(t, 12, 4, func(config *core.Config) {
		config.Location.Zone, config.Entropy[2], config.Entropy[3] = fmt.Sprint(n/4), n, seed
		n++
	})
	c.advance(time.Second)
	return c
}

// votersByZone returns the number of voters in each zone of a zoned cluster.
func votersByZone(m *core.Machine) []int {
	c, byZone := m.Configuration(), make([]int, 3)
	for _, id := range m.LogStatus().Voters {
		byZone[c.Members[c.MemberOf(view.IncarnationID(id))].Location.Zone[0]-'0']++
	}
	return byZone
}

func TestVotersAreSpread(t *testing.T) {
	repaired := 0
	for seed := range byte(12) {
		c := newZonedCluster(t, seed)
		m := c.nodes["n1"].machine
		if slices.Max(votersByZone(m)) <= 3 {
			continue
		}
		repaired++
		c.advance(5 * time.Second)
		before := m.LogStatus()
		if byZone := votersByZone(m); slices.Max(byZone) > 3 || len(before.Voters) != 7 || len(before.Learners) != 5 {
			t.Errorf("seed %d: the zones have %v voters, and there are %d learners", seed, byZone, len(before.Learners))
		}
		if c.advance(3 * time.Second); m.LogStatus().Last != before.Last {
			t.Errorf("seed %d: the voters keep changing", seed)
		}
	}
	if repaired == 0 {
		t.Error("no cluster started with a majority of voters in one zone")
	}
}

// With 3, 3 and 1 voters, any zone may fail. If the leader evened them out before it noticed the failure, it would be
// left with three of six.
func TestSpreadingKeepsTheQuorum(t *testing.T) {
	tested := 0
	for seed := range byte(12) {
		for zone := range 3 {
			c := newZonedCluster(t, seed)
			survivor := c.nodes[c.names[(zone+1)%3*4]].machine
			before := votersByZone(survivor)
			if before[zone] != 3 || slices.Min(before) != 1 {
				continue
			}
			tested++
			for _, name := range c.names[4*zone:][:4] {
				c.crash(name)
			}
			if c.advance(8 * time.Second); survivor.LogStatus().Leader == 0 {
				t.Errorf("seed %d: no leader without zone %d; the voters went from %v to %v", seed, zone, before, votersByZone(survivor))
			}
		}
	}
	if tested == 0 {
		t.Error("no cluster started with 3, 3 and 1 voters")
	}
}

func TestRequestsStayInTheirZone(t *testing.T) {
	c := newZonedCluster(t, 0)
	for _, name := range c.names[4:] {
		c.cut["n1->"+name+" forward"] = true
	}
	for i := range 40 {
		id := c.put("n1", fmt.Sprint("k", i), "1", "")
		if c.settle(); c.replies[id].Status != wire.StatusCreated {
			t.Fatalf("write %d was forwarded to another zone", i)
		}
	}
}

// newRegionalCluster starts one shard with n1 to n3 in the region "west", and n4 and n5 in "east", which should lead.
func newRegionalCluster(t *testing.T) *cluster {
	c := newCluster(t, 5, 1, func(config *core.Config) {
		if config.Location.Region, config.LeaderRegion = "west", "east"; config.Address > "n3" {
			config.Location.Region = "east"
		}
	})
	c.advance(3 * time.Second)
	return c
}

func TestLocalWriteConcern(t *testing.T) {
	for _, test := range []struct {
		down []string
		want wire.Status
	}{{[]string{"n3", "n4", "n5"}, wire.StatusCreated}, {[]string{"n2", "n3"}, wire.StatusUnconfirmed}} {
		c := newRegionalCluster(t)
		for _, name := range test.down {
			c.crash(name)
		}
		id := c.do("n1", core.Request{Op: wire.OpPut, Key: "k", Value: []byte("1"), Copies: core.CopiesLocal})
		if c.advance(6 * time.Second); c.replies[id].Status != test.want {
			t.Errorf("without %v: got %v, want %v", test.down, c.replies[id].Status, test.want)
		}
	}
}

func TestElectionsPreferTheLeaderRegion(t *testing.T) {
	c := newRegionalCluster(t)
	wantLeader := func(name string) {
		t.Helper()
		c.advance(3 * time.Second)
		for range 3 {
			c.wantReplayed(wire.Write{RequireQuorum: true, Changes: []wire.Change{{Key: "n", Action: wire.Add, Amount: 1}}}, false)
		}
		if log, _ := c.nodes[name].machine.LeadsLog(); log == 0 {
			t.Errorf("%s is not the leader", name)
		}
	}
	wantLeader("n4")
	c.crash("n4")
	c.crash("n5")
	wantLeader("n1")
	c.restart("n5")
	c.crash("n1")
	c.restart("n1")
	wantLeader("n5")
}

// A node that changes its zone after its bootstrap vote keeps that vote, and reports the new zone later.
func TestZoneChangesDuringBootstrap(t *testing.T) {
	c := newCluster(t, 3, 1, func(config *core.Config) { config.Location.Zone = config.Address })
	c.cut["*->* vote"] = true
	c.advance(time.Second)
	c.crash("n1")
	c.nodes["n1"].config.Location.Zone = "new"
	c.restart("n1")
	clear(c.cut)
	c.advance(5 * time.Second)
	if got := c.nodes["n2"].machine.Configuration(); got.Members[0].Location.Zone != "new" || got.Epoch != 2 {
		t.Errorf("n1 is in zone %v in epoch %d", got.Members[0].Location, got.Epoch)
	}
}
