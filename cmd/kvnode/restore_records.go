package main

import (
	"context"
	"fmt"
	"time"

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

	records  uint64 // entries, idempotency records and clock markers
	entries  uint64
	expiring bool
}

// writeFiles writes the entries of validated files, and completes the directory.
func (w *importWriter) writeFiles(ctx context.Context, env environment, files []*backupFileReport) error {
	clock, snapshot := hlc.Time(0), false
	for _, f := range files {
		if f.Scope == backup.ScopeCluster {
			clock = max(clock, hlc.Time(f.Clock), f.newest)
			snapshot = true
		}
	}
	if err := w.addClockMarkers(clock); err != nil {
		return err
	}
	for _, f := range files {
		if err := w.writeFile(ctx, env, f); err != nil {
			return err
		}
	}
	end := core.EndOfImportRecords
	if snapshot || w.part.count > 1 {
		end = w.part.endRecords(identifyBackup(files...))
	} else if w.expiring {
		end = core.EndOfImportRecordsWithTTL
	}
	return w.complete(end)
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
	return w.filling.Complete()
}

func (w *importWriter) writeFile(ctx context.Context, env environment, f *backupFileReport) error {
	if f.Scope != backup.ScopeCluster {
		_, err := readBackup(ctx, env, f.File, w)
		return err
	}
	// Imports are ordered by timestamp, so they must include only the last entry of each key.
	sorter := &entrySorter{dir: w.dir, limit: sorterMemory}
	defer sorter.close()
	if _, err := readBackup(ctx, env, f.File, sorter); err != nil {
		return err
	}
	return sorter.writeKeys(ctx, env, func(e *core.BackupEntry) error { return w.add(*e) })
}

// begin fails for a snapshot, which may start over, because records cannot be discarded.
func (w *importWriter) begin(header backup.Header) error {
	if header.Scope == backup.ScopeCluster {
		return backup.ErrRestarted
	}
	return nil
}

func (w *importWriter) add(e core.BackupEntry) error {
	switch {
	case !w.part.has(e.Key):
		return nil
	case !e.IsIdempotencyRecord():
		w.entries++
		w.expiring = w.expiring || e.TTL != 0
	case e.Time.Millis()+1000*int64(e.TTL) < time.Now().UnixMilli():
		return nil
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
