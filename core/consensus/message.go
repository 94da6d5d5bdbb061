package consensus

import (
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/sequitur-kv/sequitur/core/codec"
)

// messageVersion is the first byte of a payload.
const messageVersion = 1

// appendMessage appends the encoding of a Raft message. It omits the sender, which the transport provides.
func appendMessage(buf []byte, m *pb.Message) []byte {
	buf = append(buf, messageVersion, byte(m.GetType()))
	buf = codec.AppendFixed64(buf, m.GetTo())
	buf = codec.AppendUint(buf, m.GetTerm())
	buf = codec.AppendUint(buf, m.GetLogTerm())
	buf = codec.AppendUint(buf, m.GetIndex())
	buf = codec.AppendUint(buf, m.GetCommit())
	buf = codec.AppendBool(buf, m.GetReject())
	buf = codec.AppendUint(buf, m.GetRejectHint())
	switch m.GetType() {
	case pb.MsgProp, pb.MsgApp:
		buf = codec.AppendUint(buf, uint64(len(m.GetEntries())))
		for _, e := range m.GetEntries() {
			buf = appendEntry(buf, e)
		}
	case pb.MsgSnap:
		buf = appendStored(buf, unpack(m.GetSnapshot()))
	default:
	}
	return buf
}

// fields holds a Raft message and the values that its pointers refer to, in one allocation.
type fields struct {
	pb.Message

	kind                                               pb.MessageType
	from, to, term, logTerm, index, commit, rejectHint uint64
	reject                                             bool
}

// readMessage decodes the output of appendMessage, into f. It rejects anything that would confuse the library, which
// trusts its peers and treats a message without a term as local.
func readMessage(f *fields, from ID, payload []byte) (*pb.Message, bool) {
	r := codec.NewReader(payload)
	if r.Byte() != messageVersion {
		return nil, false
	}
	kind := pb.MessageType(r.Byte())
	*f = fields{
		kind: kind, from: uint64(from), to: r.Fixed64(), term: r.Uint(),
		logTerm: r.Uint(), index: r.Uint(), commit: r.Uint(), reject: r.Bool(), rejectHint: r.Uint(),
	}
	m := &f.Message
	m.Type, m.From, m.To, m.Term = &f.kind, &f.from, &f.to, &f.term
	m.LogTerm, m.Index, m.Commit, m.Reject, m.RejectHint = &f.logTerm, &f.index, &f.commit, &f.reject, &f.rejectHint
	if (m.GetTerm() == 0) != (kind == pb.MsgProp) {
		r.Fail()
	}
	switch kind {
	case pb.MsgProp:
		readProposals(&r, m)
	case pb.MsgApp:
		readEntries(&r, m)
	case pb.MsgSnap:
		snapshot := readStored(&r)
		if snapshot.Index == 0 || snapshot.term > m.GetTerm() {
			r.Fail()
		}
		m.Snapshot = pack(snapshot)
	case pb.MsgAppResp, pb.MsgVote, pb.MsgVoteResp, pb.MsgPreVote, pb.MsgPreVoteResp, pb.MsgHeartbeat, pb.MsgHeartbeatResp:
	default:
		r.Fail()
	}
	return m, r.Close() == nil
}

// minEntryBytes is the minimum size of an encoded entry: one byte each for term, type and length.
const minEntryBytes = 3

// readProposals accepts only normal entries, since only leaders change the membership.
func readProposals(r *codec.Reader, m *pb.Message) {
	count := r.Count(minEntryBytes)
	if count == 0 {
		r.Fail()
	}
	for range count {
		e := readEntry(r, 0)
		if e.GetTerm() != 0 || e.GetType() != pb.EntryNormal || len(e.GetData()) == 0 {
			r.Fail()
			return
		}
		m.Entries = append(m.Entries, e)
	}
}

// readEntries reads consecutive entries.
func readEntries(r *codec.Reader, m *pb.Message) {
	term := m.GetLogTerm()
	for i := range r.Count(minEntryBytes) {
		e := readEntry(r, m.GetIndex()+uint64(i)+1)
		if e.GetTerm() < term || e.GetTerm() > m.GetTerm() || e.GetIndex() == 0 {
			r.Fail()
			return
		}
		term = e.GetTerm()
		m.Entries = append(m.Entries, e)
	}
}

// appendEntry appends an entry without its index.
func appendEntry(buf []byte, e *pb.Entry) []byte {
	buf = codec.AppendUint(buf, e.GetTerm())
	buf = append(buf, byte(e.GetType()))
	return codec.AppendBytes(buf, e.GetData())
}

// entryFields is like fields, for an entry.
type entryFields struct {
	pb.Entry

	index, term uint64
	kind        pb.EntryType
}

func readEntry(r *codec.Reader, index uint64) *pb.Entry {
	f := &entryFields{index: index, term: r.Uint(), kind: pb.EntryType(r.Byte())}
	e := &f.Entry
	e.Index, e.Term, e.Type = &f.index, &f.term, &f.kind
	if data := r.Bytes(); len(data) > 0 {
		e.Data = data
	}
	switch e.GetType() {
	case pb.EntryNormal:
	case pb.EntryConfChange:
		if _, ok := readChange(e.GetData()); !ok {
			r.Fail()
		}
	default: // joint consensus
		r.Fail()
	}
	return e
}

// readChange decodes a membership change that Reconcile proposed.
func readChange(data []byte) (*pb.ConfChange, bool) {
	change := new(pb.ConfChange)
	if proto.Unmarshal(data, change) != nil || !ID(change.GetNodeId()).valid() {
		return nil, false
	}
	switch change.GetType() {
	case pb.ConfChangeAddNode, pb.ConfChangeAddLearnerNode, pb.ConfChangeRemoveNode:
		return change, true
	default:
		return nil, false
	}
}

func appendStored(buf []byte, s storedSnapshot) []byte {
	buf = codec.AppendUint(buf, s.Index)
	buf = codec.AppendUint(buf, s.term)
	buf = appendIDs(buf, s.members.voters)
	buf = appendIDs(buf, s.members.learners)
	buf = codec.AppendBool(buf, s.settled)
	return codec.AppendBytes(buf, s.Data)
}

func readStored(r *codec.Reader) storedSnapshot {
	s := storedSnapshot{Snapshot: Snapshot{Index: r.Uint()}, term: r.Uint()}
	s.members.voters = readIDs(r)
	s.members.learners = readIDs(r)
	s.settled = r.Bool()
	s.Data = r.Bytes()
	if len(s.members.voters) == 0 || len(s.members.voters) > MaxVoters {
		r.Fail()
	}
	for _, id := range s.members.learners {
		for _, voter := range s.members.voters {
			if id == voter {
				r.Fail()
			}
		}
	}
	return s
}

func appendIDs(buf []byte, ids []ID) []byte {
	buf = codec.AppendUint(buf, uint64(len(ids)))
	for _, id := range ids {
		buf = codec.AppendFixed64(buf, uint64(id))
	}
	return buf
}

// readIDs reads ascending IDs.
func readIDs(r *codec.Reader) []ID {
	ids := make([]ID, r.Count(8))
	for i := range ids {
		ids[i] = ID(r.Fixed64())
		if !ids[i].valid() || i > 0 && ids[i-1] >= ids[i] {
			r.Fail()
			return nil
		}
	}
	return ids
}
