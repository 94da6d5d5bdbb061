//go:build linux

package main

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"net"
	"reflect"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/httpnode/disk"
	"github.com/sequitur-kv/sequitur/internal/migrate"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

const memoryDir = "/data"

// TestReleasedMigrationCrashes starts a node of each release, and checks the disk that a crash before each of its
// writes would leave. A write that fails, as on a full disk, stops the node at the same places.
func TestReleasedMigrationCrashes(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	forEachFixture(t, release.V010, func(t *testing.T, f *fixture) {
		config := core.Config{Address: f.addresses()[0], View: f.addresses(), ShardCount: 2}
		fs := vfs.NewCrashableMem()
		if ok, err := vfs.Clone(vfs.Default, fs, f.files("directories")[0], memoryDir, vfs.CloneSync); !ok || err != nil {
			t.Fatal(ok, err)
		}
		syncMemoryDirectory(t, fs, "/")
		want, isOld := loadMigrated(t, fs.CrashClone(vfs.CrashCloneCfg{}), config)
		if len(want) == 0 || isOld != (f.release < release.V070) {
			t.Fatalf("the directory has %d keys, and needs a migration: %t", len(want), isOld)
		}
		crashes := runWithCrashes(t, fs, config)
		for i, crashed := range crashes {
			got, stillOld := loadMigrated(t, crashed, config)
			if !reflect.DeepEqual(got, want) {
				t.Fatalf("crash %d of %d leaves the keys %v, want %v", i+1, len(crashes), got, want)
			}
			isOld = stillOld
		}
		if isOld {
			t.Errorf("the node has not stored the migration in %d writes", len(crashes))
		}
	})
}

func syncMemoryDirectory(t *testing.T, fs vfs.FS, path string) {
	t.Helper()
	dir, err := fs.OpenDir(path)
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	if err := dir.Sync(); err != nil {
		t.Fatal(err)
	}
}

// noNetwork is a dialer that reaches nothing.
type noNetwork struct{}

func (noNetwork) DialContext(context.Context, string, string) (net.Conn, error) {
	return nil, net.ErrClosed
}

// firstAppendLog reports whether a node's first records are durable.
type firstAppendLog struct {
	*disk.Log
	once    sync.Once
	durable chan struct{}
}

func (l *firstAppendLog) Start(advanced func(core.Position, error)) {
	l.Log.Start(func(position core.Position, err error) {
		advanced(position, err)
		l.once.Do(func() { close(l.durable) })
	})
}

// runWithCrashes runs a node without its peers, until it has stored its first records. For the moment before each write
// and for the end, it returns three disks: after a power cut, after one that spares half of the unsynced data, and after
// a kill.
func runWithCrashes(t *testing.T, fs *vfs.MemFS, config core.Config) (crashes []*vfs.MemFS) {
	t.Helper()
	var mu sync.Mutex
	random := rand.New(rand.NewPCG(1, 2))
	crash := func() {
		mu.Lock()
		defer mu.Unlock()
		for _, percent := range []int{0, 50, 100} {
			crashes = append(crashes, fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: random}))
		}
	}
	opened, err := disk.Open(memoryDir, disk.Options{FS: errorfs.Wrap(fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
			crash()
		}
		return nil
	}))})
	if err != nil {
		t.Fatal(err)
	}
	log := &firstAppendLog{Log: opened, durable: make(chan struct{})}
	node, err := httpnode.New(httpnode.Config{Machine: config, Log: log, Dialer: noNetwork{}, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	if err := node.Start(); err != nil {
		t.Fatal(err)
	}
	<-log.durable
	if err := node.Close(); err != nil {
		t.Fatal(err)
	}
	crash()
	return crashes
}

// loadMigrated loads a disk as a node does. It returns the keys, and reports whether they needed a migration.
func loadMigrated(t *testing.T, fs vfs.FS, config core.Config) (keys map[string]core.BackupEntry, isOld bool) {
	t.Helper()
	log, err := disk.Open(memoryDir, disk.Options{FS: fs})
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	records, position, err := log.Restore()
	if err != nil {
		t.Fatal(err)
	}
	isOld = migrate.Records(records, time.Now().UnixMilli()) != nil
	keys = map[string]core.BackupEntry{}
	for _, record := range records {
		entry, ok, err := core.BackupEntryOf(record)
		if err != nil {
			t.Fatal(err)
		}
		if ok && !entry.Deleted && (entry.TTL == 0 || entry.TTL == fiftyYears) {
			keys[entry.Key] = entry
		}
	}
	if _, err := core.New(config, records, position); err != nil {
		t.Fatal(err)
	}
	return keys, isOld
}
