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
	c.advance(6 * time.Second)
	return c
}

func TestVotersAreSpread(t *testing.T) {
	for seed := range byte(6) {
		c := newZonedCluster(t, seed)
		m, byZone := c.nodes["n1"].machine, make([]int, 3)
		before := m.LogStatus()
		for _, id := range before.Voters {
			byZone[m.Configuration().Members[m.Configuration().MemberOf(view.IncarnationID(id))].Location.Zone[0]-'0']++
		}
		if slices.Sort(byZone); !slices.Equal(byZone, []int{2, 2, 3}) || len(before.Learners) != 5 {
			t.Errorf("seed %d: the zones have %v voters, and there are %d learners", seed, byZone, len(before.Learners))
		}
		if c.advance(3 * time.Second); m.LogStatus().Last != before.Last {
			t.Errorf("seed %d: the voters keep changing", seed)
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
