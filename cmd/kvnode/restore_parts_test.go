//go:build linux

package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/httpnode/backup"
	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// restoreInto kills node i, and replaces its data directory with a restored one, or without args with an empty one.
func (c *cluster) restoreInto(t *testing.T, i int, args ...string) {
	t.Helper()
	c.Nodes[i].Kill()
	if err := os.RemoveAll(c.DataDir(i)); err != nil {
		t.Fatal(err)
	}
	if len(args) > 0 {
		command(t, exitOK, append([]string{"restore", "--data-dir", c.DataDir(i)}, args...)...)
	}
}

// awaitIncompleteRestore waits until node 0 reports the problem with the given text, checks that the cluster serves no
// keys, and returns the setting that kvnode status suggests.
func (c *cluster) awaitIncompleteRestore(t *testing.T, text string) (setting string) {
	t.Helper()
	c.until(t, 0, "/sequitur/status", func(r api.Response) bool { return strings.Contains(r.Text, text) })
	out, _ := command(t, exitFailed, "status", c.Addresses[0])
	if strings.Count(out, "problem (restore-incomplete)") != 1 {
		t.Errorf("kvnode status does not print the problem once:\n%s", out)
	}
	_, refusal := command(t, exitFailed, "verify", c.Addresses[0])
	wantText(t, refusal, "during an incomplete restore")
	metrics, err := http.Get(c.url(0) + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer metrics.Body.Close()
	if text, err := io.ReadAll(metrics.Body); !strings.Contains(string(text), `sequitur_problems{kind="restore-incomplete"} 1`) {
		t.Error("the metrics do not have the problem:", err)
	}
	for _, path := range []string{"/readyz", keysPath + "k0", "/sequitur/snapshot"} {
		if r := c.request(t, 0, "GET", path, ""); r.Status != 503 {
			t.Errorf("%s: got %v, want 503", path, r)
		}
	}
	return regexp.MustCompile(`ACCEPT_PARTIAL_RESTORE=\S+`).FindString(out)
}

// exportOnceReady waits until all nodes are ready, and returns the keys.
func (c *cluster) exportOnceReady(t *testing.T) string {
	t.Helper()
	c.waitReady(t)
	c.until(t, 0, "/sequitur/status", func(r api.Response) bool { return !strings.Contains(r.Text, "restore-incomplete") })
	keys, _ := command(t, exitOK, "export", c.url(0))
	return keys
}

func TestIncompleteRestore(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := newClusterIn(t, t.TempDir(), 3, "SHARD_COUNT=1")
	older, newer := filepath.Join(t.TempDir(), "older"), filepath.Join(t.TempDir(), "newer")
	for version, path := range []string{older, newer} {
		for i := range 30 { // each backup has keys that the other one does not
			c.write(t, 0, "DELETE", fmt.Sprint(keysPath, "k", i+30*(1-version), "?w=all"), "")
			c.write(t, 0, "PUT", fmt.Sprint(keysPath, "k", i+30*version, "?w=all"), `{"value":1}`)
		}
		command(t, exitOK, "backup", "--cluster", c.Addresses[0], path)
	}
	want := c.exportOnceReady(t)
	restore := func(args ...[]string) {
		for i := range c.Addresses {
			c.restoreInto(t, i, args[i]...)
		}
		for i := range c.Addresses {
			c.start(t, i)
		}
	}

	restore([]string{newer, "--part=1/3"}, []string{older, "--part=2/3"}, []string{newer, "--part=3/3"})
	c.awaitIncompleteRestore(t, "is missing parts 1/3, 3/3 ("+c.Addresses[1]+" has 2/3)")
	c.restoreInto(t, 1, newer, "--part=2/3")
	c.start(t, 1)
	if got := c.exportOnceReady(t); got != want {
		t.Errorf("after replacing the wrong part, got\n%swant\n%s", got, want)
	}

	// The second node is emptied, so the cluster must also stop waiting for it.
	restore([]string{newer, "--part=1/2"}, []string{newer, "--part=1/2"}, nil)
	setting := c.awaitIncompleteRestore(t, "is missing part 2/2")
	if out, _ := command(t, exitOK, "restore", "--check", newer); !strings.Contains(out, "id is "+strings.TrimPrefix(setting, "ACCEPT_PARTIAL_RESTORE=")+"\n") {
		t.Errorf("kvnode status suggests %s, but restore prints %q", setting, out)
	}
	c.restoreInto(t, 1)
	c.start(t, 1, setting)
	if got := c.exportOnceReady(t); got == "" || len(got) >= len(want) {
		t.Errorf("after accepting one half, got\n%s", got)
	}
	command(t, exitUsage, "--accept-partial-restore=true")
}

// TestRecoverInParts recovers one shard of two. Its lost slots do not make the restore incomplete.
func TestRecoverInParts(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	old := newClusterIn(t, t.TempDir(), 4, "SHARD_COUNT=2")
	for i := range 30 {
		old.write(t, 0, "POST", fmt.Sprint(keysPath, "k", i, "?w=all"), `{"add":1}`, "Idempotency-Key", "once")
	}
	for _, p := range old.Nodes {
		p.Kill()
	}
	c := newStoppedCluster(t, t.TempDir(), old.Addresses[:2])
	for i := range c.Addresses {
		command(t, exitOK, "recover", old.DataDir(i), old.DataDir(1-i), "--allow-missing-shards", "--data-dir", c.DataDir(i), fmt.Sprintf("--part=%d/2", i+1))
		c.start(t, i)
	}
	keys, replayed := strings.Count(c.exportOnceReady(t), "\n"), 0
	for i := range 30 {
		r := c.retry(t, 0, "POST", fmt.Sprint(keysPath, "k", i), `{"add":1}`, "Idempotency-Key", "once")
		if r.Header.Get("Idempotent-Replayed") == "true" {
			replayed++
		}
	}
	if keys == 0 || keys == 30 || replayed != keys {
		t.Errorf("%d keys of 30 are recovered, and %d writes are replayed", keys, replayed)
	}
}

// TestRetriesAfterRestore takes a backup during idempotent writes, and repeats all of them in the restored cluster. A
// write without its record would be applied twice, and a record without its write not at all.
func TestRetriesAfterRestore(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c, path := newClusterIn(t, t.TempDir(), 4, "SHARD_COUNT=2"), filepath.Join(t.TempDir(), "backup")
	// Each writer has its own counters. The odd ones use transactions, and the last two use streams.
	var calls [4]atomic.Int64
	counters := func(writer int) []string {
		return strings.Fields(strings.ReplaceAll("a? b? c? d? e?", "?", fmt.Sprint(writer)))[:1+writer%2*4]
	}
	send := func(writer int, n int64, query string) api.Response {
		id, path, body := fmt.Sprint("call-", n), keysPath+counters(writer)[0], `{"add":1}`
		if writer >= 2 {
			id = fmt.Sprintf("sequitur-auto-s.%022d.%d", writer, n)
		}
		if writer%2 == 1 {
			path, body = "/key-value-store-keys", `{"changes":[{"key":"`+strings.Join(counters(writer), `","add":1},{"key":"`)+`","add":1}]}`
		}
		return c.request(t, writer, "POST", path+query, body, "Idempotency-Key", id)
	}
	var writers, begun sync.WaitGroup
	var stop atomic.Bool
	for writer := range calls {
		begun.Add(1)
		writers.Go(func() {
			for !stop.Load() {
				n := calls[writer].Add(1)
				if r := send(writer, n, ""); r.Status/100 != 2 {
					t.Errorf("writer %d: %v", writer, r)
				}
				if n == 3 {
					begun.Done()
				}
			}
		})
	}
	begun.Wait()
	command(t, exitOK, "backup", "--cluster", c.Addresses[0], path)
	stop.Store(true)
	writers.Wait()

	c.restoreAll(t, 2, map[int][]string{0: {path, "--part=1/2"}, 3: {path, "--part=2/2"}})
	for writer := range calls {
		saved, _ := c.request(t, 0, "GET", keysPath+counters(writer)[0], "").Members["value"].(float64)
		for n := max(1, int64(saved)); n <= calls[writer].Load(); n++ {
			if r := send(writer, n, "?w=all"); r.Status/100 != 2 || (r.Header.Get("Idempotent-Replayed") == "true") != (n == int64(saved)) {
				t.Errorf("the backup has %v calls of writer %d, and call %d gets %v %v", saved, writer, n, r, r.Header)
			} else if r = c.request(t, 0, "GET", keysPath+counters(writer)[0], "", api.TokenHeader, r.Token()); r.Status != 200 {
				t.Errorf("a read with the token of call %d of writer %d gets %v", n, writer, r)
			}
		}
		for _, key := range counters(writer) {
			if r := c.request(t, 0, "GET", keysPath+key+"?quorum=true", ""); r.Members["value"] != float64(calls[writer].Load()) {
				t.Errorf("%s: got %v, want %d", key, r, calls[writer].Load())
			}
		}
	}
}

// A client that does not request records may be unable to read format 4, and one with a prefix may not see other keys.
func TestRecordsNeedPreferenceAndAllKeys(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := newClusterIn(t, t.TempDir(), 1)
	c.write(t, 0, "POST", keysPath+"k", `{"add":1}`, "Idempotency-Key", "once")
	for _, test := range []struct {
		prefix, prefer string
		want           bool
	}{{"", backup.PreferRecords, true}, {"k", backup.PreferRecords, false}, {"", "tags", false}} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, c.url(0)+"/sequitur/snapshot?prefix="+test.prefix, nil)
		if err != nil {
			t.Fatal(err)
		}
		request.Header.Set("Prefer", test.prefer)
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		r, err := backup.NewReader(response.Body)
		for err == nil {
			_, err = r.Next()
		}
		if !errors.Is(err, io.EOF) {
			t.Fatalf("%+v: %v", test, err)
		}
		if r.Summary.Keys != 1 || r.Header.WithRecords != test.want || (r.Summary.Records > 0) != test.want {
			t.Errorf("%+v: got %+v and %+v", test, r.Header, r.Summary)
		}
	}
}

// A stream cannot change its format if the snapshot starts over at a node with another minimum release.
func TestRecordsInRestartedStream(t *testing.T) {
	for first, want := range map[bool]uint64{false: 0, true: 1} {
		var out strings.Builder
		sink, record := &backupSink{out: &out}, core.BackupEntry{Key: shard.SystemKey(1, []byte("r")), Value: []byte{1}, Time: 1, TTL: 1}
		err := errors.Join(
			sink.begin(backup.Header{Scope: backup.ScopeCluster, WithRecords: first}), sink.begin(backup.Header{Scope: backup.ScopeCluster, WithRecords: true}),
			sink.add(record), sink.add(core.BackupEntry{Key: "k", Value: []byte("1"), Time: 1}), sink.writer.Close())
		if err != nil {
			t.Fatal(err)
		}
		r, err := backup.NewReader(strings.NewReader(out.String()))
		for err == nil || errors.Is(err, backup.ErrRestarted) {
			var e core.BackupEntry
			if e, err = r.Next(); e.IsIdempotencyRecord() {
				t.Error("Next has returned a record")
			}
		}
		if !errors.Is(err, io.EOF) || r.Header.WithRecords != first || r.Summary != (backup.Summary{Keys: 1, Records: want}) {
			t.Errorf("got %+v, %+v and %v; want %d records", r.Header, r.Summary, err, want)
		}
	}
}
