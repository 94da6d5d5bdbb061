package disk

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/base/diskcheck"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// crashFS keeps CrashClone away from two methods of MemFS that take its read lock twice, and would deadlock.
type crashFS struct {
	*vfs.MemFS
	mu sync.Mutex
}

func (fs *crashFS) CrashClone(config vfs.CrashCloneCfg) *vfs.MemFS {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	return fs.MemFS.CrashClone(config)
}

func (fs *crashFS) Link(old, name string) error {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	return fs.MemFS.Link(old, name)
}

func (fs *crashFS) ReuseForWrite(old, name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	return fs.MemFS.ReuseForWrite(old, name, category)
}

// repairedLog is a log with a model of the machine, which is the source of its repairs. It runs in a synctest bubble.
type repairedLog struct {
	*appender
	t    *testing.T
	mem  *crashFS
	disk *crampedFS
	hook atomic.Pointer[func(errorfs.Op) error] // called before each operation of the file system

	model    sync.Mutex
	states   []map[string]string // by position
	random   *rand.Rand
	isBusy   bool // records change around each batch of the source
	lost     []core.Record
	supplied int // records that the source has returned
}

// withRepairedLog runs f on a log whose tables hold all kinds of records, and deletions of records in other tables.
func withRepairedLog(t *testing.T, f func(*testing.T, *repairedLog)) {
	synctest.Test(t, func(t *testing.T) {
		l := &repairedLog{t: t, states: []map[string]string{{}}, random: rand.New(rand.NewPCG(1, 2))}
		l.mem = &crashFS{MemFS: vfs.NewCrashableMem()}
		l.onOperation(func(errorfs.Op) error { return nil })
		l.disk = &crampedFS{FS: errorfs.Wrap(l.mem, errorfs.InjectorFunc(func(op errorfs.Op) error { return (*l.hook.Load())(op) }))}
		l.disk.free.Store(1 << 30)
		log, err := Open(dir, Options{FS: l.disk, MaxMemory: 64 << 20})
		must(t, err)
		must(t, log.SetProtections([]string{"client-tls"}))
		log.RepairFrom(l)
		l.appender, _, _ = begin(t, log)
		defer func() { mustClose(t, log) }()
		l.change(false, "a", "hvote", "hentry1", "hentry2", "x1")
		for i := range 40 {
			l.change(false, fmt.Sprint("v", 10+i))
		}
		l.flush()
		must(t, l.store.db.Compact(t.Context(), positionKey, recordsEnd, false))
		l.change(false, "-v11", "v12", "-v19", "-hentry1", "hvote")
		l.flush()
		must(t, l.wait(l.change(false, "v13", "-v40")))
		f(t, l)
	})
}

func (l *repairedLog) onOperation(f func(errorfs.Op) error) { l.hook.Store(&f) }

// change appends new values of keys. A leading minus deletes a key.
func (l *repairedLog) change(forget bool, keys ...string) core.Position {
	l.model.Lock()
	defer l.model.Unlock()
	position := core.Position(len(l.states))
	state := maps.Clone(l.states[position-1])
	if forget {
		clear(state)
	}
	var records []core.Record
	for _, key := range keys {
		key, isDeletion := strings.CutPrefix(key, "-")
		state[key] = fmt.Sprintf("%0200d", position)
		if isDeletion {
			delete(state, key)
		}
		records = append(records, core.Record{Key: []byte(key), Value: []byte(state[key])})
	}
	l.states = append(l.states, state)
	l.Append(forget, records, position)
	return position
}

func (l *repairedLog) stateAt(position core.Position) map[string]string {
	l.model.Lock()
	defer l.model.Unlock()
	return l.states[position]
}

func (l *repairedLog) flush() {
	must(l.t, l.wait(l.appendedPosition()))
	must(l.t, l.store.db.Flush())
	synctest.Wait()
}

func (l *repairedLog) Repaired(lost []core.Record) {
	l.model.Lock()
	defer l.model.Unlock()
	l.lost = lost
}

func (l *repairedLog) Scan(from, to []byte) func() ([]core.Record, bool, error) {
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(l.stateAt(l.appendedPosition()))), func(key string) bool {
		return key < string(from) || key >= string(to) || !core.IsScannedRecord([]byte(key))
	})
	return func() (records []core.Record, done bool, err error) {
		batch := keys[:min(4, len(keys))]
		keys = keys[len(batch):]
		if l.isBusy && len(batch) > 0 {
			l.change(false, batch[0], "hvote", fmt.Sprint("-v", 10+l.random.IntN(40)))
			defer l.change(false, batch[len(batch)-1], fmt.Sprint("v", 10+l.random.IntN(50)))
		}
		for _, key := range batch {
			if value, ok := l.stateAt(l.appendedPosition())[key]; ok {
				records = append(records, coldIfPossible(core.Record{Key: []byte(key), Value: []byte(value)}))
			}
		}
		l.supplied += len(records)
		return records, len(keys) == 0, nil
	}
}

// file returns the oldest or the newest of the files whose names contain part.
func (l *repairedLog) file(part string, newest bool) string {
	tables, err := l.tablesByFile()
	must(l.t, err)
	names := slices.AppendSeq([]string{markerName, watermarkName, protectionsName}, maps.Keys(tables))
	for _, path := range l.store.written.paths() {
		names = append(names, l.nameInStore(path))
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.Contains(name, part) })
	if newest {
		return slices.Max(names)
	}
	return slices.Min(names)
}

// flip durably inverts bits of a file in place.
func (l *repairedLog) flip(name string, offset int, bits byte) {
	f, err := l.mem.OpenReadWrite(l.path(name), vfs.WriteCategoryUnspecified)
	must(l.t, err)
	_, err = f.WriteAt([]byte{read(l.t, l.mem, l.path(name))[offset] ^ bits}, int64(offset))
	must(l.t, errors.Join(err, f.Sync(), f.Close()))
}

func (l *repairedLog) damageTable() string {
	name := l.file(".sst", false)
	l.flip(name, 10, 1)
	return name
}

func (l *repairedLog) check() diskcheck.Status {
	l.CheckNow()
	time.Sleep(5 * time.Second)
	return l.CheckStatus()
}

// wantRepaired checks the status, and that a restart after one more write and a power failure has all records.
func (l *repairedLog) wantRepaired(names ...string) {
	l.t.Helper()
	s := l.CheckStatus()
	if s.Checking || s.Error != "" || len(s.Damaged) > 0 || !slices.Equal(s.Repaired, names) {
		l.t.Fatalf("status %+v, want repairs of %v", s, names)
	}
	must(l.t, l.wait(l.change(false, "vlater")))
	must(l.t, l.restart(l.mem.CrashClone(vfs.CrashCloneCfg{}), l.reached()))
	l.wantNoLeftovers(l.mem)
}

func (l *repairedLog) wantNoLeftovers(fs vfs.FS) {
	names, err := fs.List(dir)
	if err != nil || slices.Contains(names, replacedName) || slices.Contains(names, replacementName) {
		l.t.Fatal(names, err)
	}
}

// restart returns the error of starting from fs. If there is none, fs must hold a state from durable on.
func (l *repairedLog) restart(fs vfs.FS, durable core.Position) error {
	log, err := Open(dir, Options{FS: fs})
	must(l.t, err)
	defer mustClose(l.t, log)
	records, position, err := log.Restore()
	if err != nil {
		return err
	}
	if position < durable || !maps.Equal(content(l.t, records), l.stateAt(position)) {
		l.t.Fatalf("durable up to %d, restored %d records at %d, where the model has %d", durable, len(records), position, len(l.stateAt(position)))
	}
	l.wantNoLeftovers(fs)
	return nil
}

func TestRepairEachFile(t *testing.T) {
	for _, part := range []string{".sst", ".log", "/MANIFEST", "OPTIONS", markerName, watermarkName, protectionsName} {
		for _, how := range []string{"flipped", "removed"} {
			if part == ".log" && how == "removed" {
				continue // see removed_directory.go
			}
			t.Run(part+" "+how, func(t *testing.T) {
				withRepairedLog(t, func(t *testing.T, l *repairedLog) {
					l.isBusy = true
					for range 2 { // the second time, in the files of a repair
						name := l.file(part, true)
						if how == "removed" {
							must(t, l.mem.Remove(l.path(name)))
						} else {
							l.flip(name, 10, 1)
						}
						l.check()
						l.wantRepaired(name)
					}
				})
			})
		}
	}
}

// TestRepairOnlyDamagedRange loses the deletions in the newer of two tables.
func TestRepairOnlyDamagedRange(t *testing.T) {
	withRepairedLog(t, func(t *testing.T, l *repairedLog) {
		name := l.file(".sst", true)
		l.flip(name, 10, 1)
		time.Sleep(2 * minScrubPause)
		l.wantRepaired(name)
		if l.supplied != 8 || l.CheckStatus().UnreviewedAt.IsZero() {
			t.Errorf("rewrote %d records, want the 8 up to v19; status %+v", l.supplied, l.CheckStatus())
		}
	})
}

// TestReadOnlyAfterRepair reads a repaired directory, also as it is between the two renames.
func TestReadOnlyAfterRepair(t *testing.T) {
	withRepairedLog(t, func(t *testing.T, l *repairedLog) {
		name := l.file(".sst", true)
		l.flip(name, 10, 1)
		l.check()
		l.wantRepaired(name)
		path := t.TempDir()
		_, err := vfs.Clone(cloneFS(l.mem.MemFS), vfs.Default, dir, path)
		must(t, err)
		wantRecords := func() {
			d, err := OpenReadOnly(path)
			must(t, err)
			defer mustClose(t, d)
			must(t, d.Databases[0].Damage)
			got := make(map[string]string)
			for r, err := range d.Databases[0].Records(nil) {
				must(t, err)
				got[string(r.Key)] = string(r.Value)
			}
			if !maps.Equal(got, l.stateAt(l.reached())) {
				t.Errorf("read the keys %v", slices.Sorted(maps.Keys(got)))
			}
		}
		wantRecords()
		must(t, os.Rename(path+"/"+storeName, path+"/"+replacementName))
		must(t, os.Mkdir(path+"/"+replacedName, 0o700))
		wantRecords()
	})
}

// TestCheckFindsWhatRestartNeeds flips each bit of a table's footer, and a bit in each other byte.
func TestCheckFindsWhatRestartNeeds(t *testing.T) {
	tier.Slow(t)
	withRepairedLog(t, func(t *testing.T, l *repairedLog) {
		const footerBytes = 53
		name := l.file(".sst", true)
		size := len(read(t, l.mem, l.path(name)))
		for bit := range 8 * size {
			if bit/8 < size-footerBytes && bit%7 != 0 {
				continue
			}
			l.flip(name, bit/8, 1<<(bit%8))
			check := fileCheck{log: l.Log, ctx: t.Context()}
			damage := check.checkTable(name)
			if damage == nil || bit/8 >= size-footerBytes { // a restart must not misread the footer either
				if err := l.restart(cloneFS(l.mem.MemFS), l.reached()); err != nil && damage == nil {
					t.Fatalf("the check misses bit %d of %d: %v", bit, 8*size, err)
				}
			}
			l.flip(name, bit/8, 1<<(bit%8))
		}
		l.flip(name, size-1, 1)
		l.check()
		l.wantRepaired(name)
	})
}

func TestDamageMetByOthers(t *testing.T) {
	readers := map[string]func(*repairedLog) error{
		"compaction": func(l *repairedLog) error {
			must(l.t, l.store.beginRead())
			defer l.store.endRead()
			return l.runReclaimPass(l.t.Context())
		},
		"backup": func(l *repairedLog) error {
			return l.Snapshot(l.t.Context(), func(core.Position) error { return nil }, func(core.Record) error { return nil })
		},
	}
	for reader, readAll := range readers {
		for _, how := range []string{"flipped", "unreadable"} {
			t.Run(reader+" "+how, func(t *testing.T) {
				withRepairedLog(t, func(t *testing.T, l *repairedLog) {
					name := l.damageTable()
					l.onOperation(func(op errorfs.Op) error {
						if how == "unreadable" && op.Kind == errorfs.OpFileReadAt && op.Path == l.path(name) {
							return &os.PathError{Op: "read", Path: op.Path, Err: syscall.EIO}
						}
						return nil
					})
					if err := readAll(l); err == nil || strings.Contains(err.Error(), "--replace-corrupt") {
						t.Fatal(err)
					}
					time.Sleep(minScrubPause / 2)
					l.wantRepaired(name)
					must(t, readAll(l))
				})
			})
		}
	}
}

// TestRepairWaitsForBackup also begins a new incarnation meanwhile.
func TestRepairWaitsForBackup(t *testing.T) {
	withRepairedLog(t, func(t *testing.T, l *repairedLog) {
		name := l.damageTable()
		_ = l.Snapshot(t.Context(), func(core.Position) error {
			if !l.check().Checking {
				t.Error("the database was replaced under a snapshot")
			}
			must(t, l.wait(l.change(true, "l", "vnew")))
			return ErrClosed
		}, nil)
		time.Sleep(time.Second)
		l.wantRepaired(name)
	})
}

func TestRepairOnFullDisk(t *testing.T) {
	for _, how := range []string{"full", "filling", "quota"} {
		t.Run(how, func(t *testing.T) {
			withRepairedLog(t, func(t *testing.T, l *repairedLog) {
				name := l.damageTable()
				l.onOperation(func(op errorfs.Op) error {
					isRepair := op.Kind == errorfs.OpCreate && strings.Contains(op.Path, replacementName)
					if how == "full" || how == "filling" && isRepair {
						l.disk.free.Store(1 << 20)
					} else if isRepair && strings.HasSuffix(op.Path, ".sst") {
						return syscall.ENOSPC
					}
					return nil
				})
				s := l.check()
				if !strings.Contains(s.Error, "space") || !slices.Equal(s.Damaged, []string{name}) {
					t.Fatalf("status %+v", s)
				}
				l.wantNoLeftovers(l.mem)
				must(t, l.wait(l.change(false, "-v30")))
				l.onOperation(func(errorfs.Op) error { return nil })
				l.disk.free.Store(1 << 30)
				time.Sleep(time.Minute)
				l.wantRepaired(name)
			})
		})
	}
}

// TestCrashDuringRepair restarts from the state before each write of a repair, with none, some or all of the unsynced
// data. A restart must either find the damage, or have all durable records. If the report of damage was wrong, it must
// always succeed.
func TestCrashDuringRepair(t *testing.T) {
	tier.Slow(t)
	type crash struct {
		fs      *vfs.MemFS
		durable core.Position
	}
	for _, part := range []string{".sst", "/MANIFEST"} {
		for _, isReal := range []bool{true, false} {
			withRepairedLog(t, func(t *testing.T, l *repairedLog) {
				l.isBusy = true
				name := l.file(part, true)
				must(t, l.watermark.file.Sync())
				if isReal {
					l.flip(name, len(read(t, l.mem, l.path(name)))-3, 1)
				}
				var mu sync.Mutex
				var crashes []crash
				random := rand.New(rand.NewPCG(3, 4))
				l.onOperation(func(op errorfs.Op) error {
					mu.Lock()
					defer mu.Unlock()
					for percent := 0; percent <= 100 && op.Kind.ReadOrWrite() == errorfs.OpIsWrite; percent += 50 {
						durable := l.reached()
						crashes = append(crashes, crash{l.mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: random}), durable})
					}
					return nil
				})
				l.noteDamage(name, errChanged)
				l.check()
				l.onOperation(func(errorfs.Op) error { return nil })
				l.wantRepaired(name)
				for i, c := range crashes {
					_, errStore := c.fs.Stat(l.path(storeName))
					mayFail := isReal && errStore == nil
					if err := l.restart(c.fs, c.durable); err != nil && !(mayFail && errors.Is(err, ErrCorrupt)) {
						t.Fatalf("%s, crash %d of %d: %v", name, i, len(crashes), err)
					}
				}
				t.Logf("%s: %d crashes", name, len(crashes))
			})
		}
	}
}
