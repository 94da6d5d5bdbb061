package bystander

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

const (
	// TimeLimit is the time in which an operation must succeed while the cluster has its quorums.
	TimeLimit = 4 * netsim.Second

	attemptTimeout = TimeLimit / 2
	briefTimeout   = netsim.Second / 2 // of an attempt at a broken node
	backoff        = 100 * netsim.Millisecond

	// firstID is between the request IDs of the other clients and of the operators.
	firstID core.RequestID = 1 << 30
)

// Contract describes the current obligations of the cluster.
type Contract interface {
	// MayStayBroken reports whether a node need not serve.
	MayStayBroken(node int) bool
	// HasServedSince reports whether all other nodes have had to serve from t until now.
	HasServedSince(t netsim.Time) bool
}

// Client is the bystander. It sends one operation at a time, and retries it until it succeeds. It skips those that it
// cannot begin within their timeout. It implements netsim.Node.
type Client struct {
	run      *harness.Run
	contract Contract
	todo     []lab.Operation

	session   session
	watches   map[string]*watcher // by their keys
	resetAt   netsim.Time         // when a node last started or entered an epoch
	forgotten hlc.Time            // keys that expired up to this time may have left no trace at a node that has restarted

	task    *task    // nil between operations
	attempt *attempt // nil between attempts
	sent    core.RequestID

	trace   []lab.TraceEntry
	failure *lab.Failure
}

// watcher is one of the bystander's watches.
type watcher struct {
	shell.Watcher
	since netsim.Time // when it requested its position; zero if it has none
}

// task is an operation in progress.
type task struct {
	request
	name     string
	node     int
	watcher  *watcher    // nil unless it is a watch
	isBehind bool        // the watch has had a response, but without the last write
	dueSince netsim.Time // when it first went to a node that has had to serve ever since, or zero
}

// attempt is a request in flight.
type attempt struct {
	id   core.RequestID
	at   netsim.Time
	cost cost
}

// New returns the client that sends the bystander's share of operations. It needs a node only if it has any.
func New(contract Contract, operations []lab.Operation) *Client {
	return &Client{
		contract: contract,
		todo:     slices.DeleteFunc(slices.Clone(operations), func(o lab.Operation) bool { return !Owns(o) }),
		session:  newSession(),
		watches:  make(map[string]*watcher),
	}
}

// Observer returns the rule through which the client follows the steps of the nodes.
func (c *Client) Observer() *harness.Rule {
	return &harness.Rule{Updates: harness.StateUpdates{
		harness.AtBoot:   c.afterBoot,
		harness.AtOutput: c.afterStep,
	}}
}

func (c *Client) afterBoot(r *harness.Run, o *harness.Observation) {
	if r.World != nil {
		c.resetAt = r.World.Now()
	}
	c.forgotten = max(c.forgotten, min(o.Server.Machine.TombstoneWatermark().Clock, o.Server.ExpiredAtBoot))
}

func (c *Client) afterStep(r *harness.Run, o *harness.Observation) {
	s := o.Server
	if s.Adopted != nil && (s.Former == nil || s.Former.Epoch != s.Adopted.Epoch) {
		c.resetAt = r.World.Now()
	}
	if c.attempt != nil && s.Index == c.task.node {
		c.attempt.cost.addStep(&s.Input, &r.Output)
	}
}

// Join adds the bystander's keys to a run that has been reset, if it has any operations.
func (c *Client) Join(r *harness.Run) {
	c.run = r
	if c.IsFinished() {
		return
	}
	for _, key := range allKeys() {
		r.AddKey(key)
		r.AddKey(neighborOf(key))
	}
}

// Stop drops the operations that have not begun.
func (c *Client) Stop() { c.todo = nil }

// IsFinished reports whether the client has no operation left, or has found a violation.
func (c *Client) IsFinished() bool { return c.failure != nil || c.task == nil && len(c.todo) == 0 }

// Failure returns the first violation of this package's rules, or nil.
func (c *Client) Failure() *lab.Failure { return c.failure }

// Trace returns an entry for each attempt.
func (c *Client) Trace() []lab.TraceEntry { return c.trace }

// Start implements netsim.Node.
func (c *Client) Start(now netsim.Clock, out *shell.Outbox) { c.Wake(now, out) }

// Wake implements netsim.Node.
func (c *Client) Wake(now netsim.Clock, out *shell.Outbox) {
	if c.attempt != nil {
		out.Send(netsim.NodeID(c.task.node), shell.Packet{Cancel: c.attempt.id}, 0)
		c.finishAttempt(now.Mono, nil)
	}
	for c.task == nil && len(c.todo) > 0 {
		o := &c.todo[0]
		if o.At > now.Mono {
			out.WakeAt(o.At)
			return
		}
		if now.Mono <= o.At+o.Timeout {
			c.task = c.newTask(o)
		}
		c.todo = c.todo[1:]
	}
	if !c.IsFinished() {
		c.send(now, out)
	}
}

// Receive implements netsim.Node.
func (c *Client) Receive(now netsim.Clock, _ netsim.NodeID, p shell.Packet, out *shell.Outbox) {
	c.run.ObserveResponse(p.Response)
	if c.attempt == nil || p.Response.ID != c.attempt.id {
		return
	}
	c.finishAttempt(now.Mono, p.Response)
	if c.task == nil {
		out.WakeAt(now.Mono)
	} else {
		out.WakeAt(now.Mono + backoff)
	}
}

func (c *Client) newTask(o *lab.Operation) *task {
	t := &task{request: o.Request.(request), name: fmt.Sprintf("%s-%d", Name, o.Number), node: o.Node}
	// A write at a broken node could leave the bystander's own keys locked.
	if t.isWrite() || !c.run.World.Up(netsim.NodeID(t.node)) {
		t.node = c.healthyNodeFrom(t.node)
	}
	if t.kind == watch {
		keys := strings.Join(t.keys, " ")
		if c.watches[keys] == nil {
			c.watches[keys] = &watcher{}
		}
		t.watcher = c.watches[keys]
	}
	return t
}

// healthyNodeFrom returns the next node, beginning with first, that is running and not broken, if there is one.
func (c *Client) healthyNodeFrom(first int) int {
	nodes := len(c.run.Servers)
	for i := range nodes {
		if node := (first + i) % nodes; c.run.World.Up(netsim.NodeID(node)) && !c.contract.MayStayBroken(node) {
			return node
		}
	}
	return first % nodes
}

// send begins the next attempt of the current task.
func (c *Client) send(now netsim.Clock, out *shell.Outbox) {
	t := c.task
	deadline := now.Mono + briefTimeout
	if !c.contract.MayStayBroken(t.node) {
		if !c.isDue() {
			t.dueSince = now.Mono
		}
		deadline = min(now.Mono+attemptTimeout, max(now.Mono, t.dueSince+TimeLimit))
	}
	r := c.session.encode(t.request)
	r.ID = firstID + c.sent
	if t.isWrite() {
		r.Until = now.Wall + int64(attemptTimeout)
	}
	if t.watcher != nil {
		r.Watch = t.watcher.Next(t.isBehind)
	}
	c.sent++
	c.attempt = &attempt{id: r.ID, at: now.Mono}
	out.Send(netsim.NodeID(t.node), shell.Packet{Request: r}, 0)
	out.WakeAt(deadline)
}

// isDue reports whether the cluster has to serve the current task.
func (c *Client) isDue() bool {
	return c.task.dueSince != 0 && c.contract.HasServedSince(c.task.dueSince)
}

// finishAttempt checks the current attempt, and ends its task or picks the next node. response is nil after a timeout.
func (c *Client) finishAttempt(now netsim.Time, response *shell.Response) {
	t := c.task
	c.trace = append(c.trace, lab.TraceEntry{At: c.attempt.at, Text: c.describeAttempt(now, response)})
	if c.isDue() && c.attempt.at > c.resetAt { // a page starts again in each new epoch
		c.fail(costRule, c.attempt.cost.check(len(c.run.Known.Newest.Shards), c.run.Cluster.Core.Limits))
	}
	switch {
	case t.kind == disturb, response != nil && c.handleResponse(response):
		c.task = nil
	case c.isDue() && now >= t.dueSince+TimeLimit:
		c.fail(progressRule, fmt.Errorf("did not succeed within %v, although each shard had a quorum", TimeLimit))
	default:
		t.node = c.healthyNodeFrom(t.node + 1)
	}
	c.attempt = nil
}

// handleResponse checks a response, and reports whether it completes the current task.
func (c *Client) handleResponse(response *shell.Response) bool {
	t := c.task
	if response.Torn {
		return false
	}
	if t.watcher != nil {
		response = c.applyEvents(t.watcher, response)
	}
	if !response.Status.Succeeded() {
		return false
	}
	if t.isWrite() {
		c.session.recordWrite(t.request, string(response.Token))
		return true
	}
	shown := stateIn(t.request, response)
	c.fail(resultRule, c.session.recordRead(t.request, shown, string(response.Token)))
	t.isBehind = t.watcher != nil && !c.session.isLatest(t.request, shown)
	return !t.isBehind
}

// applyEvents is like shell.Watcher.Apply, and checks that the watch has not had to start over.
func (c *Client) applyEvents(w *watcher, response *shell.Response) *shell.Response {
	if response.Status == wire.StatusAnswered {
		w.since = c.attempt.at
	}
	if response.Status == wire.StatusUncovered {
		if c.isDue() && w.since > c.resetAt && !c.precedesForgottenExpiries(w) {
			c.fail(resumeRule, fmt.Errorf("had to start over after a pause of %s, in which no node started and no owner changed",
				harness.FormatSeconds(c.attempt.at-w.since)))
		}
		w.since = 0
	}
	return w.Apply(response)
}

// precedesForgottenExpiries reports whether the time of w's position is before the expiries that a node may have
// forgotten when it started. Even a later response can state such a time, if its node is cut off and does not know the
// present.
func (c *Client) precedesForgottenExpiries(w *watcher) bool {
	position, err := page.ParseWatchPosition(c.run.Known.Newest, w.Next(false).Token)
	return err == nil && position.Expired < c.forgotten
}

func (c *Client) describeAttempt(now netsim.Time, response *shell.Response) string {
	t := c.task
	outcome := "no response"
	if response != nil {
		outcome = strings.TrimSpace(fmt.Sprint(response.Status, " ", response.Reason))
		if response.Status.Succeeded() && (t.kind == read || t.kind == watch) {
			outcome += " " + stateIn(t.request, response).String()
		}
	}
	text, flags := t.Text()
	return fmt.Sprintf("%s at %s: %s -> %s at %s",
		t.name, c.run.Names[t.node], strings.TrimSpace(text+" "+flags), outcome, harness.FormatSeconds(now))
}

// fail records that the current attempt violates a rule, if err is not nil.
func (c *Client) fail(rule Rule, err error) {
	if err == nil || c.failure != nil {
		return
	}
	text, _ := c.task.Text()
	c.trace[len(c.trace)-1].Mark = "violates " + rule.Name
	c.failure = &lab.Failure{
		Kind:        lab.KindHistory,
		Name:        rule.Name,
		Explanation: fmt.Sprintf("%s (%s) %v", c.task.name, text, err),
		At:          c.run.World.Now(),
		Where:       Name,
	}
}
