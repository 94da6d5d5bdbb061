package antientropy

import (
	"testing"

	"github.com/sequitur-kv/sequitur/core/store"
)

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
