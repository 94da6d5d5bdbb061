package consensus

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
)

// CheckRestored checks that the state of l survives a restart. next must be a new Log created from all records of l.
// CheckRestored returns an error if any state is missing or different in next. It is meant for tests.
func (l *Log) CheckRestored(next *Log) error {
	here, there := &l.storage, &next.storage
	switch {
	case here.hard.GetTerm() != there.hard.GetTerm() || here.hard.GetVote() != there.hard.GetVote():
		return fmt.Errorf("restart changes the Raft state from term %d, vote %d to term %d, vote %d",
			here.hard.GetTerm(), here.hard.GetVote(), there.hard.GetTerm(), there.hard.GetVote())
	case here.hard.GetCommit() != there.hard.GetCommit():
		return fmt.Errorf("restart changes the commit index from %d to %d", here.hard.GetCommit(), there.hard.GetCommit())
	case here.base != there.base || !slices.EqualFunc(here.entries, there.entries, sameEntry):
		return errors.New("restart changes the entries of the configuration log")
	case !bytes.Equal(appendSnapshot(nil, here.snapshot), appendSnapshot(nil, there.snapshot)):
		return errors.New("restart changes the snapshot of the configuration log")
	case len(l.deadMemberRecords) == 0 && !slices.Equal(here.dead, there.dead):
		return fmt.Errorf("restart changes the Raft members that are marked as dead from %d to %d", here.dead, there.dead)
	}
	return nil
}

func sameEntry(a, b *pb.Entry) bool {
	return bytes.Equal(appendEntry(nil, a), appendEntry(nil, b)) && a.GetIndex() == b.GetIndex()
}
