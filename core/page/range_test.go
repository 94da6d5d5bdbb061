package page

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// selectKeys returns the keys within the bounds of q, in its order.
func selectKeys(exists map[string]bool, q Query) []string {
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(exists)), func(k string) bool {
		return !strings.HasPrefix(k, q.Prefix) || k <= q.After || q.End != "" && k >= q.End
	})
	if q.Reverse {
		slices.Reverse(keys)
	}
	return keys
}

// modelShards serves the queries of a page. The writes of shard 2 depend on all writes of shard 1.
type modelShards struct {
	t       *rapid.T
	exists  map[string]bool // false: a tombstone
	written []string        // the keys that shard 1 has changed, in order
}

func (m *modelShards) respond(p *Page, s *ShardSource) {
	q, err := wire.ReadListing(wire.AppendListing(nil, new(p.NextQuery(s))))
	if err != nil {
		m.t.Fatal(err)
	}
	var buf []byte
	if q.Since != nil {
		for _, k := range m.written[q.Since.Vector.Get(1)-1:] {
			buf = wire.AppendChange(buf, &wire.Entry{Key: []byte(k), Deleted: !m.exists[k], Dot: m.newest()})
		}
		buf = wire.AppendPartEnd(buf, "process1cursor..", true)
	} else {
		rest := Query{Prefix: q.Prefix, After: q.After, End: q.End, Reverse: q.Reverse}
		keys := slices.DeleteFunc(selectKeys(m.exists, rest), func(k string) bool { return !s.slots.Has(shard.SlotOf(k)) })
		n, up := min(len(keys), rapid.IntRange(0, q.Limit).Draw(m.t, "examined")), rest.start()
		for _, up = range keys[:n] {
			if m.exists[up] {
				buf = wire.AppendEntry(buf, up, nil, 0)
			}
		}
		buf = wire.AppendPartEnd(buf, up, n == len(keys))
	}
	if err := s.AddResponse(buf, of(m.newest()), 1); err != nil {
		m.t.Fatal(err)
	}
	token, _ := p.configuration.Tokens.Append(nil, nil, causal.Context{Epoch: 1, Vector: causal.Vector{m.newest()}})
	p.MergeToken(string(token))
}

func (m *modelShards) newest() causal.Dot {
	return causal.Dot{Replica: 1, Seq: uint64(1 + len(m.written))}
}

// For any bounds, order, split into parts and concurrent writes, a page has exactly the keys of its range as of its
// token, and the next page continues where it has ended.
func TestRanges(t *testing.T) {
	c, key := twoShards(), rapid.StringMatching(`[a-c]{1,3}`)
	bound := rapid.OneOf(rapid.Just(""), key)
	rapid.Check(t, func(t *rapid.T) {
		m := &modelShards{t: t, exists: rapid.MapOfN(key, rapid.Bool(), 5, 30).Draw(t, "keys")}
		q := Query{
			Prefix: rapid.SampledFrom([]string{"", "", "b"}).Draw(t, "prefix"), After: bound.Draw(t, "after"), End: bound.Draw(t, "end"),
			Reverse: rapid.Bool().Draw(t, "reverse"), Limit: rapid.IntRange(1, 9).Draw(t, "limit"), Rounds: 1000,
		}
		for more := true; more; {
			p, asOfToken := New(c, q, ""), m.exists
			for late, waits := false, true; waits; waits = p.MergeResponses(late) {
				for i := range p.Sources {
					s := &p.Sources[i]
					if !s.NeedsQuery() {
						continue
					}
					if k := key.Draw(t, "written"); p.Sources[0].slots.Has(shard.SlotOf(k)) && len(m.written) < 10 {
						m.exists[k], m.written = !m.exists[k], append(m.written, k)
					}
					m.respond(p, s)
					asOfToken = maps.Clone(m.exists)
				}
				late = rapid.IntRange(0, 9).Draw(t, "late") == 9
			}
			var lastKey string
			lastKey, more, _ = p.RangeEndAndToken()
			onPage := q
			if q.Reverse {
				q.End = lastKey
			} else {
				q.After = lastKey
			}
			want := selectKeys(asOfToken, onPage)
			if more {
				want = want[:len(want)-len(selectKeys(asOfToken, q))]
			}
			want = slices.DeleteFunc(want, func(k string) bool { return !asOfToken[k] })
			var got []string
			for _, e := range p.Entries() {
				got = append(got, string(e.Key))
			}
			if !p.MayLackDependencies() && !slices.Equal(got, want) || len(got) > q.Limit {
				t.Fatalf("the page %+v up to %q has %q, want %q", onPage, lastKey, got, want)
			}
		}
	})
}
