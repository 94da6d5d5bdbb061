package invariants

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/protocol"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// conditionsRules check that the conditional writes of a key are linearizable.
const conditionsRules ruleGroup = "conditions"

var _ = conditionsRules.define(rule{
	name: "linearizability", spec: 22, scenario: "contended", at: atEnd,
	description: "A key that receives only conditional writes and never expires is a linearizable register, as checked by Porcupine. " +
		"So is every key in the scenario single, and with --linearizability.",
	check: func(r *run, _ *observation) error {
		switch {
		case r.scenario.Linearizable:
			return r.failureAtClient(lab.CheckRegisters(r.registerAccesses(), r.clientNames(), r.scenario.End))
		case r.scenario.Workload.Conditional > 0 && !r.impact.diskLied:
			accesses := r.conditionalAccesses()
			for _, key := range r.keys[:r.scenario.Workload.Conditional] {
				if r.mayBeLost(key) {
					accesses = slices.DeleteFunc(accesses, func(a lab.Access) bool { return a.Key == key })
				}
			}
			return r.failureAtClient(lab.CheckRegisters(accesses, r.clientNames(), r.scenario.End))
		}
		return nil
	},
})

var _ = conditionsRules.define(rule{
	name: "condition.agrees_with_its_answer", spec: 22, scenario: "contended+variety", at: atClientResponse | atLateResponse,
	description: "A response that reports a failed condition carries a value that fails it. If a write finds no " +
		"value, its condition allows a missing key; if it finds one, its condition does not require a " +
		"missing key.",
	only: func(s *Scenario) bool { return s.Workload.Conditional > 0 },
	check: func(r *run, o *observation) error {
		plan, expects, agrees := &r.plan[o.number], r.opStates[o.number].expects, true
		switch o.response.Status {
		case wire.StatusUnmet:
			agrees = plan.If != unconditional && !expects.Holds(string(o.response.Value))
		case wire.StatusCreated, wire.StatusNotFound:
			agrees = plan.If == unconditional || expects.Holds("")
		case wire.StatusReplaced, wire.StatusDeleted:
			agrees = plan.If == unconditional || expects.Holds(cmp.Or(expects.value, "one")) || expects.Holds("another")
		default:
		}
		if !agrees {
			return fmt.Errorf("%s expects %s, which contradicts its response \"%s\" with the value %s", plan.name(), expects, o.response.Status,
				formatValue(string(o.response.Value)))
		}
		return nil
	},
})

// conditionalAccesses returns the clients' operations on the keys that receive only conditional writes and never
// expire. The only reads that it includes are those of the audit, which follow all other operations once the cluster
// has settled.
func (r *run) conditionalAccesses() (all []lab.Access) {
	for number := range r.opStates[:r.backups.first] {
		plan, f := &r.plan[number], &r.opStates[number]
		if !f.sent || !plan.Op.AppliesToKey() || !r.scenario.Workload.isConditional(plan.Key) || r.scenario.Workload.isLock(plan.Key) || plan.Op == wire.OpGet && !r.isAudit(int32(number)) {
			continue
		}
		a := lab.Access{
			Key: plan.Key, Client: plan.Client, Operation: number + 1, Node: r.names[f.target],
			Invoked: f.invoked, Returned: f.returned,
		}
		switch {
		case f.outcome == refused || plan.Op == wire.OpGet && f.outcome != succeeded:
			continue
		case f.outcome != succeeded && r.scenario.Workload.Variety && r.oracle.dotOf[number] == (causal.Dot{}):
			continue // the write was never applied; such writes make the search too slow if most values meet their conditions
		case f.outcome == succeeded && (f.status == wire.StatusUnmet || !plan.Op.Writes() || f.status == wire.StatusNotFound):
			a.Value = f.observed
		default:
			a.Write, a.If, a.Condition, a.Unknown = true, true, f.expects, f.outcome != succeeded
			if plan.Op == wire.OpPut {
				a.Value = plan.Value
			}
		}
		all = append(all, a)
	}
	return all
}

var _ = conditionsRules.define(rule{
	name: protocol.RuleName, spec: 22, scenario: "contended", at: atEnd, severity: severityMinor, description: protocol.Description,
	updates: stateUpdates{
		atRestored: func(r *run, o *observation) {
			runState[protocol.Observer](r).Boot(r.world.Now(), o.server.index, o.server.durable)
		},
		atStep: func(r *run, o *observation) {
			s := o.server
			runState[protocol.Observer](r).Observe(protocol.StepOf(r.world.Now(), s.index, s.machine, r.received, &r.output))
		},
	},
	check: func(r *run, _ *observation) error {
		if v := runState[protocol.Observer](r).Violation(); v != nil && (!r.impact.diskLied || v.At < r.impact.diskLiedAt) {
			return v.Failure(r.names)
		}
		return nil
	},
})
