//go:build !js && !wasip1

package wasmbuild

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestInstalledGo checks that all edits apply to the installed Go. It is the first test to fail on an incompatible
// release.
func TestInstalledGo(t *testing.T) {
	installed, err := findBuildEnv(context.Background(), "")
	if err != nil {
		t.Fatal(err)
	}
	files, err := installed.stdlibOverlayFiles()
	if err != nil {
		t.Fatal(err)
	}
	checkChanged(t, installed, files, stdlibEdits)
	if err := installed.addTestOverlay(files); err != nil {
		t.Fatal(err)
	}
	checkChanged(t, installed, files, testEdits)
	for name := range stdlibAdditions {
		if _, err := os.Stat(installed.stdlibPath(name)); err == nil {
			t.Errorf("%s has a file %s of its own, which the overlay would hide", installed.Version, name)
		}
	}
}

// checkChanged checks that each changed file of the standard library differs from the original, and has as many lines.
func checkChanged(t *testing.T, g *buildEnv, files map[string][]byte, changes []fileEdit) {
	t.Helper()
	for _, c := range changes {
		original, err := os.ReadFile(g.stdlibPath(c.file))
		if stdlibAdditions[c.file] != "" {
			original, err = std.ReadFile(stdlibAdditions[c.file])
		}
		if err != nil {
			t.Fatal(err)
		}
		changed := files[g.stdlibPath(c.file)]
		if bytes.Equal(changed, original) {
			t.Errorf("%s is not changed so that %s", c.file, c.why)
		}
		if got, want := bytes.Count(changed, []byte("\n")), bytes.Count(original, []byte("\n")); got != want {
			t.Errorf("%s has %d lines, want %d", c.file, got, want)
		}
	}
}

func TestOtherGo(t *testing.T) {
	dir := t.TempDir()
	other := buildEnv{Root: dir, Version: "go9.9"}
	if _, err := other.stdlibOverlayFiles(); err == nil || !strings.Contains(err.Error(), "go9.9 lacks a file") {
		t.Errorf("a missing file: %v", err)
	}
	for i := range stdlibEdits {
		name := other.stdlibPath(stdlibEdits[i].file)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte("package other\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	_, err := other.stdlibOverlayFiles()
	if err == nil {
		t.Fatal("a standard library without the lines to change passes")
	}
	for _, want := range []string{stdlibEdits[0].file, "go9.9", "func common.Fail", stdlibEdits[0].why} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("the error does not name %q:\n%v", want, err)
		}
	}
}

func TestFlagsOfUsers(t *testing.T) {
	for _, test := range []struct{ arguments, tags, others string }{
		{"-o x ./cmd", "", "-o x ./cmd"},
		{"-tags a,b ./cmd", "a,b", "./cmd"},
		{"-v --tags=a ./tags -tags b", "a b", "-v ./tags"},
	} {
		tags, others := cutFlag("tags", strings.Fields(test.arguments))
		if !slices.Equal(tags, strings.Fields(test.tags)) || !slices.Equal(others, strings.Fields(test.others)) {
			t.Errorf("%s: tags %q, others %q", test.arguments, tags, others)
		}
	}
}

func TestJoinedOverlays(t *testing.T) {
	dir := t.TempDir()
	lists := make([]string, 3)
	for i, text := range []string{`{"Replace":{"/a.go":"1"}}`, `{"Replace":{"/b.go":""}}`, `{"Replace":{"/x/../a.go":"2"}}`} {
		lists[i] = filepath.Join(dir, fmt.Sprint(i))
		if err := os.WriteFile(lists[i], []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	joined, err := mergeOverlays(dir, lists[:2])
	if err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(joined); err != nil || strings.Join(strings.Fields(string(text)), "") != `{"Replace":{"/a.go":"1","/b.go":""}}` {
		t.Errorf("%s %v", text, err)
	}
	if _, err := mergeOverlays(dir, lists); err == nil || !strings.Contains(err.Error(), lists[2]+" replaces /a.go") {
		t.Errorf("a file that is replaced twice: %v", err)
	}
}

func TestLibrary(t *testing.T) {
	tier.Slow(t)
	if _, err := Program(context.Background(), "../../netsim/program/sim"); err == nil || !strings.Contains(err.Error(), "one main package") {
		t.Errorf("a library is taken for a program: %v", err)
	}
}

func TestCommand(t *testing.T) {
	tier.Long(t)
	wasm := filepath.Join(t.TempDir(), "program.wasm")
	command, err := Command(t.Context(), "-o", wasm, "../../netsim/program/example/races")
	if err != nil {
		t.Fatal(err)
	}
	if out, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s%s", err, out, BuildFailureHint(string(out)))
	}
	got, _ := os.ReadFile(wasm)
	if want, err := Program(t.Context(), "../../netsim/program/example/races"); err != nil || !bytes.Equal(got, want) {
		t.Errorf("Command makes another program than Program does: %v", err)
	}
}

// TestSecondBuild checks that a program is linked again only if it has changed.
func TestSecondBuild(t *testing.T) {
	tier.Long(t)
	const source = "package main\n\nimport _ \"embed\"\n\n//go:embed text\nvar text string\n\nfunc main() { println(text) }\n"
	dir := writeFiles(t, map[string]string{"go.mod": "module a\n\ngo 1.26\n", "main.go": source})
	actions := filepath.Join(t.TempDir(), "actions.json")
	for i, step := range []struct {
		text  string
		links bool
	}{{"the first text", true}, {"the first text", false}, {"the second text", true}} {
		if err := os.WriteFile(filepath.Join(dir, "text"), []byte(step.text), 0o600); err != nil {
			t.Fatal(err)
		}
		wasm, err := Program(t.Context(), ".", "-C", dir, "-debug-actiongraph="+actions)
		if err != nil || !bytes.Contains(wasm, []byte(step.text)) {
			t.Fatalf("build %d lacks %q: %v", i, step.text, err)
		}
		if ran, err := os.ReadFile(actions); err != nil || bytes.Contains(ran, []byte("importcfg.link")) != step.links {
			t.Errorf("build %d: want a link: %t; %v", i, step.links, err)
		}
	}
}

func TestSizeTags(t *testing.T) {
	codec := []string{"fmt", "github.com/ugorji/go/codec"}
	gin, other := listedPackage{ImportPath: "github.com/gin-gonic/gin/render", Imports: codec}, listedPackage{ImportPath: "other", Imports: codec}
	if sizeReducingBuildTags([]listedPackage{gin}) == nil || sizeReducingBuildTags([]listedPackage{gin, other}) != nil || sizeReducingBuildTags([]listedPackage{other, gin}) != nil || sizeReducingBuildTags([]listedPackage{{ImportPath: "other"}}) != nil {
		t.Error("the tags are for programs in which only Gin imports the library")
	}
}

func TestGoFlags(t *testing.T) {
	for _, test := range []struct{ goFlags, arguments, remaining, extended string }{
		{"", ".", "", "."},
		{"-v -tags=a -mod=vendor '-ldflags=-s -w'", ".", "-v '-ldflags=-s -w'", "-tags=a|-mod=vendor|."},
		{`-tags=a "--tags=b c" -race`, ".", "", "--tags=b c|-race|."},
		{"-tags=a -race", "-tags|b|-race=false|.", "", "-tags|b|-race=false|."},
	} {
		remaining, extended := moveGoFlagsToArguments(test.goFlags, strings.Split(test.arguments, "|"))
		if remaining != test.remaining || strings.Join(extended, "|") != test.extended {
			t.Errorf("%+v: got GOFLAGS %q and arguments %q", test, remaining, extended)
		}
	}
}
