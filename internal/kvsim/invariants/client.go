package invariants

import (
	"strconv"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// opOutcome is how an operation ended, from its client's point of view. The zero value is pending.
type opOutcome uint8

const (
	pending opOutcome = iota
	succeeded
	refused  // had no effect, and never will
	unknown  // the response says that the outcome is unknown
	timedOut // the client gave up waiting
	skipped  // never sent
)

// opState is the progress and result of one planned operation.
type opState struct {
	sent          bool
	delivered     bool
	hungUp        bool // the client closed the connection
	replies       int
	forwarded     bool   // forwarded to an owner of the key
	target        int32  // server to which the request is sent
	member        string // address that an admin request refers to
	proxied       bool   // a read that an owner passed to another replica
	denied        bool   // a late response reported that the operation had no effect
	waited        bool   // it had to wait for the writes that it depends on
	waitExplained bool   // the failure trace already explains why it waits

	server  int                // server that received the request
	life    view.IncarnationID // incarnation of that server at that time
	process *server            // process of that server at that time

	invoked, returned netsim.Time
	outcome           opOutcome
	status            wire.Status
	result            view.Result     // result of an admin request
	index             uint64          // log entry that decided it, according to the response
	since             uint64          // newest configuration index at invocation
	unfinished        bool            // the admin change was still in progress when the response arrived
	dot               causal.Dot      // version named by the response
	need              causal.Context  // causal context of the request's tokens
	token             string          // token of the response
	got               causal.Context  // causal context of that token
	tokenErr          error           // why the token could not be decoded
	tombstoneDropped  bool            // the key was not found, and its tombstone had been collected
	expects           valueCondition  // condition of a conditional write
	observed          string          // the key's value according to the response; "" if none
	page              *shell.Response // the response to a listing; for a watch, with the client's whole copy
}

// client is a simulated client. It runs a sequence of sessions, one operation at a time. Faults do not affect it.
type client struct {
	run        *run
	index      int
	operations []int32 // indexes into run.plan, in order
	next       int     // index into operations
	waiting    bool    // true while it awaits the response to operations[next]
	deadline   netsim.Time

	session      int               // current session in the history
	last, before int32             // the last two operations that returned tokens, or -1
	seen         map[string]string // last seen values, for conditional writes
	cursor       listCursor
	watchers     map[watchTopic]*shell.Watcher
}

// Start implements netsim.Node.
func (c *client) Start(now netsim.Clock, out *netsim.Outbox[Packet]) { c.advance(now, out) }

// Wake implements netsim.Node.
func (c *client) Wake(now netsim.Clock, out *netsim.Outbox[Packet]) { c.advance(now, out) }

// Receive implements netsim.Node.
func (c *client) Receive(now netsim.Clock, _ netsim.NodeID, packet Packet, out *netsim.Outbox[Packet]) {
	response := &packet.Response.Response
	if !c.waiting || core.RequestID(c.operations[c.next]+1) != response.ID {
		c.handleLateResponse(response)
		return // the request has already timed out
	}
	c.handleResponse(now, packet.Response)
	c.advance(now, out)
}

// advance handles a timeout, sends the next operation if it is due, and sets the timer.
func (c *client) advance(now netsim.Clock, out *netsim.Outbox[Packet]) {
	if c.waiting && now.Mono >= c.deadline {
		c.disconnect(out)
		c.timeOutOperation(now)
	}
	if !c.waiting && c.next < len(c.operations) {
		if due := c.run.plan[c.operations[c.next]].At; due > now.Mono {
			out.WakeAt(due)
			return
		}
		if !c.sendNext(now, out) {
			out.WakeAt(now.Mono)
			return
		}
	}
	if c.waiting {
		out.WakeAt(c.deadline)
	}
}

// sendNext sends the next operation. It returns false if the operation is skipped.
func (c *client) sendNext(now netsim.Clock, out *netsim.Outbox[Packet]) bool {
	r := c.run
	number := c.operations[c.next]
	plan, f := &r.plan[number], &r.opStates[number]
	node := r.targetServer(number)
	f.target = int32(node)
	// A client that is far behind its plan skips the rest, and after the faults end operators send only repairs.
	// After unrecoverable losses, nodes may wait longer than the client does.
	wait := plan.Timeout
	if r.describeUnrecoverableDamage() != "" {
		wait = max(wait, netsim.Time(r.scenario.Core.DependencyWait+r.scenario.Core.ForwardTimeout)+netsim.Second)
	}
	if r.scenario.Workload.Conditional > 0 { // these take longer, because other replicas must learn of the last write
		wait += 3 * netsim.Second
	}
	late := now.Mono+wait >= r.scenario.Settled || plan.Op.IsAdministrative() && now.Mono >= r.scenario.ChaosEnd
	if number < r.repairs && late {
		f.outcome = skipped
		c.next++
		return false
	}
	if plan.Op.IsAdministrative() {
		return c.sendAdminRequest(now, number, out)
	}
	if r.isAudit(number) {
		r.beginAudit()
		c.last, c.before = r.auditTokenSource(number), -1
	} else if plan.Fresh && c.last >= 0 {
		c.newSession()
	}
	tokens := ""
	if plan.Op.IsCausallyConsistent() || r.isAudit(number) {
		tokens = c.tokensFor(number)
	}
	f.sent, f.invoked = true, now.Mono
	c.waiting, c.deadline = true, now.Mono+plan.Timeout
	r.requests[number] = shell.Request{Request: core.Request{
		ID: core.RequestID(number + 1), Op: plan.Op, Key: plan.Key, Tokens: tokens, Shard: plan.Shard, Copies: plan.Copies, TTL: plan.TTL,
	}}
	if plan.Op == wire.OpPut {
		r.requests[number].Value = []byte(plan.Value)
	}
	if plan.Op == wire.OpList {
		c.fillListRequest(number)
		if r.isAudit(number) && r.hasLostQuorum() { // a value may depend on a write that cannot be declared lost, so the page stays causally incomplete
			c.deadline += completionTimeout
		}
	}
	c.fillCondition(number)
	r.checkRules(atClientSend, observation{number: number})
	out.Send(netsim.NodeID(node), Packet{Request: &r.requests[number]}, 0)
	return true
}

// newSession discards the client's tokens and starts a new session.
func (c *client) newSession() {
	c.session = c.run.history.beginSession(sessionName(c.index, len(c.run.history.sessions)))
	c.last, c.before = -1, -1
}

// sendAdminRequest sends an admin request. It returns false if the request is skipped.
func (c *client) sendAdminRequest(now netsim.Clock, opIndex int32, out *netsim.Outbox[Packet]) bool {
	r := c.run
	plan, f := &r.plan[opIndex], &r.opStates[opIndex]
	address, ok := r.adminSubjectAddress(plan)
	if !ok {
		f.outcome = skipped
		c.next++
		return false
	}
	f.member = address
	if plan.Op == wire.OpRemove {
		r.removing[r.serverAt(address)] = true
	}
	f.sent, f.invoked, f.since = true, now.Mono, r.oracle.newestConfigIndex()
	c.waiting, c.deadline = true, r.adminDeadline(opIndex, now.Mono)
	r.requests[opIndex] = shell.Request{Request: core.Request{
		ID: core.RequestID(opIndex + 1), Op: plan.Op, Member: address, Shard: plan.Shard, Count: plan.Count,
	}}
	out.Send(netsim.NodeID(f.target), Packet{Request: &r.requests[opIndex]}, 0)
	return true
}

// sessionName names a session of a client, using the session's number in the history.
func sessionName(client, session int) string {
	if client == session {
		return clientName(client)
	}
	return clientName(client) + strconv.Itoa(session)
}

// timeOutOperation times out the current operation.
func (c *client) timeOutOperation(now netsim.Clock) {
	number := c.finishOperation(now, timedOut)
	c.run.checkEndedOperation(number, nil)
	if c.run.isAudit(number) {
		c.run.checkRules(atAudit, observation{number: number})
	} else if c.run.plan[number].Op.Writes() {
		c.run.recordInHistory(c.session, number, nil, checker.Indeterminate)
	}
}

// currentOperation returns the operation that the client is waiting for, or -1.
func (c *client) currentOperation() int32 {
	if !c.waiting {
		return -1
	}
	return c.operations[c.next]
}

func (c *client) finishOperation(now netsim.Clock, outcome opOutcome) int32 {
	number := c.operations[c.next]
	f := &c.run.opStates[number]
	f.outcome, f.returned = outcome, now.Mono
	c.waiting = false
	c.next++
	return number
}

// outcomeOf maps a response status to an outcome.
func outcomeOf(status wire.Status) opOutcome {
	switch {
	case status.RevealsState():
		return succeeded
	case status == wire.StatusUnknown || status == wire.StatusUnfinished:
		return unknown
	default:
		return refused
	}
}

// handleResponse processes the response to the current operation.
func (c *client) handleResponse(now netsim.Clock, received *shell.Response) {
	r := c.run
	response := &received.Response
	how := outcomeOf(response.Status)
	number := c.finishOperation(now, how)
	if r.plan[number].Op.IsAdministrative() {
		r.recordAdminResponse(number, response)
		return
	}
	if !r.isAudit(number) && r.plan[number].Op.AppliesToKey() { // record before checking, since the history explains a failure best
		switch how {
		case succeeded:
			r.recordInHistory(c.session, number, response, checker.Acknowledged)
		case unknown:
			r.recordInHistory(c.session, number, nil, checker.Indeterminate)
		case pending, refused, timedOut, skipped:
		}
	}
	if r.plan[number].Op == wire.OpList {
		c.recordPage(number, received)
	}
	if r.scenario.Workload.Conditional > 0 && how == succeeded {
		c.recordValue(number, response)
	}
	r.checkEndedOperation(number, response)
	r.observeResponse(number, response)
	if how == succeeded && !r.isStopped() && !r.isAudit(number) && r.plan[number].Op.IsCausallyConsistent() {
		c.before, c.last = c.last, number
		r.withTokens = append(r.withTokens, number)
	}
}

// disconnectsOnTimeout reports whether clients close their connection on a timeout.
func (s *Scenario) disconnectsOnTimeout() bool {
	return s.VariesSettings || s.MaxLateWriteDelay > 0 || s.Workload.Listing.Num > 0 || s.Workload.Conditional > 0
}

// disconnect notifies the target server that the client is no longer waiting.
func (c *client) disconnect(out *netsim.Outbox[Packet]) {
	if number := c.operations[c.next]; c.run.scenario.disconnectsOnTimeout() {
		out.Send(netsim.NodeID(c.run.opStates[number].target), Packet{Cancel: core.RequestID(number + 1)}, 0)
	}
}

// handleLateResponse processes a response that arrives after the client has disconnected. The rules require it to be as
// correct as a timely response.
func (c *client) handleLateResponse(response *core.Response) {
	r, number := c.run, int32(response.ID)-1
	if r.scenario.disconnectsOnTimeout() {
		r.checkRules(atLateResponse, observation{number: number, response: response})
		r.opStates[number].denied = r.opStates[number].denied || outcomeOf(response.Status) == refused
	}
}

// checkEndedOperation runs the rules for a completed operation. response is nil if the client timed out. Requests with
// an invalid token and queries about a nonexistent shard are skipped, since they have no service guarantee.
func (r *run) checkEndedOperation(opIndex int32, response *core.Response) {
	if plan := &r.plan[opIndex]; plan.Sends.isInvalid() || isClusterQuery(plan.Op) && response != nil && response.Status == wire.StatusNoShard {
		return
	}
	if s := r.opStates[opIndex].process; s != nil && !r.isAudit(opIndex) {
		r.checkRules(atOperationEnd, observation{server: s, number: opIndex, response: response})
	}
}
