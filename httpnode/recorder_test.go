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
	"time"

	"github.com/klauspost/compress/s2"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/internal/recording"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// recordCluster sends the requests to each of four nodes in two shards, and returns the recordings. A request is a
// method, a path, a body and an idempotency key, to which the node's number is appended.
func recordCluster(t *testing.T, hide bool, requests [][4]string) (files [][]byte) {
	t.Helper()
	dir := t.TempDir()
	cluster := serveCluster(t, 4, Config{Machine: core.Config{ShardCount: 2}, Recording: RecordingConfig{Dir: dir, HideValues: hide}})
	nodes := cluster.Nodes()
	for i, n := range nodes {
		for _, r := range requests {
			var header []string
			if r[3] != "" {
				header = []string{idempotencyKeyHeader, fmt.Sprint(r[3], i)}
			}
			poll.Until(t, r[0]+" "+r[1], func() bool {
				w := do(n.Handler(), r[0], r[1], r[2], header...)
				if w.Code == http.StatusBadRequest {
					t.Fatal(w.Body)
				}
				return w.Code != http.StatusServiceUnavailable
			})
		}
	}
	cluster.Stop()
	paths, _ := filepath.Glob(filepath.Join(dir, "*"+recording.Extension))
	for _, path := range paths {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, data)
	}
	if len(files) != len(nodes) {
		t.Fatalf("%d recordings", len(files))
	}
	return files
}

// replays replays a recording and returns the error that ends it.
func replays(data []byte) error {
	p, err := recording.NewReplayer(bytes.NewReader(data))
	for err == nil {
		if err = p.Next(); err == nil {
			err = p.Step()
		}
	}
	return err
}

// TestHiddenValuesOfChanges checks that HideValues removes the values of every kind of write from the recordings.
func TestHiddenValuesOfChanges(t *testing.T) {
	const amount = 77_777_777_777
	add := fmt.Sprintf(`"add":%d,"min":%d`, amount, -amount)
	requests := [][4]string{
		{"PUT", keyPathPrefix + "a", `{"value":"secret"}`, "put"},
		{"POST", keyPathPrefix + "a", `{"add":1}`, "unfit"},
		{"POST", keyPathPrefix + "counter", "{" + add + "}", "add"},
		{"POST", keyPathPrefix + "set", `{"insert":["secret"],"remove":["secret too"]}`, ""},
		{"POST", keyPathPrefix + "lease", `{"lease":"secret","ttl":600}`, "take"},
		{"POST", listingPath, list(`{"key":"b","value":"secret"}`, `{"key":"c",`+add+`}`, `{"key":"set","insert":["secret three"]}`), "all"},
		{"POST", listingPath, list(`{"key":"d","lease":"secret","ttl":600}`, `{"key":"e","value":"secret"}`), "lease"},
		{"GET", listingPath + "?values=true"},
	}
	traces := [][]byte{[]byte("secret"), fmt.Append(nil, amount), codec.AppendInt(nil, amount), codec.AppendInt(nil, -amount)}
	for _, hide := range []bool{false, true} {
		var all []byte
		for _, file := range recordCluster(t, hide, requests) {
			_, compressed, _ := bytes.Cut(file, []byte("\n"))
			text, err := io.ReadAll(s2.NewReader(bytes.NewReader(compressed)))
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, text...)
			if err := replays(file); !errors.Is(err, io.EOF) && (!hide || !errors.Is(err, recording.ErrDiverged)) {
				t.Errorf("hidden %t: %v", hide, err)
			}
		}
		for _, trace := range traces {
			if bytes.Contains(all, trace) == hide {
				t.Errorf("hidden %t, and the recordings have %q: %t", hide, trace, hide)
			}
		}
	}
}

// TestHiddenValuesReplay checks that a recording without values can be replayed if no write depends on a value.
func TestHiddenValuesReplay(t *testing.T) {
	several := list(`{"key":"a","value":"secret"}`, `{"key":"b","value":[1,2]}`, `{"key":"c","delete":true}`)
	for _, file := range recordCluster(t, true, [][4]string{
		{"PUT", keyPathPrefix + "c?w=1", `{"value":"secret"}`, "alone"},
		{"PUT", keyPathPrefix + "b", `{"value":"secret"}`, "decided"},
		{"POST", listingPath, several, "several"},
		{"POST", listingPath + "?w=1", several},
		{"GET", listingPath + "?values=true"},
		{"DELETE", keyPathPrefix + "a", "", "delete"},
	}) {
		if err := replays(file); !errors.Is(err, io.EOF) {
			t.Error(err)
		}
	}
}

// TestRecordingRestartsDoNotOverlap checks that no node may begin a restart while another is stopping but appears up.
func TestRecordingRestartsDoNotOverlap(t *testing.T) {
	for _, after := range []time.Duration{0, 9500 * time.Millisecond, time.Minute} {
		var nodes []*Node
		for _, addresses := range [][]string{{testAddress, "z:1"}, {"0:1", testAddress}} {
			nodes = append(nodes, fakeNode(t, &fakeMachine{configuration: bootstrapConfig(1, addresses...), down: -1}, Config{Stop: ShutdownConfig{After: after}}))
		}
		var last [2]time.Time
		for second := range int64(300) {
			for i, n := range nodes {
				if now := time.Unix(second, 0); n.canRestartForRecording(now) {
					if gap := now.Sub(last[1-i]); gap < after+7*time.Second {
						t.Fatalf("After is %v, but restarts are %v apart", after, gap)
					}
					last[i] = now
				}
			}
		}
		if last[0].IsZero() || last[1].IsZero() {
			t.Errorf("After is %v, and a node never restarts", after)
		}
	}
}
