package apply

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/internal/coordinator"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Every write passes those of the following checks that concern it, in the order of this file. A check that returns false
// has ended the request. So a retry gets its first response whatever is locked or used up, and a change that fails
// needs no memory.

// admitID admits a write whose idempotency key is unused. It responds to any other from the record.
func (e *evaluation) admitID() bool {
	r := e.findRecord()
	if r.use != unused {
		e.respondFromRecord(&r)
		return false
	}
	if e.mayMissRecord() { // a coordinator that is still waiting sends it again, with a later time than the reply's
		e.reject(wire.StatusBusy, "The write was delayed for too long"+coordinator.NothingWritten)
		e.out.Reply.Clock = e.time
		return false
	}
	return true
}

// admitCommand admits a command whose keys are not locked, and that can be dated. It then fixes the timestamp.
//
// Without an upper bound on the time, a key or a record could expire early. With one that is too late, a key would
// outlive its time to live.
func (e *evaluation) admitCommand(changes ...wire.Change) bool {
	hasTTL := false
	for i := range changes {
		if e.isLocked(&changes[i]) {
			e.waitOrGiveWay()
			return false
		}
		hasTTL = hasTTL || changes[i].TTL != 0
	}
	spansShards := e.isStep(hidden.Lock) || e.isStep(hidden.Commit)
	needsWindow := e.hasID() && !e.recordLastsUntilEnd()
	switch {
	case e.in.Times.Unbounded && (hasTTL || spansShards || needsWindow):
		return e.lack(BoundedTime)
	case e.in.Times.Unconfirmed && hasTTL:
		return e.lack(ConfirmedTime)
	}
	e.advanceForLeases(changes)
	return true
}

// admitChange admits a change with the given effect if there is enough disk space and memory for it.
func (e *evaluation) admitChange(change *wire.Change, current keyState, effect *wire.Effect) bool {
	e.addsData = e.addsData || addsData(change, current, effect)
	isDropped := e.in.Memory == Full && e.isPlain() && effect.Status == wire.StatusReplaced // by full replicas
	switch {
	case e.addsData && e.in.QuorumLowDisk && !e.isPlain():
		return e.lack(QuorumDisk)
	case e.addsData && e.in.Memory != Free, isDropped:
		return e.lack(Memory)
	}
	return true
}

// admitSize admits the versions of a transaction if they fit into an entry.
func (e *evaluation) admitSize(next []store.Version) bool {
	size := sizeOf(next)
	if size <= e.in.Limits.CommandBytes {
		return true
	}
	reason := fmt.Sprintf("The transaction would write %d bytes to one shard; the limit is %d", size, e.in.Limits.CommandBytes)
	e.reject(wire.StatusInvalid, reason+coordinator.NothingWritten)
	return false
}

// admitDependencies admits a request on several keys if the slot of key has the dependencies of the request and of the
// versions that it has read. It may lack some after a reshard or a partial state transfer.
func (e *evaluation) admitDependencies(key string) bool {
	slot := shard.SlotOf(key)
	have := e.view.Store.Applied().At(slot).Clone().Raise(e.in.Next)
	missing, waits := e.in.Configuration.Missing(slot, have, e.context.Vector)
	if waits {
		e.out.Verdict = Missing
		e.out.Missing = missing
		e.out.MissingSlot = slot
	}
	return !waits
}

// admitBesideIntents admits versions that are logged together with a transaction table. An entry rewrites whole tables,
// and must fit into a message, so Limits.CommandBytes bounds large versions and all open intents together.
func (e *evaluation) admitBesideIntents(next []store.Version) bool {
	size := sizeOf(next)
	if size <= e.in.Limits.ChunkBytes {
		return true
	}
	for _, v := range e.view.Store.OpenTransactions(e.view.Log.Slots()) {
		size += len(v.Value)
	}
	if size+e.view.Log.UnappliedBytes() <= e.in.Limits.CommandBytes {
		return true
	}
	e.reject(wire.StatusBusy, "Other large transactions are in progress"+coordinator.NothingWritten)
	return false
}

// admitRecord admits a step with the given effects if the budget allows its record. A step that changes a key without
// adding data, as a deletion or the renewal of a lease does, may exceed the budget, and so may one that replaces the
// record of its stream. Neither may do so to store previous values.
func (e *evaluation) admitRecord(addsData bool, effects ...wire.Effect) bool {
	previous := previousBytes(effects)
	changesKey := slices.ContainsFunc(effects, func(f wire.Effect) bool { return coordinator.IsWrite(f.Status) })
	mustGoOn := changesKey && !addsData && previous == 0
	if e.in.Records == Free || mustGoOn {
		return true
	}
	onStream := e.step.Call.Exists()
	hasID := e.hasID() || e.step.Proposal.Digest != hidden.Digest{}
	replaced, _ := e.streamRecord(e.step.Call)
	isBarrier := onStream && e.step.Change.Action == wire.Check // of a snapshot, which must work at a full node
	mayUseReserve := e.in.Records == Short && (onStream || !hasID)
	fitsInPlace := replaced.Number != 0 && previous <= len(replaced.Result)
	if fitsInPlace || isBarrier || mayUseReserve {
		return true
	}
	return e.lack(RecordBudget)
}

// maxExemptValue is the size of the largest value in a record that may exceed the budget. It suffices for any count.
const maxExemptValue = 32

// previousBytes returns the size of the previous values in effects that exceed maxExemptValue.
func previousBytes(effects []wire.Effect) (size int) {
	for _, f := range effects {
		replaces := f.Status == wire.StatusReplaced || f.Status == wire.StatusDeleted
		if replaces && len(f.Value) > maxExemptValue {
			size += len(f.Value)
		}
	}
	return size
}

// lack ends the request with the verdict Lacking, and returns false.
func (e *evaluation) lack(r Resource) bool {
	e.out.Verdict = Lacking
	e.out.Lacks = r
	return false
}

func sizeOf(versions []store.Version) (size int) {
	for i := range versions {
		size += len(versions[i].Key) + len(versions[i].Value) + len(versions[i].Notes)
	}
	return size
}
