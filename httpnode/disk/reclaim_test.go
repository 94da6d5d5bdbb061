package disk

import (
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/sequitur-kv/sequitur/core"
)

// smallFS is a file system of limited size. It records the least free space instead of failing writes.
type smallFS struct {
	vfs.FS
	size      int64
	leastFree atomic.Int64
}

func (fs *smallFS) GetDiskUsage(string) (vfs.DiskUsage, error) {
	free := fs.size
	names, _ := fs.List(dir + "/" + storeName) // it does not exist at first
	for _, name := range names {
		if info, err := fs.Stat(dir + "/" + storeName + "/" + name); err == nil {
			free -= info.Size()
		}
	}
	if free < fs.leastFree.Load() {
		fs.leastFree.Store(free)
	}
	return vfs.DiskUsage{AvailBytes: uint64(max(0, free)), TotalBytes: uint64(fs.size)}, nil
}

// TestReclaim fills a disk with random keys, and overwrites a third of them with tombstones. Their space must come back
// without further writes, although the live data is much larger than the free space, and the disk must never run out.
func TestReclaim(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const minFree = 16 << 20
		small := &smallFS{FS: vfs.NewMem(), size: 80 << 20}
		small.leastFree.Store(small.size)
		fs := errorfs.Wrap(small, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind == errorfs.OpFileSyncData {
				_, _ = small.GetDiskUsage(dir)
			}
			return nil
		}))
		log, err := Open(dir, Options{FS: fs, MinFree: minFree})
		must(t, err)
		a, want, position := begin(t, log)
		write := func(key, value []byte) {
			position++
			a.Append(false, []core.Record{{Key: []byte("c"), Value: []byte{1}}, {Key: key, Value: value}, {Key: []byte("x"), Value: []byte{1}}}, position)
			must(t, a.wait(position))
			want[string(key)], want["c"], want["x"] = string(value), "\x01", "\x01"
			synctest.Wait()
		}
		free := func() uint64 {
			free, _, err := a.Space()
			must(t, err)
			return free
		}
		random := rand.NewChaCha8([32]byte{})
		var keys [][]byte
		for free() >= minFree {
			key, value := core.VersionRecordKey(fmt.Sprint(random.Uint64())), make([]byte, 50_000)
			_, _ = random.Read(value) // never fails
			write(key, value)
			keys = append(keys, key)
		}
		for _, key := range keys[:len(keys)/3] {
			write(key, []byte("tombstone"))
		}
		live := uint64(len(keys)-len(keys)/3) * 50_000
		for begin := time.Now(); free()+live < uint64(small.size)-minFree/2; time.Sleep(time.Second) {
			if time.Since(begin) > 5*time.Minute {
				t.Fatalf("%d of %d bytes are free, and %d are live", free(), small.size, live)
			}
		}
		mustClose(t, a)
		if least := small.leastFree.Load(); least <= 0 {
			t.Errorf("the free space fell to %d bytes", least)
		}
		got, err := restore(Options{FS: fs})
		must(t, err)
		for key, value := range want {
			if got[key] != value {
				t.Fatalf("the record %q has %d bytes, want %d", key, len(got[key]), len(value))
			}
		}
	})
}

// crampedFS reports a fixed amount of free space.
type crampedFS struct {
	vfs.FS
	free atomic.Uint64
}

func (fs *crampedFS) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: fs.free.Load(), TotalBytes: 1 << 30}, nil
}

// TestCompactionLeavesRoom lets compactions run out of space for a minute. They must neither halt the log nor hide the
// space that is left for deletions.
func TestCompactionLeavesRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := &crampedFS{FS: vfs.NewMem()}
		fs.free.Store(1 << 20)
		log, err := Open(dir, Options{FS: fs, MinFree: 16 << 20})
		must(t, err)
		a, _, _ := begin(t, log)
		value := make([]byte, 200_000)
		_, _ = rand.NewChaCha8([32]byte{}).Read(value) // never fails
		for position := core.Position(1); position <= 4; position++ {
			a.Append(false, []core.Record{{Key: []byte("key"), Value: value}}, position)
			must(t, a.wait(position))
			must(t, a.store.db.Flush())
		}
		time.Sleep(time.Minute + retryInterval/2)
		if free, _, err := a.Space(); err != nil || free != 1<<20 || a.store.err() != nil || a.store.sublevels() < 2 {
			t.Errorf("%d bytes free, %d sublevels, errors %v and %v", free, a.store.sublevels(), err, a.store.err())
		}
		fs.free.Store(1 << 29)
		time.Sleep(time.Minute)
		if n := a.store.sublevels(); n > 1 {
			t.Errorf("%d sublevels are left with enough space", n)
		}
		mustClose(t, a)
	})
}
