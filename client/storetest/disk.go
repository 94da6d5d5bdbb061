package storetest

import (
	"bytes"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/sequitur-kv/sequitur/core"
)

// disk is an in-memory httpnode.Log that survives restarts of its node.
type disk struct {
	mu       sync.Mutex
	records  map[string][]byte
	position core.Position
	advanced func(core.Position, error) // nil while no node uses the disk
}

func (d *disk) Restore() (records []core.Record, position core.Position, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(d.records)) {
		records = append(records, core.Record{Key: []byte(key), Value: bytes.Clone(d.records[key])})
	}
	return records, d.position, nil
}

func (d *disk) Start(advanced func(core.Position, error)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.advanced = advanced
}

func (d *disk) Append(forget bool, records []core.Record, position core.Position) core.Position {
	d.mu.Lock()
	defer d.mu.Unlock()
	if forget || d.records == nil {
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

func (d *disk) Close() error {
	d.Start(nil)
	return nil
}

// fail reports a disk error, which halts the node that uses the disk.
func (d *disk) fail() {
	d.mu.Lock()
	advanced := d.advanced
	d.mu.Unlock()
	if advanced != nil {
		advanced(0, errors.New("the node was killed"))
	}
}
