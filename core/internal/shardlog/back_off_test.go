package shardlog_test

import (
	"testing"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// TestProgressEndsBackOff checks that a follower replaces a failed leader at once if that leader's term has served
// commands, however quickly the terms before it followed each other.
func TestProgressEndsBackOff(t *testing.T) {
	const term = 10
	entry := appendOf(term, 0, entryID(term, 1))
	commit := &wire.LogAppend{LogHeader: inTerm(term), Commit: entryID(term, 1)}
	barrier := func(number uint64) *wire.LogAppend {
		return &wire.LogAppend{LogHeader: inTerm(term), Barrier: number}
	}
	for _, test := range []struct {
		name        string
		voters      int
		messages    []*wire.LogAppend
		transferred uint64 // the id up to which a state transfer applies the log
		want        bool
	}{
		{name: "commit on append", voters: 3, messages: []*wire.LogAppend{entry}, want: true},
		{name: "commit by the leader", voters: 5, messages: []*wire.LogAppend{entry, commit}, want: true},
		{name: "state transfer", voters: 5, messages: []*wire.LogAppend{commit}, transferred: entryID(term, 1), want: true},
		{name: "reads only", voters: 3, messages: []*wire.LogAppend{barrier(7), barrier(8)}, want: true},
		{name: "uncommitted entry", voters: 5, messages: []*wire.LogAppend{barrier(7), entry}},
		{name: "repeated barrier", voters: 3, messages: []*wire.LogAppend{barrier(7), barrier(7)}},
		{name: "state transfer of an earlier term", voters: 5, messages: []*wire.LogAppend{barrier(7)}, transferred: entryID(term-1, 1)},
	} {
		v := newVoter(test.voters)
		for earlier := uint64(1); earlier < term; earlier++ {
			v.receive(2, &wire.LogAppend{LogHeader: inTerm(earlier), Barrier: 1})
		}
		for _, m := range test.messages {
			v.receive(2, m)
		}
		if test.transferred != 0 {
			v.install(&contents{Applied: causal.Vector{}.Raise(causal.Dot{Replica: firstLog, Seq: test.transferred})})
			v.advance()
		}
		failed := healthyVoter(2)
		failed.Available = false
		v.detector.hear(2, heartbeat{voter: failed})
		v.campaign()
		if got := v.log().IsCandidate(); got != test.want {
			t.Errorf("%s: the follower campaigns at once: %v, want %v", test.name, got, test.want)
		}
	}
}
