package antientropy

import (
	"testing"

	"github.com/sequitur-kv/sequitur/core/store"
)

func TestColdValueIsNeededOnlyForTie(t *testing.T) {
	mine := write(2, "k", `"b"`)
	for _, test := range []struct {
		name           string
		theirs         *store.Version
		isTie, repairs bool
	}{
		{"equal", mine, false, false},
		{"older", write(1, "k", `"c"`), false, false},
		{"newer", write(3, "k", `"a"`), false, true},
		{"loser of a reused dot", write(2, "k", `"a"`), true, false},
		{"winner of a reused dot", write(2, "k", `"c"`), true, true},
	} {
		r := newReplica(3, mine)
		r.Store.SetLimits(store.Limits{MinColdBytes: 1})
		r.Store.Eject(1, 1, func([]byte) bool { return false })
		cold, _ := r.Store.Lookup("k")
		if !cold.IsCold() || fingerprint(1, cold) != fingerprint(1, mine) {
			t.Fatalf("%+v is not cold, or has another fingerprint", cold)
		}
		needed := r.NeededValues([]store.Version{*test.theirs})
		repair, decided := r.judge(test.theirs, upTo(3).Vector)
		if decided == test.isTie || (len(needed) > 0) != test.isTie {
			t.Errorf("%s: decided is %t, and %d values are needed", test.name, decided, len(needed))
		}
		if test.isTie {
			r.Store.Warm("k", mine.Value, true)
			repair, _ = r.judge(test.theirs, upTo(3).Vector)
		}
		if (repair != nil) != test.repairs {
			t.Errorf("%s: the repair is %+v", test.name, repair)
		}
	}
}

func TestJudge(t *testing.T) {
	first := write(1, "k", "1")
	second := write(2, "k", "2")
	sameDot := write(2, "k", "3")
	tombstone := write(2, "k", "")
	expiring := write(2, "k", "2")
	expiring.TTL = 1
	for _, test := range []struct {
		name                     string
		mine, theirs             *store.Version
		applied, have, watermark int
		want                     string
	}{
		{"equal", second, second, 2, 2, 0, "keep"},
		{"key lost here", nil, second, 2, 2, 0, "repair"},
		{"update lost here", first, second, 2, 2, 0, "repair"},
		{"deletion lost here", first, tombstone, 2, 2, 0, "repair"},
		{"update lost there", second, first, 2, 2, 0, "keep"},
		{"update on its way here", first, second, 1, 2, 0, "wait"},
		{"update on its way there", second, first, 2, 1, 0, "wait"},
		{"tombstone collected here", nil, tombstone, 2, 2, 2, "keep"},
		{"response from before a collected deletion", nil, first, 2, 1, 2, "wait"},
		{"expired only here", expiring.ExpiryTombstone(), expiring, 2, 2, 0, "keep"},
		{"expired only there", expiring, expiring.ExpiryTombstone(), 2, 2, 0, "keep"},
		{"loser of a reused dot", second, sameDot, 2, 2, 0, "repair"},
		{"winner of a reused dot", sameDot, second, 2, 2, 0, "keep"},
	} {
		r := newReplica(test.applied, test.mine)
		if test.watermark != 0 {
			r.Watermark = upTo(test.watermark)
		}
		got := "keep"
		switch repair, decided := r.judge(test.theirs, upTo(test.have).Vector); {
		case !decided:
			got = "wait"
		case repair == test.theirs:
			got = "repair"
		case repair != nil:
			got = "repair with another version"
		}
		if got != test.want {
			t.Errorf("%s: the verdict is %q, want %q", test.name, got, test.want)
		}
	}
}
