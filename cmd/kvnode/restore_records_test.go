//go:build linux

package main

import (
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/httpnode/backup"
)

// The new cluster decides whether an idempotency record has expired, because this machine's clock may be wrong.
func TestRestoreKeepsOldRecords(t *testing.T) {
	t.Parallel()
	record := core.BackupEntry{Key: shard.SystemKey(1, []byte("r")), Value: []byte("1"), Time: 1, TTL: 1}
	path := writeInput(t, encodeBackup(t, backup.Header{Scope: backup.ScopeCluster, WithRecords: true}, record))
	if got := restoredValues(t, path); !slices.Contains(got, record.Key+"=1") {
		t.Errorf("restored %q, want the record", got)
	}
}
