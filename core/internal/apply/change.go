package apply

import (
	"slices"
	"strconv"

	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/merge"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// leaseBits is the number of low bits that are dropped from a timestamp to form a lease's fencing token, so that the
// token stays below 2⁵³.
const leaseBits = 6

// advanceForLeases advances the time of a command that acquires a lease, so that the fencing token exceeds the tokens
// of all earlier holders.
func (e *evaluation) advanceForLeases(changes []wire.Change) {
	if slices.ContainsFunc(changes, func(c wire.Change) bool { return c.Action == wire.Acquire }) {
		e.time = (e.time>>leaseBits + 1) << leaseBits
	}
}

// evaluate returns the version that a change writes if its key has the version current, and the effect to report to
// the client.
func (e *evaluation) evaluate(change *wire.Change, current keyState) (next store.Version, effect wire.Effect) {
	exists := current.exists()
	found := e.describeWithoutValue(current)
	effect.Status = wire.StatusCreated
	if exists {
		effect.Status = wire.StatusReplaced
	}
	if !change.AcceptsRevision(found.Revision) || !e.conditionsHold(change, current) {
		return next, e.describe(wire.StatusUnmet, current)
	}
	if change.Previous {
		effect.Value = e.valueOf(current)
		if len(effect.Value) > wire.MaxPreviousBytes {
			return next, e.describe(wire.StatusUnfit, current)
		}
	}
	next.Key = change.Key
	next.Value = change.Value
	next.TTL = change.TTL
	effect.Expires = e.expiryOf(change, found.Expires)

	switch change.Action {
	case wire.Put:
	case wire.Delete:
		next.Deleted = true
		effect.Status = statusIfExists(exists, wire.StatusDeleted)
	case wire.Check:
		next.Deleted = true
		effect.Status = statusIfExists(exists, wire.StatusFound)
		effect.Expires = found.Expires
		effect.Revision = found.Revision
	case wire.Touch:
		if !exists {
			return next, wire.Effect{Status: wire.StatusNotFound}
		}
		next.Value = e.valueOf(current) // a counter or set that expires has no state
	case wire.Acquire:
		next.Value = wire.LeaseValue(uint64(e.time>>leaseBits), change.Value)
		effect.Value = next.Value
	case wire.Add, wire.Amend:
		failure := e.update(change, current, &next, &effect)
		if failure != 0 {
			return next, e.describe(failure, current)
		}
	default:
		return next, e.describe(wire.StatusUnmet, current)
	}
	e.setExpiry(&next, change, effect.Expires)
	e.guardIfNeeded(&next, change, current)
	e.passOnReceipts(&next, current.Version)
	return next, effect
}

// describe returns an effect that shows the value of v, if it has one.
func (e *evaluation) describe(status wire.Status, v keyState) wire.Effect {
	effect := e.describeWithoutValue(v)
	effect.Status = status
	effect.Value = e.valueOf(v)
	return effect
}

func (e *evaluation) describeWithoutValue(v keyState) wire.Effect {
	if !v.exists() {
		return wire.Effect{}
	}
	return wire.Effect{Expires: v.Expires(), Revision: e.revisionOf(v.Version)}
}

// revisionOf returns the revision to report for v. It is zero for a tombstone.
func (e *evaluation) revisionOf(v *store.Version) hlc.Time {
	if v.Deleted {
		return 0
	}
	return v.Clock()
}

// statusIfExists returns status if the key exists, and otherwise StatusNotFound.
func statusIfExists(exists bool, status wire.Status) wire.Status {
	if exists {
		return status
	}
	return wire.StatusNotFound
}

// update stores in next the counter or set that results from applying change to current. It returns the status of a
// failure, or zero.
//
// If the key expires, next has no state. Replicas reach an expiry at different moments, so they could not agree on which
// concurrent updates it has removed. Instead, only commands update such a key, and each replaces the whole value.
func (e *evaluation) update(change *wire.Change, current keyState, next *store.Version, effect *wire.Effect) wire.Status {
	if effect.Expires != 0 && e.isPlain() {
		return wire.StatusUnfit // the coordinator sends it again as a command
	}
	state, ok := e.stateOf(current, change.Action)
	var failure wire.Status
	switch {
	case !ok:
		failure = wire.StatusUnfit
	case change.Action == wire.Add:
		failure = e.add(change, current, &state)
	default:
		failure = e.amend(change, &state, effect)
	}
	if failure != 0 {
		return failure
	}
	if effect.Expires == 0 {
		next.SetState(&state, nil)
	} else {
		next.Value = state.Value()
	}
	if len(change.Insert) > 0 && len(next.Value) > e.in.Limits.MaxSetBytes {
		return wire.StatusUnfit
	}
	if change.Action == wire.Add {
		effect.Value = next.Value
	}
	return 0
}

// add is the part of update for a counter.
func (e *evaluation) add(change *wire.Change, current keyState, state *merge.State) wire.Status {
	before := state.Sum()
	sum := before + change.Amount
	// Merged increments can leave the valid range, and later ones may return to it.
	isUsable := current.Version != nil && current.IsCounterOrSet() || -wire.MaxCount <= before && before <= wire.MaxCount
	overflows := sum > max(before, wire.MaxCount) || sum < min(before, -wire.MaxCount)
	switch {
	case state.Kind() == merge.Set || !isUsable || overflows:
		return wire.StatusUnfit
	case change.Bounds != nil && (sum < change.Bounds.Min || sum > change.Bounds.Max):
		return wire.StatusUnmet
	}
	state.Add(e.mark(), change.Amount)
	return 0
}

// amend is the part of update for a set.
func (e *evaluation) amend(change *wire.Change, state *merge.State, effect *wire.Effect) wire.Status {
	if state.Kind() == merge.Counter {
		return wire.StatusUnfit
	}
	mark := e.mark()
	mark.Time = e.time
	if len(change.Remove) > 0 {
		effect.Value = strconv.AppendInt(nil, int64(state.Count(change.Remove)), 10)
	}
	state.Amend(mark, change.Insert, change.Remove)
	return 0
}

// mark identifies the request in the state of a counter or set.
func (e *evaluation) mark() merge.Mark {
	if e.isPlain() {
		return merge.Mark{Author: e.in.Next.Replica, Seq: e.in.Next.Seq}
	}
	return merge.Mark{Author: merge.Decided, Seq: uint64(e.time)}
}

// stateOf returns the version v as the state of a counter or set. ok is false if its value cannot be used as either.
func (e *evaluation) stateOf(v keyState, action wire.Action) (state merge.State, ok bool) {
	switch {
	case v.Version == nil:
		return merge.State{Since: e.view.Watermark.Clock}, true
	case v.IsCounterOrSet() && !(v.Deleted && v.TTL != 0 && action == wire.Add): // a counter can replace an expired set
		state = v.State()
		if v.Deleted {
			state.Elements = nil
		}
		state.Writes = state.Writes.Raise(v.Dot)
		return state, true
	case v.Deleted:
		return merge.State{Floor: v.Rank()}, true
	case v.ValueSize() > e.in.Limits.MaxSetBytes:
		return state, false
	default:
		return merge.Found(v.Rank(), e.valueOf(v))
	}
}

// writesKey reports whether a successful change of a transaction writes its key. Deleting a missing key does.
func writesKey(change *wire.Change, effect *wire.Effect) bool {
	return change.Action != wire.Check && (change.Action != wire.Touch || effect.Status != wire.StatusNotFound)
}

// addsData reports whether a change with the given effect needs more memory. Deletions, removals from a set, renewals of
// a lease and changes of a time to live do not.
func addsData(change *wire.Change, current keyState, effect *wire.Effect) bool {
	if effect.Status != wire.StatusReplaced {
		return effect.Status == wire.StatusCreated
	}
	removes := change.Action == wire.Amend && len(change.Insert) == 0 && (current.IsCounterOrSet() || current.TTL != 0)
	renews := change.Action == wire.Put && change.TTL != 0 && change.NeedsQuorum() && current.seemsToHold(change.Value)
	return !removes && !renews && change.Action != wire.Touch
}
