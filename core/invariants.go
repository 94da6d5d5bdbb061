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

// Check returns an error if any derived state of the machine is inconsistent. It does not modify the machine. It
// costs as much as many steps, and is meant for tests.
func (m *Machine) Check() error {
	var gone func(causal.ReplicaID) bool
	if m.configuration != nil {
		gone = m.isRetired
	}
	err := cmp.Or(m.store.Check(gone), m.waiting.check(), m.transfers.check(), m.imports.check(m.waiting.timers.Items()))
	for i := range m.streams {
		err = cmp.Or(err, m.streams[i].check())
	}
	if err != nil || m.configuration == nil {
		return err
	}
	return cmp.Or(
		m.checkPlacement(), m.checkStreams(), m.checkParked(), m.confirmer.check(), m.lease.check(), m.contests.check(),
		m.lister.checkWatching(), m.lister.checkOrder(),
		m.checkWritten(), m.collector.check(), m.checkUnreplicated(), m.counters.check(),
		m.advertised.check(m.store.Applied(), m.position, m.durable, m.isRetired),
	)
}

// checkWritten compares the sequence number of this node's last write with the applied vector.
func (m *Machine) checkWritten() error {
	if last := m.lastWrite(); m.written != last {
		return fmt.Errorf("cached sequence number of the last local write is %d, want %d", m.written, last)
	}
	return nil
}

// All lasting state of a machine is in its records, so a machine restored from them must have the same state.

// CheckAgain compares m with next, which must have been created from all records of m and not stepped yet. It returns
// an error if any lasting state is missing or different in next. It is slow, and meant for tests.
func (m *Machine) CheckAgain(next *Machine) error {
	here, there := &m.collector.watermark, &next.collector.watermark
	switch {
	case m.identity != next.identity:
		return fmt.Errorf("restart changes incarnation %s at %s to %s at %s", m.identity.Life, m.identity.Address, next.identity.Life, next.identity.Address)
	case m.schema != next.schema:
		return fmt.Errorf("restart changes the record format from %d to %d", m.schema, next.schema)
	case m.clock.Highest() != next.clock.Highest():
		return fmt.Errorf("restart changes the highest hybrid time from %s to %s", m.clock.Highest(), next.clock.Highest())
	case m.complete != next.complete:
		return fmt.Errorf("restart changes the set of complete slots (%d before, %d after)", m.complete.Len(), next.complete.Len())
	case !m.store.Applied().Equal(next.store.Applied()):
		return fmt.Errorf("restart changes the applied vector from %v to %v", m.store.Applied(), next.store.Applied())
	case here.Epoch != there.Epoch || here.Clock != there.Clock || !bytes.Equal(causal.AppendContext(nil, *here), causal.AppendContext(nil, *there)):
		return fmt.Errorf("restart changes the watermark from %s to %s", here.Clock, there.Clock)
	case m.collector.expiredUpTo > next.collector.expiredUpTo:
		return fmt.Errorf("restart lowers the time up to which expired keys may have been dropped from %s to %s", m.collector.expiredUpTo, next.collector.expiredUpTo)
	case m.lease.Voter != next.lease.Voter || m.lease.voted != next.lease.voted:
		return fmt.Errorf("restart changes the leader lease vote from %+v to %+v", m.lease.Voter, next.lease.Voter)
	case m.counters.reserved != next.counters.last:
		return fmt.Errorf("forward counters are reserved up to %d, but a restart continues after %d", m.counters.reserved, next.counters.last)
	}
	return cmp.Or(m.checkRestoredVersions(next), m.checkRestoredPlacement(next), m.checkRestoredDedup(next), m.checkRestoredImports(next))
}

func (m *Machine) checkRestoredVersions(next *Machine) (err error) {
	if m.store.Len() != next.store.Len() {
		return fmt.Errorf("restart changes the number of keys from %d to %d", m.store.Len(), next.store.Len())
	}
	var here, there []byte
	m.store.Versions(func(v *store.Version) bool {
		again, _ := next.store.Lookup(v.Key)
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

// checkRestoredPlacement compares the configurations and the configuration logs.
func (m *Machine) checkRestoredPlacement(next *Machine) error {
	if m.configuration == nil {
		return nil
	}
	if next.restored == nil || !bytes.Equal(m.encoded, view.AppendConfiguration(nil, next.restored)) {
		return errors.New("restart changes the configuration")
	}
	return m.raft.CheckAgain(next.raft.Log)
}

// checkRestoredDedup compares the deduplication windows. A forward may be marked in memory but not on disk, if it is
// still waiting or was rejected because the disk was full.
func (m *Machine) checkRestoredDedup(next *Machine) error {
	if m.configuration == nil {
		return nil
	}
	for i := range m.configuration.Members {
		life := m.incarnationOf(i)
		here, there := m.dedup.of(life), next.dedup.of(life)
		for counter := max(there.highest, there.window) - there.window + 1; counter <= there.highest; counter++ {
			if there.has(counter) && !here.tooOld(counter) && !here.has(counter) {
				return fmt.Errorf("forward %d of incarnation %s is recorded as executed on disk, but not in memory", counter, life)
			}
		}
	}
	return nil
}

func (m *Machine) checkRestoredImports(next *Machine) error {
	if here, there := m.imports.left(), next.imports.left(); m.imports.inProgress != next.imports.inProgress || here != there {
		return fmt.Errorf("restart changes the pending imports (%d before, %d after)", here, there)
	}
	return nil
}
