package invariants

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
)

var _ = define(harness.RequestsRules, workloadRule{
	name: "write.comes_in_time", spec: 9, scenario: "abandoned", at: harness.AtNewWrite,
	description: "No write is made more than 3 s after its client has given up.",
	only:        func(s *Scenario) bool { return s.MaxLateWriteDelay > 0 },
	check: func(r *run, o *harness.Observation) error {
		abandoned, ok := r.opStates[indexOfCall(o.NewWrite.Call)].abandonedAt()
		if late := r.World.Now() - abandoned; ok && late > r.scenario.MaxLateWriteDelay {
			return fmt.Errorf("%s executed %s as the write %s, %s after its client had given up", r.Names[o.Server.Index],
				r.NameOf(o.NewWrite.Call), o.Accepted.Dot, harness.FormatSeconds(late))
		}
		return nil
	},
})

// abandonedAt returns when the client gave up on an operation without learning its outcome. ok is false if it learned
// the outcome.
func (f *opState) abandonedAt() (at netsim.Time, ok bool) {
	return f.Returned, f.Outcome == harness.TimedOut || f.Outcome == harness.Unknown
}
