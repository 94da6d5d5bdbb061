package writerules

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
)

var _ = define(harness.RequestsRules, harness.Rule{
	Name: "forward.runs_once", Spec: 9, Scenario: "restarts", At: harness.AtEffect, NeedsHonestDisk: true,
	Description: "A request results in at most one write.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		if o.NewWrite.Call == nil {
			return nil
		}
		if first := o.NewWrite.Call.Write; first != (causal.Dot{}) {
			return fmt.Errorf("%s was executed twice, as the writes %s and %s", r.NameOf(o.NewWrite.Call), first, o.NewWrite.Order.Dot)
		}
		return nil
	},
})
