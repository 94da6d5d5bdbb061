package protocol

import (
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

func TestLoggedCommands(t *testing.T) {
	const request = 7
	first := entry(1, 1, nil)
	forward := wire.Forward{Counter: 1, Request: request, Op: wire.OpPut, Key: "k", If: wire.Condition{Asked: true}}
	log := func(e *wire.LogEntry, origin view.IncarnationID) func(s *script) {
		return func(s *script) {
			s.step(1, nil, core.Output{Accepted: []core.AcceptedWrite{{Dot: e.Versions[0].Dot, Life: origin, Request: request}}})
			s.replicate(e, 1)
		}
	}
	reply := func(counter uint64, status wire.Status) func(s *script) {
		return func(s *script) { s.send(1, 3, &wire.Reply{Counter: counter, Status: status}) }
	}
	// The actions and inputs of the leader 1.
	steps := map[string]func(s *script){
		"command":   func(s *script) { s.receive(1, 3, &forward) },
		"log":       log(first, 3),
		"log-again": log(entry(1, 2, first), 3),
		"log-own":   log(first, 1),
		"commit":    func(s *script) { s.replicate(first, 2) },
		"replace":   func(s *script) { s.elect(2, 2, 3); s.replicate(entry(2, 1, nil), 2, 3) },
		"reject":    reply(1, wire.StatusBusy),
		"give-up":   reply(1, wire.StatusUnknown),
		"pass-on":   func(s *script) { passed := forward; passed.Client = 3; s.send(1, 2, &passed) },
		"reject-own": func(s *script) {
			s.step(1, nil, core.Output{Replies: []core.Response{{ID: request, Status: wire.StatusNoMajority}}})
		},
		"lock":        func(s *script) { s.receive(1, 3, lockRequest()); s.logIntent() },
		"reject-lock": reply(2, wire.StatusBusy),
		"commit-lock": func(s *script) {
			s.replicate(&wire.LogEntry{ID: first.ID, Versions: []store.Version{tableWith(1)}}, 1, 2)
		},
	}
	for order, want := range map[string]string{
		"command log give-up commit":   "",
		"command log replace reject":   "",
		"command log replace pass-on":  "",
		"command reject":               "",
		"lock commit-lock":             "",
		"command log reject commit":    "has rejected a command",
		"command log commit reject":    "has rejected a command",
		"log-own commit reject-own":    "has rejected a command",
		"lock reject-lock commit-lock": "has rejected a command",
		"command log commit pass-on":   "has passed on a command",
		"command log log-again commit": "has repeated a command",
	} {
		s := newScript(3)
		s.elect(1, 1, 2, 3)
		for step := range strings.FieldsSeq(order) {
			steps[step](s)
		}
		s.check(t, order, want)
	}
}
