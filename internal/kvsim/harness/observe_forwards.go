package harness

import (
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// ForwardID identifies a forwarded request, in the same way as the node that executes it.
type ForwardID struct {
	Life    view.IncarnationID
	Counter uint64
}

// forwardedRequest holds the details of a forwarded request.
type forwardedRequest struct {
	Op      core.Op
	Key     string
	Decided bool       // a command for the shard's log
	request uint64     // request ID at the forwarding node
	Call    *Call      // the client's request with that ID, or nil
	gone    causal.Dot // the deletion behind a "not found" reply
	Listing *wire.Listing

	Reply        *wire.Reply // the latest one, from an earlier step
	RepliedAfter core.Position
}

// observeForwarding records the forwarded request or reply that an outgoing message carries, if any.
func (r *Run) observeForwarding(s *Server, send *core.OutgoingMessage) {
	m := send.Message
	switch b := m.Body.(type) {
	case *wire.Forward:
		way := forwardedRequest{Op: b.Op, Key: b.Key, Decided: b.If.Asked || b.Op == wire.OpStep, request: b.Request, Call: r.CallOf(core.RequestID(b.Request))}
		if b.Op == wire.OpList {
			if question, err := wire.ReadListing(b.Value); err == nil {
				way.Listing = &question
			}
		}
		if first := r.Forwards[ForwardID{m.From, b.Counter}]; first.request == way.request {
			way.gone, way.Reply, way.RepliedAfter = first.gone, first.Reply, first.RepliedAfter // a retransmission, which may already have a reply
		}
		r.Forwards[ForwardID{m.From, b.Counter}] = way
		if c := way.Call; c != nil {
			c.Proxied = c.Proxied || b.Final
			c.Forwarded = c.Forwarded || !b.Final
			if way.Decided {
				c.forwarders |= netsim.Nodes(s.ID())
				c.CameBack = c.CameBack || c.forwarders.Has(r.ServerAt(send.To))
			}
		}
	case *wire.Reply:
		if f, ok := r.Forwards[ForwardID{m.To, b.Counter}]; ok && f.Reply != b {
			f.Reply, f.RepliedAfter = b, send.After
			r.Forwards[ForwardID{m.To, b.Counter}] = f
			s.recordTombstoneOfReply(m, b)
		}
		if f, ok := ReceivedBody[*wire.Forward](r); ok && b.Status == wire.StatusWaiting && r.CallOf(core.RequestID(f.Request)) != nil {
			r.CallOf(core.RequestID(f.Request)).Waited = true
		}
	default:
	}
}
