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
	proxy        view.IncarnationID = 9
)

// withProxy returns a shard of five members, the last of which has a proxy.
func withProxy(t *testing.T) *view.Configuration {
	t.Helper()
	f := view.BootstrapProposal{MinRelease: release.V070, ShardCount: 1}
	for life := view.IncarnationID(1); life <= absentMember; life++ {
		f.Founders = append(f.Founders, view.InitialMember{Address: fmt.Sprint("n", int(life)), Life: life})
	}
	c := applyAll(view.InitialConfiguration(f), view.Proxy{Address: "n5", Life: proxy, After: absentMember})
	if !c.IsProxy(c.MemberOf(proxy)) {
		t.Fatal("the proxy was not admitted")
	}
	return c
}

func TestProxyIsEvictedWithItsMember(t *testing.T) {
	c := withProxy(t)
	c = applyAll(c, view.Evict{Life: absentMember, Epoch: c.Epoch})
	if !c.HasEnded(proxy) || !c.WasEvicted(proxy) {
		t.Errorf("ended: %d, evicted: %d; want the proxy in both, so that it rejoins as a spare", c.Ended, c.Evicted)
	}
}

func TestProxyIsNoSpare(t *testing.T) {
	c := withProxy(t)
	c = applyAll(c, view.Evict{Life: 1, Epoch: c.Epoch})
	if e := c.PlanSubstitute(c.Vacancies[0], nil); e != nil {
		t.Errorf("the vacancy is filled by %+v", e)
	}
}

func TestReshardIgnoresProxy(t *testing.T) {
	c := withProxy(t)
	c = applyAll(c, asked(c, view.StartReshard{Count: 2, Up: []string{"n1", "n2", "n3", "n4", "n5"}}))
	if len(c.AssignmentsOf(proxy)) > 0 {
		t.Error("the proxy has been assigned a shard")
	}
	if got := len(c.Reshard.Require); got != 4 {
		t.Errorf("the reshard waits for %d members, want the 4 that have their volumes", got)
	}
}

func TestLateProxyDisplacesNoNewerOne(t *testing.T) {
	c := applyAll(withProxy(t),
		view.Proxy{Address: "n5", Life: 11, After: proxy},
		view.Proxy{Address: "n5", Life: 10, After: proxy})
	if got := c.LatestAt("n5"); got != 11 || !slices.Equal(c.Ended, []view.IncarnationID{proxy}) {
		t.Errorf("the proxy is %d, and %d have ended; want 11 and [%d]", got, c.Ended, proxy)
	}
}
