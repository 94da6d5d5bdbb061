package core

import (
	"cmp"
	"errors"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/token"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// handleClientRequest handles a request from a local client.
func (m *Machine) handleClientRequest(r *Request) {
	m.current = call{} // a literal with the fields below would be built elsewhere and then copied, and a call is large
	c := &m.current
	c.op, c.key, c.value, c.ttl, c.request, c.copies = r.Op, r.Key, r.Value, r.TTL, r.ID, r.Copies
	c.condition, c.timerIndex, c.waitIndex = r.If, -1, -1
	if status, reason := m.notServingStatus(); status != 0 {
		m.respond(c, callResult{status: status, reason: reason})
		return
	}
	c.slot = shard.SlotOf(c.key)
	if r.Op.IsAdministrative() {
		m.administration.handleRequest(r)
		return
	}
	if r.Op == wire.OpStep || r.Op.AppliesToKey() && shard.IsSystemKey(r.Key) {
		m.respond(c, callResult{status: wire.StatusInvalid, reason: reservedKey})
		return
	}
	if !r.Op.IsCausallyConsistent() {
		m.respondToClusterQuery(c, r.Shard)
		return
	}
	if m.restoreWait != "" {
		m.respond(c, callResult{status: wire.StatusForming, reason: m.restoreWait})
		return
	}
	if r.Op.Writes() && m.configuration.Members[m.self].Leaving {
		m.respond(c, callResult{status: wire.StatusForming, reason: reasonLeaving})
		return
	}
	c.shard = r.Shard               // for OpList; other operations derive the shard from the key
	c.context.Vector = m.vector[:0] // reused; anything that outlives this Step makes a copy
	var err error
	m.scratch, m.spare, err = m.configuration.Tokens.Merge(&c.context, r.Tokens, m.scratch, m.spare)
	m.vector = c.context.Vector
	if err != nil {
		if errors.Is(err, token.ErrMAC) {
			m.probe(ProbeBadMAC)
		}
		m.respond(c, callResult{status: wire.StatusBadToken, reason: err.Error()})
		return
	}
	if r.Op == wire.OpChange {
		m.changer.startWrite(c)
		return
	}
	if r.Quorum && !r.Op.Writes() {
		m.startQuorumRead(c)
		return
	}
	m.routeCall(c)
}

// importKey starts the write of one key from a backup. It returns the call if that has to wait. For isSample,
// see importFlow.
func (m *Machine) importKey(id RequestID, s BackupEntry, isSample bool) *call {
	m.current = call{op: wire.OpPut, key: s.Key, value: s.Value, importTime: s.Time, ttl: s.TTL, request: id, slot: shard.SlotOf(s.Key), timerIndex: -1, waitIndex: -1}
	// Imports have no dependencies, so once a restored cluster serves, no request would wait for a missing one.
	if m.imports.needsAllReplicas {
		m.current.copies = CopiesAll
	} else if isSample {
		m.current.copies = copiesReachable
	}
	if s.Deleted {
		m.current.op = wire.OpDelete
	}
	if s.IsIdempotencyRecord() && !m.hasStreams() { // some members may not know its format
		m.respond(&m.current, callResult{status: wire.StatusAnswered})
		return nil
	}
	m.routeCall(&m.current)
	return m.waiting.byRequestID[id]
}

// routeCall sends a call to a node that can serve it in the current configuration.
func (m *Machine) routeCall(c *call) {
	if c.hold != nil {
		if c.hold.waits = false; c.hold.needs != nil {
			c.addDependencies(c.hold.needs)
			c.hold.needs = nil
		}
	}
	if c.op == wire.OpList {
		m.routeListing(c)
		return
	}
	c.shard = m.configuration.Layout.Owner(c.slot)
	if m.rejectIfLate(c) {
		return
	}
	switch {
	case m.stopping && c.condition.Asked && c.isInternal():
		m.forwardInternalRequestDuringShutdown(c)
	case m.stopping && c.condition.Asked:
		m.rejectDuringShutdown(c)
	case !c.isForwardedByMember() && c.op.Writes() && !c.isImport() && !m.isWriteDelayAfterPauseOver():
		m.postponeCall(c, m.config.RetryInterval)
	case m.readOnly && c.op.Writes():
		m.routeWriteWhileReadOnly(c)
	case m.readOnly && c.isQuorumRead():
		m.routeQuorumReadWhileReadOnly(c)
	case max(c.epoch, c.context.Epoch) > m.configuration.Epoch:
		if m.servesSlot(c.slot) {
			m.probe(ProbeTokenNewerAtOwner)
		}
		m.parkForDependency(c, causal.Dot{})
	case m.servesSlot(c.slot):
		if c.op.Writes() && !c.isImport() && !m.canAcceptWrites() {
			m.postponeCall(c, m.config.RetryInterval)
			return
		}
		if m.forwardsToSiblingWithSpace(c) {
			return
		}
		if c.condition.Asked && m.forwardsToLeader(c) || !c.condition.Asked && c.step != nil && c.step.Kind == hidden.Decide && m.forwardsToArbiter(c) {
			return
		}
		m.serveWhenDependenciesMet(c)
	case c.isForwardedByMember():
		m.probe(ProbeForwardMoved)
		m.respond(c, callResult{status: wire.StatusMoved})
	default:
		m.forwardToOwner(c)
	}
}

// executeCall reads or writes the key of a call whose dependencies are satisfied.
func (m *Machine) executeCall(c *call) {
	if m.rejectIfLate(c) {
		return
	}
	if c.condition.Asked {
		m.submitCommand(c)
		return
	}
	if c.step != nil {
		m.executeWritePhase(c)
		return
	}
	if store.SystemKeyKind(c.key) == store.KindDecision {
		m.readDecision(c)
		return
	}
	current, after := m.expirer.lookupWithExpiry(c)
	switch {
	case c.op != wire.OpGet && current != nil && len(current.Notes) > 0 && m.promoteCounterReset(c, new(*current)):
	case c.isImport() && current != nil && current.Clock() >= c.importTime:
		m.probe(ProbeImportSuperseded)
		m.respondWhenConfirmed(c, resultForVersion(wire.StatusAnswered, current, after))
	case c.op == wire.OpPut && m.memory != MemoryFree:
		m.respond(c, m.collector.resultForLowMemory())
	case c.op == wire.OpPut:
		m.executeWrite(c, current)
	case !c.isImport() && (current == nil || current.Deleted): // an import writes its tombstone regardless, since an older value may still arrive
		m.respondWhenConfirmed(c, m.collector.resultForLookup(wire.StatusNotFound, current, after))
	case c.op == wire.OpDelete:
		m.executeWrite(c, current)
	default:
		m.respondWhenConfirmed(c, resultForVersion(wire.StatusFound, current, after))
	}
}

// executeWrite creates a new version of the call's key, and responds. The version's timestamp exceeds all that this
// node has seen and all that c depends on. A backup import instead has no dependencies, and keeps its original
// timestamp.
func (m *Machine) executeWrite(c *call, current *store.Version) {
	status := wire.StatusReplaced
	if c.op == wire.OpDelete {
		status = wire.StatusDeleted
	} else if current == nil || current.Deleted {
		status = wire.StatusCreated
	}
	notes := store.Metadata{Receipts: m.evaluator.inheritedReceipts(current)}
	if c.isImport() && m.configuration.HasShardLogs() && !shard.IsSystemKey(c.key) {
		notes.Joint = importTiebreaker(c.value)
	}
	v, position := m.createVersion(c, store.Version{Key: c.key, Value: c.value, Deleted: c.op == wire.OpDelete, TTL: c.ttl, Notes: notes.Encode()})
	m.reportAcceptedWrite(c, v.Dot)
	m.respondWhenConfirmed(c, resultForVersion(status, &v, position))
}

// reportAcceptedWrite adds the write that was made for the client request c to Output.Accepted.
func (e *nodeEnv) reportAcceptedWrite(c *call, dot causal.Dot) {
	accepted := AcceptedWrite{Dot: dot, Life: e.identity.Life, Request: c.request}
	if c.isForwardedByMember() {
		accepted.Life, accepted.Request = cmp.Or(c.client, c.forwarder), RequestID(c.origin)
	}
	e.out.Accepted = append(e.out.Accepted, accepted)
}

// createVersion gives v this replica's next dot (replica id and sequence number), a timestamp and the causal context of
// c. It then stores v and replicates it.
func (m *Machine) createVersion(c *call, v store.Version) (store.Version, Position) {
	m.lastWriteSeq++
	dot := causal.Dot{Replica: m.replica, Seq: m.lastWriteSeq}
	floor := max(m.clock.Highest(), c.context.Clock)
	context := &m.newVersionContext
	context.Epoch, context.Vector = m.configuration.Epoch, append(context.Vector[:0], c.context.Vector...)
	if c.isImport() {
		context.Clock = c.importTime
		m.clock.Observe(c.importTime)
	} else {
		context.Clock = m.clock.Next(m.wall, c.context.Clock)
	}
	context.Vector = m.configuration.RemoveRetiredReplicas(context.Vector.Raise(dot), context.Epoch)
	if !c.isImport() && context.Clock.Millis() > m.wall && context.Clock == floor+1 {
		m.probe(ProbeClockFloor)
	}
	v.Dot, v.Context = dot, causal.Pack(*context)
	position := m.markDirty()
	m.store.MarkReceived(&m.serving.Slots, dot.Seq-1, dot)
	m.mergeVersion(&v, position)
	if m.batchedWrites != nil {
		m.batchedWrites = append(m.batchedWrites, v)
		return v, position
	}
	m.persistReplicaState()
	m.replicateWrites([]store.Version{v}, position)
	return v, position
}

// writeInOneBatch calls write, and replicates the resulting writes in one batch, so that no replica has only some of
// them. They must be in one slot, and the first must have all dependencies of the others.
func (m *Machine) writeInOneBatch(write func()) {
	m.batchedWrites = make([]store.Version, 0, 2)
	write()
	m.persistReplicaState()
	m.replicateWrites(m.batchedWrites, m.latestPosition())
	m.batchedWrites = nil
}
