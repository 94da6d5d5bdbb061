package disk

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

func coldIfPossible(r core.Record) core.Record {
	cold := r.AppendCold(nil)
	if cold != nil {
		r.Value = cold
	}
	return r
}

// addColdTable writes a table with the keys "vcN", whose values fill a block each. It returns the table's name.
func (l *repairedLog) addColdTable(numbers ...int) string {
	position := l.appendedPosition() + 1
	state := maps.Clone(l.stateAt(position - 1))
	dot := causal.Dot{Replica: 1, Seq: uint64(position)}
	var records []core.Record
	for _, n := range numbers {
		value := bytes.Repeat([]byte(`"`), 5000)
		_, _ = rand.NewChaCha8([32]byte{byte(n), byte(position)}).Read(value[1:]) // never fails
		v := store.Version{Key: fmt.Sprint("c", n), Dot: dot, Context: causal.Pack(causal.Context{Vector: causal.Vector{dot}}), Value: value}
		r := core.Record{Key: core.VersionRecordKey(v.Key), Value: store.AppendVersion(nil, &v)}
		state[string(r.Key)] = string(r.Value)
		records = append(records, r)
	}
	l.states = append(l.states, state)
	l.Append(false, records, position)
	l.flush()
	return l.file(".sst", true)
}

// damageValue flips a bit of the current value of key in a table.
func (l *repairedLog) damageValue(name, key string) {
	value := l.stateAt(l.appendedPosition())[key]
	l.flip(name, bytes.Index(read(l.t, l.mem, l.path(name)), []byte(value[1000:1100])), 1)
}

// wantLost checks that the repair has reported count lost records, and makes the model expect them on disk.
func (l *repairedLog) wantLost(count int) {
	l.t.Helper()
	state := l.stateAt(l.appendedPosition())
	l.model.Lock()
	defer l.model.Unlock()
	if len(l.lost) != count {
		l.t.Fatalf("lost %q, want %d records", l.lost, count)
	}
	for _, r := range l.lost {
		if !r.IsLost() || !r.Matches([]byte(state[string(r.Key)])) {
			l.t.Fatalf("%q is not the lost form of its record", r)
		}
		state[string(r.Key)] = string(r.Value)
	}
}

// The damaged block is also on Pebble's way to other keys, and an older table has an outdated value of its key.
func TestRepairLosesOnlyDamagedValue(t *testing.T) {
	withRepairedLog(t, func(t *testing.T, l *repairedLog) {
		l.addColdTable(1, 2, 3, 4, 5, 6)
		must(t, l.store.db.Compact(t.Context(), positionKey, recordsEnd, false))
		name := l.addColdTable(1, 4, 7)
		l.damageValue(name, "vc4")
		begin := time.Now()
		if err := l.Read([]core.Record{{Key: []byte("vc4")}}); err == nil || time.Since(begin) > 0 {
			t.Fatalf("the read returned %v after %v", err, time.Since(begin))
		}
		time.Sleep(minRepairPause / 2)
		l.wantLost(1)
		l.wantRepaired(name)

		name = l.file("/MANIFEST", true) // the next repair keeps the lost record
		l.flip(name, 10, 1)
		l.check()
		l.wantRepaired(name)
	})
}

func TestRepairReadsPastDamagedIndex(t *testing.T) {
	withRepairedLog(t, func(t *testing.T, l *repairedLog) {
		l.addColdTable(1, 2, 3, 4, 5, 6)
		must(t, l.store.db.Compact(t.Context(), positionKey, recordsEnd, false))
		name := l.addColdTable(1, 4, 7)
		table := read(t, l.mem, l.path(name))
		last := l.stateAt(l.appendedPosition())["vc7"]
		const trailerBytes = 50
		for at := bytes.Index(table, []byte(last[1000:])) + len(last[1000:]) + trailerBytes; at < len(table); at++ {
			l.flip(name, at, 1)
		}
		if l.Read([]core.Record{{Key: []byte("vc2")}}) == nil {
			t.Fatal("Pebble can read past the damaged table")
		}
		l.check()
		l.wantLost(0)
		l.wantRepaired(name)
	})
}

func TestRepairRetriesFailedReads(t *testing.T) {
	for _, test := range []struct {
		err      syscall.Errno
		duration time.Duration
		lost     int
	}{
		{syscall.EIO, deviceErrorTimeout / 2, 0},
		{syscall.EIO, 2 * deviceErrorTimeout, 3},
		{syscall.ENOMEM, 2 * deviceErrorTimeout, 0},
	} {
		withRepairedLog(t, func(t *testing.T, l *repairedLog) {
			name := l.addColdTable(1, 2, 3)
			end := time.Now().Add(test.duration)
			l.onOperation(func(op errorfs.Op) error {
				if op.Kind == errorfs.OpFileReadAt && op.Path == l.path(name) && time.Now().Before(end) {
					return &os.PathError{Op: "read", Path: op.Path, Err: test.err}
				}
				return nil
			})
			l.onTableDamage(name, errChanged)
			time.Sleep(test.duration + 2*minRepairPause)
			l.wantLost(test.lost)
			l.wantRepaired(name)
		})
	}
}

// While the repair waits for a cold value, commits replace, delete or forget one that it has read, and a damaged one.
func TestCommitsDuringColdRead(t *testing.T) {
	for _, changes := range []string{"vc1 -vc2", "-vc1 vc2", "vnew"} {
		withRepairedLog(t, func(t *testing.T, l *repairedLog) {
			name := l.addColdTable(1, 2, 3)
			l.damageValue(name, "vc2")
			var hasWaited atomic.Bool
			resume := make(chan struct{})
			l.onOperation(func(op errorfs.Op) error {
				isThirdBlock := op.Kind == errorfs.OpFileReadAt && op.Offset/5000 == 2
				if isThirdBlock && isInReadValue() && !hasWaited.Swap(true) {
					<-resume
				}
				return nil
			})
			if !l.check().Checking {
				t.Fatal("the repair has not waited")
			}
			must(t, l.wait(l.change(changes == "vnew", strings.Fields(changes)...)))
			close(resume)
			time.Sleep(minRepairPause)
			l.wantLost(0)
			l.wantRepaired(name)
		})
	}
}

// The damage blocks all compactions, and the repair is slow.
func TestRepairUnderBacklog(t *testing.T) {
	tier.Slow(t)
	withRepairedLog(t, func(t *testing.T, l *repairedLog) {
		name := l.addColdTable(1, 2, 3)
		l.damageValue(name, "vc2")
		resume := make(chan struct{})
		l.onOperation(func(op errorfs.Op) error {
			if op.Kind == errorfs.OpFileReadAt && op.Offset/5000 == 2 && isInReadValue() {
				<-resume
			}
			return nil
		})
		l.check()
		for range maxSublevels + 2 {
			l.change(false, "vc2")
			l.flush()
		}
		l.change(false, "-v"+strings.Repeat("k", pacingBytes))
		synctest.Wait()
		if l.store.sublevels() <= maxSublevels || len(l.turn) > 0 {
			t.Errorf("%d sublevels, and %d commits keep the repair waiting", l.store.sublevels(), len(l.turn))
		}
		close(resume)
		time.Sleep(minRepairPause)
		l.wantRepaired(name)
	})
}
