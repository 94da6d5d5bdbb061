package flaky

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/secret"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/internal/try/gotest"
	"github.com/sequitur-kv/sequitur/internal/try/output"
)

const cachedTests = `package prices

import (
	"os"
	"sync/atomic"
	"testing"
	"time"
)

var early, _ = os.ReadFile("../early.txt")
var region = os.Getenv("PRICES_REGION")

func TestRates(t *testing.T) {
	entries, _ := os.ReadDir("rates")
	if text, _ := os.ReadFile(os.Getenv("PRICES_OUTSIDE")); string(text) == "bad" {
		t.Error("bad rates", entries, early, region)
	}
}

func TestRefresh(t *testing.T) {
	var done atomic.Bool
	go done.Store(true)
	if time.Sleep(50 * time.Millisecond); !done.Load() {
		t.Error("not refreshed")
	}
}
`

// TestResultCache changes one input at a time. Each change must cause one search, whose result is cached again.
func TestResultCache(t *testing.T) {
	tier.Long(t)
	cache, outside, original := t.TempDir(), filepath.Join(t.TempDir(), "outside"), cacheDir
	cacheDir = func() (string, error) { return cache, nil }
	t.Cleanup(func() { cacheDir = original })
	t.Chdir(t.TempDir())
	t.Setenv("PRICES_OUTSIDE", outside)
	for name, text := range map[string]string{"go.mod": "module shop\n\ngo 1.26\n", "prices/a_test.go": cachedTests, "prices/rates/a": "", outside: ""} {
		write(t, name, text)
	}
	shareBuilds(t)
	builds, shared := 0, buildSuite
	buildSuite = func(ctx context.Context, p gotest.Package, flags ...string) (*gotest.Suite, error) {
		builds++
		return shared(ctx, p, flags...)
	}
	run := func(what string, wantCached bool, code int, flags ...string) string {
		t.Helper()
		before := builds
		out := try(t, code, append([]string{"-count=2", "-run=Rates", "./prices"}, flags...)...)
		if strings.Contains(out, "(cached)") != wantCached || (builds == before) != wantCached {
			t.Errorf("%s: %d builds, want cached = %t\n%s", what, builds-before, wantCached, out)
		}
		return out
	}
	stale := filepath.Join(cache, "try-results", "stale")
	write(t, stale, "")
	if err := os.Chtimes(stale, time.Time{}, time.Now().Add(-2*unusedLifetime)); err != nil {
		t.Fatal(err)
	}
	run("first run", false, output.ExitOK)
	entries, _ := filepath.Glob(filepath.Join(cache, "try-results", "*"))
	if len(entries) != 1 || entries[0] == stale {
		t.Fatalf("the cache has the entries %q, want only a new one", entries)
	}
	t.Setenv("PRICES_UNUSED", "1")
	write(t, "prices/notes.txt", "")
	write(t, "prices/a_test.go", cachedTests)
	run("unrelated changes", true, output.ExitOK, "-v")
	for _, change := range [][2]string{{entries[0], "damaged"}, {"early.txt", ""}, {"prices/rates/b", ""}, {outside, "good"}, {"prices/b.go", "package prices\n"}} {
		write(t, change[0], change[1])
		run(change[0], false, output.ExitOK)
		run(change[0]+" again", true, output.ExitOK)
	}
	t.Setenv("PRICES_REGION", "north")
	run("a variable", false, output.ExitOK)
	run("a flag", false, output.ExitOK, "-short")
	run("no budget", false, output.ExitOK, "-count=0")
	run("-count=1", false, output.ExitOK, "-count=1")

	flaky := []string{"-run=Refresh", "-count=60"}
	found, _, _ := strings.Cut(run("a finding", false, output.ExitFailed, flaky...), "FLAKY  shop")
	contains(t, run("a finding again", true, output.ExitFailed, flaky...), found)
	run("-accept", false, output.ExitOK, append(flaky, "-accept")...)
	contains(t, run("accepted", true, output.ExitOK, flaky...), "FLAKY (accepted)")
	write(t, ".try-accepted", "")
	run("no longer accepted", false, output.ExitFailed, flaky...)

	for range 2 {
		run("out of time", false, output.ExitUndecided, "-for=1ns")
	}
	write(t, outside, "bad")
	for range 2 {
		run("a failure", false, output.ExitFailed)
	}
	write(t, outside, "")
	cache = outside // not a directory
	run("an unusable cache", false, output.ExitOK)
}

func TestDateIsAnInputOnlyWithTheClock(t *testing.T) {
	now := time.Date(2026, time.May, 4, 12, 0, 0, 0, time.UTC)
	for _, clock := range []bool{false, true} {
		digest := func(later time.Duration) string { return digestInputs(gotest.Inputs{Clock: clock}, now.Add(later)) }
		if digest(0) != digest(time.Hour) || (digest(0) != digest(24*time.Hour)) != clock {
			t.Errorf("with Clock = %t, the digests are %s, an hour later %s, and a day later %s", clock, digest(0), digest(time.Hour), digest(24*time.Hour))
		}
	}
}

func TestInputsOutsideTheModule(t *testing.T) {
	top := t.TempDir()
	root, fixtures, temp := filepath.Join(top, "backend"), filepath.Join(top, "fixtures"), filepath.Join(top, "tmp")
	t.Setenv("TMPDIR", temp)
	missing := filepath.Join(fixtures, "missing")
	got := mergeInputs(root, gotest.Inputs{Files: []string{missing, filepath.Join(temp, "removed"), "/proc/stat"}}, gotest.Inputs{Listings: []string{fixtures, temp}})
	if !slices.Equal(got.Files, []string{missing}) || !slices.Equal(got.Listings, []string{fixtures}) {
		t.Errorf("got the inputs %+v, want only those in %s", got, fixtures)
	}
}

// TestSourcesChangeDuringSearch checks that a result is not stored for the sources that a checkout has replaced.
func TestSourcesChangeDuringSearch(t *testing.T) {
	dir := t.TempDir()
	a, b, p := filepath.Join(dir, "a.go"), filepath.Join(dir, "b.go"), &gotest.Package{ImportPath: "m"}
	for _, test := range []struct {
		name   string
		change func() error
	}{
		{"", func() error { return nil }},
		{"removed", func() error { return os.Remove(a) }},
		{"added", func() error { return os.WriteFile(b, nil, 0o600) }},
		{"replaced by an older file", func() error { return os.Rename(b, a) }},
	} {
		write(t, a, "package m\n")
		graph := packageGraph{"m": {ImportPath: "m", Dir: dir}, "m.test": {}}
		cache := resultCache{dir: t.TempDir(), graph: graph, files: map[string]string{}, opened: time.Now().Add(time.Hour)}
		cache.load(p)
		if err := cmp.Or(test.change(), cache.store(p, &packageReport{}, gotest.Inputs{}, nil, &secret.Set{})); err != nil {
			t.Fatal(err)
		}
		if stored := cache.load(p) != nil; stored != (test.name == "") {
			t.Errorf("a source was %q, and stored = %t", test.name, stored)
		}
	}
}

// TestSourcesOfEntry checks which edits lead to another entry.
func TestSourcesOfEntry(t *testing.T) {
	tier.Long(t)
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"go.mod": "module m\n\ngo 1.26\n", "a/a_test.go": "package a\n\nimport _ \"m/b\"\n", "b/page": "", "c/c.go": "package c\n", "d/d.go": "package d\n",
		"b/b.go": "package b\n\nimport _ \"embed\"\n\n//go:embed page\nvar page string\n", "b/sim.go": "//go:build netsim\n\npackage b\n\nimport _ \"m/c\"\n",
	} {
		write(t, name, text)
	}
	entry := func() string {
		graph, err := loadGraph(t.Context(), []string{"./a"})
		name, _ := (&resultCache{graph: graph, files: map[string]string{}}).path(&gotest.Package{ImportPath: "m/a"})
		if err != nil || name == "" {
			t.Fatalf("no entry: %v", err)
		}
		return name
	}
	before := entry()
	for name, matters := range map[string]bool{"go.mod": true, "a/a_test.go": true, "b/page": true, "b/sim.go": true, "c/c.go": true, "d/d.go": false, "b/b_test.go": false} {
		text, _ := os.ReadFile(name)
		write(t, name, string(text)+"\n")
		after := entry()
		if (after != before) != matters {
			t.Errorf("after an edit of %s, another entry = %t", name, !matters)
		}
		before = after
	}
}
