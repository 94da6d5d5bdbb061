//go:build ignore

// A follower with uncommitted entries gets a snapshot, and then the entry after it.
package main

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// monotonic makes raft treat a store as it treats raft-wal.
type monotonic struct{ raft.LogStore }

func (monotonic) IsMonotonic() bool { return true }

func main() {
	try("entry 5 is kept", raft.NewInmemStore(), 100)
	try("entry 5 is compacted", raft.NewInmemStore(), 1)
	try("MonotonicLogStore", monotonic{raft.NewInmemStore()}, 100)
}

func try(name string, logs raft.LogStore, trailingLogs uint64) {
	for i := uint64(1); i <= 10; i++ {
		check(logs.StoreLog(&raft.Log{Index: i, Term: 1, Type: raft.LogNoop}))
	}
	config := raft.DefaultConfig()
	config.LocalID, config.TrailingLogs, config.LogOutput = "follower", trailingLogs, io.Discard
	address, link := raft.NewInmemTransport("")
	_, err := raft.NewRaft(config, &raft.MockFSM{}, logs, raft.NewInmemStore(), raft.NewInmemSnapshotStore(), link)
	check(err)
	_, leader := raft.NewInmemTransportWithTimeout("", time.Minute)
	leader.Connect(address, link)
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}

	var installed raft.InstallSnapshotResponse
	check(leader.InstallSnapshot(config.LocalID, address, &raft.InstallSnapshotRequest{
		RPCHeader: header, SnapshotVersion: 1, Term: 2, LastLogIndex: 5, LastLogTerm: 2, Size: 1,
		Configuration: raft.EncodeConfiguration(raft.Configuration{}),
	}, &installed, strings.NewReader("\x90"))) // an empty MockFSM

	var appended raft.AppendEntriesResponse
	check(leader.AppendEntries(config.LocalID, address, &raft.AppendEntriesRequest{
		RPCHeader: header, Term: 2, PrevLogEntry: 5, PrevLogTerm: 2,
		Entries: []*raft.Log{{Index: 6, Term: 2, Type: raft.LogNoop}},
	}, &appended))
	fmt.Printf("%s: snapshot installed %v, entry 6 accepted %v\n", name, installed.Success, appended.Success)
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
