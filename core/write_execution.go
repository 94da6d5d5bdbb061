package core

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/merge"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// An owner runs the steps of tasks. Apply and Prepare work out what a change makes of its key; the first writes that, the
// second keeps it in an intent. A step with c.when.Asked runs at the leaseholder, and is answered when a quorum has it.

// runStep runs a step whose dependencies are here, and which has the lease if it needs that.
func (m *Machine) runStep(c *call) {
	switch c.step.Kind {
	case hidden.Apply, hidden.Prepare:
		m.runChange(c)
	case hidden.Decide:
		m.decide(c)
	case hidden.Settle:
		m.settle(c)
	case hidden.Finish:
		m.finish(c)
	}
}

// leaseBits is by how much the number of a lease is coarser than hybrid time. So it stays below 2⁵³.
const leaseBits = 6

// numberLease has a call that takes a lease dated beyond a number which no earlier holder can have.
func (m *Machine) numberLease(c *call) {
	if c.step != nil && c.step.Change.Action == wire.Acquire {
		c.context.Clock = (m.minTimestamp(c)>>leaseBits + 1) << leaseBits
	}
}

func (m *Machine) runChange(c *call) {
	change := &c.step.Change
	current, after := m.expirer.lookupWithExpiry(c)
	if c.step.ID != (hidden.ID{}) && m.replays(c, current, after) {
		return
	}
	exists := current != nil && !current.Deleted
	var value []byte
	if exists {
		value = current.Value
	}
	holds := change.Holds(exists, value)
	if !holds && exists && m.contests.queuesLoser(c, current.Dot) {
		return
	}
	context := c.context
	if current != nil && (c.condition.Asked || change.Action == wire.Add || change.Action == wire.Amend) {
		c.follow(current.Context) // what it takes the place of
	}
	next, effect := store.Version{}, wire.Effect{Status: wire.StatusUnmet}
	if holds {
		next, effect = m.changed(c, current)
	}
	if effect.Failed() && exists {
		effect.Value, effect.Expires = value, current.Expires()
	}
	writes := effect.Status >= wire.StatusCreated && effect.Status <= wire.StatusDeleted
	switch {
	case writes && !next.Deleted && m.memory != MemoryFree:
		m.rejectWriteLowMemory(c)
	case c.step.Kind == hidden.Prepare && !effect.Failed():
		m.prepare(c, current, next, effect)
	case writes:
		m.applyChange(c, current, next, effect)
	default:
		c.context = context
		m.leaveKey(c, current, after, &hidden.Receipt{Effect: effect}, false)
	}
}

// follow has a call depend on a context as well.
func (c *call) follow(context causal.Packed) {
	c.context = c.context.Clone() // the message that brought it stays as it is
	context.MergeInto(&c.context)
}

// changed is what the change of a call makes of its key, whose conditions hold.
func (m *Machine) changed(c *call, current *store.Version) (next store.Version, effect wire.Effect) {
	change, exists := &c.step.Change, current != nil && !current.Deleted
	next, effect.Status = store.Version{Key: c.key, Value: change.Value, TTL: change.TTL}, wire.StatusCreated
	if exists {
		effect.Status = wire.StatusReplaced
	}
	if change.TTL != 0 {
		effect.Expires = m.minTimestamp(c) + hlc.At(int64(change.TTL)*1000)
	}
	switch change.Action {
	case wire.Check, wire.Delete:
		next.Deleted, effect.Status = true, wire.StatusNotFound
		if exists && change.Action == wire.Delete {
			effect.Status = wire.StatusDeleted
		} else if exists {
			effect.Status, effect.Expires = wire.StatusFound, current.Expires()
		}
	case wire.Acquire:
		next.Value = wire.LeaseValue(uint64(c.context.Clock>>leaseBits), change.Value)
		effect.Value = next.Value
	case wire.Add, wire.Amend:
		if failure := m.merged(c, current, &next); failure != 0 {
			return next, wire.Effect{Status: failure}
		}
		if change.Action == wire.Add {
			effect.Value = next.Value
		}
	case wire.Put:
	}
	return next, effect
}

// merged makes next the counter or the set that a change leads to. It returns the status of a failure, or zero.
func (m *Machine) merged(c *call, current, next *store.Version) Status {
	change := &c.step.Change
	state, ok := m.stateOf(current)
	kind := state.Kind()
	if change.Action == wire.Amend {
		if !ok || kind == merge.Counter {
			return wire.StatusUnfit
		}
		state.Amend(m.markOf(c), change.Insert, change.Remove)
	} else {
		before := state.Sum() // additions that have merged can be beyond the range, and may come back
		sum := before + change.Amount
		if !ok || kind == merge.Set || sum > max(before, wire.MaxCount) || sum < min(before, -wire.MaxCount) || !isCount(before, current) {
			return wire.StatusUnfit
		}
		if b := change.Bounds; b != nil && (sum < b.Min || sum > b.Max) {
			return wire.StatusUnmet
		}
		state.Add(m.markOf(c), change.Amount)
	}
	if next.SetState(&state, nil); len(change.Insert) > 0 && len(next.Value) > m.config.MaxSetBytes {
		return wire.StatusUnfit
	}
	return 0
}

// isCount tells whether the sum of a key is one to add to.
func isCount(sum int64, v *store.Version) bool {
	return v != nil && v.Merges() || -wire.MaxCount <= sum && sum <= wire.MaxCount
}

// stateOf is a key as a counter or a set; ok is false if its value is neither.
func (m *Machine) stateOf(v *store.Version) (state merge.State, ok bool) {
	switch {
	case v == nil:
		return merge.State{Since: m.collector.watermark.Clock}, true
	case v.Merges():
		state = v.State()
		state.Writes = state.Writes.Raise(v.Dot)
		return state, true
	case v.Deleted:
		return merge.State{Floor: v.Rank()}, true
	case len(v.Value) > m.config.MaxSetBytes:
		return state, false
	default:
		state, ok = merge.Found(v.Rank(), v.Value)
		return state, ok && v.TTL == 0
	}
}

// markOf names the change that a call is about to make.
func (m *Machine) markOf(c *call) merge.Mark {
	if c.condition.Asked {
		return merge.Mark{Author: merge.Decided, Seq: uint64(m.minTimestamp(c))}
	}
	return merge.Mark{Author: m.replica, Seq: m.lastWriteSeq + 1}
}

// applyChange writes the key of a call, and keeps the answer if the call has an id.
func (m *Machine) applyChange(c *call, current *store.Version, next store.Version, effect wire.Effect) {
	receipt := hidden.Receipt{ID: c.step.ID, Print: c.step.Print, Clock: m.minTimestamp(c), Effect: effect}
	notes, hasID := next.Metadata(), receipt.ID != hidden.ID{}
	notes.Receipts = m.unrecorded(c, current)
	if hasID && c.condition.Asked {
		notes.Receipts = hidden.AppendReceipt(notes.Receipts[:len(notes.Receipts):len(notes.Receipts)], &receipt)
	}
	next.Notes = notes.Encode()
	if c.condition.Asked {
		m.contests.noteWrite(c.key)
		c.pendingReceipts = notes.Receipts
	}
	var position Position
	m.writeInOneBatch(func() {
		if next, position = m.mintMade(c, next); hasID && !c.condition.Asked {
			m.keepReceipt(c.slot, &receipt, next.Context, min(m.config.RepeatWindow, aloneWindow))
		}
	})
	m.respondWhenConfirmed(c, stepResult(effect.Status, &next, position, &effect, false))
}

// prepare keeps what a change will make of its key in an intent.
func (m *Machine) prepare(c *call, current *store.Version, next store.Version, effect wire.Effect) {
	intent := hidden.Intent{Attempt: c.step.Attempt, Writes: c.step.Change.Action != wire.Check}
	if !intent.Writes && m.mayNotLast(current) {
		current, _ = m.writeAnew(c, current)
		c.follow(current.Context)
	}
	notes := next.Metadata()
	notes.Joint, notes.Receipts = intent.Nonce, m.unrecorded(c, current)
	if c.condition.Asked && !m.mayBeOvertaken(current) {
		c.pendingReceipts = notes.Receipts
	}
	if intent.Writes {
		intent.Next = next
		intent.Next.Notes = notes.Encode()
	}
	v, position := m.mintMade(c, store.Version{Key: hidden.IntentKey(c.key, intent.Nonce), Value: intent.Encode()})
	m.respondWhenConfirmed(c, stepResult(wire.StatusCreated, &v, position, &effect, false))
}

// leaveKey answers a call that does not write its key. With an id that answer is kept: a late copy of the request must not write.
func (m *Machine) leaveKey(c *call, current *store.Version, after Position, receipt *hidden.Receipt, repeated bool) {
	if c.condition.Asked && m.mayNotLast(current) {
		if m.memory != MemoryFree && current != nil && !current.Deleted {
			m.rejectWriteLowMemory(c)
			return
		}
		current, after = m.writeAnew(c, current)
	}
	status, effect := receipt.Effect.Status, receipt.Effect
	if effect.Failed() {
		m.probe(ProbeConditionUnmet)
		status = wire.StatusUnmet
	}
	r := m.resultForLookup(status, current, after)
	if receipt.ID, receipt.Print = c.step.ID, c.step.Print; receipt.ID != (hidden.ID{}) {
		if receipt.Clock = m.minTimestamp(c); len(effect.Value) > hidden.MaxShown || receipt.Large {
			receipt.Effect.Value, receipt.Large = nil, true
		}
		c.follow(r.context)
		window := m.config.RepeatWindow
		if !c.condition.Asked {
			window = min(window, aloneWindow)
		}
		kept, position := m.keepReceipt(c.slot, receipt, causal.Pack(c.context), window)
		r = resultForVersion(status, &kept, position)
	}
	r.value, r.expires = outcomeOf(&effect, repeated), 0
	m.respondWhenConfirmed(c, r)
}

func outcomeOf(effect *wire.Effect, repeated bool) []byte {
	return wire.AppendOutcome(nil, &wire.Outcome{Repeated: repeated, Effects: []wire.Effect{*effect}})
}

// stepResult describes the version that an answer rests on, with the effect of a change.
func stepResult(status Status, v *store.Version, after Position, effect *wire.Effect, repeated bool) callResult {
	return callResult{status: status, context: v.Context, clock: v.Clock(), dot: v.Dot, after: after, value: outcomeOf(effect, repeated)}
}

// mintMade is mint for a version that a step makes.
func (m *Machine) mintMade(c *call, v store.Version) (store.Version, Position) {
	v, position := m.createVersion(c, v)
	m.out.Accepted = append(m.out.Accepted, Accepted{Dot: v.Dot, Life: m.identity.Life, Made: &v})
	return v, position
}
