//go:build unix

package disk

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
)

func TestRemovedDirectory(t *testing.T) {
	for name, change := range map[string]func(dir string) error{
		"removed": os.RemoveAll,
		"emptied": func(dir string) error { return os.RemoveAll(filepath.Join(dir, storeName)) },
		"moved":   func(dir string) error { return os.Rename(dir, dir+".old") },
		"replaced by a copy": func(dir string) error {
			return errors.Join(os.Rename(dir, dir+".old"), os.CopyFS(dir, os.DirFS(dir+".old")))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join(t.TempDir(), "data")
			log, err := Open(dir, Options{})
			if err != nil {
				t.Fatal(err)
			}
			a, _, _ := begin(t, log)
			defer func() { _ = a.Close() }() // it may report the removal again
			records := []core.Record{{Key: []byte("key"), Value: []byte("value")}}
			a.Append(false, records, 1)
			if err := errors.Join(a.wait(1), change(dir)); err != nil {
				t.Fatal(err)
			}
			a.Append(false, records, 2)
			if err := a.wait(2); !errors.As(err, new(*removedError)) || a.reached() != 1 {
				t.Errorf("position %d is durable, and the error is %v", a.reached(), err)
			}
		})
	}
}
