package core

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/internal/loader"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// importIDFlag is the bit that is set in the request ids of backup imports. The other bits hold the import's number.
const importIDFlag RequestID = 1 << 63

// backupImporter writes the keys of a restored backup into the cluster (§27). Each import is a separate write. An owner
// applies it with its original timestamp, unless it has a version that is at least as new. So imports may run in any
// order and more than once, and never overwrite newer data.
type backupImporter struct {
	*nodeEnv
	*journal
	*placement
	pacer *backgroundPacer

	part view.BackupPart // zero if the records do not identify their backup

	inProgress       bool   // all import records were written, and some imports are not done
	total            uint64 // number of keys in the restore; a snapshot begins with further imports
	snapshot         bool   // the backup is of a whole cluster
	awaited          bool   // the configuration waits for this member's imports; the restore stays in progress until that ends
	held             bool   // the configuration does not let this member import its part yet
	needsAllReplicas bool   // the cluster serves no keys yet, so an import is done only once all replicas have it
	restoreWait      string // the reason for rejecting requests for keys while the cluster is restored, or ""
	queue            importQueue
	flow             importFlow
	doneAt           Position      // position of the record that the last import is done
	retryAt          time.Duration // when the failed imports are retried
	pausedUntil      time.Duration // no import starts earlier, because an owner was out of space
	failure          string        // the reason for the last failed import; "" once an import succeeds with none left to retry
}

// pendingImport is a key from a backup that has yet to be written into the cluster, with its sequence number in the
// restore.
type pendingImport struct {
	number uint64
	BackupEntry
}

// remainingCount returns the number of backup keys that no replica is known to have stored durably yet.
func (i *backupImporter) remainingCount() uint64 {
	return uint64(len(i.queue.pending) + len(i.queue.failed) + i.flow.inFlight.calls)
}

// canStartImports reports whether a backup is being restored, and this node may start writing more of its keys into the
// cluster now.
func (i *backupImporter) canStartImports() bool {
	isHeld := i.held || i.config.HoldImports && len(i.queue.pending) > 0
	return i.inProgress && i.stage == stageMember && !i.readOnly && !i.stopping && !isHeld
}

// nextImportTime returns the time from which startImportBatch can start an import. ok is false if that depends on
// another input.
func (i *backupImporter) nextImportTime() (due time.Duration, ok bool) {
	switch {
	case !i.canStartImports() || !i.flow.hasRoom() || len(i.queue.loading) > 0:
		return 0, false
	case i.config.hasStoreBudget() && i.memory != MemoryFree && i.flow.inFlight.calls > 0:
		return 0, false // only imports shrink the queue, so one batch at a time may still run
	case len(i.queue.pending) > 0:
		return max(i.mono, i.pausedUntil), true
	default:
		return i.retryAt, len(i.queue.failed) > 0
	}
}

// beginBatch reports whether this Step may start a batch of imports.
func (i *backupImporter) beginBatch() bool {
	if due, ok := i.nextImportTime(); !ok || due > i.mono || !i.pacer.startBatch() {
		return false
	}
	i.queue.requeueFailed()
	return true
}

// takeNext returns the next import of the batch, if there is one and the windows have room for it.
func (i *backupImporter) takeNext() (next pendingImport, ok bool) {
	if !i.flow.hasRoom() {
		return next, false
	}
	return i.queue.take()
}

// loadNextBatch reads the records of the next imports from disk, if they are cold. No other node has these records, so an
// unreadable one is retried forever, and keeps the restore from ending.
func (i *backupImporter) loadNextBatch(disk *loader.Loader) {
	keys := i.queue.beginLoad(i.config.Limits.ImportBatch, i.config.CopyBytes)
	if len(keys) == 0 {
		return
	}
	disk.LoadRecords(keys, func(values [][]byte) {
		if !i.queue.endLoad(values) {
			i.retryLater("The disk of " + i.config.Address + " cannot read some of them")
		}
	})
}

// describeUnreadable describes the imports whose records are unreadable. It returns "" if there are none.
func (i *backupImporter) describeUnreadable() string {
	if len(i.queue.unreadable) == 0 {
		return ""
	}
	first, _ := i.queue.entry(i.queue.unreadable[0])
	return fmt.Sprintf("the restore cannot finish, because the disk of %s cannot read %s of the backup, starting with %q. "+
		"Stop that node, run kvnode restore again in an empty directory, and start it there",
		i.config.Address, formatCount(len(i.queue.unreadable), "key"), first.Key)
}

// areAllImportsDone reports whether no imports of a restore remain, even after a crash.
func (i *backupImporter) areAllImportsDone() bool {
	return i.canStartImports() && i.remainingCount() == 0 && i.durable >= i.doneAt
}

// endRestoreIfComplete ends the restore once all imports are done, and the cluster no longer waits for this node.
func (i *backupImporter) endRestoreIfComplete() {
	if i.areAllImportsDone() && !i.awaited {
		i.addRecord(recordImport, nil, nil)
		i.log("restore complete: the cluster has all %d keys that this node restored, or newer versions of them", i.total)
		i.inProgress = false
		i.total = 0
		i.queue = importQueue{}
	}
}

// handleImportResult handles the result of writing one backup key into the cluster. A failed write is retried, which is
// harmless if it did take effect.
func (i *backupImporter) handleImportResult(c *call, r callResult) {
	number := uint64(c.request &^ importIDFlag)
	i.flow.finish(c.request, r.status)
	done := r.status.Succeeded() || r.status == wire.StatusUnconfirmed && !i.needsAllReplicas
	done = done && !i.readOnly // a read-only node cannot persist the completion
	i.queue.finish(number, done)
	if done {
		i.doneAt = i.addRecord(recordImport, codec.AppendFixed64(nil, number), nil)
		if len(i.queue.failed) == 0 {
			i.failure = ""
		}
		return
	}
	i.retryLater(cmp.Or(r.reason, "A shard is unavailable or overloaded"))
	if r.status == wire.StatusFull && i.config.hasStoreBudget() { // otherwise the node would read the whole backup repeatedly
		i.pausedUntil = i.retryAt
	}
}

func (i *backupImporter) retryLater(reason string) {
	i.failure = reason
	i.probe(ProbeImportFailed)
	i.retryAt = i.mono + i.config.RetryInterval
}

// persistUnfinishedImports carries the restore over to a new incarnation. It writes the imports again only for a shell
// that serves no loads, and so may discard them; see SurvivesForget.
func (i *backupImporter) persistUnfinishedImports() {
	if !i.inProgress {
		return
	}
	i.queue.cancelLoad()
	for _, at := range slices.Concat(i.queue.pending, i.queue.failed) {
		if !i.config.hasStoreBudget() && !i.queue.isCold(at) {
			r := i.queue.record(at)
			i.addRecord(recordImport, r.Key[1:], r.Value)
		}
	}
	count := codec.AppendUint(nil, i.total)
	if i.snapshot {
		count = codec.AppendBool(count, true)
	}
	if i.part.Count > 0 {
		count = view.AppendBackupPart(count, i.part)
	}
	i.addRecord(recordImport, nil, count)
}

// restore reads an import record. id is the rest of its key, which is empty for the record that counts the imports.
func (i *backupImporter) restore(record *Record, id, r *codec.Reader) {
	if id.Remaining() > 0 {
		readImport(r, record.IsCold())
		i.queue.add(id.Fixed64(), i.queuedForm(record))
		return
	}
	i.inProgress = true
	i.total = r.Uint()
	i.snapshot = r.Remaining() > 0 && r.Bool()
	if i.snapshot && r.Remaining() > 0 {
		i.part = view.ReadBackupPart(r)
	}
}

// queuedForm returns the value of an import record as the queue keeps it.
func (i *backupImporter) queuedForm(record *Record) []byte {
	if !i.config.hasStoreBudget() {
		return record.Value
	}
	i.scratch = record.AppendCold(i.scratch[:0])
	if len(i.scratch) == 0 {
		return record.Value
	}
	return i.scratch
}
