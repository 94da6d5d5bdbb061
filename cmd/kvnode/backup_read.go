package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/httpnode/backup"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// backupFileReport describes one backup file.
type backupFileReport struct {
	File  string `json:"file"`
	Bytes int64  `json:"bytes"`
	backup.Header
	backup.Summary

	newest   hlc.Time // an upper bound on the timestamps that the entries had in their cluster
	checksum uint64   // of the whole file
}

func (r *backupFileReport) summaryLine() string {
	contents := words.Counted(r.Keys, "value") // a key that changed during a snapshot has several values
	if r.Scope != backup.ScopeCluster {
		contents = fmt.Sprintf("%s and %s of %s", words.Counted(r.Keys, "key"), words.Counted(r.Deletions, "deletion"), r.Address)
	}
	if r.Shard != "" {
		contents += ", shard " + r.Shard
	}
	if r.Cluster != "" {
		contents += " of cluster " + r.Cluster
	}
	size, unit := float64(r.Bytes)/1024, "KiB"
	if size >= 1024 {
		size, unit = size/1024, "MiB"
	}
	return fmt.Sprintf("%s: %s at %s, %.1f %s", r.File, contents, r.Time.Format(time.RFC3339), size, unit)
}

// entrySink receives the entries of a snapshot or a backup file.
type entrySink interface {
	// begin discards the entries so far, because a snapshot starts or starts over.
	begin(backup.Header) error
	add(core.BackupEntry) error
}

// readBackup reads and validates a whole backup file. If sink is not nil, it receives every entry. Errors from
// sink are returned unchanged; other errors include the file name.
func readBackup(ctx context.Context, env environment, path string, sink entrySink) (*backupFileReport, error) {
	file := os.Stdin
	if path == stdioName {
		path = "standard input"
	} else {
		opened, err := os.Open(path)
		if err != nil {
			return nil, fmt.Errorf("cannot read the backup: %w", err)
		}
		defer opened.Close()
		file = opened
	}
	read := &countingWriter{Writer: io.Discard}
	reader, err := backup.NewReader(io.TeeReader(file, read))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if sink != nil {
		if err := sink.begin(reader.Header); err != nil {
			return nil, err
		}
	}
	bar := newProgressBar(env, "checking "+filepath.Base(path), reader.Header.Expected)
	defer bar.finish()
	for newest := hlc.Time(0); ; bar.increment() {
		e, err := reader.NextWithRecords()
		restarted := errors.Is(err, backup.ErrRestarted)
		newest = max(newest, e.Time)
		if e.TTL != 0 && e.Time.EndsMillisecond() {
			// core.BackupEntry.SetExpiry has lowered the time, by more than a second only if the clock was ahead.
			newest = max(newest, max(e.Time, hlc.Time(reader.Header.Clock))+hlc.At(1000))
		}
		switch {
		case errors.Is(err, io.EOF):
			return &backupFileReport{
				File:     path,
				Bytes:    read.bytes,
				Header:   reader.Header,
				Summary:  reader.Summary,
				newest:   newest,
				checksum: reader.Checksum(),
			}, nil
		case err != nil && !restarted:
			return nil, fmt.Errorf("%s: %w", path, err)
		case ctx.Err() != nil:
			return nil, fmt.Errorf("%s: %w", path, errInterrupted)
		case sink == nil:
			continue
		case restarted:
			err = sink.begin(reader.Header)
		default:
			err = sink.add(e)
		}
		if err != nil {
			return nil, err
		}
	}
}
