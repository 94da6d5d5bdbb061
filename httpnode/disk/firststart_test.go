package disk

import (
	"errors"
	"maps"
	"math/rand/v2"
	"os"
	"sync"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/sequitur-kv/sequitur/core"
)

// collectCrashStates opens a log on fs, which must hold no acknowledged data. Before each write it adds to the map
// the states that a killed process and a power failure would leave.
func collectCrashStates(t *testing.T, fs *vfs.MemFS, to map[string]*vfs.MemFS) {
	t.Helper()
	var mu sync.Mutex
	got, err := restore(Options{FS: onWrites(fs, func(errorfs.Op) error {
		mu.Lock()
		defer mu.Unlock()
		for _, percent := range []int{0, 100} {
			left := fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: rand.New(rand.NewPCG(0, 0))})
			mark, err := readFile(left, dir+"/"+watermarkName)
			if err != nil && !errors.Is(err, os.ErrNotExist) {
				t.Error(err)
			}
			to[left.String()+string(mark)] = left
		}
		return nil
	})})
	if err != nil || len(got) != 0 {
		t.Fatalf("%v %v, of\n%v", got, err, fs)
	}
}

// TestKilledTwice crashes the first and the second start at every write. The third start must succeed.
func TestKilledTwice(t *testing.T) {
	once, twice := map[string]*vfs.MemFS{}, map[string]*vfs.MemFS{}
	collectCrashStates(t, vfs.NewCrashableMem(), once)
	for _, fs := range once {
		collectCrashStates(t, fs, twice)
	}
	for left, fs := range twice {
		if got, err := restore(Options{FS: fs}); err != nil || len(got) != 0 {
			t.Errorf("%v %v, of\n%q", got, err, left)
		}
	}
	if len(once) < 20 || len(twice) <= len(once) {
		t.Errorf("%d ways to end once, %d to end twice", len(once), len(twice))
	}
}

// TestKilledWhileClaiming aborts the first start at each write until the directory is claimed. Data that the second
// start reports as durable must survive a power failure, along with all parent directories.
func TestKilledWhileClaiming(t *testing.T) {
	const dir = "/srv/nodes/first"
	for n, whole := 0, false; !whole; n++ {
		fs := vfs.NewCrashableMem()
		done := 0
		killed, err := Open(dir, Options{FS: onWrites(fs, func(errorfs.Op) error {
			if done++; done > n {
				return syscall.EIO
			}
			return nil
		})})
		if whole = err == nil; whole {
			mustClose(t, killed)
		}
		log, err := Open(dir, Options{FS: fs})
		must(t, err)
		a, _, _ := begin(t, log)
		a.Append(false, []core.Record{{Key: []byte("k"), Value: []byte("v")}}, 1)
		must(t, a.wait(1))
		crashed := fs.CrashClone(vfs.CrashCloneCfg{})
		mustClose(t, a)
		after, err := Open(dir, Options{FS: crashed})
		must(t, err)
		b, got, _ := begin(t, after)
		if !maps.Equal(got, map[string]string{"k": "v"}) {
			t.Errorf("killed after %d changes, then a power cut: %v", n, got)
		}
		mustClose(t, b)
	}
}
