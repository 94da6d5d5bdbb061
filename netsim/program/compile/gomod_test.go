//go:build !js && !wasip1

package compile

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestForks: a module that is replaced by a folder, or vendored, is built as for Linux where it has to be,
// and gets the files that users add.
func TestForks(t *testing.T) {
	if testing.Short() {
		t.Skip("it compiles programs")
	}
	files := map[string]string{
		"go.mod":                           "module forks\n\ngo 1.26.0\n\nrequire example.com/lib v1.0.0\n\nreplace example.com/lib v1.0.0 => ./lib\n",
		"main.go":                          "package main\n\nimport \"example.com/lib/sub\"\n\nfunc main() { sub.Linux() }\n",
		"lib/go.mod":                       "module example.com/lib\n\ngo 1.26.0\n",
		"lib/sub/all.go":                   "package sub\n",
		"lib/sub/sub_linux.go":             "package sub\n\nfunc Linux() {}\n",
		"own/main.go":                      "package main\n\nimport \"example.com/lib/sub\"\n\nfunc main() { sub.Own() }\n",
		"_netsim/example.com/lib/sub/o.go": "package sub\n\nfunc Own() {}\n",
	}
	dir := t.TempDir()
	for name, text := range files {
		name = filepath.Join(dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Chdir(dir)
	build := func(what, pkg string) {
		t.Helper()
		if _, err := Program(t.Context(), pkg); err != nil {
			t.Errorf("%s: %v", what, err)
		}
	}
	build("replaced", ".")
	build("with a file of the user", "./own")
	if err := os.Remove("_netsim/example.com/lib/sub/o.go"); err != nil {
		t.Fatal(err)
	}
	if _, err := Program(t.Context(), "./own"); err == nil || !strings.Contains(err.Error(), "go build fails as well:\n# forks/own\n"+filepath.FromSlash("own/main.go:5:19: undefined: sub.Own")) {
		t.Errorf("without that file: %v", err)
	}
	if err := os.RemoveAll("own"); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("go", "mod", "vendor").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	build("vendored", ".")
	if err := os.WriteFile("_netsim/example.com/x.go", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Program(t.Context(), "."); err == nil || !strings.Contains(err.Error(), "_netsim/example.com/x.go is for no module that go.mod requires") {
		t.Errorf("a file for no module: %v", err)
	}
}

// TestOverlayOfModule changes a file of another module, which Go itself refuses.
func TestOverlayOfModule(t *testing.T) {
	if testing.Short() {
		t.Skip("it compiles programs")
	}
	const module = "github.com/cespare/xxhash/v2"
	at, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", module).Output()
	if err != nil {
		t.Fatal(err)
	}
	sums, err := os.ReadFile("../../../go.sum")
	if err != nil {
		t.Fatal(err)
	}
	_, version, _ := strings.Cut(strings.TrimSpace(string(at)), "@")
	dir := t.TempDir()
	for name, text := range map[string]string{
		"go.mod":       "module changed\n\ngo 1.26.0\n\nrequire " + module + " " + version + "\n",
		"go.sum":       string(sums),
		"main.go":      "package main\n\nimport \"" + module + "\"\n\nfunc main() { xxhash.Changed() }\n",
		"doc.txt":      "package xxhash\n\nfunc Changed() {}\n",
		"overlay.json": `{"Replace": {"` + filepath.ToSlash(filepath.Join(strings.TrimSpace(string(at)), "changed.go")) + `": "doc.txt"}}`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Chdir(dir)
	if _, err := Program(t.Context(), ".", "-overlay=overlay.json"); err != nil {
		t.Error(err)
	}
	if _, err := Program(t.Context(), "."); err == nil || !strings.Contains(err.Error(), "undefined: xxhash.Changed") {
		t.Errorf("without the overlay: %v", err)
	}
}
