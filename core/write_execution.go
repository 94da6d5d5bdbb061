package core

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/merge"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// The coordinator of a write sends requests (hidden.Step) to a replica of each key. This file executes those that need
// no quorum. The others are commands; see command.go.

// plainExecutor reads and writes the keys of this replica, for the calls that need no quorum.
type plainExecutor struct {
	*nodeEnv
	*placement
	*replicaState
	evaluator *changeEvaluator
	confirmer *writeConcernTracker
	collector *tombstoneCollector
	expirer   *keyExpirer
	writer    *versionWriter
	catchUp   *catchUpTracker
	responder *responder
	obstacles *commandObstacles
}

// executePlainCall executes a call that is not a command, and responds. If it turns c into a command instead, the
// caller must route c again.
func (px *plainExecutor) executePlainCall(c *call) {
	if c.step != nil {
		px.executeWritePhase(c)
		return
	}
	if store.SystemKeyKind(c.key) == store.KindDecision {
		px.readDecision(c)
		return
	}
	current, after := px.expirer.lookupWithExpiry(c)
	switch {
	case c.op != wire.OpGet && current != nil && len(current.Notes) > 0 && px.promoteCounterReset(c, new(*current)):
	case c.isImport() && current != nil && current.Clock() >= c.importTime:
		px.probe(ProbeImportSuperseded)
		px.confirmer.respondWhenConfirmed(c, resultForVersion(wire.StatusAnswered, current, after))
	case c.op == wire.OpPut && px.memory != MemoryFree:
		px.responder.respond(c, px.collector.resultForLowMemory())
	case c.op == wire.OpPut:
		px.executeWrite(c, current)
	case !c.isImport() && (current == nil || current.Deleted): // an import writes its tombstone regardless, since an older value may still arrive
		px.confirmer.respondWhenConfirmed(c, px.collector.resultForLookup(wire.StatusNotFound, current, after))
	case c.op == wire.OpDelete:
		px.executeWrite(c, current)
	default:
		px.confirmer.respondWhenConfirmed(c, resultForVersion(wire.StatusFound, current, after))
	}
}

// executeWritePhase executes one phase of a coordinated write without a quorum. This node must have the request's
// dependencies.
func (px *plainExecutor) executeWritePhase(c *call) {
	switch c.step.Kind {
	case hidden.Apply, hidden.Prepare:
		px.applyOrPrepareChange(c)
	case hidden.Decide:
		px.decide(c)
	case hidden.Settle:
		px.settle(c)
	case hidden.Finish:
		px.finish(c)
	default:
		px.responder.respond(c, callResult{status: wire.StatusInvalid, reason: malformedStep})
	}
}

const malformedStep = "The step is malformed"

// applyOrPrepareChange writes the next version of the request's key, or stores it in a transaction's intent.
func (px *plainExecutor) applyOrPrepareChange(c *call) {
	change, hasID := &c.step.Change, c.step.ID != hidden.ID{}
	current, after := px.expirer.lookupWithExpiry(c)
	lookup := func(key string) *store.Version { v, _ := px.store.Lookup(key); return v }
	if hasID {
		if r, rejected := px.evaluator.rejectionForDeadline(c, lookup); rejected {
			px.responder.respond(c, r)
			return
		}
		if r, found := px.evaluator.resultFromReceipt(c, current, lookup); found {
			r.after = px.latestPosition()
			px.confirmer.respondWhenConfirmed(c, r)
			return
		}
		if px.spansUpgrade(c.step) {
			px.responder.respond(c, resultForOutdated(px.minTimestamp(c)))
			return
		}
	}
	merges := change.IsUpdate()
	if c.step.Kind == hidden.Apply && !merges && px.promoteCounterReset(c, current) {
		return
	}
	mark := merge.Mark{Author: px.replica, Seq: px.lastWriteSeq + 1, Time: px.minTimestamp(c)}
	next, effect := px.evaluator.evaluateChange(change, current, mark, afterSeconds(mark.Time, change.TTL))
	writes := isWriteStatus(effect.Status)
	if px.lacksMemoryFor(c, change, current, &effect) {
		px.responder.respond(c, px.collector.resultForLowMemory())
		return
	}
	if hasID {
		if r, rejected := px.evaluator.rejectionForBudget(c, writes && !addsData(change, current, &effect), lookup); rejected {
			px.responder.respond(c, r)
			return
		}
	}
	if current != nil && (merges || !writes && c.step.Kind == hidden.Apply) {
		c.addDependencies(current.Context)
	}
	r := px.collector.resultForLookup(statusOfEffect(&effect), current, after)
	var versions []store.Version
	if c.step.Kind == hidden.Prepare && !effect.Failed() {
		intent := hidden.Intent{Attempt: c.step.Attempt, Writes: true, Next: withTransactionID(next, c.step.Attempt.Nonce)}
		r.status, versions = wire.StatusCreated, append(versions, store.Version{Key: hidden.IntentKey(c.key, intent.Nonce), Value: intent.Encode()})
	} else if writes {
		versions = append(versions, next)
	}
	if hasID {
		versions = append(versions, px.newReceipt(c, px.minTimestamp(c), effect, min(px.config.RepeatWindow, aloneWindow), 0))
		versions = px.appendSenderName(versions, c)
	}
	if len(versions) > 0 {
		px.writer.writeInOneBatch(func() {
			for i := range versions {
				versions[i], after = px.writer.createAndReportVersion(c, versions[i])
			}
		})
		r = resultForVersion(r.status, &versions[0], after)
	}
	r.value, r.expires = encodeSingleKeyOutcome(&effect, false), 0
	px.confirmer.respondWhenConfirmed(c, r)
}

// executeWrite creates a new version of the call's key, and responds. The version's timestamp exceeds all that this
// node has seen and all that c depends on. A backup import instead has no dependencies, and keeps its original
// timestamp.
func (px *plainExecutor) executeWrite(c *call, current *store.Version) {
	status := wire.StatusReplaced
	if c.op == wire.OpDelete {
		status = wire.StatusDeleted
	} else if current == nil || current.Deleted {
		status = wire.StatusCreated
	}
	notes := store.Metadata{Receipts: px.evaluator.inheritedReceipts(current)}
	if c.isImport() && px.configuration.HasShardLogs() && !shard.IsSystemKey(c.key) {
		notes.Joint = importTiebreaker(c.value)
	}
	v, position := px.writer.createVersion(c, store.Version{Key: c.key, Value: c.value, Deleted: c.op == wire.OpDelete, TTL: c.ttl, Notes: notes.Encode()})
	px.reportAcceptedWrite(c, v.Dot)
	px.confirmer.respondWhenConfirmed(c, resultForVersion(status, &v, position))
}

// appendSenderName is like noteSender, for the plain write c, which writes versions.
func (px *plainExecutor) appendSenderName(versions []store.Version, c *call) []store.Version {
	s := &c.step.Sender
	if s.Credential == 0 {
		return versions
	}
	current, _ := px.store.Lookup(s.NamesKey())
	if next, needed := renewedNames(s, current, px.evaluator.expiry.now(), px.minTimestamp(c), px.config.RepeatWindow); needed {
		return append(versions, next)
	}
	return versions
}

// readDecision responds to the read of a decision's key.
func (px *plainExecutor) readDecision(c *call) {
	_, v, after := px.decisionAt(c.key)
	if v == nil {
		finished := px.finishedIn(c.key)
		px.responder.respond(c, callResult{status: wire.StatusNotFound, context: causal.Pack(finished), joined: true, clock: finished.Clock, after: after})
		return
	}
	px.responder.respond(c, resultForVersion(wire.StatusFound, v, after))
}
