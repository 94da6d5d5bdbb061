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

// wantEven checks that the members, and each region, zone and host, are divided evenly among the shards of the newest layout.
func wantEven(t *rapid.T, c *view.Configuration, shards int) {
	sizes := make(map[string][]int)
	for _, a := range c.Assignments {
		m := c.Members[c.MemberOf(a.Life)]
		groups := []string{"the cluster", "region " + m.Location.Region, "zone " + m.Location.String()}
		if m.Host != "" {
			groups = append(groups, "host "+m.Location.String()+"/"+m.Host)
		}
		for _, group := range groups {
			if sizes[group] == nil {
				sizes[group] = make([]int, shards)
			}
			if a.Target == (c.Target != nil) {
				sizes[group][a.Shard-1]++
			}
		}
	}
	for group, counts := range sizes {
		if slices.Max(counts) > slices.Min(counts)+1 {
			t.Fatalf("%s has %v members per shard", group, counts)
		}
	}
}

func TestShardsAreSpread(t *testing.T) {
	locations := rapid.Custom(func(t *rapid.T) view.Location {
		return view.Location{Region: rapid.StringMatching("[xy]?").Draw(t, "region"), Zone: rapid.StringMatching("[abc]?").Draw(t, "zone")}
	})
	rapid.Check(t, func(t *rapid.T) {
		f := view.BootstrapProposal{MinRelease: release.V050, ShardCount: 1 + below(4).Draw(t, "shards")}
		var up []string
		for i := range 8 + below(12).Draw(t, "nodes") {
			up = append(up, fmt.Sprintf("n%02d", i))
			f.Founders = append(f.Founders, view.InitialMember{Address: up[i], Life: view.IncarnationID(i + 1), Location: locations.Draw(t, "location")})
		}
		if r := codec.NewReader(view.AppendBootstrapProposal(nil, f)); !view.ReadBootstrapProposal(&r).Equal(f) || r.Close() != nil {
			t.Fatal("the proposal does not survive its encoding")
		}
		c := view.InitialConfiguration(f)
		wantEven(t, c, f.ShardCount)

		same, _ := c.Apply(2, view.Request{By: 1, Number: 1, Operation: view.StartReshard{Count: f.ShardCount, Up: up}})
		for _, a := range same.Assignments {
			if m := c.Members[c.MemberOf(a.Life)]; a.Shard != m.Shard {
				t.Fatalf("%s moves, although the shards are spread", m.Address)
			}
		}

		for _, m := range f.Founders {
			c, _ = c.Apply(c.Index+1, view.Locate{Life: m.Life, Location: locations.Draw(t, "new location")})
		}
		r := codec.NewReader(view.AppendConfiguration(nil, c))
		if decoded := view.ReadConfiguration(&r); r.Close() != nil || !slices.Equal(decoded.Members, c.Members) {
			t.Fatal("the members do not survive their encoding")
		}
		count := 1 + below(4).Draw(t, "new shards")
		c, _ = c.Apply(c.Index+1, view.Request{By: 1, Number: 1, Operation: view.StartReshard{Count: count, Up: up}})
		wantEven(t, c, count)
	})
}

// With three equal zones, the shards are even whichever members are down.
func TestReshardSpreadsMembersThatAreDown(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		f, o := view.BootstrapProposal{MinRelease: release.V050, ShardCount: 1}, view.StartReshard{Count: 3}
		size := 3 + below(4).Draw(t, "zone size")
		down := rapid.SliceOfN(below(3*size), 0, 3).Draw(t, "down")
		for i := range 3 * size {
			m := view.InitialMember{Address: fmt.Sprintf("n%02d", i), Life: view.IncarnationID(i + 1), Location: view.Location{Zone: fmt.Sprint(i / size)}}
			if f.Founders = append(f.Founders, m); !slices.Contains(down, i) {
				o.Up = append(o.Up, m.Address)
			}
		}
		c, _ := view.InitialConfiguration(f).Apply(2, view.Request{By: 1, Number: 1, Operation: o})
		wantEven(t, c, o.Count)
	})
}

func TestNoLocationsBeforeUpgrade(t *testing.T) {
	old := view.InitialConfiguration(view.BootstrapProposal{ShardCount: 1, Founders: []view.InitialMember{{Address: "a", Life: 1}}})
	if c, _ := old.Apply(2, view.Locate{Life: 1, Location: view.Location{Zone: "a"}}); c != old {
		t.Error("release 0.4.0 could not decode the configuration")
	}
}
