package harness

import (
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// firstOperatorID is the first ID of the requests of an Operator. It is above those of any workload.
const firstOperatorID core.RequestID = 1 << 32

// Operator is a client that sends only admin requests, one at a time. It implements netsim.Node.
type Operator struct {
	run      *Run
	name     string
	plan     []AdminOperation
	calls    []Call // by index into plan
	next     int
	deadline netsim.Time // of the request that it is waiting for, or zero
}

// NewOperator returns the client with the given index and name. It sends its admin requests among operations and, if it
// is Case.Operator, the repairs.
func (r *Run) NewOperator(client int, name string, operations []lab.Operation) *Operator {
	o := &Operator{run: r, name: name}
	for i, planned := range operations {
		if request, ok := planned.Request.(AdminRequest); ok && planned.Client == client {
			o.plan = append(o.plan, AdminOperation{client, planned.Number, planned.At, planned.Timeout, planned.Node, request})
			o.calls = append(o.calls, Call{ID: firstOperatorID + core.RequestID(i), Operation: i + 1})
		}
	}
	for i := 0; client == r.Operator && i < len(r.PlannedRepairs); i++ {
		o.plan, o.calls = append(o.plan, r.PlannedRepairs[i]), append(o.calls, Call{ID: firstOperatorID + core.RequestID(len(operations)+i)})
	}
	for i := range o.calls {
		o.calls[i].sender = name
		r.Track(&o.calls[i])
	}
	return o
}

// Start implements netsim.Node.
func (o *Operator) Start(now netsim.Clock, out *shell.Outbox) { o.Wake(now, out) }

// Wake implements netsim.Node.
func (o *Operator) Wake(now netsim.Clock, out *shell.Outbox) {
	if o.deadline != 0 {
		c := &o.calls[o.next]
		out.Send(netsim.NodeID(c.Target), shell.Packet{Cancel: c.ID}, 0)
		c.Outcome, c.Returned, o.deadline, o.next = TimedOut, now.Mono, 0, o.next+1
	}
	for ; o.next < len(o.plan); o.next++ {
		if due := o.plan[o.next].At; due > now.Mono {
			out.WakeAt(due)
			return
		}
		if deadline, ok := o.run.SendAdminRequest(now.Mono, &o.calls[o.next], &o.plan[o.next], out); ok {
			o.deadline = deadline
			out.WakeAt(deadline)
			return
		}
	}
}

// Receive implements netsim.Node.
func (o *Operator) Receive(now netsim.Clock, _ netsim.NodeID, p shell.Packet, out *shell.Outbox) {
	if o.deadline != 0 && p.Response.ID == o.calls[o.next].ID {
		o.run.ObserveResponse(p.Response)
		o.deadline, o.next = 0, o.next+1
		out.WakeAt(now.Mono)
	}
}

// Inside implements lab.Inspectable.
func (o *Operator) Inside() []string {
	if o.deadline == 0 {
		return nil
	}
	request, _ := o.plan[o.next].Text()
	return []string{"waiting for the response to " + request}
}

// CountRequests adds the outcomes of the operator's requests to s.
func (o *Operator) CountRequests(s *shell.Stats) {
	for c := range PointersTo(o.calls) {
		CountAdminRequest(s, c)
	}
}

// Trace returns the entries of the operator's requests for Run.Trace.
func (o *Operator) Trace() (entries []lab.TraceEntry) {
	for c := range PointersTo(o.calls) {
		if c.Sent {
			entries = append(entries, lab.TraceEntry{At: c.Invoked, Text: o.run.DescribeAdminCall(o.name, c)})
		}
	}
	return entries
}
