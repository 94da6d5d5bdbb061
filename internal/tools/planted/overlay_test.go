package planted

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestOverlay checks that an edit that does not match is rejected, and that a valid one may change a file twice and
// leaves the tree unmodified.
func TestOverlay(t *testing.T) {
	tree, dir := t.TempDir(), t.TempDir()
	write := func(name, text string) string {
		file := filepath.Join(tree, name)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	source := write("a.go", "one\ntwo\nthree\n")
	write("c.go", "one\ntwo\none\n")
	good := write("good.txt", "Wrong.\nrule §1: right\nlayer configuration\nscenario restarts\nfile a.go\nold\ntwo\nnew\n2\nfile a.go\nold\none\nnew\n")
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
	for name, text := range map[string]string{
		"gone": "x\nfile a.go\nold\nfour\nnew\n", "twice": "x\nfile c.go\nold\none\nnew\n", "no file": "x\n",
		"no old": "x\nfile a.go\nnew\n", "nothing": "x\nfile b.go\nold\na\nnew\n",
	} {
		if _, err := Overlay(tree, write("bad.txt", text), dir); err == nil {
			t.Errorf("%s: the change is accepted", name)
		}
	}
	if _, err := Read(write("bad.txt", "x\nnonsense 1\nfile a.go\nold\none\nnew\n")); err == nil || !strings.Contains(err.Error(), "nonsense") {
		t.Errorf("an unknown header line is accepted: %v", err)
	}
}
