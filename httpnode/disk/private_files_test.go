//go:build unix

package disk

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
)

// sharedPaths returns the paths below dir for which other users have a permission.
func sharedPaths(t *testing.T, dir string) (paths []string) {
	t.Helper()
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		must(t, err)
		info, err := entry.Info()
		if err == nil && path != "." && info.Mode()&0o077 != 0 {
			paths = append(paths, path)
		}
		return err
	}))
	return paths
}

func TestFilesArePrivate(t *testing.T) {
	dir := t.TempDir()
	w, err := NewRestoreWriter(dir, Options{})
	must(t, err)
	must(t, w.Add(core.Record{Key: []byte("key"), Value: []byte("value")}))
	must(t, w.SetProtections([]string{"client-tls"}))
	must(t, w.Complete())
	must(t, w.Close())
	if shared := sharedPaths(t, dir); len(shared) > 0 {
		t.Errorf("in a new directory, other users can access %q", shared)
	}

	// An earlier release has left these modes, and the user keeps files of their own in the directory.
	for _, name := range []string{"certs", asidePrefix + "20260101T000000.000"} {
		must(t, os.Mkdir(filepath.Join(dir, name), 0o700))
		must(t, os.WriteFile(filepath.Join(dir, name, "file"), nil, 0o600))
	}
	must(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		must(t, err)
		return os.Chmod(path, 0o755)
	}))
	log, err := Open(dir, Options{})
	must(t, err)
	records, _, err := log.Restore()
	must(t, err)
	must(t, log.Close())
	if shared, want := sharedPaths(t, dir), []string{"certs", "certs/file"}; !slices.Equal(shared, want) || len(records) != 1 {
		t.Errorf("in an old directory, other users can access %q, want %q; it has %d records, want 1", shared, want, len(records))
	}
}
