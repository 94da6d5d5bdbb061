package salvage

import (
	"io"
	"sort"
)

// TableIndex locates the intact entries of one table, even if the table's own index is damaged.
type TableIndex struct{ blocks []entryBlock }

// IndexTable reads the file of a table, and indexes its keys from first to last, inclusive. Damage is not an error.
func IndexTable(file io.ReaderAt, size int, first, last []byte) (*TableIndex, error) {
	data, err := readSectors(file, size)
	if err != nil {
		return nil, err
	}
	info := tableInfo{isVirtual: true, from: string(first), end: string(last) + "\x00"}
	s := &tableScan{table: table{info: info}, db: new(DB), nextKey: info.from}
	s.scan(data)
	return &TableIndex{blocks: s.blocks}, nil
}

// Lookup returns the newest value of key in the indexed file, or nil if no intact block has one.
func (t *TableIndex) Lookup(file io.ReaderAt, key string) ([]byte, error) {
	at := sort.Search(len(t.blocks), func(i int) bool { return t.blocks[i].lastKey >= key })
	if at == len(t.blocks) {
		return nil, nil
	}
	entries, _, err := t.blocks[at].read(file)
	entries = entriesFrom(entries, key)
	if len(entries) == 0 || entries[0].key != key {
		return nil, err
	}
	return entries[0].value, nil
}
