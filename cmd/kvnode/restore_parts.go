package main

import (
	"fmt"
	"strconv"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/token"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/httpnode/backup"
)

// restorePart is the value of --part. index counts from 1.
type restorePart struct{ index, count int }

func (p *restorePart) of(b view.Backup) view.BackupPart {
	return view.BackupPart{Backup: b, Index: p.index, Count: p.count}
}

func (p *restorePart) has(key string) bool { return p.of(view.Backup{}).Has(shard.SlotOf(key)) }

// endRecords returns a function for importWriter.complete that identifies the imports as this part of b.
func (p *restorePart) endRecords(b view.Backup) func(uint64) []core.Record {
	return func(n uint64) []core.Record { return core.EndOfPartImportRecords(n, p.of(b)) }
}

func (p *restorePart) String() string { return fmt.Sprintf("%d/%d", p.index, p.count) }

func (p *restorePart) Type() string { return "part" }

func (p *restorePart) Set(text string) error {
	_, err := fmt.Sscanf(text, "%d/%d", &p.index, &p.count)
	if err != nil || p.String() != text || p.index < 1 || p.index > p.count || p.count > shard.Slots {
		return fmt.Errorf("expected I/N with 1 <= I <= N <= %d, such as 2/3", shard.Slots)
	}
	return nil
}

// identifyBackup returns the identity of the files together. It depends on their contents, but not on their names or
// their order.
func identifyBackup(files ...*backupFileReport) (b view.Backup) {
	for _, f := range files {
		b.ID, b.Time = b.ID+f.checksum, max(b.Time, f.Time.UTC().Format(time.RFC3339))
		if cluster, err := strconv.ParseUint(f.Cluster, 16, 64); err == nil && f.Scope == backup.ScopeCluster {
			b.Source = max(b.Source, token.ClusterID(cluster))
		}
	}
	return b
}

func formatBackupID(b view.Backup) string { return fmt.Sprintf("%016x", b.ID) }
