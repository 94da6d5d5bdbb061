//go:build linux

package main

import (
	"context"
	"errors"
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
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/httpnode/disk"
	"github.com/sequitur-kv/sequitur/internal/migrate"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

const memoryDir = "/data"

// TestReleasedMigrationCrashes starts a node of each release, and checks the disk that a crash before each of its
// writes would leave.
func TestReleasedMigrationCrashes(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	forEachFixture(t, release.V010, func(t *testing.T, f *fixture) {
		fs, config := f.firstNode(t)
		want := loadMigrated(t, fs.CrashClone(vfs.CrashCloneCfg{}), config)
		if len(want.keys) == 0 || want.isOld != (f.release < release.V070) {
			t.Fatalf("the directory has %d keys, and needs a migration: %t", len(want.keys), want.isOld)
		}
		crashes := runWithCrashes(t, fs, config)
		for i, crashed := range crashes {
			got := loadMigrated(t, crashed, config)
			if !reflect.DeepEqual(got.keys, want.keys) || got.expired < want.expired {
				t.Fatalf("crash %d of %d leaves %+v, want %+v", i+1, len(crashes), got, want)
			}
			if got.isOld && i == len(crashes)-1 {
				t.Error("the node has not stored the migration")
			}
		}
	})
}

// fullLog is a log on a disk without any free space.
type fullLog struct{ *disk.Log }

func (fullLog) Space() (free, minFree uint64, err error) { return 0, disk.DefaultMinFree, nil }

// TestReleasedMigrationOnFullDisk checks that a node of each release starts on a full disk, and stores no migration.
func TestReleasedMigrationOnFullDisk(t *testing.T) {
	t.Parallel()
	forEachFixture(t, release.V010, func(t *testing.T, f *fixture) {
		fs, config := f.firstNode(t)
		want := loadMigrated(t, fs.CrashClone(vfs.CrashCloneCfg{}), config)
		log, err := disk.Open(memoryDir, disk.Options{FS: fs})
		if err != nil {
			t.Fatal(err)
		}
		if err := startWithoutPeers(t, config, fullLog{log}).Close(); err != nil {
			t.Fatal(err)
		}
		if got := loadMigrated(t, fs, config); !reflect.DeepEqual(got, want) {
			t.Errorf("the disk has %+v, want %+v", got, want)
		}
	})
}

// firstNode returns a file system in memory with the directory of the fixture's first node, and that node's settings.
func (f *fixture) firstNode(t *testing.T) (*vfs.MemFS, core.Config) {
	t.Helper()
	fs := vfs.NewCrashableMem()
	if ok, err := vfs.Clone(vfs.Default, fs, f.files("directories")[0], memoryDir, vfs.CloneSync); !ok || err != nil {
		t.Fatal(ok, err)
	}
	root, err := fs.OpenDir("/")
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(root.Sync(), root.Close()); err != nil {
		t.Fatal(err)
	}
	return fs, core.Config{Address: f.addresses()[0], View: f.addresses(), ShardCount: 2}
}

func startWithoutPeers(t *testing.T, config core.Config, log httpnode.Log) *httpnode.Node {
	t.Helper()
	node, err := httpnode.New(httpnode.Config{Machine: config, Log: log, Dialer: noNetwork{}, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	if err := node.Start(); err != nil {
		t.Fatal(err)
	}
	return node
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
	node := startWithoutPeers(t, config, log)
	<-log.durable
	if err := node.Close(); err != nil {
		t.Fatal(err)
	}
	crash()
	return crashes
}

// diskContents describes the data that a starting node loads.
type diskContents struct {
	keys    map[string]core.BackupEntry // without those that may expire during the test
	expired hlc.Time                    // keys have expired up to this time
	isOld   bool                        // the records needed a migration
}

// loadMigrated loads a disk as a node does.
func loadMigrated(t *testing.T, fs vfs.FS, config core.Config) diskContents {
	t.Helper()
	log, err := disk.Open(memoryDir, disk.Options{FS: fs})
	if err != nil {
		t.Fatal(err)
	}
	records, position, err := log.Restore()
	if err := errors.Join(err, log.Close()); err != nil {
		t.Fatal(err)
	}
	isOld := migrate.Records(records, time.Now().UnixMilli()) != nil
	var state core.StoredState
	keys := map[string]core.BackupEntry{}
	for _, record := range records {
		if len(record.Value) == 0 { // deleted by the migration
			continue
		}
		if _, err := state.Add(record); err != nil {
			t.Fatal(err)
		}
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
	return diskContents{keys: keys, expired: state.Expired, isOld: isOld}
}
