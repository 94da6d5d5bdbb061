package shardlog_test

import (
	"slices"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// These tests cover rule 7 of SPEC §22: when a voter campaigns again.

func TestCandidateLeavesSpentTerm(t *testing.T) {
	refusal := &wire.LogVote{LogHeader: inTerm(1), Response: true}
	longerLog := &wire.LogVote{LogHeader: inTerm(1), Last: entryID(1, 1), Response: true}
	request := &wire.LogVote{LogHeader: inTerm(1)}
	longerRequest := &wire.LogVote{LogHeader: inTerm(1), Last: entryID(1, 1)}
	for _, test := range []struct {
		name         string
		from2, from3 []*wire.LogVote
		wantTerm     uint64
	}{
		{"all refuse", []*wire.LogVote{refusal}, []*wire.LogVote{refusal}, 2},
		{"a response is missing", []*wire.LogVote{refusal}, nil, 1},
		{"a rival may win", []*wire.LogVote{request, refusal}, []*wire.LogVote{refusal}, 1},
		{"all others are rivals that yield", []*wire.LogVote{request, refusal}, []*wire.LogVote{request, refusal}, 2},
		{"a rival has a longer log", []*wire.LogVote{request, refusal}, []*wire.LogVote{longerRequest, longerLog}, 1},
		{"a voter has a longer log", []*wire.LogVote{longerLog}, []*wire.LogVote{refusal}, 1},
	} {
		v := newVoter(3)
		v.campaign()
		for i, messages := range [][]*wire.LogVote{test.from2, test.from3} {
			for _, m := range messages {
				v.receive(view.IncarnationID(2+i), m)
			}
		}
		if got := v.log().Term(); got != test.wantTerm {
			t.Errorf("%s: the candidate is in term %d, want %d", test.name, got, test.wantTerm)
		}
	}
}

func TestLeaderAnswersCandidateOfItsTerm(t *testing.T) {
	v := newLeader(t, 3)
	v.receive(3, &wire.LogVote{LogHeader: inTerm(1)})
	if !slices.ContainsFunc(sent[*wire.LogAck](v), func(m *wire.LogAck) bool { return m.Leader == 1 }) {
		t.Error("the leader sends no hint")
	}
}

// A successor that has missed its nomination names the old leader, so a command would bounce between the two.
func TestRedirectRepeatsNomination(t *testing.T) {
	v := newVoter(3)
	v.receive(2, &wire.LogAck{LogHeader: inTerm(1), Leader: 2})
	v.log().Redirect(3)
	if hints := sent[*wire.LogAck](v); len(hints) != 2 || hints[0].Leader != 2 || hints[1].Leader != 2 {
		t.Errorf("got %d hints, want one for the member and one for the presumed leader", len(hints))
	}
	if v.receive(2, &wire.LogAck{LogHeader: inTerm(1), Leader: 1}); v.log().Term() != 2 {
		t.Error("a voter does not campaign when its leader names it")
	}
}

// newVoterInBackOff returns one of two voters, which has a command, and has entered term 10 after nine short ones.
func newVoterInBackOff(t *testing.T) *voter {
	t.Helper()
	v := newVoter(2)
	for term := uint64(1); term <= 10; term++ {
		v.receive(2, &wire.LogAck{LogHeader: inTerm(term)})
	}
	v.campaign()
	v.in.Now += retryInterval / 100
	if v.advance(); v.log().Term() != 10 {
		t.Fatal("the voter does not back off")
	}
	return v
}

func TestCandidateOutlastsHangingDisk(t *testing.T) {
	v := newVoterInBackOff(t)
	for !v.log().IsCandidate() {
		v.in.Now += retryInterval / 100
		v.advance()
	}
	v.in.ReadOnly = true
	v.advance()
	v.in.ReadOnly, v.outbox = false, nil
	if v.advance(); len(sent[*wire.LogVote](v)) != 1 || v.log().Term() != 11 {
		t.Fatalf("sent %+v in term %d, want the request of term 11 again", sent[*wire.LogVote](v), v.log().Term())
	}
	if v.receive(2, &wire.LogVote{LogHeader: inTerm(11), Response: true, Granted: true}); !v.log().IsLeader() {
		t.Error("the vote does not elect the candidate")
	}
}

func TestRecoveryEndsBackOff(t *testing.T) {
	for _, test := range []struct {
		name       string
		impairment int
		steadyFor  time.Duration
		want       bool
	}{
		{"has recovered", 0, time.Millisecond, true},
		{"has become impaired", 8, time.Millisecond, false},
		{"has always been healthy", 0, time.Hour, false},
	} {
		v, peer := newVoterInBackOff(t), healthyVoter(2)
		peer.Impairment, peer.SteadyFor = test.impairment, test.steadyFor
		v.detector.hear(2, heartbeat{voter: peer})
		if v.advance(); v.log().IsCandidate() != test.want {
			t.Errorf("the other voter %s: this one campaigns: %v, want %v", test.name, !test.want, test.want)
		}
	}
}
