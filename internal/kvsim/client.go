package kvsim

import (
	"strconv"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// opOutcome says how an operation ended for its client. The zero value: not yet.
type opOutcome uint8

const (
	pending opOutcome = iota
	succeeded
	refused  // nothing happened, and nothing will
	unknown  // the answer says that the outcome is unknown
	timedOut // the client gave up waiting
	skipped  // never asked: the client thought better of it
)

// opState is what became of an operation of the plan.
type opState struct {
	sent          bool
	delivered     bool
	hungUp        bool // the connection has ended
	replies       int
	forwarded     bool   // sent on to an owner of the key
	counter       uint64 // of the latest forward of the server that is asked
	target        int32  // the server that is asked
	member        string // address that an administrative request is about
	proxied       bool   // a read that an owner passed to a sibling
	denied        bool   // an answer that nobody waited for says that it did not run
	waited        bool   // parked until its dependencies came
	waitExplained bool   // it was explained why it waits

	server  int         // that got the request
	life    view.LifeID // of that server then
	process *server     // of that server then

	invoked, returned netsim.Time
	outcome           opOutcome
	status            wire.Status
	result            view.Result    // of an administrative request
	index             uint64         // of the entry of the log that decided it, as its answer says
	since, known      uint64         // index of the newest configuration when it was asked, and when it was answered
	dot               causal.Dot     // that the answer names
	need              causal.Context // what the tokens of the request meant
	token             string         // of the answer
	got               causal.Context // what that token means
	tokenErr          error          // why the token means nothing
	tombstoneDropped  bool           // the answer found nothing, where there had been a deletion
	expects           expectation    // of a conditional write
	observed          string         // value that the answer shows the key to have; "": none
	keys              int            // on a page
}

// client is one client of the store: a sequence of sessions, one operation after the other. Faults do
// not reach it.
type client struct {
	run        *run
	index      int
	operations []int32 // of run.plan, in order
	next       int     // in operations
	waiting    bool    // for the answer to operations[next]
	deadline   netsim.Time

	session      int               // of the history
	last, before int32             // operations whose tokens it keeps, -1 for none
	seen         map[string]string // values of keys that it writes under conditions
	cursor       listCursor
	txnState     txnState
	replicas     map[topic]watchReplica
}

// Start implements netsim.Node.
func (c *client) Start(now netsim.Clock, out *netsim.Outbox[Packet]) { c.proceed(now, out) }

// Wake implements netsim.Node.
func (c *client) Wake(now netsim.Clock, out *netsim.Outbox[Packet]) { c.proceed(now, out) }

// Receive implements netsim.Node.
func (c *client) Receive(now netsim.Clock, from netsim.NodeID, packet Packet, out *netsim.Outbox[Packet]) {
	response := &packet.response.response
	if !c.waiting || core.RequestID(c.operations[c.next]+1) != response.ID {
		c.handleLateResponse(response)
		return // the client gave up waiting for this one
	}
	c.handleResponse(now, int(from), packet.response)
	c.proceed(now, out)
}

// proceed does what is due and sets the timer for what comes next.
func (c *client) proceed(now netsim.Clock, out *netsim.Outbox[Packet]) {
	if c.waiting && now.Mono >= c.deadline {
		c.hangUp(out)
		c.expire(now)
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

// sendNext sends the next operation; false: it is withheld.
func (c *client) sendNext(now netsim.Clock, out *netsim.Outbox[Packet]) bool {
	r := c.run
	number := c.operations[c.next]
	plan, f := &r.plan[number], &r.opStates[number]
	node := r.target(number)
	f.target = int32(node)
	// A client that is far behind its plan leaves the rest out; who runs a store that has healed only repairs it.
	// Where much is lost for good, nodes may wait for it longer than the client.
	wait := plan.Timeout
	if r.unrecoverable() != "" {
		wait = max(wait, netsim.Time(r.scenario.Core.DependencyWait+r.scenario.Core.ForwardTimeout)+netsim.Second)
	}
	if r.scenario.Workload.Conditional > 0 { // which takes longer: others are to have heard of the last write
		wait += 3 * netsim.Second
	}
	late := now.Mono+wait >= r.scenario.Settled || plan.Op.Administers() && now.Mono >= r.scenario.ChaosEnd
	if number < r.repairs && late || c.skipsTxn(plan, now.Mono) {
		f.outcome = skipped
		c.next++
		return false
	}
	if plan.Op.Administers() {
		return c.administer(now, number, out)
	}
	if r.isAudit(number) {
		r.beginAudit()
		c.last, c.before = r.auditTokenSource(number), -1
	} else if plan.Fresh && c.last >= 0 {
		c.newSession()
	}
	tokens := ""
	if plan.Op.Follows() || r.isAudit(number) {
		tokens = c.tokensFor(number)
	}
	f.sent, f.invoked = true, now.Mono
	c.waiting, c.deadline = true, now.Mono+plan.Timeout
	r.requests[number].request = core.Request{
		ID: core.RequestID(number + 1), Op: plan.Op, Key: plan.Key, Tokens: tokens, Shard: plan.Shard, Copies: plan.Copies, TTL: plan.TTL,
	}
	if plan.Op == wire.OpPut {
		r.requests[number].request.Value = []byte(plan.Value)
	}
	if plan.Op == wire.OpList {
		c.fillListRequest(number)
		if r.isAudit(number) && r.lostQuorum() { // a value may follow a write that nobody can declare lost: the page ends torn
			c.deadline += completionTimeout
		}
	}
	if c.fillCondition(number); plan.Op == wire.OpChange {
		c.fillTxnRequest(number)
	}
	r.checkRules(atAsk, observation{number: number})
	out.Send(netsim.NodeID(node), Packet{request: &r.requests[number]}, 0)
	return true
}

// newSession forgets the tokens, and begins a new session.
func (c *client) newSession() {
	c.session = c.run.history.begin(sessionName(c.index, len(c.run.history.sessions)))
	c.last, c.before = -1, -1
}

// administer sends an administrative request; false: it is withheld.
func (c *client) administer(now netsim.Clock, number int32, out *netsim.Outbox[Packet]) bool {
	r := c.run
	plan, f := &r.plan[number], &r.opStates[number]
	address, ok := r.address(plan)
	if !ok {
		f.outcome = skipped
		c.next++
		return false
	}
	f.member = address
	if plan.Op == wire.OpRemove {
		r.removing[r.serverAt(address)] = true
	}
	f.sent, f.invoked, f.since = true, now.Mono, r.oracle.index()
	c.waiting, c.deadline = true, now.Mono+plan.Timeout
	r.requests[number].request = core.Request{
		ID: core.RequestID(number + 1), Op: plan.Op, Member: address, Shard: plan.Shard, Count: plan.Count,
	}
	out.Send(netsim.NodeID(f.target), Packet{request: &r.requests[number]}, 0)
	return true
}

// sessionName tells the sessions of one client apart by the number that the history gives them.
func sessionName(client, session int) string {
	if client == session {
		return clientName(client)
	}
	return clientName(client) + strconv.Itoa(session)
}

// expire gives up on the current operation.
func (c *client) expire(now netsim.Clock) {
	number := c.finish(now, timedOut)
	c.run.ended(number, nil)
	if c.run.isAudit(number) {
		c.run.checkRules(atAudit, observation{number: number})
	} else if c.run.plan[number].Op.Writes() {
		c.run.record(c.session, number, nil, checker.Indeterminate)
	}
}

// current is the operation whose answer the client waits for.
func (c *client) current() int32 {
	if !c.waiting {
		return -1
	}
	return c.operations[c.next]
}

func (c *client) finish(now netsim.Clock, how opOutcome) int32 {
	number := c.operations[c.next]
	f := &c.run.opStates[number]
	f.outcome, f.returned = how, now.Mono
	c.waiting = false
	c.next++
	return number
}

// outcomeOf is how an operation ended that is answered so.
func outcomeOf(status wire.Status) opOutcome {
	switch {
	case status.Tells():
		return succeeded
	case status == wire.StatusUnknown || status == wire.StatusUnfinished:
		return unknown
	default:
		return refused
	}
}

// handleResponse takes the answer to the current operation.
func (c *client) handleResponse(now netsim.Clock, server int, answer *clientResponse) {
	r := c.run
	response := &answer.response
	how := outcomeOf(response.Status)
	number := c.finish(now, how)
	if r.plan[number].Op.Administers() {
		r.recordAdminResponse(number, response)
		return
	}
	if !r.isAudit(number) && r.plan[number].Op.OnKey() { // before it is judged: the history tells a failure best
		switch how {
		case succeeded:
			r.record(c.session, number, response, checker.Acknowledged)
		case unknown:
			r.record(c.session, number, nil, checker.Indeterminate)
		case pending, refused, timedOut, skipped:
		}
	}
	if r.plan[number].Kind == listChanges {
		whole := *answer
		answer, response = &whole, &whole.response
		c.applyWatchEvents(topicOf(&r.plan[number]), response)
	}
	if r.scenario.Workload.Conditional > 0 && how == succeeded {
		c.recordValue(number, response)
	}
	if how == succeeded && r.plan[number].isTxn() {
		c.recordTxnResponse(number, response)
	}
	r.ended(number, response)
	r.answered(server, number, answer)
	if how == succeeded && r.plan[number].Op == wire.OpList {
		c.recordPage(number, response)
	}
	if how == succeeded && !r.stopped() && !r.isAudit(number) && r.plan[number].Op.Follows() {
		c.before, c.last = c.last, number
		r.withTokens = append(r.withTokens, number)
	}
}

// hangsUp tells whether clients close their connections.
func (s *Scenario) hangsUp() bool {
	return s.Varies || s.GivenUp > 0 || s.Workload.Listing.Num > 0 || s.Workload.Conditional > 0 || hasTxns(s)
}

// hangUp tells the server that is asked that nobody waits for the answer.
func (c *client) hangUp(out *netsim.Outbox[Packet]) {
	if number := c.operations[c.next]; c.run.scenario.hangsUp() {
		out.Send(netsim.NodeID(c.run.opStates[number].target), Packet{cancelled: core.RequestID(number + 1)}, 0)
	}
}

// handleLateResponse takes an answer that comes when its client has hung up. It is as true as any.
func (c *client) handleLateResponse(response *core.Response) {
	r, number := c.run, int32(response.ID)-1
	if r.scenario.hangsUp() {
		r.checkRules(atLateAnswer, observation{number: number, response: response})
		r.opStates[number].denied = r.opStates[number].denied || outcomeOf(response.Status) == refused
	}
}

// ended tells the rules that an operation is over; the response is nil if the client gave up.
// Nobody owes a service to a wrong token, or to a question about a shard that does not exist.
func (r *run) ended(number int32, response *core.Response) {
	if plan := &r.plan[number]; plan.Sends.isWrong() || isQuestion(plan.Op) && response != nil && response.Status == wire.StatusNoShard {
		return
	}
	if s := r.opStates[number].process; s != nil && !r.isAudit(number) {
		r.checkRules(atEnding, observation{server: s, number: number, response: response})
	}
}
