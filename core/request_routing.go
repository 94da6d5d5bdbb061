package core

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/internal/apply"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// callRouter decides where each call runs, and what it waits for. It routes a call again whenever its wait ends.
type callRouter struct {
	*nodeEnv
	*placement
	*replicaState
	commands   *commandQueue
	contests   *contests
	confirmer  *writeConcernTracker
	lister     *keyLister
	transfers  *transferManager
	imports    *backupImporter
	tasks      *taskRunner
	dedup      *forwardDeduplicator
	waiting    *waitingCalls
	losses     *lossDetector
	catchUp    *catchUpTracker
	clocks     *clockTracker
	responder  *responder
	forwarding *callForwarder
	executor   *plainExecutor
	configs    *configExchange
	seeker     *clusterSeeker

	postponed            bool   // some calls are waiting until this node accepts writes
	awaitingClocks       bool   // some calls are waiting for the members' clocks
	resumedBytes         int    // cost of the parked calls that this step has resumed
	seenIntentChanges    uint64 // store.TransactionChangeCount when the calls blocked by intents were last checked
	intentWaitProgressed bool   // one of those calls has made progress since
}

// routeCall sends a call to a node that can serve it in the current configuration.
func (rt *callRouter) routeCall(c *call) {
	if c.hold != nil {
		c.hold.waits = false
		if c.hold.needs != nil {
			c.addDependencies(c.hold.needs)
			c.hold.needs = nil
		}
	}
	if c.op == wire.OpList {
		rt.routeListing(c)
		return
	}
	c.shard = rt.configuration.Layout.Owner(c.slot)
	if rt.responder.rejectIfLate(c) {
		return
	}
	switch {
	case rt.stopping && c.needsQuorum() && c.isInternal():
		rt.forwarding.forwardInternalRequestDuringShutdown(c)
	case rt.stopping && c.needsQuorum():
		rt.responder.rejectDuringShutdown(c)
	case !c.isForwardedByMember() && c.op.Writes() && !c.isImport() && !rt.catchUp.isWriteDelayAfterPauseOver():
		rt.postponeCall(c, rt.config.RetryInterval)
	case rt.readOnly && c.op.Writes():
		rt.forwarding.routeWriteWhileReadOnly(c)
	case rt.readOnly && c.isQuorumRead():
		rt.forwarding.routeQuorumReadWhileReadOnly(c)
	case max(c.epoch, c.context.Epoch) > rt.configuration.Epoch:
		if rt.servesSlot(c.slot) {
			rt.probe(ProbeTokenNewerAtOwner)
		}
		rt.parkForDependency(c, causal.Dot{})
	case rt.servesSlot(c.slot):
		if c.op.Writes() && !c.isImport() && !rt.catchUp.canAcceptWrites() {
			rt.postponeCall(c, rt.config.RetryInterval)
			return
		}
		if rt.forwarding.forwardsToSiblingWithSpace(c) {
			return
		}
		if c.needsQuorum() && rt.forwarding.forwardsToLeader(c) {
			return
		}
		isPlainDecision := !c.needsQuorum() && c.step != nil && c.step.Kind == hidden.Decide
		if isPlainDecision && rt.forwarding.forwardsToArbiter(c) {
			return
		}
		rt.serveWhenDependenciesMet(c)
	case c.isForwardedByMember():
		rt.probe(ProbeForwardMoved)
		rt.responder.respond(c, callResult{status: wire.StatusMoved})
	default:
		rt.forwarding.forwardToOwner(c)
	}
}

// executeCall reads or writes the key of a call whose dependencies are satisfied.
func (rt *callRouter) executeCall(c *call) {
	if rt.responder.rejectIfLate(c) {
		return
	}
	switch {
	case c.needsQuorum():
		rt.commands.submitCommand(c)
	case c.op == wire.OpGet:
		rt.executor.read(c)
	case !rt.executor.write(c): // its key is guarded
		c.mode = apply.Command
		rt.routeCall(c)
	}
}

// startImportBatch starts writing the next batch of backup keys into the cluster, once this node is a member. The batch
// is small enough not to disturb clients.
func (rt *callRouter) startImportBatch() {
	if !rt.imports.beginBatch() {
		return
	}
	size := 0 // the shell holds several copies of a batch until it is durable
	for n := 0; n < rt.config.Limits.ImportBatch && size < rt.config.CopyBytes; n++ {
		next, ok := rt.imports.takeNext()
		if !ok {
			break
		}
		size += len(next.Value)
		sampled := rt.imports.flow.count(&next.BackupEntry)
		if c := rt.importKey(importIDFlag|RequestID(next.number), next.BackupEntry, sampled > 0); c != nil && sampled > 0 {
			rt.imports.flow.addSample(c, sampled)
		}
	}
	rt.imports.loadNextBatch(rt.values)
}

// importKey starts the write of one key from a backup. It returns the call if that has to wait. For isSample,
// see importFlow.
func (rt *callRouter) importKey(id RequestID, s BackupEntry, isSample bool) *call {
	c := rt.responder.newCall()
	*c = call{
		op:         wire.OpPut,
		key:        s.Key,
		value:      s.Value,
		importTime: s.Time,
		guarded:    s.Guarded && rt.configuration.Enables(release.Guards),
		ttl:        s.TTL,
		request:    id,
		slot:       shard.SlotOf(s.Key),
		waitState:  notWaiting(),
	}
	// Imports have no dependencies, so once a restored cluster serves, no request would wait for a missing one.
	if rt.imports.needsAllReplicas {
		c.copies = CopiesAll
	} else if isSample {
		c.copies = copiesReachable
	}
	if s.Deleted {
		c.op = wire.OpDelete
	}
	rt.routeCall(c)
	return rt.waiting.byRequestID[id]
}

// submitInternalCall starts a request that this node issues itself, for example as part of a transaction. A member that
// is shutting down still runs these requests, so that it leaves no keys locked.
func (rt *callRouter) submitInternalCall(request call) {
	c := rt.responder.newCall()
	*c = request
	if status, reason := rt.seeker.notServingStatus(); status != 0 && !(rt.stopRequested && rt.stage == stageMember) {
		rt.responder.respond(c, callResult{status: status, reason: reason})
		return
	}
	rt.routeCall(c)
}

// routeListing routes a listing request to a node that can serve it.
func (rt *callRouter) routeListing(c *call) {
	switch {
	case max(c.epoch, c.context.Epoch) > rt.configuration.Epoch:
		rt.parkForDependency(c, causal.Dot{})
	case rt.servedShard != nil && rt.servedShard.ID == c.shard:
		rt.serveListing(c)
	case c.isForwardedByMember():
		rt.responder.respond(c, callResult{status: wire.StatusMoved})
	case rt.configuration.Shard(c.shard) == nil:
		rt.responder.respond(c, callResult{status: wire.StatusNoShard})
	default:
		rt.forwarding.forwardToOwner(c)
	}
}

// serveListing responds with one page of this shard's keys, once this node has all writes that the request depends on
// in every slot of the shard. The query must have the current epoch, because pages from different configurations cannot
// be merged.
func (rt *callRouter) serveListing(c *call) {
	q, err := wire.ReadListing(c.value)
	if err != nil || rt.servedShard == nil || rt.servedShard.ID != c.shard || q.Epoch != rt.configuration.Epoch {
		rt.responder.respond(c, callResult{status: wire.StatusMoved})
		return
	}
	if q.Since != nil && q.Since.Epoch > q.Epoch { // writes of replica ids retired by then would look like changes
		c.epoch = q.Since.Epoch
		rt.parkForDependency(c, causal.Dot{})
		return
	}
	if !rt.catchUp.canAcceptWrites() { // even old keys may still be missing here
		rt.postponeCall(c, rt.config.RetryInterval)
		return
	}
	if !q.Decisions && rt.postponesForClocks(c) {
		return
	}
	if !q.Partial && rt.lister.mayBeMissingKeys(c) {
		rt.forwarding.forwardIncompleteListing(c)
		return
	}
	if other := rt.transfers.ownerWithoutBacklog(); other >= 0 {
		if c.isForwardedByMember() { // the sender tries the next owner
			reason := rt.addressOf(rt.self) + " is catching up on the writes that it missed"
			rt.responder.respond(c, callResult{status: wire.StatusRefused, reason: reason})
		} else {
			rt.forwarding.forwardToMember(c, other, false)
		}
		return
	}
	if slot, missing, waits := rt.findMissingDependency(&rt.servedShard.Slots, c.context.Vector); waits {
		c.slot = slot
		rt.parkForDependency(c, missing)
		return
	}
	switch {
	case q.Decisions:
		if !rt.isHeld(c) {
			rt.lister.decisions(c, &q)
		}
	case q.Since != nil:
		rt.lister.respondWithChanges(c, &q)
	default:
		rt.lister.respondWithKeys(c, &q)
	}
}

// rerouteListings routes the key listings that are waiting for missing writes again, if this node is out of disk space
// or memory. Such a node drops replicated writes, so the wait would not end. It also does so during a long backlog.
func (rt *callRouter) rerouteListings() {
	if rt.isOutOfSpace() {
		rt.lister.suspectMissingKeys()
	} else if rt.transfers.ownerWithoutBacklog() < 0 {
		return
	}
	for _, c := range rt.waiting.all() {
		if c.op == wire.OpList && c.state == callParked && c.isWaiting() {
			rt.routeCall(c)
		}
	}
}

// rerouteWaitingCalls reconsiders every waiting call, for example after the configuration has changed. A call that is
// waiting for a dependency may have to go to another node, or may run now because the missing write no longer counts. A
// call that was forwarded to a node that has since been removed or lost its data will get no reply.
func (rt *callRouter) rerouteWaitingCalls() {
	rt.updateForwardedCallShards()
	for _, c := range rt.waiting.all() {
		if !c.isWaiting() {
			continue // finished by an earlier iteration
		}
		if c.isForwardedByMember() && rt.configuration.MemberOf(c.forwarder) < 0 {
			rt.responder.removeWaitingCall(c) // the sender is gone, and the call has not run
			continue
		}
		switch c.state {
		case callParked:
			if rt.admitResumedCall(c) {
				rt.waiting.removeFromStateIndex(c)
				rt.routeCall(c)
			}
		case callForwarded:
			if life := c.lastForwardTarget(); rt.configuration.MemberOf(life) < 0 {
				rt.failRequestsForwardedTo(life)
			}
		case callWatching:
			if c.epoch != rt.configuration.Epoch { // otherwise the owners are unchanged
				rt.responder.respond(c, callResult{status: wire.StatusMoved})
			}
		case callAwaitingVotes:
			if !c.decided && c.contest == nil { // a queued call continues when the leadership ends
				rt.routeCall(c)
			}
		case callLoading: // the end of its load routes it again
		case callRunning, callAwaitingReplicas:
		}
	}
	rt.confirmer.requestScan() // the set of replicas may have changed
	rt.waiting.pruneEmptyWaitLists()
}

// updateForwardedCallShards recomputes which shard each forwarded request belongs to after a configuration change. It
// must finish before any request is forwarded again.
func (rt *callRouter) updateForwardedCallShards() {
	for _, c := range rt.waiting.all() {
		switch {
		case c.state != callForwarded:
		case c.op == wire.OpGet && rt.servesSlot(c.slot):
			rt.routeCall(c) // this node is an owner now; the reply in flight may still win
		case c.op.AppliesToKey():
			c.shard = rt.configuration.Layout.Owner(c.slot)
		case rt.configuration.Shard(c.shard) == nil:
			rt.responder.respond(c, callResult{status: wire.StatusNoShard})
		}
	}
}
