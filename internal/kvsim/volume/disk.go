package volume

import (
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
)

// stored is the version of a key on a disk, without its value.
type stored struct {
	store.Version
	number int // of the write; zero for a tombstone
	bytes  int // of the record
}

// isOlderThan reports whether s is missing or loses against other, which must not be nil.
func (s *stored) isOlderThan(other *stored) bool {
	return s == nil || s.Dot != other.Dot && s.Compare(&other.Version) < 0
}

// disk follows the records that a node writes, synced or not.
type disk struct {
	versions    []*stored      // by key; nil if there is no record
	imports     map[string]int // the size of each record that has yet to be imported
	importBytes int            // their sum
}

func newDisk(keys *keySpace) disk {
	return disk{versions: make([]*stored, len(keys.names)), imports: make(map[string]int)}
}

// apply updates d. If the record is a version of a client's key, it returns that version.
func (d *disk) apply(record core.Record, keys *keySpace) (s *stored) {
	if record.Key[0] == harness.RecordImport && len(record.Key) > 1 {
		d.importBytes += len(record.Value) - d.imports[string(record.Key)]
		d.imports[string(record.Key)] = len(record.Value)
	}
	key, known := keys.indexes[string(record.Key[1:])]
	if record.Key[0] != harness.RecordVersion || !known {
		return nil
	}
	if len(record.Value) > 0 {
		reader := codec.NewReader(record.Value)
		s = &stored{Version: store.ReadVersion(&reader), bytes: len(record.Value)}
		s.number = numberOf(s.Value)
		s.Value = nil
		s.Context = append([]byte(nil), s.Context...) // the context shares the value's memory
	}
	d.versions[key] = s
	return s
}
