package coordinator

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A transaction can depend on a plain write that is on a single node. Its keys must not stay locked while that node is
// out of reach (§24).

// isDependencyMissing reports whether the values that one shard has read depend on a plain write that another shard has
// not reported.
func (t *transaction) isDependencyMissing() bool {
	c := t.in.Configuration
	if c == nil || len(t.groups) == 1 {
		return false
	}
	return slices.ContainsFunc(t.groups, func(g keyGroup) bool {
		have := t.appliedAt(&g)
		return slices.ContainsFunc(g.indexes, func(i int) bool { return LacksPlainWrite(c, t.Changes[i].Key, have, t.seen.Vector) })
	})
}

// appliedAt returns the writes that the shard of g had when it locked its keys.
func (t *transaction) appliedAt(g *keyGroup) causal.Vector {
	r := codec.NewReader(g.result.Have)
	return causal.ReadVector(&r, nil).RaiseAll(t.follows.Vector)
}

// LacksPlainWrite reports whether need includes a plain write to the slot of key that have does not.
func LacksPlainWrite(c *view.Configuration, key string, have, need causal.Vector) bool {
	plain := slices.DeleteFunc(need.Clone(), func(dot causal.Dot) bool { return c.Log(dot.Replica) != nil })
	_, missing := c.Missing(shard.SlotOf(key), have, plain)
	return missing
}

// hasStoppedWaiting reports whether a shard has given up its short wait for the dependencies of a lock.
func (t *transaction) hasStoppedWaiting() bool {
	isUnsatisfied := func(g keyGroup) bool { return g.result.Status == wire.StatusUnsatisfied }
	return !t.Alone && slices.ContainsFunc(t.groups, isUnsatisfied)
}

// slotsToAwait returns the slots in which to wait for the transaction's dependencies. That is one in each shard, unless
// a reshard has left it with slots that need the writes of different former owners.
func (t *transaction) slotsToAwait() (slots []shard.Slot) {
	for _, g := range t.groups {
		first := len(slots)
		for _, i := range g.indexes {
			slot := shard.SlotOf(t.Changes[i].Key)
			if !slices.ContainsFunc(slots[first:], func(other shard.Slot) bool { return t.needSameWrites(slot, other) }) {
				slots = append(slots, slot)
			}
		}
	}
	return slots
}

// needSameWrites reports whether the transaction depends on the same writes in two slots.
func (t *transaction) needSameWrites(a, b shard.Slot) bool {
	c := t.in.Configuration
	return c == nil || !slices.ContainsFunc(t.follows.Vector, func(dot causal.Dot) bool { return c.RequiredSeq(a, dot) != c.RequiredSeq(b, dot) })
}

// awaitDependencies releases the locks of the current attempt, and makes another one when a replica of each shard has
// all writes that the transaction depends on.
func (t *transaction) awaitDependencies() {
	slots := t.slotsToAwait()
	t.undo()
	if t.gone {
		t.giveWay(Result{Status: wire.StatusUnsatisfied})
		return
	}
	left, failure := len(slots), Result{}
	for _, slot := range slots {
		key := hidden.ReceiptKey(slot, hidden.ID{}) // it never has a value
		t.send(Request{Key: key, Context: t.follows, IsAside: true}, func(r Result) {
			if r.Status == wire.StatusNoAnswer {
				failure = Result{Status: wire.StatusBusy, Reason: reasonNoResponse}
			} else if !r.Status.RevealsState() {
				failure = r
			}
			switch left--; {
			case left > 0:
			case failure.Status != 0:
				t.giveWay(failure)
			case t.tries == 1: // even if the wait has used up the time for retries
				t.note(SecondAttempt)
				t.attempt()
			default:
				t.giveWay(Result{Status: wire.StatusBusy, Reason: "A replica of one of the transaction's keys is missing a write that the transaction depends on" + NothingWritten})
			}
		})
	}
}
