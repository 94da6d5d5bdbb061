package kvsim

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

var _ = breaks("wait.is_not_cut_short", func(r *run, o *observation) func() {
	s := o.server
	return ifJudged("wait.is_not_cut_short", r, o, all(replace(&s.settings.ForwardTimeout, time.Hour), replace(&s.settings.DependencyWait, time.Hour)))
})

var _ = breaks("forward.runs_in_time", func(r *run, o *observation) func() {
	if _, forwarded := receivedBody[*wire.Forward](r); !forwarded {
		return nil
	}
	return replace(processState[arrivals](o.server), arrivals{uint64(o.accepted.Request): 1})
})

var _ = breaks("view.follows_what_is_heard",
	missesAMember(func(s *server) func() { return replace(&s.times.gap, 60*second) }),
	missesAMember(func(s *server) func() { return replace(&s.settings.SuspectAfter, time.Hour) }),
)

// missesAMember falsifies a step in which a node takes a member for down.
func missesAMember(falsify func(s *server) func()) breach {
	return func(r *run, o *observation) func() {
		if !slices.Contains(r.output.Probes, core.ProbePeerDown) {
			return nil
		}
		return ifJudged("view.follows_what_is_heard", r, o, falsify(o.server))
	}
}

var _ = breaks("settled.memory_is_freed", func(r *run, o *observation) func() { // a store that keeps tombstones is not to
	return ifJudged("settled.memory_is_freed", r, o, replace(&r.scenario.Core.KeepTombstones, false))
})
