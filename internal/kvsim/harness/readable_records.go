package harness

import (
	"maps"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
)

// ReadableRecords indexes the records that a process may load: those of versions and of imports. It ignores damage.
// The zero value indexes nothing, and serves the runs without cold values.
type ReadableRecords struct {
	Durable  map[string][]byte
	Unsynced []UnsyncedRecord // in write order
}

func newReadableRecords(durable []core.Record) ReadableRecords {
	d := ReadableRecords{Durable: make(map[string][]byte)}
	d.append(0, durable)
	d.markSynced(0, nil)
	return d
}

// append adds the records of a step. It retains their memory.
func (d *ReadableRecords) append(at core.Position, records []core.Record) {
	if d.Durable == nil {
		return
	}
	for _, record := range records {
		if record.Key[0] == RecordVersion || record.Key[0] == RecordImport {
			d.Unsynced = append(d.Unsynced, UnsyncedRecord{At: at, Key: record.Key, Value: record.Value})
		}
	}
}

// markSynced makes the records up to a position durable, which ends any damage of those that they replace.
func (d *ReadableRecords) markSynced(upTo core.Position, damaged damagedRecords) {
	for len(d.Unsynced) > 0 && d.Unsynced[0].At <= upTo {
		key := string(d.Unsynced[0].Key)
		d.Durable[key] = d.Unsynced[0].Value
		delete(damaged, key)
		d.Unsynced = d.Unsynced[1:]
	}
}

// forget discards the versions, as core.Output.Forget demands.
func (d *ReadableRecords) forget() {
	maps.DeleteFunc(d.Durable, func(key string, _ []byte) bool { return key[0] == RecordVersion })
	d.Unsynced = slices.DeleteFunc(d.Unsynced, func(r UnsyncedRecord) bool { return r.Key[0] == RecordVersion })
}

// latestUnsynced returns the latest value of a record, if that is not durable yet.
func (d *ReadableRecords) latestUnsynced(key string) (value []byte, ok bool) {
	for _, record := range slices.Backward(d.Unsynced) {
		if string(record.Key) == key {
			return record.Value, true
		}
	}
	return nil, false
}
