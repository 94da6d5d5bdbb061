//go:build linux

package main

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode/backup"
	"github.com/sequitur-kv/sequitur/httpnode/disk"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// TestClusterBackupStreams serves a snapshot that fails once its first block has reached the output. The second attempt
// changes keys without raising their timestamps, as counters can. A restore must import only its final state.
func TestClusterBackupStreams(t *testing.T) {
	t.Parallel()
	for _, toStdout := range []bool{false, true} {
		path := filepath.Join(t.TempDir(), "backup")
		target, growing, stdout := path, path+partSuffix, io.Discard
		if toStdout {
			out, err := os.Create(path)
			if err != nil {
				t.Fatal(err)
			}
			defer out.Close()
			target, growing, stdout = stdioName, path, out
		}
		var attempts atomic.Int32
		node := httptest.NewServer(http.HandlerFunc(func(response http.ResponseWriter, _ *http.Request) {
			w, err := backup.NewWriter(response, backup.Header{Scope: backup.ScopeCluster})
			add := func(key, value string) {
				err = errors.Join(err, w.Add(&core.BackupEntry{Key: key, Value: []byte(value), Deleted: value == "", Time: 5}))
			}
			if attempts.Add(1) == 1 {
				add("abandoned", strings.Repeat("1", 1<<20))
				err = errors.Join(err, http.NewResponseController(response).Flush(), awaitFileSize(growing, 1<<20))
			} else {
				add("changed", "1")
				add("deleted", "1")
				add("changed", "2")
				add("deleted", "")
				err = errors.Join(err, w.Close())
			}
			if err != nil {
				t.Error(err)
			}
		}))
		defer node.Close()
		env := environment{getenv: func(string) string { return "" }, stdout: stdout, stderr: t.Output()}
		if code := run(t.Context(), []string{"backup", "--cluster", node.Listener.Addr().String(), target}, env); code != exitOK {
			t.Fatalf("backup to %s: exit code %d", target, code)
		}
		if got := restoredValues(t, path); !slices.Equal(got, []string{"changed=2"}) {
			t.Errorf("backup to %s: restored %.30q", target, got)
		}
	}
}

// TestClusterBackupFailsOver checks that a backup continues at another endpoint if the first one that it tries dies.
func TestClusterBackupFailsOver(t *testing.T) {
	t.Parallel()
	var dead atomic.Pointer[string]
	handler := http.HandlerFunc(func(response http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/sequitur/nodes" {
			_, _ = io.WriteString(response, `{"cluster":"1"}`)
			return
		}
		if dead.CompareAndSwap(nil, &r.Host); *dead.Load() == r.Host {
			panic(http.ErrAbortHandler)
		}
		if w, err := backup.NewWriter(response, backup.Header{Scope: backup.ScopeCluster}); err != nil || w.Close() != nil {
			t.Error("cannot write a backup:", err)
		}
	})
	a, b := httptest.NewServer(handler), httptest.NewServer(handler)
	defer a.Close()
	defer b.Close()
	command(t, exitOK, "backup", "--cluster", "--endpoints", a.URL+","+b.URL, "-")
}

// TestRestoreNamesItsPart checks that the output of a partial restore does not suggest that it has the whole backup.
func TestRestoreNamesItsPart(t *testing.T) {
	path := emptyBackup(t, backup.Header{Scope: backup.ScopeCluster})
	for args, want := range map[string]string{"--part=2/3": "only part 2/3", "--part=2/3 --json": `"part": "2/3"`, "--part=1/1": "is ready"} {
		out, _ := command(t, exitOK, append(strings.Fields("restore "+args), path, "--data-dir", t.TempDir())...)
		if !strings.Contains(out, want) || strings.Contains(out, "part 1/1") {
			t.Errorf("%s: got %q, want %q", args, out, want)
		}
	}
}

func awaitFileSize(path string, size int64) error {
	ctx, cancel := context.WithTimeout(context.Background(), poll.Timeout)
	defer cancel()
	return poll.Wait(ctx, func() error {
		if info, err := os.Stat(path); err != nil || info.Size() < size {
			return errors.New("nothing was written during the download")
		}
		return nil
	})
}

// restoredValues restores a backup, and returns the values that a node would import, as key=value.
func restoredValues(t *testing.T, path string) (values []string) {
	t.Helper()
	dir := t.TempDir()
	command(t, exitOK, "restore", "--data-dir", dir, path)
	log, err := disk.Open(dir, disk.Options{})
	if err != nil {
		t.Fatal(err)
	}
	records, _, err := log.Restore()
	if err = errors.Join(err, log.Close()); err != nil {
		t.Fatal(err)
	}
	for _, r := range records {
		if e, ok, _ := core.BackupEntryOf(r); ok && !e.Deleted {
			values = append(values, e.Key+"="+string(e.Value))
		}
	}
	return values
}

func TestProgressWithoutTerminal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stderr strings.Builder
		bar := newProgressBar(environment{stderr: &stderr}, "reading", 0)
		for range 2500 {
			time.Sleep(10 * time.Millisecond)
			bar.increment()
		}
		if want := "reading: 1,024 keys so far\nreading: 2,048 keys so far\n"; stderr.String() != want {
			t.Errorf("got %q, want %q", &stderr, want)
		}
	})
}
