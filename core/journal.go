package core

import (
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/store"
)

// journal makes the records of a Step, and counts the positions of the durable state.
type journal struct {
	*env
	position Position // of the state
	dirty    bool     // this Step changed durable state
	schema   uint64   // of the records; 0: none is there
	scratch  []byte   // working memory, for whatever is encoded
}

// markDirty announces that this Step changes durable state and returns the position at which it will
// be durable. Every change goes through here or through record.
func (j *journal) markDirty() Position {
	j.dirty = true
	return j.position + 1
}

// latest is the position of all state up to now, that of this Step included.
func (j *journal) latest() Position {
	if j.dirty {
		return j.position + 1
	}
	return j.position
}

// record changes durable state: the record joins those of this Step, with a copy of id and value.
func (j *journal) record(kind byte, id []byte, value []byte) Position {
	position := j.markDirty()
	if !j.config.Volatile {
		n := 1 + len(id)
		both := append(append(append(make([]byte, 0, n+len(value)), kind), id...), value...)
		j.out.Records = append(j.out.Records, Record{Key: both[:n:n], Value: both[n:]})
	}
	return position
}

// needSchema puts on record that what follows takes a release that knows a schema.
func (j *journal) needSchema(version uint64) {
	if j.schema < version {
		j.schema = version
		j.record(recordFormat, nil, codec.AppendUint(nil, version))
	}
}

func (j *journal) recordVersion(v *store.Version) {
	if j.config.Volatile {
		j.markDirty()
		return
	}
	if v.IsNoted() {
		j.needSchema(metadataSchema)
	} else if v.TTL != 0 {
		j.needSchema(expiringSchema)
	}
	j.scratch = store.AppendVersion(j.scratch[:0], v)
	j.record(recordVersion, []byte(v.Key), j.scratch)
}

// recorder puts versions on record, nil where nothing is: many keys then change in no time.
func (j *journal) recorder() func(*store.Version) {
	if j.config.Volatile {
		return nil
	}
	return j.recordVersion
}

// dropper removes the records of many keys that this node gives up, nil where nothing is on record.
func (j *journal) dropper() func(key string) {
	if j.config.Volatile {
		return nil
	}
	var slab []byte // an allocation for each key would take longer than all else
	return func(key string) {
		if cap(slab)-len(slab) <= len(key) {
			slab = make([]byte, 0, max(j.config.Limits.SlabBytes, len(key)+1))
		}
		begin := len(slab)
		slab = append(append(slab, recordVersion), key...)
		j.out.Records = append(j.out.Records, Record{Key: slab[begin:len(slab):len(slab)]})
	}
}
