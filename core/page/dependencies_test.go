package page

import (
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/wire"
	_ "github.com/sequitur-kv/sequitur/internal/test/seeded"
)

// of returns the encoding of a vector.
func of(dots ...causal.Dot) []byte { return causal.AppendVector(nil, causal.Vector(dots)) }

// changes returns a part with the given changes.
func changes(entries ...wire.Entry) (part []byte) {
	for i := range entries {
		part = wire.AppendChange(part, &entries[i])
	}
	return wire.AppendPartEnd(part, "process1cursor..", true)
}

// TestClosed lets one shard return a reply before the other shard has the post. That shard is queried again, for the
// post only.
func TestClosed(t *testing.T) {
	c := twoShards()
	post, reply := causal.Dot{Replica: 1, Seq: 2}, causal.Dot{Replica: 2, Seq: 1}
	token, _ := c.Tokens.Append(nil, nil, causal.Context{Epoch: 1, Clock: 9, Vector: causal.Vector{post, reply}})
	for _, earlier := range []bool{false, true} {
		p := New(c, Query{Limit: 9}, "")
		had := of(causal.Dot{Replica: 1, Seq: 1})
		if earlier {
			had = nil
		}
		if p.Sources[0].AddResponse(part("old."), had, 5) != nil || p.Sources[1].AddResponse(part("reply."), of(reply), 5) != nil {
			t.Fatal("a part is refused")
		}
		p.MergeToken(string(token))
		waits := p.MergeResponses(false)
		if earlier {
			if waits || !p.MayLackDependencies() {
				t.Error("an owner of an earlier release is asked for what has changed, or the page is not torn")
			}
			continue
		}
		question := p.NextQuery(&p.Sources[0])
		if !waits || !p.Sources[0].NeedsQuery() || p.Sources[1].NeedsQuery() || question.Since == nil || question.Since.Vector.Get(1) != 1 || p.Tokens() != string(token) {
			t.Fatalf("the shard that lacks the post is asked %+v", question)
		}
		told := changes(wire.Entry{Key: []byte("post"), Clock: 7, Dot: post}, wire.Entry{Key: []byte("old"), Deleted: true, Clock: 8, Dot: post})
		if err := p.Sources[0].AddResponse(told, of(post), 6); err != nil {
			t.Fatal(err)
		}
		if p.MergeResponses(false) || p.MayLackDependencies() {
			t.Error("the page is not closed when everything is there")
		}
		if got := keys(p); got != "postreply" {
			t.Errorf("the page has %s", got)
		}
	}
}

// TestHalfClosed checks that a query for changes continues where the last part ended. If no more parts arrive,
// because of a timeout or because the shard cannot report them, the page is torn.
func TestHalfClosed(t *testing.T) {
	c := twoShards()
	post, reply := causal.Dot{Replica: 1, Seq: 2}, causal.Dot{Replica: 2, Seq: 1}
	token, _ := c.Tokens.Append(nil, nil, causal.Context{Epoch: 1, Clock: 9, Vector: causal.Vector{post, reply}})
	for _, late := range []bool{false, true} {
		p := New(c, Query{Limit: 9}, "")
		old := &p.Sources[0]
		if old.AddResponse(part("old."), of(causal.Dot{Replica: 1, Seq: 1}), 5) != nil || p.Sources[1].AddResponse(part("reply."), of(reply), 5) != nil {
			t.Fatal("a part is refused")
		}
		p.MergeToken(string(token))
		if !p.MergeResponses(false) || old.AddResponse(wire.AppendPartEnd(nil, "process1cursor..", false), of(post), 6) != nil || !p.MergeResponses(false) {
			t.Fatal("the shard that lacks the post is not asked until it has told all")
		}
		if from := p.NextQuery(old).After; from != "process1cursor.." {
			t.Errorf("the shard is asked from %q on", from)
		}
		if !late {
			p.MarkChangesUnavailable(old)
		}
		if p.MergeResponses(late) || !p.MayLackDependencies() {
			t.Errorf("late %v: the page counts as closed, and nobody has told of the post", late)
		}
	}
}

// TestChangedMeanwhile checks that a key that changed after its shard's part is updated on the page, if it is within
// the page's range.
func TestChangedMeanwhile(t *testing.T) {
	c := twoShards()
	post, reply := causal.Dot{Replica: 1, Seq: 2}, causal.Dot{Replica: 2, Seq: 1}
	token, _ := c.Tokens.Append(nil, nil, causal.Context{Epoch: 1, Clock: 9, Vector: causal.Vector{post, reply}})
	for _, test := range []struct {
		has, changed string // keys; a minus marks a deletion
		keys, up     string
		more         bool
	}{
		{"p2 p4.", "p3", "p2 p3 p4", "p7", false},
		{"p2 p4.", "p1 p0 q1 o", "p2 p4", "p7", false},
		{"p2 p4.", "-p2 -p3", "p4", "p7", false},
		{"p2 p4.", "p3 p5 p6", "p2 p3 p4 p5", "p5", true},
		{"p2 p4.", "p9", "p2 p4 p9", "p7", false},
		{"p2 p3 p4 p5 p6.", "-p2 p6 p51", "p3 p4 p5", "p5", true},
		{"p2 p3 p4 p5 p6.", "-p5 p6", "p2 p3 p4", "p5", true},
		{"p2 p3 p4 p5 p6.", "p4 p21", "p2 p21 p3 p4", "p4", true},
	} {
		p := New(c, Query{Prefix: "p", After: "p1", Limit: 4}, "")
		if p.Sources[0].AddResponse(part(test.has), of(causal.Dot{Replica: 1, Seq: 1}), 5) != nil || p.Sources[1].AddResponse(part("p7."), of(reply), 5) != nil {
			t.Fatal("a part is refused")
		}
		p.MergeToken(string(token))
		if !p.MergeResponses(false) {
			t.Fatal("the shard that lacks the post is not asked for it")
		}
		var entries []wire.Entry
		for _, key := range strings.Fields(test.changed) {
			key, deleted := strings.CutPrefix(key, "-")
			entries = append(entries, wire.Entry{Key: []byte(key), Deleted: deleted, Clock: 7, Dot: post})
		}
		if err := p.Sources[0].AddResponse(changes(entries...), of(post), 6); err != nil || p.MergeResponses(false) {
			t.Fatalf("more is asked for when everything is there: %v", err)
		}
		var got []string
		for _, e := range p.Entries() {
			if string(e.Key) != "p7" || strings.Contains(test.has+test.changed, "p7") {
				got = append(got, string(e.Key))
			}
		}
		if up, more, _ := p.RangeEndAndToken(); strings.Join(got, " ") != test.keys || up != test.up || more != test.more {
			t.Errorf("%s, then %s: %q up to %s, more %v; want %s up to %s, more %v", test.has, test.changed, got, up, more, test.keys, test.up, test.more)
		}
	}
}

// TestNeverClosed checks that a page ends even if keys change faster than they can be fetched.
func TestNeverClosed(t *testing.T) {
	c := twoShards()
	p := New(c, Query{Limit: 9}, "")
	if p.Sources[0].AddResponse(part("a."), of(causal.Dot{Replica: 1, Seq: 1}), 5) != nil || p.Sources[1].AddResponse(part("b."), of(causal.Dot{Replica: 2, Seq: 1}), 5) != nil {
		t.Fatal("a part is refused")
	}
	rounds := uint64(0)
	for see := func(seq uint64) bool {
		token, _ := c.Tokens.Append(nil, nil, causal.Context{Epoch: 1, Clock: 9, Vector: causal.Vector{{Replica: 1, Seq: seq}}})
		p.MergeToken(string(token))
		return p.MergeResponses(false)
	}; rounds < 100 && see(rounds+2); rounds++ {
		if err := p.Sources[0].AddResponse(changes(), of(causal.Dot{Replica: 1, Seq: rounds + 2}), 6); err != nil {
			t.Fatal(err)
		}
	}
	if rounds != 16 || !p.MayLackDependencies() {
		t.Errorf("a shard is asked %d times, and the page is torn: %v", rounds, p.MayLackDependencies())
	}
}

// TestPartsOfTwoOwners checks that parts from two owners of a shard cover only the minimum of their vectors.
func TestPartsOfTwoOwners(t *testing.T) {
	p := New(twoShards(), Query{Limit: 9}, "")
	s := &p.Sources[0]
	if s.AddResponse(part("a"), of(causal.Dot{Replica: 1, Seq: 3}), 7) != nil || s.AddResponse(part("b."), of(causal.Dot{Replica: 1, Seq: 5}), 9) != nil {
		t.Fatal("a part is refused")
	}
	if s.covered.Get(1) != 3 || s.expiryTime != 7 {
		t.Errorf("the shard counts as told up to %s, and up to %s", s.covered, s.expiryTime)
	}
}

// TestSteps checks that a watcher's position includes the vectors of all shards, and the last time at which expiry
// was evaluated.
func TestSteps(t *testing.T) {
	c := twoShards()
	known := WatchPosition{Context: causal.Context{Epoch: 1, Vector: causal.Vector{{Replica: 1, Seq: 3}}}, Expired: 5}
	p := New(c, Query{Since: &known}, "")
	if since := p.NextQuery(&p.Sources[0]).Since; since.Epoch != 1 || since.Vector.Get(1) != 3 || since.Expired != 5 {
		t.Errorf("a shard is asked for what has changed since %+v", since)
	}
	a, b := causal.Dot{Replica: 1, Seq: 4}, causal.Dot{Replica: 2, Seq: 1}
	if p.Sources[0].AddResponse(changes(wire.Entry{Key: []byte("a"), Dot: a, Clock: 8}), of(a), 20) != nil || p.Sources[1].AddResponse(changes(), of(b), 10) != nil {
		t.Fatal("changes are refused")
	}
	if p.MergeResponses(false) {
		t.Fatal("nothing is missing, and more is asked for")
	}
	got := p.WatchPosition()
	if !slices.Equal(got.Vector, causal.Vector{a, b}) || got.Expired != hlc.Time(10) || len(p.DrainChanges()) != 1 || len(p.Entries()) != 0 {
		t.Errorf("known is %+v", got)
	}
}

// A watcher's first scan yields to other requests, but the rounds that complete it must outrun the writers.
func TestMissingDependenciesComeInLargeParts(t *testing.T) {
	c := twoShards()
	p := New(c, Query{Since: new(WatchPosition)}, "")
	if scale := p.NextQuery(&p.Sources[0]).Scale; scale != 0 {
		t.Errorf("the first scan requests parts of scale %d, want the default", scale)
	}
	for i := range p.Sources {
		if err := p.Sources[i].AddResponse(changes(), of(causal.Dot{Replica: causal.ReplicaID(i + 1), Seq: 1}), 5); err != nil {
			t.Fatal(err)
		}
	}
	token, _ := c.Tokens.Append(nil, nil, causal.Context{Epoch: 1, Clock: 9, Vector: causal.Vector{{Replica: 1, Seq: 2}}})
	p.MergeToken(string(token))
	if !p.MergeResponses(false) {
		t.Fatal("the page is complete without its dependency")
	}
	if scale := p.NextQuery(&p.Sources[0]).Scale; scale != 16 {
		t.Errorf("the next round requests parts of scale %d, want 16", scale)
	}
}
