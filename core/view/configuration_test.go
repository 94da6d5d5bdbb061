package view_test

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/token"
	"github.com/sequitur-kv/sequitur/core/view"
)

func drawFounding(t *rapid.T) view.BootstrapProposal {
	f := view.BootstrapProposal{}
	n := rapid.IntRange(1, 12).Draw(t, "nodes")
	for i := range n {
		founder := view.InitialMember{Address: fmt.Sprintf("node%02d:80", i), Life: view.IncarnationID(rapid.Uint64().Draw(t, "life")<<4 | uint64(i+1))} // distinct ids
		copy(founder.Key[:], rapid.SliceOfN(rapid.Byte(), 16, 16).Draw(t, "key"))
		f.Founders = append(f.Founders, founder)
	}
	f.ShardCount = rapid.IntRange(1, n).Draw(t, "shards")
	f.MinRelease = rapid.SampledFrom([]release.Number{0, release.V050}).Draw(t, "release")
	return f
}

func TestInitialConfiguration(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		f := drawFounding(t)
		c := view.InitialConfiguration(f)
		var members, slots int
		for i := range c.Shards {
			s := &c.Shards[i]
			if s.ID != shard.ID(i+1) || c.Shard(s.ID) != s {
				t.Fatalf("shard %d is called %v", i, s.ID)
			}
			if n, all := len(s.Members), len(f.Founders); n < all/f.ShardCount || n > (all+f.ShardCount-1)/f.ShardCount {
				t.Fatalf("shard %v of %d has %d of %d nodes", s.ID, f.ShardCount, n, all)
			}
			for k, m := range s.Members {
				if c.Members[m].Shard != s.ID || c.Members[m].Replica != s.Replicas[k] {
					t.Fatalf("member %d of shard %v: %+v", m, s.ID, c.Members[m])
				}
				a := c.Assignment(s.Replicas[k])
				if s.Serving[k] != m || a.Stage != view.Serving || a.Slots != s.Slots || a.Shard != s.ID || a.Life != c.Members[m].Life {
					t.Fatalf("assignment of member %d of shard %v: %+v", m, s.ID, a)
				}
			}
			for slot := range shard.Slot(shard.Slots) {
				if s.Slots.Has(slot) != (c.Layout.Owner(slot) == s.ID) {
					t.Fatalf("slot %d of shard %v", slot, s.ID)
				}
			}
			members += len(s.Members)
			slots += s.Slots.Len()
		}
		if members != len(f.Founders) || len(c.Assignments) != members || slots != shard.Slots || c.Shard(0) != nil || c.Shard(shard.ID(f.ShardCount+1)) != nil {
			t.Fatalf("%d members, %d slots", members, slots)
		}
		for i, m := range c.Members {
			if m.Replica != causal.ReplicaID(i+1) || c.MemberAt(m.Address) != i || c.MemberOf(m.Life) > i || m.Address != f.Founders[i].Address {
				t.Fatalf("member %d: %+v", i, m)
			}
		}
		if c.MemberAt("") != -1 || c.MemberAt("node00:800") != -1 || c.MemberAt("z") != -1 || c.MemberOf(0) != -1 {
			t.Fatal("strangers are members")
		}
	})
}

// Any difference between two foundings yields two clusters, which reject each other's tokens.
func TestClusterIDsDiffer(t *testing.T) {
	base := view.BootstrapProposal{ShardCount: 1, Founders: []view.InitialMember{{Address: "a", Life: 1}, {Address: "b", Life: 2}}}
	variants := []view.BootstrapProposal{base}
	for _, change := range []func(*view.BootstrapProposal){
		func(f *view.BootstrapProposal) { f.ShardCount = 2 },
		func(f *view.BootstrapProposal) { f.MinRelease = release.V050 },
		func(f *view.BootstrapProposal) { f.Founders[0].Life = 3 },
		func(f *view.BootstrapProposal) { f.Founders[1].Key[15] = 1 },
		func(f *view.BootstrapProposal) { f.Founders[1].Address = "c" },
		func(f *view.BootstrapProposal) { f.Founders = f.Founders[:1] },
	} {
		f := view.BootstrapProposal{ShardCount: base.ShardCount, Founders: slices.Clone(base.Founders)}
		change(&f)
		variants = append(variants, f)
	}
	given, _ := view.InitialConfiguration(base).Tokens.Append(nil, nil, causal.Context{Epoch: 1})
	seen := map[token.ClusterID]bool{}
	for i, f := range variants {
		c := view.InitialConfiguration(f)
		if seen[c.Cluster] {
			t.Errorf("variant %d has the id of another store", i)
		}
		seen[c.Cluster] = true
		if f.Equal(base) != (i == 0) {
			t.Errorf("variant %d equals the base: %t", i, f.Equal(base))
		}
		var into causal.Context
		if _, _, err := c.Tokens.Merge(&into, string(given), nil, nil); (err == nil) != (i == 0) {
			t.Errorf("variant %d takes a token of the base: %v", i, err)
		}
	}
}

func TestBootstrapProposalRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		f := drawFounding(t)
		r := codec.NewReader(view.AppendBootstrapProposal(nil, f))
		if got := view.ReadBootstrapProposal(&r); r.Close() != nil || !got.Equal(f) {
			t.Fatalf("%+v is read as %+v: %v", f, got, r.Err())
		}
	})
}

// FuzzFounding checks that any accepted input is canonical, and yields a configuration.
func FuzzFounding(f *testing.F) {
	f.Add(view.AppendBootstrapProposal(nil, view.BootstrapProposal{ShardCount: 2, Founders: []view.InitialMember{{Address: "a", Life: 1}, {Address: "b", Life: 2}}}))
	f.Add(view.AppendBootstrapProposal(nil, view.BootstrapProposal{ShardCount: 1, MinRelease: release.V050, Founders: []view.InitialMember{{Address: "a", Life: 1}}}))
	f.Add([]byte{1, 0})
	f.Fuzz(func(t *testing.T, data []byte) {
		r := codec.NewReader(data)
		founding := view.ReadBootstrapProposal(&r)
		if r.Close() != nil {
			return
		}
		if again := view.AppendBootstrapProposal(nil, founding); !bytes.Equal(again, data) {
			t.Fatalf("%x is written as %x", data, again)
		}
		view.InitialConfiguration(founding)
	})
}

// An invited member has no incarnation, and a lookup of the zero incarnation must not find it.
func TestInvitedMemberHasNoIncarnation(t *testing.T) {
	c := view.InitialConfiguration(view.BootstrapProposal{ShardCount: 1, Founders: []view.InitialMember{{Address: "a", Life: 1}, {Address: "b", Life: 2}}})
	c, _ = c.Apply(2, view.Request{By: 1, Number: 1, Operation: view.Invite{Address: "c"}})
	c, outcome := c.Apply(3, view.Enter{Address: "d", Life: 4})
	if outcome.Result != view.Done || c.MemberOf(0) != -1 {
		t.Errorf("outcome %+v, MemberOf(0) = %d", outcome, c.MemberOf(0))
	}
	if invited := c.Members[c.MemberAt("c")]; invited.LastOutcome != (view.Outcome{}) {
		t.Errorf("the invited member has the outcome %+v", invited.LastOutcome)
	}
	if next, outcome := c.Apply(4, view.Request{Number: 9, Operation: view.Invite{Address: "e"}}); next != c || outcome != (view.Outcome{}) {
		t.Errorf("a request from incarnation 0 has the outcome %+v", outcome)
	}
}

func TestIncarnationIDString(t *testing.T) {
	if got := view.IncarnationID(0xab).String(); got != "00000000000000ab" {
		t.Error(got)
	}
}
