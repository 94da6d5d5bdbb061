package store

// RecordBytes is the approximate memory of idempotency records.
type RecordBytes struct {
	Single  uint64 // of those that each belong to one write
	Streams uint64
}

// Total returns the memory of all records.
func (b RecordBytes) Total() uint64 { return b.Single + b.Streams }

// recordOverhead is the memory of a record besides its context and value: its key and dot, its entry, its expiry, and
// its places in the indexes.
const recordOverhead = 160

// sizeOf returns the memory of v, a version of a system key of the given kind, if that is an idempotency record.
func sizeOf(kind byte, v *Version) (b RecordBytes) {
	switch size := uint64(recordOverhead + len(v.Context) + len(v.Value)); {
	case kind == KindStream:
		b.Streams = size
	case isIdempotencyRecord(kind):
		b.Single = size
	}
	return b
}

// add counts a version of a system key.
func (b *RecordBytes) add(v *Version) {
	size := sizeOf(SystemKeyKind(v.Key), v)
	b.Single, b.Streams = b.Single+size.Single, b.Streams+size.Streams
}

// remove reverts add for the current version of e.
func (b *RecordBytes) remove(e *entry) {
	v := e.version()
	size := sizeOf(SystemKeyKind(e.key()), &v)
	b.Single, b.Streams = b.Single-size.Single, b.Streams-size.Streams
}

// RecordBytes returns the memory of the store's idempotency records.
func (s *Store) RecordBytes() (b RecordBytes) {
	if s.traces == 0 {
		return b
	}
	for _, st := range s.tables.all {
		b.Single += st.system.records.Single
		b.Streams += st.system.records.Streams
	}
	return b
}
