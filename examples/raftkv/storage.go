package raftkv

import (
	"encoding/json"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/sequitur-kv/sequitur/netsim"
)

// record is one record of the node's log. One with a snapshot replaces all earlier ones.
type record struct {
	Snapshot *raftpb.Snapshot  `json:",omitempty"`
	State    *raftpb.HardState `json:",omitempty"`
	Entries  []*raftpb.Entry   `json:",omitempty"`
}

// storage is Raft's state in memory, and its copy in the node's log.
type storage struct {
	*raft.MemoryStorage
	written    netsim.Position // of the last record
	snapshotAt netsim.Position // of the last record with a snapshot, until the earlier ones are dropped
}

// openStorage replays the records of a node.
func openStorage(boot netsim.Boot[Message]) *storage {
	s := &storage{MemoryStorage: raft.NewMemoryStorage(), written: boot.Position}
	first := &raftpb.SnapshotMetadata{Index: new(uint64(1)), Term: new(uint64(1)), ConfState: voters()}
	s.load(record{Snapshot: &raftpb.Snapshot{Metadata: first, Data: must(json.Marshal(newState()))}})
	for _, data := range boot.Records {
		var r record
		check(json.Unmarshal(data, &r))
		s.load(r)
	}
	return s
}

func voters() *raftpb.ConfState {
	members := new(raftpb.ConfState)
	for id := range netsim.NodeID(Replicas) {
		members.Voters = append(members.Voters, raftID(id))
	}
	return members
}

// raftID returns the library's ID for a node, which must not be zero.
func raftID(id netsim.NodeID) uint64 { return uint64(id) + 1 }

func (s *storage) load(r record) {
	if !raft.IsEmptySnap(r.Snapshot) {
		check(s.ApplySnapshot(r.Snapshot))
	}
	if !raft.IsEmptyHardState(r.State) {
		check(s.SetHardState(r.State))
	}
	check(s.Append(r.Entries))
}

// save stores the changes of a raft.Ready.
func (s *storage) save(r record, out *netsim.Outbox[Message]) {
	if raft.IsEmptySnap(r.Snapshot) && raft.IsEmptyHardState(r.State) && len(r.Entries) == 0 {
		return
	}
	s.load(r)
	s.write(r, out)
}

// compact replaces the entries up to index with a snapshot of their result.
func (s *storage) compact(index uint64, result state, out *netsim.Outbox[Message]) {
	r := record{Snapshot: must(s.CreateSnapshot(index, voters(), must(json.Marshal(result))))}
	check(s.Compact(index))
	if last := must(s.LastIndex()); last > index {
		r.Entries = must(s.Entries(index+1, last+1, ^uint64(0)))
	}
	s.write(r, out)
}

func (s *storage) write(r record, out *netsim.Outbox[Message]) {
	if raft.IsEmptySnap(r.Snapshot) {
		s.written = out.Append(must(json.Marshal(r)))
		return
	}
	r.State, _, _ = s.InitialState() // it cannot fail
	s.written = out.Append(must(json.Marshal(r)))
	s.snapshotAt = s.written
}

// dropOldRecords drops the records before the last snapshot, if that is durable.
func (s *storage) dropOldRecords(durable netsim.Position, out *netsim.Outbox[Message]) {
	if s.snapshotAt != 0 && s.snapshotAt <= durable {
		out.ForgetRecords(s.snapshotAt - 1)
		s.snapshotAt = 0
	}
}

// check panics on an error that only a bug can cause. The simulator reports the panic with its seed.
func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}
