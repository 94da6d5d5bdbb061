package disk

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/store"
)

// TestReadDamagedTable reads a damaged, an intact and a deleted record together, and again after the repair.
func TestReadDamagedTable(t *testing.T) {
	withRepairedLog(t, func(t *testing.T, l *repairedLog) {
		name := l.damageTable()
		want := l.stateAt(l.reached())
		records := []core.Record{{Key: []byte("v10")}, {Key: []byte("v13")}, {Key: []byte("v40"), Value: []byte("old")}}
		begin := time.Now()
		err := l.Read(records)
		if err == nil || records[0].Value != nil || string(records[1].Value) != want["v13"] || records[2].Value != nil {
			t.Errorf("got %q and the error %v", records, err)
		}
		if time.Since(begin) > 0 {
			t.Errorf("the read took %v", time.Since(begin))
		}
		time.Sleep(5 * time.Second)
		l.wantRepaired(name)
		if err := l.Read(records); err != nil || string(records[0].Value) != want["v10"] {
			t.Errorf("after the repair, got %q and the error %v", records, err)
		}
	})
}

func TestHungReadBlocksNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hangs atomic.Bool
		released := make(chan struct{})
		l, _, _ := open(t, errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind == errorfs.OpFileReadAt && hangs.Swap(false) {
				<-released
			}
			return nil
		})))
		write := func(key string, position core.Position) {
			l.Append(false, []core.Record{{Key: []byte(key), Value: []byte(key)}}, position)
			must(t, l.wait(position))
			must(t, l.store.db.Flush())
			synctest.Wait()
		}
		write("v1", 1)
		hangs.Store(true)
		result := make(chan error)
		go func() { result <- l.Read([]core.Record{{Key: []byte("v1")}}) }()
		synctest.Wait()

		if l.store.reads.pause() {
			t.Fatal("a repair may close the database during a read")
		}
		write("v2", 2)
		other := []core.Record{{Key: []byte("v2")}}
		if err := l.Read(other); err != nil || string(other[0].Value) != "v2" {
			t.Errorf("another read got %q and the error %v", other, err)
		}
		if err := l.Close(); !errors.Is(err, errReadHangs) {
			t.Errorf("Close returned %v", err)
		}
		if err := l.Read(other); !errors.Is(err, ErrClosed) {
			t.Errorf("a read after Close returned %v", err)
		}
		if _, err := Open(dir, Options{FS: l.fs}); err == nil {
			t.Error("the directory was unlocked while the database is open")
		}
		close(released)
		must(t, <-result)
		mustClose(t, l.store.db)
		mustClose(t, l.store.health) // Pebble has restarted its checks
	})
}

func TestRestoreColdForms(t *testing.T) {
	const count, size = 40, 100_000
	fs := vfs.NewMem()
	l, _, _ := open(t, fs)
	var whole []core.Record
	for i := range count {
		value := `"` + strings.Repeat("v", size) + `"`
		if i%4 == 0 {
			value = "[" + value + "]"
		}
		v := store.Version{Key: fmt.Sprint(100 + i), Value: []byte(value), Dot: causal.Dot{Replica: 1, Seq: 1}}
		v.Context = causal.Pack(causal.Context{Epoch: 1, Clock: 1, Vector: causal.Vector{v.Dot}})
		whole = append(whole, core.Record{Key: core.VersionRecordKey(v.Key), Value: store.AppendVersion(nil, &v)})
	}
	l.Append(false, whole, 1)
	mustClose(t, l)

	for _, test := range []struct {
		name           string
		memory, budget int // in values
		records, cold  int
	}{
		{"all values fit", 100, 41, count, 0},
		{"only the arrays fit", 30, 15, count, 30},
		{"no budget", 30, 0, 0, 0},
		{"the arrays do not fit", 10, 5, 0, 0},
	} {
		log, err := Open(dir, Options{FS: fs, MaxMemory: uint64(test.memory * size)})
		must(t, err)
		log.LimitResident(test.budget * size)
		records, _, err := log.Restore()
		cold := 0
		for i, r := range records {
			if r.Matches(whole[i].Value) {
				cold++
			} else if string(r.Value) != string(whole[i].Value) {
				t.Errorf("%s: record %d has changed", test.name, i)
			}
		}
		isTooLarge := err != nil && strings.Contains(err.Error(), "raise --max-memory")
		if len(records) != test.records || cold != test.cold || isTooLarge != (test.records == 0) {
			t.Errorf("%s: %d records, of which %d are cold, and the error %v", test.name, len(records), cold, err)
		}
		mustClose(t, log)
	}
}
