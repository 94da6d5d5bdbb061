package disk

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
)

// replica returns the records of a member with the given keys, which has copied its shard if whole is set.
func replica(whole bool, keys ...string) []core.Record {
	c := view.InitialConfiguration(view.BootstrapProposal{ShardCount: 1, Founders: []view.InitialMember{{Address: "n", Life: 1}}})
	var complete shard.Set
	if whole {
		complete = shard.All()
	}
	records := []core.Record{
		{Key: []byte("g"), Value: view.AppendConfiguration(nil, c)}, {Key: []byte("l"), Value: codec.AppendFixed64(nil, 1)},
		{Key: []byte("s"), Value: causal.AppendCoverage(shard.AppendSet([]byte{0}, &complete), nil)},
	}
	for _, key := range keys {
		dot := causal.Dot{Replica: 1, Seq: 1}
		v := store.Version{Key: key, Dot: dot, Context: causal.Pack(causal.Context{Clock: 1, Vector: causal.Vector{dot}}), Value: []byte("1")}
		records = append(records, core.Record{Key: core.VersionRecordKey(key), Value: store.AppendVersion(nil, &v)})
	}
	return records
}

// startOver begins a new incarnation with the given records, and waits until they are durable.
func (a *appender) startOver(records []core.Record) error {
	position := a.reached() + 1
	a.Append(true, records, position)
	return a.wait(position)
}

// becomeReady reports readiness as often as a removal needs, and waits for that.
func (a *appender) becomeReady(servesShard bool) {
	a.NoteReady(servesShard)
	a.NoteReady(servesShard)
	a.reading.Wait()
}

// keysAside returns the keys of each copy that is set aside, oldest first.
func keysAside(t *testing.T, l *Log) string {
	t.Helper()
	copies, err := l.listCopies()
	must(t, err)
	var all [][]string
	for _, name := range copies {
		s, err := openPebbleStore(l, name, forReading)
		must(t, err)
		var keys []string
		for record, err := range recordsFrom(s.db, core.VersionRecordKey("")) {
			must(t, err)
			keys = append(keys, string(record.Key[1:]))
		}
		must(t, s.close())
		all = append(all, keys)
	}
	return fmt.Sprint(all)
}

func wantAside(t *testing.T, log *appender, want string) {
	t.Helper()
	if got := keysAside(t, log.Log); got != want {
		t.Fatalf("the keys that are set aside are %s, want %s", got, want)
	}
}

func TestIncarnationsInARow(t *testing.T) {
	fs := vfs.NewMem()
	log, _, _ := open(t, fs)
	for _, step := range []struct {
		next  []core.Record
		aside string
	}{
		{replica(true, "a", "b"), "[]"}, {replica(false), "[[a b]]"}, {replica(false, "c"), "[[a b]]"}, {replica(false, "d"), "[[a b] [c]]"},
		{replica(true, "a", "e"), "[[a b] [d]]"}, {replica(true, "f"), "[[a b] [a e]]"}, {replica(true, "a", "b", "e", "f"), "[[a b] [a e] [f]]"},
	} {
		must(t, log.startOver(step.next))
		wantAside(t, log, step.aside)
	}
	mustClose(t, log)
	log, _, _ = open(t, fs)
	defer mustClose(t, log)
	log.becomeReady(false)
	wantAside(t, log, "[[a b] [a e] [f]]")
	log.becomeReady(true)
	if names := files(t, fs, dir); !slices.Equal(names, []string{lockName, watermarkName, markerName, storeName}) {
		t.Errorf("after the replacement, the directory has %v", names)
	}
}

func TestReplacementWithoutTheKeys(t *testing.T) {
	log, _, _ := open(t, vfs.NewMem())
	defer mustClose(t, log)
	must(t, log.startOver(replica(true, "a", "b")))
	must(t, log.startOver(replica(true, "a", "c"))) // the shard has started from a partial copy
	if log.SetAsideProblem(false) != "" || log.SetAsideProblem(true) == "" {
		t.Error("a copy that waits must be a problem only if the disk is full")
	}
	log.becomeReady(true)
	wantAside(t, log, "[[a b]]")
	if text := log.SetAsideProblem(false); !strings.Contains(text, incarnationPrefix+"1") {
		t.Errorf("the problem is %q, want the name of the copy", text)
	}
	must(t, log.fs.RemoveAll(log.path(incarnationPrefix+"1")))
	if log.becomeReady(true); log.SetAsideProblem(false) != "" {
		t.Error("the problem outlasts the copy")
	}
}

func TestUnsyncedRecordsAreSetAside(t *testing.T) {
	log, _, _ := open(t, vfs.NewMem())
	defer mustClose(t, log)
	log.Postpone()
	log.Append(false, replica(true, "a"), 1)
	log.Append(true, replica(false), 2)
	must(t, log.wait(2))
	wantAside(t, log, "[[a]]")
}

// withTable returns a directory with the key a in a table. Reopening it flushes the write-ahead log.
func withTable(t *testing.T) *vfs.MemFS {
	fs := vfs.NewCrashableMem()
	log, _, _ := open(t, fs)
	must(t, log.startOver(replica(true, "a")))
	mustClose(t, log)
	log, _, _ = open(t, fs)
	mustClose(t, log)
	return fs
}

// TestCrashWhileSettingAside crashes before each modification, from the start of an incarnation until its predecessor
// is removed. The keys must always be in the store or in a readable copy.
func TestCrashWhileSettingAside(t *testing.T) {
	fs := &crashFS{MemFS: withTable(t)}
	random := rand.New(rand.NewPCG(1, 2))
	var mu sync.Mutex
	var crashes []*vfs.MemFS
	var recording atomic.Bool
	log, _, _ := open(t, onWrites(fs, func(errorfs.Op) error {
		mu.Lock()
		defer mu.Unlock()
		if recording.Load() {
			crashes = append(crashes, fs.CrashClone(vfs.CrashCloneCfg{}), fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: random}))
		}
		return nil
	}))
	log.Append(false, replica(true, "b"), 2)
	must(t, log.wait(2))
	recording.Store(true)
	must(t, log.startOver(replica(false)))
	log.Append(false, replica(true, "a", "b"), 4)
	must(t, log.wait(4))
	log.becomeReady(true)
	recording.Store(false)
	wantAside(t, log, "[]")
	mustClose(t, log)

	outcomes := map[string]bool{}
	for _, crashed := range crashes {
		log, records, _ := open(t, crashed)
		outcomes[fmt.Sprintf("%t %s", records["va"] != "" && records["vb"] != "", keysAside(t, log.Log))] = true
		if slices.Contains(files(t, crashed, dir), scratchName) {
			t.Errorf("a restart has left %s", scratchName)
		}
		mustClose(t, log)
	}
	if got := slices.Sorted(maps.Keys(outcomes)); !slices.Equal(got, []string{"false [[a b]]", "true [[a b]]", "true []"}) {
		t.Errorf("whether the store has the keys, and the keys that are set aside: %q", got)
	}
}

func TestSetAsideWithoutHardLinks(t *testing.T) {
	for _, cause := range []error{syscall.EPERM, syscall.ENOSYS} {
		var links atomic.Int32
		log, _, _ := open(t, onWrites(withTable(t), func(op errorfs.Op) error {
			if op.Kind != errorfs.OpLink {
				return nil
			}
			links.Add(1)
			return cause
		}))
		must(t, log.startOver(replica(false)))
		if wantAside(t, log, "[[a]]"); links.Load() == 0 {
			t.Error("no link was attempted")
		}
		mustClose(t, log)
	}
}

func TestNoSpaceToSetAside(t *testing.T) {
	fs := withTable(t)
	log, _, _ := open(t, onWrites(fs, func(op errorfs.Op) error {
		if op.Kind == errorfs.OpCreate && strings.Contains(op.Path, scratchName) && strings.HasSuffix(op.Path, ".log") {
			return syscall.ENOSPC
		}
		return nil
	}))
	if err := log.startOver(replica(false)); !errors.Is(err, syscall.ENOSPC) || !strings.Contains(err.Error(), "cannot set its old data aside") {
		t.Errorf("got %v", err)
	}
	_ = log.Close() // it may repeat the error
	if records, err := restore(Options{FS: fs}); err != nil || records["va"] == "" {
		t.Errorf("the store has lost its key: %v", err)
	}
}
