package core

import (
	"cmp"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// This file has the accessors that the code driving a Machine may call between two calls to Step.

// Configuration returns the current configuration, or nil if the node belongs to no cluster. The result is immutable.
func (m *Machine) Configuration() *view.Configuration { return m.configuration }

// LogStatus returns the status of the configuration log, or the zero value if the node belongs to no cluster. The
// caller must not modify its slices.
func (m *Machine) LogStatus() consensus.Status {
	if m.raft.Log == nil {
		return consensus.Status{}
	}
	return m.raft.Status()
}

// NextVoters returns the voters that the configuration log will have if all of this node's entries are committed. The
// caller must not modify them.
func (m *Machine) NextVoters() []consensus.ID {
	if m.raft.Log == nil {
		return nil
	}
	return m.raft.NextVoters()
}

// LogEntry returns the entry of the configuration log at index, or nil for an entry internal to Raft. It returns
// false if this node does not have the entry, or has compacted it.
func (m *Machine) LogEntry(index uint64) (view.Entry, bool) {
	if m.raft.Log == nil {
		return nil, false
	}
	data, ok := m.raft.Entry(index)
	if r := codec.NewReader(data); len(data) > 0 {
		return view.ReadEntry(&r), ok
	}
	return nil, ok
}

// ReshardKeysCopied returns the number of keys that members have transferred for the last reshard, as far as this node
// knows.
func (m *Machine) ReshardKeysCopied() uint64 { return m.transfers.totalProgress().Moved }

// WallTimeMillis returns the wall time that the last Step used, in milliseconds. That is the local clock, unless other
// members contradict it.
func (m *Machine) WallTimeMillis() int64 { return m.wall }

// AgreedTimeMillis is like WallTimeMillis, for the time that a majority of the clocks is known to have reached.
func (m *Machine) AgreedTimeMillis() int64 { return m.clocks.agreedMillis() }

// Incarnation returns the id of this node's incarnation, which changes only when the node starts over without its data.
func (m *Machine) Incarnation() view.IncarnationID { return m.identity.Life }

// Replica returns the replica id that the node writes under, or zero if it serves no shard.
func (m *Machine) Replica() causal.ReplicaID { return m.replica }

// LeadsLog returns the shard log whose commands this node evaluates, and its term. Both are zero if there is none.
func (m *Machine) LeadsLog() (log causal.ReplicaID, term uint64) {
	if l := m.logs.Open(); m.configuration != nil && m.commands.isLeading() {
		return l.Replica, l.Term()
	}
	return 0, 0
}

// Shard returns the shard that the node serves, or zero.
func (m *Machine) Shard() shard.ID {
	if m.servedShard == nil {
		return 0
	}
	return m.servedShard.ID
}

// Applied returns the version vectors, by slot, of the writes that this node has applied. The caller must not modify or
// retain them.
func (m *Machine) Applied() causal.Coverage { return m.store.Applied() }

// FullyCopiedSlots returns the slots of which this node has a complete copy, because it has received them in a full
// state transfer or has served them.
func (m *Machine) FullyCopiedSlots() shard.Set { return m.complete }

// TombstoneWatermark returns the tombstone watermark: the time up to which tombstones may have been dropped, and the
// version vector that all members held at that time. It is zero if there is no watermark yet.
func (m *Machine) TombstoneWatermark() causal.Context { return m.collector.watermark }

// Lookup returns the local version or tombstone of key, or nil if there is none.
func (m *Machine) Lookup(key string) *store.Version {
	v, _ := m.store.LookupInto(key, new(store.Version)) // Lookup is inlined, so the Version can stay on the stack
	return v
}

// Versions calls yield for each local version, tombstones included, until yield returns false. It goes slot by slot,
// and within a slot in order of arrival.
func (m *Machine) Versions(yield func(*store.Version) bool) { m.store.Versions(yield) }

// LiveKeys returns the number of local keys that are not deleted.
func (m *Machine) LiveKeys() uint64 { return m.store.LiveKeyCount() }

// SlotBytes returns the approximate memory of the local keys and tombstones in each slot, without system keys. It counts
// cold values as if they were resident.
func (m *Machine) SlotBytes() [shard.Slots]uint64 { return m.store.SlotBytes() }

// Usage returns the sizes of the local keys, resident values and cold values, in constant time.
func (m *Machine) Usage() store.Usage { return m.store.Usage() }

// SlotUsage is like Usage for one slot.
func (m *Machine) SlotUsage(slot shard.Slot) store.Usage { return m.store.SlotUsage(slot) }

// TombstoneBytes returns the part of SlotBytes that tombstones take, in all slots together.
func (m *Machine) TombstoneBytes() uint64 { return m.store.TombstoneBytes() }

// PendingImports calls yield for each key of a backup whose import has not begun, until yield returns false. The caller
// must not modify or retain the entries. A value that is cold is empty.
func (m *Machine) PendingImports(yield func(*BackupEntry) bool) {
	m.PendingImportSizes(func(entry *BackupEntry, _ int) bool { return yield(entry) })
}

// PendingImportSizes is like PendingImports, and also yields the length of each value, whether it is cold or not.
func (m *Machine) PendingImportSizes(yield func(*BackupEntry, int) bool) {
	for _, at := range m.imports.queue.pending {
		entry, cold := m.imports.queue.entry(at)
		if !yield(&entry, len(entry.Value)+int(cold.Size)) {
			return
		}
	}
}

// WaitingRequestCount returns the number of requests waiting for dependencies or for other nodes.
func (m *Machine) WaitingRequestCount() int { return m.waiting.len() }

// NotServingReason returns the reason why the node rejects requests with 503, temporarily or permanently. It returns ""
// if the node is serving.
func (m *Machine) NotServingReason() string {
	_, reason := m.seeker.notServingStatus()
	return reason
}

// Stats holds a machine's statistics as of the last Step, for metrics. The zero value describes a node without a
// cluster.
type Stats struct {
	Keys         uint64        // local keys that are not deleted
	Tombstones   uint64        // local tombstones
	KeptFor      string        // address of the member that has been delaying tombstone collection, or ""
	KeptWhy      string        // why that member delays it
	Waiting      int           // requests waiting for dependencies or for other nodes
	WaitingBytes int           // size of their keys and values
	Parked       int           // requests waiting for dependencies
	Outstanding  int           // forwarded requests waiting for a reply
	Held         int           // replicated writes buffered until their dependencies arrive
	Copying      bool          // a state transfer from another replica is in progress
	Restored     uint64        // keys of ToRestore that are durable at an owner
	ToRestore    uint64        // keys to import from a backup; zero when all are done
	RestoreError string        // why some of these keys have to be retried, or ""
	LeadsShard   bool          // this node is the leader of its shard's log
	ClockLead    time.Duration // how far the newest known write is ahead of this node's clock
	ClockError   time.Duration // how far this node's clock is ahead of the members' time; negative if behind, zero if close
	ClockDispute time.Duration // how far the clocks of a majority are apart, if commands therefore cannot start a time to live
	TimeUnknown  bool          // this node leads its shard, but has reached too few clocks to date commands

	Lag         time.Duration    // how long this node has been missing a write that a replica has reported, or has copied its shard
	Transfer    TransferProgress // progress of the data that it is receiving
	RestoreLeft time.Duration    // estimated time until its restore ends; zero if unknown

	Progress ReshardProgress // progress of the last reshard
	Leader   string          // address of the Raft leader as far as this node knows, or ""
	Voters   int             // number of Raft voters
	VotersUp int             // number of Raft voters presumed up

	VotersLost bool // too many of the voters that this node knows have lost their data; a leader proves that it lags

	LoadWaits  int // requests, pulls and other work that wait for cold values or pin them
	PinnedKeys int // keys whose values this work keeps resident
	Unreadable int // keys with an unreadable record; one that is overwritten counts until its next retry

	Usage      store.Usage       // sizes of the keys, the resident values and the cold values
	Records    store.RecordBytes // memory of the idempotency records
	MinRelease release.Number    // oldest release that a member may run; zero without a cluster
}

// Stats returns the machine's statistics. It takes time proportional to the number of members of the shard, and
// does not allocate.
func (m *Machine) Stats() Stats {
	f := Stats{
		Keys:         m.store.LiveKeyCount(),
		Tombstones:   m.store.Tombstones(),
		Waiting:      m.waiting.len(),
		WaitingBytes: m.waiting.parked.size + m.waiting.elsewhere.size + m.waiting.imports.size,
		Outstanding:  len(m.waiting.forwarded),
		Copying:      !m.transfers.receiver.IsIdle(),
		Usage:        m.store.Usage(),
		ClockDispute: m.clocks.dispute(),
		ClockLead:    m.clocks.hybridClockLead(),
		ClockError:   m.clocks.reportedError(),
		Records:      m.store.RecordBytes(),
	}
	loads := m.values.Stats()
	f.LoadWaits = loads.Waits
	f.PinnedKeys = loads.PinnedKeys
	f.Unreadable = loads.Damaged
	if m.imports.inProgress {
		f.Restored = m.imports.total - min(m.imports.total, m.imports.remainingCount())
		f.ToRestore = m.imports.total
		f.RestoreLeft = m.restoreEstimate.left
		f.RestoreError = m.imports.failure
		if m.readOnly {
			f.RestoreError = m.describeOutOfSpace(m.self)
		}
	}
	if m.configuration != nil {
		m.addLogStats(&f)
		f.LeadsShard = m.commands.isLeading()
		f.Lag = m.lag.lag
		f.Transfer = TransferProgress(m.transfers.Progress())
		if f.LeadsShard && m.clocks.settled {
			f.TimeUnknown = m.clocks.isTimeUnknown() || m.clocks.lacksConfirmation()
		}
		f.KeptFor, f.KeptWhy = m.collector.findDelayingMember()
	}
	for _, list := range m.waiting.missing {
		f.Parked += len(list.calls.Items())
	}
	for i := range m.replication.streams {
		f.Held += m.replication.streams[i].count
	}
	return f
}

func (m *Machine) addLogStats(f *Stats) {
	f.Progress = m.transfers.reshardStatus()
	f.MinRelease = cmp.Or(m.configuration.MinRelease, release.Unrecorded)
	status := m.raft.Status()
	if leader := m.configuration.MemberOf(view.IncarnationID(status.Leader)); status.Leader != 0 && leader >= 0 {
		f.Leader = m.addressOf(leader)
	}
	f.Voters = len(status.Voters)
	f.VotersLost = status.Lost
	for _, id := range status.Voters {
		if i := m.configuration.MemberOf(view.IncarnationID(id)); i >= 0 && m.IsMemberUp(i) {
			f.VotersUp++
		}
	}
}

// IsMemberUp reports whether the member with the given index in the configuration is presumed up. The node must belong
// to a cluster.
func (m *Machine) IsMemberUp(member int) bool {
	return m.detector.Up(member) && !m.peers[member].stopping
}

// MemberSilentFor returns how long a member has been silent as of the last Step, or zero for this node. The node must
// belong to a cluster.
func (m *Machine) MemberSilentFor(member int) time.Duration { return m.timeSinceHeardFrom(member) }

// UnconfirmedWriteCount returns the number of this node's writes that a member has not reported as durable. At the
// leader of a shard's log, that includes the committed writes of its term. It returns zero for this node, for members
// that share no slots with it, and before bootstrap.
func (m *Machine) UnconfirmedWriteCount(member int) uint64 {
	for i := range m.recipients {
		if a := &m.recipients[i]; a.member == member {
			peerHas := m.peers[member].have.MinVector(&a.slots)
			count := m.lastWriteSeq - min(m.lastWriteSeq, peerHas.Get(m.replica))
			if l := m.logs.Open(); m.commands.isLeading() {
				confirmed := max(peerHas.Get(l.Replica), l.Term()*wire.IDsPerTerm) // sequence numbers have gaps between terms
				count += l.LastApplied() - min(l.LastApplied(), confirmed)
			}
			return count
		}
	}
	return 0
}

// CollectionDelay returns the member that has been delaying tombstone collection, and the reason. Both are "" if there
// is none.
func (m *Machine) CollectionDelay() (address, reason string) { return m.collector.findDelayingMember() }

// IsMemberDiskFull reports whether the member with the given index in the configuration has reported a full disk. The
// node must belong to a cluster.
func (m *Machine) IsMemberDiskFull(member int) bool { return m.isDiskFull(member) }

// ClockLead returns how far the newest write that this node has seen is ahead of its wall clock, as of the last Step.
// Every later write gets a higher timestamp, so a clock that was once ahead affects the cluster until real time
// catches up.
func (m *Machine) ClockLead() time.Duration { return m.clocks.hybridClockLead() }

// RestoringMember returns the address of a member that is known to be importing a backup, or "" if there is none.
func (m *Machine) RestoringMember() string {
	if m.configuration == nil {
		return ""
	}
	for i := range m.peers {
		if m.configuration.Members[i].Restoring || m.peers[i].restoring || i == m.self && m.imports.inProgress {
			return m.addressOf(i)
		}
	}
	return ""
}

// Problems returns the problems that this node observed in its last heartbeat interval, in a new slice.
func (m *Machine) Problems() (problems []Problem) {
	if m.isQuarantined() {
		return []Problem{{Kind: m.quarantine.kind, Member: m.config.Address, Text: m.quarantine.text}}
	}
	if p, ok := m.seeker.missingVolume(); ok {
		return []Problem{p}
	}
	for i := range m.problems.open {
		if p := &m.problems.open[i]; len(p.warned) > 0 && m.configuration != nil {
			problems = append(problems, Problem{Kind: p.kind, Member: p.member, Shard: p.shard, Text: p.describe()})
		}
	}
	return problems
}

// Verification returns the state of the comparison of replicas, in new slices.
func (m *Machine) Verification() Verification { return m.verifier.status() }

// ShardLeader returns the address of the member to which this node passes the commands of its shard, which is its own
// if it leads the shard's log. It returns "" if the node serves no shard, or knows no available leader.
func (m *Machine) ShardLeader() string {
	l := m.logs.Open()
	switch {
	case l == nil:
		return ""
	case l.IsLeader():
		return m.config.Address
	}
	if member := m.configuration.MemberOf(l.AvailableLeader()); member >= 0 {
		return m.configuration.Members[member].Address
	}
	return ""
}
