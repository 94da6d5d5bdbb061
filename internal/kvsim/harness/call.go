package harness

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Outcome is how an operation ended, from its client's point of view. The zero value is pending.
type Outcome uint8

// The outcomes.
const (
	Pending Outcome = iota
	Succeeded
	Refused  // had no effect, and never will
	Unknown  // the response says that the outcome is unknown
	TimedOut // the client gave up waiting
	Skipped  // never sent
)

// Call is the harness's record of one request. A workload may fill in the client's side itself; see Run.Track.
type Call struct {
	ID        core.RequestID
	Operation int // position in the case, from 1; zero if unknown
	Request   *shell.Request

	// The client's side.
	client            netsim.NodeID
	sender            string // the name of the Operator that sends it, if any
	Target            int    // server to which the request is sent
	Sent              bool
	Invoked, Returned netsim.Time
	Outcome           Outcome
	Status            wire.Status
	Need              causal.Context // causal context of the request's tokens

	// The servers' side.
	Delivered        bool
	Server           int                // server that received the request
	Life             view.IncarnationID // incarnation of that server at that time
	Process          *Server            // process of that server at that time
	hungUp           bool               // the client closed the connection
	Replies          int
	Delayed          bool           // the step that received it did not respond
	Forwarded        bool           // forwarded to an owner of the key
	Proxied          bool           // a read that an owner passed to another replica
	forwarders       netsim.NodeSet // servers that have forwarded a command
	CameBack         bool           // it was forwarded to one of them, where it waits a second time
	Waited           bool           // it had to wait for the writes that it depends on
	Write            causal.Dot     // the write that a PUT or DELETE has made, or zero
	Undone           WriteOrder     // its first revealed write that was dropped after a false sync, or zero
	TombstoneDropped bool           // the key was not found, and its tombstone had been collected

	// An admin request.
	Member     string // address that it refers to
	Result     view.Result
	Index      uint64 // log entry that decided it, according to the response
	Since      uint64 // newest configuration index at invocation
	Unfinished bool   // the change was still in progress when the response arrived
}

// Track makes c the record of the request with the ID c.ID, which must not have been sent yet. Other requests get a
// record when they reach a server.
func (r *Run) Track(c *Call) { r.calls[c.ID] = c }

// CallOf returns the record of a request, or nil if no client has sent it.
func (r *Run) CallOf(id core.RequestID) *Call { return r.calls[id] }

// NameOf returns the display name of a request.
func (r *Run) NameOf(c *Call) string {
	if c.sender != "" {
		return c.sender
	}
	return r.Workload.RequestName(c.ID)
}

// recordDelivery records that a request has reached a server, and returns its record. It returns nil for a duplicate,
// which is an artifact of the simulated network, since a real request has its own connection.
func (r *Run) recordDelivery(s *Server, from netsim.NodeID, request *shell.Request) *Call {
	c := r.calls[request.ID]
	if c == nil {
		c = &Call{ID: request.ID, Target: s.Index, Sent: true, Invoked: r.World.Now(), Member: request.Member, Since: r.Known.newestConfigIndex()}
		if r.Known.Founded {
			_, _, _ = r.Known.Tokens.Merge(&c.Need, request.Tokens, nil, nil) // the server must reject an invalid token
		}
		r.Track(c)
	}
	if c.Delivered {
		return nil
	}
	c.Delivered, c.Request, c.client, c.Server, c.Life, c.Process = true, request, from, s.Index, s.Machine.Incarnation(), s
	r.Known.recordPostedKeys(request)
	if request.Op.IsAdministrative() {
		at, _ := slices.BinarySearchFunc(r.AdminCalls, c, func(a, b *Call) int { return cmp.Compare(a.ID, b.ID) })
		r.AdminCalls = slices.Insert(r.AdminCalls, at, c)
	}
	return c
}

// RecordRevealedToClient records what a client has learned from a response with the given status and token.
func (r *Run) RecordRevealedToClient(status wire.Status, token causal.Vector) {
	r.Known.Witnessed = r.Known.Witnessed || status.Succeeded() // success implies that the cluster has bootstrapped
	r.Known.recordRevealedDots(token)
}

// ObserveResponse records that a client has received a response. It is for the workloads that do not fill in the
// client's side of their calls themselves.
func (r *Run) ObserveResponse(response *shell.Response) {
	c := r.CallOf(response.ID)
	if c.Outcome != Pending {
		return // a duplicate, or the client has given up
	}
	c.Outcome = OutcomeOf(response.Status)
	c.Status = response.Status
	c.Returned = r.World.Now()
	if c.Request.Op.IsAdministrative() {
		r.RecordAdminResponse(c, &response.Response)
		return
	}
	var token causal.Context
	if c.Outcome == Succeeded && !c.Request.Snapshot { // the token of a snapshot is a position
		_, _, _ = r.Known.Tokens.Merge(&token, string(response.Token), nil, nil) // an invalid one fails the client's next request
		r.TokensInUse = true
	}
	r.RecordRevealedToClient(response.Status, token.Vector)
	for _, dot := range token.Vector {
		if w := r.Known.LookupWrite(dot); w != nil {
			w.Told = true
		}
	}
}

// OutcomeOf maps a response status to an outcome.
func OutcomeOf(status wire.Status) Outcome {
	switch {
	case status.RevealsState():
		return Succeeded
	case status == wire.StatusUnknown || status == wire.StatusUnfinished:
		return Unknown
	default:
		return Refused
	}
}

// EquivalentReadStatus returns the status of the read that is equivalent to a response. A write with an unmet condition
// reveals the key's value, like a read.
func EquivalentReadStatus(status wire.Status, value []byte) wire.Status {
	switch {
	case status != wire.StatusUnmet:
		return status
	case len(value) > 0:
		return wire.StatusFound
	default:
		return wire.StatusNotFound
	}
}
