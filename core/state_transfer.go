package core

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// transferManager runs state transfers (§8): it fetches missing data from other replicas with Pull messages, and
// responds to theirs. A repair is an incremental transfer of missed writes; a full transfer copies whole slots.
type transferManager struct {
	*replicaState
	host interface {
		detectDataLoss(causal.Coverage) bool
		resumeAfterTransfer()
	}
	collector *tombstoneCollector
	logged    string // the last alarm about ownerless slots
	incomingTransfers
}

// incomingTransfers is the state of this node's incoming transfers. It is discarded when the node leaves the cluster.
type incomingTransfers struct {
	lastID uint64         // id of the last transfer; distinct from the ids of earlier boots
	repair *stateTransfer // the incremental transfer in progress, or nil
	full   *stateTransfer // the full transfer of new slots in progress, or nil

	installed Position // position of the last installed transfer, or zero

	// emptyRepairs is the number of consecutive incremental transfers (repairs) that returned no new writes; the
	// replica with the missing write may be down. Each source is tried once without delay, and then the node backs off.
	emptyRepairs int
	backoffUntil time.Duration

	// copied and toCopy are the number of keys transferred so far and in total for the last reshard.
	copied, toCopy uint64
	abandoned      uint64 // keys in toCopy whose transfers were abandoned and not yet restarted
}

// stateTransfer is an incoming state transfer in progress. It buffers the versions and the applied vector from one boot
// of one source until all parts have arrived. Mixing two sources, or installing half a transfer, would make the applied
// vector claim writes that were never received.
type stateTransfer struct {
	id         uint64
	full       bool // a full transfer, including writes of retired replica ids; otherwise a repair
	forReshard bool // a full transfer of slots gained through a reshard
	catchingUp bool // only the writes that the source received during the transfer are missing
	source     int
	slots      shard.Set
	complete   shard.Set     // the subset of slots that the source holds completely
	want       causal.Dot    // the write that triggered a repair; zero for a full transfer
	wantSlot   shard.Slot    // the slot of want
	due        time.Duration // when to send the next pull, or repeat the last one
	attempts   int           // number of pulls for the next part
	have       causal.Vector // writes that the source can omit
	after      Position      // position at which have is durable
	boot       uint64
	cursor     uint64
	staged     *store.StagedTransfer // nil before the first part
	gotWant    bool                  // want itself has arrived

	keys, copied uint64 // if forReshard: keys to transfer, and keys received
	split        bool   // keys includes slots that were left to a later transfer
}

// checkProgress verifies the reshard progress counters: the number of keys left must equal the remaining keys of the
// current transfer plus those of abandoned transfers. It also verifies that an incremental transfer includes the slot
// of the write that it is meant to fetch.
func (ts *incomingTransfers) checkProgress() error {
	left := ts.abandoned
	if t := ts.full; t != nil {
		left += t.keys - t.copied
		if came := t.staged; came != nil && t.forReshard && !t.catchingUp && t.copied != uint64(came.Len()) {
			return fmt.Errorf("state transfer counts %d keys as copied, but has buffered %d", t.copied, came.Len())
		}
	}
	if ts.toCopy-ts.copied != left {
		return fmt.Errorf("reshard progress says that %d of %d keys are copied, which does not match the %d keys left to transfer", ts.copied, ts.toCopy, int64(left))
	}
	if t := ts.repair; t != nil && !t.slots.Has(t.wantSlot) {
		return fmt.Errorf("the state transfer that should fetch the missing write %s does not include that write's slot", t.want)
	}
	return nil
}

// transferByID returns the transfer in progress with the given id, or nil.
func (tm *transferManager) transferByID(id uint64) *stateTransfer {
	for _, t := range []*stateTransfer{tm.repair, tm.full} {
		if t != nil && t.id == id {
			return t
		}
	}
	return nil
}

// hasReceivedVersions reports whether any versions have arrived.
func (t *stateTransfer) hasReceivedVersions() bool {
	return t != nil && t.staged != nil && t.staged.Len() > 0
}

// maxPullAttempts is the number of times that a part of a state transfer is requested from one source. A response to
// any attempt is accepted, so a transfer makes progress even on a link that is slower than the retry interval.
const maxPullAttempts = 4

// startRepair starts an incremental state transfer to fetch a write that is missing in slot. It fetches from the member
// preferred, unless that is -1 or clearly worse than a replica that has reported the write. Otherwise it picks such a
// replica, the write's author, or any replica, in that order. Only one repair runs at a time; callers that still lack a
// write afterwards call startRepair again.
func (tm *transferManager) startRepair(missing causal.Dot, slot shard.Slot, preferred int) {
	if tm.readOnly || tm.repair != nil && !tm.shouldReplaceRepair(missing, slot, preferred) || !tm.complete.Has(slot) || !tm.active.Has(slot) {
		return // a new slot gets a full transfer, and a slot being given up gets nothing
	}
	if preferred < 0 && tm.emptyRepairs >= len(tm.sources) && tm.mono < tm.backoffUntil {
		return
	}
	source, _ := tm.chooseRepairSource(missing, slot, preferred)
	if source == nil {
		return
	}
	if tm.repair != nil {
		tm.probe(ProbePullOtherSource)
	}
	t := &stateTransfer{source: source.member, want: missing, wantSlot: slot}
	for i := range tm.store.Applied() {
		if p := &tm.store.Applied()[i]; p.Slots.Has(slot) {
			t.slots = p.Slots.Intersect(&source.slots)
			t.slots = t.slots.Intersect(&tm.complete) // a repair omits writes of retired replica ids, which new slots need
		}
	}
	// The request names only the writes that are already durable here, so it can be sent without waiting for the disk.
	// The exception is right after another transfer was installed: waiting for the sync is then cheaper than fetching
	// that data again.
	t.have = tm.advertised.have.MinVector(&t.slots)
	if tm.installed > tm.advertised.at {
		t.have, t.after = tm.store.Applied().MinVector(&t.slots), tm.latestPosition()
	}
	tm.repair = t
	tm.beginTransfer(t)
}

// shouldReplaceRepair reports whether the current repair is waiting for an impaired source, while a clearly better one
// has a missing write. The arguments are those of startRepair.
func (tm *transferManager) shouldReplaceRepair(missing causal.Dot, slot shard.Slot, preferred int) bool {
	if !tm.isOverdue(tm.repair) || tm.costOfUsing(tm.repair.source) == 0 {
		return false
	}
	source, hasWrite := tm.chooseRepairSource(missing, slot, preferred)
	return hasWrite && tm.isWorseThan(tm.repair.source, source.member)
}

// chooseRepairSource returns the source for startRepair, or nil, and reports whether it is known to have the write.
func (tm *transferManager) chooseRepairSource(missing causal.Dot, slot shard.Slot, preferred int) (source *siblingReplica, hasWrite bool) {
	source = tm.pickRepairSource(missing, slot)
	hasWrite = source != nil && tm.peers[source.member].have.At(slot).Covers(missing)
	if first := tm.replicaIfUpAndHoldsSlot(preferred, slot); first != nil && !(hasWrite && tm.isWorseThan(preferred, source.member)) {
		return first, true
	}
	return source, hasWrite
}

// isOverdue reports whether the response to the last pull of t is taking long.
func (tm *transferManager) isOverdue(t *stateTransfer) bool {
	return t.attempts > 1 || t.attempts == 1 && tm.mono >= t.due-tm.config.RetryInterval*3/4
}

// beginTransfer requests the first part of a transfer.
func (tm *transferManager) beginTransfer(t *stateTransfer) {
	tm.lastID++
	t.id = tm.lastID
	tm.requestNextPart(t)
}

// pickRepairSource picks a replica that is up to fetch the missing write from, or returns nil. The search starts at a
// different replica for each transfer, so that a bad choice is not repeated.
func (tm *transferManager) pickRepairSource(missing causal.Dot, slot shard.Slot) *siblingReplica {
	var found, holder *siblingReplica
	for i := range tm.sources {
		s := &tm.sources[(i+int(tm.lastID%uint64(len(tm.sources))))%len(tm.sources)]
		switch {
		case !tm.detector.Up(s.member) || !s.slots.Has(slot):
		case tm.peers[s.member].have.At(slot).Covers(missing):
			if holder == nil || tm.isWorseThan(holder.member, s.member) {
				holder = s
			}
		case found == nil || tm.memberOwnsReplicaID(s.member, missing.Replica):
			found = s
		}
	}
	return cmp.Or(holder, found)
}

// requestNextPart requests the next part of a transfer.
func (tm *transferManager) requestNextPart(t *stateTransfer) {
	t.attempts++
	t.due = tm.mono + tm.config.RetryInterval
	pull := &wire.Pull{Transfer: t.id, Full: t.full && !t.catchingUp, Slots: t.slots, Have: t.have, Boot: t.boot, Cursor: t.cursor}
	if pull.Full && pull.Cursor == 0 {
		pull.Watermark, t.after = max(tm.collector.watermark.Clock, 1), tm.collector.watermarkSavedAt
	}
	tm.sendToMember(t.source, t.after, pull)
}

// resendPulls repeats the first request of each state transfer that fetches from the member source. That member may
// have ignored the request because its configuration was older.
func (tm *transferManager) resendPulls(source int) {
	for _, t := range []*stateTransfer{tm.repair, tm.full} {
		if t != nil && t.source == source && t.boot == 0 && t.attempts < maxPullAttempts {
			tm.requestNextPart(t)
		}
	}
}

// isRepairOutdated reports whether the incremental transfer t should be restarted with a newer version vector. That is
// so if its request does not list some writes that this node has received since, and these are older than the time up
// to which tombstones may have been dropped. No source responds to such a request, because it looks like data loss.
func (tm *transferManager) isRepairOutdated(t *stateTransfer) bool {
	lacks := func(have causal.Vector) bool {
		_, lacks := tm.findMissingWriteInSlots(&t.slots, have, tm.collector.watermark.Vector, true)
		return lacks
	}
	return t.boot == 0 && lacks(t.have) && !lacks(tm.advertised.have.MinVector(&t.slots))
}

// alternativeSource returns another member that has the write that the current incremental transfer is fetching, if
// that transfer's source has announced its shutdown and stopped responding. Otherwise it returns -1. Without switching
// sources, requests would wait until that source counts as down.
func (tm *transferManager) alternativeSource() int {
	t := tm.repair
	if t == nil || !tm.peers[t.source].stopping || tm.mono < t.due-tm.config.RetryInterval*3/4 {
		return -1
	}
	for i := range tm.sources {
		if s := &tm.sources[i]; tm.isPeerAvailable(s.member) && s.slots.Has(t.wantSlot) && tm.peers[s.member].hasDurableWrite(t.wantSlot, t.want) {
			return s.member
		}
	}
	return -1
}

// retryPulls repeats the state transfer requests that got no response, and eventually switches to another source.
func (tm *transferManager) retryPulls() {
	if other := tm.alternativeSource(); other >= 0 {
		t := tm.repair
		tm.repair = nil
		tm.probe(ProbePullOtherSource)
		tm.startRepair(t.want, t.wantSlot, other)
	}
	if t := tm.repair; t != nil && tm.mono >= t.due {
		switch {
		case tm.isRepairOutdated(t):
			tm.repair = nil
			tm.startRepair(t.want, t.wantSlot, -1)
		case tm.detector.Up(t.source) && t.attempts < maxPullAttempts:
			tm.requestNextPart(t)
		default:
			tm.repair = nil
			if tm.store.Applied().At(t.wantSlot).Covers(t.want) {
				break
			}
			if source := tm.pickRepairSource(t.want, t.wantSlot); source != nil && source.member != t.source {
				tm.probe(ProbePullOtherSource)
			}
			tm.startRepair(t.want, t.wantSlot, -1)
		}
	}
	if t := tm.full; t != nil && tm.mono >= t.due {
		if tm.detector.Up(t.source) && t.attempts < maxPullAttempts && (t.attempts == 0 || !tm.hasBetterOwner(t.source, &t.slots)) {
			tm.requestNextPart(t)
			return
		}
		tm.abortFullTransfer()
		tm.fetchMissingData()
	}
}

// respondToPull sends the next part of a state transfer to the member that requested it. The source keeps no state
// about the requester: the cursor marks where to continue, and a cursor from before the source restarted restarts the
// transfer. Both sides must be in the same epoch, since otherwise one may have retired a replica id that the other's
// vector names.
func (tm *transferManager) respondToPull(from int, epoch uint64, p *wire.Pull) {
	held := tm.store.Applied().Slots()
	if epoch != tm.configuration.Epoch || p.Slots.IsEmpty() || !held.Contains(&p.Slots) {
		tm.probe(ProbeSlotSet)
		return
	}
	if tm.collector.withholdTransferIfBehind(from, p) {
		return
	}
	request := store.TransferRequest{Slots: p.Slots, Have: p.Have}
	if !p.Full {
		request.Gone = tm.isRetired
	}
	state := &wire.State{Transfer: p.Transfer, Asked: p.Cursor, Boot: tm.boot}
	cursor := p.Cursor
	if p.Boot != tm.boot || cursor == 0 {
		state.First = true
		state.To = tm.store.Applied().RestrictToSlots(&p.Slots)
		state.Keys = tm.store.LiveKeyCountIn(&p.Slots)
		if p.Full {
			state.Whole = tm.complete.Intersect(&p.Slots)
		}
		cursor = 0
		if p.Cursor != 0 {
			tm.probe(ProbePullRestarted)
		}
	}
	state.Versions, state.Cursor, state.Last = tm.store.NextTransferPart(cursor, &request, tm.config.ChunkBytes)
	tm.sendToMember(from, tm.latestPosition(), state)
}

// totalProgress sums the transfer progress that all members have reported.
func (tm *transferManager) totalProgress() ReshardProgress {
	p := ReshardProgress{Moved: tm.copied, ToMove: tm.toCopy}
	for i := range tm.peers {
		p.Moved += tm.peers[i].copied
		p.ToMove += tm.peers[i].toCopy
	}
	return p
}

// reshardStatus returns the phase and progress of the last reshard.
func (tm *transferManager) reshardStatus() ReshardProgress {
	p := tm.totalProgress()
	switch tm.configuration.Reshard.Phase {
	case view.Copying:
		p.Phase = PhaseCopying
	case view.Switched:
		if slices.ContainsFunc(tm.configuration.Assignments, func(a view.Assignment) bool { return a.Stage == view.Closed }) {
			p.Phase = PhaseSwitched
		}
	case view.NoReshard, view.Aborted:
	}
	p.ToMove = max(p.ToMove, p.Moved)
	return p
}
