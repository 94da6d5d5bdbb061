//go:build !js && !wasip1

package wasmbuild

import (
	"bytes"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestForks checks that a module that is vendored or replaced by a directory is built from its Linux files where
// necessary, and gets the files that the user adds.
func TestForks(t *testing.T) {
	tier.Long(t)
	files := map[string]string{
		"go.mod":                           "module forks\n\ngo 1.26.0\n\nrequire example.com/lib v1.0.0\n\nreplace example.com/lib v1.0.0 => ./lib\n",
		"main.go":                          "package main\n\nimport \"example.com/lib/sub\"\n\nfunc main() { sub.Linux() }\n",
		"lib/go.mod":                       "module example.com/lib\n\ngo 1.26.0\n",
		"lib/sub/all.go":                   "package sub\n",
		"lib/sub/sub_linux.go":             "package sub\n\nfunc Linux() {}\n",
		"own/main.go":                      "package main\n\nimport \"example.com/lib/sub\"\n\nfunc main() { sub.Own() }\n",
		"_netsim/example.com/lib/sub/o.go": "package sub\n\nfunc Own() {}\n",
	}
	t.Chdir(writeFiles(t, files))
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
	if _, err := Program(t.Context(), "./own"); err == nil || !strings.Contains(err.Error(), "go build fails too:\n# forks/own\n"+filepath.FromSlash("own/main.go:5:19: undefined: sub.Own")) {
		t.Errorf("without that file: %v", err)
	}
	if err := os.RemoveAll("own"); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("go", "mod", "vendor").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if err := os.RemoveAll("lib"); err != nil {
		t.Fatal(err)
	}
	build("vendored", ".")
	if err := os.WriteFile("_netsim/example.com/x.go", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Program(t.Context(), "."); err == nil || !strings.Contains(err.Error(), "_netsim/example.com/x.go does not belong to any module that go.mod requires") {
		t.Errorf("a file for no module: %v", err)
	}
}

// TestOverlayOfModule overlays a file of another module, which the go command itself rejects.
func TestOverlayOfModule(t *testing.T) {
	tier.Long(t)
	const module = "github.com/cespare/xxhash/v2"
	at, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", module).Output()
	if err != nil {
		t.Fatal(err)
	}
	sums, err := os.ReadFile("../../go.sum")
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

// linuxOnly is a package that has to be ported.
var linuxOnly = map[string]string{
	"lib/go.mod":       "module example.com/lib\n\ngo 1.22\n",
	"lib/lib.go":       "package lib\n\nfunc Do() { do() }\n",
	"lib/lib_linux.go": "package lib\n\nfunc do() {}\n",
}

// TestVendor checks that vendored files are compiled with each module's own language version, even if one module
// needs a copy and has another nested in its directory.
func TestVendor(t *testing.T) {
	tier.Long(t)
	t.Setenv("GOPROXY", "off")
	dir := writeFiles(t, map[string]string{
		"go.mod":  "module a\n\ngo 1.22\n\nrequire (\n\texample.com/lib v1.0.0\n\texample.com/lib/inner v1.0.0\n\texample.com/unused v1.0.0\n)\n",
		"main.go": "package main\n\nimport (\n\t\"example.com/lib\"\n\t\"example.com/lib/inner\"\n)\n\nfunc main() { lib.Do(); inner.Do() }\n",
		"vendor/modules.txt": "# example.com/lib v1.0.0\n## explicit; go 1.12\nexample.com/lib\n" +
			"# example.com/lib/inner v1.0.0\n## explicit; go 1.22\nexample.com/lib/inner\n# example.com/unused v1.0.0\n## explicit\n",
		"vendor/example.com/lib/lib.go":         linuxOnly["lib/lib.go"],
		"vendor/example.com/lib/lib_linux.go":   linuxOnly["lib/lib_linux.go"],
		"vendor/example.com/lib/inner/inner.go": "package inner\n\nfunc Do() {\n\tfor range 2 {\n\t\tprintln(\"only in vendor\")\n\t}\n}\n",
	})
	if wasm, err := Program(t.Context(), ".", "-C", dir); err != nil || !bytes.Contains(wasm, []byte("only in vendor")) {
		t.Errorf("the program lacks the vendored code: %v", err)
	}
}

// TestWorkspace checks that the modules of a go.work are found and ported, even if another module needs a copy.
func TestWorkspace(t *testing.T) {
	tier.Long(t)
	t.Setenv("GOPROXY", "off")
	t.Setenv("GOWORK", "")
	files := map[string]string{
		"go.work":       "go 1.22\n\nuse (\n\t./a\n\t./b\n)\n\nreplace example.com/lib v1.0.0 => ./lib\n",
		"a/go.mod":      "module a\n\ngo 1.22\n\nrequire example.com/lib v1.0.0\n",
		"a/main.go":     "package main\n\nimport (\n\t\"example.com/b\"\n\t\"example.com/lib\"\n)\n\nfunc main() { lib.Do(); b.Do() }\n",
		"b/go.mod":      "module example.com/b\n\ngo 1.22\n",
		"b/do_linux.go": "package b\n\nfunc Do() {}\n",
	}
	maps.Copy(files, linuxOnly)
	dir := writeFiles(t, files)
	for in, pkg := range map[string]string{".": "./a", "a": "."} {
		if _, err := Program(t.Context(), pkg, "-C", filepath.Join(dir, in)); err != nil {
			t.Errorf("in %s: %v", in, err)
		}
	}
	wantUnchanged(t, dir, files)
}

// wantUnchanged checks that dir contains exactly the given files.
func wantUnchanged(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	found := 0
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		text, err := os.ReadFile(filepath.Join(dir, name))
		if found++; string(text) != files[name] {
			t.Errorf("the build has written %s:\n%s", name, text)
		}
		return err
	})
	if err != nil || found != len(files) {
		t.Errorf("%d files of %d are left: %v", found, len(files), err)
	}
}

// TestModfile checks that the file given to -modfile is read but not modified.
func TestModfile(t *testing.T) {
	tier.Long(t)
	files := map[string]string{
		"go.mod":    "module a\n\ngo 1.22\n",
		"other.mod": "module a\ngo 1.22\nrequire example.com/lib v1.0.0\nreplace example.com/lib => ./lib\n",
		"main.go":   "package main\n\nimport \"example.com/lib\"\n\nfunc main() { lib.Do() }\n",
	}
	maps.Copy(files, linuxOnly)
	dir := writeFiles(t, files)
	if _, err := Program(t.Context(), ".", "-C", dir, "-modfile=other.mod", "-mod=readonly"); err != nil {
		t.Error(err)
	}
	wantUnchanged(t, dir, files)
}
