package core

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/forming"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
)

// restoreFromRecords rebuilds the machine's state from the disk records of earlier boots.
func (m *Machine) restoreFromRecords(records []Record) error {
	m.incarnationUnsaved = len(records) == 0
	if m.incarnationUnsaved != (m.position == 0) {
		return fmt.Errorf("%w: found %d records at log position %d, but the position must be zero exactly if there are no records", ErrDamaged, len(records), m.position)
	}
	if m.incarnationUnsaved {
		return nil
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
	m.incarnationUnsaved = true // stays true if there are only imports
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
		m.incarnationUnsaved = m.incarnationUnsaved && (record.Key[0] == recordFormat || record.Key[0] == recordImport)
	}
	m.incarnationUnsaved = m.incarnationUnsaved && m.imports.inProgress
	m.store.FinishRestore(have)
	m.advertised.have, m.advertised.at = have.Clone(), m.position
	m.counters.last = m.counters.reserved
	if err := m.validateRestoredState(); err != nil || m.restored == nil {
		return err
	}
	m.raft.maxReportEpoch = m.restored.Epoch
	return m.raft.open(nil, log)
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

// validateRestoredState checks the restored state against the node's Config.
func (m *Machine) validateRestoredState() error {
	own := view.InitialMember{Address: m.config.Address, Life: m.identity.Life, Key: m.identity.Key}
	switch {
	case len(m.imports.pending) > 0 && !m.imports.inProgress:
		return fmt.Errorf("%w: the restore that wrote them was interrupted; restore again into an empty directory", ErrRecords)
	case m.incarnationUnsaved:
	case m.identity.Life == 0:
		return fmt.Errorf("%w: the incarnation record is missing, so the node's identity is unknown", ErrDamaged)
	case m.restored != nil && !m.hasMatchingAddress(m.restored):
		return fmt.Errorf("%w: they belong to %s in cluster %016x, but this node is %s; give it its own data directory, or start it at that address",
			ErrRecords, m.recordedAddress(), uint64(m.restored.Cluster), m.config.Address)
	case m.restored == nil && len(m.restoredVote.Founders) > 0:
		// The settings must match those of the persisted bootstrap vote. Otherwise the other nodes could bootstrap with
		// the old vote while this node casts a new one.
		addresses := make([]string, len(m.restoredVote.Founders))
		for i, f := range m.restoredVote.Founders {
			if addresses[i] = f.Address; f.Life == own.Life {
				own.Location, own.Restoring = f.Location, f.Restoring // its vote fixes both until the bootstrap
			}
		}
		count := m.restoredVote.ShardCount
		if !forming.SameView(addresses, m.config.View) || !slices.Contains(m.restoredVote.Founders, own) ||
			m.config.ShardCount != 0 && m.config.ShardCount != count {
			return fmt.Errorf("%w: this node, %s, has already voted to bootstrap a cluster of %s with VIEW=%s; start it with those settings, or with an empty data directory",
				ErrRecords, m.config.Address, formatCount(count, "shard"), strings.Join(addresses, ","))
		}
	}
	return nil
}

// hasMatchingAddress reports whether the configuration c lists this node's incarnation at Config.Address, or as a
// former member.
func (m *Machine) hasMatchingAddress(c *view.Configuration) bool {
	i := c.MemberOf(m.identity.Life)
	return i < 0 && c.HasEnded(m.identity.Life) || i >= 0 && c.Members[i].Address == m.config.Address
}

// recordedAddress returns this incarnation's address in the restored configuration.
func (m *Machine) recordedAddress() string {
	if i := m.restored.MemberOf(m.identity.Life); i >= 0 {
		return m.restored.Members[i].Address
	}
	return "a non-member"
}

func (m *Machine) restoreRecord(record *Record, have *causal.Coverage, log *[]consensus.Record) error {
	if len(record.Key) == 0 {
		return fmt.Errorf("%w: empty key", ErrDamaged)
	}
	id := codec.NewReader(record.Key[1:])
	r := codec.NewReader(record.Value)
	switch record.Key[0] {
	case recordFormat:
		if m.schema = r.Uint(); m.schema < firstSchema || m.schema > newestSchema {
			return fmt.Errorf("%w: written in format %d, this release reads format %d", ErrRecords, m.schema, newestSchema)
		}
	case recordIncarnation:
		m.identity.Life = view.IncarnationID(r.Fixed64())
		copy(m.identity.Key[:], r.Raw(len(m.identity.Key)))
	case recordAddresses:
		m.config.addToView(r.Strings())
	case recordBootstrapVote:
		m.restoredVote = view.ReadBootstrapProposal(&r)
	case recordConfiguration:
		m.restored, m.adoptedAt = view.ReadConfiguration(&r), m.position
	case recordConfigLog:
		*log = append(*log, consensus.Record{Key: record.Key[1:], Value: record.Value})
		r, id = codec.NewReader(nil), codec.NewReader(nil)
	case recordReplicaState:
		m.clock.Observe(hlc.Time(r.Uint()))
		m.complete = shard.ReadSet(&r)
		*have = causal.ReadCoverage(&r)
	case recordWatermark:
		m.collector.setWatermark(causal.ReadContext(&r, nil))
		m.collector.expiredUpTo = m.collector.watermark.Clock
	case recordPromiseBound:
		m.promises = promiseBound{upTo: hlc.Time(r.Uint()), epoch: r.Uint(), ownSeq: r.Uint(), saved: true}
	case recordLeaseVote:
		r.Raw(r.Remaining())
	case recordShardLog:
		m.logs.Restore(&id, &r)
	case recordCounters:
		m.counters.reserved = r.Uint()
	case recordExecutedForward:
		life := view.IncarnationID(id.Fixed64())
		id.Uint() // the index in the window
		m.dedup.windowFor(life).markAccepted(r.Uint())
	case recordImport:
		if len(record.Key) == 1 {
			m.imports.inProgress, m.imports.total = true, r.Uint()
			m.imports.snapshot = r.Remaining() > 0 && r.Bool()
			if m.imports.snapshot && r.Remaining() > 0 {
				m.imports.part = view.ReadBackupPart(&r)
			}
		} else {
			m.imports.pending = append(m.imports.pending, pendingImport{number: id.Fixed64(), BackupEntry: ReadBackupEntry(&r)})
		}
	case recordVersion:
		m.store.Restore(&r, uint64(m.position))
		id = codec.NewReader(nil)
	default:
		return fmt.Errorf("%w: unknown kind %q", ErrDamaged, record.Key[0])
	}
	if r.Close() != nil || id.Close() != nil {
		return fmt.Errorf("%w: malformed record of kind %q", ErrDamaged, record.Key[0])
	}
	return nil
}
