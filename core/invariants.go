package core

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
)

// Much of a machine's state is derived from the rest: counters, heaps, and indexes of waiting calls. Each type with
// such fields has a check method that recomputes them.

// Check returns an error if any derived state of the machine is inconsistent. It does not modify the machine. It is
// slow, and meant for tests.
func (m *Machine) Check() error {
	var gone func(causal.ReplicaID) bool
	if m.configuration != nil {
		gone = m.isRetired
	}
	err := cmp.Or(m.store.Check(gone), m.waiting.checkIndexes(), m.transfers.receiver.Check(), m.verifier.passes.Check())
	if m.monitor != nil {
		err = cmp.Or(err, m.monitor.Check(m.mono))
	}
	for i := range m.replication.streams {
		err = cmp.Or(err, m.replication.streams[i].checkBuffer())
	}
	if err != nil || m.configuration == nil {
		return err
	}
	return cmp.Or(
		m.checkPlacement(),
		m.replication.checkStreams(),
		m.router.checkParkedCalls(),
		m.confirmer.checkWaitingWrites(),
		m.logs.Check(),
		m.contests.check(),
		m.lister.checkWaitingWatches(),
		m.lister.checkExpiryLogReleased(),
		m.checkLastWriteSeq(),
		m.collector.checkWatermarkState(),
		m.checkUnreplicatedSlots(),
		m.counters.checkNoReuseAfterRestart(),
		m.advertised.checkNotAheadOfAppliedWrites(m.store.Applied(), m.position, m.durable, m.isRetired),
	)
}

// checkLastWriteSeq returns an error if the cached sequence number of this node's last write differs from the one in
// the version vector of applied writes.
func (rs *replicaState) checkLastWriteSeq() error {
	if last := rs.lastOwnWriteSeq(); rs.lastWriteSeq != last {
		return fmt.Errorf("cached sequence number of the last local write is %d, want %d", rs.lastWriteSeq, last)
	}
	return nil
}

// Everything that must survive a restart is in a machine's disk records, so a machine that is restored from them must
// have the same state as the original.

// CheckRestored checks that the state of m survives a restart. next must have been created from all disk records of m,
// and not stepped yet. CheckRestored returns an error if any durable state is missing or different in next. It is slow,
// and meant for tests.
func (m *Machine) CheckRestored(next *Machine) error {
	here, there := &m.collector.watermark, &next.collector.watermark
	switch {
	case m.identity != next.identity:
		return fmt.Errorf("restart changes the node's identity from incarnation %s at address %s to incarnation %s at address %s",
			m.identity.Life, m.identity.Address, next.identity.Life, next.identity.Address)
	case m.clock.Highest() != next.clock.Highest():
		return fmt.Errorf("restart changes the hybrid logical clock from %s to %s", m.clock.Highest(), next.clock.Highest())
	case m.reached != next.reached:
		return fmt.Errorf("restart changes the latest expiry time from %d to %d", m.reached, next.reached)
	case m.complete != next.complete:
		return fmt.Errorf("restart changes the set of completely copied slots (%d before, %d after)", m.complete.Len(), next.complete.Len())
	case !m.persistedCoverage().Equal(next.store.Applied()):
		return fmt.Errorf("restart changes the version vector of applied writes from %v to %v", m.persistedCoverage(), next.store.Applied())
	case here.Epoch != there.Epoch || here.Clock != there.Clock ||
		!bytes.Equal(causal.AppendContext(nil, *here), causal.AppendContext(nil, *there)):
		return fmt.Errorf("restart changes the tombstone collection watermark from %s to %s", here.Clock, there.Clock)
	case m.collector.expiredUpTo > next.collector.expiredUpTo:
		return fmt.Errorf("restart lowers the time up to which expired keys may have been dropped from %s to %s",
			m.collector.expiredUpTo, next.collector.expiredUpTo)
	case m.promises.saved != next.promises.saved || m.promises.upTo > next.promises.upTo:
		return fmt.Errorf("restart changes the bound on promises from %+v to %+v", m.promises, next.promises)
	case m.counters.reserved != next.counters.last:
		return fmt.Errorf("counters for forwarded requests are reserved up to %d, but a restart continues after %d",
			m.counters.reserved, next.counters.last)
	}
	return cmp.Or(
		m.checkRestoredVersions(next),
		m.checkRestoredPlacement(next),
		m.checkRestoredDedup(next),
		m.checkRestoredImports(next),
		m.logs.CheckRestored(next.logs),
	)
}

func (m *Machine) checkRestoredVersions(restarted *Machine) (err error) {
	if keys := m.store.Len() + uint64(m.dropped.Len()); keys != restarted.store.Len() {
		return fmt.Errorf("restart changes the number of keys from %d to %d", keys, restarted.store.Len())
	}
	var here, there []byte
	m.store.Versions(func(v *store.Version) bool {
		again, _ := restarted.store.Lookup(v.Key)
		if again == nil {
			err = fmt.Errorf("restart loses the key %q", v.Key)
			return false
		}
		if v.IsCold() || again.IsCold() {
			here = appendColdVersion(here[:0], *v)
			there = appendColdVersion(there[:0], *again)
		} else {
			here = store.AppendVersion(here[:0], v)
			there = store.AppendVersion(there[:0], again)
		}
		if !bytes.Equal(here, there) {
			err = fmt.Errorf("restart changes the version of %q from %s to %s", v.Key, v.Dot, again.Dot)
		}
		return err == nil
	})
	return err
}

// checkRestoredPlacement returns an error if the restarted machine has a different cluster configuration or Raft log
// than m.
func (m *Machine) checkRestoredPlacement(restarted *Machine) error {
	if m.configuration == nil {
		return nil
	}
	if restarted.seeker.restored == nil || !bytes.Equal(m.encoded, view.AppendConfiguration(nil, restarted.seeker.restored)) {
		return errors.New("restart changes the cluster configuration")
	}
	return m.raft.CheckRestored(restarted.raft.Log)
}

// checkRestoredDedup compares the deduplication windows of m with those of the restarted machine. A forwarded write may
// be marked as accepted in memory but not on disk, if it is still waiting or was rejected because the disk was full.
func (m *Machine) checkRestoredDedup(restarted *Machine) error {
	if m.configuration == nil {
		return nil
	}
	for i := range m.configuration.Members {
		life := m.incarnationOf(i)
		here, there := m.dedup.windowFor(life), restarted.dedup.windowFor(life)
		for counter := max(there.highest, there.window) - there.window + 1; counter <= there.highest; counter++ {
			if there.wasAccepted(counter) && !here.isTooOld(counter) && !here.wasAccepted(counter) {
				return fmt.Errorf("forwarded write %d from incarnation %s is recorded as executed on disk, but not in memory", counter, life)
			}
		}
	}
	return nil
}

func (m *Machine) checkRestoredImports(restarted *Machine) error {
	if here, there := m.imports.remainingCount(), restarted.imports.remainingCount(); m.imports.inProgress != restarted.imports.inProgress || here != there {
		return fmt.Errorf("restart changes the backup keys that remain to be imported (%d before, %d after)", here, there)
	}
	return nil
}

// checkPlacement returns an error if the state that this node caches about its membership and shards differs from what
// the cluster configuration implies.
func (rs *replicaState) checkPlacement() error {
	has := rs.store.Applied().Slots()
	again := placement{
		nodeEnv:       rs.nodeEnv,
		configuration: rs.configuration,
		self:          rs.configuration.MemberOf(rs.identity.Life),
		others:        make([]int, 0, len(rs.others)),
		recipients:    make([]siblingReplica, 0, len(rs.recipients)),
		sources:       make([]siblingReplica, 0, len(rs.sources)),
	}
	again.updateOwnAssignments()
	again.updateReplicationPeers(has)
	held := shard.Set{}
	growing := again.unsealedLogSlots()
	for _, a := range again.own {
		held = held.Union(&a.Slots)
		if a.IsActive() {
			growing = growing.Union(&a.Slots)
		}
	}
	switch {
	case !bytes.Equal(rs.encoded, view.AppendConfiguration(make([]byte, 0, len(rs.encoded)), rs.configuration)):
		return errors.New("cached encoding of the configuration is stale")
	case rs.self != again.self || !slices.Equal(rs.others, again.others) || len(rs.peers) != len(rs.configuration.Members):
		return fmt.Errorf("cached membership is stale: this node has index %d among %d members, want index %d among %d",
			rs.self, len(rs.peers), again.self, len(rs.configuration.Members))
	case !slices.Equal(rs.otherHosts, again.otherHosts):
		return fmt.Errorf("the cached members at other addresses are %v, want %v", rs.otherHosts, again.otherHosts)
	case !slices.Equal(rs.own, again.own) || rs.serving != again.serving ||
		rs.servedShard != again.servedShard || rs.replica != again.replica:
		return fmt.Errorf("this node's cached shard assignments differ from the configuration: its replica id is %d, want %d",
			rs.replica, again.replica)
	case has != held:
		return fmt.Errorf("the slots in the local store differ from those assigned to this node (%d stored, %d assigned)",
			has.Len(), held.Len())
	case rs.active != growing:
		return fmt.Errorf("the cached set of slots that this node serves or copies differs from the configuration (%d slots, want %d)",
			rs.active.Len(), growing.Len())
	case !has.Contains(&rs.complete):
		return errors.New("some slots are marked as completely copied, but the local store does not hold them")
	case !slices.Equal(rs.recipients, again.recipients):
		return fmt.Errorf("replication recipients are %v, want %v", rs.recipients, again.recipients)
	case !slices.Equal(rs.sources, again.sources):
		return fmt.Errorf("state transfer sources are %v, want %v", rs.sources, again.sources)
	}
	return nil
}

// AppendState appends a canonical encoding of the externally visible state, for digests and for comparing machines.
// It includes which values are cold.
func (m *Machine) AppendState(buf []byte) []byte {
	buf = codec.AppendFixed64(buf, uint64(m.identity.Life))
	if m.configuration != nil {
		buf = view.AppendConfiguration(buf, m.configuration)
	}
	buf = codec.AppendUint(buf, uint64(m.position))
	buf = codec.AppendUint(buf, uint64(m.clock.Highest()))
	buf = causal.AppendCoverage(buf, m.store.Applied())
	versions := slices.SortedFunc(m.store.Versions, func(a, b *store.Version) int { return strings.Compare(a.Key, b.Key) })
	for _, v := range versions {
		buf = appendVersionOrColdForm(buf, v)
	}
	return buf
}
