package workload

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

const (
	minBackoff    = 50 * netsim.Millisecond // between two attempts
	maxBackoff    = 400 * netsim.Millisecond
	maxWriteDelay = 2 * netsim.Second // a write that is in transit for longer is rejected, as in package client
	leaveTimeout  = 200 * netsim.Millisecond
)

// Cluster provides the information that real clients get from discovery and from refused connections, and the core of
// a service run.
type Cluster interface {
	// DeadlineTime returns the time that a node offers for deadlines, or zero.
	DeadlineTime(node int) int64
	// IsRunning reports whether a node accepts connections.
	IsRunning(node int) bool
	// MayStayBroken reports whether a node is outside the core of a service run, whose faults have not ended.
	MayStayBroken(node int) bool
}

// Log records the calls of all clients of a run.
type Log struct {
	Nodes       int
	Window      netsim.Time // how long the nodes keep idempotency keys
	BriefWindow netsim.Time // the same for generated keys
	Phases      lab.Phases  // operations that are due at Settled are final reads; all others must have ended by then
	Options     Options
	Cluster     Cluster

	oracle.History
	Attempts []Attempt // by call
	Reshards []Attempt

	sessions int
	requests core.RequestID
	shared   sharedStream
}

// Options describes the behavior that all clients of a run have in common.
type Options struct {
	Authentication Authentication
	// LeavesQueues makes a client leave the queue of a lease when it stops waiting for its turn.
	LeavesQueues bool
	// OmitsGeneratedIDs makes a client send the writes with AutoID without an idempotency key.
	OmitsGeneratedIDs bool
	// Deadlines puts those writes on streams with an end; see deadlines.go.
	Deadlines bool
	// IgnoresUpTo, if not empty, is the last key of another workload, whose keys all precede those of Keys.
	IgnoresUpTo string
}

// Authentication is how the nodes identify the clients.
type Authentication uint8

// The kinds of authentication.
const (
	Anonymous     Authentication = iota // clients send no secrets
	Authenticated                       // all nodes know each client under the same name
	// Securing makes a third of the nodes ignore the clients' secrets, as while a cluster is being secured. The others
	// authenticate them, but under two different names.
	Securing
)

// Attempt holds the details of a call that the oracle does not need.
type Attempt struct {
	Operation int // index in the plan
	Node      int
	At        netsim.Time
	Request   *shell.Request
	Response  *shell.Response // nil if there was none
}

// Client sends the operations of one client, one at a time. It implements netsim.Node.
type Client struct {
	log   *Log
	plan  []lab.Operation
	todo  []int     // indexes into plan
	start time.Time // the wall time at the start of the run

	session int
	token   string
	resume  func() // restores the session after an operation with Request.Aside
	seen    LastSeen
	sent    map[string]*task // writes by the idempotency key that the application chose
	watcher shell.Watcher
	stream  stream

	process   process
	completed []*task // the commands of all its processes that have a definite result

	task    *task
	pending *shell.Request // of the current attempt, or nil between attempts
	call    int            // its index in the log
	wake    netsim.Time    // when the attempt times out, or the next one begins
}

// task is an operation in progress.
type task struct {
	Request
	deadlineState
	operation int
	name      string
	node      int
	deadline  netsim.Time
	timeout   netsim.Time // of one attempt
	backoff   netsim.Time // before the next attempt

	id        string      // the idempotency key, or ""
	idExpires netsim.Time // when retries with it stop
}

// NewClient returns the client with the given index, which runs its operations of plan.
func NewClient(log *Log, plan []lab.Operation, index int) *Client {
	c := &Client{log: log, plan: plan, seen: make(LastSeen), sent: make(map[string]*task)}
	for i := range plan {
		if plan[i].Client == index {
			c.todo = append(c.todo, i)
		}
	}
	c.newSession()
	return c
}

func (c *Client) newSession() {
	c.session, c.token, c.watcher = c.log.sessions, "", shell.Watcher{}
	c.log.sessions++
}

// Start implements netsim.Node.
func (c *Client) Start(now netsim.Clock, out *netsim.Outbox[shell.Packet]) {
	c.start = time.Unix(0, now.Wall-int64(now.Mono))
	c.Wake(now, out)
}

// Wake implements netsim.Node.
func (c *Client) Wake(now netsim.Clock, out *netsim.Outbox[shell.Packet]) {
	if c.pending != nil {
		out.Send(netsim.NodeID(c.task.node), shell.Packet{Cancel: c.pending.ID}, 0)
		c.finishAttempt(now.Mono, nil)
	} else {
		c.sendNext(now, out)
	}
	out.WakeAt(c.wake)
}

// Receive implements netsim.Node.
func (c *Client) Receive(now netsim.Clock, _ netsim.NodeID, p shell.Packet, out *netsim.Outbox[shell.Packet]) {
	if c.pending != nil && p.Response.ID == c.pending.ID {
		c.finishAttempt(now.Mono, p.Response)
		out.WakeAt(c.wake)
	}
}

// sendNext sends the next attempt, of the current operation or of the next one that is due.
func (c *Client) sendNext(now netsim.Clock, out *netsim.Outbox[shell.Packet]) {
	for c.task == nil {
		if len(c.todo) == 0 {
			c.wake = 0
			return
		}
		c.wake = c.plan[c.todo[0]].At
		if c.wake > now.Mono {
			return
		}
		c.task = c.beginTask(c.todo[0], now.Mono)
		c.todo = c.todo[1:]
		if c.task != nil && c.log.Options.Deadlines {
			c.beginDeadlines(c.task, now.Mono, out)
		}
	}
	t := c.task
	call := oracle.Call{
		Name:             t.name,
		Session:          c.session,
		Invoked:          now.Mono.Duration(),
		Returned:         c.log.Phases.End.Duration(),
		Keys:             t.Keys,
		Changes:          t.Changes,
		ID:               t.id,
		Majority:         t.Concern == "majority" || t.Concern == "all",
		RequireQuorum:    t.Changes != nil && !t.isPlain(),
		Strong:           t.Quorum && t.Kind == Read,
		Final:            c.plan[t.operation].At >= c.log.Phases.Settled,
		Delimiter:        t.Delimiter,
		ExpectsRevisions: true,
	}
	if t.Stream && t.id != "" {
		call.Stream = t.id[:strings.LastIndexByte(t.id, '.')]
	}
	c.log.requests++
	write := c.identityAt(t)
	write.Deadline = c.nextDeadline(t, now.Mono)
	c.pending = encode(&call, &t.Request, write)
	c.wake = min(t.deadline, now.Mono+t.timeout)
	c.pending.ID = c.log.requests
	c.pending.Tokens = c.token
	if t.Changes != nil {
		c.pending.Until = now.Wall + int64(maxWriteDelay)
	}
	if t.Garbled {
		c.pending.Tokens += ",garbled"
	}
	if t.Kind == Watch || t.Kind == Snapshot {
		c.pending.Watch = c.watcher.Next(false)
	}
	if t.Kind == List {
		c.pending.Query.After = max(c.pending.Query.After, c.log.Options.IgnoresUpTo)
	}
	attempt := Attempt{Operation: t.operation, Node: t.node, At: now.Mono, Request: c.pending}
	if t.Kind == Reshard {
		c.log.Reshards = append(c.log.Reshards, attempt)
	} else {
		c.call = len(c.log.Calls)
		c.log.Calls = append(c.log.Calls, call)
		c.log.Attempts = append(c.log.Attempts, attempt)
	}
	out.Send(netsim.NodeID(t.node), shell.Packet{Request: c.pending}, 0)
}

// identityAt returns a write with only the fields that identify the client to the node that it is about to contact.
func (c *Client) identityAt(t *task) (w wire.Write) {
	authentication := c.log.Options.Authentication
	if authentication == Anonymous || t.id == "" {
		return w
	}
	client := c.plan[t.operation].Client
	w.Credential = uint64(client + 1)
	w.Client = ClientName(client)
	if authentication == Securing {
		w.Client = [...]string{"", w.Client, "renamed " + w.Client}[t.node%3]
	}
	return w
}

// beginTask returns the task for an operation, or nil if the operation is skipped.
func (c *Client) beginTask(operation int, now netsim.Time) *task {
	o := &c.plan[operation]
	t := &task{
		Request: o.Request.(Request), operation: operation, name: fmt.Sprintf("%s-%d", ClientName(o.Client), o.Number), node: o.Node,
		deadline: now + o.Timeout, timeout: o.Timeout / 2, backoff: minBackoff, idExpires: now + c.log.Window/2,
	}
	if t.Aside && t.Changes != nil && t.ID == "" { // a liveness probe that cannot be retried gets the whole time
		t.timeout = o.Timeout
	}
	if t.Quorum && len(t.Keys) > 1 { // its rounds would start over, whereas a real client keeps the first request open
		t.timeout = o.Timeout
	}
	// A client that is behind its plan skips operations, so that it takes part in each phase.
	if o.At < c.log.Phases.Settled && (now > o.At+LongTimeout || t.deadline > c.log.Phases.Settled-LongTimeout) {
		return nil
	}
	original := c.sent[t.ID]
	if t.Kind == Resend && t.Stream {
		original = c.originalOfLateCopy(o.At)
	}
	switch {
	case original != nil && now >= original.idExpires, original == nil && t.Kind == Resend:
		return nil
	case t.Kind == Resend:
		t.Concern = original.Concern
		t.Quorum = original.Quorum
		t.idExpires = original.idExpires
		t.Changes = slices.Clone(original.Changes)
		if t.Reversed {
			slices.Reverse(t.Changes)
		}
	case t.Kind == Write:
		t.Changes = c.seen.Fill(t.Changes)
		if t.Changes == nil {
			return nil
		}
		if original != nil {
			t.idExpires = original.idExpires
		} else if t.ID != "" && t.ID != AutoID {
			c.sent[t.ID] = t
		}
	case t.Kind == List, t.Kind == Watch:
		t.Keys = t.ListedKeys()
	case t.Kind == Snapshot:
		t.Keys = Keys()
		t.Aside = true
	}
	switch t.id = t.ID; {
	case t.Kind == Resend:
		t.id = original.id
		t.lastSent = original.lastSent
	case t.ID == AutoID && c.log.Options.OmitsGeneratedIDs:
		t.id = ""
	case t.Shared:
		t.id = c.log.shared.next(operation)
		t.idExpires = now + c.log.BriefWindow/2
	case t.Stream:
		t.id = c.stream.next(o.Client)
		t.idExpires = now + c.log.BriefWindow/2
	case t.ID == AutoID:
		t.id = wire.GeneratedIDPrefix + t.name
		t.idExpires = now + c.log.BriefWindow/2
	}
	if c.resume != nil {
		c.resume()
	}
	c.resume = nil
	if t.Aside {
		session := c.session
		token := c.token
		c.resume = func() {
			c.session = session
			c.token = token
			c.watcher = shell.Watcher{}
		}
	}
	if t.Fresh || t.Aside {
		c.newSession()
	}
	return t
}

// finishAttempt ends the current attempt, and decides whether to retry. response is nil after a timeout.
func (c *Client) finishAttempt(now netsim.Time, response *shell.Response) {
	t := c.task
	request := c.pending
	c.pending = nil
	c.wake = now + netsim.Microsecond // the oracle needs the next call to begin later
	if t.Kind == Reshard {
		c.task = nil
		return
	}
	if (t.Kind == Watch || t.Kind == Snapshot) && response != nil {
		response = c.watcher.Apply(response)
		response.Entries = slices.DeleteFunc(response.Entries, func(e wire.Entry) bool {
			return string(e.Key) <= c.log.Options.IgnoresUpTo
		})
	}
	call := &c.log.Calls[c.call]
	call.Returned = now.Duration()
	c.log.Attempts[c.call].Response = response
	if response != nil && t.Kind == Wait {
		decodeWait(response, &t.Request, call)
	} else if response != nil {
		decode(response, request, call, c.start)
	}
	retry := call.Status == oracle.Rejected
	switch {
	case call.Status.Definite():
		c.token = string(response.Token)
		c.seen.Remember(call)
		c.completeOnStream(t)
	case call.Status == oracle.Unknown:
		retry = t.Changes == nil || t.id != ""
	}
	if !retry || t.Once || now+t.backoff >= t.deadline || t.id != "" && now+t.backoff >= t.idExpires {
		c.task = nil
		if retry && t.ticket != 0 && !t.leaves && c.log.Options.LeavesQueues {
			c.task = t.leaveQueue(now)
		}
		return
	}
	c.wake = now + t.backoff
	t.backoff = min(2*t.backoff, maxBackoff)
	if response == nil || c.plan[t.operation].Timeout < LongTimeout { // with the long timeout, it stays with a node that responds
		t.node = c.nextNode(t)
	}
}

// completeOnStream records that t has a definite result, if it is a call on a stream.
func (c *Client) completeOnStream(t *task) {
	if !t.Stream || t.Kind != Write {
		return
	}
	switch {
	case t.Shared:
		c.log.shared.completed++
	case t.allowance != 0:
		c.completeOnProcess(t)
	default:
		c.stream.complete(t)
	}
}

// leaveQueue returns the task that gives up the ticket of a Wait. It has one attempt.
func (t *task) leaveQueue(now netsim.Time) *task {
	leave := *t
	leave.leaves = true
	leave.Once = true
	leave.deadline = now + leaveTimeout
	return &leave
}

// nextNode returns the node for the next attempt of t. An operation with the long timeout skips the nodes that refuse
// connections, as a real client does, since it has time for only one more attempt. A probe stays within the core.
func (c *Client) nextNode(t *task) int {
	if c.plan[t.operation].Timeout >= LongTimeout {
		for i := range c.log.Nodes {
			if node := (t.node + 1 + i) % c.log.Nodes; c.log.Cluster.IsRunning(node) && !c.log.Cluster.MayStayBroken(node) {
				return node
			}
		}
	}
	return (t.node + 1) % c.log.Nodes
}

// isPlainReset reports whether changes are a single PUT or DELETE without a condition.
func isPlainReset(changes []oracle.Change) bool {
	return len(changes) == 1 && !oracle.NeedsQuorum(changes) && (changes[0].Action == oracle.Put || changes[0].Action == oracle.Delete)
}

// Inside implements lab.Inspectable.
func (c *Client) Inside() []string {
	if c.pending == nil {
		return nil
	}
	return []string{"waiting for the response to " + c.log.Calls[c.call].Name}
}
