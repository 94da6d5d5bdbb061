package invariants

import (
	"strconv"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// opState is the progress and result of one planned operation.
type opState struct {
	harness.Call
	denied        bool // a late response reported that the operation had no effect
	waitExplained bool // the failure trace already explains why it waits

	dot      causal.Dot      // version named by the response
	token    string          // token of the response
	got      causal.Context  // causal context of that token
	tokenErr error           // why the token could not be decoded
	expects  valueCondition  // condition of a conditional write
	observed string          // the key's value according to the response; "" if none
	page     *shell.Response // the response to a listing; for a watch, with the client's whole copy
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
	changes      changeState
	watchers     map[watchTopic]*shell.Watcher
}

// Start implements netsim.Node.
func (c *client) Start(now netsim.Clock, out *shell.Outbox) { c.advance(now, out) }

// Wake implements netsim.Node.
func (c *client) Wake(now netsim.Clock, out *shell.Outbox) { c.advance(now, out) }

// Receive implements netsim.Node.
func (c *client) Receive(now netsim.Clock, _ netsim.NodeID, packet shell.Packet, out *shell.Outbox) {
	response := &packet.Response.Response
	if !c.waiting || core.RequestID(c.operations[c.next]+1) != response.ID {
		c.handleLateResponse(response)
		return // the request has already timed out
	}
	c.handleResponse(now, packet.Response)
	c.advance(now, out)
}

// advance handles a timeout, sends the next operation if it is due, and sets the timer.
func (c *client) advance(now netsim.Clock, out *shell.Outbox) {
	if c.waiting && now.Mono >= c.deadline {
		c.disconnect(out)
		c.timeOutOperation(now)
	}
	if !c.waiting && c.next < len(c.operations) {
		number := c.operations[c.next]
		due := c.run.plan[number].At
		if c.run.isAudit(number) {
			due = max(due, c.run.SettlesAt())
		}
		if due > now.Mono {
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
func (c *client) sendNext(now netsim.Clock, out *shell.Outbox) bool {
	r := c.run
	number := c.operations[c.next]
	plan := &r.plan[number]
	f := &r.opStates[number]
	f.Target = plan.Node
	if r.isAudit(number) {
		f.Target = r.NextMember(plan.Node)
	}
	// A client that is far behind its plan skips the rest. After unrecoverable losses, nodes may wait longer than the
	// client does.
	wait := plan.Timeout
	if r.Impact.MayNeedRecovery {
		wait = max(wait, netsim.Time(r.scenario.Core.DependencyWait+r.scenario.Core.ForwardTimeout)+netsim.Second)
	}
	if r.scenario.Workload.Conditional > 0 { // these take longer, because other replicas must learn of the last write
		wait += 3 * netsim.Second
	}
	if number < r.repairs && now.Mono+wait >= r.scenario.Settled {
		f.Outcome = harness.Skipped
		c.next++
		return false
	}
	if plan.Op.IsAdministrative() {
		return c.sendAdminRequest(now, number, out)
	}
	var value []byte
	if plan.Op == wire.OpPut {
		value = []byte(plan.Value)
	}
	if plan.Op == wire.OpChange {
		value = c.encodeChange(plan)
		if value == nil {
			f.Outcome = harness.Skipped
			c.next++
			return false
		}
	}
	if r.isAudit(number) {
		r.Settle()
		c.last = r.auditTokenSource(number)
		c.before = -1
	} else if plan.Fresh && c.last >= 0 {
		c.newSession()
	}
	tokens := ""
	if plan.Op.IsCausallyConsistent() || r.isAudit(number) {
		tokens = c.tokensFor(number)
	}
	f.Sent = true
	f.Invoked = now.Mono
	c.waiting = true
	c.deadline = now.Mono + plan.Timeout
	r.requests[number] = shell.Request{Request: core.Request{
		ID:     core.RequestID(number + 1),
		Op:     plan.Op,
		Key:    plan.Key,
		Value:  value,
		Tokens: tokens,
		Shard:  plan.Shard,
		Copies: plan.Copies,
		TTL:    plan.TTL,
	}}
	if plan.Op == wire.OpChange {
		r.requests[number].Key = ""
	}
	if plan.Op == wire.OpList {
		c.fillListRequest(number)
	}
	c.fillCondition(number)
	r.CheckRules(harness.AtClientSend, harness.Observation{Number: number})
	out.Send(netsim.NodeID(f.Target), shell.Packet{Request: &r.requests[number]}, 0)
	return true
}

// newSession discards the client's tokens and starts a new session.
func (c *client) newSession() {
	c.session = c.run.history.beginSession(sessionName(c.index, len(c.run.history.sessions)))
	c.last, c.before = -1, -1
}

// sendAdminRequest sends an admin request. It returns false if the request is skipped.
func (c *client) sendAdminRequest(now netsim.Clock, opIndex int32, out *shell.Outbox) bool {
	r := c.run
	if c.deadline, c.waiting = r.SendAdminRequest(now.Mono, &r.opStates[opIndex].Call, new(r.plan[opIndex].adminOperation()), out); !c.waiting {
		c.next++
	}
	return c.waiting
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
	number := c.finishOperation(now, harness.TimedOut)
	c.run.checkEndedOperation(number, nil)
	if c.run.isAudit(number) {
		c.run.CheckRules(harness.AtAudit, harness.Observation{Number: number})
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

func (c *client) finishOperation(now netsim.Clock, outcome harness.Outcome) int32 {
	number := c.operations[c.next]
	f := &c.run.opStates[number]
	f.Outcome, f.Returned = outcome, now.Mono
	c.waiting = false
	c.next++
	return number
}

// handleResponse processes the response to the current operation.
func (c *client) handleResponse(now netsim.Clock, received *shell.Response) {
	r := c.run
	response := &received.Response
	how := harness.OutcomeOf(response.Status)
	number := c.finishOperation(now, how)
	if r.plan[number].Op.IsAdministrative() {
		r.RecordAdminResponse(&r.opStates[number].Call, response)
		return
	}
	if !r.isAudit(number) && r.plan[number].Op.AppliesToKey() { // record before checking, since the history explains a failure best
		switch how {
		case harness.Succeeded:
			r.recordInHistory(c.session, number, response, checker.Acknowledged)
		case harness.Unknown:
			r.recordInHistory(c.session, number, nil, checker.Indeterminate)
		case harness.Pending, harness.Refused, harness.TimedOut, harness.Skipped:
		}
	}
	if r.plan[number].Op == wire.OpList {
		c.recordPage(number, received)
	}
	if r.scenario.SendsChanges && how == harness.Succeeded {
		c.recordChangeResponse(number, received)
	} else if r.scenario.Workload.Conditional > 0 && how == harness.Succeeded {
		c.recordValue(number, response)
	}
	r.checkEndedOperation(number, response)
	r.observeResponse(number, response)
	if how == harness.Succeeded && !r.IsStopped() && !r.isAudit(number) && r.plan[number].Op.IsCausallyConsistent() {
		c.before, c.last = c.last, number
		r.withTokens, r.TokensInUse = append(r.withTokens, number), true
	}
}

// disconnectsOnTimeout reports whether clients close their connection on a timeout.
func (s *Scenario) disconnectsOnTimeout() bool {
	return s.SendsChanges || s.VariesSettings || s.MaxLateWriteDelay > 0 || s.Workload.Listing.Num > 0 || s.Workload.Conditional > 0
}

// disconnect notifies the target server that the client is no longer waiting.
func (c *client) disconnect(out *shell.Outbox) {
	if number := c.operations[c.next]; c.run.scenario.disconnectsOnTimeout() {
		out.Send(netsim.NodeID(c.run.opStates[number].Target), shell.Packet{Cancel: core.RequestID(number + 1)}, 0)
	}
}

// handleLateResponse processes a response that arrives after the client has disconnected. The rules require it to be as
// correct as a timely response.
func (c *client) handleLateResponse(response *core.Response) {
	r, number := c.run, int32(response.ID)-1
	if r.scenario.disconnectsOnTimeout() {
		r.CheckRules(harness.AtLateResponse, harness.Observation{Number: number, Response: response})
		r.opStates[number].denied = r.opStates[number].denied || harness.OutcomeOf(response.Status) == harness.Refused
	}
}

// checkEndedOperation runs the rules for a completed operation. response is nil if the client timed out. Requests with
// an invalid token and queries about a nonexistent shard are skipped, since they have no service guarantee.
func (r *run) checkEndedOperation(opIndex int32, response *core.Response) {
	if plan := &r.plan[opIndex]; plan.Sends.isInvalid() || isClusterQuery(plan.Op) && response != nil && response.Status == wire.StatusNoShard {
		return
	}
	if s := r.opStates[opIndex].Process; s != nil && !r.isAudit(opIndex) {
		r.CheckRules(harness.AtOperationEnd, harness.Observation{Server: s, Number: opIndex, Response: response})
	}
}

// observeResponse runs the rules for a response that its client was waiting for, and records the writes that the
// response reveals.
func (r *run) observeResponse(opIndex int32, response *core.Response) {
	f := &r.opStates[opIndex]
	f.token = string(response.Token)
	f.Status = response.Status
	f.dot = response.Dot
	f.got = causal.Context{Vector: f.got.Vector[:0]}
	r.scratch, r.vector, f.tokenErr = r.Known.Tokens.Merge(&f.got, f.token, r.scratch, r.vector)
	page := r.plan[opIndex].Op == wire.OpList && response.Status == wire.StatusAnswered
	observation := harness.Observation{Response: response, Number: opIndex, Token: &f.got}
	if !r.CheckRules(harness.AtClientResponse|harness.AtPage.OnlyIf(page), observation) {
		return
	}
	r.RecordRevealedToClient(response.Status, f.got.Vector)
	if r.isAudit(opIndex) {
		r.CheckRules(harness.AtAudit, harness.Observation{Number: opIndex, Response: response})
	}
}
