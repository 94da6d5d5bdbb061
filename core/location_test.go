package core_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/consensus"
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
		if i := c.MemberOf(view.IncarnationID(id)); i >= 0 {
			byZone[c.Members[i].Location.Zone[0]-'0']++
		}
	}
	return byZone
}

func wantVotersSpread(t *testing.T, m *core.Machine) {
	t.Helper()
	if byZone := votersByZone(m); !slices.Equal(slices.Sorted(slices.Values(byZone)), []int{2, 2, 3}) {
		t.Errorf("the zones have %v voters", byZone)
	}
}

// watchVoters fails the test if a change of voters makes the quorum depend on a zone that it did not depend on before.
// That zone may have failed already, without the leader knowing it.
func (c *cluster) watchVoters() {
	last := make(map[string][]int)
	needs := func(byZone []int, zone int) bool { return 2*byZone[zone] >= byZone[0]+byZone[1]+byZone[2] }
	c.hooks.delivered = func(e envelope, _ *wire.Message, lost bool) {
		if lost || e.kind != "raft" || c.nodes[e.to].machine.Configuration() == nil {
			return
		}
		before, now := last[e.to], votersByZone(c.nodes[e.to].machine)
		for zone := range before {
			if needs(now, zone) && !needs(before, zone) {
				c.t.Fatalf("the voters per zone changed from %v to %v", before, now)
			}
		}
		last[e.to] = now
	}
}

func TestInitialVotersAreSpread(t *testing.T) {
	for seed := range byte(6) {
		wantVotersSpread(t, newZonedCluster(t, seed).nodes["n1"].machine)
	}
}

func TestVotersAreSpreadAfterZonesChange(t *testing.T) {
	for _, start := range [][]int{{3, 3, 1}, {4, 3, 0}, {4, 2, 1}, {1, 3, 3}, {2, 1, 4}} {
		for _, regions := range []string{"aaa", "aab", "abc"} {
			t.Run(fmt.Sprint(start, regions), func(t *testing.T) {
				c := newZonedCluster(t, 0)
				voters := c.nodes["n1"].machine.LogStatus().Voters
				left := map[bool][]int{true: slices.Clone(start), false: {4 - start[0], 4 - start[1], 4 - start[2]}}
				for _, name := range c.names {
					places := left[slices.Contains(voters, consensus.ID(c.nodes[name].machine.Incarnation()))]
					zone := slices.IndexFunc(places, func(n int) bool { return n > 0 })
					places[zone]--
					c.nodes[name].config.Location = view.Location{Region: regions[zone : zone+1], Zone: fmt.Sprint(zone)}
					c.crash(name)
					c.restart(name)
				}
				m := c.nodes["n1"].machine
				for range 100 {
					if c.advance(100 * time.Millisecond); !slices.ContainsFunc(m.Configuration().Members, func(m view.Member) bool { return m.Location.Region == "" }) {
						break
					}
				}
				if got := votersByZone(m); !slices.Equal(got, start) {
					t.Fatalf("the test starts with %v voters", got)
				}
				c.watchVoters()
				c.advance(7 * time.Second)
				wantVotersSpread(t, m)
				before := m.LogStatus()
				if c.advance(3 * time.Second); m.LogStatus().Last != before.Last || len(before.Learners) != 5 {
					t.Errorf("the voters keep changing; there are %d learners", len(before.Learners))
				}
			})
		}
	}
}

// Each member in turn is deleted, either in a healthy cluster or just after the zone with three voters has failed.
func TestDeletionKeepsTheQuorum(t *testing.T) {
	for i := range 12 {
		for _, fails := range []bool{false, true} {
			c := newZonedCluster(t, 0)
			c.advance(2 * time.Second)
			zone := slices.Index(votersByZone(c.nodes["n1"].machine), 3)
			survivor := c.nodes[c.names[(zone+1)%3*4+(i+1)%4]]
			if c.watchVoters(); fails {
				for _, name := range c.names[4*zone:][:4] {
					c.crash(name)
				}
			}
			c.do(survivor.name, core.Request{Op: wire.OpRemove, Member: c.names[i]})
			c.advance(12 * time.Second)
			if s := survivor.machine.LogStatus(); s.Leader == 0 || len(s.Voters) != 7 || !fails && survivor.machine.Configuration().MemberAt(c.names[i]) >= 0 {
				t.Errorf("deleting %s, zone failure %t: leader %d, voters %v", c.names[i], fails, s.Leader, votersByZone(survivor.machine))
			}
		}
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
			c.wantReplayed(wire.Write{Changes: []wire.Change{{Key: "n", Action: wire.Add, Amount: 1}}}, false)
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

// Clients that only read and make plain writes have no other way to learn that their nearest node is isolated.
func TestReadReportsMissingQuorumAcrossRegions(t *testing.T) {
	c := newCluster(t, 3, 1, func(config *core.Config) { config.Location.Region = config.Address })
	c.advance(time.Second)
	c.cut["n1->*"], c.cut["*->n1"] = true, true
	c.advance(5 * time.Second)
	for name, want := range map[string]bool{"n1": true, "n2": false} {
		id := c.get(name, "k", "")
		if r, ok := c.replies[id]; !ok || r.NoQuorum != want {
			t.Errorf("a read at %s is %q with NoQuorum %t, want %t", name, c.answer(id), r.NoQuorum, want)
		}
	}
}
