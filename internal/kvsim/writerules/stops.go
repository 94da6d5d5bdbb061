package writerules

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
)

var _ = define(harness.StopsRules, harness.Rule{
	Name: "stop.loses_nothing", Spec: 26, Scenario: "rolling-three", At: harness.AtSettled,
	Description: "A rolling restart loses no write that a client has seen.",
	Check: func(r *harness.Run, _ *harness.Observation) error {
		if !r.Rolling.Orderly {
			return nil
		}
		isMember := func(s *harness.Server) bool { return r.IsMember(s.Index) }
		var lost []string
		for dot, w := range r.Known.AllWrites {
			if w.Told && !r.WasLostBeforeRestart(dot) && !anyServerHas(r, w, isMember) {
				lost = append(lost, fmt.Sprintf("%s of %s", dot, w.Key))
			}
		}
		if len(lost) == 0 {
			return nil
		}
		return fmt.Errorf("a rolling restart lost %s that clients have seen: %s",
			words.Counted(len(lost), "write"), words.List(lost))
	},
})

var _ = define(harness.StopsRules, harness.Rule{
	Name: "stop.leaves_nothing_behind", Spec: 26, Scenario: "rolling-three", At: harness.AtExit, Severity: harness.SeverityMinor,
	Description: "When a process exits during a rolling restart, another node serves every write that clients " +
		"have seen. That node is ready, or was when the shutdown was requested.",
	Check: func(r *harness.Run, o *harness.Observation) error {
		if !r.Rolling.Orderly || len(r.Servers) == 1 {
			return nil
		}
		for dot, w := range r.Known.AllWrites {
			if w.Told && !r.Known.IsWriteLost(dot) && !anyServerHas(r, w, func(other *harness.Server) bool { return other != o.Server && r.CanTakeOver(other, o.Server) }) {
				return fmt.Errorf("%s exited during a rolling restart, but no other ready node has %s, a write of %s that clients have seen", r.Names[o.Server.Index], dot, w.Key)
			}
		}
		return nil
	},
})

// anyServerHas reports whether one of the selected servers has a write, or a newer write of the same key.
func anyServerHas(r *harness.Run, w *harness.Write, among func(s *harness.Server) bool) bool {
	return slices.ContainsFunc(r.Servers, func(s *harness.Server) bool { return among(s) && r.HasWriteOrNewer(s, w) })
}
