package page

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// storedShards is like modelShards, but lists keys from a store, in which one transaction is open.
type storedShards struct {
	modelShards
	store       *store.Store
	clock       hlc.Time
	intents     map[string]bool // false: the transaction deletes the key
	isCommitted bool
	listed      []string // the keys of the last part
}

var openAttempt = hidden.Attempt{Decision: hidden.DecisionKey("home", hidden.ID{1}), Nonce: 1}

func (m *storedShards) put(v *store.Version) {
	m.clock++
	v.Dot = m.newest()
	v.Context = causal.Pack(causal.Context{Epoch: 1, Clock: m.clock, Vector: causal.Vector{v.Dot}})
	m.store.PutIfNewer(v, uint64(m.clock))
}

func drawStoredShards(t *rapid.T, key *rapid.Generator[string]) *storedShards {
	m := &storedShards{
		modelShards: modelShards{t: t, exists: rapid.MapOfN(key, rapid.Bool(), 5, 40).Draw(t, "keys")},
		store:       store.New(),
		intents:     rapid.MapOfN(key, rapid.Bool(), 0, 12).Draw(t, "intents"),
		isCommitted: rapid.Bool().Draw(t, "committed"),
	}
	for _, name := range "abcdefgh" { // a child that only the first shard has
		m.exists[keyIn(0, "ac/"+string(name))] = true
	}
	m.store.SetLimits(store.Limits{Listed: rapid.IntRange(0, 8).Draw(t, "listed")})
	m.store.AddSlots(new(shard.All()))
	for _, k := range selectKeys(m.exists, Query{}) {
		m.put(&store.Version{Key: k, Deleted: !m.exists[k]})
	}
	for _, k := range selectKeys(m.intents, Query{}) {
		intent := hidden.Intent{Attempt: openAttempt, Writes: true, Next: store.Version{Key: k, Deleted: !m.intents[k]}}
		m.put(&store.Version{Key: hidden.IntentKey(k, 1), Value: intent.Encode()})
	}
	return m
}

// write toggles key, and sometimes the keys that were just listed.
func (m *storedShards) write(p *Page, key string) {
	m.toggle(p, key)
	if rapid.Bool().Draw(m.t, "delete listed") {
		for _, listed := range m.listed {
			m.toggle(p, listed)
		}
	}
	m.listed = nil
}

// toggle creates or deletes a key of the first shard that the transaction does not write.
func (m *storedShards) toggle(p *Page, key string) {
	if _, isLocked := m.intents[key]; !isLocked && p.sourceOf(key) == &p.Sources[0] && len(m.written) < 30 {
		m.exists[key] = !m.exists[key]
		m.written = append(m.written, key)
		m.put(&store.Version{Key: key, Deleted: !m.exists[key]})
	}
}

func (m *storedShards) respond(p *Page, s *ShardSource) {
	q, err := wire.ReadListing(wire.AppendListing(nil, new(p.NextQuery(s))))
	var part []byte
	switch {
	case err != nil:
		m.t.Fatal(err)
	case q.Decisions:
		if m.isCommitted {
			commit := hidden.Decision{Verdict: hidden.Committed, Attempt: openAttempt, Context: causal.Context{Epoch: 1, Clock: m.clock}}
			part = wire.AppendEntry(nil, openAttempt.Decision, hidden.AppendDecision(nil, &commit), 0)
		}
		part = wire.AppendPartEnd(part, "", true)
	case q.Since != nil:
		m.modelShards.respond(p, s)
		return
	default:
		part = m.list(&q, s.slots)
		token, _ := p.configuration.Tokens.Append(nil, nil, causal.Context{Epoch: 1, Clock: 1000, Vector: causal.Vector{m.newest()}})
		p.MergeToken(string(token))
	}
	if err := s.AddResponse(part, of(m.newest()), 1); err != nil {
		m.t.Fatal(err)
	}
}

func (m *storedShards) list(q *wire.Listing, slots *shard.Set) (part []byte) {
	r := store.Range{Prefix: q.Prefix, After: q.After, End: q.End, Reverse: q.Reverse, Delimiter: q.Delimiter}
	m.listed = nil
	room := rapid.IntRange(1, q.Limit).Draw(m.t, "room")
	up, last := m.store.ListValues(slots, r, 1, new(store.Absence), func(v *store.Version, _ uint64) bool {
		if room == 0 {
			return false
		}
		room--
		m.listed = append(m.listed, v.Key)
		part = wire.AppendEntry(part, v.Key, nil, 0)
		return true
	})
	for key := range m.store.KeysWithIntents(r, "") {
		for v := range m.store.IntentsOn(key) {
			if slots.Has(shard.SlotOf(key)) && q.PartCovers(key, up, last) {
				part = wire.AppendIntent(part, (&hidden.Pending{Intent: *v}).Encode())
			}
		}
	}
	return wire.AppendPartEnd(part, up, last)
}

// directory returns the current keys and children within the bounds of q, in its order.
func (m *storedShards) directory(q Query) (names []string) {
	exists := maps.Clone(m.exists)
	if m.isCommitted {
		maps.Copy(exists, m.intents)
	}
	for _, key := range selectKeys(exists, q) {
		name := q.Prefix + strings.SplitAfter(key[len(q.Prefix):], q.Delimiter)[0]
		if exists[key] && name > q.After {
			names = append(names, name)
		}
	}
	return slices.Compact(names)
}

// For any bounds, order, split into parts, open transaction and concurrent writes, a page has exactly the keys and
// children of its range as of its token, and the next page continues where it has ended.
func TestDirectories(t *testing.T) {
	c := twoShards()
	key := rapid.StringMatching(`[ab]/[a-d]|[ab/]{1,4}`)
	bound := rapid.OneOf(rapid.Just(""), rapid.Just(""), key)
	rapid.Check(t, func(t *rapid.T) {
		m := drawStoredShards(t, key)
		q := Query{
			Prefix:    rapid.SampledFrom([]string{"", "", "a", "a/"}).Draw(t, "prefix"),
			Delimiter: rapid.SampledFrom([]string{"/", "/", "a/", "//"}).Draw(t, "delimiter"),
			After:     bound.Draw(t, "after"),
			End:       bound.Draw(t, "end"),
			Reverse:   rapid.Bool().Draw(t, "reverse"),
			Limit:     rapid.IntRange(1, 6).Draw(t, "limit"),
			Rounds:    1000,
		}
		for more := true; more; {
			p := New(c, q, "")
			late := false
			for waits := true; waits; waits = p.MergeResponses(late) {
				for i := range p.Sources {
					s := &p.Sources[i]
					if !s.NeedsQuery() {
						continue
					}
					if len(s.lookups) == 0 { // the response with a decision does not extend the token
						m.write(p, key.Draw(t, "written"))
					}
					m.respond(p, s)
				}
				late = rapid.IntRange(0, 19).Draw(t, "late") == 19
			}
			var lastKey string
			lastKey, more, _ = p.RangeEndAndToken()
			onPage := q
			if q.Reverse {
				q.End = lastKey
			} else {
				q.After = lastKey
			}
			want := m.directory(onPage)
			if more {
				want = want[:len(want)-len(m.directory(q))]
			}
			var got []string
			for _, e := range p.Entries() {
				got = append(got, string(e.Key))
			}
			if p.torn && !late || !p.torn && !slices.Equal(got, want) || len(got) > q.Limit {
				t.Fatalf("the page %+v up to %q has %q (torn: %t), want %q", onPage, lastKey, got, p.torn, want)
			}
		}
	})
}

// A consumer deletes the first key of a child during each attempt at a page.
func TestDirectoryOfDrainingQueueEnds(t *testing.T) {
	c := twoShards()
	deletion := causal.Dot{Replica: 1, Seq: 2}
	token, _ := c.Tokens.Append(nil, nil, causal.Context{Epoch: 1, Vector: causal.Vector{deletion}})
	p := New(c, Query{Delimiter: "/", Limit: 9, Rounds: 4}, "")
	add := func(source int, part []byte, seq uint64) {
		if err := p.Sources[source].AddResponse(part, of(causal.Dot{Replica: 1, Seq: seq}), 1); err != nil {
			t.Fatal(err)
		}
	}
	attempts := 0
	for waits := true; waits && attempts < 10; waits = p.MergeResponses(false) {
		attempts++
		add(0, part("jobs/1."), 1)
		add(1, part("z."), 1)
		p.MergeToken(string(token))
		p.MergeResponses(false)
		add(0, changes(wire.Entry{Key: []byte("jobs/1"), Deleted: true, Dot: deletion}), 2)
	}
	if torn := p.MayLackDependencies(); attempts != 3 || !torn || keys(p) != "jobs/z" {
		t.Errorf("after %d attempts the page has %q (torn: %t), want 3 attempts and a torn page with the child", attempts, keys(p), torn)
	}
}
