package invariants

import (
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

var _ = injectDuringRun("token.of_nobody_has_no_effect", func(r *run, o *observation) func() {
	if !r.plan[o.number].Sends.isInvalid() {
		return nil
	}
	return replace(&o.response.Status, wire.StatusNotFound)
})

// corruptQueryResponse returns an injector that changes the response to a cluster query which a node serves locally, in
// a step without a configuration change.
func corruptQueryResponse(op core.Op, status wire.Status, corrupt func(*core.Response)) injector {
	return func(r *run, o *observation) func() {
		if r.plan[o.number].Op != op || o.response.Status != status || o.server.adopted != o.server.former || r.opStates[o.number].forwarded {
			return nil
		}
		wrong := *o.response
		corrupt(&wrong)
		return replace(&o.response, &wrong)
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
