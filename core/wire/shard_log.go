package wire

import (
	"math"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
)

// LogEntry is an entry of a shard's log: the effects of some commands, which every replica applies atomically
// (SPEC §22).
//
// The log numbers its writes like a replica. The numbers of a term begin at the term times IDsPerTerm, so the id of an
// entry identifies it in all copies of the log, and comparing the ids of two last entries shows which log is more
// up to date.
type LogEntry struct {
	Prev     uint64          // id of the previous entry; zero if there is none
	ID       uint64          // the last sequence number that the entry uses
	Time     hlc.Time        // not less than any timestamp in the entry
	Needs    causal.Coverage // writes that a voter must have applied before it accepts the entry
	Versions []store.Version
}

// IDsPerTerm is how many sequence numbers a term of a shard's log has.
const IDsPerTerm = 1_000_000_000

// AppendLogEntry appends the encoding of e.
func AppendLogEntry(buf []byte, e *LogEntry) []byte {
	buf = codec.AppendUint(codec.AppendUint(codec.AppendUint(buf, e.Prev), e.ID), uint64(e.Time))
	return appendVersions(causal.AppendCoverage(buf, e.Needs), e.Versions)
}

// ReadLogEntry decodes the output of AppendLogEntry; the result shares no memory with the input.
func ReadLogEntry(r *codec.Reader) *LogEntry {
	e := &LogEntry{Prev: r.Uint(), ID: r.Uint(), Time: hlc.Time(r.Uint()), Needs: causal.ReadCoverage(r), Versions: readVersions(r)}
	if e.ID <= e.Prev {
		r.Fail()
	}
	return e
}

// LogHeader begins every message between the voters of a shard's log.
type LogHeader struct {
	Log  causal.ReplicaID
	Term uint64 // the sender's current term
}

// Header returns h. It gives access to the header of any message that embeds one.
func (h *LogHeader) Header() *LogHeader { return h }

func (h *LogHeader) append(buf []byte) []byte {
	return codec.AppendUint(codec.AppendUint(buf, uint64(h.Log)), h.Term)
}

func (h *LogHeader) read(r *codec.Reader) {
	h.Log, h.Term = causal.ReplicaID(r.UintMax(math.MaxUint32)), r.UintMax(math.MaxUint64/IDsPerTerm-2)
}

// LogAppend is the message of a leader to a follower. It carries an entry, a barrier, or only the commit index.
type LogAppend struct {
	LogHeader
	Commit  uint64    // id of the last entry that the leader has applied
	Barrier uint64    // if not zero, the follower responds at once with its applied vector
	Entry   *LogEntry // or nil
}

func (*LogAppend) kind() kind { return kindLogAppend }

func (b *LogAppend) append(buf []byte) []byte {
	buf = codec.AppendUint(codec.AppendUint(b.LogHeader.append(buf), b.Commit), b.Barrier)
	if buf = codec.AppendBool(buf, b.Entry != nil); b.Entry != nil {
		buf = AppendLogEntry(buf, b.Entry)
	}
	return buf
}

func (b *LogAppend) read(r *codec.Reader) {
	b.LogHeader.read(r)
	b.Commit, b.Barrier = r.Uint(), r.Uint()
	if r.Bool() {
		b.Entry = ReadLogEntry(r)
	}
}

// LogAck is the response to a LogAppend. A follower also sends it to a voter that has mistaken it for the leader.
type LogAck struct {
	LogHeader
	Leader  view.IncarnationID // the leader of Term, as far as the sender knows; or zero
	Match   uint64             // the sender durably holds the leader's log up to this id; zero in response to a barrier
	Barrier uint64             // the barrier that this responds to, or zero
	Have    causal.Coverage    // in response to a barrier: the sender's applied vector
}

func (*LogAck) kind() kind { return kindLogAck }

func (b *LogAck) append(buf []byte) []byte {
	buf = codec.AppendFixed64(b.LogHeader.append(buf), uint64(b.Leader))
	return causal.AppendCoverage(codec.AppendUint(codec.AppendUint(buf, b.Match), b.Barrier), b.Have)
}

func (b *LogAck) read(r *codec.Reader) {
	b.LogHeader.read(r)
	b.Leader, b.Match, b.Barrier, b.Have = view.IncarnationID(r.Fixed64()), r.Uint(), r.Uint(), causal.ReadCoverage(r)
}

// LogVote is a candidate's request for a vote in a shard's log, or the response to one.
type LogVote struct {
	LogHeader
	Last     uint64   // id of the sender's last entry
	Time     hlc.Time // the sender's hybrid clock, which is not behind any entry that it has accepted
	Response bool
	Granted  bool
}

func (*LogVote) kind() kind { return kindLogVote }

func (b *LogVote) append(buf []byte) []byte {
	return appendFlags(codec.AppendUint(codec.AppendUint(b.LogHeader.append(buf), b.Last), uint64(b.Time)), b.Response, b.Granted)
}

func (b *LogVote) read(r *codec.Reader) {
	b.LogHeader.read(r)
	b.Last, b.Time = r.Uint(), hlc.Time(r.Uint())
	b.Response, b.Granted = readFlags(r)
}
