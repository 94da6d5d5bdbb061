package view_test

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/view"
)

func TestShardsAreSpreadOverHosts(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		zones := rapid.StringMatching(rapid.SampledFrom([]string{"", "a", "[abc]"}).Draw(t, "zones"))
		f := view.BootstrapProposal{MinRelease: release.V070, ShardCount: 1 + below(4).Draw(t, "shards")}
		var all []string
		for i := range 11 + below(12).Draw(t, "nodes") {
			all = append(all, fmt.Sprintf("n%02d", i))
			f.Founders = append(f.Founders, view.InitialMember{
				Address:  all[i],
				Life:     view.IncarnationID(i + 1),
				Location: view.Location{Zone: zones.Draw(t, "zone")},
				Host:     rapid.StringMatching("[h-m]").Draw(t, "host"),
			})
		}
		if r := codec.NewReader(view.AppendBootstrapProposal(nil, f)); !view.ReadBootstrapProposal(&r).Equal(f) || r.Close() != nil {
			t.Fatal("the proposal does not survive its encoding")
		}
		c := view.InitialConfiguration(f)
		wantEven(t, c, f.ShardCount)

		reshard := func(count int, up []string) *view.Configuration {
			return applyAll(c, view.Request{By: 1, Number: 1, Operation: view.StartReshard{Count: count, Up: up}})
		}
		for _, a := range reshard(f.ShardCount, all).Assignments {
			if m := c.Members[c.MemberOf(a.Life)]; a.Shard != m.Shard {
				t.Fatalf("%s moves, although the shards are spread", m.Address)
			}
		}

		for _, m := range f.Founders {
			c = applyAll(c, view.Locate{Life: m.Life, Location: m.Location, Host: rapid.StringMatching("[h-m]?").Draw(t, "new host")})
		}
		r := codec.NewReader(view.AppendConfiguration(nil, c))
		if decoded := view.ReadConfiguration(&r); r.Close() != nil || !slices.Equal(decoded.Members, c.Members) {
			t.Fatal("the members do not survive their encoding")
		}
		count := 1 + below(4).Draw(t, "new shards")
		wantEven(t, reshard(count, all), count)

		c = reshard(count, all[3:])
		reachable := make([]int, count)
		for _, replica := range c.Reshard.Require {
			reachable[c.Assignment(replica).Shard-1]++
		}
		if slices.Max(reachable) > slices.Min(reachable)+1 {
			t.Fatalf("the shards have %v members that are up", reachable)
		}
	})
}

func TestNoHostsBeforeUpgrade(t *testing.T) {
	f := view.BootstrapProposal{MinRelease: release.V060, ShardCount: 1, Founders: []view.InitialMember{{Address: "a", Life: 1}}}
	if c := applyAll(view.InitialConfiguration(f), view.Locate{Life: 1, Host: "h"}); c.HasHosts() {
		t.Error("release 0.6.0 could not decode the configuration")
	}
}
