package planted

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// writeFile writes a file below dir, and returns its path.
func writeFile(t *testing.T, dir, name, text string) string {
	t.Helper()
	file := filepath.Join(dir, name)
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func readSource(t *testing.T, root string) *Source {
	t.Helper()
	source, err := ReadSource(root)
	if err != nil {
		t.Fatal(err)
	}
	return source
}

// TestOverlay checks that an edit may change a file twice, and leaves the tree unmodified.
func TestOverlay(t *testing.T) {
	tree, dir := t.TempDir(), t.TempDir()
	source := writeFile(t, tree, "core/a.go", "one\ntwo\nthree\n")
	good := writeFile(t, tree, "good.txt", "Wrong.\nrule §1: right\nlayer configuration\nscenario restarts\nold\ntwo\nnew\n2\nold\none\nnew\n")
	if _, err := Overlay(tree, good, dir); err != nil {
		t.Fatal(err)
	}
	changed, err := os.ReadFile(filepath.Join(dir, "changed0.go"))
	if err != nil || string(changed) != "2\nthree\n" {
		t.Errorf("the changed file is %q, %v", changed, err)
	}
	if text, err := os.ReadFile(source); err != nil || string(text) != "one\ntwo\nthree\n" {
		t.Errorf("the tree was touched: %q, %v", text, err)
	}
	if bug, err := Read(good); err != nil || bug.Scenario != "restarts" || bug.Rule != "§1: right" || !bug.Configuration || bug.Sentence != "Wrong." || bug.Name != "good" {
		t.Errorf("%+v, %v", bug, err)
	}
}

// TestEditFollowsCode checks that each replacement finds its text in any file of the store, and only there.
func TestEditFollowsCode(t *testing.T) {
	for _, name := range []string{"core/a.go", "core/internal/moved/b.go", "httpnode/c.go"} {
		tree := t.TempDir()
		for _, other := range []string{"core/a_test.go", "core/testdata/a.go", "core/a.txt", "netsim/a.go"} {
			writeFile(t, tree, other, "one\ntwo\n")
		}
		want := map[string]string{
			writeFile(t, tree, name, "one\ntwo\n"):       "one\n2\n",
			writeFile(t, tree, "client/d.go", "three\n"): "3\n",
		}
		edit := writeFile(t, tree, "edit.txt", "x\nold\ntwo\nnew\n2\nold\nthree\nnew\n3\n")
		source := readSource(t, tree)
		if got, err := source.apply(edit); err != nil || !maps.Equal(got, want) {
			t.Errorf("got the changes %q, %v; want %q", got, err, want)
		}
		if file, line, err := source.EditLocation(edit); err != nil || file != name || line != 2 {
			t.Errorf("got the location %s:%d, %v; want %s:2", file, line, err, name)
		}
	}
}

func TestInvalidEdits(t *testing.T) {
	tree := t.TempDir()
	writeFile(t, tree, "core/a.go", "one\ntwo\none\n")
	writeFile(t, tree, "core/view/b.go", "two\nthree\n")
	for text, want := range map[string]string{
		"x\nold\nfour\nnew\n":                   "occurs in no Go file",
		"x\nold\nthree\nnew\nold\nthree\nnew\n": "occurs in no Go file",
		"x\nold\none\nnew\n":                    "occurs 2 times (core/a.go, core/a.go)",
		"x\nold\ntwo\nnew\n":                    "occurs 2 times (core/a.go, core/view/b.go)",
		"x\n":                                   "needs a description, and then",
		"old\nthree\nnew\n":                     "needs a description, and then",
		"x\nold\nthree\n":                       "must be followed by a text",
		"x\nold\nnew\nfour\n":                   "must be followed by a text",
	} {
		_, err := Overlay(tree, writeFile(t, tree, "bad.txt", text), t.TempDir())
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got the error %v, want %q", text, err, want)
		}
	}
	if _, err := Read(writeFile(t, tree, "bad.txt", "x\nnonsense 1\nold\nthree\nnew\n")); err == nil || !strings.Contains(err.Error(), "nonsense") {
		t.Errorf("an unknown header line is accepted: %v", err)
	}
}
