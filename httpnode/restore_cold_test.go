package httpnode

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/httpnode/disk"
	"github.com/sequitur-kv/sequitur/internal/test/faultnet"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

const restoredKeys = 60

// restoredValue returns the value of the key "k<i>" in the backup. All have the same length, and compress badly.
func restoredValue(i int) string {
	noise := make([]byte, 1000)
	_, _ = rand.NewChaCha8([32]byte{byte(i)}).Read(noise) // it never fails
	return fmt.Sprintf(`"secret%x"`, noise)
}

// restoreVolume is a node's disk, with faults that outlast restarts.
type restoreVolume struct {
	fs       vfs.FS
	altered  atomic.Value // a string; reads of the records that contain it return a wrong value
	failing  atomic.Bool  // reads return nothing
	isSmall  atomic.Bool  // there is hardly any free space
	imported atomic.Int64 // the number of import records that were read
}

type restoreVolumeLog struct {
	*disk.Log
	volume *restoreVolume
}

func (l restoreVolumeLog) Read(records []core.Record) error {
	if l.volume.failing.Load() {
		return errors.New("the read has failed")
	}
	err := l.Log.Read(records)
	altered, _ := l.volume.altered.Load().(string)
	for _, r := range records {
		if altered != "" && bytes.Contains(r.Value, []byte(altered)) {
			r.Value[len(r.Value)-2] = '!'
		}
		if core.SurvivesForget(r.Key) {
			l.volume.imported.Add(1)
		}
	}
	return err
}

func (l restoreVolumeLog) Space() (free, minFree uint64, err error) {
	if l.volume.isSmall.Load() {
		return 1<<20 + 30_000, 1 << 20, nil
	}
	return 1 << 30, 1 << 20, nil
}

// newColdRestore returns a cluster that is not started, and whose first node has a backup of six times its budget.
func newColdRestore(t *testing.T, count int, recording RecordingConfig) (*testCluster, []restoreVolume) {
	t.Helper()
	volumes := make([]restoreVolume, count)
	for i := range volumes {
		volumes[i].fs = vfs.NewMem()
	}
	w, err := disk.NewRestoreWriter("/data", disk.Options{FS: volumes[0].fs})
	if err != nil {
		t.Fatal(err)
	}
	for i := range restoredKeys {
		entry := core.BackupEntry{Key: fmt.Sprint("k", i), Value: []byte(restoredValue(i)), Time: hlc.At(1000)}
		err = errors.Join(err, w.Add(core.ImportRecord(uint64(i+1), &entry)))
	}
	for _, r := range core.EndOfImportRecords(restoredKeys) {
		err = errors.Join(err, w.Add(r))
	}
	if err := errors.Join(err, w.Complete(), w.Close()); err != nil {
		t.Fatal(err)
	}
	return limitedCluster(t, faultnet.InMemory(t), 1, func(i int, c *Config) {
		log, err := disk.Open("/data", disk.Options{FS: volumes[i].fs})
		if err != nil {
			t.Fatal(err)
		}
		c.Log = restoreVolumeLog{log, &volumes[i]}
		c.Machine.Volatile = false
		c.Machine.StoreBytes = 20_000
		c.Machine.Limits.ImportBatch = 4
		c.Recording = recording
	}, make([]uint64, count)...), volumes
}

func awaitRestoreProblem(t *testing.T, n *Node, kind core.ProblemKind, text string) {
	t.Helper()
	poll.Until(t, "the problem "+text, func() bool {
		return slices.ContainsFunc(n.Status().Problems, func(p ProblemStatus) bool { return p.Kind == kind && strings.Contains(p.Text, text) })
	})
}

// wantRestoredValues waits for the end of the restore at n, and reads all of its keys.
func wantRestoredValues(t *testing.T, n *Node) {
	t.Helper()
	poll.Until(t, "the restore", func() bool { return n.Status().ToRestore == 0 && n.Status().Unready == "" })
	for i := range restoredKeys {
		w := do(n.Handler(), "GET", fmt.Sprint(keyPathPrefix, "k", i), "")
		if !strings.Contains(w.Body.String(), restoredValue(i)) {
			t.Fatalf("k%d: %d %.200s", i, w.Code, w.Body)
		}
	}
}

func imposeMemoryState(n *Node, state core.MemoryPressure) {
	n.engine.mu.Lock()
	defer n.engine.mu.Unlock()
	n.engine.memory.state = state
}

// An unreadable import holds up no other, and is not lost when its node starts over.
func TestColdRestoreKeepsUnreadableImport(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, volumes := newColdRestore(t, 3, RecordingConfig{})
		volumes[0].altered.Store(restoredValue(6))
		cluster.Start()
		nodes := cluster.Nodes()
		awaitRestoreProblem(t, nodes[0], core.ProblemRestoreIncomplete, `cannot read 1 key of the backup, starting with "k6"`)
		poll.Until(t, "the other keys", func() bool { return nodes[1].Status().Keys == restoredKeys-1 })

		before := nodes[0].engine.snapshotStats().life
		if err := cluster.Members[0].Stop(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		for _, method := range []string{"DELETE", "PUT"} {
			w := do(nodes[1].Handler(), method, "/key-value-store-view", fmt.Sprintf(`{"socket-address":%q}`, nodes[0].Address()))
			if w.Code >= http.StatusBadRequest {
				t.Fatalf("%s: %d %s", method, w.Code, w.Body)
			}
		}
		if err := cluster.Members[0].Start(); err != nil {
			t.Fatal(err)
		}
		restoring := cluster.Nodes()[0]
		poll.Until(t, "the new incarnation", func() bool {
			life := restoring.engine.snapshotStats().life
			return life != 0 && life != before
		})
		awaitRestoreProblem(t, restoring, core.ProblemRestoreIncomplete, `"k6"`)
		volumes[0].altered.Store("")
		wantRestoredValues(t, restoring)
	})
}

func TestColdRestoreWaitsForSpace(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, volumes := newColdRestore(t, 2, RecordingConfig{})
		volumes[1].isSmall.Store(true)
		cluster.Start()
		nodes := cluster.Nodes()
		awaitRestoreProblem(t, nodes[0], problemRestoreTooLarge, "does not fit on disk: "+nodes[1].Address())

		for _, n := range nodes {
			imposeMemoryState(n, core.MemoryShort)
		}
		volumes[1].isSmall.Store(false)
		poll.Until(t, "the first batch", func() bool { return volumes[0].imported.Load() > 0 })
		time.Sleep(3 * time.Second)
		read := volumes[0].imported.Load()
		if read > restoredKeys/2 {
			t.Errorf("the node has read %d imports in 3 s with full memory, want one batch per second", read)
		}
		for _, n := range nodes {
			imposeMemoryState(n, core.MemoryFree)
		}
		wantRestoredValues(t, nodes[0])
	})
}
