package harness

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// receivedDeferral is a wire.Deferral that a process has received.
type receivedDeferral struct {
	from  view.IncarnationID
	slots shard.Set
	until time.Duration // on the machine's monotonic clock
}

// recordDeferral remembers the message of the latest step, if it is a deferral for this node.
func (s *Server) recordDeferral(message *wire.Message) {
	if d, ok := message.Body.(*wire.Deferral); ok && message.To == s.Life {
		list := ProcessState[[]receivedDeferral](s)
		*list = slices.DeleteFunc(*list, func(old receivedDeferral) bool { return old.until <= s.Input.Mono })
		*list = append(*list, receivedDeferral{message.From, d.Slots, s.Input.Mono + 2*s.Settings.HeartbeatInterval})
	}
}

// IsDeferredBy reports whether this node has received a deferral of slot from peer in the last two heartbeat intervals
// (SPEC §8).
func (s *Server) IsDeferredBy(peer view.IncarnationID, slot shard.Slot) bool {
	if m := s.Input.Message; s.Input.Kind == core.InputMessage && m.From == peer && m.To == s.Life { // not recorded yet
		if d, ok := m.Body.(*wire.Deferral); ok && d.Slots.Has(slot) {
			return true
		}
	}
	return slices.ContainsFunc(*ProcessState[[]receivedDeferral](s), func(d receivedDeferral) bool {
		return d.from == peer && d.slots.Has(slot) && s.Input.Mono < d.until
	})
}
