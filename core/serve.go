package core

import (
	"errors"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/token"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// request handles a request from a local client.
func (m *Machine) request(r *Request) {
	m.current = call{op: r.Op, key: r.Key, value: r.Value, ttl: r.TTL, request: r.ID, copies: r.Copies, when: r.If, timer: -1, waitIndex: -1}
	c := &m.current
	if status, reason := m.notServing(); status != 0 {
		m.answer(c, result{status: status, reason: reason})
		return
	}
	c.slot = shard.SlotOf(c.key)
	if r.Op.Administers() {
		m.administration.request(r)
		return
	}
	if r.Op == wire.OpStep || r.Op.OnKey() && shard.IsHidden(r.Key) {
		m.answer(c, result{status: wire.StatusInvalid, reason: reservedKey})
		return
	}
	if !r.Op.Follows() {
		m.answerQuery(c, r.Shard)
		return
	}
	if r.Op.Writes() && m.configuration.Members[m.self].Leaving {
		m.answer(c, result{status: wire.StatusForming, reason: reasonLeaving})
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
		m.answer(c, result{status: wire.StatusBadToken, reason: err.Error()})
		return
	}
	if r.Op == wire.OpChange {
		m.changer.begin(c)
		return
	}
	m.route(c)
}

// importKey starts the write of one key from a backup.
func (m *Machine) importKey(id RequestID, s Saved) {
	m.current = call{op: wire.OpPut, key: s.Key, value: s.Value, time: s.Time, ttl: s.TTL, request: id, slot: shard.SlotOf(s.Key), timer: -1, waitIndex: -1}
	if s.Deleted {
		m.current.op = wire.OpDelete
	}
	m.route(&m.current)
}

// route sends a call to a node that can serve it in the current configuration.
func (m *Machine) route(c *call) {
	if c.hold != nil {
		c.hold.waits = false
	}
	if c.op == wire.OpList {
		m.routeListing(c)
		return
	}
	if c.ttl != 0 && !c.fromMember() && !m.checkTTLSupport(c) {
		return
	}
	c.shard = m.configuration.Layout.Owner(c.slot)
	if m.rejectIfLate(c) {
		return
	}
	switch {
	case m.stopping && c.when.Asked && c.isInternal():
		m.delegateStep(c)
	case m.stopping && c.when.Asked:
		m.rejectStopping(c)
	case !c.fromMember() && c.op.Writes() && !c.isImport() && !m.isAwake():
		m.postpone(c, m.config.RetryInterval)
	case m.readOnly && c.op.Writes():
		m.forwardFull(c)
	case max(c.epoch, c.context.Epoch) > m.configuration.Epoch:
		if m.serves(c.slot) {
			m.probe(ProbeTokenNewerAtOwner)
		}
		m.park(c, causal.Dot{})
	case m.serves(c.slot):
		if c.op.Writes() && !c.isImport() && !m.acceptsWrites() {
			m.postpone(c, m.config.RetryInterval)
			return
		}
		if c.step != nil && m.forwardsStep(c) || c.when.Asked && m.forwardsToLeaseholder(c) {
			return
		}
		m.serve(c)
	case c.fromMember():
		m.probe(ProbeForwardMoved)
		m.answer(c, result{status: wire.StatusMoved})
	default:
		m.forward(c)
	}
}

// serve runs a call on a key of this shard once its dependencies are covered. This check, made by each owner at the
// time of the request, is all that causal consistency across shards requires.
func (m *Machine) serve(c *call) {
	if c.op == wire.OpList {
		m.list(c)
		return
	}
	if missing, waits := m.configuration.Missing(c.slot, m.store.Applied().At(c.slot), c.context.Vector); waits {
		m.park(c, missing)
		return
	}
	if !m.isHeld(c) {
		m.execute(c)
	}
}

func (m *Machine) execute(c *call) {
	if m.rejectIfLate(c) {
		return
	}
	if c.when.Asked {
		m.decideOn(c)
		return
	}
	if c.step != nil {
		m.runStep(c)
		return
	}
	current, after := m.expirer.lookup(c)
	switch {
	case c.isImport() && current != nil && current.Clock() >= c.time:
		m.probe(ProbeImportSuperseded)
		m.conclude(c, resultOf(wire.StatusAnswered, current, after))
	case c.op == wire.OpPut && m.memory != MemoryFree:
		m.refuseValue(c)
	case c.op == wire.OpPut:
		m.write(c, current)
	case !c.isImport() && (current == nil || current.Deleted): // an import writes its tombstone regardless, since an older value may still arrive
		m.conclude(c, m.found(wire.StatusNotFound, current, after))
	case c.op == wire.OpDelete:
		m.write(c, current)
	default:
		m.conclude(c, resultOf(wire.StatusFound, current, after))
	}
}

// write creates a version for c under this replica's next dot. Its timestamp exceeds everything that this node has
// seen and that c depends on. An import instead has no dependencies and keeps its original timestamp.
func (m *Machine) write(c *call, current *store.Version) {
	status := wire.StatusReplaced
	if c.op == wire.OpDelete {
		status = wire.StatusDeleted
	} else if current == nil || current.Deleted {
		status = wire.StatusCreated
	}
	receipts := m.unrecorded(c, current)
	if c.when.Asked {
		c.confirms = receipts
	}
	v, position := m.mint(c, store.Version{
		Key: c.key, Value: c.value, Deleted: c.op == wire.OpDelete, TTL: c.ttl, Notes: store.Metadata{Receipts: receipts}.Encode(),
	})
	accepted := Accepted{Dot: v.Dot, Life: m.identity.Life, Request: c.request}
	if c.fromMember() {
		accepted.Life, accepted.Request = c.life, RequestID(c.origin)
		if c.client != 0 {
			accepted.Life = c.client
		}
	}
	m.out.Accepted = append(m.out.Accepted, accepted)
	m.conclude(c, resultOf(status, &v, position))
}

// mint gives v the next dot and the context of c, stores it and replicates it.
func (m *Machine) mint(c *call, v store.Version) (store.Version, Position) {
	m.written++
	dot := causal.Dot{Replica: m.replica, Seq: m.written}
	floor := max(m.clock.Highest(), c.context.Clock)
	context := &m.minted
	context.Epoch, context.Vector = m.configuration.Epoch, append(context.Vector[:0], c.context.Vector...)
	if c.isImport() {
		context.Clock = c.time
		m.clock.Observe(c.time)
	} else {
		context.Clock = m.clock.Next(m.wall, c.context.Clock)
	}
	context.Vector = m.configuration.Trim(context.Vector.Raise(dot), context.Epoch)
	if !c.isImport() && context.Clock.Millis() > m.wall && context.Clock == floor+1 {
		m.probe(ProbeClockFloor)
	}
	v.Dot, v.Context = dot, causal.Pack(*context)
	position := m.markDirty()
	m.store.Cover(&m.serving.Slots, dot.Seq-1, dot)
	m.offer(&v, position)
	if m.group != nil {
		m.group = append(m.group, v)
		return v, position
	}
	m.recordState()
	m.replicate([]store.Version{v}, position)
	return v, position
}

// inOneBatch calls write, and replicates the resulting writes in one batch, so that no replica has only some of them.
// They must be in one slot, and the first must have all dependencies of the others.
func (m *Machine) inOneBatch(write func()) {
	m.group = make([]store.Version, 0, 2)
	write()
	m.recordState()
	m.replicate(m.group, m.latest())
	m.group = nil
}

// park makes c wait for the missing write, or for a newer configuration if missing is zero, and starts fetching it. A
// sibling may answer a read in the meantime.
func (m *Machine) park(c *call, missing causal.Dot) {
	if m.lostOwnWrite(missing) { // the token proves the loss, since tokens cannot be forged
		if c == &m.current { // a parked call has been rejected already
			m.answer(c, result{status: wire.StatusRefused, reason: m.refusal})
		}
		return
	}
	if c.noWait && !c.op.Writes() {
		m.answer(c, result{status: wire.StatusUncovered})
		return
	}
	again := c != &m.current
	if again {
		m.probe(ProbeParkedTwice)
	}
	if c = m.suspend(c, callParked, m.config.DependencyWait, m.config.RetryInterval); c == nil {
		return
	}
	m.waiting.park(c, missing)
	if missing == (causal.Dot{}) {
		m.probe(ProbeTokenNewer)
		m.requestConfiguration()
	} else {
		m.transfers.pull(missing, c.slot, -1)
	}
	if again {
		return
	}
	m.probe(ProbeParked)
	if c.fromMember() {
		m.probe(ProbeForwardWaiting)
		m.replyWaiting(c)
	}
	if missing != (causal.Dot{}) {
		m.proxy(c)
	}
}

// wake runs the calls that were waiting for writes of replica that have now arrived.
func (m *Machine) wake(replica causal.ReplicaID) {
	list := m.waiting.listOf(replica)
	if len(m.store.Applied()) == 1 { // the common case: one vector for all slots, so heap order suffices
		for len(list.calls.Items()) > 0 && m.store.Applied().At(list.calls.Items()[0].slot).Covers(list.calls.Items()[0].missing) {
			c := list.calls.Items()[0]
			list.calls.Remove(0)
			m.proceed(c)
		}
		return
	}
	for _, c := range slices.Clone(list.calls.Items()) {
		if c.waitIndex >= 0 && c.missing.Replica == replica && m.store.Applied().At(c.slot).Covers(c.missing) {
			m.proceed(c)
		}
	}
}

// proceed serves a call that was parked. It routes the call again instead if the key has moved, since a new
// configuration may have ended the wait. It also does so just after a pause, when the client may be gone.
func (m *Machine) proceed(c *call) {
	if m.isAwake() && m.serves(c.slot) {
		m.serve(c)
	} else {
		m.route(c)
	}
}

// answerQuery responds to a request that is not about a key.
func (m *Machine) answerQuery(c *call, id shard.ID) {
	response := Response{ID: c.request, Status: wire.StatusAnswered, After: m.adoptedAt}
	members := m.configuration.Members
	switch c.op {
	case wire.OpView:
		response.Members = m.up()
	case wire.OpShardIDs:
		for i := range m.configuration.Shards {
			response.Members = append(response.Members, m.configuration.Shards[i].ID.String())
		}
	case wire.OpProgress:
		response.Progress = m.transfers.progressOfReshard()
	case wire.OpNodeShard:
		if response.Shard = members[m.self].Shard; response.Shard == 0 {
			response.Status = wire.StatusNoShard
		}
	case wire.OpShardMembers, wire.OpKeyCount:
		asked := m.configuration.Shard(id)
		switch {
		case asked == nil:
			response.Status = wire.StatusNoShard
		case c.op == wire.OpShardMembers:
			for _, i := range asked.Members {
				response.Members = append(response.Members, members[i].Address)
			}
		case asked == m.home:
			response.Count, response.After = m.store.LiveIn(&asked.Slots), m.latest()
		default:
			c.shard, c.key, c.value = id, "", nil // older releases would misread a count request that has a key or value
			m.forward(c)
			return
		}
		response.Shard = id
	default: // operations on keys
	}
	m.out.Replies = append(m.out.Replies, response)
}
