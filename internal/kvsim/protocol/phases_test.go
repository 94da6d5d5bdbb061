package protocol

import (
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/wire"
)

func TestPhases(t *testing.T) {
	first, attempt := entry(1, 1, nil), scriptedAttempt(1)
	empty := &wire.LogEntry{ID: first.ID + 1, Prev: first.ID, Time: first.Time + 1}
	appendAfter := func(s *script, ack *wire.LogAck) {
		record := core.Record{Key: codec.AppendUint([]byte{'h', scriptedLog}, empty.ID), Value: wire.AppendLogEntry(nil, empty)}
		s.step(1, &wire.Message{From: 2, To: 1, Body: ack}, core.Output{Records: []core.Record{record}})
	}
	meetLock := func(s *script) { s.step(1, nil, core.Output{Probes: []core.Probe{core.ProbeKeyLocked}}) }
	for name, test := range map[string]struct {
		play func(s *script)
		want []Phase
	}{
		"vote":     {func(s *script) { s.vote(2, 2, 3) }, []Phase{Voted}},
		"own vote": {func(s *script) { s.vote(3, 2, 3) }, nil},
		"command": {func(s *script) {
			s.step(1, nil, core.Output{Accepted: []core.AcceptedWrite{{Dot: first.Versions[0].Dot}}})
		}, []Phase{CommandLogged}},
		"intent":                  {(*script).logIntent, []Phase{IntentLogged}},
		"intent after a wait":     {func(s *script) { meetLock(s); s.logIntent() }, []Phase{IntentLogged, LoggedAfterLock}},
		"step after an intent":    {func(s *script) { s.logIntent(); meetLock(s) }, nil},
		"empty entry":             {func(s *script) { s.replicate(first, 1); appendAfter(s, &wire.LogAck{LogHeader: header(1), Barrier: 1}) }, []Phase{EmptyEntry}},
		"entry without a barrier": {func(s *script) { s.replicate(first, 1); appendAfter(s, &wire.LogAck{LogHeader: header(1)}) }, nil},
		"lock":                    {func(s *script) { s.send(3, 1, lockRequest()) }, []Phase{LockSent}},
		"proposal": {func(s *script) {
			s.send(3, 1, forwardOf(hidden.Step{Kind: hidden.Decide, Proposal: hidden.Decision{Verdict: hidden.Committed, Attempt: attempt}}))
		}, []Phase{CommitProposed}},
		"resolution": {func(s *script) {
			s.send(3, 1, forwardOf(hidden.Step{Kind: hidden.Resolve, Attempt: attempt, Keys: []string{"k"}}))
		}, []Phase{ResolveSent}},
		"resolution by an owner": {func(s *script) {
			s.send(2, 1, forwardOf(hidden.Step{Kind: hidden.Resolve, Attempt: attempt, Keys: []string{"k"}}))
		}, nil},
	} {
		s := newScript(3)
		s.elect(1, 1, 2, 3)
		test.play(s)
		if s.check(t, name, ""); !slices.Equal(s.Phases(), test.want) {
			t.Errorf("%s: got the phases %v, want %v", name, s.Phases(), test.want)
		}
	}
}
