//go:build !js && !wasip1

package stack

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/internal/stack/remote"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// call is one call of the Go client.
type call struct {
	remote.Call
	name      string
	client    int
	operation int // counted from 1 in the case; zero for a final read
	node      int // the only node that the store is configured with, or -1
	final     bool
	hasToken  bool // the session has had a response before

	invoked, returned netsim.Time
	reply             *remote.Reply // nil until it has returned
}

// caller has the application make the calls of one client, one at a time. It implements netsim.Node.
type caller struct {
	run      *run
	index    int
	todo     []int           // indexes into the operations of the case
	finals   []lab.Operation // nil until the cluster has settled
	pending  *call
	session  int
	followed bool // it has opened a lasting watch
	seen     workload.LastSeen
	sent     map[string]*call // writes by the idempotency key that the application chose
}

func newCaller(r *run, index int) *caller {
	return &caller{run: r, index: index, todo: r.operationsOf(index), session: r.newSession(), seen: workload.LastSeen{}, sent: map[string]*call{}}
}

func (r *run) newSession() int {
	r.sessions++
	return r.sessions - 1
}

func (c *caller) hasPlannedCalls() bool {
	return len(c.todo) > 0 && c.run.Operations[c.todo[0]].Request.(request).Kind != follow
}

func (c *caller) isDone() bool { return c.finals != nil && len(c.finals) == 0 && c.pending == nil }

// Start implements netsim.Node.
func (c *caller) Start(_ netsim.Clock, out *outbox) { out.WakeAt(second) } // the application listens by then

// Wake implements netsim.Node. It makes the next call if that is due.
func (c *caller) Wake(clock netsim.Clock, out *outbox) {
	r, now := c.run, clock.Mono
	if c.finals == nil && r.isSettled(now) {
		c.todo, c.finals = nil, c.finalReads()
	}
	for c.pending == nil {
		switch {
		case len(c.finals) > 0:
			c.pending, c.finals = c.newCall(&c.finals[0]), c.finals[1:]
			c.pending.final = true
		case c.finals != nil:
			if r.isOver() {
				r.world.Stop()
			}
			return
		case len(c.todo) == 0:
			out.WakeAt(max(r.Settled, now+second/4))
			return
		case r.Operations[c.todo[0]].At > now:
			out.WakeAt(r.Operations[c.todo[0]].At)
			return
		default:
			c.beginPlanned(now)
		}
	}
	c.pending.invoked, r.calls = now, append(r.calls, c.pending)
	body, _ := json.Marshal(&c.pending.Call) // all its fields encode
	out.Send(r.app(), message{ID: len(r.calls), Method: http.MethodPost, Body: string(body)}, 0)
}

// beginPlanned takes the next operation. A client that is behind its plan skips operations, so that it takes part in
// each phase.
func (c *caller) beginPlanned(now netsim.Time) {
	index := c.todo[0]
	o := &c.run.Operations[index]
	if o.Request.(request).Kind == follow {
		c.followed = true
	} else if c.todo = c.todo[1:]; now > o.At+workload.LongTimeout {
		return
	}
	if c.pending = c.newCall(o); c.pending != nil {
		c.pending.operation = index + 1
	}
}

// Receive implements netsim.Node.
func (c *caller) Receive(now netsim.Clock, _ netsim.NodeID, m message, out *outbox) {
	done := c.pending
	if done == nil || c.run.calls[m.ID-1] != done { // a duplicate
		return
	}
	c.pending = nil
	done.returned = now.Mono
	done.reply = new(remote.Reply)
	if err := json.Unmarshal([]byte(m.Body), done.reply); err != nil {
		panic(fmt.Errorf("decoding the result of %s: %w", done.name, err))
	}
	if result := done.forOracle(); result.Status.Definite() {
		c.seen.Remember(&result)
	}
	out.WakeAt(now.Mono + netsim.Microsecond) // the oracle needs the next call to begin later
}

// finalReads returns the client's reads of the settled cluster. Each client reads in its own session. One also reads
// at each node, by commands, with a quorum, and from a backup.
func (c *caller) finalReads() []lab.Operation {
	all := []lab.Operation{}
	add := func(node int, setting client.Consistency, r workload.Request) {
		all = append(all, lab.Operation{
			Client:  c.index,
			Number:  finalNumber + len(all),
			Node:    node,
			Timeout: patience,
			Request: request{Request: r, setting: setting},
		})
	}
	switch {
	case c.run.runsPatterns():
		if c.index == 0 {
			add(0, "", workload.Request{Kind: workload.Kind(remote.Audit)})
			all[0].Timeout = 3 * patience
		}
	case c.followed:
		add(0, "", workload.Request{Kind: follow})
		all[0].Timeout = second / 2
	case c.index < backupClient:
		add(0, client.Available, workload.Request{Kind: workload.List})
	case c.index == backupClient:
		members := c.run.operator.members()
		for _, node := range members {
			add(node, client.Available, workload.Request{Kind: workload.List, Aside: true})
		}
		for _, key := range workload.Keys() {
			add(0, "", workload.Request{
				Kind:    workload.Write,
				ID:      workload.AutoID,
				Changes: []oracle.Change{{Key: key, Action: oracle.Verify, If: oracle.IfAbsent}},
			})
		}
		add(0, "", workload.Request{Kind: workload.Read, Keys: workload.Keys()})
		add(members[0], "", workload.Request{Kind: workload.Snapshot})
	}
	return all
}

// newCall returns the call for an operation, or nil if the operation depends on one that has not happened.
func (c *caller) newCall(o *lab.Operation) *call {
	r := c.run
	planned := o.Request.(request)
	next := &call{name: o.Name(&r.cast), client: c.index, node: -1}
	next.Consistency = planned.setting
	next.Timeout = o.Timeout.Duration()
	next.Canceled = planned.canceled
	next.Revisions = r.usesRevisions()
	switch planned.Kind {
	case workload.Read:
		next.Method = remote.Read
		next.Keys = planned.Keys
	case workload.List:
		next.Method = remote.List
		next.Range = client.Range{After: planned.After, End: planned.End, Limit: planned.Limit, Reverse: planned.Reversed}
		next.Delimiter = planned.Delimiter
	case workload.Watch:
		next.Method = remote.Watch
	case follow:
		next.Method = remote.Follow
	case workload.Snapshot:
		next.Method = remote.Backup
	default:
		next.Pattern = patternOf(planned.Kind)
		if next.Pattern != "" {
			next.Method = remote.Run
		} else if !c.completeWrite(next, &planned) {
			return nil
		}
	}

	next.Store = remote.Store{Name: r.cast.Clients[c.index], Nodes: r.addresses(), TLS: r.operator.clientsUseTLS}
	inspectsNode := planned.Aside || planned.Kind == workload.Snapshot
	next.Store.Balanced = r.hasBalancer(netsim.Seed(r.Seed)) && !inspectsNode
	if planned.usesOwnStore() {
		next.Store.Name = ""
		if !next.Store.Balanced {
			next.node = o.Node
			next.Store.Nodes = r.address(o.Node)
		}
	}
	if r.procedure == secure { // the first step of the procedure
		next.Store.Secret = clientSecret
	}
	if planned.Fresh {
		c.session = r.newSession()
	}
	next.Session = c.session
	if inspectsNode {
		next.Session = r.newSession()
	}
	next.hasToken = slices.ContainsFunc(r.calls, func(other *call) bool { return other.Session == next.Session })
	return next
}

// completeWrite fills in a write or its repetition, and reports whether the client knows enough for that.
func (c *caller) completeWrite(next *call, planned *request) bool {
	next.Method, next.Concern, next.NeedQuorum, next.WithoutID = remote.Write, planned.Concern, planned.Quorum, planned.ID == ""
	next.Waits = planned.waits
	if planned.ID != workload.AutoID {
		next.ID = planned.ID
	}
	original := c.sent[next.ID]
	if planned.Kind == workload.Resend {
		if original == nil {
			return false
		}
		if next.Changes, next.Concern = slices.Clone(original.Changes), original.Concern; planned.Reversed {
			slices.Reverse(next.Changes)
		}
		return true
	}
	if next.Changes = c.seen.Fill(planned.Changes); next.Changes == nil {
		return false
	}
	for i := range next.Changes {
		if change := &next.Changes[i]; change.If == oracle.IfLease && !c.run.hasLease(change.Expected) {
			change.If = oracle.IfValue
		}
	}
	if original == nil && next.ID != "" {
		c.sent[next.ID] = next
	}
	return true
}

// usesRevisions reports whether the application asks for revisions. In other runs, it uses the methods without them.
func (r *run) usesRevisions() bool {
	return slices.ContainsFunc(r.Operations, func(o lab.Operation) bool {
		planned := o.Request.(request)
		return planned.UsesRevisions()
	})
}

// hasLease reports whether the application has the client.Lease with the given value.
func (r *run) hasLease(value string) bool {
	return slices.ContainsFunc(r.calls, func(c *call) bool {
		return c.reply != nil && c.reply.Code == "" && acquisition(c.Changes) != nil &&
			slices.ContainsFunc(c.reply.Results, func(result remote.Result) bool { return result.Value == value })
	})
}
