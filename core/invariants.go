package core

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"

	"github.com/sequitur-kv/sequitur/core/causal"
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
	for i := range m.streams {
		err = cmp.Or(err, m.streams[i].checkBuffer())
	}
	if err != nil || m.configuration == nil {
		return err
	}
	return cmp.Or(
		m.checkPlacement(), m.checkStreams(), m.checkParkedCalls(), m.confirmer.checkWaitingWrites(), m.logs.Check(), m.contests.check(),
		m.lister.checkWaitingWatches(), m.lister.checkIdleIndexReleased(),
		m.checkLastWriteSeq(), m.collector.checkWatermarkState(), m.checkUnreplicatedSlots(), m.counters.checkNoReuseAfterRestart(),
		m.advertised.checkNotAheadOfAppliedWrites(m.store.Applied(), m.position, m.durable, m.isRetired),
	)
}

// checkLastWriteSeq returns an error if the cached sequence number of this node's last write differs from the one in
// the version vector of applied writes.
func (m *Machine) checkLastWriteSeq() error {
	if last := m.lastOwnWriteSeq(); m.lastWriteSeq != last {
		return fmt.Errorf("cached sequence number of the last local write is %d, want %d", m.lastWriteSeq, last)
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
		return fmt.Errorf("restart changes the node's identity from incarnation %s at address %s to incarnation %s at address %s", m.identity.Life, m.identity.Address, next.identity.Life, next.identity.Address)
	case m.schema != next.schema:
		return fmt.Errorf("restart changes the record format from %d to %d", m.schema, next.schema)
	case m.clock.Highest() != next.clock.Highest():
		return fmt.Errorf("restart changes the hybrid logical clock from %s to %s", m.clock.Highest(), next.clock.Highest())
	case m.complete != next.complete:
		return fmt.Errorf("restart changes the set of completely copied slots (%d before, %d after)", m.complete.Len(), next.complete.Len())
	case !m.persistedCoverage().Equal(next.store.Applied()):
		return fmt.Errorf("restart changes the version vector of applied writes from %v to %v", m.persistedCoverage(), next.store.Applied())
	case here.Epoch != there.Epoch || here.Clock != there.Clock || !bytes.Equal(causal.AppendContext(nil, *here), causal.AppendContext(nil, *there)):
		return fmt.Errorf("restart changes the tombstone collection watermark from %s to %s", here.Clock, there.Clock)
	case m.collector.expiredUpTo > next.collector.expiredUpTo:
		return fmt.Errorf("restart lowers the time up to which expired keys may have been dropped from %s to %s", m.collector.expiredUpTo, next.collector.expiredUpTo)
	case m.promises.saved != next.promises.saved || m.promises.upTo > next.promises.upTo:
		return fmt.Errorf("restart changes the bound on promises from %+v to %+v", m.promises, next.promises)
	case m.counters.reserved != next.counters.last:
		return fmt.Errorf("counters for forwarded requests are reserved up to %d, but a restart continues after %d", m.counters.reserved, next.counters.last)
	}
	return cmp.Or(m.checkRestoredVersions(next), m.checkRestoredPlacement(next), m.checkRestoredDedup(next), m.checkRestoredImports(next), m.logs.CheckRestored(next.logs))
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
		if here, there = store.AppendVersion(here[:0], v), store.AppendVersion(there[:0], again); !bytes.Equal(here, there) {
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
	if restarted.restored == nil || !bytes.Equal(m.encoded, view.AppendConfiguration(nil, restarted.restored)) {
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
