package core

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// BackupScanner turns a snapshot of a node's disk records into the entries of a backup (§27).
//
// The backup includes the writes of shard log entries that are not applied yet. The records do not show whether such an
// entry is committed, and it may have been acknowledged: a leader responds before it has synced the applied entry, and
// a follower may not have learned of the commit. If the other voters are lost, it is the only copy.
//
// The backup omits the keys of slots that the node has given up. Their records may remain for a while, and are outdated.
type BackupScanner struct {
	// Emit receives each entry, which is valid only during the call. An error stops the scan.
	Emit func(*BackupEntry) error

	configuration *view.Configuration
	dropped       shard.Set // the slots that are not assigned to the node, if it is a member

	logged    []store.Version           // the writes of the unapplied entries
	unapplied map[string]*store.Version // the result of those that are still needed, by key
}

// Add scans the next record. Records must be added in the order of their keys, which puts the configuration before
// the incarnation, log entries before the replica state, and all of these before the versions. The error comes from
// Emit, or wraps ErrRecords if a record is malformed or lost.
func (b *BackupScanner) Add(record Record) error {
	r := codec.NewReader(record.Value)
	switch {
	case string(record.Key) == string(rune(recordConfiguration)):
		b.configuration = view.ReadConfiguration(&r)
	case string(record.Key) == string(rune(recordIncarnation)):
		b.findDroppedSlots(view.IncarnationID(r.Fixed64()))
		r.Raw(r.Remaining()) // the share of the cluster secret
	case isLogEntryRecord(record.Key):
		b.logged = append(b.logged, wire.ReadLogEntry(&r).Versions...)
	case string(record.Key) == string(rune(recordReplicaState)):
		r.Uint()          // the clock
		shard.ReadSet(&r) // the complete slots
		b.mergeLoggedWrites(causal.ReadCoverage(&r))
		readReached(&r)
	default:
		return b.addKey(record)
	}
	if r.Close() != nil {
		return malformedRecordError(ErrRecords, record)
	}
	return nil
}

// findDroppedSlots sets b.dropped. A node that was deleted from the cluster may have the only copy of any of its keys.
func (b *BackupScanner) findDroppedSlots(self view.IncarnationID) {
	if b.configuration == nil || b.configuration.MemberOf(self) < 0 {
		return
	}
	b.dropped = shard.All()
	for _, a := range b.configuration.AssignmentsOf(self) {
		b.dropped = b.dropped.Minus(&a.Slots)
	}
}

// mergeLoggedWrites fills b.unapplied. It skips the slots in which a state transfer has applied or replaced an entry.
func (b *BackupScanner) mergeLoggedWrites(applied causal.Coverage) {
	b.unapplied = make(map[string]*store.Version)
	for i := range b.logged {
		if v := &b.logged[i]; !shard.IsSystemKey(v.Key) && !applied.At(shard.SlotOf(v.Key)).Covers(v.Dot) {
			b.unapplied[v.Key] = mergeOptional(b.unapplied[v.Key], v)
		}
	}
}

// addKey emits the key in a record, if it has one.
func (b *BackupScanner) addKey(record Record) error {
	lost := record.LostVersion()
	if lost != nil && b.dropped.Has(shard.SlotOf(lost.Key)) {
		return nil
	}
	entry, ok, err := BackupEntryOf(record)
	if !ok || entry.IsIdempotencyRecord() || record.Key[0] == recordVersion && b.dropped.Has(shard.SlotOf(entry.Key)) {
		return err
	}
	if logged := b.unapplied[entry.Key]; logged != nil && record.Key[0] == recordVersion {
		delete(b.unapplied, entry.Key)
		r := codec.NewReader(record.Value)
		entry = backupEntryOfVersion(store.MergeVersions(new(store.ReadVersion(&r)), logged))
	}
	return b.Emit(&entry)
}

// Finish emits the keys that exist only in unapplied entries. Call it after the last record.
func (b *BackupScanner) Finish() error {
	for i := range b.logged {
		v := b.unapplied[b.logged[i].Key]
		if v == nil {
			continue
		}
		delete(b.unapplied, v.Key)
		if err := b.Emit(new(backupEntryOfVersion(v))); err != nil {
			return err
		}
	}
	return nil
}
