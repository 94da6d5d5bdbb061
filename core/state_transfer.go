package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/internal/transfer"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// transferManager connects state transfers (§8) to the node: it chooses their sources, sends their pulls, installs
// their ranges, and responds to the pulls of other nodes. Package transfer schedules the pulls.
type transferManager struct {
	*replicaState
	collector *tombstoneCollector
	receiver  *transfer.Receiver
	loads     peerLoads
	logged    string // the last alarm about ownerless slots

	unsynced []installedRange // oldest first
	voided   causal.Coverage  // the writes that this node has in slots that it must copy again; it names retired replica ids too

	// emptyRepairs is the number of consecutive repairs that returned no new writes; the replica with the missing write
	// may be down. Each source is tried once without delay, and then the node backs off.
	emptyRepairs int
	backoffUntil time.Duration
}

// installedRange is a range of slots that a transfer has installed, and that is not yet in the advertised vector.
type installedRange struct {
	position Position
	slots    shard.Set
	bytes    int
}

func newTransferReceiver(e *nodeEnv) *transfer.Receiver {
	c := &e.config
	return transfer.NewReceiver(transfer.Config{
		ChunkBytes: c.ChunkBytes, PartBytes: c.Limits.PartBytes, WindowBytes: c.transferWindow(), Pulls: c.Limits.Pulls,
		ExtraBytes: min(transfer.HeldWindows*c.transferWindow(), c.Limits.WindowBytes-c.transferWindow()),
		Queue:      c.CopyPause, RetryInterval: c.RetryInterval,
	}, e.boot>>1) // responses to an earlier boot must match no pull: that boot's data may be lost
}

// windowsPerBudget limits the window of a node that ejects values. A transfer holds about four windows in memory: one in
// flight, two staged, and one that is not durable yet.
const windowsPerBudget = 8

func (c *Config) hasStoreBudget() bool { return c.StoreBytes > 0 && !c.Volatile }

// transferWindow returns the memory that is reserved for the window of an incoming transfer.
func (c *Config) transferWindow() int {
	if !c.hasStoreBudget() {
		return c.Limits.WindowBytes
	}
	return min(c.Limits.WindowBytes, max(c.StoreBytes/windowsPerBudget, c.Limits.PartBytes))
}

// Progress returns the progress of the long transfers.
func (tm *transferManager) Progress() transfer.Progress { return tm.receiver.Progress(tm.mono) }

// abortAll abandons all transfers, and reports whether any versions had arrived. The installed ranges stay.
func (tm *transferManager) abortAll() (hadVersions bool) { return tm.receiver.Reset() }

// timer is due when a pull must be repeated or given up.
func (tm *transferManager) timer() timer { return timer(tm.receiver.NextWakeTime(never)) }

// advance gives up the transfers whose sources do not respond, and sends the pulls that are due.
func (tm *transferManager) advance() {
	if tm.receiver.IsIdle() {
		return
	}
	if tm.rareBranch("transfer.abort") {
		tm.abortAll() // heartbeats start the transfers again
		return
	}
	tm.replaceFailedRepair(transfer.Repair)
	tm.replaceFailedRepair(transfer.Backlog)
	if t := tm.receiver.Running(transfer.Full); t != nil {
		shouldLeave := func(source int) bool { return !tm.detector.Up(source) || tm.hasBetterOwner(source, &t.Slots) }
		if tm.receiver.HasFailed(transfer.Full, tm.mono, shouldLeave) {
			tm.receiver.Abort(transfer.Full)
			tm.fetchMissingData()
		}
	}
	tm.sendPulls()
}

// start begins a transfer.
func (tm *transferManager) start(request transfer.Request) {
	tm.receiver.Start(tm.mono, request)
	tm.sendPulls()
}

func (tm *transferManager) sendPulls() { tm.receiver.Pulls(tm.input(), tm.sendPull) }

// resendPulls repeats the pulls to the member source that it may have ignored because its configuration was older.
func (tm *transferManager) resendPulls(source int) {
	tm.receiver.Resend(tm.input(), source, tm.sendPull)
}

// resendWithheldPulls repeats the pulls of the full transfer after the watermark has risen, since its source may have
// been waiting for that.
func (tm *transferManager) resendWithheldPulls() {
	if t := tm.receiver.Running(transfer.Full); t != nil && tm.detector.Up(t.Source) {
		tm.resendPulls(t.Source)
	}
}

// input describes this node to the receiver.
func (tm *transferManager) input() transfer.Input {
	tm.unsynced = slices.DeleteFunc(tm.unsynced, func(r installedRange) bool { return r.position <= tm.advertised.at })
	unsynced := 0
	for i := range tm.unsynced {
		unsynced += tm.unsynced[i].bytes
	}
	return transfer.Input{
		Now: tm.mono, Applied: tm.store.Applied(), Links: tm,
		Busy: unsynced > tm.config.transferWindow(), UnsyncedBytes: unsynced, HasBudget: tm.config.hasStoreBudget(),
		Fragmented: len(tm.store.Applied()) > tm.holdThreshold(),
	}
}

// IsLossy reports whether a member is up, but all ways to it lose messages.
func (tm *transferManager) IsLossy(member int) bool {
	return tm.detector.Up(member) && !tm.monitor.HasGoodPath(member)
}

// sendPull completes a pull and sends it. It names only the writes that are already durable here, so that it need not
// wait for the disk. The exception is right after a transfer was installed in the same slots: waiting for the sync is
// then cheaper than fetching that data again.
func (tm *transferManager) sendPull(p transfer.Pull) {
	body, after := p.Body, Position(0)
	switch {
	case body.Full:
		if body.Have = tm.voided.MinVector(&body.Slots); body.Cursor == 0 {
			body.Watermark, after = max(tm.collector.watermark.Clock, 1), tm.collector.watermarkSavedAt
		}
	case !p.NeedsHave:
	case slices.ContainsFunc(tm.unsynced, func(r installedRange) bool { return r.slots.Intersects(&body.Slots) }):
		body.Have, after = tm.store.Applied().MinVector(&body.Slots), tm.latestPosition()
	default:
		body.Have = tm.advertised.have.MinVector(&body.Slots)
	}
	tm.sendToMember(p.Source, after, body)
}

// receivePart handles one part of an incoming transfer, and returns the range of slots that it completes, or nil.
func (tm *transferManager) receivePart(from int, epoch uint64, s *wire.State) *transfer.Range {
	if epoch != tm.configuration.Epoch {
		return nil
	}
	result := tm.receiver.Receive(tm.mono, from, s, tm.isRetired)
	switch {
	case result.Malformed:
		tm.probe(ProbeSlotSet)
	case result.Split:
		tm.probe(ProbeCopySplit)
	case result.Extended:
		tm.probe(ProbeInstallOvertaken)
	}
	tm.redirect(transfer.Backlog)
	tm.redirect(transfer.Full)
	tm.sendPulls() // first, since the installation may start a repair that holds back the long transfers
	if r := result.Range; r != nil && r.Kind != transfer.Full {
		tm.updateBackoff(r)
	}
	return result.Range
}

// install applies a range to the local store, and persists it atomically. It reports whether anything was new.
func (tm *transferManager) install(r *transfer.Range) bool {
	to, full := r.Staged.TargetCoverage(), r.Kind == transfer.Full
	had := tm.store.Applied().At(r.WantSlot).Covers(r.Want)
	if tm.store.Applied().CoversAll(to) && r.Staged.Len() == 0 && !full {
		return false
	}
	position := tm.markDirty()
	tm.unsynced = append(tm.unsynced, installedRange{position: position, slots: r.Slots, bytes: r.Staged.Bytes()})
	tm.clock.Observe(max(r.Staged.Clock(), tm.peers[r.Source].sourceClock))
	if full {
		tm.markComplete(&r.Whole)
		tm.voided = tm.voided.RemoveSlots(&r.Whole)
		tm.collector.noteFullTransfer()
		tm.peers[r.Source].markTransferred(&r.Slots)
	}
	n := tm.store.Install(r.Staged, tm.isRetired, full, uint64(position), tm.versionPersister())
	tm.persistReplicaState()
	if n.Skipped {
		tm.probe(ProbeInstallCovered)
	}
	isEntry := tm.configuration.Log(r.Want.Replica) != nil // an entry of a shard log may have no version at all
	if !full && !r.HasWant && !had && !isEntry && to.At(r.WantSlot).Covers(r.Want) {
		tm.probe(ProbePullOverwritten)
	}
	return true
}

// continueAfter starts the transfers that the installation of r has made necessary.
func (tm *transferManager) continueAfter(r *transfer.Range) {
	tm.fetchMissingData()
	if r.Kind != transfer.Repair && !r.IsLast {
		tm.mergeInstalledRanges(r)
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
	tm.peers[from].resumeReplication(&p.Slots) // the batches must continue where this part ends
	request := store.TransferRequest{Slots: p.Slots, Have: p.Have, Limit: tm.config.Limits.Scanned}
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
	size := max(tm.config.ChunkBytes, min(p.Bytes, tm.config.Limits.PartBytes))
	if tm.rareBranch("transfer.small_part") {
		size = 1
	}
	state.Versions, state.Cursor, state.Last = tm.store.NextTransferPart(cursor, &request, size)
	retry := func(from int, _ string, failed bool) {
		if !failed { // a part must not skip a key, so the requester gets none, and tries another source
			tm.respondToPull(from, epoch, p)
		}
	}
	id := peerRequestID{sender: tm.incarnationOf(from), number: p.Transfer, cursor: p.Cursor}
	if tm.loads.awaitsValues(id, state.Versions, retry) {
		return
	}
	tm.receiver.NoteServed(from, state)
	tm.sendToMember(from, tm.latestPosition(), state)
}

// totalProgress sums the transfer progress that all members have reported.
func (tm *transferManager) totalProgress() ReshardProgress {
	var p ReshardProgress
	p.Moved, p.ToMove = tm.receiver.ReshardKeys()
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
