package salvage

import (
	"cmp"
	"iter"
	"slices"
	"sort"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
)

// entry is one write of a key.
type entry struct {
	key   string
	value []byte // empty for a deletion
	seq   uint64
}

// compareEntries orders entries by key, and then from newest to oldest.
func compareEntries(a, b entry) int {
	return cmp.Or(strings.Compare(a.key, b.key), cmp.Compare(b.seq, a.seq))
}

func entriesFrom(sorted []entry, key string) []entry {
	return sorted[sort.Search(len(sorted), func(i int) bool { return sorted[i].key >= key }):]
}

// rangeDeletion deletes the earlier writes of the keys in [from, end).
type rangeDeletion struct {
	from, end string
	seq       uint64
}

func (db *DB) isInDeletedRange(e entry) bool {
	return slices.ContainsFunc(db.deletions, func(d rangeDeletion) bool { return e.seq < d.seq && d.from <= e.key && e.key < d.end })
}

// cursor is a position in a table or in the write-ahead log.
type cursor struct {
	table   *table       // nil for the log
	entries []entry      // the rest of the current block
	blocks  []entryBlock // those that follow
}

// seek advances to the first entry whose key is at least key. If there is none, c.entries is empty.
func (c *cursor) seek(key string) error {
	c.entries = entriesFrom(c.entries, key)
	if len(c.entries) > 0 {
		return nil
	}
	at := sort.Search(len(c.blocks), func(i int) bool { return c.blocks[i].lastKey >= key })
	if at == len(c.blocks) {
		return nil
	}
	entries, err := c.table.read(c.blocks[at])
	c.entries = entriesFrom(entries, key)
	c.blocks = c.blocks[at+1:]
	return err
}

// merger merges the files. It reads a table only once it has reached its keys.
type merger struct {
	cursors []*cursor
	waiting []*table
}

func (db *DB) newMerger() *merger {
	return &merger{cursors: []*cursor{{entries: db.logged}}, waiting: db.tables}
}

// seek advances all cursors to key, and returns the one with the first entry, or nil at the end.
func (m *merger) seek(key string) (first *cursor, err error) {
	for i := 0; i < len(m.cursors) || m.openTableBefore(first); i++ {
		c := m.cursors[i]
		if err := c.seek(key); err != nil {
			return nil, err
		}
		if len(c.entries) > 0 && (first == nil || compareEntries(c.entries[0], first.entries[0]) < 0) {
			first = c
		}
	}
	m.cursors = slices.DeleteFunc(m.cursors, func(c *cursor) bool { return len(c.entries) == 0 })
	return first, nil
}

// openTableBefore adds a cursor for the next table, unless it begins after c, which may be nil.
func (m *merger) openTableBefore(c *cursor) (opened bool) {
	if len(m.waiting) == 0 || c != nil && m.waiting[0].firstKey > c.entries[0].key {
		return false
	}
	m.cursors = append(m.cursors, &cursor{table: m.waiting[0], blocks: m.waiting[0].blocks})
	m.waiting = m.waiting[1:]
	return true
}

// Records returns the newest readable record of each key that is at least from, in order. An error ends the sequence.
func (db *DB) Records(from []byte) iter.Seq2[core.Record, error] {
	return func(yield func(core.Record, error) bool) {
		m := db.newMerger()
		for key := max(string(from), firstRecord); ; {
			c, err := m.seek(key)
			if err != nil {
				yield(core.Record{}, err)
			}
			if c == nil {
				return
			}
			e := c.entries[0]
			if len(e.value) > 0 && !db.isInDeletedRange(e) && !yield(core.Record{Key: []byte(e.key), Value: e.value}, nil) {
				return
			}
			key = e.key + "\x00"
		}
	}
}
