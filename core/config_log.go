package core

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/view"
)

// configLog is this node's replica of the configuration log, the Raft log that decides membership and slot ownership
// (§11).
type configLog struct {
	*replicaState
	imports *backupImporter
	configLogState
}

// configLogState is the part of configLog that is discarded when the node leaves the cluster.
type configLogState struct {
	*consensus.Log // nil until this node belongs to a cluster
	output         consensus.Output
	committed      *view.Configuration // as of the applied entries; the current configuration may be newer; nil before the first snapshot
	compactDue     bool                // the log has requested compaction
	settledAt      Position            // where consensus.Status.Settled is durable; zero while that is false

	reportAwaited bool          // the configuration needs a progress report from this node
	nextReport    time.Duration // earliest time of the next report
	proposer      int           // the member last asked to propose an entry
	epochSince    time.Duration // when this node adopted the current epoch
	nextUnseat    time.Duration // earliest time to propose view.VoterRemoved again

	unseating      view.IncarnationID // as leader: the member that loses its vote before its eviction
	unseatingUntil time.Duration      // a poll must confirm that by this time

	// maxReportEpoch is the highest epoch in which this incarnation can have reported: that of the configuration on
	// disk at boot, or of its last report since.
	maxReportEpoch uint64
}

// open creates this node's copy of the Raft log. The log is restored from the disk records of an earlier run, or
// bootstrapped with the initial members, or left empty until the leader sends a snapshot.
func (l *configLog) open(initial []view.InitialMember, records []consensus.Record) error {
	config := consensus.Config{
		Self: consensus.ID(l.identity.Life), Random: rand.New(rand.NewPCG(l.random.Uint64(), l.random.Uint64())),
		HeartbeatInterval: l.config.HeartbeatInterval,
		ElectionTimeout:   max(l.config.SuspectAfter, 2*l.config.HeartbeatInterval),
		CompactAfter:      l.config.Limits.Entries,
		Limits:            l.config.Limits.configLogLimits(),
		Affinity:          l.affinity,
		Repeats:           repeatsReport,
		AdmitsForwarded:   l.admitsForwarded,
		MayVote:           l.mayVote,
	}
	for _, f := range initial {
		config.Founders = append(config.Founders, consensus.ID(f.Life))
	}
	slices.Sort(config.Founders)
	if initial != nil {
		config.Genesis = l.encoded
	}
	log, err := consensus.New(config, records)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	l.Log = log
	l.committed = nil
	return nil
}

// openEmpty creates the Raft log of a node that has nothing on disk, which cannot fail, and starts the log's timers.
func (l *configLog) openEmpty(initial []view.InitialMember) {
	if err := l.open(initial, nil); err != nil {
		panic(err)
	}
	l.Tick(l.mono)
}

// reopen is like open, after a restart. epoch is that of the configuration on disk.
func (l *configLog) reopen(epoch uint64, records []consensus.Record) error {
	l.maxReportEpoch = epoch
	return l.open(nil, records)
}

// close discards the log of a node that has left the cluster.
func (l *configLog) close() { l.configLogState = configLogState{} }

// applySnapshot replaces the committed configuration. It becomes nil if data is malformed.
func (l *configLog) applySnapshot(data []byte) {
	l.committed = l.configuration
	if !bytes.Equal(data, l.encoded) { // after a false sync, equal indexes prove nothing
		l.committed = l.decodeConfiguration(data)
	}
}

// applyEntry applies e to the committed configuration. It returns false if e is not an entry of package view.
func (l *configLog) applyEntry(e *consensus.Entry) bool {
	r := codec.NewReader(e.Data)
	entry := view.ReadEntry(&r)
	if r.Close() != nil {
		return false
	}
	l.committed, _ = l.committed.Apply(e.Index, entry)
	return true
}

// scheduleCompaction leaves a compaction that the log has requested to compactIfDue.
func (l *configLog) scheduleCompaction(requested bool) { l.compactDue = requested }

// compactIfDue replaces the older part of the log with a snapshot, if the log requested that in an earlier step.
// Compacting in a later step ensures that every message is sent only after all disk records of its own step are
// durable. compactIfDue never waits for the log to catch up with the current configuration, since that may depend on a
// follower that needs the snapshot.
func (l *configLog) compactIfDue() {
	if !l.compactDue || l.committed == nil {
		return
	}
	l.compactDue = false
	l.output.Reset()
	state := l.encoded
	if l.committed != l.configuration {
		state = view.AppendConfiguration(nil, l.committed)
	}
	l.Compact(state, &l.output)
	l.persistRecords(l.output.Records)
}

// contradictsConfiguration reports whether the applied entries lead to another state than the current configuration.
// If the log has passed that configuration's index, it was copied from a peer, and a false sync has undone its entries.
func (l *configLog) contradictsConfiguration() bool {
	if l.committed == l.configuration {
		return false
	}
	state := *l.committed
	state.Index = l.configuration.Index
	return !bytes.Equal(view.AppendConfiguration(nil, &state), view.AppendConfiguration(nil, l.configuration))
}

// persistRecords adds the records of the configuration log to this Step's records.
func (l *configLog) persistRecords(records []consensus.Record) {
	for _, r := range records {
		l.addRecord(recordConfigLog, r.Key, r.Value)
	}
}
