package disk

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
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
	tier.Slow(t)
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

// TestCompactionLeavesRoom lets compactions run out of space for a minute. They must not halt the log, hide the
// space that is left for deletions, or delay the flushes for which writes wait.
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
		a.Append(false, []core.Record{{Key: []byte("key"), Value: value}}, 5)
		must(t, a.wait(5))
		began := time.Now()
		if must(t, a.store.db.Flush()); time.Since(began) > 0 {
			t.Errorf("a flush took %v", time.Since(began))
		}
		fs.free.Store(1 << 29)
		time.Sleep(time.Minute)
		if n := a.store.sublevels(); n > 1 {
			t.Errorf("%d sublevels are left with enough space", n)
		}
		mustClose(t, a)
	})
}

// TestAbortsAndOtherErrors aborts compactions while flushes fail, and afterwards. That must neither hide a lasting
// failure, nor prolong one that has ended.
func TestAbortsAndOtherErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		repeat := func(s *pebbleStore, errs ...error) {
			for range 2 * failureTimeout / retryInterval {
				for _, err := range errs {
					s.onBackgroundError(err)
				}
				time.Sleep(retryInterval)
			}
		}
		s := &pebbleStore{logger: slog.New(slog.DiscardHandler), failed: make(chan struct{})}
		s.ready.Store(true)
		if repeat(s, syscall.ENOSPC, errNoRoomToCompact); !s.isOutOfSpace() {
			t.Error("an aborted compaction hides an exhausted quota")
		}
		if repeat(s, errNoRoomToCompact); s.isOutOfSpace() || s.err() != nil {
			t.Errorf("after aborted compactions alone, out of space: %t, fatal error: %v", s.isOutOfSpace(), s.err())
		}
		if repeat(s, syscall.EIO, errNoRoomToCompact); !errors.Is(s.err(), syscall.EIO) {
			t.Errorf("the fatal error is %v, want %v", s.err(), syscall.EIO)
		}
	})
}

// abortingFS aborts every compaction, until allows is set.
type abortingFS struct {
	vfs.FS
	allows atomic.Bool
}

func (fs *abortingFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if category == compactionCategory && !fs.allows.Load() {
		return nil, errNoRoomToCompact
	}
	return fs.FS.Create(name, category)
}

// TestReclaimBacklog fills a disk faster than Pebble compacts, so that its next compaction does not fit and is retried
// forever. Keys that are deleted later must still free their space.
func TestReclaimBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const minFree, keys, valueSize = 8 << 20, 100, 160_000
		// The values alone use up the space above minFree, however many log files Pebble keeps.
		fs := &abortingFS{FS: &smallFS{FS: vfs.NewMem(), size: keys*valueSize + minFree}}
		log, err := Open(dir, Options{FS: fs, MinFree: minFree})
		must(t, err)
		a, _, position := begin(t, log)
		defer mustClose(t, a)
		writeAll := func(value []byte) {
			for i := range keys {
				position++
				a.Append(false, []core.Record{{Key: core.VersionRecordKey(fmt.Sprint(i * 37 % keys)), Value: value}}, position)
				must(t, a.wait(position))
				synctest.Wait() // each memtable becomes a sublevel of its own
			}
		}
		freeAfter := func(seconds int) (free uint64) {
			for range seconds {
				time.Sleep(time.Second)
				synctest.Wait() // the compaction is retried at the same instant, and Space is inexact while it runs
				free, _, err = a.Space()
				must(t, err)
			}
			return free
		}
		value := make([]byte, valueSize)
		_, _ = rand.NewChaCha8([32]byte{}).Read(value) // never fails
		writeAll(value)
		fs.allows.Store(true)
		if free := freeAfter(5); free >= minFree || a.store.sublevels() < 4 {
			t.Fatalf("before the deletions, %d bytes are free, with %d sublevels", free, a.store.sublevels())
		}
		writeAll([]byte("tombstone"))
		if free := freeAfter(90); free < 2*minFree {
			t.Errorf("after the deletions, %d bytes are free", free)
		}
	})
}

// TestReclaimStopsFlushing checks that passes which cannot compact do not flush until Pebble stops all writes.
func TestReclaimStopsFlushing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, err := Open(dir, Options{FS: &abortingFS{FS: vfs.NewMem()}, MaxMemory: 64 << 20})
		must(t, err)
		a, _, position := begin(t, log)
		defer mustClose(t, a)
		for a.store.sublevels() < maxSublevels-8 {
			position++
			a.Append(false, []core.Record{{Key: []byte("key"), Value: []byte("tombstone")}}, position)
			must(t, a.wait(position))
			must(t, a.store.db.Flush())
		}
		if err := a.store.compactInRanges(t.Context()); !errors.Is(err, errNoRoomToFlush) {
			t.Errorf("the pass returns %v, want %v", err, errNoRoomToFlush)
		}
	})
}
