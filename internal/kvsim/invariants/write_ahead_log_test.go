package invariants

import "github.com/sequitur-kv/sequitur/core/wire"

var _ = injectWhereDetected("order.message_waits_for_what_it_tells",
	sendEarly(func(b *wire.LogVote) bool { return true }),
	sendEarly(func(b *wire.LogAppend) bool { return b.Entry != nil }),
	sendEarly(func(b *wire.LogAck) bool { return b.Match != 0 }),
)

// sendEarly returns an injector that releases a matching message before the records of its step are durable.
func sendEarly[B wire.Body](matches func(B) bool) injector {
	return func(r *run, o *observation) func() {
		for send, b := range sentBodies[B](r) {
			if matches(b) && o.server.adopted == o.server.former {
				return replace(&send.After, o.server.ledger.before)
			}
		}
		return nil
	}
}
