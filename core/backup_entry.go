package core

import (
	"bytes"
	"fmt"
	"math"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
)

// BackupEntry is a key in a backup: its value or deletion, and the timestamp. It does not refer to the original
// cluster, so any cluster can import it.
type BackupEntry struct {
	Key     string
	Value   []byte // JSON text, unless IsIdempotencyRecord; nil if Deleted
	Deleted bool
	Time    hlc.Time // timestamp of the write; nonzero and less than 1<<63
	TTL     uint32   // seconds after Time at which the key expires; 0 means never
	Guarded bool     // only commands may replace the value; see store.Version.IsGuarded
}

// entryGuarded is BackupEntry.Guarded, in the byte of flags that store.AppendDeletedAndTTL writes.
const entryGuarded = 1 << 2

// maxImportTime limits the timestamps of keys imported from a backup. It is in the year 6429. A later timestamp would
// leave the hybrid clocks little room, and is treated as corruption.
const maxImportTime hlc.Time = 1 << 63

// IsIdempotencyRecord reports whether e holds an idempotency record instead of a client's key. Its value is then not
// JSON text.
func (e *BackupEntry) IsIdempotencyRecord() bool { return shard.IsSystemKey(e.Key) }

// SetExpiry makes e expire in the same millisecond as at. An entry expires a whole number of seconds after its timestamp,
// so this may lower e.Time, by less than a second if it precedes at. The new time ends its millisecond, since it could
// otherwise be the revision of the earlier write that has set the expiry time.
func (e *BackupEntry) SetExpiry(at hlc.Time) {
	seconds := min(max(1, (at.Millis()-e.Time.Millis()+999)/1000), math.MaxUint32)
	if start := at.Millis() - 1000*seconds; start != e.Time.Millis() {
		e.Time = hlc.EndOf(start)
	}
	e.TTL = uint32(seconds)
}

// AppendBackupEntry appends the canonical encoding of s.
func AppendBackupEntry(buf []byte, s *BackupEntry) []byte {
	buf = codec.AppendString(buf, s.Key)
	buf = codec.AppendUint(buf, uint64(s.Time))
	flags := len(buf)
	buf = store.AppendDeletedAndTTL(buf, s.Deleted, s.TTL)
	if s.Guarded {
		buf[flags] |= entryGuarded
	}
	if !s.Deleted {
		buf = codec.AppendBytes(buf, s.Value)
	}
	return buf
}

// ReadBackupEntry decodes the output of AppendBackupEntry; the result shares no memory with the input.
func ReadBackupEntry(r *codec.Reader) BackupEntry {
	s := BackupEntry{Key: r.String(), Time: hlc.Time(r.Uint())}
	flags := r.Byte()
	s.Deleted, s.TTL = store.ReadTTLAfterFlags(r, flags&^entryGuarded)
	s.Guarded = flags&entryGuarded != 0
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
	case record.IsLost():
		return BackupEntry{}, false, lostValueError(ErrRecords, record)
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
		return BackupEntry{}, false, malformedRecordError(ErrRecords, record)
	}
	return s, true, nil
}

// ImportRecord returns the disk record that makes a node import the backup key s. n numbers the keys of the backup,
// starting at 1.
func ImportRecord(n uint64, s *BackupEntry) Record {
	return Record{Key: importRecordKey(n), Value: AppendBackupEntry(nil, s)}
}

func importRecordKey(n uint64) []byte { return codec.AppendFixed64([]byte{recordImport}, n) }

// SurvivesForget reports whether the record with the given key is an unfinished import. A shell that serves Output.Loads
// must keep these records on Output.Forget, because the machine may not have their values.
func SurvivesForget(key []byte) bool { return len(key) > 1 && key[0] == recordImport }

// EndOfImportRecords returns the records that must follow n records made by ImportRecord. Without them a node treats
// the restore as incomplete, and does not start.
func EndOfImportRecords(n uint64) []Record {
	return []Record{formatRecord(), {Key: []byte{recordImport}, Value: codec.AppendUint(nil, n)}}
}

// EndOfSnapshotImportRecords is like EndOfImportRecords, for the backup of a whole cluster. A cluster that the node
// bootstraps serves no keys until the imports are done. Only the last n imports count as keys in the progress.
func EndOfSnapshotImportRecords(n uint64) []Record {
	records := EndOfImportRecords(n)
	records[1].Value = codec.AppendBool(records[1].Value, true)
	return records
}

// EndOfPartImportRecords is like EndOfSnapshotImportRecords, and identifies the imports as a part of a backup. A cluster
// that the node bootstraps imports and serves nothing until its members have all parts.
func EndOfPartImportRecords(n uint64, part view.BackupPart) []Record {
	records := EndOfSnapshotImportRecords(n)
	records[1].Value = view.AppendBackupPart(records[1].Value, part)
	return records
}

func backupEntryOfVersion(v *store.Version) BackupEntry {
	return BackupEntry{Key: v.Key, Value: v.Value, Deleted: v.Deleted, Time: v.Clock(), TTL: v.TTL, Guarded: v.IsGuarded()}
}
