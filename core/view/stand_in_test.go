package view_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/view"
)

const (
	absentMember view.IncarnationID = 5
	standIn      view.IncarnationID = 9
)

// withStandIn returns a shard of five members, the last of which has a stand-in.
func withStandIn(t *testing.T) *view.Configuration {
	t.Helper()
	f := view.BootstrapProposal{MinRelease: release.V070, ShardCount: 1}
	for life := view.IncarnationID(1); life <= absentMember; life++ {
		f.Founders = append(f.Founders, view.InitialMember{Address: fmt.Sprint("n", int(life)), Life: life})
	}
	c := applyAll(view.InitialConfiguration(f), view.StandIn{Address: "n5", Life: standIn, After: absentMember})
	if !c.IsStandIn(c.MemberOf(standIn)) {
		t.Fatal("the stand-in was not admitted")
	}
	return c
}

func TestStandInIsEvictedWithItsMember(t *testing.T) {
	c := withStandIn(t)
	c = applyAll(c, view.Evict{Life: absentMember, Epoch: c.Epoch})
	if !c.HasEnded(standIn) || !c.WasEvicted(standIn) {
		t.Errorf("ended: %d, evicted: %d; want the stand-in in both, so that it rejoins as a spare", c.Ended, c.Evicted)
	}
}

func TestStandInIsNoSpare(t *testing.T) {
	c := withStandIn(t)
	c = applyAll(c, view.Evict{Life: 1, Epoch: c.Epoch})
	if e := c.PlanSubstitute(c.Vacancies[0], nil); e != nil {
		t.Errorf("the vacancy is filled by %+v", e)
	}
}

func TestReshardIgnoresStandIn(t *testing.T) {
	c := withStandIn(t)
	c = applyAll(c, asked(c, view.StartReshard{Count: 2, Up: []string{"n1", "n2", "n3", "n4", "n5"}}))
	if len(c.AssignmentsOf(standIn)) > 0 {
		t.Error("the stand-in has been assigned a shard")
	}
	if got := len(c.Reshard.Require); got != 4 {
		t.Errorf("the reshard waits for %d members, want the 4 that have their volumes", got)
	}
}

func TestLateStandInDisplacesNoNewerOne(t *testing.T) {
	c := applyAll(withStandIn(t),
		view.StandIn{Address: "n5", Life: 11, After: standIn},
		view.StandIn{Address: "n5", Life: 10, After: standIn})
	if got := c.LatestAt("n5"); got != 11 || !slices.Equal(c.Ended, []view.IncarnationID{standIn}) {
		t.Errorf("the stand-in is %d, and %d have ended; want 11 and [%d]", got, c.Ended, standIn)
	}
}
