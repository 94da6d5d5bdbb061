package page

import (
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// twoShards returns a configuration with two shards.
func twoShards() *view.Configuration {
	return view.InitialConfiguration(view.BootstrapProposal{ShardCount: 2, Founders: []view.InitialMember{{Address: "a:1", Life: 1}, {Address: "b:1", Life: 2}}})
}

// part returns a part with the given keys. More keys follow unless the text ends with a period.
func part(keys string) (buf []byte) {
	keys, last := strings.CutSuffix(keys, ".")
	up := ""
	for _, key := range strings.Fields(keys) {
		buf, up = wire.AppendEntry(buf, key, nil, 0), key
	}
	return wire.AppendPartEnd(buf, up, last)
}

// keys finishes a page with the parts that it has, and returns its keys.
func keys(p *Page) (got string) {
	p.MergeResponses(true)
	for _, e := range p.Entries() {
		got += string(e.Key)
	}
	return got
}

// TestLateParts checks that a page ends where a shard's key may be missing, and that the next page continues there.
func TestLateParts(t *testing.T) {
	for _, test := range []struct {
		one, other string // the parts of both shards; "" if none arrived
		limit      int
		keys, up   string
		more       bool
	}{
		{"a c.", "b d.", 9, "abcd", "d", false},
		{"a c.", "b d.", 3, "abc", "c", true},
		{"a c", "b d e f.", 9, "abc", "c", true},
		{"a c", "d e.", 9, "ac", "c", true},
		{"", "a b.", 9, "", "0", true},
		{".", "a b.", 9, "ab", "b", false},
		{".", ".", 9, "", "0", false},
	} {
		p := New(twoShards(), Query{After: "0", Limit: test.limit}, "")
		for i, text := range []string{test.one, test.other} {
			if text == "" {
				continue
			}
			if err := p.Sources[i].AddResponse(part(text), nil, 1); err != nil {
				t.Fatal(err)
			}
		}
		got := keys(p)
		if again := keys(p); again != got {
			t.Errorf("a page that has ended has %q, and then %q", got, again)
		}
		if up, more, _ := p.RangeEndAndToken(); got != test.keys || up != test.up || more != test.more {
			t.Errorf("%q and %q: %q up to %q, more %t; want %q up to %q, more %t", test.one, test.other, got, up, more, test.keys, test.up, test.more)
		}
	}
}

// TestQuestions checks that a shard is queried for slightly more than its share of the page, but never for more than
// fits.
func TestQuestions(t *testing.T) {
	for _, test := range []struct{ limit, put, asked int }{{9, 0, 9}, {800, 0, 508}, {800, 400, 258}, {9, 8, 1}} {
		p := New(twoShards(), Query{Limit: test.limit}, "")
		p.entries = make([]wire.Entry, test.put)
		if got := p.NextQuery(&p.Sources[0]).Limit; got != test.asked {
			t.Errorf("with %d of %d keys on the page a shard is asked for %d, want %d", test.put, test.limit, got, test.asked)
		}
	}
}

// TestNamedKeys checks that only the shards of the named keys are queried, each for as many keys as fit.
func TestNamedKeys(t *testing.T) {
	c := twoShards()
	for _, key := range []string{"a", "b", "c", "d"} {
		p := New(c, Query{Keys: []string{key}, Limit: 100}, "")
		for i := range p.Sources {
			s := &p.Sources[i]
			if s.NeedsQuery() != (s.Shard == c.Layout.Owner(shard.SlotOf(key))) || p.NextQuery(s).Limit != 100 {
				t.Errorf("for %s, shard %v is asked: %v", key, s.Shard, s.NeedsQuery())
			}
		}
	}
}

// TestFull checks that a page that has reached its limit of keys or bytes needs no more parts.
func TestFull(t *testing.T) {
	for _, q := range []Query{{Limit: 2}, {Limit: 9, Bytes: 2}} {
		p := New(twoShards(), q, "")
		if p.Sources[0].AddResponse(part("a b bb"), nil, 1) != nil || p.Sources[1].AddResponse(part("c."), nil, 1) != nil {
			t.Fatal("a part is refused")
		}
		if waits := p.MergeResponses(false); waits || len(p.Entries()) != 2 {
			t.Errorf("%+v: more is waited for: %v; %d keys are there", q, waits, len(p.Entries()))
		}
	}
}

// TestTokens checks that a page's token covers the reader's token, even if no part arrived, and the tokens of all
// parts.
func TestTokens(t *testing.T) {
	c := twoShards()
	token := func(replica causal.ReplicaID, seq uint64) string {
		text, _ := c.Tokens.Append(nil, nil, causal.Context{Epoch: 1, Vector: causal.Vector{{Replica: replica, Seq: seq}}})
		return string(text)
	}
	p := New(c, Query{Limit: 1}, token(1, 5))
	if _, _, got := p.RangeEndAndToken(); string(got) != token(1, 5) {
		t.Error("a page without parts forgets what its client had seen")
	}
	p.MergeToken(token(2, 3))
	p.MergeToken(token(2, 2))
	_, _, got := p.RangeEndAndToken()
	var seen causal.Context
	if _, _, err := c.Tokens.Merge(&seen, string(got), nil, nil); err != nil || seen.Vector.Get(1) != 5 || seen.Vector.Get(2) != 3 {
		t.Errorf("the token of the page covers %s, %v", seen.Vector, err)
	}
}

// TestWithoutStore checks that a page without a configuration queries shard 0, whose response gives the reason.
func TestWithoutStore(t *testing.T) {
	p := New(nil, Query{Limit: 5}, "")
	if len(p.Sources) != 1 || p.Sources[0].Shard != 0 || !p.Sources[0].NeedsQuery() || p.NextQuery(&p.Sources[0]).Epoch != 0 {
		t.Errorf("%+v", p.Sources)
	}
	if err := p.Sources[0].AddResponse([]byte{7}, nil, 1); err == nil {
		t.Error("a malformed part is taken")
	}
}
