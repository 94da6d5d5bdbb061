package harness

import (
	"bytes"
	"encoding/binary"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/token"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Raft identifies an entry by its index and term. If a disk loses a synced vote, a term can have two leaders, whose
// entries Raft treats as identical. The nodes notice that only if one such entry is sent to a holder of the other.

// logLeaders records the leaders of the configuration log.
type logLeaders struct {
	byTerm    map[logTerm]view.IncarnationID
	hadRivals bool                        // a term has had two
	gotRival  map[view.IncarnationID]bool // the followers whose leader has sent them a rival of one of their entries
}

// logTerm identifies a term. After a false sync, the nodes may bootstrap a second cluster.
type logTerm struct {
	cluster token.ClusterID
	number  uint64
}

// observeElection records that s has become the leader of the configuration log.
func (r *Run) observeElection(s *Server) {
	leaders := RunState[logLeaders](r)
	term := logTerm{cluster: s.Adopted.Cluster, number: s.Log.Term}
	if other, ok := leaders.byTerm[term]; ok && other != s.Life {
		leaders.hadRivals = true
	}
	SetMapEntry(&leaders.byTerm, term, s.Life)
}

// observeRivalEntries records whether the latest step of s has received a rival entry from its leader.
func (r *Run) observeRivalEntries(s *Server) {
	message, ok := ReceivedBody[*wire.Raft](r)
	if !ok || !r.Impact.DiskLied || view.IncarnationID(s.Log.Leader) != r.Received.From {
		return
	}
	if s.configLog.hasRivalIn(message, s.Log.Term) {
		SetMapEntry(&RunState[logLeaders](r).gotRival, s.Life, true)
	}
}

// hasHiddenFork reports whether a false sync has given a term two leaders, and members are in different epochs although
// they have a leader, and have applied their whole logs up to the same entry. The fork is not hidden if a member has
// received a rival entry, and has continued.
func (r *Run) hasHiddenFork() bool {
	leaders := RunState[logLeaders](r)
	if !r.Impact.DiskLied || !leaders.hadRivals {
		return false
	}
	for i, s := range r.Servers {
		if r.IsMember(i) && leaders.gotRival[s.Life] {
			return false
		}
	}
	epochs := map[uint64]uint64{} // by applied index
	for i, s := range r.Servers {
		if !r.IsMember(i) || s.Adopted == nil || s.Log.Leader == 0 || s.Log.Applied < max(s.Log.Last, s.Adopted.Index) {
			continue
		}
		if epoch, ok := epochs[s.Log.Applied]; ok && epoch != s.Adopted.Epoch {
			return true
		}
		epochs[s.Log.Applied] = s.Adopted.Epoch
	}
	return false
}

// configLogEntries holds the entries of a process's configuration log, by index. They are decoded from its records, so
// that the check does not depend on the code that it checks.
type configLogEntries map[uint64]configLogEntry

type configLogEntry struct {
	term uint64
	kind byte
	data []byte
}

func readConfigLogEntry(r *codec.Reader) configLogEntry {
	return configLogEntry{term: r.Uint(), kind: r.Byte(), data: bytes.Clone(r.Bytes())}
}

// apply applies the records that write or delete an entry.
func (l *configLogEntries) apply(records []core.Record) {
	for _, record := range records {
		if len(record.Key) != 10 || record.Key[0] != RecordLog || record.Key[1] != 'e' {
			continue
		}
		index := binary.BigEndian.Uint64(record.Key[2:])
		if len(record.Value) == 0 {
			delete(*l, index)
			continue
		}
		r := codec.NewReader(record.Value)
		r.Byte() // the format version
		SetMapEntry(l, index, readConfigLogEntry(&r))
	}
}

// hasRivalIn reports whether message is an append of the given term, with an entry that differs from the one in l only
// in its contents.
func (l *configLogEntries) hasRivalIn(message *wire.Raft, term uint64) bool {
	const raftAppend = 3
	r := codec.NewReader(message.Payload)
	r.Byte() // the format version
	if r.Byte() != raftAppend {
		return false
	}
	r.Fixed64() // the receiver
	if r.Uint() != term {
		return false
	}
	r.Uint() // the term of the preceding entry
	index := r.Uint()
	r.Uint() // the commit index
	r.Bool() // unused in an append
	r.Uint() // likewise
	for range r.Count(1) {
		index++
		sent, own := readConfigLogEntry(&r), (*l)[index]
		if sent.term == own.term && (sent.kind != own.kind || !bytes.Equal(sent.data, own.data)) {
			return true
		}
	}
	return false
}
