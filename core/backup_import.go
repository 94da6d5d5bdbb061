package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/codec"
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
	pending          []pendingImport
	failed           []pendingImport // to be retried
	flow             importFlow
	doneAt           Position      // position of the record that the last import is done
	retryAt          time.Duration // when the failed imports are retried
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
	return uint64(len(i.pending) + len(i.failed) + i.flow.inFlight.calls)
}

// canStartImports reports whether a backup is being restored, and this node may start writing more of its keys into the
// cluster now.
func (i *backupImporter) canStartImports() bool {
	return i.inProgress && i.stage == stageMember && !i.readOnly && !i.stopping && !i.held && (!i.config.HoldImports || len(i.pending) == 0)
}

// nextImportTime returns the time from which startImportBatch can start an import. ok is false if that depends on
// another input.
func (i *backupImporter) nextImportTime() (due time.Duration, ok bool) {
	switch {
	case !i.canStartImports() || !i.flow.hasRoom():
		return 0, false
	case len(i.pending) > 0:
		return i.mono, true
	default:
		return i.retryAt, len(i.failed) > 0
	}
}

// beginBatch reports whether this Step may start a batch of imports.
func (i *backupImporter) beginBatch() bool {
	if due, ok := i.nextImportTime(); !ok || due > i.mono || !i.pacer.startBatch() {
		return false
	}
	if len(i.pending) == 0 {
		i.pending, i.failed = i.failed, nil
	}
	return true
}

// takeNext returns the next import of the batch, if there is one and the windows have room for it.
func (i *backupImporter) takeNext() (next pendingImport, ok bool) {
	if len(i.pending) == 0 || !i.flow.hasRoom() {
		return next, false
	}
	next, i.pending[0] = i.pending[0], pendingImport{}
	i.pending = i.pending[1:]
	return next, true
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
		i.inProgress, i.total, i.pending, i.failed = false, 0, nil, nil
	}
}

// handleImportResult handles the result of writing one backup key into the cluster. A failed write is retried, which is
// harmless if it did take effect.
func (i *backupImporter) handleImportResult(c *call, r callResult) {
	number := uint64(c.request &^ importIDFlag)
	i.flow.finish(c.request, r.status)
	done := r.status.Succeeded() || r.status == wire.StatusUnconfirmed && !i.needsAllReplicas
	if done && !i.readOnly { // a read-only node cannot persist the completion
		i.doneAt = i.addRecord(recordImport, codec.AppendFixed64(nil, number), nil)
		if len(i.failed) == 0 {
			i.failure = ""
		}
		return
	}
	i.failure = cmp.Or(r.reason, "A shard is unavailable or overloaded")
	i.probe(ProbeImportFailed)
	i.retryAt = i.mono + i.config.RetryInterval
	i.failed = append(i.failed, pendingImport{number, BackupEntry{Key: c.key, Value: c.value, Deleted: c.op == wire.OpDelete, Time: c.importTime, TTL: c.ttl}})
}

// persistUnfinishedImports writes the backup keys that are not imported yet to disk again. It is needed when the node
// discards its other data to rejoin as a new incarnation.
func (i *backupImporter) persistUnfinishedImports() {
	if !i.inProgress {
		return
	}
	for _, p := range slices.Concat(i.pending, i.failed) {
		if p.TTL != 0 {
			i.requireSchema(expiringSchema)
		}
		r := ImportRecord(p.number, &p.BackupEntry)
		i.addRecord(recordImport, r.Key[1:], r.Value)
	}
	count := codec.AppendUint(nil, i.total)
	if i.snapshot {
		i.requireSchema(shardLogSchema)
		count = codec.AppendBool(count, true)
	}
	if i.part.Count > 0 {
		i.requireSchema(namesSchema)
		count = view.AppendBackupPart(count, i.part)
	}
	i.addRecord(recordImport, nil, count)
}

// restore reads an import record. id is the rest of its key, which is empty for the record that counts the imports.
func (i *backupImporter) restore(id, r *codec.Reader) {
	if id.Remaining() > 0 {
		i.pending = append(i.pending, pendingImport{number: id.Fixed64(), BackupEntry: ReadBackupEntry(r)})
		return
	}
	i.inProgress, i.total = true, r.Uint()
	i.snapshot = r.Remaining() > 0 && r.Bool()
	if i.snapshot && r.Remaining() > 0 {
		i.part = view.ReadBackupPart(r)
	}
}
