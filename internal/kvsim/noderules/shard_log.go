package noderules

import (
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/protocol"
)

var _ = define(harness.ConditionsRules, harness.Rule{
	Name: protocol.RuleName, Spec: 22, Scenario: "contended", At: harness.AtEnd, Severity: harness.SeverityMinor, Description: protocol.Description,
	Check: func(r *harness.Run, _ *harness.Observation) error {
		if v := r.ShardLogs.Violation(); v != nil && (!r.Impact.DiskLied || v.At < r.Impact.DiskLiedAt) {
			return v.Failure(r.Names)
		}
		return nil
	},
})
