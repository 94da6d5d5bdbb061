package invariants

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// run is the state of one run of this package's workload. It is reset and reused for the next seed.
type run struct {
	*harness.Run
	scenario *Scenario
	names    []string // of all simulated nodes, including the operator that a run may need for repairs

	plan       []Operation     // workload, repairs and audit, in that order
	repairs    int32           // plan index of the first repair
	audits     int32           // plan index of the first audit request
	opStates   []opState       // by plan index
	requests   []shell.Request // by plan index
	clients    []client
	withTokens []int32 // operations whose tokens the audit may use

	history  sessionHistory
	trace    traceState
	activity factorActivity

	scratch []byte
	vector  causal.Vector
}

// newRun allocates the state that all seeds of a scenario share.
func newRun(s *Scenario) *run {
	r := &run{scenario: s, names: append(s.nodeNames(), "repairer"), clients: make([]client, s.Workload.Clients+max(1, s.Administration.Clients))}
	r.Run = harness.NewRun(&s.Cluster, r, nil)
	r.setRules(rules)
	return r
}

// setRules makes r check those of the given rules that apply to its scenario.
func (r *run) setRules(all []*harness.Rule) {
	all = slices.DeleteFunc(slices.Clone(all), func(rule *harness.Rule) bool { return !r.scenario.checks(rule) })
	r.SetRules(append(all, observer(featureUpdates), observer(stateUpdatesOf{harness.AtHistory: func(r *run, _ *harness.Observation) { r.closeHistory() }}), observer(traceUpdates)))
}

// reset prepares r for a seed, and returns the configuration of its simulation.
func (r *run) reset(seed netsim.Seed, o *Options) netsim.Config[shell.Packet] {
	s, w := r.scenario, &r.scenario.Workload
	c := harness.Case{
		Seed: seed, Branches: o.Branches, Schedule: o.Schedule, Names: r.names, Operator: w.Clients, Keys: w.keys(),
		Begins: w.From, NeedsFastDisks: w.Conditional > 0 || w.Listing.Num > 0, OrdersCancels: s.MaxLateWriteDelay > 0, Explored: o.walk != nil,
	}
	if c.Schedule == nil {
		c.Schedule = s.Schedule(seed)
	}
	if !s.NeedsRepairs(c.Schedule) || s.Administration.Clients > 0 {
		c.Names = r.names[:len(r.names)-1]
	}
	if w.Variety {
		c.LongKeyBytes = maxKeyLength
	}
	if keys := c.Keys[w.Conditional:]; s.Restores.Num > 0 { // imports are unconditional
		c.Backups = s.DrawBackups(seed, keys)
	}
	config := r.Reset(c)
	r.resetPlan(o.Plan)
	r.history.reset(w.Clients)
	r.withTokens, r.trace, r.activity = r.withTokens[:0], traceState{wanted: o.Tell}, factorActivity{at: make([]windowSet, len(factors))}
	return config
}

// resetPlan gives the clients their operations. If plan is nil, it is generated from the seed.
func (r *run) resetPlan(plan []Operation) {
	if plan == nil {
		r.plan = r.scenario.Plan(r.Seed, r.plan[:0])
	} else {
		r.plan = append(r.plan[:0], plan...)
	}
	r.repairs = int32(len(r.plan))
	r.plan = appendAdminOperations(r.plan, r.PlannedRepairs)
	r.audits = int32(len(r.plan))
	r.plan = r.planAudit(r.plan)
	r.opStates, r.requests = harness.Resize(r.opStates, len(r.plan)), harness.Resize(r.requests, len(r.plan))
	for i := range r.clients {
		r.clients[i] = client{run: r, index: i, operations: r.clients[i].operations[:0], session: i, last: -1, before: -1}
	}
	for number := range r.plan {
		f, c := &r.opStates[number], &r.clients[r.plan[number].Client]
		*f = opState{
			Call: harness.Call{ID: core.RequestID(number + 1), Operation: number + 1, Need: causal.Context{Vector: f.Need.Vector[:0]}},
			got:  causal.Context{Vector: f.got.Vector[:0]},
		}
		r.Track(&f.Call)
		c.operations = append(c.operations, int32(number))
	}
}

// Client implements harness.Workload.
func (r *run) Client(index int) netsim.Node[shell.Packet] { return &r.clients[index] }

// RequestName implements harness.Workload.
func (r *run) RequestName(id core.RequestID) string { return r.plan[id-1].name() }

// WasSent implements disaster.Workload.
func (r *run) WasSent(key, value string) bool {
	isOpaque := r.scenario.SendsChanges // the values of those scenarios do not identify their writes
	return isOpaque || slices.ContainsFunc(r.plan, func(o Operation) bool { return o.Op == wire.OpPut && o.Key == key && o.Value == value })
}

func (r *run) clientNode(client int) netsim.NodeID {
	return netsim.NodeID(r.scenario.Servers + client)
}

// indexOfCall returns the plan index of a request, or -1 if c is nil.
func indexOfCall(c *harness.Call) int32 {
	if c == nil {
		return -1
	}
	return int32(c.ID) - 1
}
