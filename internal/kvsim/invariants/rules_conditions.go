package invariants

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

var _ = define(harness.ConditionsRules, workloadRule{
	name: "linearizability", spec: 22, scenario: "contended", at: harness.AtEnd,
	description: "A key that receives only conditional writes and never expires is a linearizable register, as checked by Porcupine. " +
		"So is every key in the scenario single, and with --linearizability.",
	check: func(r *run, _ *harness.Observation) error {
		switch {
		case r.scenario.Linearizable:
			return r.failureAtClient(lab.CheckRegisters(r.registerAccesses(), r.clientNames(), r.scenario.End))
		case r.scenario.Workload.Conditional > 0 && !r.Impact.DiskLied:
			accesses := r.conditionalAccesses()
			for _, key := range r.Keys[:r.scenario.Workload.Conditional] {
				if r.mayBeLost(key) {
					accesses = slices.DeleteFunc(accesses, func(a lab.Access) bool { return a.Key == key })
				}
			}
			return r.failureAtClient(lab.CheckRegisters(accesses, r.clientNames(), r.scenario.End))
		}
		return nil
	},
})

var _ = define(harness.ConditionsRules, workloadRule{
	name: "condition.agrees_with_its_answer", spec: 22, scenario: "contended+variety", at: harness.AtClientResponse | harness.AtLateResponse,
	description: "A response that reports a failed condition carries a value that fails it. If a write finds no " +
		"value, its condition allows a missing key; if it finds one, its condition does not require a " +
		"missing key.",
	needsHonestDisk: true, // a node that has lost its reservation of counters may take an old reply for a new one
	only:            func(s *Scenario) bool { return s.Workload.Conditional > 0 },
	check: func(r *run, o *harness.Observation) error {
		plan, expects, agrees := &r.plan[o.Number], r.opStates[o.Number].expects, true
		switch o.Response.Status {
		case wire.StatusUnmet:
			agrees = plan.If != unconditional && !expects.Holds(string(o.Response.Value))
		case wire.StatusCreated, wire.StatusNotFound:
			agrees = plan.If == unconditional || expects.Holds("")
		case wire.StatusReplaced, wire.StatusDeleted:
			agrees = plan.If == unconditional || expects.Holds(cmp.Or(expects.value, "one")) || expects.Holds("another")
		default:
		}
		if !agrees {
			return fmt.Errorf("%s expects %s, which contradicts its response \"%s\" with the value %s", plan.name(), expects, o.Response.Status,
				formatValue(string(o.Response.Value)))
		}
		return nil
	},
})

// conditionalAccesses returns the clients' operations on the keys that receive only conditional writes and never
// expire. The only reads that it includes are those of the audit, which follow all other operations once the cluster
// has settled.
func (r *run) conditionalAccesses() (all []lab.Access) {
	for number := range r.opStates {
		plan, f := &r.plan[number], &r.opStates[number]
		if !f.Sent || !plan.Op.AppliesToKey() || !r.scenario.Workload.isConditional(plan.Key) || r.scenario.Workload.isLock(plan.Key) || plan.Op == wire.OpGet && !r.isAudit(int32(number)) {
			continue
		}
		a := lab.Access{
			Key: plan.Key, Client: plan.Client, Operation: number + 1, Node: r.Names[f.Target],
			Invoked: f.Invoked, Returned: f.Returned,
		}
		switch {
		case f.Outcome == harness.Refused || plan.Op == wire.OpGet && f.Outcome != harness.Succeeded:
			continue
		case f.Outcome != harness.Succeeded && r.scenario.Workload.Variety && r.opStates[number].Write == (causal.Dot{}):
			continue // the write was never applied; such writes make the search too slow if most values meet their conditions
		case f.Outcome == harness.Succeeded && (f.Status == wire.StatusUnmet || !plan.Op.Writes() || f.Status == wire.StatusNotFound):
			a.Value = f.observed
		default:
			a.Write, a.If, a.Condition, a.Unknown = true, true, f.expects, f.Outcome != harness.Succeeded
			if plan.Op == wire.OpPut {
				a.Value = plan.Value
			}
		}
		all = append(all, a)
	}
	return all
}

// mayBeLost reports whether lost disks explain a wrong value in a key that gets only conditional writes. A write that a
// quorum has accepted must survive the loss of any one disk.
func (r *run) mayBeLost(key string) bool {
	if r.Known.Newest == nil {
		return false // the cluster never formed
	}
	losses := r.CountLosses()
	for dot, w := range r.Known.AllWrites {
		if w.Key == key && r.Known.IsWriteLost(dot) {
			return (losses > 1 || r.Impact.HadSoleOwner) && r.MayHaveLostWrites()
		}
	}
	return false
}
