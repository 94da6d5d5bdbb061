package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// IsScannedRecord reports whether a RecordScan is responsible for the disk record with the given key. The other records
// are few, so a shell that repairs its disk can keep a copy of them.
func IsScannedRecord(key []byte) bool {
	return len(key) > 0 && (key[0] == recordVersion || key[0] == recordExecutedForward || key[0] == recordImport && len(key) > 1)
}

// RecordScan recreates disk records from a machine's memory, to repair a damaged disk (SPEC §29). It does not change the
// machine, which may take steps between the batches. The batches and the records of those steps, applied in order,
// replace all records of the range that a restart needs.
//
// For a cold value, the scan returns the cold form. The shell must replace it with the record that matches it, or else
// with the lost form; see Record.Matches and Record.AsLost.
type RecordScan struct {
	replica  *replicaState
	dedup    *forwardDeduplicator
	imports  *importQueue
	from, to string

	slot       shard.Slot     // the next one to list
	keys       []string       // the rest of the last listed slot
	windows    []*dedupWindow // those that are left
	index      uint64         // the next one in windows[0]
	nextImport importIndex
}

// ScanRecords begins a scan of the records with from <= key < to.
func (m *Machine) ScanRecords(from, to []byte) *RecordScan {
	return &RecordScan{
		replica: &m.replicaState,
		dedup:   &m.dedup,
		imports: &m.imports.queue,
		from:    string(from),
		to:      string(to),
		windows: slices.Clone(m.dedup.windows),
	}
}

// Next examines about maxBytes of keys and values, but lists the keys of a slot at once. It returns the records that it
// has found, and whether they are the last. The error is always nil.
func (s *RecordScan) Next(maxBytes int) (records []Record, done bool, err error) {
	for maxBytes > 0 {
		var record Record
		switch {
		case len(s.keys) > 0:
			record = s.nextVersion()
		case s.slot < shard.Slots:
			maxBytes -= s.listNextSlot()
		case len(s.windows) > 0:
			record = s.nextExecutedForward()
		case int(s.nextImport) < len(s.imports.all):
			record = s.imports.record(s.nextImport)
			s.nextImport++
		default:
			return records, true, nil
		}
		maxBytes -= len(record.Key) + len(record.Value)
		if record.Value != nil && s.contains(record.Key) {
			records = append(records, record)
		}
	}
	return records, false, nil
}

func (s *RecordScan) contains(key []byte) bool { return s.from <= string(key) && string(key) < s.to }

// listNextSlot fills s.keys, and returns the size of the keys that it has examined.
func (s *RecordScan) listNextSlot() (size int) {
	var recordKey []byte
	s.replica.store.VisitKeys(s.slot, func(key []byte) {
		recordKey = append(append(recordKey[:0], recordVersion), key...)
		size += len(recordKey)
		if s.contains(recordKey) {
			s.keys = append(s.keys, string(key))
		}
	})
	s.slot++
	return size
}

// nextVersion returns the record of the next key, without a value if the key is gone.
func (s *RecordScan) nextVersion() Record {
	record := Record{Key: VersionRecordKey(s.keys[0])}
	v, _ := s.replica.store.Lookup(s.keys[0])
	if v != nil {
		record.Value = appendVersionOrColdForm(nil, v)
	}
	s.keys = s.keys[1:]
	return record
}

// nextExecutedForward returns the record at the next index of a deduplication window, without a value if there can be
// none. Memory does not tell whether the disk has a counter there that has left the window. The highest counter takes
// its place, because it also keeps that write from running again.
func (s *RecordScan) nextExecutedForward() Record {
	w := s.windows[0]
	record := Record{Key: codec.AppendUint(codec.AppendFixed64([]byte{recordExecutedForward}, uint64(w.life)), s.index)}
	counter := w.highest - (w.highest-s.index)%w.window // the latest one with this index
	switch {
	case !slices.Contains(s.dedup.windows, w): // the sender's incarnation or this node's has ended
	case len(w.acceptedBits) == 0:
	case w.wasAccepted(counter):
		record.Value = codec.AppendUint(nil, counter)
	case counter >= w.window:
		record.Value = codec.AppendUint(nil, w.highest)
	}
	s.index++
	if s.index == w.window || s.index > w.highest {
		s.windows = s.windows[1:]
		s.index = 0
	}
	return record
}
