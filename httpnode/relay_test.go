package httpnode

import (
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// TestRelayedMessagesAreNotOwn passes messages with a route through an engine. Only those that begin or end at the node
// may affect its counters and its syncs.
func TestRelayedMessagesAreNotOwn(t *testing.T) {
	log, m := new(lazyLog), new(fakeMachine)
	m.onStep = func(input core.Input, out *core.Output) {
		if input.Kind == core.InputMessage {
			out.Position++ // as by a timer that is due in the same step
			out.Sends = append(out.Sends, core.OutgoingMessage{Message: input.Message})
		}
	}
	e := newEngine(log, slog.New(slog.DiscardHandler), func(string, *wire.Message) {})
	e.start(m, 0)
	defer e.close()
	self := m.Incarnation()
	routed := func(from, via, to view.IncarnationID, body wire.Body) *wire.Message {
		return &wire.Message{From: from, To: to, Route: &wire.Route{Via: []view.IncarnationID{via}}, Body: body}
	}
	if err := e.receiveMessages([]*wire.Message{
		routed(1, self, 2, new(wire.Batch)), routed(1, self, 2, new(wire.LogAck)), routed(1, 2, self, new(wire.Batch)),
		routed(1, self, 2, new(wire.Forward)), routed(1, self, 2, &wire.Forward{Final: true}), routed(self, 1, 2, new(wire.Forward)),
	}); err != nil {
		t.Fatal(err)
	}
	if want := strings.Fields("append append postpone append append append append"); !slices.Equal(log.asked, want) {
		t.Errorf("the log is asked %q, want %q", log.asked, want)
	}
	if s := e.snapshotStats(); s.forwarded != 1 || s.proxied != 0 {
		t.Errorf("%d forwarded and %d proxied, want 1 and 0", s.forwarded, s.proxied)
	}
}
