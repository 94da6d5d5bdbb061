package try

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/program/gotest"
)

func TestAgain(t *testing.T) {
	for _, text := range []string{"7", "1,56:1.02ms", "2,2026-12-31T23:59:59.99Z", "3,5:1s,9:2µs"} {
		var a replayRunFlag
		if err := a.Set(text); err != nil || a.String() != text {
			t.Errorf("%q is read as %q, %v", text, a.String(), err)
		}
	}
	for _, text := range []string{"", "x", "1,", "1,5", "1,0:1s", "1,5:-1s", "1,5:1"} {
		if err := (&replayRunFlag{}).Set(text); err == nil {
			t.Errorf("%q passes", text)
		}
	}
}

func TestFlagsOfTests(t *testing.T) {
	var x flakyTestCommand
	if err := x.parseArgs([]string{"./a", "-run", "TestX", "-short", "./b", "-for=5s"}, &bytes.Buffer{}); err != nil || !x.short || x.runPattern != "TestX" || !slices.Equal(x.patterns, []string{"./a", "./b"}) {
		t.Errorf("%v, %+v", err, x)
	}
	for _, args := range [][]string{{"-bench", "."}, {"-for", "0s"}, {"-timeout", "1h"}, {"-again", "x"}} {
		var out, errs bytes.Buffer
		if code := Run(context.Background(), append([]string{"test"}, args...), &out, &errs); code != exitUsage || !strings.HasPrefix(errs.String(), "try: test: ") {
			t.Errorf("%q: exit code %d, %s", args, code, &errs)
		}
	}
}

// TestSince checks that changed tests are selected, and that any other change selects the whole package.
func TestSince(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	git := func(args ...string) {
		t.Helper()
		if out, err := exec.Command("git", append([]string{"-c", "user.name=x", "-c", "user.email=x@example.com"}, args...)...).CombinedOutput(); err != nil {
			t.Fatalf("git %q: %v\n%s", args, err, out)
		}
	}
	write := func(name, text string) {
		t.Helper()
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const before = "package a\n\nimport \"testing\"\n\nfunc TestOne(t *testing.T) {\n}\n\nfunc TestTwo(t *testing.T) {\n}\n"
	write("a.go", "package a\n")
	write("a_test.go", before)
	git("init", "-q")
	git("add", ".")
	git("commit", "-qm", "first")
	here, err := filepath.EvalSymlinks(dir)
	if err != nil {
		t.Fatal(err)
	}
	p := gotest.Package{Dir: here, Files: []string{"a_test.go"}}
	for _, change := range []struct {
		file, text string
		names      []string
		all        bool
	}{
		{"a_test.go", before, nil, false},
		{"a_test.go", strings.Replace(before, "Two(t *testing.T) {\n", "Two(t *testing.T) {\n\tt.Log()\n", 1), []string{"TestTwo"}, false},
		{"a_test.go", before + "\nvar x int\n", nil, true},
		{"a.go", "package a\n\nvar y int\n", nil, true},
	} {
		write(change.file, change.text)
		since, err := changedLinesSince(t.Context(), "HEAD")
		if names, all := since.changedTests(&p); err != nil || all != change.all || !slices.Equal(names, change.names) {
			t.Errorf("%q: %q, all: %v, %v", change.text, names, all, err)
		}
	}
	if _, err := changedLinesSince(t.Context(), "nothing"); err == nil || !strings.HasPrefix(err.Error(), "-since: ") {
		t.Errorf("a commit that does not exist: %v", err)
	}
}

// TestFailureIsKept checks that a saved failure fails again, and passes once it is fixed.
func TestFailureIsKept(t *testing.T) {
	if testing.Short() {
		t.Skip("skipped in short mode: compiles tests")
	}
	t.Chdir(t.TempDir())
	const late = "package late\n\nimport (\n\t\"testing\"\n\t\"time\"\n)\n\nfunc TestLateOne(t *testing.T) {\n\tdone := make(chan bool, 1)\n\tgo func() { done <- true }()\n\ttime.Sleep(time.Millisecond)\n\tselect {\n\tcase <-done:\n\tdefault:\n\t\tt.Error(\"not done\")\n\t}\n}\n"
	for name, text := range map[string]string{"go.mod": "module late\n\ngo 1.26\n", "some_test.go": late} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	call := func(want int, args ...string) string {
		t.Helper()
		var out, errs bytes.Buffer
		if code := Run(t.Context(), append([]string{"test"}, args...), &out, &errs); code != want {
			t.Errorf("%q: exit code %d, want %d\n%s%s", args, code, want, &out, &errs)
		}
		return out.String()
	}
	contains(t, call(exitViolated, "-keep"), "TestLateOne  fails if a goroutine is 1", "some_test.go:10", "some_test.go:15: not done", savedRunsFile)
	contains(t, call(exitViolated, "-kept"), "some_test.go:15: not done")
	if out, err := exec.Command("go", "vet", ".").CombinedOutput(); err != nil {
		t.Errorf("%s: %v\n%s", replayTestFile, err, out)
	}
	fixed := strings.Replace(late, "\tselect {\n\tcase <-done:\n\tdefault:\n\t\tt.Error(\"not done\")\n\t}\n", "\t<-done\n", 1)
	if err := os.WriteFile("some_test.go", []byte(fixed), 0o600); err != nil {
		t.Fatal(err)
	}
	contains(t, call(exitHolds, "-kept"), "holds  late  1 test")
}
