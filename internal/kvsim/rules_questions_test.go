package kvsim

import (
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

var _ = breaks("token.of_nobody_has_no_effect", func(r *run, o *observation) func() {
	if !r.plan[o.number].Sends.isInvalid() {
		return nil
	}
	return replace(&o.response.Status, wire.StatusNotFound)
})

// ofQuestion falsifies the answer to a question that a node gives by itself, in a step without a new configuration.
func ofQuestion(op core.Op, status wire.Status, falsify func(*core.Response)) breach {
	return func(r *run, o *observation) func() {
		if r.plan[o.number].Op != op || o.response.Status != status || o.server.adopted != o.server.former || r.opStates[o.number].forwarded {
			return nil
		}
		wrong := *o.response
		falsify(&wrong)
		return replace(&o.response, &wrong)
	}
}

func withoutNames(r *core.Response) { r.Members = nil }

var _ = breaks("question.is_answered_by_the_configuration",
	ofQuestion(wire.OpShardIDs, wire.StatusAnswered, withoutNames),
	ofQuestion(wire.OpShardMembers, wire.StatusAnswered, func(r *core.Response) { r.Members = []string{"n0"} }),
	ofQuestion(wire.OpNodeShard, wire.StatusAnswered, func(r *core.Response) { r.Shard++ }),
	ofQuestion(wire.OpProgress, wire.StatusAnswered, func(r *core.Response) { r.Progress.Phase++ }),
	ofQuestion(wire.OpKeyCount, wire.StatusNoShard, func(r *core.Response) { r.Status = wire.StatusAnswered }),
	ofQuestion(wire.OpKeyCount, wire.StatusAnswered, func(r *core.Response) { r.Status = wire.StatusNoShard }))
