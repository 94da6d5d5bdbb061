package merge_test

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/merge"
	_ "github.com/sequitur-kv/sequitur/internal/test/seeded"
)

// change is one update in the model. A replica of the model is the set of changes that it has received.
type change struct {
	amount  int64
	inserts string
	removes []int // the changes whose insertions it removes
}

// replica is a state, and the changes that went into it, by number.
type replica struct {
	state merge.State
	has   map[int]bool
}

// roundTrip copies s by encoding and decoding it, and checks that the copy is equal.
func roundTrip(t *rapid.T, s *merge.State) merge.State {
	data := merge.Append(nil, s)
	r := codec.NewReader(data)
	read := merge.Read(&r)
	sameMarks := func(a, b merge.Element) bool { return slices.Equal(a.Marks, b.Marks) }
	if r.Close() != nil || !bytes.Equal(merge.Append(nil, &read), data) ||
		!slices.Equal(read.Shares, s.Shares) || !slices.EqualFunc(read.Elements, s.Elements, sameMarks) {
		t.Fatalf("%+v is read back as %+v", s, read)
	}
	return read
}

func elementsOf(changes []change, has map[int]bool) string {
	present := []string{}
	for i, c := range changes {
		removes := func(n int) bool { return slices.Contains(changes[n].removes, i) }
		if has[i] && c.inserts != "" && !slices.ContainsFunc(slices.Collect(maps.Keys(has)), removes) {
			present = append(present, c.inserts)
		}
	}
	slices.Sort(present)
	text, _ := json.Marshal(slices.Compact(present))
	return string(text)
}

// TestAgainstChanges updates and merges replicas in random order, and compares each value with the model.
func TestAgainstChanges(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		isSet := rapid.Bool().Draw(t, "set")
		changes, base := []change{{amount: 7}}, `7`
		if isSet {
			changes, base = []change{{inserts: "a"}}, `["a"]`
		}
		replicas := make([]replica, 3)
		for i := range replicas {
			replicas[i].state, _ = merge.Found(merge.Rank{Clock: 1}, []byte(base))
			replicas[i].has = map[int]bool{0: true}
		}
		var sent []replica
		for range rapid.IntRange(1, 40).Draw(t, "steps") {
			at := rapid.IntRange(0, 2).Draw(t, "at")
			r, mark := &replicas[at], merge.Mark{Author: causal.ReplicaID(at + 1), Seq: uint64(len(changes))}
			if isSet && rapid.Bool().Draw(t, "timestamp") {
				mark.Time = hlc.Time(1000 + len(changes))
			}
			var c change
			switch kind := rapid.IntRange(0, 3).Draw(t, "kind"); {
			case kind < 2 && len(sent) > 0:
				other := rapid.SampledFrom(sent).Draw(t, "other")
				joined, reversed := merge.Join(&r.state, &other.state), merge.Join(&other.state, &r.state)
				if !bytes.Equal(merge.Append(nil, &joined), merge.Append(nil, &reversed)) {
					t.Fatalf("the order matters: %+v, %+v", joined, reversed)
				}
				r.state = roundTrip(t, &joined)
				maps.Copy(r.has, other.has)
			case isSet:
				name := rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "element")
				for i := range changes {
					if r.has[i] && changes[i].inserts == name {
						c.removes = append(c.removes, i)
					}
				}
				if text := [][]byte{[]byte(strconv.Quote(name))}; kind%2 == 0 {
					c.inserts = name
					r.state.Amend(mark, text, nil)
				} else {
					r.state.Amend(mark, nil, text)
				}
			default:
				c.amount = rapid.Int64Range(-9, 9).Draw(t, "amount")
				r.state.Add(mark, c.amount)
			}
			r.has[len(changes)], changes = true, append(changes, c)
			sent = append(sent, replica{roundTrip(t, &r.state), maps.Clone(r.has)})

			want, sum := elementsOf(changes, r.has), int64(0)
			for i := range changes {
				if r.has[i] {
					sum += changes[i].amount
				}
			}
			if !isSet {
				want = strconv.FormatInt(sum, 10)
			}
			if got := string(r.state.Value()); got != want {
				t.Fatalf("the value is %s, want %s", got, want)
			}
		}
	})
}

// TestUnconfirmedDecisionLoses checks that when two decisions start from the same state, only the later one counts,
// together with the additions made by replicas. Release 0.4.0 could leave such a pair after a change of leader.
func TestUnconfirmedDecisionLoses(t *testing.T) {
	var first, second merge.State
	first.Add(merge.Mark{Seq: 10}, 5)
	first.Add(merge.Mark{Author: 1, Seq: 1}, 100)
	second.Add(merge.Mark{Seq: 20}, 5)
	if joined := merge.Join(&first, &second); joined.Sum() != 105 {
		t.Errorf("the sum is %d", joined.Sum())
	}
	first, second = merge.State{}, merge.State{}
	first.Amend(merge.Mark{Seq: 10}, [][]byte{[]byte("1")}, nil)
	second.Amend(merge.Mark{Seq: 20}, [][]byte{[]byte("2")}, nil)
	if joined := merge.Join(&first, &second); string(joined.Value()) != "[2]" {
		t.Errorf("the set is %s", joined.Value())
	}
}

// TestTimestampEncoding checks that timestamps only add a suffix to the encoding of release 0.4.0, and that a suffix
// of zero timestamps is rejected.
func TestTimestampEncoding(t *testing.T) {
	const old = "\x00\x01\x00\x00\x00\x01\x02\x00\x00" + "\x01\x03\x04\x02\x00" + "\x02\x011\x01\x00\x00\x012\x01\x03\x04"
	for time, want := range map[hlc.Time]string{0: old, 9: old + "\x0a\x00"} {
		s, _ := merge.Found(merge.Rank{Clock: 1}, []byte("[1]"))
		s.Amend(merge.Mark{Author: 3, Seq: 4, Time: time}, [][]byte{[]byte("2")}, nil)
		if got := merge.Append(nil, &s); string(got) != want {
			t.Errorf("time %d: got %x, want %x", time, got, want)
		}
	}
	for _, suffix := range []string{"\x07\x00", "\x0a", "\x0a\x00\x00", "\x8a\x00\x00"} {
		r := codec.NewReader([]byte(old + suffix))
		if merge.Read(&r); r.Close() == nil {
			t.Errorf("the suffix %x is accepted", suffix)
		}
	}
}

func TestFound(t *testing.T) {
	for _, test := range [][2]string{
		{`-12`, `-12`}, {`[]`, `[]`}, {`[2,1,2]`, `[1,2]`}, {`["b,]","a\",\\"]`, `["a\",\\","b,]"]`}, {`[{"a":[1,2]},[[],{}]]`, `[[[],{}],{"a":[1,2]}]`},
		{`1.0`, ``}, {`1e3`, ``}, {`"1"`, ``}, {`{}`, ``}, {`null`, ``}, {`99999999999999999999`, ``},
	} {
		s, ok := merge.Found(merge.Rank{}, []byte(test[0]))
		if ok != (test[1] != "") || ok && string(s.Value()) != test[1] {
			t.Errorf("%s: %s, %v; want %s", test[0], s.Value(), ok, test[1])
		}
	}
}

// TestMeets checks that a state based on a tombstone merges with one created after that tombstone was dropped, but not
// with one from before the deletion.
func TestMeets(t *testing.T) {
	before, onTombstone, onNothing := merge.State{Since: 5}, merge.State{Floor: merge.Rank{Clock: 10}}, merge.State{Since: 20}
	onValue := merge.State{Floor: merge.Rank{Clock: 15}, OnValue: true}
	if !merge.Meet(&onTombstone, &onNothing) || !merge.Meet(&before, &onNothing) || merge.Meet(&before, &onTombstone) || merge.Meet(&onNothing, &onValue) {
		t.Error("the wrong states meet")
	}
}

// TestDecisionOutlastsEarlierWrite checks that a value decided by a command survives a plain write with an earlier
// timestamp. Additions that the command did not see are dropped.
func TestDecisionOutlastsEarlierWrite(t *testing.T) {
	s, _ := merge.Found(merge.Rank{Clock: 1}, []byte("1000"))
	s.Add(merge.Mark{Author: 1, Seq: 1}, 100)
	s.Add(merge.Mark{Seq: 20}, 10)
	s.Add(merge.Mark{Author: 1, Seq: 2}, 1)
	if merge.Meet(&s, &merge.State{Floor: merge.Rank{Clock: 21}}) {
		t.Error("a later write does not end the counter")
	}
	if !merge.Meet(&s, &merge.State{Floor: merge.Rank{Clock: 19}}) || s.Sum() != 1110 {
		t.Errorf("after an earlier write the sum is %d", s.Sum())
	}
}
