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

// request takes a request of an own client.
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
	c.shard = r.Shard               // OpList; the others follow from their key
	c.context.Vector = m.vector[:0] // reused: whatever outlives this Step is copied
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

// importKey takes a write that this node asks for itself, to bring a key from a backup.
func (m *Machine) importKey(id RequestID, s Saved) {
	m.current = call{op: wire.OpPut, key: s.Key, value: s.Value, time: s.Time, ttl: s.TTL, request: id, slot: shard.SlotOf(s.Key), timer: -1, waitIndex: -1}
	if s.Deleted {
		m.current.op = wire.OpDelete
	}
	m.route(&m.current)
}

// route sends a call on a key to where it can be answered in the configuration of now.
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

// serve runs a call on a key of this shard as soon as everything it depends on is here. Causality
// across shards needs no more than this check, made by every owner at the time of the read.
func (m *Machine) serve(c *call) {
	if c.op == wire.OpList {
		m.list(c)
		return
	}
	if missing, waits := m.configuration.Missing(c.slot, m.store.Have().At(c.slot), c.context.Vector); waits {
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
	case !c.isImport() && (current == nil || current.Deleted): // an import deletes what may be about to come, too
		m.conclude(c, m.found(wire.StatusNotFound, current, after))
	case c.op == wire.OpDelete:
		m.write(c, current)
	default:
		m.conclude(c, resultOf(wire.StatusFound, current, after))
	}
}

// write mints the next dot of this replica for a call. The version is above everything that this
// node has seen and that the call depends on; that of an import depends on nothing and has the time of long ago.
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
		Key: c.key, Value: c.value, Deleted: c.op == wire.OpDelete, TTL: c.ttl, Notes: store.Notes{Receipts: receipts}.Encode(),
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

// mint gives a version the next dot and the context of a call, and sends it to all replicas.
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

// inOneBatch replicates the writes of one slot that write makes in one batch, so that no replica has only some of them. The
// first must follow all that the others do.
func (m *Machine) inOneBatch(write func()) {
	m.group = make([]store.Version, 0, 2)
	write()
	m.recordState()
	m.replicate(m.group, m.latest())
	m.group = nil
}

// park makes a call wait for a write that is not here, or for a newer configuration if missing is
// zero, and goes to get it. A read may be answered by a sibling in the meantime.
func (m *Machine) park(c *call, missing causal.Dot) {
	if m.lostOwnWrite(missing) { // the token proves it: tokens cannot be forged
		if c == &m.current { // else it is answered already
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

// wake runs the calls that waited for writes of a replica that are here now.
func (m *Machine) wake(replica causal.ReplicaID) {
	list := m.waiting.listOf(replica)
	if len(m.store.Have()) == 1 { // almost always: the lowest number comes first
		for len(list.calls.Items()) > 0 && m.store.Have().At(list.calls.Items()[0].slot).Covers(list.calls.Items()[0].missing) {
			c := list.calls.Items()[0]
			list.calls.Remove(0)
			m.proceed(c)
		}
		return
	}
	for _, c := range slices.Clone(list.calls.Items()) {
		if c.waitIndex >= 0 && c.missing.Replica == replica && m.store.Have().At(c.slot).Covers(c.missing) {
			m.proceed(c)
		}
	}
}

// proceed serves a call that waited, unless its key has moved: what comes with a new configuration may be all that the call waited for. Nor
// is it served before this node is awake, as its client may be gone.
func (m *Machine) proceed(c *call) {
	if m.isAwake() && m.serves(c.slot) {
		m.serve(c)
	} else {
		m.route(c)
	}
}

// answerQuery answers what does not concern a key.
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
			c.shard, c.key, c.value = id, "", nil // earlier releases read a count with these as another message
			m.forward(c)
			return
		}
		response.Shard = id
	default: // about a key
	}
	m.out.Replies = append(m.out.Replies, response)
}
