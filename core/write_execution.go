package core

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/merge"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// The coordinator of a write sends requests (hidden.Step) to a replica of each key, which executes them with the code
// in this file. An Apply request writes the key's next version, and a Prepare request stores that version
// provisionally, in a transaction intent. A request with c.condition.Asked runs at the holder of the leader lease,
// which responds once a quorum has the result.

// executeWritePhase executes one phase of a coordinated write, such as preparing a key for a transaction. This node
// must have the request's dependencies and, if the request needs it, the leader lease.
func (m *Machine) executeWritePhase(c *call) {
	switch c.step.Kind {
	case hidden.Apply, hidden.Prepare:
		m.applyOrPrepareChange(c)
	case hidden.Decide:
		m.decide(c)
	case hidden.Settle:
		m.settle(c)
	case hidden.Finish:
		m.finish(c)
	}
}

// leaseBits is the number of low bits that are dropped from a hybrid timestamp to form a lease's fencing token, so that
// the token stays below 2⁵³.
const leaseBits = 6

// assignFencingToken advances the timestamp of a request that acquires a lease, so that the fencing token derived from
// it is greater than that of every earlier holder.
func (m *Machine) assignFencingToken(c *call) {
	if c.step != nil && c.step.Change.Action == wire.Acquire {
		c.context.Clock = (m.minTimestamp(c)>>leaseBits + 1) << leaseBits
	}
}

func (m *Machine) applyOrPrepareChange(c *call) {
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
	holds := change.ConditionsHold(exists, value)
	if !holds && exists && m.contests.queuesLoser(c, current.Dot) {
		return
	}
	context := c.context
	if current != nil && (c.condition.Asked || change.Action == wire.Add || change.Action == wire.Amend) {
		c.addDependencies(current.Context) // the new version depends on the one that it replaces
	}
	next, effect := store.Version{}, wire.Effect{Status: wire.StatusUnmet}
	if holds {
		next, effect = m.computeNextVersion(c, current)
	}
	if effect.Failed() && exists {
		effect.Value, effect.Expires = value, current.Expires()
	}
	writes := effect.Status >= wire.StatusCreated && effect.Status <= wire.StatusDeleted
	switch {
	case writes && !next.Deleted && m.memory != MemoryFree:
		m.rejectWriteLowMemory(c)
	case c.step.Kind == hidden.Prepare && !effect.Failed():
		m.prepareIntent(c, current, next, effect)
	case writes:
		m.applyChange(c, current, next, effect)
	default:
		c.context = context
		m.respondWithoutWriting(c, current, after, &hidden.Receipt{Effect: effect}, false)
	}
}

// addDependencies adds the writes in context to the causal dependencies of the request c.
func (c *call) addDependencies(context causal.Packed) {
	c.context = c.context.Clone() // do not modify the message that carried the context
	context.MergeInto(&c.context)
}

// computeNextVersion returns the version that the change in c gives its key, and the result to report to the client.
// The conditions of the change must hold.
func (m *Machine) computeNextVersion(c *call, current *store.Version) (next store.Version, effect wire.Effect) {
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
		if failure := m.applyCounterOrSetChange(c, current, &next); failure != 0 {
			return next, wire.Effect{Status: failure}
		}
		if change.Action == wire.Add {
			effect.Value = next.Value
		}
	case wire.Put:
	}
	return next, effect
}

// applyCounterOrSetChange stores in next the counter or set that results from applying the change in c to current. It
// returns the status of a failure, or zero on success.
func (m *Machine) applyCounterOrSetChange(c *call, current, next *store.Version) Status {
	change := &c.step.Change
	state, ok := m.crdtStateOf(current)
	kind := state.Kind()
	if change.Action == wire.Amend {
		if !ok || kind == merge.Counter {
			return wire.StatusUnfit
		}
		state.Amend(m.nextCRDTMark(c), change.Insert, change.Remove)
	} else {
		before := state.Sum() // merged increments can leave the valid range, and later ones may return to it
		sum := before + change.Amount
		if !ok || kind == merge.Set || sum > max(before, wire.MaxCount) || sum < min(before, -wire.MaxCount) || !isUsableAsCounter(before, current) {
			return wire.StatusUnfit
		}
		if b := change.Bounds; b != nil && (sum < b.Min || sum > b.Max) {
			return wire.StatusUnmet
		}
		state.Add(m.nextCRDTMark(c), change.Amount)
	}
	if next.SetState(&state, nil); len(change.Insert) > 0 && len(next.Value) > m.config.MaxSetBytes {
		return wire.StatusUnfit
	}
	return 0
}

// isUsableAsCounter reports whether the version v, whose numeric value is sum, can be incremented: it is a counter or
// set already, or sum is within ±wire.MaxCount.
func isUsableAsCounter(sum int64, v *store.Version) bool {
	return v != nil && v.IsCounterOrSet() || -wire.MaxCount <= sum && sum <= wire.MaxCount
}

// crdtStateOf returns the version v as the state of a counter or set. ok is false if its value cannot be used as
// either.
func (m *Machine) crdtStateOf(v *store.Version) (state merge.State, ok bool) {
	switch {
	case v == nil:
		return merge.State{Since: m.collector.watermark.Clock}, true
	case v.IsCounterOrSet():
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

// nextCRDTMark returns the unique id of the change that the request c is about to make to a counter or set.
func (m *Machine) nextCRDTMark(c *call) merge.Mark {
	if c.condition.Asked {
		return merge.Mark{Author: merge.Decided, Seq: uint64(m.minTimestamp(c))}
	}
	return merge.Mark{Author: m.replica, Seq: m.lastWriteSeq + 1}
}

// applyChange writes next as the new version of the request's key, and responds. If the request has an idempotency key,
// it also stores the result for retries.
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
		if next, position = m.createAndReportVersion(c, next); hasID && !c.condition.Asked {
			m.keepReceipt(c.slot, &receipt, next.Context, min(m.config.RepeatWindow, aloneWindow))
		}
	})
	m.respondWhenConfirmed(c, resultWithEffect(effect.Status, &next, position, &effect, false))
}

// prepareIntent stores next, the version that a transaction will write if it commits, in an intent (a provisional
// write), and responds.
func (m *Machine) prepareIntent(c *call, current *store.Version, next store.Version, effect wire.Effect) {
	intent := hidden.Intent{Attempt: c.step.Attempt, Writes: c.step.Change.Action != wire.Check}
	if !intent.Writes && m.mayNotLast(current) {
		current, _ = m.writeAnew(c, current)
		c.addDependencies(current.Context)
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
	v, position := m.createAndReportVersion(c, store.Version{Key: hidden.IntentKey(c.key, intent.Nonce), Value: intent.Encode()})
	m.respondWhenConfirmed(c, resultWithEffect(wire.StatusCreated, &v, position, &effect, false))
}

// respondWithoutWriting responds to a request that leaves its key unchanged, for example because its condition failed.
// If the request has an idempotency key, the response is stored, so that a delayed duplicate cannot write the key
// later.
func (m *Machine) respondWithoutWriting(c *call, current *store.Version, after Position, receipt *hidden.Receipt, repeated bool) {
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
		c.addDependencies(r.context)
		window := m.config.RepeatWindow
		if !c.condition.Asked {
			window = min(window, aloneWindow)
		}
		kept, position := m.keepReceipt(c.slot, receipt, causal.Pack(c.context), window)
		r = resultForVersion(status, &kept, position)
	}
	r.value, r.expires = encodeSingleKeyOutcome(&effect, repeated), 0
	m.respondWhenConfirmed(c, r)
}

func encodeSingleKeyOutcome(effect *wire.Effect, repeated bool) []byte {
	return wire.AppendOutcome(nil, &wire.Outcome{Repeated: repeated, Effects: []wire.Effect{*effect}})
}

// resultWithEffect returns a result that reports effect to the client and causally depends on the version v.
func resultWithEffect(status Status, v *store.Version, after Position, effect *wire.Effect, repeated bool) callResult {
	return callResult{status: status, context: v.Context, clock: v.Clock(), dot: v.Dot, after: after, value: encodeSingleKeyOutcome(effect, repeated)}
}

// createAndReportVersion is like createVersion, and also reports the new version in Output.Accepted.
func (m *Machine) createAndReportVersion(c *call, v store.Version) (store.Version, Position) {
	v, position := m.createVersion(c, v)
	m.out.Accepted = append(m.out.Accepted, AcceptedWrite{Dot: v.Dot, Life: m.identity.Life, Made: &v})
	return v, position
}
