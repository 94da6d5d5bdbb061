package invariants

import (
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
)

var _ = injectDuringRun("token.of_nobody_has_no_effect", func(r *run, o *harness.Observation) func() {
	if !r.plan[o.Number].Sends.isInvalid() {
		return nil
	}
	return replace(&o.Response.Status, wire.StatusNotFound)
})

// corruptQueryResponse returns an injector that changes the response to a cluster query which a node serves locally, in
// a step without a configuration change.
func corruptQueryResponse(op core.Op, status wire.Status, corrupt func(*core.Response)) injector {
	return func(r *run, o *harness.Observation) func() {
		if r.plan[o.Number].Op != op || o.Response.Status != status || o.Server.Adopted != o.Server.Former || r.opStates[o.Number].Forwarded {
			return nil
		}
		wrong := *o.Response
		corrupt(&wrong)
		return replace(&o.Response, &wrong)
	}
}

func clearMembers(r *core.Response) { r.Members = nil }

var _ = injectDuringRun("question.is_answered_by_the_configuration",
	corruptQueryResponse(wire.OpShardIDs, wire.StatusAnswered, clearMembers),
	corruptQueryResponse(wire.OpShardMembers, wire.StatusAnswered, func(r *core.Response) { r.Members = []string{"n0"} }),
	corruptQueryResponse(wire.OpNodeShard, wire.StatusAnswered, func(r *core.Response) { r.Shard++ }),
	corruptQueryResponse(wire.OpProgress, wire.StatusAnswered, func(r *core.Response) { r.Progress.Phase++ }),
	corruptQueryResponse(wire.OpKeyCount, wire.StatusNoShard, func(r *core.Response) { r.Status = wire.StatusAnswered }),
	corruptQueryResponse(wire.OpKeyCount, wire.StatusAnswered, func(r *core.Response) { r.Status = wire.StatusNoShard }))
