package core

import (
	"bytes"
	"strconv"

	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/merge"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// changeEvaluator computes the effect of a change, for plain writes and for commands. It changes no state.
type changeEvaluator struct {
	*replicaState
	collector *tombstoneCollector
	expiry    *expiryClock
}

// evaluateChange returns the version that a change writes if its key has the version current, and the effect to report
// to the client. mark identifies the change, and holds its timestamp. expires is the end of its time to live, if it has
// one.
func (ev *changeEvaluator) evaluateChange(
	change *wire.Change, current *store.Version, mark merge.Mark, expires hlc.Time,
) (next store.Version, effect wire.Effect) {
	exists, failure := current != nil && !current.Deleted, wire.Effect{Status: wire.StatusUnmet}
	next, effect.Status = store.Version{Key: change.Key, Value: change.Value, TTL: change.TTL}, wire.StatusCreated
	if exists {
		effect.Status, failure.Value, failure.Expires = wire.StatusReplaced, current.Value, current.Expires()
	}
	if !change.ConditionsHold(exists, failure.Value) {
		return next, failure
	}
	if change.TTL != 0 {
		effect.Expires = expires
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
		next.Value = wire.LeaseValue(uint64(mark.Time>>leaseBits), change.Value)
		effect.Value = next.Value
	case wire.Add, wire.Amend:
		if failure.Expires != 0 && !change.Refresh {
			effect.Expires = failure.Expires
		}
		if failure.Status = ev.applyCounterOrSetChange(change, current, &next, mark, &effect); failure.Status != 0 {
			return next, failure
		}
		if change.Action == wire.Add {
			effect.Value = next.Value
		}
	case wire.Touch:
		if !exists {
			return next, wire.Effect{Status: wire.StatusNotFound}
		}
		next.Value = current.Value // a counter or set that expires has no state
	case wire.Put:
		if change.KeepTTL && failure.Expires != 0 {
			effect.Expires = failure.Expires
		}
	default:
		return next, failure
	}
	if change.KeepsValueOrExpiry() && effect.Expires != 0 { // a relative time would move with the commit of a transaction
		passOnExpiry(&next, mark.Time, effect.Expires)
	}
	if next.TTL != 0 && len(next.Notes) == 0 && expires != afterSeconds(mark.Time, change.TTL) {
		next.SetExpiry(mark.Time, expires)
	}
	if receipts := ev.inheritedReceipts(current); receipts != nil {
		notes := next.Metadata()
		notes.Receipts = receipts
		next.Notes = notes.Encode()
	}
	return next, effect
}

// passOnExpiry gives v, whose timestamp is now, an expiry time that commands pass on. See store.Metadata.Expires.
func passOnExpiry(v *store.Version, now, at hlc.Time) {
	if at.EndsMillisecond() {
		at-- // it would mark an ordinary value
	}
	v.SetExpiry(now, at)
}

// writesKey reports whether a successful change of a transaction writes its key. Deleting a missing key does.
func writesKey(change *wire.Change, effect *wire.Effect) bool {
	return change.Action != wire.Check && (change.Action != wire.Touch || effect.Status != wire.StatusNotFound)
}

// statusOfEffect returns the status with which a replica reports the effect of a change to the coordinator.
func statusOfEffect(effect *wire.Effect) Status {
	if effect.Failed() {
		return wire.StatusUnmet
	}
	return effect.Status
}

// applyCounterOrSetChange stores in next the counter or set that results from applying change to current. It
// returns the status of a failure, or zero on success.
//
// If effect.Expires is not zero, next expires at that time, and has no state. Replicas reach an expiry at different
// moments, so they could not agree on which concurrent updates it has removed. Instead, only commands update such a key,
// and each replaces the whole value.
func (ev *changeEvaluator) applyCounterOrSetChange(change *wire.Change, current, next *store.Version, mark merge.Mark, effect *wire.Effect) Status {
	expires := effect.Expires
	if expires != 0 && mark.Author != merge.Decided {
		return wire.StatusUnfit // the coordinator sends it again as a command
	}
	now := mark.Time
	if change.Action == wire.Add || !ev.configuration.HasShardLogs() {
		mark.Time = 0
	}
	state, ok := ev.crdtStateOf(current, change.Action)
	kind := state.Kind()
	if change.Action == wire.Amend {
		if !ok || kind == merge.Counter {
			return wire.StatusUnfit
		}
		if len(change.Remove) > 0 && ev.configuration.HasShardLogs() { // release 0.4.0 would return it as the key's value
			effect.Value = strconv.AppendInt(nil, int64(state.Count(change.Remove)), 10)
		}
		state.Amend(mark, change.Insert, change.Remove)
	} else {
		before := state.Sum() // merged increments can leave the valid range, and later ones may return to it
		sum := before + change.Amount
		if !ok || kind == merge.Set || sum > max(before, wire.MaxCount) || sum < min(before, -wire.MaxCount) || !isUsableAsCounter(before, current) {
			return wire.StatusUnfit
		}
		if b := change.Bounds; b != nil && (sum < b.Min || sum > b.Max) {
			return wire.StatusUnmet
		}
		state.Add(mark, change.Amount)
	}
	if expires == 0 {
		next.SetState(&state, nil)
	} else {
		next.Value = state.Value()
		passOnExpiry(next, now, expires)
	}
	if len(change.Insert) > 0 && len(next.Value) > ev.config.MaxSetBytes {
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
func (ev *changeEvaluator) crdtStateOf(v *store.Version, action wire.Action) (state merge.State, ok bool) {
	switch {
	case v == nil:
		return merge.State{Since: ev.collector.watermark.Clock}, true
	case v.IsCounterOrSet() && !(v.Deleted && v.TTL != 0 && action == wire.Add): // a counter can replace an expired set
		if state = v.State(); v.Deleted {
			state.Elements = nil
		}
		state.Writes = state.Writes.Raise(v.Dot)
		return state, true
	case v.Deleted:
		return merge.State{Floor: v.Rank()}, true
	case len(v.Value) > ev.config.MaxSetBytes:
		return state, false
	default:
		return merge.Found(v.Rank(), v.Value)
	}
}

func encodeSingleKeyOutcome(effect *wire.Effect, repeated bool) []byte {
	return wire.AppendOutcome(nil, &wire.Outcome{Repeated: repeated, Effects: []wire.Effect{*effect}})
}

// lacksMemoryFor reports whether memory is short, and the change of c would add data.
func (e *nodeEnv) lacksMemoryFor(c *call, change *wire.Change, current *store.Version, effect *wire.Effect) bool {
	isDropped := e.memory == MemoryFull && !c.needsQuorum() && effect.Status == wire.StatusReplaced // by full replicas
	return e.memory != MemoryFree && (isDropped || addsData(change, current, effect))
}

// addsData reports whether a change with the given effect needs more memory. Deletions, removals from a set, renewals of
// a lease and changes of a time to live do not.
func addsData(change *wire.Change, current *store.Version, effect *wire.Effect) bool {
	if effect.Status != wire.StatusReplaced {
		return effect.Status == wire.StatusCreated
	}
	removes := change.Action == wire.Amend && len(change.Insert) == 0 && (current.IsCounterOrSet() || current.TTL != 0)
	renews := change.Action == wire.Put && change.TTL != 0 && change.NeedsQuorum() && bytes.Equal(change.Value, current.Value)
	return !removes && !renews && change.Action != wire.Touch
}
