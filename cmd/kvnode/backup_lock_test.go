//go:build linux

package main

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode/backup"
)

// fakeBackupServer starts a server that calls begin and then sends a backup of one key.
func fakeBackupServer(t *testing.T, begin func()) (address string) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/sequitur/snapshot" {
			return
		}
		begin()
		b, err := backup.NewWriter(w, backup.Header{Address: "a:1", Time: time.Unix(0, 0).UTC()})
		if err == nil {
			err = b.Add(&core.BackupEntry{Key: "k", Value: []byte("1"), Time: 1})
		}
		if err == nil {
			err = b.Close()
		}
		if err != nil {
			t.Error(err)
		}
	}))
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// testCheckedBackup checks that restore --check validates a backup and creates no data directory.
func testCheckedBackup(t *testing.T, path string) {
	t.Chdir(t.TempDir())
	if out, _ := command(t, exitOK, "restore", path, "--check"); !strings.HasPrefix(out, path+": 1 key and 0 deletions of a:1 at 1970-01-01T00:00:00Z, 0.2 KiB\n") ||
		!strings.HasSuffix(out, "; nothing was written\n") {
		t.Error(out)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	text[len(text)/2] ^= 1
	if err := os.WriteFile(path+partSuffix, text, 0o600); err != nil {
		t.Fatal(err)
	}
	if out, say := command(t, exitFailed, "restore", path, path+partSuffix, "--check"); !strings.Contains(say, path+partSuffix+": the file is corrupt or truncated") || out != "" {
		t.Error(out, say)
	}
	if err := os.Remove(path + partSuffix); err != nil {
		t.Fatal(err)
	}
	if _, say := command(t, exitUsage, "restore", path, "--check", "--data-dir", "x"); !strings.Contains(say, "remove one of them") {
		t.Error(say)
	}
	if _, say := command(t, exitUsage, "restore", "-", "-"); !strings.Contains(say, "only once") {
		t.Error(say)
	}
	if left, err := os.ReadDir("."); err != nil || len(left) > 0 {
		t.Errorf("%v is there: %v", left, err)
	}
}

// TestBackupsOverlap checks that a second backup to the same file fails while the first one continues, and that files
// left by a killed run do not block a backup.
func TestBackupsOverlap(t *testing.T) {
	path := filepath.Join(t.TempDir(), "x")
	for _, left := range []string{"", partSuffix, lockSuffix} {
		if err := os.WriteFile(path+left, []byte("of a run that was killed"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	second := fakeBackupServer(t, func() {})
	first := fakeBackupServer(t, func() {
		for _, args := range [][]string{{"backup", second, path, "--overwrite"}, {"backup", second, path, "--overwrite", "--json"}} {
			if _, say := command(t, exitUsage, args...); say != "kvnode: another backup is being written to "+path+"; wait for it to finish, or choose another file\n" {
				t.Error(say)
			}
		}
		command(t, exitOK, "backup", second, path+"-other")
	})
	if out, _ := command(t, exitOK, "backup", first, path, "--overwrite"); !strings.HasPrefix(out, path+": 1 key and") {
		t.Error(out)
	}
	command(t, exitOK, "backup", second, path, "--overwrite")
	if len(savedIn(t, path)) != 1 {
		t.Error("the backup is not there")
	}
	testCheckedBackup(t, path)
	if names, err := filepath.Glob(path + "*"); err != nil || len(names) != 2 {
		t.Errorf("%v are there: %v", names, err)
	}
}
