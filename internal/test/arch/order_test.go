//go:build !js && !wasip1

package arch

import (
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// manyFiles is the number of files at which a package needs a reading order.
const manyFiles = 8

const orderHeading = "# Reading order"

// TestReadingOrders checks that the package comment of each large package mentions all of its files.
func TestReadingOrders(t *testing.T) {
	for _, fault := range readingOrderErrors(t, os.DirFS("../../..")) {
		t.Error(fault)
	}
}

func TestReadingOrderErrors(t *testing.T) {
	tree := fstest.MapFS{
		"small/a.go":      {Data: []byte("// Package small is described in old.go.\npackage small")},
		"wrong/doc.go":    {Data: []byte("// Package wrong.\n//\n// # Reading order\n//\n//\ta.go, gone.go, small/a.go, small/b.go\npackage wrong")},
		"wrong/a.go":      {Data: []byte("package wrong")},
		"wrong/b.go":      {Data: []byte("package wrong")},
		"wrong/b_test.go": {Data: []byte("package wrong")},
	}
	for i := range manyFiles {
		tree["large/"+string(rune('a'+i))+".go"] = &fstest.MapFile{Data: []byte("package large")}
	}
	want := []string{
		`large: the package has 8 files, and its comment has no "# Reading order"`,
		"small: the package comment names old.go, which does not exist",
		"wrong: the package comment names gone.go, which does not exist",
		"wrong: the package comment names small/b.go, which does not exist",
		"wrong: the reading order lacks b.go",
	}
	if got := readingOrderErrors(t, tree); !slices.Equal(got, want) {
		t.Errorf("found\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// readingOrderErrors returns the problems with the package comments of a tree.
func readingOrderErrors(t *testing.T, tree fs.FS) (faults []string) {
	t.Helper()
	err := fs.WalkDir(tree, ".", func(dir string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || !entry.IsDir():
			return err
		case entry.Name() == "testdata" || dir != "." && strings.HasPrefix(entry.Name(), "."):
			return fs.SkipDir
		}
		for _, fault := range packageCommentErrors(t, tree, dir) {
			faults = append(faults, dir+": "+fault)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return faults
}

var goFile = regexp.MustCompile(`[\w/]+\.go\b`)

func packageCommentErrors(t *testing.T, tree fs.FS, dir string) (faults []string) {
	t.Helper()
	comment, files := packageComment(t, tree, dir)
	named := goFile.FindAllString(comment, -1)
	for _, name := range named { // relative to the package or to the root
		_, here := fs.Stat(tree, path.Join(dir, name))
		if _, there := fs.Stat(tree, name); here != nil && there != nil {
			faults = append(faults, "the package comment names "+name+", which does not exist")
		}
	}
	if !strings.Contains(comment, orderHeading) {
		if len(files) >= manyFiles {
			faults = append(faults, fmt.Sprintf("the package has %d files, and its comment has no %q", len(files), orderHeading))
		}
		return faults
	}
	for _, file := range files {
		if !slices.Contains(named, file) {
			faults = append(faults, "the reading order lacks "+file)
		}
	}
	return faults
}

// packageComment returns the comment of a package, and its files without tests and without doc.go.
func packageComment(t *testing.T, tree fs.FS, dir string) (comment string, files []string) {
	t.Helper()
	names, _ := fs.Glob(tree, path.Join(dir, "*.go")) // the pattern is valid
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		text, err := fs.ReadFile(tree, name)
		if err != nil {
			t.Fatal(err)
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.PackageClauseOnly|parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		comment += file.Doc.Text()
		if base := path.Base(name); base != "doc.go" {
			files = append(files, base)
		}
	}
	return comment, files
}
