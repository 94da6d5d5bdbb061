package protocol

import (
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

func TestBarriers(t *testing.T) {
	const noBarrier = "has completed no barrier"
	forward := &wire.Forward{Counter: 1, Op: wire.OpPut, Key: "k", If: wire.Condition{Asked: true}}
	// What the leader 1 can do or receive.
	steps := map[string]func(s *script){
		"command": func(s *script) { s.receive(1, 3, forward) },
		"relay":   func(s *script) { s.send(1, 2, forward) },
		"barrier": func(s *script) { s.send(1, 2, &wire.LogAppend{LogHeader: header(1), Barrier: 1}) },
		"ack":     func(s *script) { s.receive(1, 2, &wire.LogAck{LogHeader: header(1), Barrier: 1}) },
		"ack-with-write": func(s *script) {
			have := causal.Coverage{{Slots: s.log().Slots, Vector: causal.Vector{{Replica: writer, Seq: 1}}}}
			s.receive(1, 2, &wire.LogAck{LogHeader: header(1), Barrier: 1, Have: have})
		},
		"close":   func(s *script) { s.log().Stage = view.Closed },
		"fetch":   func(s *script) { s.apply(1, writer, 1) },
		"commit":  func(s *script) { s.replicate(entry(1, 1, nil), 1, 2) },
		"apply":   func(s *script) { s.apply(1, scriptedLog, entry(1, 1, nil).ID) },
		"respond": func(s *script) { s.send(1, 3, &wire.Reply{Counter: 1, Status: wire.StatusUnmet}) },
		"reject":  func(s *script) { s.send(1, 3, &wire.Reply{Counter: 1, Status: wire.StatusBusy}) },
	}
	for order, want := range map[string]string{
		"command barrier ack respond":                  "",
		"command reject":                               "",
		"command relay command respond":                "",
		"command close barrier ack respond":            noBarrier,
		"command respond":                              noBarrier,
		"command barrier respond":                      noBarrier,
		"barrier command ack respond":                  noBarrier,
		"command barrier ack-with-write respond":       noBarrier,
		"command barrier ack-with-write fetch respond": "",
		"command barrier ack ack-with-write respond":   "",
		"commit command barrier ack respond":           "which was committed before",
		"commit command barrier ack apply respond":     "",
	} {
		s := newScript(3)
		s.applied[1] = causal.Vector{{Replica: writer + 1, Seq: 1}}
		s.elect(1, 1, 2, 3)
		for step := range strings.FieldsSeq(order) {
			steps[step](s)
		}
		s.check(t, order, want)
	}
}
