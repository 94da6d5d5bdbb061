//go:build !js && !wasip1

package servers

import (
	"bytes"
	"go/format"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
)

func TestNamed(t *testing.T) {
	if s, ok := Lookup("Kafka"); !ok || s.Name != "kafka" || s.Port != 9092 {
		t.Errorf("Kafka is %+v, %v", s, ok)
	}
	for _, name := range []string{"", "postgres", "shared"} {
		if _, err := (Server{Name: name}).Build(t.Context()); err == nil || !strings.Contains(err.Error(), "unknown server") {
			t.Errorf("the build of %q: %v", name, err)
		}
	}
}

// TestModules checks that each server is a complete module and is formatted, since gofmt skips files that end in
// .txt.
func TestModules(t *testing.T) {
	for _, s := range All() {
		files, err := moduleFiles(s.Name)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"main.go", "go.mod", "go.sum", "journal.go"} {
			if len(files[name]) == 0 {
				t.Errorf("%s lacks %s", s.Name, name)
			}
		}
		for name, text := range files {
			if path.Ext(name) != ".go" {
				continue
			}
			if formatted, err := format.Source(text); err != nil || !bytes.Equal(formatted, text) {
				t.Errorf("%s of %s is not formatted: %v", name, s.Name, err)
			}
		}
	}
}

// TestSourceIsInZip checks that no name in source would exclude a directory from this module's zip file.
func TestSourceIsInZip(t *testing.T) {
	err := filepath.WalkDir("source", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && (entry.Name() == "vendor" || !entry.IsDir() && filepath.Ext(name) != ".txt") {
			t.Errorf("%s has to be a file that ends in .txt", name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestUnpack(t *testing.T) {
	cache := filepath.Join(t.TempDir(), "new")
	for _, text := range []string{"one", "two", "one"} {
		dir, err := writeModuleToCache(cache, "redis", map[string][]byte{"a/b.go": []byte(text)})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(filepath.Join(dir, "a", "b.go")); string(got) != text {
			t.Errorf("the file has %q, not %q: %v", got, text, err)
		}
	}
	if entries, err := os.ReadDir(cache); len(entries) != 2 {
		t.Errorf("two versions leave %d folders: %v", len(entries), err)
	}
}
