package invariants

import (
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
)

var _ = injectWhereDetected("order.message_waits_for_what_it_tells",
	sendEarly(func(b *wire.LogVote) bool { return true }),
	sendEarly(func(b *wire.LogAppend) bool { return b.Entry != nil }),
	sendEarly(func(b *wire.LogAck) bool { return b.Match != 0 }),
)

// sendEarly returns an injector that releases a matching message before the records of its step are durable.
func sendEarly[B wire.Body](matches func(B) bool) injector {
	return func(r *run, o *harness.Observation) func() {
		for send, b := range harness.SentBodies[B](r.Run) {
			if matches(b) && o.Server.Adopted == o.Server.Former {
				return replace(&send.After, o.Server.Ledger.Before)
			}
		}
		return nil
	}
}
