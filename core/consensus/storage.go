package consensus

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/sequitur-kv/sequitur/core/codec"
)

// storage implements raft.Storage as an in-memory copy of the persisted state. Each method that changes it also
// appends the records that persist the change.
type storage struct {
	hard            *pb.HardState // nil if empty
	snapshot        storedSnapshot
	base            entryPosition // the entry before entries[0]; zero if the log starts at index 1
	entries         []*pb.Entry   // consecutive, never modified
	lastChangeIndex uint64        // index of the last applied membership change; not persisted
	snapshotWanted  bool          // a follower needs a snapshot that includes that change
	dead            []ID          // dead incarnations, ascending
}

// entryPosition identifies a log entry by its index and term.
type entryPosition struct{ index, term uint64 }

// storedSnapshot is a snapshot of the application and of the membership.
type storedSnapshot struct {
	Snapshot
	term    uint64
	members members
	settled bool // see Status
}

var _ raft.Storage = (*storage)(nil)

// genesisIndex is the index, and also the term, of the initial snapshot with which every Raft log starts.
const genesisIndex = 1

// bootstrap starts the log with a snapshot that all initial members share, so that no entries are needed to establish
// the membership.
func (s *storage) bootstrap(initial members, genesis []byte) {
	s.snapshot = storedSnapshot{Snapshot: Snapshot{Index: genesisIndex, Data: genesis}, term: genesisIndex, members: initial, settled: true}
	s.base = entryPosition{index: genesisIndex, term: genesisIndex}
	s.hard = &pb.HardState{Term: new(uint64(genesisIndex)), Vote: new(uint64(0)), Commit: new(uint64(genesisIndex))}
}

// InitialState implements raft.Storage. It returns the membership as of the snapshot, from which the entries are
// replayed.
func (s *storage) InitialState() (*pb.HardState, *pb.ConfState, error) {
	return s.hard, s.snapshot.members.confState(), nil
}

// Entries implements raft.Storage. The library requests only entries that exist, and at least one.
func (s *storage) Entries(lo, hi, maxBytes uint64) ([]*pb.Entry, error) {
	entries := s.entries[lo-s.base.index-1 : hi-s.base.index-1]
	var bytes uint64
	for i, e := range entries {
		bytes += entryBytes(e)
		if i > 0 && bytes > maxBytes {
			return entries[:i:i], nil
		}
	}
	return entries[:len(entries):len(entries)], nil
}

// entryBytes returns the approximate size of an encoded entry.
func entryBytes(e *pb.Entry) uint64 { return uint64(len(e.GetData())) + 16 }

// Term implements raft.Storage.
func (s *storage) Term(index uint64) (uint64, error) {
	switch {
	case index < s.base.index:
		return 0, raft.ErrCompacted
	case index == s.base.index:
		return s.base.term, nil
	case index > s.lastIndex():
		return 0, raft.ErrUnavailable
	}
	return s.entries[index-s.base.index-1].GetTerm(), nil
}

// hasRivalOf reports whether the log has an entry with the index and term of e, but with other contents. That term has
// had two leaders, because a disk has lost a vote.
func (s *storage) hasRivalOf(e *pb.Entry) bool {
	if e.GetIndex() <= s.base.index || e.GetIndex() > s.lastIndex() {
		return false
	}
	own := s.entries[e.GetIndex()-s.base.index-1]
	return own.GetTerm() == e.GetTerm() && !sameEntry(own, e)
}

// FirstIndex implements raft.Storage.
func (s *storage) FirstIndex() (uint64, error) { return s.base.index + 1, nil }

// LastIndex implements raft.Storage.
func (s *storage) LastIndex() (uint64, error) { return s.lastIndex(), nil }

func (s *storage) lastIndex() uint64 { return s.base.index + uint64(len(s.entries)) }

// Snapshot implements raft.Storage. Raft ignores a snapshot that does not list its receiver as a member. So if the
// snapshot predates the last membership change, Snapshot requests a new one and reports it as temporarily
// unavailable.
func (s *storage) Snapshot() (*pb.Snapshot, error) {
	if s.lastChangeIndex > s.snapshot.Index || s.snapshot.Index == 0 {
		s.snapshotWanted = true
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	return toRaftSnapshot(s.snapshot), nil
}

// toRaftSnapshot converts a snapshot to the Raft library's type. That type has no field for whether the last change of
// voters is complete, so this flag is prepended to the data.
func toRaftSnapshot(s storedSnapshot) *pb.Snapshot {
	data := append(codec.AppendBool(make([]byte, 0, 1+len(s.Data)), s.settled), s.Data...)
	return &pb.Snapshot{Data: data, Metadata: &pb.SnapshotMetadata{
		ConfState: s.members.confState(), Index: new(s.Index), Term: new(s.term),
	}}
}

// fromRaftSnapshot is the inverse of toRaftSnapshot.
func fromRaftSnapshot(snapshot *pb.Snapshot) storedSnapshot {
	metadata, r := snapshot.GetMetadata(), codec.NewReader(snapshot.GetData())
	return storedSnapshot{
		settled: r.Bool(), Snapshot: Snapshot{Index: metadata.GetIndex(), Data: snapshot.GetData()[1:]},
		term: metadata.GetTerm(), members: membersOf(metadata.GetConfState()),
	}
}

// setHardState stores Raft's term, vote and commit index, and appends their record to records.
func (s *storage) setHardState(hard *pb.HardState, records []Record) []Record {
	s.hard = hard
	return append(records, s.hardStateRecord())
}

// append adds entries after an existing entry, replacing any entries that followed it.
func (s *storage) append(entries []*pb.Entry, records []Record) []Record {
	first, before := entries[0].GetIndex(), s.lastIndex()
	if kept := first - s.base.index - 1; kept < uint64(len(s.entries)) {
		s.entries = s.entries[:kept:kept] // force a copy: the library may still reference the replaced entries
	}
	s.entries = append(s.entries, entries...)
	for _, e := range entries {
		records = append(records, entryRecord(e))
	}
	return appendEntryDeletions(records, s.lastIndex()+1, before)
}

// installSnapshot replaces the whole log with a leader's snapshot.
func (s *storage) installSnapshot(snapshot *pb.Snapshot, records []Record) []Record {
	first, last := s.base.index+1, s.lastIndex()
	s.snapshot = fromRaftSnapshot(snapshot)
	s.base = entryPosition{index: s.snapshot.Index, term: s.snapshot.term}
	s.entries, s.lastChangeIndex, s.snapshotWanted = nil, 0, false
	return appendEntryDeletions(append(records, s.snapshotRecord()), first, last)
}

// compact stores snapshot, and drops the log entries that it covers, except for the last keep of them. The snapshot
// gets the term of the entry at its index.
func (s *storage) compact(snapshot storedSnapshot, keep uint64, records []Record) []Record {
	applied := snapshot.Index
	snapshot.term, _ = s.Term(applied)
	s.snapshot = snapshot
	s.snapshotWanted = false
	first := s.base.index + 1
	if applied > s.base.index+keep {
		base := entryPosition{index: applied - keep}
		base.term, _ = s.Term(base.index)
		s.entries = slices.Clone(s.entries[base.index-s.base.index:])
		s.base = base
	}
	return appendEntryDeletions(append(records, s.snapshotRecord()), first, s.base.index)
}

// The first byte of a record's key is its kind. The first byte of its value is the format version.
const (
	recordHardState  = 'h' // term, vote, commit index
	recordSnapshot   = 's' // base, and the snapshot
	recordEntry      = 'e' // + index: an entry of the log
	recordDeadMember = 'd' // + id: this incarnation is marked as dead

	recordVersion = 1
)

func entryKey(index uint64) []byte {
	return binary.BigEndian.AppendUint64(append(make([]byte, 0, 9), recordEntry), index)
}

func entryRecord(e *pb.Entry) Record {
	value := append(make([]byte, 0, entryBytes(e)), recordVersion)
	return Record{Key: entryKey(e.GetIndex()), Value: appendEntry(value, e)}
}

// deadMemberKey returns the key of the record that marks the incarnation id as dead.
func deadMemberKey(id ID) []byte { return codec.AppendFixed64([]byte{recordDeadMember}, uint64(id)) }

// pruneDead removes the nodes for which keep returns false from the list of those marked as dead, and appends the
// deletions of their records. That is safe for a dead node that has left the Raft group, since it never returns.
func (s *storage) pruneDead(keep func(ID) bool, records []Record) []Record {
	kept := make([]ID, 0, len(s.dead))
	for _, id := range s.dead {
		if keep(id) {
			kept = append(kept, id)
		} else {
			records = append(records, Record{Key: deadMemberKey(id)})
		}
	}
	s.dead = kept
	return records
}

// appendEntryDeletions appends records that delete the entries from first to last.
func appendEntryDeletions(records []Record, first, last uint64) []Record {
	for index := first; index <= last; index++ {
		records = append(records, Record{Key: entryKey(index)})
	}
	return records
}

func (s *storage) hardStateRecord() Record {
	value := codec.AppendUint(append(make([]byte, 0, 24), recordVersion), s.hard.GetTerm())
	value = codec.AppendFixed64(value, s.hard.GetVote())
	return Record{Key: []byte{recordHardState}, Value: codec.AppendUint(value, s.hard.GetCommit())}
}

func (s *storage) snapshotRecord() Record {
	value := codec.AppendUint([]byte{recordVersion}, s.base.index)
	value = codec.AppendUint(value, s.base.term)
	return Record{Key: []byte{recordSnapshot}, Value: appendSnapshot(value, s.snapshot)}
}

// restore loads the state from records.
func (s *storage) restore(records []Record) error {
	for _, record := range records {
		if len(record.Key) == 0 || len(record.Value) == 0 {
			return fmt.Errorf("%w: a record of the Raft log has an empty key or value", ErrRecords)
		}
		if version := record.Value[0]; version != recordVersion {
			return fmt.Errorf("%w: a record of the Raft log has format version %d, but this release reads version %d", ErrRecords, version, recordVersion)
		}
		if !s.restoreRecord(record.Key, codec.NewReader(record.Value[1:])) {
			return fmt.Errorf("%w: malformed record of kind %q", ErrRecords, record.Key[0])
		}
	}
	slices.SortFunc(s.entries, func(a, b *pb.Entry) int { return cmp.Compare(a.GetIndex(), b.GetIndex()) })
	slices.Sort(s.dead)
	return s.checkConsistency()
}

// restoreRecord loads one record into s, and reports whether it was well-formed.
func (s *storage) restoreRecord(key []byte, r codec.Reader) bool {
	id := codec.NewReader(key[1:])
	switch key[0] {
	case recordHardState:
		s.hard = &pb.HardState{Term: new(r.Uint()), Vote: new(r.Fixed64()), Commit: new(r.Uint())}
	case recordSnapshot:
		s.base = entryPosition{index: r.Uint(), term: r.Uint()}
		s.snapshot = readSnapshot(&r)
	case recordEntry:
		s.entries = append(s.entries, readEntry(&r, id.Fixed64()))
	case recordDeadMember:
		s.dead = append(s.dead, ID(id.Fixed64()))
	default:
		return false
	}
	return r.Close() == nil && id.Close() == nil
}

// checkConsistency returns an error if the restored state is inconsistent, which no crash can cause.
func (s *storage) checkConsistency() error {
	if s.hard == nil {
		return fmt.Errorf("%w: the record of the current Raft term is missing", ErrRecords)
	}
	term := s.base.term
	for i, e := range s.entries {
		if e.GetIndex() != s.base.index+uint64(i)+1 || e.GetTerm() < term || e.GetTerm() > s.hard.GetTerm() {
			return fmt.Errorf("%w: Raft log entry %d of term %d is out of order", ErrRecords, e.GetIndex(), e.GetTerm())
		}
		term = e.GetTerm()
	}
	covered, err := s.Term(s.snapshot.Index)
	if err != nil || covered != s.snapshot.term || s.snapshot.Index < s.base.index {
		return fmt.Errorf("%w: the snapshot at index %d does not match the log", ErrRecords, s.snapshot.Index)
	}
	if commit := s.hard.GetCommit(); commit < s.snapshot.Index || commit > s.lastIndex() {
		return fmt.Errorf("%w: commit index %d does not match the stored entries %d to %d", ErrRecords, commit, s.base.index+1, s.lastIndex())
	}
	return nil
}
