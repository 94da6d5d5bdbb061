package disk

import (
	"bytes"
	"errors"
	"log/slog"
	"maps"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/sequitur-kv/sequitur/core"
)

// faultyLog is a log whose file system can fail to create tables. It captures the log output.
type faultyLog struct {
	*appender
	cause  atomic.Pointer[syscall.Errno] // nil: no failure
	tables atomic.Int64                  // attempts to create one
	logged bytes.Buffer                  // read only while nothing is logging
}

// largeFS is a file system with plenty of space.
type largeFS struct{ vfs.FS }

func (largeFS) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: 1 << 40, TotalBytes: 1 << 41, UsedBytes: 1 << 40}, nil
}

func newFaultyLog(t *testing.T) *faultyLog {
	l := new(faultyLog)
	fs := onWrites(largeFS{vfs.NewMem()}, func(op errorfs.Op) error {
		if op.Kind == errorfs.OpCreate && strings.HasSuffix(op.Path, ".sst") {
			l.tables.Add(1)
			if cause := l.cause.Load(); cause != nil {
				return *cause
			}
		}
		return nil
	})
	log, err := Open(dir, Options{FS: fs, Logger: slog.New(slog.NewTextHandler(&l.logged, nil))})
	must(t, err)
	l.appender, _, _ = begin(t, log)
	l.Append(false, []core.Record{{Key: []byte("k"), Value: []byte("v")}}, 1)
	must(t, l.wait(1))
	return l
}

// failFlush starts a flush that fails with cause.
func (l *faultyLog) failFlush(t *testing.T, cause syscall.Errno) {
	t.Helper()
	l.cause.Store(&cause)
	_, err := l.store.db.AsyncFlush()
	must(t, err)
}

// free returns the free space that the log reports.
func (l *faultyLog) free(t *testing.T) uint64 {
	t.Helper()
	free, _, err := l.Space()
	must(t, err)
	return free
}

// TestNoRoomForTables fails file creation for lack of space although the file system reports free bytes. The log must
// report no free space until a file can be created again, and must limit its retries and log lines.
func TestNoRoomForTables(t *testing.T) {
	for _, cause := range []syscall.Errno{syscall.ENOSPC, syscall.EDQUOT} {
		synctest.Test(t, func(t *testing.T) {
			l := newFaultyLog(t)
			if l.free(t) == 0 {
				t.Error("there is no room at first")
			}
			l.failFlush(t, cause)
			const minutes = 5
			time.Sleep(minutes * time.Minute)
			if free := l.free(t); free != 0 {
				t.Errorf("%v: %d bytes are free", cause, free)
			}
			synctest.Wait()
			if n := l.tables.Load(); n < minutes*30 || n > minutes*60+1 {
				t.Errorf("%v: %d attempts in %d minutes", cause, n, minutes)
			}
			if lines := strings.Count(l.logged.String(), "\n"); lines < 2 || lines > minutes+1 || !strings.Contains(l.logged.String(), cause.Error()) {
				t.Errorf("%v: in %d minutes:\n%s", cause, minutes, &l.logged)
			}
			l.cause.Store(nil)
			time.Sleep(2 * retryInterval)
			if l.free(t) == 0 {
				t.Errorf("%v: there is no room when it has passed", cause)
			}
			l.Append(false, []core.Record{{Key: []byte("k"), Value: []byte("w")}}, 2)
			must(t, l.wait(2))
			mustClose(t, l)
		})
	}
}

// TestTablesFail checks that a persistent failure to create tables ends the log after a timeout and reports the
// cause, and that transient failures never do, however often they occur.
func TestTablesFail(t *testing.T) {
	for _, cause := range []syscall.Errno{syscall.EMFILE, syscall.EIO} {
		synctest.Test(t, func(t *testing.T) {
			l := newFaultyLog(t)
			for position := core.Position(2); position < 5; position++ {
				l.failFlush(t, cause)
				time.Sleep(failureTimeout / 2)
				l.cause.Store(nil)
				time.Sleep(failureTimeout)
				l.Append(false, []core.Record{{Key: []byte("k"), Value: []byte("w")}}, position)
				must(t, l.wait(position))
			}
			l.failFlush(t, cause)
			time.Sleep(failureTimeout + 2*retryInterval)
			if err := l.wait(100); !errors.Is(err, cause) || errors.Is(err, ErrCorrupt) {
				t.Errorf("%v: %v", cause, err)
			}
			if n := l.tables.Load(); n > 40 {
				t.Errorf("%v: %d attempts", cause, n)
			}
			if err := l.Close(); err != nil && !errors.Is(err, cause) {
				t.Errorf("%v: closing: %v", cause, err)
			}
		})
	}
}

// TestThrottleAfterClose checks that retries do not delay closing, but stay slow in a database that was abandoned.
func TestThrottleAfterClose(t *testing.T) {
	for stuck, want := range map[bool]time.Duration{false: 0, true: retryInterval} {
		synctest.Test(t, func(t *testing.T) {
			s := &pebbleStore{ending: make(chan struct{})}
			s.background.err, s.background.last = syscall.EIO, time.Now()
			s.stuck.Store(stuck)
			close(s.ending)
			s.throttleRetry(compactionCategory)
			if waited := time.Since(s.background.last); waited != want {
				t.Errorf("abandoned: %t: waited %v, want %v", stuck, waited, want)
			}
		})
	}
}

// TestSlowDisk checks that a slow sync is logged exactly once.
func TestSlowDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var slow atomic.Bool
		var said bytes.Buffer
		fs := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
			if slow.Load() && op.Kind == errorfs.OpFileSyncData {
				time.Sleep(30 * time.Second)
			}
			return nil
		}))
		log, err := Open(dir, Options{FS: fs, Logger: slog.New(slog.NewTextHandler(&said, nil))})
		must(t, err)
		a, _, _ := begin(t, log)
		slow.Store(true)
		a.Append(false, []core.Record{{Key: []byte("k"), Value: []byte("v")}}, 1)
		must(t, a.wait(1))
		slow.Store(false)
		mustClose(t, a)
		if text := said.String(); strings.Count(text, "the disk is slow") != 1 || strings.Count(text, "\n") != 1 {
			t.Errorf("%q", text)
		}
	})
}

// minimalFS is a file system that cannot preallocate and does not report its size.
type minimalFS struct{ vfs.FS }

type minimalFile struct{ vfs.File }

func (minimalFile) Preallocate(_, _ int64) error { return syscall.ENOTSUP }

func (p minimalFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := p.FS.Create(name, category)
	return minimalFile{f}, err
}

func (p minimalFS) ReuseForWrite(old, name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := p.FS.ReuseForWrite(old, name, category)
	return minimalFile{f}, err
}

func (minimalFS) GetDiskUsage(string) (vfs.DiskUsage, error) { return vfs.DiskUsage{}, nil }

// TestPlainFileSystem checks that writes succeed without preallocation, and that Space fails there regardless of
// MinFree.
func TestPlainFileSystem(t *testing.T) {
	options := Options{FS: minimalFS{vfs.Default}}
	dir := t.TempDir()
	for range 2 {
		log, err := Open(dir, options)
		must(t, err)
		a, _, position := begin(t, log)
		a.Append(false, []core.Record{{Key: []byte("k"), Value: []byte("v")}}, position+1)
		must(t, a.wait(position+1))
		if free, least, err := a.Space(); err == nil {
			t.Errorf("%d bytes are free, of which %d are to be left", free, least)
		}
		mustClose(t, a)
		options.MinFree = 1
	}
}

// TestFirstLogDamaged corrupts one byte of the write-ahead log of a new store and removes the watermark. Restore must
// return all records or fail. (Corruption in the last 32 KiB may look like a torn write.)
func TestFirstLogDamaged(t *testing.T) {
	memory := vfs.NewCrashableMem()
	a, want, _ := open(t, memory)
	for position := core.Position(1); position <= 40; position++ {
		key, value := "k"+string(rune('0'+position)), strings.Repeat("value", 800)
		want[key] = value
		a.Append(false, []core.Record{{Key: []byte(key), Value: []byte(value)}}, position)
		must(t, a.wait(position))
	}
	crashed := cloneFS(memory)
	mustClose(t, a)
	must(t, errors.Join(crashed.Remove(dir+"/"+watermarkName), syncDirectory(crashed, dir)))
	logs := 0
	for _, name := range files(t, crashed, dir+"/"+storeName) {
		path := dir + "/" + storeName + "/" + name
		text := read(t, crashed, path)
		if !strings.HasSuffix(name, ".log") || len(text) == 0 {
			continue
		}
		logs++
		for at := 0; at < len(text)/2; at += max(1, len(text)/50) {
			fs := cloneFS(crashed)
			damaged := bytes.Clone(text)
			damaged[at] ^= 0x55
			write(t, fs, path, damaged)
			if got, err := restore(Options{FS: fs}); !errors.Is(err, ErrCorrupt) && !maps.Equal(got, want) {
				t.Errorf("%s, byte %d of %d: %d of %d records are restored, %v", name, at, len(text), len(got), len(want), err)
			}
		}
	}
	if logs == 0 {
		t.Error("nothing was written")
	}
}
