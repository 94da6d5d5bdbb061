package apply

import (
	"bytes"
	"slices"

	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// The value of a client's key may be cold. A request that reads one continues with an empty value, to find the others
// that it needs, and Run then replaces its result with the verdict Cold. System keys are never cold.

// keyState is the version that a client's key has for a request. Version is nil if it has none.
type keyState struct {
	// Value shadows Version.Value, so that a read that bypasses valueOf does not compile.
	Value struct{}
	*store.Version
}

// exists reports whether the key has a value.
func (k keyState) exists() bool { return hasValue(k.Version) }

// valueOf returns the value of a key, or nil if it has none or the value is cold. It adds the version to Result.Used.
func (e *evaluation) valueOf(k keyState) []byte {
	if !k.exists() {
		return nil
	}
	used := e.out.Used
	if len(used) == 0 || used[len(used)-1].Key != k.Key {
		e.out.Used = append(used, *k.Version)
	}
	if k.IsCold() {
		e.coldReads++
	}
	return k.Version.Value
}

// forgetValues declares that the result rests on none of the values that were read so far.
func (e *evaluation) forgetValues() {
	e.out.Used = slices.Delete(e.out.Used, 0, len(e.out.Used))
	e.coldReads = 0
}

// seemsToHold reports whether an existing key has the given value. It compares a cold value by its size and hash, which
// a client could forge.
func (k keyState) seemsToHold(value []byte) bool {
	if k.IsCold() {
		return k.Cold == store.ColdValueOf(value)
	}
	return bytes.Equal(k.Version.Value, value)
}

// conditionsHold reports whether the conditions of a change hold, apart from its bounds and revision. It reads the value only
// if one of them is about it.
func (e *evaluation) conditionsHold(change *wire.Change, current keyState) bool {
	var value []byte
	hasTag := slices.ContainsFunc(change.If.Tags, func(t wire.Tag) bool { return t != wire.Tag{} }) // no value has the zero tag
	if change.Lease != 0 || hasTag {
		value = e.valueOf(current)
	}
	return change.ConditionsHold(current.exists(), value)
}

// discardIfCold ends a request that has read a cold value. One that must wait for a write does that first, since its
// values could be ejected again in the meantime.
func (e *evaluation) discardIfCold() {
	r := e.out
	if e.coldReads == 0 || r.Verdict == Missing {
		return
	}
	*r = Result{Verdict: Cold, Used: r.Used, Expired: r.Expired, After: r.After, Writes: r.Writes, vector: r.vector}
}
