package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A transaction can depend on a plain write that is on a single node. Its keys must not stay locked while that node is
// out of reach (§24).

// isDependencyMissing reports whether the values that one shard has read depend on a plain write that another shard has
// not reported.
func (j *joint) isDependencyMissing() bool {
	c := j.changer.configuration
	if c == nil || len(j.groups) == 1 {
		return false
	}
	plain := slices.DeleteFunc(j.seen.Vector.Clone(), func(dot causal.Dot) bool { return c.Log(dot.Replica) != nil })
	return slices.ContainsFunc(j.groups, func(g keyGroup) bool {
		r := codec.NewReader(g.result.have)
		have := causal.ReadVector(&r, nil).RaiseAll(j.follows.Vector)
		return slices.ContainsFunc(g.indexes, func(i int) bool {
			_, missing := c.Missing(shard.SlotOf(j.Changes[i].Key), have, plain)
			return missing
		})
	})
}

// hasStoppedWaiting reports whether a shard has given up its short wait for the dependencies of a lock.
func (j *joint) hasStoppedWaiting() bool {
	isUnsatisfied := func(g keyGroup) bool { return g.result.status == wire.StatusUnsatisfied }
	return !j.Alone && j.changer.isAtLeast(release.V060) && slices.ContainsFunc(j.groups, isUnsatisfied)
}

// awaitDependencies releases the locks of the current attempt, and makes another one when a replica of each shard has
// all writes that the transaction depends on.
func (j *joint) awaitDependencies() {
	groups := j.groups
	j.undo()
	if j.gone {
		j.giveWay(callResult{status: wire.StatusUnsatisfied})
		return
	}
	reader := j.internalTask // the transaction must not depend on what these requests read
	reader.seen = causal.Context{}
	left, failure := len(groups), callResult{}
	for _, g := range groups {
		key := hidden.ReceiptKey(shard.SlotOf(j.Changes[g.indexes[0]].Key), hidden.ID{}) // it never has a value
		reader.sendRequest(internalRequest{key: key, context: j.follows}, func(r callResult) {
			if r.status == wire.StatusNoAnswer {
				failure = callResult{status: wire.StatusBusy, reason: reasonNoResponse}
			} else if !r.status.RevealsState() {
				failure = r
			}
			switch left--; {
			case left > 0:
			case failure.status != 0:
				j.giveWay(failure)
			case j.tries == 1: // even if the wait has used up the time for retries
				j.probe(ProbeJointAgain)
				j.attempt()
			default:
				j.giveWay(callResult{status: wire.StatusBusy, reason: "A replica of one of the transaction's keys is missing a write that the transaction depends on" + nothingWritten})
			}
		})
	}
}
