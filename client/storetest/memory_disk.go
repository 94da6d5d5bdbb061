package storetest

import (
	"bytes"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/sequitur-kv/sequitur/core"
)

// memoryDisk is an in-memory httpnode.Log that survives restarts of its node.
type memoryDisk struct {
	mu        sync.Mutex
	records   map[string][]byte
	position  core.Position
	onDurable func(core.Position, error) // nil while no node uses the disk
}

// Restore implements httpnode.Log. It returns all records, sorted by key.
func (d *memoryDisk) Restore() (records []core.Record, position core.Position, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(d.records)) {
		records = append(records, core.Record{Key: []byte(key), Value: bytes.Clone(d.records[key])})
	}
	return records, d.position, nil
}

// Start implements httpnode.Log. It registers the callback that receives disk errors.
func (d *memoryDisk) Start(advanced func(core.Position, error)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.onDurable = advanced
}

// Append implements httpnode.Log. It stores the records, which are durable at once. If eraseAll is true, it first
// erases all earlier records.
func (d *memoryDisk) Append(eraseAll bool, records []core.Record, position core.Position) core.Position {
	d.mu.Lock()
	defer d.mu.Unlock()
	if eraseAll || d.records == nil {
		d.records = make(map[string][]byte)
	}
	for _, r := range records {
		if len(r.Value) == 0 {
			delete(d.records, string(r.Key))
		} else {
			d.records[string(r.Key)] = r.Value
		}
	}
	d.position = position
	return position
}

// Close implements httpnode.Log. The records remain, for the node's next start.
func (d *memoryDisk) Close() error {
	d.Start(nil)
	return nil
}

// injectError reports a disk error, which halts the node that uses the disk.
func (d *memoryDisk) injectError() {
	d.mu.Lock()
	advanced := d.onDurable
	d.mu.Unlock()
	if advanced != nil {
		advanced(0, errors.New("storetest: disk error injected to kill the node"))
	}
}
