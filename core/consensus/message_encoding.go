package consensus

import (
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/sequitur-kv/sequitur/core/codec"
)

// messageVersion is the format version of an encoded Raft message, and its first byte.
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
		buf = appendSnapshot(buf, fromRaftSnapshot(m.GetSnapshot()))
	default:
	}
	return buf
}

// messageStorage holds a Raft message together with the values that its pointer fields refer to, so that decoding it
// takes one allocation.
type messageStorage struct {
	pb.Message

	kind                                               pb.MessageType
	from, to, term, logTerm, index, commit, rejectHint uint64
	reject                                             bool
}

// readMessage decodes the output of appendMessage, into f. It rejects anything that would confuse the library, which
// trusts its peers and treats a message without a term as local.
func readMessage(f *messageStorage, from ID, payload []byte) (*pb.Message, bool) {
	r := codec.NewReader(payload)
	if r.Byte() != messageVersion {
		return nil, false
	}
	kind := pb.MessageType(r.Byte())
	*f = messageStorage{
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
		snapshot := readSnapshot(&r)
		if snapshot.Index == 0 || snapshot.term > m.GetTerm() {
			r.Fail()
		}
		m.Snapshot = toRaftSnapshot(snapshot)
	case pb.MsgAppResp, pb.MsgVote, pb.MsgVoteResp, pb.MsgPreVote, pb.MsgPreVoteResp, pb.MsgHeartbeat, pb.MsgHeartbeatResp:
	default:
		r.Fail()
	}
	return m, r.Close() == nil
}

// minEntryBytes is the minimum size of an encoded entry: one byte each for term, type and length.
const minEntryBytes = 3

// readProposals decodes the entries of a proposal into m. It rejects membership changes, since only the leader may make
// them.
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

// readEntries decodes the consecutive entries of an append message into m.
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

// entryStorage holds a Raft entry together with the values that its pointer fields refer to, so that decoding it takes
// one allocation.
type entryStorage struct {
	pb.Entry

	index, term uint64
	kind        pb.EntryType
}

// readEntry decodes the output of appendEntry, and gives the entry the given index.
func readEntry(r *codec.Reader, index uint64) *pb.Entry {
	f := &entryStorage{index: index, term: r.Uint(), kind: pb.EntryType(r.Byte())}
	e := &f.Entry
	e.Index, e.Term, e.Type = &f.index, &f.term, &f.kind
	if data := r.Bytes(); len(data) > 0 {
		e.Data = data
	}
	switch e.GetType() {
	case pb.EntryNormal:
	case pb.EntryConfChange:
		if _, ok := decodeConfChange(e.GetData()); !ok {
			r.Fail()
		}
	default: // joint consensus
		r.Fail()
	}
	return e
}

// decodeConfChange decodes a membership change that ReconcileMembers proposed.
func decodeConfChange(data []byte) (*pb.ConfChange, bool) {
	change := new(pb.ConfChange)
	if proto.Unmarshal(data, change) != nil || !ID(change.GetNodeId()).isValid() {
		return nil, false
	}
	switch change.GetType() {
	case pb.ConfChangeAddNode, pb.ConfChangeAddLearnerNode, pb.ConfChangeRemoveNode:
		return change, true
	default:
		return nil, false
	}
}

// appendSnapshot appends the encoding of a snapshot and its membership.
func appendSnapshot(buf []byte, s storedSnapshot) []byte {
	buf = codec.AppendUint(buf, s.Index)
	buf = codec.AppendUint(buf, s.term)
	buf = appendIDs(buf, s.members.voters)
	buf = appendIDs(buf, s.members.learners)
	buf = codec.AppendBool(buf, s.settled)
	return codec.AppendBytes(buf, s.Data)
}

// readSnapshot decodes the output of appendSnapshot.
func readSnapshot(r *codec.Reader) storedSnapshot {
	s := storedSnapshot{Snapshot: Snapshot{Index: r.Uint()}, term: r.Uint()}
	s.members.voters = readIDs(r)
	s.members.learners = readIDs(r)
	s.settled = r.Bool()
	s.Data = r.Bytes()
	if len(s.members.voters) == 0 || len(s.members.voters) > MaxVoters+1 {
		r.Fail()
	}
	for _, id := range s.members.learners {
		if slices.Contains(s.members.voters, id) {
			r.Fail()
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
		if !ids[i].isValid() || i > 0 && ids[i-1] >= ids[i] {
			r.Fail()
			return nil
		}
	}
	return ids
}
