package invariants

import (
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/protocol"
)

// expectUnwrittenValue makes all conditional writes expect a value that no client has written.
func expectUnwrittenValue(_ *testing.T, r *run) {
	for number := range r.opStates {
		r.opStates[number].expects = valueCondition{value: `"another"`}
	}
}

var _ = injectAfterRun("linearizability", expectUnwrittenValue)

var _ = injectDuringRun("condition.agrees_with_its_answer",
	replaceCondition(wire.StatusUnmet, valueCondition{not: true}), replaceCondition(wire.StatusCreated, valueCondition{any: true}),
	replaceCondition(wire.StatusReplaced, valueCondition{not: true, any: true}))

// replaceCondition returns an injector that changes the condition of a write whose response has the given status.
func replaceCondition(status wire.Status, e valueCondition) injector {
	return func(r *run, o *harness.Observation) func() {
		if o.Response.Status != status || r.plan[o.Number].If == unconditional {
			return nil
		}
		return replace(&r.opStates[o.Number].expects, e)
	}
}

// Package protocol tests each of its checks. Here all voters claim to lead the same term.
var _ = injectAfterRun(protocol.RuleName, func(_ *testing.T, r *run) {
	c := r.Known.Newest
	for _, voter := range c.Logs[0].Voters {
		claim := &wire.LogAppend{LogHeader: wire.LogHeader{Log: c.Logs[0].Replica, Term: 1}}
		r.ShardLogs.Observe(protocol.Step{
			Incarnation: voter, Configuration: c, Output: &core.Output{Sends: []core.OutgoingMessage{{Message: &wire.Message{Body: claim}}}},
		})
	}
})
