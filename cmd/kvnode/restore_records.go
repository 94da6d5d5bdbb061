package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/httpnode/backup"
	"github.com/sequitur-kv/sequitur/httpnode/disk"
)

// importWriter writes backups to a data directory, as records that the node imports when it starts.
type importWriter struct {
	filling *disk.RestoreWriter
	dir     string
	part    restorePart

	records uint64 // entries, idempotency records and clock markers
	entries uint64

	protections []string // of all sources, which the node in the directory then requires
}

// writeFiles reads each backup once, writes its entries, and completes the directory.
func (w *importWriter) writeFiles(ctx context.Context, env environment, paths []string) (files []*backupFileReport, err error) {
	snapshot := false
	for _, path := range paths {
		f, err := w.writeFile(ctx, env, path)
		if err != nil {
			return nil, err
		}
		files = append(files, f)
		w.protections = append(w.protections, strings.Fields(f.Protections)...)
		snapshot = snapshot || f.Scope == backup.ScopeCluster
	}
	if err := checkNoMixedSnapshots(files); err != nil {
		return nil, err
	}
	end := core.EndOfImportRecords
	if snapshot || w.part.count > 1 {
		end = w.part.endRecords(identifyBackup(files...))
	}
	return files, w.complete(end)
}

func (w *importWriter) addClockMarkers(clock hlc.Time) error {
	for _, marker := range clockMarkers(clock) {
		if err := w.addRecord(&marker); err != nil {
			return err
		}
	}
	return nil
}

// complete writes the records that end returns for the number of entries, and completes the directory.
func (w *importWriter) complete(end func(uint64) []core.Record) error {
	for _, r := range end(w.entries) {
		if err := w.filling.Add(r); err != nil {
			return err
		}
	}
	if len(w.protections) > 0 {
		if err := w.filling.SetProtections(sortedSet(w.protections)); err != nil {
			return err
		}
	}
	return w.filling.Complete()
}

// sortedSet returns the distinct names in order.
func sortedSet(names []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

func (w *importWriter) writeFile(ctx context.Context, env environment, path string) (*backupFileReport, error) {
	limitGarbage(env)
	sink := &restoreSink{imports: w, sorter: entrySorter{dir: w.dir, limit: sorterMemory}}
	defer sink.sorter.close()
	f, err := readBackup(ctx, env, path, sink)
	if err != nil || !sink.isSnapshot {
		return f, err
	}
	if err := w.addClockMarkers(max(hlc.Time(f.Clock), f.newest)); err != nil {
		return nil, err
	}
	return f, sink.sorter.writeKeys(ctx, env, func(e *core.BackupEntry) error { return w.add(*e) })
}

// restoreSink writes the entries of a node's backup at once, and sorts those of a snapshot. A snapshot may start over,
// and its last entry of a key counts, whereas imports are ordered by timestamp.
type restoreSink struct {
	imports    *importWriter
	sorter     entrySorter
	isSnapshot bool
}

func (s *restoreSink) begin(header backup.Header) error {
	s.isSnapshot = header.Scope == backup.ScopeCluster
	return s.sorter.begin(header)
}

func (s *restoreSink) add(e core.BackupEntry) error {
	if s.isSnapshot {
		return s.sorter.add(e)
	}
	return s.imports.add(e)
}

func (w *importWriter) add(e core.BackupEntry) error {
	switch {
	case !w.part.has(e.Key):
		return nil
	case !e.IsIdempotencyRecord():
		w.entries++
	}
	return w.addRecord(&e)
}

func (w *importWriter) addRecord(e *core.BackupEntry) error {
	w.records++
	return w.filling.Add(core.ImportRecord(w.records, e))
}

// clockMarkers returns the deletion of an unused key in each slot, with the timestamp clock, unless that is zero.
// Importing them advances the hybrid clock of every shard. New fencing tokens and revisions then exceed those from
// before the backup, even if the old cluster's clocks were ahead.
func clockMarkers(clock hlc.Time) (markers []core.BackupEntry) {
	var marked [shard.Slots]bool
	for i := 0; clock != 0 && len(markers) < shard.Slots; i++ {
		key := fmt.Sprintf("sequitur-restore-%v-%d", clock, i)
		if slot := shard.SlotOf(key); !marked[slot] {
			marked[slot], markers = true, append(markers, core.BackupEntry{Key: key, Deleted: true, Time: clock})
		}
	}
	return markers
}
