package core

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/internal/apply"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// modeOf returns the mode of a call with the given operation.
func modeOf(op Op, needsQuorum bool) apply.Mode {
	switch {
	case !needsQuorum:
		return apply.Plain
	case op == wire.OpGet:
		return apply.QuorumRead
	default:
		return apply.Command
	}
}

// forwardedCondition returns wire.Forward.If, whose field Asked also carries the mode.
func (c *call) forwardedCondition() Condition {
	if c.writesGuardedKey() {
		return wire.Always()
	}
	condition := c.condition
	condition.Asked = c.needsQuorum()
	return condition
}

// needsQuorum reports whether the leader of its shard runs c.
func (c *call) needsQuorum() bool { return c.mode != apply.Plain }

// isWritingCommand reports whether c is a command other than a read.
func (c *call) isWritingCommand() bool { return c.mode == apply.Command && c.op.Writes() }

// writesGuardedKey reports whether c is a PUT or DELETE that is a command only because an owner has found its key guarded.
func (c *call) writesGuardedKey() bool {
	return c.isWritingCommand() && c.step == nil && !c.condition.Asked
}

// awaitsLeader reports whether c, an element of the list of waiting commands, has yet to be evaluated. c may be nil.
func (c *call) awaitsLeader() bool {
	return c != nil && c.state == callAwaitingVotes && c.isWaiting() && !c.decided && c.contest == nil
}

// made reports whether the leader has put a write for the command c into its log. The entry may not be committed yet.
func (c *call) made() bool { return c.decided && c.result.isWrite() }

// discardResult forgets the evaluation of the command c.
func (c *call) discardResult() { c.decided, c.result, c.log, c.entry = false, callResult{}, 0, 0 }

// rejection returns the result that rejects the command c.
func (c *call) rejection(status Status, reason string) callResult {
	if !c.isQuorumRead() {
		reason += nothingWritten
	}
	return callResult{status: status, reason: reason}
}

// isQuorumRead reports whether c is a read that the leader of its shard serves.
func (c *call) isQuorumRead() bool { return c.mode == apply.QuorumRead }

// isProxiedRead reports whether another replica has passed on the read c, and needs its result only if it has one now.
func (c *call) isProxiedRead() bool { return c.noWait && !c.op.Writes() && !c.needsQuorum() }

// needsBarrier reports whether the command c reads keys that plain writes can change. The later phases of a
// transaction read only state written by the log, and their results never change once they are committed.
func (c *call) needsBarrier() bool {
	return c.step == nil || c.isQuorumRead() || c.step.Kind == hidden.Apply && !c.step.Change.IsQueueing() || c.step.Kind == hidden.Transact || c.step.Kind == hidden.Lock ||
		c.commitsAtHome() || c.step.Kind == hidden.Decide && c.step.Proposal.Attempt.Arbiter != hidden.ByLog
}

// takesLocks reports whether c is the request of a transaction to lock keys.
func (c *call) takesLocks() bool { return c.step != nil && c.step.Kind == hidden.Lock }

// blocksOthers reports whether c is a part of a transaction or read that may keep other keys locked or held while it
// waits.
func (c *call) blocksOthers() bool {
	return c.step != nil && (c.step.Kind == hidden.Lock || c.commitsAtHome() || c.step.Query.Hold != 0)
}

// commitsAtHome reports whether c is the command that evaluates the home shard's part of a transaction, and decides it.
func (c *call) commitsAtHome() bool { return c.step != nil && c.step.Kind == hidden.Commit }

// overwritesBlindly reports whether c is a plain write that depends on its key only for the status of the response.
func (c *call) overwritesBlindly() bool {
	return !c.needsQuorum() && (c.op == wire.OpPut || c.step != nil && (c.step.Kind == hidden.Prepare || c.step.Change.Action == wire.Put))
}

// isBlockingWatch reports whether c is a query that waits for the next change.
func (c *call) isBlockingWatch() bool {
	if c.op != wire.OpList {
		return false
	}
	q, err := wire.ReadListing(c.value)
	return err == nil && q.Since != nil && q.Since.Wait
}

// blocksShutdown reports whether the request c should be rejected rather than delay a shutdown: it may wait for a long
// time, here or at an owner, and has had no effect yet. A write that is waiting at an owner may still run there, so the
// shutdown waits for its reply.
func (c *call) blocksShutdown() bool {
	if c.isFromLocalRestore() {
		return false
	}
	waitsHere := c.state.precedesRun() || c.state == callAwaitingVotes || c.isBlockingWatch()
	return waitsHere || c.waitsAtOwner && !c.op.Writes()
}

// addDependencies adds the writes in context to the causal dependencies of the request c.
func (c *call) addDependencies(context causal.Packed) {
	c.context = c.context.Clone() // do not modify the message that carried the context
	context.MergeInto(&c.context)
}
