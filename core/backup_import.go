package core

import (
	"bytes"
	"cmp"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// importIDFlag is the bit that is set in the request ids of backup imports. The other bits hold the import's number.
const importIDFlag RequestID = 1 << 63

// backupImporter writes the keys of a restored backup into the cluster (§27). Each import is a separate write. An owner
// applies it with its original timestamp, unless it has a version that is at least as new. So imports may run in any
// order and more than once, and never overwrite newer data.
type backupImporter struct {
	*journal
	pacer  *backgroundPacer
	submit func(id RequestID, e BackupEntry, isSample bool) *call // see Machine.importKey

	part view.BackupPart // zero if the records do not identify their backup

	inProgress       bool   // all import records were written, and some imports are not done
	total            uint64 // number of keys in the restore; a snapshot begins with further imports
	snapshot         bool   // the backup is of a whole cluster
	awaited          bool   // the configuration waits for this member's imports; the restore stays in progress until that ends
	held             bool   // the configuration does not let this member import its part yet
	needsAllReplicas bool   // the cluster serves no keys yet, so an import is done only once all replicas have it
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

// startImportBatch starts writing the next batch of backup keys into the cluster, once this node is a member. The batch
// is small enough not to disturb clients.
func (i *backupImporter) startImportBatch() {
	if due, ok := i.nextImportTime(); !ok || due > i.mono || !i.pacer.startBatch() {
		return
	}
	if len(i.pending) == 0 {
		i.pending, i.failed = i.failed, nil
	}
	size := 0 // the shell holds several copies of a batch until it is durable
	for range i.config.Limits.ImportBatch {
		if len(i.pending) == 0 || !i.flow.hasRoom() || size >= i.config.CopyBytes {
			break
		}
		next := i.pending[0]
		i.pending[0] = pendingImport{}
		i.pending = i.pending[1:]
		size += len(next.Value)
		sampled := i.flow.count(&next.BackupEntry)
		if c := i.submit(importIDFlag|RequestID(next.number), next.BackupEntry, sampled > 0); c != nil && sampled > 0 {
			i.flow.addSample(c, sampled)
		}
	}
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

// importTiebreaker returns the store.Metadata.Joint for the import of value, which is empty for a deletion. Several
// owners may import the same entry. If their replica ids broke the tie, a late copy would reset the counter or set that
// is based on an earlier one. The result is zero for values that cannot become either.
func importTiebreaker(value []byte) uint64 {
	if len(value) > 0 && !strings.Contains("[-0123456789", string(value[:1])) {
		return 0
	}
	return uint64(crc32.ChecksumIEEE(value)) + 1
}

// RestoringMember returns the address of a member that is known to be importing a backup, or "" if there is none.
func (m *Machine) RestoringMember() string {
	if m.configuration == nil {
		return ""
	}
	for i := range m.peers {
		if m.configuration.Members[i].Restoring || m.peers[i].restoring || i == m.self && m.imports.inProgress {
			return m.addressOf(i)
		}
	}
	return ""
}

// BackupEntry is a key in a backup: its value or deletion, and the timestamp. It does not refer to the original
// cluster, so any cluster can import it.
type BackupEntry struct {
	Key     string
	Value   []byte // JSON text, unless IsIdempotencyRecord; nil if Deleted
	Deleted bool
	Time    hlc.Time // timestamp of the write; nonzero and less than 1<<63
	TTL     uint32   // seconds after Time at which the key expires; 0 means never
}

// maxImportTime limits the timestamps of keys imported from a backup. It is in the year 6429. A later timestamp would
// leave the hybrid clocks little room, and is treated as corruption.
const maxImportTime hlc.Time = 1 << 63

// AppendBackupEntry appends the canonical encoding of s.
func AppendBackupEntry(buf []byte, s *BackupEntry) []byte {
	buf = codec.AppendString(buf, s.Key)
	buf = codec.AppendUint(buf, uint64(s.Time))
	buf = store.AppendDeletedAndTTL(buf, s.Deleted, s.TTL)
	if !s.Deleted {
		buf = codec.AppendBytes(buf, s.Value)
	}
	return buf
}

// ReadBackupEntry decodes the output of AppendBackupEntry; the result shares no memory with the input.
func ReadBackupEntry(r *codec.Reader) BackupEntry {
	s := BackupEntry{Key: r.String(), Time: hlc.Time(r.Uint())}
	s.Deleted, s.TTL = store.ReadDeletedAndTTL(r)
	if !s.Deleted {
		s.Value = bytes.Clone(r.Bytes())
	}
	if s.Time == 0 || s.Time >= maxImportTime {
		r.Fail()
	}
	return s
}

// BackupEntryOf extracts the backup entry from a node's record. ok is false if the record has none. A node that is
// importing may yield a key twice, and may yield idempotency records. Errors wrap ErrRecords.
//
// It ignores the unapplied entries of shard logs. Use a BackupScanner for a complete backup.
func BackupEntryOf(record Record) (s BackupEntry, ok bool, err error) {
	if len(record.Key) == 0 {
		return BackupEntry{}, false, fmt.Errorf("%w: empty key", ErrRecords)
	}
	r := codec.NewReader(record.Value)
	switch kind := record.Key[0]; {
	case kind == recordVersion:
		v := store.ReadVersion(&r)
		if r.Err() == nil && shard.IsSystemKey(v.Key) {
			return BackupEntry{}, false, nil
		}
		if r.Err() == nil {
			s = backupEntryOfVersion(&v)
		}
	case kind == recordImport && len(record.Key) > 1:
		s = ReadBackupEntry(&r)
	default:
		return BackupEntry{}, false, nil
	}
	if r.Close() != nil || s.Time == 0 {
		return BackupEntry{}, false, malformedRecordError(record)
	}
	return s, true, nil
}

// ImportRecord returns the disk record that makes a node import the backup key s. n numbers the keys of the backup,
// starting at 1.
func ImportRecord(n uint64, s *BackupEntry) Record {
	return Record{Key: codec.AppendFixed64([]byte{recordImport}, n), Value: AppendBackupEntry(nil, s)}
}

// EndOfImportRecords returns the records that must follow n records made by ImportRecord. Without them a node treats
// the restore as incomplete, and does not start.
func EndOfImportRecords(n uint64) []Record { return endOfBackupRecords(n, firstSchema) }

// EndOfImportRecordsWithTTL is like EndOfImportRecords, for a backup in which some keys may have a TTL. Releases that
// do not support TTLs reject these records.
func EndOfImportRecordsWithTTL(n uint64) []Record { return endOfBackupRecords(n, expiringSchema) }

// EndOfSnapshotImportRecords is like EndOfImportRecordsWithTTL, for the backup of a whole cluster. A cluster that the node
// bootstraps serves no keys until the imports are done. Only the last n imports count as keys in the progress.
func EndOfSnapshotImportRecords(n uint64) []Record {
	records := endOfBackupRecords(n, shardLogSchema)
	records[1].Value = codec.AppendBool(records[1].Value, true)
	return records
}

func endOfBackupRecords(n, schema uint64) []Record {
	return []Record{
		{Key: []byte{recordFormat}, Value: codec.AppendUint(nil, schema)},
		{Key: []byte{recordImport}, Value: codec.AppendUint(nil, n)},
	}
}

// RedactValues returns a copy of r in which each client value is replaced by hide(value).
func (r Record) RedactValues(hide func(value []byte) []byte) Record {
	if len(r.Key) == 0 || len(r.Value) == 0 {
		return r
	}
	reader := codec.NewReader(r.Value)
	switch kind := r.Key[0]; {
	case kind == recordVersion:
		if v := store.ReadVersion(&reader); reader.Close() == nil {
			v = hidden.Mask(hide).Version(v)
			r.Value = store.AppendVersion(nil, &v)
		}
	case isLogEntryRecord(r.Key):
		if e := wire.ReadLogEntry(&reader); reader.Close() == nil {
			e.Versions = hidden.Mask(hide).Versions(e.Versions)
			r.Value = wire.AppendLogEntry(nil, e)
		}
	case kind == recordImport && len(r.Key) > 1:
		if s := ReadBackupEntry(&reader); reader.Close() == nil {
			s.Value = hidden.Mask(hide).Version(store.Version{Key: s.Key, Value: s.Value}).Value
			r.Value = AppendBackupEntry(nil, &s)
		}
	}
	return r
}
