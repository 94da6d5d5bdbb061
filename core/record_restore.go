package core

import (
	"bytes"
	"fmt"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/view"
)

// restoreFromRecords rebuilds the machine's state from the disk records of earlier boots.
func (m *Machine) restoreFromRecords(records []Record) error {
	if (len(records) == 0) != (m.position == 0) {
		return fmt.Errorf("%w: found %d records at log position %d, but the position must be zero exactly if there are no records",
			ErrDamaged, len(records), m.position)
	}
	if len(records) == 0 {
		return m.seeker.restoreIncarnation(true)
	}
	last := lastRecordIndexByKey(records)
	versions := 0
	for i := range records {
		if len(records[i].Key) > 0 && records[i].Key[0] == recordVersion {
			versions++
		}
	}
	var have causal.Coverage
	var log []consensus.Record
	onlyImports := true
	for i, record := range records {
		if last != nil && last[string(record.Key)] != i || len(record.Value) == 0 && len(record.Key) > 0 {
			continue // replaced or removed later
		}
		if err := m.restoreRecord(&record, &have, &log); err != nil {
			return err
		}
		records[i] = Record{}                    // otherwise all data would be in memory twice
		if record.Key[0] == recordReplicaState { // in key order, this precedes all versions
			held := have.Slots()
			m.store.ReserveKeysPerSlot(versions / max(held.Len(), 1))
		}
		onlyImports = onlyImports && (record.Key[0] == recordFormat || record.Key[0] == recordImport)
	}
	m.store.FinishRestore(have)
	m.collector.noteUnknownTombstones()
	m.advertised.restore(have, m.position)
	if err := m.seeker.restoreIncarnation(onlyImports && m.imports.inProgress); err != nil || m.seeker.restored == nil {
		return err
	}
	return m.raft.reopen(m.seeker.restored.Epoch, log)
}

// lastRecordIndexByKey returns the index of the last record of each key. It returns nil if the keys are sorted and
// distinct, as they are when read from a disk.
func lastRecordIndexByKey(records []Record) map[string]int {
	distinct := 1
	for distinct < len(records) && bytes.Compare(records[distinct-1].Key, records[distinct].Key) < 0 {
		distinct++
	}
	if distinct == len(records) {
		return nil
	}
	last := make(map[string]int)
	for i := len(records) - 1; i >= 0; i-- {
		if _, ok := last[string(records[i].Key)]; !ok { // only an assignment copies the key
			last[string(records[i].Key)] = i
		}
	}
	return last
}

func (m *Machine) restoreRecord(record *Record, have *causal.Coverage, log *[]consensus.Record) error {
	if len(record.Key) == 0 {
		return fmt.Errorf("%w: empty key", ErrDamaged)
	}
	id := codec.NewReader(record.Key[1:])
	r := codec.NewReader(record.Value)
	switch record.Key[0] {
	case recordFormat:
		if format := r.Uint(); format < OldestRecordFormat || format > RecordFormat {
			return formatError(format)
		}
	case recordIncarnation:
		m.restoreIdentity(&r)
	case recordAddresses:
		m.config.addToView(r.Strings())
	case recordBootstrapVote:
		m.seeker.restoreVote(&r)
	case recordConfiguration:
		m.seeker.restoreConfiguration(&r)
	case recordConfigLog:
		*log = append(*log, consensus.Record{Key: record.Key[1:], Value: record.Value})
		r, id = codec.NewReader(nil), codec.NewReader(nil)
	case recordReplicaState:
		*have = m.restoreReplicaState(&r)
	case recordWatermark:
		m.collector.setWatermark(causal.ReadContext(&r, nil))
	case recordPromiseBound:
		m.restorePromiseBound(&r)
	case recordQuarantine:
		m.restoreQuarantine(&r)
	case recordShardLog:
		m.logs.Restore(&id, &r)
	case recordCounters:
		m.counters.restore(r.Uint())
	case recordExecutedForward:
		life := view.IncarnationID(id.Fixed64())
		id.Uint() // the index in the window
		m.dedup.windowFor(life).markAccepted(r.Uint())
	case recordImport:
		m.imports.restore(record, &id, &r)
	case recordVersion:
		if record.IsCold() {
			m.cold.restore(record, &r)
		} else {
			m.store.Restore(&r, uint64(m.position))
		}
		id = codec.NewReader(nil)
	default:
		return fmt.Errorf("%w: unknown kind %q", ErrDamaged, record.Key[0])
	}
	if r.Close() != nil || id.Close() != nil {
		return malformedRecordError(ErrDamaged, *record)
	}
	return nil
}
