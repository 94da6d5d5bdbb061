package disk

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core"
	_ "github.com/sequitur-kv/sequitur/internal/test/seeded"
)

const dir = "/data"

// fataler is the common subset of testing.T and rapid.T.
type fataler interface {
	Helper()
	Fatal(args ...any)
	Fatalf(format string, args ...any)
}

// appender is an open log whose progress can be waited for.
type appender struct {
	*Log
	mu       sync.Mutex
	changed  sync.Cond
	position core.Position
	advances int // calls of the advanced callback
	err      error
}

func open(t fataler, fs vfs.FS) (*appender, map[string]string, core.Position) {
	t.Helper()
	log, err := Open(dir, Options{FS: fs})
	if err != nil {
		t.Fatal(err)
	}
	return begin(t, log)
}

func begin(t fataler, log *Log) (*appender, map[string]string, core.Position) {
	t.Helper()
	records, position, err := log.Restore()
	if err != nil {
		t.Fatal(err)
	}
	a := &appender{Log: log, position: position}
	a.changed.L = &a.mu
	log.Start(func(position core.Position, err error) {
		a.mu.Lock()
		defer a.mu.Unlock()
		if err == nil {
			a.position = position
			a.advances++
		} else if a.err == nil {
			a.err = err
		}
		a.changed.Broadcast()
	})
	return a, content(t, records), position
}

// wait blocks until position is durable or the log fails.
func (a *appender) wait(position core.Position) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	for a.position < position && a.err == nil {
		a.changed.Wait()
	}
	return a.err
}

func (a *appender) reached() core.Position {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.position
}

func content(t fataler, records []core.Record) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, r := range records {
		if _, twice := all[string(r.Key)]; twice {
			t.Fatalf("record %q is there twice", r.Key)
		}
		all[string(r.Key)] = string(r.Value)
	}
	return all
}

func mustClose(t fataler, log interface{ Close() error }) {
	t.Helper()
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
}

// TestCrash is a state machine test. After a crash that keeps any part of the unsynced data, the log must equal its
// state at some position no earlier than the last one reported durable.
func TestCrash(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		fs := vfs.NewCrashableMem()
		log, state, position := open(t, fs)
		states := []map[string]string{state} // by position
		last := func() map[string]string { return states[len(states)-1] }
		reopen := func(on *vfs.MemFS, from core.Position) {
			fs = on
			log, state, position = open(t, fs)
			if position < from || int(position) >= len(states) || !maps.Equal(state, states[position]) {
				t.Fatalf("durable up to %d, restored %v at %d of %v", from, state, position, states)
			}
			states = states[:position+1]
		}
		key := rapid.SampledFrom([]string{"a", "b", "c", "cc", "d", "dd", "i", "i\x00", "i\xFF", "j", "\xFE"})
		ejects := rapid.Bool().Draw(t, "ejects")
		t.Repeat(map[string]func(*rapid.T){
			"append": func(t *rapid.T) {
				if ejects {
					log.LimitResident(1)
				}
				next := maps.Clone(last())
				forget := rapid.IntRange(0, 4).Draw(t, "forget") == 0
				if forget {
					maps.DeleteFunc(next, func(key, _ string) bool { return !ejects || !core.SurvivesForget([]byte(key)) })
				}
				var records []core.Record
				for range rapid.IntRange(0, 4).Draw(t, "records") {
					key, value := key.Draw(t, "key"), strings.Repeat("v", rapid.IntRange(0, 3).Draw(t, "size"))
					records = append(records, core.Record{Key: []byte(key), Value: []byte(value)})
					if next[key] = value; value == "" {
						delete(next, key)
					}
				}
				states = append(states, next)
				position++
				log.Append(forget, records, position)
			},
			"wait": func(t *rapid.T) {
				if err := log.wait(position); err != nil {
					t.Fatal(err)
				}
			},
			"crash": func(t *rapid.T) {
				durable := log.reached()
				crashed := fs.CrashClone(vfs.CrashCloneCfg{
					UnsyncedDataPercent: rapid.SampledFrom([]int{0, 50, 100}).Draw(t, "percent"),
					RNG:                 rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0)),
				})
				mustClose(t, log)
				reopen(crashed, durable)
			},
			"restart": func(t *rapid.T) {
				mustClose(t, log)
				reopen(fs, position)
			},
		})
		mustClose(t, log)
	})
}

// TestFailure fails every write from the n-th on. The log must report the error, keep all durable data, and remain
// closable.
func TestFailure(t *testing.T) {
	causes := []error{syscall.ENOSPC, syscall.EIO, syscall.EACCES}
	inParallel(40, func(n int64) { // every write, each with one of the causes
		cause := causes[n%int64(len(causes))]
		memory := vfs.NewMem()
		log, _, _ := open(t, memory)
		log.Append(false, []core.Record{{Key: []byte("1"), Value: []byte("1")}}, 1)
		mustClose(t, log)

		var done atomic.Int64
		durable, err := appendUntilFailure(t, onWrites(memory, func(errorfs.Op) error {
			if done.Add(1) > n {
				return cause
			}
			return nil
		}), 1)
		if !errors.Is(err, cause) || errors.Is(err, ErrCorrupt) {
			t.Errorf("from write %d on %v: %v", n, cause, err)
		}
		log, state, position := open(t, memory)
		if position < durable || len(state) != int(position) {
			t.Errorf("from write %d on %v: durable up to %d, restored %d records at %d", n, cause, durable, len(state), position)
		}
		mustClose(t, log)
	})
}

// onWrites returns a file system that calls f before each modification.
func onWrites(fs vfs.FS, f func(op errorfs.Op) error) vfs.FS {
	return errorfs.Wrap(fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind.ReadOrWrite() == errorfs.OpIsWrite && op.Kind != errorfs.OpFileClose {
			return f(op)
		}
		return nil
	}))
}

// untilExit returns a file system whose modifications block forever after exit is called, as if the process had ended.
// A database that is abandoned after a fatal error would otherwise retry its flush during all remaining tests.
func untilExit(fs vfs.FS) (_ vfs.FS, exit func()) {
	var exited atomic.Bool
	return onWrites(fs, func(errorfs.Op) error {
		if exited.Load() {
			select {}
		}
		return nil
	}), func() { exited.Store(true) }
}

// inParallel calls f concurrently for each number below n, because each failing store takes time to give up.
func inParallel(n int64, f func(i int64)) {
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() { f(i) })
	}
	all.Wait()
}

// TestFailureBetweenFiles fails every write from the n-th on, for n up to and beyond Pebble's first log rotation.
func TestFailureBetweenFiles(t *testing.T) {
	const writes = 90
	var between atomic.Int64 // runs that failed after a second file was created
	inParallel(writes, func(n int64) {
		memory := vfs.NewMem()
		var done, logs atomic.Int64
		durable, err := appendUntilFailure(t, onWrites(memory, func(op errorfs.Op) error {
			if done.Add(1) > n {
				return syscall.ENOSPC
			}
			if (op.Kind == errorfs.OpCreate || op.Kind == errorfs.OpReuseForWrite) && strings.HasSuffix(op.Path, ".log") {
				logs.Add(1)
			}
			return nil
		}), 64<<10)
		if !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("from write %d on: %v", n, err)
		}
		if logs.Load() > 1 {
			between.Add(1)
		}
		if state, err := restore(Options{FS: memory}); err != nil || len(state) < int(durable) {
			t.Errorf("from write %d on: durable up to %d, restored %d records: %v", n, durable, len(state), err)
		}
	})
	if n := between.Load(); n == 0 || n == writes {
		t.Errorf("%d of %d attempts ended in a second file", n, writes)
	}
}

// appendUntilFailure opens a log and appends values of the given size until the log fails.
func appendUntilFailure(t *testing.T, fs vfs.FS, size int) (durable core.Position, err error) {
	t.Helper()
	fs, exit := untilExit(fs)
	defer exit()
	log, err := Open(dir, Options{FS: fs})
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	if _, durable, err = log.Restore(); err != nil {
		return 0, err
	}
	advanced := make(chan error)
	log.Start(func(_ core.Position, err error) { advanced <- err })
	for {
		log.Append(false, []core.Record{{Key: fmt.Append(nil, durable+1), Value: bytes.Repeat([]byte{'1'}, size)}}, durable+1)
		if err := <-advanced; err != nil {
			return durable, err
		}
		durable++
	}
}
