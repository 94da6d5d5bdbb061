package disk

import (
	"bytes"
	"errors"
	"os"
	"sync"

	"github.com/sequitur-kv/sequitur/core"
)

// unscannedRecords is a copy of the committed records that a diskcheck.Source does not supply, such as votes and log
// entries. It is nil if the log is never repaired.
type unscannedRecords map[string][]byte

func (u unscannedRecords) apply(g *commitGroup) {
	if u == nil {
		return
	}
	if g.forget {
		clear(u)
	}
	for _, r := range g.records {
		switch {
		case core.IsScannedRecord(r.Key):
		case len(r.Value) == 0:
			delete(u, string(r.Key))
		default:
			u[string(r.Key)] = r.Value // Append may retain it, and only versions share a buffer
		}
	}
}

func (u unscannedRecords) all() (records []core.Record) {
	for key, value := range u {
		records = append(records, core.Record{Key: []byte(key), Value: value})
	}
	return records
}

// smallFiles is a copy of the log's own files that a restart needs, except for the watermarkFile.
type smallFiles struct {
	sync.Mutex                   // also held while one of the files is read or written
	contents   map[string][]byte // by name; nil if the log is never repaired
}

// keepCopies remembers what a repair needs besides its source, given the records that a starting node has read.
func (l *Log) keepCopies(records []core.Record) error {
	l.unscanned.apply(&commitGroup{records: records})
	for key, value := range l.unscanned {
		l.unscanned[key] = bytes.Clone(value) // it would keep its whole slab in memory
	}
	l.small.contents = make(map[string][]byte)
	for _, name := range []string{markerName, protectionsName} {
		text, err := readFile(l.fs, l.path(name))
		if err == nil {
			l.small.contents[name] = text
		} else if !errors.Is(err, os.ErrNotExist) {
			return l.dirError("cannot be read", err)
		}
	}
	return nil
}

// writeSmallFile durably replaces one of the smallFiles.
func (l *Log) writeSmallFile(name, text string) error {
	l.small.Lock()
	defer l.small.Unlock()
	if err := writeFileAtomically(l.fs, l.path(name), []byte(text)); err != nil {
		return l.dirError("cannot be written", err)
	}
	if l.small.contents != nil {
		l.small.contents[name] = []byte(text)
	}
	return nil
}

// rewriteSmallFile writes the watermarkFile or one of the smallFiles again.
func (l *Log) rewriteSmallFile(name string) error {
	if name == watermarkName {
		return l.watermark.rewrite(l.fs, l.path(name))
	}
	l.small.Lock()
	defer l.small.Unlock()
	return writeFileAtomically(l.fs, l.path(name), bytes.Clone(l.small.contents[name]))
}
