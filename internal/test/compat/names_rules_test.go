package compat

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
)

// releasedSource is a small module. Package b uses a type of package a, and exports an internal type through an alias.
const releasedSource = `
-- a
type Old struct{ N int }
func (Old) Size() int
type Other struct {
	N int
	// Deprecated: Use N.
	M int
}
// Deprecated: Use Other.
type Former = Other
// Deprecated: Use N.
func (Former) Count() int
const (
	// Deprecated: Use Second.
	First = iota
	Second
)
-- internal/first
type Config struct{ Secret string }
-- b
import ("MODULE/a"; "MODULE/internal/first")
type Settings = first.Config
type Outer struct{ a.Old }
func Use(a.Old, Settings)
`

// renamedSource is compatible with releasedSource: it renames one type and moves another, and keeps the released
// names that are not deprecated.
const renamedSource = `
-- a
type New struct{ N int }
type Old = New
func (New) Size() int
type Other struct{ N int }
const Second = 1
-- internal/second
type Config struct{ Secret string }
-- b
import ("MODULE/a"; "MODULE/internal/second")
type Settings = second.Config
type Outer struct{ a.Old }
func Use(a.New, Settings)
`

// TestIncompatibilities checks that aliases and the removal of deprecated names are accepted, and hide no real break.
func TestIncompatibilities(t *testing.T) {
	for _, test := range []struct{ name, from, to, want string }{
		{"compatible", "", "", ""},
		{"no alias", "type Old = New", "type Old New", "./b.Use: changed"},
		{"alias of another type", "type Old = New", "type Old = Other", "./b.Use: changed"},
		{"parameter of another type", "Use(a.New", "Use(a.Other", "./b.Use: changed"},
		{"embedded field renamed", "struct{ a.Old }", "struct{ a.New }", "./b.Outer.Old: removed"},
		{"field removed", "New struct{ N int }", "New struct{}", "./a.Old.N: removed"},
		{"constant removed", "const Second = 1", "", "./a.Second: removed"},
		{"method removed", "func (New) Size() int", "", "./a.Old.Size: removed"},
		{"pointer receiver", "func (New)", "func (*New)", "./a.Old.Size: removed"},
		{"field of an internal type removed", "Secret string", "", "./b.Settings.Secret: removed"},
	} {
		t.Run(test.name, func(t *testing.T) {
			got := incompatibilities(loadSource(t, releasedSource), loadSource(t, strings.Replace(renamedSource, test.from, test.to, 1)))
			found := slices.ContainsFunc(got, func(message string) bool { return strings.HasPrefix(message, test.want) })
			if found != (test.want != "") {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}

// loadSource loads a module from a text in which each package follows a line "-- DIRECTORY".
func loadSource(t *testing.T, source string) *apidiff.Module {
	t.Helper()
	files := map[string]string{"go.mod": "module " + module + "\ngo 1.27\n"}
	for _, section := range strings.Split(source, "\n-- ")[1:] {
		dir, body, _ := strings.Cut(section, "\n")
		files[dir+"/source.go"] = "package " + filepath.Base(dir) + "\n" + strings.ReplaceAll(body, "MODULE", module)
	}
	root := t.TempDir()
	for name, text := range files {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return load(t, root, removeDeprecated, "./...")
}
