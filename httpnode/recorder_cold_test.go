package httpnode

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/klauspost/compress/s2"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/internal/recording"
)

// recordColdValues records two nodes whose data exceeds their budget, through a restore, a restart and bad reads.
func recordColdValues(t *testing.T, config RecordingConfig) {
	cluster, volumes := newColdRestore(t, 2, config)
	volumes[0].altered.Store(restoredValue(6))
	cluster.Start()
	nodes := cluster.Nodes()
	request := func(node int, method, path, body string, want int) {
		t.Helper()
		w := do(nodes[node].Handler(), method, keyPathPrefix+path, body)
		if w.Code != want {
			t.Fatalf("%s %s: %d %.200s", method, path, w.Code, w.Body)
		}
	}
	awaitRestoreProblem(t, nodes[0], core.ProblemRestoreIncomplete, `"k6"`)
	volumes[0].altered.Store("")
	wantRestoredValues(t, nodes[0])
	request(0, "PUT", "array?w=all", `{"value":[`+restoredValue(100)+`]}`, http.StatusCreated)
	for i := range 3 { // redaction drops the elements from the state of a set
		request(0, "POST", fmt.Sprint("set", i, "?w=all"), `{"insert":[`+restoredValue(i)[:800]+`"]}`, http.StatusCreated)
	}
	cluster.Stop()
	time.Sleep(time.Second)
	cluster.Start()
	cluster.WaitReady()
	nodes = cluster.Nodes()

	volumes[0].altered.Store("secret")
	wantRestoredValues(t, nodes[0])
	volumes[0].altered.Store("")
	for i := range 200 { // whether these reads load depends on the exact room for values
		request(0, "GET", fmt.Sprint("k", 10+i%(1+i/20)), "", http.StatusOK)
	}
	request(0, "GET", "array", "", http.StatusOK)

	volumes[0].failing.Store(true)
	request(0, "GET", "k0", "", http.StatusOK)
	imposeMemoryState(nodes[0], core.MemoryFull) // so that the sibling keeps another value of the same length
	request(1, "PUT", "k1?w=1", `{"value":`+restoredValue(101)+`}`, http.StatusOK)
	do(nodes[0].Handler(), "GET", keyPathPrefix+"k1", "")
	imposeMemoryState(nodes[0], core.MemoryFree)
	time.Sleep(2 * time.Second)
	cluster.Stop()
}

func TestReplayOfColdValues(t *testing.T) {
	t.Parallel()
	for _, hide := range []bool{false, true} {
		dir := t.TempDir()
		synctest.Test(t, func(t *testing.T) { recordColdValues(t, RecordingConfig{Dir: dir, HideValues: hide}) })
		paths, _ := filepath.Glob(filepath.Join(dir, "*"+recording.Extension))
		if len(paths) != 4 {
			t.Fatalf("got %d recordings, want 4", len(paths))
		}
		var all []byte
		for _, path := range paths {
			file, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			if err := replays(file); !errors.Is(err, io.EOF) {
				t.Errorf("hidden %t, %s: %v", hide, filepath.Base(path), err)
			}
			_, compressed, _ := bytes.Cut(file, []byte("\n"))
			items, err := io.ReadAll(s2.NewReader(bytes.NewReader(compressed)))
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, items...)
		}
		for i := range restoredKeys {
			value := []byte(restoredValue(i))
			hasValue := bytes.Contains(all, value[:20])
			hasHash := bytes.Contains(all, codec.AppendFixed64(nil, store.ColdValueOf(value).Hash))
			if hasValue == hide || hasHash == hide {
				t.Fatalf("hidden %t, and the recordings have the value of k%d: %t, and its hash: %t", hide, i, hasValue, hasHash)
			}
		}
	}
}
