//go:build !js && !wasip1

package wasmbuild

import (
	"errors"
	"go/build"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

func writeFiles(t *testing.T, files map[string]string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	for name, text := range files {
		name = filepath.Join(dir, filepath.FromSlash(name))
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// TestPort checks that porting selects the Linux files, and the amd64 files only if there is no assembly. The user's
// tags must still apply.
func TestPort(t *testing.T) {
	files := map[string]string{
		"all.go": "package p\n", "f_linux.go": "package p\n", "f_windows.go": "package p\n", "size_amd64.go": "package p\n",
		"unix.go": "//go:build unix\n\npackage p\n", "others.go": "//go:build !unix\n\npackage p\n",
		"locks.go": "//go:build linux && !files\n\npackage p\n", "files.go": "//go:build !linux || files\n\npackage p\n", "here_wasip1.go": "package p\n",
		"old.go": "// +build linux\n\npackage p\n",
	}
	for assembly, want := range map[string][]string{
		"f_arm64.s": {"all.go", "f_linux_world.go", "locks_world.go", "old_world.go", "size_amd64_world.go", "unix_world.go"},
		"f_amd64.s": {"all.go", "f_linux_world.go", "locks_world.go", "old_world.go", "unix_world.go"},
	} {
		dir := writeFiles(t, files)
		if err := os.WriteFile(filepath.Join(dir, assembly), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := rewriteToLinuxFiles(dir); err != nil {
			t.Fatal(err)
		}
		if got := wasmFiles(t, dir); !slices.Equal(got, want) {
			t.Errorf("beside %s: %q, want %q", assembly, got, want)
		}
		want[slices.Index(want, "locks_world.go")] = "files_world.go"
		slices.Sort(want)
		if got := wasmFiles(t, dir, "files"); !slices.Equal(got, want) {
			t.Errorf("beside %s, with a tag: %q, want %q", assembly, got, want)
		}
	}
}

// TestPortOwn checks that a package of the main module gets its Linux files, including tests, without being modified
// on disk.
func TestPortOwn(t *testing.T) {
	dir := writeFiles(t, map[string]string{"go.mod": "module m\n", "a.go": "package m\n", "a_linux.go": "package m\n", "a_linux_test.go": "package m\n", "b.go": "//go:build !linux\n\npackage m\n"})
	g := buildEnv{tests: true, ported: map[string]string{}}
	for _, test := range []struct {
		path    string
		changed bool
	}{{filepath.Join(dir, "none"), false}, {dir, true}, {dir, false}} {
		if changed, err := g.useLinuxFilesForMainModulePackage(t.TempDir(), test.path); changed != test.changed || err != nil {
			t.Errorf("%s: %t, %v", test.path, changed, err)
		}
	}
	var gone, added []string
	for name, by := range g.ported {
		if by == "" {
			gone = append(gone, filepath.Base(name))
		} else {
			added = append(added, filepath.Base(name))
		}
	}
	slices.Sort(gone)
	slices.Sort(added)
	if !slices.Equal(gone, []string{"a_linux.go", "a_linux_test.go", "b.go"}) || !slices.Equal(added, []string{"a_linux_world.go", "a_linux_world_test.go", "b_world.go"}) {
		t.Errorf("gone %q, added %q", gone, added)
	}
}

// TestMethods checks that a generated Linux type implements the interfaces of its package.
func TestMethods(t *testing.T) {
	dir := writeFiles(t, map[string]string{"a_linux.go": `package p

type Address interface{ address() (int, error) }

type Inet struct{}

func (i *Inet) address() (int, error) { return 4, nil }
`})
	made, _, err := generateLinuxStubs(dir, nil, nil)
	if err != nil || !strings.Contains(string(made), `func (*Inet) address() (r0 int, r1 error) { r1 = WorldLacks("address"); return }`) {
		t.Errorf("%v\n%s", err, made)
	}
}

// wasmFiles returns the files of the package in dir when built for the simulator.
func wasmFiles(t *testing.T, dir string, tags ...string) []string {
	t.Helper()
	here := build.Default
	here.GOOS, here.GOARCH, here.CgoEnabled, here.BuildTags = "wasip1", "wasm", false, tags
	p, err := here.ImportDir(dir, 0)
	if err != nil {
		t.Fatal(err)
	}
	return p.GoFiles
}

// TestFailedPackageError checks that a failed package is reported once, in one line.
func TestFailedPackageError(t *testing.T) {
	g := buildEnv{modCache: "/mod", copies: map[string]string{"/copy": "example.com/copied"}}
	output := `# example.com/Some/lib/sub
/mod/example.com/!some/lib@v1.0.0/sub/a.go:1:2: undefined: tty.Open
/mod/example.com/!some/lib@v1.0.0/sub/a.go:2:2: undefined: tty.Close
# example.com/copied
/copy/b.go:1:1: undefined: x
`
	list := g.addImportersAndCauses(g.failedPackages(output), []listedPackage{
		{Name: "main", ImportPath: "me", Dir: "/me", Imports: []string{"fmt", "example.com/Some/lib/sub"}},
		{Name: "tty", ImportPath: "example.com/go-tty", Dir: "/mod/example.com/go-tty@v1.0.0"},
	})
	want := []failedPackage{
		{"example.com/Some/lib/sub", "undefined: tty.Open", "example.com/Some/lib", "sub", "me"},
		{"example.com/copied", "undefined: x", "example.com/copied", ".", ""},
		{"example.com/go-tty", "undefined: tty.Open", "example.com/go-tty", ".", ""},
	}
	if !slices.Equal(list, want) {
		t.Errorf("%+v", list)
	}
	const line = "compile: example.com/Some/lib/sub, which me imports, does not build for the simulator: undefined: tty.Open; avoid the import with a //go:build netsim file, or add replacement files in _netsim/example.com/Some/lib/sub"
	if err := buildFailureError(list, output, errors.New("exit status 1")); err.Error() != line {
		t.Error(err)
	}
}

// TestPatchMismatch checks that a program builds with a version of a module to which the patch does not apply.
func TestPatchMismatch(t *testing.T) {
	tier.Slow(t)
	t.Chdir(writeFiles(t, map[string]string{
		"main.go": "package main\n\nfunc main() {}\n",
		"go.sum":  "",
		"go.mod":  "module old\n\ngo 1.26.0\n\nrequire github.com/hashicorp/go-sockaddr v1.0.0\n\nreplace github.com/hashicorp/go-sockaddr => ./other\n",
	}))
	if err := os.Mkdir("other", 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile("other/go.mod", []byte("module github.com/hashicorp/go-sockaddr\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if wasm, err := Program(t.Context(), "."); err != nil || !strings.HasPrefix(string(wasm), "\x00asm") {
		t.Error(err)
	}
}

// TestTestsUseLinuxFiles checks which files a test binary is built from, and that they keep their names.
func TestTestsUseLinuxFiles(t *testing.T) {
	tier.Long(t)
	testFile := func(header, name string) string {
		return header + "\n\npackage m\nimport (\"testing\"; \"m/lib\")\nfunc " + name + "(t *testing.T) { t.Log(lib.Name) }\n"
	}
	t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -tags=extra -mod=mod")
	dir := writeFiles(t, map[string]string{
		"go.mod":           "module m\n\ngo 1.26\n",
		"lib/lib_linux.go": "package lib\nconst Name = `the Linux library\n//go:build linux`\n",
		"lib/other.go":     "//go:build !linux\n\npackage lib\nconst Name = `the portable library`\n",
		"os_linux_test.go": "package m\nimport \"runtime\"\nfunc init() { println(`ported for ` + runtime.GOOS) }",
		"os_test.go":       "package m\nimport \"runtime\"\nfunc init() { println(`built for ` + runtime.GOOS) }",
		"a_linux_test.go":  testFile("", "TestBySuffix"),
		"b_test.go":        testFile("\ufeff//go:build unix\r", "TestByConstraint"),
		"c_test.go":        testFile("//go:build linux && extra", "TestByTag"),
		"d_test.go":        testFile("//go:build !linux", "TestNotLinux"),
		"e_wasip1_test.go": testFile("", "TestOnlyWasm"),
	})
	check := func(contents map[string]bool) {
		t.Helper()
		wasm, err := Tests(t.Context(), ".", "-C", dir)
		if err != nil {
			t.Fatal(err)
		}
		for text, want := range contents {
			if got := strings.Contains(string(wasm), text); got != want {
				t.Errorf("the binary contains %q: %t, want %t", text, got, want)
			}
		}
	}
	check(map[string]bool{
		"TestBySuffix": true, "TestByConstraint": true, "TestByTag": true, "TestNotLinux": false, "TestOnlyWasm": false,
		"the Linux library\n//go:build linux": true, "m/a_linux_test.go": true, dir: false,
		"ported for linux": true, "built for linux": true,
	})

	// The stubs of package syscall include no variables.
	const unportable = "package lib\nimport \"syscall\"\nvar Name = syscall.SocketDisableIPv6\n"
	if err := os.WriteFile(filepath.Join(dir, "lib", "lib_linux.go"), []byte(unportable), 0o600); err != nil {
		t.Fatal(err)
	}
	check(map[string]bool{"the portable library": true, "TestBySuffix": false})
}

func TestWithLinuxGOOS(t *testing.T) {
	for source, want := range map[string]string{
		`package p; import rt "runtime"; const a, b = rt.GOOS, "rt.GOOS"`:     `package p; import rt "runtime"; const a, b = "linux", "rt.GOOS"` + "\nconst _ = rt.GOARCH\n",
		`package p; import "runtime"; func f(runtime T) { _ = runtime.GOOS }`: "",
		`package p; import "other/runtime"; const a = runtime.GOOS`:           "",
	} {
		if got := string(withLinuxGOOS([]byte(source))); got != want {
			t.Errorf("withLinuxGOOS(%q) = %q, want %q", source, got, want)
		}
	}
}
