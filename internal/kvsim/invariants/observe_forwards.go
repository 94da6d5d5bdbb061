package invariants

import (
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// forwardID identifies a forwarded request, in the same way as the node that executes it.
type forwardID struct {
	life    view.IncarnationID
	counter uint64
}

// forwardedRequest holds the details of a forwarded request.
type forwardedRequest struct {
	op      core.Op
	decided bool       // a command for the shard's log
	request uint64     // request ID at the forwarding node
	gone    causal.Dot // the deletion behind a "not found" reply
	listing *wire.Listing

	reply        *wire.Reply // the latest one, from an earlier step
	repliedAfter core.Position
}

// observeForwarding records the forwarded request or reply that an outgoing message carries, if any.
func (r *run) observeForwarding(s *server, send *core.OutgoingMessage) {
	m := send.Message
	switch b := m.Body.(type) {
	case *wire.Forward:
		way := forwardedRequest{op: b.Op, decided: b.If.Asked, request: r.planNumberOfRequest(m.From, b.Request)}
		if b.Op == wire.OpList {
			if question, err := wire.ReadListing(b.Value); err == nil {
				way.listing = &question
			}
		}
		if first := r.forwards[forwardID{m.From, b.Counter}]; first.request == way.request {
			way.gone, way.reply, way.repliedAfter = first.gone, first.reply, first.repliedAfter // a retransmission, which may already have a reply
		}
		r.forwards[forwardID{m.From, b.Counter}] = way
		if number := int(way.request) - 1; number >= 0 && number < len(r.opStates) {
			r.opStates[number].proxied = r.opStates[number].proxied || b.Final
			r.opStates[number].forwarded = r.opStates[number].forwarded || !b.Final
		}
	case *wire.Reply:
		if f, ok := r.forwards[forwardID{m.To, b.Counter}]; ok && f.reply != b {
			f.reply, f.repliedAfter = b, send.After
			r.forwards[forwardID{m.To, b.Counter}] = f
			s.recordTombstoneOfReply(m, b)
		}
		if f, ok := receivedBody[*wire.Forward](r); ok && b.Status == wire.StatusWaiting && f.Request > 0 && f.Request <= uint64(len(r.opStates)) {
			r.opStates[f.Request-1].waited = true
		}
	default:
	}
}
