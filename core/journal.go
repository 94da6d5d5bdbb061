package core

import (
	"github.com/sequitur-kv/sequitur/core/store"
)

// journal collects the disk records that a Step produces, and tracks the log position.
type journal struct {
	*nodeEnv
	position Position // position before the current Step
	dirty    bool     // this Step changed durable state
	scratch  []byte   // reusable buffer for encoding
}

// markDirty notes that this Step changes durable state, and returns the position at which the change will be durable.
// Every change must call markDirty or addRecord.
func (j *journal) markDirty() Position {
	j.dirty = true
	return j.position + 1
}

// latestPosition returns the log position that covers all changes to durable state so far, including those of the
// current Step.
func (j *journal) latestPosition() Position {
	if j.dirty {
		return j.position + 1
	}
	return j.position
}

// advancePosition ends a Step.
func (j *journal) advancePosition() {
	j.position = j.latestPosition()
	j.dirty = false
}

// addRecord adds a disk record to the output of the current Step, and returns the log position at which it will be
// durable. It copies id and value.
func (j *journal) addRecord(kind byte, id []byte, value []byte) Position {
	position := j.markDirty()
	if !j.config.Volatile {
		n := 1 + len(id)
		both := append(append(append(make([]byte, 0, n+len(value)), kind), id...), value...)
		j.out.Records = append(j.out.Records, Record{Key: both[:n:n], Value: both[n:]})
	}
	return position
}

func (j *journal) persistVersion(v *store.Version) {
	if j.config.Volatile {
		j.markDirty()
		return
	}
	j.scratch = store.AppendVersion(j.scratch[:0], v)
	j.addRecord(recordVersion, []byte(v.Key), j.scratch)
}

// versionPersister returns a function that writes a key's version to disk. If Config.Volatile is set it returns nil,
// which lets bulk operations skip the work per key.
func (j *journal) versionPersister() func(*store.Version) {
	if j.config.Volatile {
		return nil
	}
	return j.persistVersion
}

// keyRecordDeleter returns a function that deletes the disk record of a key, and is cheap enough to call for many keys.
// If Config.Volatile is set it returns nil.
func (j *journal) keyRecordDeleter() func(key string) {
	if j.config.Volatile {
		return nil
	}
	var slab []byte // an allocation per key would dominate the cost
	return func(key string) {
		if cap(slab)-len(slab) <= len(key) {
			slab = make([]byte, 0, max(j.config.Limits.SlabBytes, len(key)+1))
		}
		begin := len(slab)
		slab = append(append(slab, recordVersion), key...)
		j.out.Records = append(j.out.Records, Record{Key: slab[begin:len(slab):len(slab)]})
	}
}
