package core

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/internal/apply"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// StoredState is the state of a replica as its disk records describe it, for reading a disk without running a machine.
// The zero value is the state of an empty disk. In the order of the records' keys, only Watermark follows the versions.
type StoredState struct {
	Incarnation   view.IncarnationID
	Configuration *view.Configuration // nil if the node has not joined a cluster
	Clock         hlc.Time            // the highest hybrid time seen
	Expired       hlc.Time            // keys have expired up to this time
	Applied       causal.Coverage
	Complete      shard.Set // the slots that the node has fully copied or served
	Watermark     hlc.Time  // tombstones up to this time may have been dropped

	WatermarkEpoch  uint64        // the epoch whose members agreed on Watermark
	WatermarkVector causal.Vector // the writes that all of them had

	Entries map[causal.ReplicaID][]*wire.LogEntry // the unapplied entries of each shard log
}

// Add adds a record to s. If the record holds the version of a key, Add returns that version instead of keeping it.
// The error wraps ErrDamaged for a malformed record or a lost version, or else ErrRecords for a format of a newer release.
func (s *StoredState) Add(record Record) (v *store.Version, err error) {
	if len(record.Key) == 0 {
		return nil, fmt.Errorf("%w: empty key", ErrDamaged)
	}
	r := codec.NewReader(record.Value)
	switch kind := record.Key[0]; {
	case kind == recordVersion && record.IsLost():
		return nil, lostValueError(ErrDamaged, record)
	case kind == recordVersion:
		v = new(store.ReadVersion(&r))
	case kind == recordFormat:
		if format := r.Uint(); format > RecordFormat { // an earlier format only lacks fields, such as Expired
			return nil, formatError(format)
		}
	case kind == recordIncarnation:
		s.Incarnation = view.IncarnationID(r.Fixed64())
		r.Raw(r.Remaining()) // the share of the cluster secret
	case kind == recordConfiguration:
		s.Configuration = view.ReadConfiguration(&r)
	case kind == recordReplicaState:
		s.Clock = hlc.Time(r.Uint())
		s.Complete = shard.ReadSet(&r)
		s.Applied = causal.ReadCoverage(&r)
		s.Expired = hlc.EndOf(readReached(&r))
	case kind == recordWatermark:
		w := causal.ReadContext(&r, nil)
		s.Watermark = w.Clock
		s.WatermarkEpoch = w.Epoch
		s.WatermarkVector = w.Vector
	case isLogEntryRecord(record.Key):
		id := codec.NewReader(record.Key[1:])
		s.addEntry(causal.ReplicaID(id.Uint()), wire.ReadLogEntry(&r))
	default:
		return nil, nil
	}
	if r.Close() != nil {
		return nil, malformedRecordError(ErrDamaged, record)
	}
	return v, nil
}

func (s *StoredState) addEntry(log causal.ReplicaID, e *wire.LogEntry) {
	if s.Entries == nil {
		s.Entries = make(map[causal.ReplicaID][]*wire.LogEntry)
	}
	s.Entries[log] = append(s.Entries[log], e)
}

// VersionRecordKey returns the key of the disk record that holds the version of key. These records are consecutive,
// and in the order of their keys.
func VersionRecordKey(key string) []byte { return append([]byte{recordVersion}, key...) }

// IncarnationRecordKey returns the key of the disk record that holds the incarnation.
func IncarnationRecordKey() []byte { return []byte{recordIncarnation} }

// ConfigurationRecordKey returns the key of the disk record that holds the configuration.
func ConfigurationRecordKey() []byte { return []byte{recordConfiguration} }

// ReplicaStateRecordKey returns the key of the disk record that holds the applied vector.
func ReplicaStateRecordKey() []byte { return []byte{recordReplicaState} }

// WatermarkRecordKey returns the key of the disk record that holds the watermark.
func WatermarkRecordKey() []byte { return []byte{recordWatermark} }

// FindDecision returns the decision of a transaction, or the zero value if there is none. key is the decision's system
// key, and lookup returns the version of a system key or nil.
func FindDecision(key string, lookup func(key string) *store.Version) hidden.Decision {
	d, _ := apply.FindDecision(key, lookup)
	return d
}
