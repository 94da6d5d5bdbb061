package store_test

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/merge"
	"github.com/sequitur-kv/sequitur/core/store"
)

// keyWrite is a write in a random history of one key. Its index in the history orders the timestamps.
type keyWrite struct {
	version        *store.Version
	past           uint64 // a bit for each write that it has seen, including itself
	reset, timed   bool
	findsExpired   bool // an update that starts from an expired value
	insert, remove string
}

// keyHistory is a history of one key, by three replicas.
type keyHistory []keyWrite

func newVersion(replica causal.ReplicaID, clock hlc.Time) *store.Version {
	dot := causal.Dot{Replica: replica, Seq: uint64(clock)}
	return &store.Version{Key: "k", Dot: dot, Context: causal.Pack(causal.Context{Epoch: 1, Clock: clock, Vector: causal.Vector{dot}})}
}

// stateOf returns the state to which an update of v applies. ok is false if v cannot be updated.
func stateOf(v *store.Version) (s merge.State, ok bool) {
	switch {
	case v == nil:
		return s, true
	case v.IsCounterOrSet():
		s = v.State()
		s.Writes = v.Writes(nil)
		if v.Deleted {
			s.Elements = nil
		}
		return s, v.TTL == 0 || v.Deleted
	case v.Deleted:
		return merge.State{Floor: v.Rank()}, true
	}
	s, ok = merge.Found(v.Rank(), v.Value)
	return s, ok && v.TTL == 0
}

func texts(element string) [][]byte { return bytes.Fields([]byte(element)) }

// drawHistory returns resets and set updates and, if counters is true, additions.
func drawHistory(t *rapid.T, counters bool) (h keyHistory) {
	var pasts [3]uint64
	var decided uint64
	for n := range rapid.IntRange(1, 14).Draw(t, "writes") {
		at := rapid.IntRange(0, 2).Draw(t, "at")
		if n > 0 && rapid.Bool().Draw(t, "receives") {
			pasts[at] |= h[rapid.IntRange(0, n-1).Draw(t, "write")].past
		}
		v := newVersion(causal.ReplicaID(at+1), hlc.Time(n+1))
		w, mark := keyWrite{version: v}, merge.Mark{Author: v.Dot.Replica, Seq: v.Dot.Seq}
		if rapid.IntRange(0, 3).Draw(t, "decided") == 3 {
			mark.Author, pasts[at] = merge.Decided, pasts[at]|decided
		}
		current := h.merge(t, pasts[at])
		state, ok := stateOf(current)
		w.findsExpired = current != nil && current.TTL != 0
		switch kind := rapid.IntRange(0, 5).Draw(t, "kind"); {
		case ok && kind < 2 && counters && state.Kind() != merge.Set:
			state.Add(mark, 1<<n)
			v.SetState(&state, nil)
		case ok && kind < 4 && state.Kind() != merge.Counter:
			// Without a timestamp, a decided set update overwrites the decided share of a counter, as in 0.4.0.
			if w.timed = counters && mark.Author == merge.Decided || rapid.IntRange(0, 3).Draw(t, "timed") < 3; w.timed {
				mark.Time = v.Clock()
			}
			elements := rapid.SampledFrom([]string{"1", "", "2", "3"})
			w.insert, w.remove = elements.Draw(t, "insert"), elements.Draw(t, "remove")
			state.Amend(mark, texts(w.insert), texts(w.remove))
			v.SetState(&state, nil)
		default:
			w.reset = true
			if value := rapid.SampledFrom([]string{"", "[2,1]", "[3]", "7", `"x"`}).Draw(t, "value"); value != "" {
				v.Value, v.TTL = []byte(value), rapid.Uint32Range(0, 3).Draw(t, "ttl")/3
			}
			v.Deleted, v.Notes = v.Value == nil, store.Metadata{Joint: rapid.Uint64Range(0, 1).Draw(t, "joint")}.Encode()
			if v.TTL != 0 {
				v.SetExpiry(v.Clock(), v.Clock()+hlc.Time(rapid.IntRange(1, 8).Draw(t, "lifetime")))
			}
		}
		pasts[at] |= 1 << n
		if w.past = pasts[at]; mark.Author == merge.Decided {
			decided = w.past
		}
		h = append(h, w)
	}
	return h
}

// merge merges the selected writes in a random order and grouping, with duplicates. Values with a TTL may expire.
func (h keyHistory) merge(t *rapid.T, selected uint64) *store.Version {
	var pool []*store.Version
	for i, w := range h {
		if selected>>i&1 != 0 {
			pool = append(pool, w.version)
		}
	}
	if len(pool) == 0 {
		return nil
	}
	pool = append(pool, rapid.SliceOfN(rapid.SampledFrom(pool), 0, 2).Draw(t, "duplicates")...)
	for pool = rapid.Permutation(pool).Draw(t, "order"); len(pool) > 1; {
		i := rapid.IntRange(0, len(pool)-2).Draw(t, "pair")
		if pool[i].TTL != 0 && rapid.Bool().Draw(t, "expires") {
			pool[i] = pool[i].ExpiryTombstone()
		}
		r := codec.NewReader(store.AppendVersion(nil, store.MergeVersions(pool[i], pool[i+1])))
		merged := store.ReadVersion(&r)
		if err := r.Close(); err != nil {
			t.Fatalf("decoding a merged version: %v", err)
		}
		pool = slices.Replace(pool, i, i+2, &merged)
	}
	return pool[0]
}

// valueOf returns the value of v, such that it does not matter whether v has expired.
func valueOf(v *store.Version) string {
	if v.TTL != 0 {
		return "expires at " + strconv.FormatUint(uint64(v.Metadata().Expires), 10)
	}
	return string(v.Value)
}

// model returns the value of a history without additions.
func (h keyHistory) model() string {
	base := -1
	for i, w := range h {
		if w.reset {
			base = i
		}
	}
	isSet, elements := false, []string{}
	keep := func(i int, element string) {
		removes := func(w keyWrite) bool {
			return w.past>>i&1 != 0 && (w.remove == element || w.insert == element || w.findsExpired)
		}
		if !slices.ContainsFunc(h[i+1:], removes) {
			elements = append(elements, element)
		}
	}
	expires := base >= 0 && h[base].version.TTL != 0
	for i := base + 1; i < len(h); i++ {
		if w := h[i]; base < 0 || w.past>>base&1 != 0 || w.timed && w.insert != "" {
			expires = expires && w.past>>base&1 == 0 && w.version.Clock() < h[base].version.Expires()
			if isSet = true; w.insert != "" {
				keep(i, w.insert)
			}
		}
	}
	if !isSet || expires {
		return valueOf(h[base].version)
	}
	if base >= 0 && h[base].version.TTL == 0 && bytes.HasPrefix(h[base].version.Value, []byte("[")) {
		for element := range strings.SplitSeq(strings.Trim(string(h[base].version.Value), "[]"), ",") {
			keep(base, element)
		}
	}
	slices.Sort(elements)
	return "[" + strings.Join(slices.Compact(elements), ",") + "]"
}

func TestSetsMatchModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		h := drawHistory(t, false)
		if got, want := valueOf(h.merge(t, 1<<len(h)-1)), h.model(); got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
	})
}

// TestMergeConverges checks that any subset of the writes merges to the same value in any order and grouping. It also
// checks that a merged version names every write that it depends on: a replica that has those needs no transfer.
func TestMergeConverges(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		h := drawHistory(t, true)
		selected := 1<<len(h) - 1 - rapid.Uint64Range(0, 1<<len(h)-2).Draw(t, "omitted")
		one, other := h.merge(t, selected), h.merge(t, selected)
		if valueOf(one) != valueOf(other) {
			t.Fatalf("two orders give %s and %s", valueOf(one), valueOf(other))
		}
		if !one.Deleted && !other.Deleted && !bytes.Equal(one.Value, other.Value) {
			t.Fatalf("before the expiry, two orders give %s and %s", one.Value, other.Value)
		}
		var named uint64
		for i, w := range h {
			if one.Writes(nil).Covers(w.version.Dot) {
				named |= 1 << i
			}
		}
		if got := valueOf(h.merge(t, named)); got != valueOf(one) {
			t.Fatalf("the writes %v give %s, want %s", one.Writes(nil), got, valueOf(one))
		}
	})
}

// TestResetOfSet merges a deletion at time 10 with a set that has an insertion at the given time.
func TestResetOfSet(t *testing.T) {
	for _, test := range []struct {
		name        string
		since, time hlc.Time
		want        string
		coversReset bool
	}{
		{"earlier insertion", 0, 9, "", true},
		{"same timestamp", 0, 10, "", true},
		{"later insertion", 0, 11, "[1]", true},
		{"no timestamp", 0, 0, "", true},
		{"collected tombstone", 10, 11, "[1]", false},
	} {
		reset, set, state := newVersion(1, 10), newVersion(2, 12), merge.State{Since: test.since}
		reset.Deleted = true
		state.Amend(merge.Mark{Author: 2, Seq: 12, Time: test.time}, texts("1"), nil)
		set.SetState(&state, nil)
		for _, v := range []*store.Version{store.MergeVersions(reset, set), store.MergeVersions(set, reset)} {
			covers := v.Writes(nil).Covers(reset.Dot) && v.Context.Covers(reset.Dot)
			if string(v.Value) != test.want || covers != test.coversReset {
				t.Errorf("%s: got %q with the writes %v, want %q", test.name, v.Value, v.Writes(nil), test.want)
			}
		}
	}
}
