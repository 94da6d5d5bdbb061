package httpnode

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/httpnode/backup"
	"github.com/sequitur-kv/sequitur/httpnode/disk"
)

// TestFormatsFollowMinimumRelease runs a cluster in which one node knows only the formats of release 0.7.0, and one that
// is upgraded. Both are healthy. Only the second has guards, on its disks and in its backups.
func TestFormatsFollowMinimumRelease(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		minimum                 release.Number
		records, node, snapshot int // the formats
		isGuarded               bool
	}{
		{release.V070, core.OldestRecordFormat, 2, 4, false},
		{release.V080, core.RecordFormat, 5, 5, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			limit := test.minimum
			nodes, _ := faultyCluster(t, func(c *Config) {
				log, err := disk.Open("/data", disk.Options{FS: vfs.NewMem()})
				if err != nil {
					t.Fatal(err)
				}
				c.Log = log
				c.Machine.MaxRelease = limit
				limit = release.Formats
			})
			nodes[0].wantResponse(t, "PUT", keyPathPrefix+"swapped?previous=true&w=all", `{"value":1}`, http.StatusCreated)
			synctest.Sleep(time.Minute)
			want := map[string]bool{"command": false, "swapped": test.isGuarded}
			for _, n := range nodes {
				wantJSON(t, do(n.Handler(), "GET", readyPath, ""), http.StatusOK, `{"message":"OK"}`)
				if s := n.Status(); s.MinRelease != test.minimum.String() || len(s.Problems) > 0 || n.log.count("upgrade") > 0 {
					t.Errorf("want the minimum release %v, no problem and no word of an upgrade; got %+v\n%s", test.minimum, s, &n.log.text)
				}
				if got := recordFormatOf(t, n.Node); got != test.records {
					t.Errorf("with the minimum release %v, the records have format %d, want %d", test.minimum, got, test.records)
				}
				wantBackup(t, n.Node, backupPath, test.node, want)
				wantBackup(t, n.Node, snapshotPath, test.snapshot, want)
			}
			// Without records, a snapshot is for an export, and keeps the format that every release reads.
			wantBackup(t, nodes[0].Node, snapshotPath+"?prefix=s", 3, map[string]bool{"swapped": false})
		})
	}
}

// recordFormatOf returns the format number on the disk of n.
func recordFormatOf(t *testing.T, n *Node) (format int) {
	t.Helper()
	err := n.config.Log.(snapshotter).Snapshot(t.Context(), func(core.Position) error { return nil }, func(r core.Record) error {
		if string(r.Key) == "a" {
			format = int(r.Value[0])
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return format
}

// wantBackup downloads a backup, and checks its format, and for each key whether it is guarded.
func wantBackup(t *testing.T, n *Node, path string, format int, want map[string]bool) {
	t.Helper()
	file := do(n.Handler(), "GET", path, "", "Prefer", backup.PreferRecords).Body
	if first, _, _ := strings.Cut(file.String(), "\n"); first != fmt.Sprint("Sequitur backup, format ", format) {
		t.Fatalf("%s begins with %q, want format %d", path, first, format)
	}
	r, err := backup.NewReader(file)
	got := map[string]bool{}
	for err == nil {
		var e core.BackupEntry
		if e, err = r.Next(); err == nil {
			got[e.Key] = e.Guarded
		}
	}
	if !errors.Is(err, io.EOF) || !maps.Equal(got, want) {
		t.Errorf("%s has the guards %v, and ends with %v; want %v", path, got, err, want)
	}
}
