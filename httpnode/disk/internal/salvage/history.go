package salvage

import (
	"slices"

	"github.com/sequitur-kv/sequitur/internal/recovery"
)

// unknownFile is the file of the gap that an unreadable manifest leaves.
const unknownFile = "any missing table"

// write is an entry, and the table that holds it.
type write struct {
	entry
	table *table // nil for the log
}

// writesOf returns the readable writes of a key, newest first.
func (db *DB) writesOf(key string) (writes []write, err error) {
	m := db.newMerger()
	if _, err := m.seek(key); err != nil {
		return nil, err
	}
	for _, c := range m.cursors {
		for _, e := range c.entries {
			if e.key != key || db.isInDeletedRange(e) {
				break
			}
			writes = append(writes, write{e, c.table})
		}
	}
	slices.SortFunc(writes, func(a, b write) int { return compareEntries(a.entry, b.entry) })
	return writes, nil
}

// KnownBefore implements recovery.History.
func (db *DB) KnownBefore(key []byte) (seq uint64, err error) {
	writes, err := db.writesOf(string(key))
	if err != nil {
		return 0, err
	}
	seq = recovery.Latest
	for _, g := range db.Gaps {
		switch {
		case !g.Contains(string(key)) || len(writes) > 0 && writes[0].seq > g.Last:
		case g.IsInLog():
			seq = min(seq, g.First)
		case len(writes) == 0: // a compaction may have merged all writes of the key into the lost one
			return 0, nil
		case g.File == unknownFile && writes[0].table != nil:
			seq = min(seq, writes[0].table.last+1)
		default:
			seq = min(seq, g.First)
		}
	}
	return seq, nil
}

// ValueBefore implements recovery.History.
func (db *DB) ValueBefore(key []byte, seq uint64) ([]byte, error) {
	writes, err := db.writesOf(string(key))
	for _, w := range writes {
		// A write whose number was reset is only known to precede the log.
		if w.seq < seq && (w.seq > 0 || db.isInLog(seq)) {
			return w.value, nil
		}
	}
	return nil, err
}

// isInLog reports whether seq is the end of the log, or the start of a gap in it.
func (db *DB) isInLog(seq uint64) bool {
	return seq == recovery.Latest || slices.ContainsFunc(db.Gaps, func(g recovery.Gap) bool { return g.IsInLog() && g.First == seq })
}

// ValueAfter implements recovery.History.
func (db *DB) ValueAfter(key []byte, seq uint64) ([]byte, error) {
	writes, err := db.writesOf(string(key))
	for _, w := range slices.Backward(writes) {
		if w.table == nil && w.seq > seq {
			return w.value, nil
		}
	}
	return nil, err
}
