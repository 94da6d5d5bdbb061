package mixed

import (
	"errors"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/kvsim/bystander"
	"github.com/sequitur-kv/sequitur/internal/kvsim/disaster"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/noderules"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/kvsim/scaling"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/internal/kvsim/writerules"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// finalNumber is the number of a client's first final read, well above those of its planned operations.
const finalNumber = 1000

// run is the state of one run.
type run struct {
	Scenario
	*harness.Run
	planned   int             // number of operations of the case, without the bystander's
	plan      []lab.Operation // those, followed by the final reads
	log       workload.Log
	operators []*harness.Operator
	bystander *bystander.Client
	faults    []netsim.FaultReport // set when the run is over

	shape        workload.Shape
	layouts      []timedConfiguration // in time order
	undone       []timedConfiguration // those of earlier clusters, which a crash or lost disks have undone
	systemWrites []harness.Write      // in time order, committed or not
	timeUnknown  []leaderStep         // the steps of shard leaders that lacked the time
	finished     netsim.NodeSet       // the indexes of the clients that have no operations left
}

// Replay implements lab.Runner.
func (s Scenario) Replay(c *lab.Case, o lab.Options) lab.Result {
	if err := s.validate(c); err != nil {
		failure := &lab.Failure{Kind: lab.KindUndecided, Name: "invalid capsule", Explanation: "the run cannot be checked: " + err.Error()}
		return lab.Result{Seed: c.Seed, Scenario: s.ID, Operations: len(c.Operations), Failure: failure}
	}
	r, result := s.simulate(c, o)
	if s.ObserveHistory != nil {
		s.ObserveHistory(&r.log.History)
	}
	result.Seed = c.Seed
	result.Scenario = s.ID
	result.Operations = len(c.Operations)
	return result
}

// simulate runs a case.
func (s Scenario) simulate(c *lab.Case, o lab.Options) (*run, lab.Result) {
	own := slices.DeleteFunc(slices.Clone(c.Operations), bystander.Owns)
	r := &run{Scenario: s, planned: len(own), plan: s.withFinalReads(own, c.Settled), shape: s.workloadShape(netsim.Seed(c.Seed))}
	return r, lab.RunSimulation(lab.Setup[shell.Packet]{
		Config: func() netsim.Config[shell.Packet] { return r.config(c) },
		Begin:  func(w *netsim.World[shell.Packet]) { r.World = w },
		Judge:  func(_ *netsim.World[shell.Packet], violation error) *lab.Failure { return r.FinalFailure(violation) },
		Tell: func(_ *netsim.World[shell.Packet], result *lab.Result) {
			r.ReportTier(result)
			result.Details = r.stats(result)
			if o.Tell {
				result.Story = r.failureTrace(result)
			}
		},
	}, o)
}

// config prepares the run of a case, and returns the configuration of its simulation.
func (r *run) config(c *lab.Case) netsim.Config[shell.Packet] {
	seed := netsim.Seed(c.Seed)
	names := r.Cast().Names
	cluster := r.cluster(seed)
	r.bystander = bystander.New(r, c.Operations)
	operator := firstOperator
	options := r.clientOptions(seed)
	if r.bystander.IsFinished() { // even an idle node would change the run
		names = slices.DeleteFunc(names, func(name string) bool { return name == bystander.Name })
	} else {
		operator++
		options.IgnoresUpTo = bystander.LastKey
		cluster.Core.Limits.DeletionBytes = 0 // the default, within which its watches must resume
	}
	if cluster.NeedsRepairs(c.Faults) && cluster.Administration.Clients == 0 {
		names = append(names, "repairer")
	}
	cluster.Phases = c.Phases
	cluster.Hosts = r.hosts(len(names))
	rules := harness.MergeRules(noderules.Rules(), writerules.Rules(), disaster.Rules(), scaling.Rules())
	r.Run = harness.NewRun(&cluster, r, append(rules, &harness.Rule{
		At:      harness.AtHistory,
		Check:   r.checkHistory,
		Updates: harness.StateUpdates{harness.AtStep: r.afterStep, harness.AtNewWrite: r.afterWrite},
	}, r.bystander.Observer()))
	config := r.Reset(harness.Case{
		OrdersCancels:    true,
		Seed:             seed,
		Branches:         c.Branches,
		Schedule:         c.Faults,
		Names:            names,
		Operator:         operator,
		Keys:             workload.Keys(),
		Backups:          drawBackups(&cluster, seed),
		Begins:           workloadStart,
		NeedsFastDisks:   true,
		DefersViolations: true,
		Service:          r.serviceContract(c),
	})
	r.bystander.Join(r.Run)
	for client := operator; r.Nodes+client < len(names); client++ {
		r.operators = append(r.operators, r.NewOperator(client, workload.ClientName(client), c.Operations))
	}
	r.log = workload.Log{
		Nodes:       r.Nodes,
		Window:      netsim.Time(cluster.Core.RepeatWindow),
		BriefWindow: netsim.Time(cluster.Core.Limits.BriefWindow),
		Phases:      c.Phases,
		Options:     options,
		Cluster:     r,
	}
	return config
}

// Client implements harness.Workload.
func (r *run) Client(index int) netsim.Node[shell.Packet] {
	if index >= r.Operator {
		return r.operators[index-r.Operator]
	}
	if index == bystanderIndex {
		return r.bystander
	}
	return client{workload.NewClient(&r.log, r.plan, index), r, index}
}

// RequestName implements harness.Workload.
func (r *run) RequestName(id core.RequestID) string {
	for _, a := range slices.Concat(r.log.Attempts, r.log.Reshards) {
		if o := &r.plan[a.Operation]; a.Request.ID == id {
			return fmt.Sprintf("%s-%d", workload.ClientName(o.Client), o.Number)
		}
	}
	return fmt.Sprint("request ", id)
}

// WasSent implements disaster.Workload.
func (r *run) WasSent(key, value string) bool {
	h := oracle.History{Calls: append(r.importCalls(), r.log.Calls...)}
	return h.CanResultIn(key, value)
}

// client is a client of the workload whose requests and responses the run observes.
type client struct {
	*workload.Client
	run   *run
	index int
}

// Wake implements netsim.Node.
func (c client) Wake(now netsim.Clock, out *shell.Outbox) {
	if r := c.run; now.Mono >= r.Cluster.Settled {
		if now.Mono < r.SettlesAt() {
			out.WakeAt(r.SettlesAt())
			return
		}
		r.Settle()
		for o := range harness.PointersTo(r.plan[r.planned:]) {
			o.Node = r.NextMember(o.Node)
		}
	}
	if c.run.Impact.Abandoned != "" {
		return
	}
	c.Client.Wake(now, out)
	if c.IsFinished() {
		c.run.finished |= netsim.Nodes(netsim.NodeID(c.index))
	}
	if c.run.finished.Len() == firstOperator && c.run.bystander.IsFinished() && c.run.tier() != 0 { // nothing is left to check
		c.run.World.Stop()
	}
}

// Receive implements netsim.Node.
func (c client) Receive(now netsim.Clock, from netsim.NodeID, p shell.Packet, out *shell.Outbox) {
	c.run.ObserveResponse(p.Response)
	c.Client.Receive(now, from, p, out)
}

// validate returns an error if the result of a case would be misleading.
func (s Scenario) validate(c *lab.Case) error {
	if s.tier() == harness.Service && s.serviceContract(c) == nil {
		return errors.New("a service run with a broken minority cannot have a reshard")
	}
	if c.Settled-c.ChaosEnd < recoveryTime || c.End-c.Settled < workload.LongTimeout {
		return fmt.Errorf("settles must be at least %v after heals, and ends at least %v after settles", recoveryTime, workload.LongTimeout)
	}
	var changes []oracle.Change
	written := make(map[[2]string]bool)
	for _, o := range c.Operations {
		if latest := c.Settled - workload.LongTimeout; o.At+o.Timeout > latest && !bystander.Owns(o) {
			return fmt.Errorf("%s-%d may run until %v, but operations must end by %v, before the cluster settles", workload.ClientName(o.Client), o.Number, o.At+o.Timeout, latest)
		}
		request, _ := o.Request.(workload.Request) // an admin request has no changes
		changes = append(changes, request.Changes...)
		for _, change := range request.Changes {
			if id := [2]string{change.Key, change.Value}; written[id] {
				return fmt.Errorf("two writes of %s have the value %s, so their effects cannot be told apart", change.Key, change.Value)
			} else if change.Value != "" && change.Value != workload.RepeatedValue {
				written[id] = true
			}
		}
	}
	return workload.CheckValueTypes(changes)
}

// withFinalReads returns the operations of a case, followed by reads of the settled cluster: one in each client's
// session, one in a fresh session at each node, one of each key by a command, a strong one if the clients have
// settings, and a snapshot. Last, a client waits for the lease, which has expired by then unless a clock was wrong, so
// earlier waiters must not block it.
func (s Scenario) withFinalReads(plan []lab.Operation, settled netsim.Time) []lab.Operation {
	for i := range workload.Clients + s.Nodes {
		plan = append(plan, lab.Operation{
			Client:  i % workload.Clients,
			Number:  finalNumber + i/workload.Clients,
			At:      settled,
			Node:    i % s.Nodes,
			Timeout: workload.LongTimeout,
			Request: workload.Request{Kind: workload.List, Fresh: i >= workload.Clients},
		})
	}
	for i, key := range workload.Keys() {
		plan = append(plan, lab.Operation{
			Client:  workload.Clients,
			Number:  finalNumber + i,
			At:      settled,
			Node:    i % s.Nodes,
			Timeout: workload.LongTimeout,
			Request: workload.Request{Kind: workload.Write, Changes: []oracle.Change{{Key: key, Action: oracle.Verify, If: oracle.IfAbsent}}},
		})
	}
	if slices.Contains(s.Modifiers, Revisions) {
		for i, delimiter := range workload.Delimiters() {
			plan = append(plan, lab.Operation{
				Client:  2,
				Number:  2*finalNumber + i,
				At:      settled,
				Node:    i % s.Nodes,
				Timeout: workload.LongTimeout,
				Request: workload.Request{Kind: workload.List, Delimiter: delimiter},
			})
		}
	}
	if s.Consistency != "" {
		plan = append(plan, lab.Operation{
			Client:  1,
			Number:  2 * finalNumber,
			At:      settled,
			Timeout: workload.LongTimeout,
			Request: workload.Request{Kind: workload.Read, Keys: workload.Keys(), Quorum: true},
		})
	}
	plan = append(plan, lab.Operation{
		Client:  workload.Clients,
		Number:  2 * finalNumber,
		At:      settled,
		Timeout: workload.LongTimeout,
		Request: workload.Request{Kind: workload.Snapshot},
	})
	return append(plan, lab.Operation{
		Number:  2 * finalNumber,
		At:      settled,
		Timeout: workload.LongTimeout,
		Request: workload.Request{Kind: workload.Wait},
	})
}

// failureTrace adds the calls to the trace of the harness, up to the failure.
func (r *run) failureTrace(result *lab.Result) (trace []lab.TraceEntry) {
	f := result.Failure
	withRevisions := slices.Contains(r.Modifiers, Revisions) || f != nil && oracle.ConcernsRevisions(f.Name)
	trace = append(trace, r.bystander.Trace()...)
	for _, o := range r.operators {
		trace = append(trace, o.Trace()...)
	}
	for _, a := range r.log.Reshards {
		if c := r.CallOf(a.Request.ID); c != nil { // it has reached its node
			trace = append(trace, lab.TraceEntry{At: a.At, Text: r.DescribeAdminCall("the operator", c)})
		}
	}
	for i := range r.log.Calls {
		call := &r.log.Calls[i]
		a := &r.log.Attempts[i]
		s := lab.TraceEntry{At: a.At, Text: fmt.Sprintf("%s at %s: %s at %.3f s",
			call.Name, r.Names[a.Node], r.log.DescribeCall(i, withRevisions), call.Returned.Seconds())}
		if f != nil && f.At == netsim.Time(call.Returned) && f.Where == r.Names[r.Nodes+r.plan[a.Operation].Client] {
			s.Mark = "violates " + f.Name
		}
		if s.Mark != "" || call.Status != oracle.Rejected || !r.wasRetried(i) {
			s.Call = &lab.TraceCall{
				Client:    r.plan[a.Operation].Client,
				Operation: a.Operation + 1,
				Invoked:   a.At,
				Returned:  netsim.Time(call.Returned),
			}
		}
		trace = append(trace, s)
	}
	return slices.DeleteFunc(r.Trace(result, trace), func(e lab.TraceEntry) bool { return f != nil && f.At != 0 && e.At > f.At })
}

// wasRetried reports whether a later call belongs to the same operation.
func (r *run) wasRetried(call int) bool {
	return slices.ContainsFunc(r.log.Attempts[call+1:], func(a workload.Attempt) bool { return a.Operation == r.log.Attempts[call].Operation })
}
