package try

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/try/needs"
	"github.com/sequitur-kv/sequitur/internal/try/output"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/outside"
)

// tryGuessed tests the service in testdata/guessed, and checks that the output has the lines of only one attempt.
func tryGuessed(t *testing.T, want int, args ...string) string {
	t.Helper()
	out := tryExpecting(t, want, append([]string{"--faults", "none", "-r", "PUT /key $value", "-r", "GET /key"}, args...)...)
	if strings.Count(out, "  settings ") > 1 || strings.Count(out, "  listens ") > 1 {
		t.Errorf("%q: more than one attempt is reported:\n%s", args, out)
	}
	return out
}

func omits(t *testing.T, text string, unwanted ...string) {
	t.Helper()
	for _, u := range unwanted {
		if strings.Contains(text, u) {
			t.Errorf("%q is in:\n%s", u, text)
		}
	}
}

func TestFallbacksStartService(t *testing.T) {
	t.Chdir("testdata/guessed")
	out := tryGuessed(t, output.ExitOK, ".")
	contains(t, out, "SEAL, STORAGE made up", "its own app/templates/page.txt, config.json and var/lib/guessed/",
		"the arguments -role front -password SECRET", "at port 8080")
	omits(t, out, "CANARY")
}

// TestFallbacksAfterStart checks services that start without a guess, but cannot be tested.
func TestFallbacksAfterStart(t *testing.T) {
	t.Chdir("testdata/guessed")
	contains(t, tryGuessed(t, output.ExitOK, "--env", "VARIANT=late", "."), "SEAL made up")
	contains(t, tryGuessed(t, output.ExitOK, "--env", "VARIANT=panics", "."), "SEAL made up", "crashed before try guessed its settings")
	contains(t, tryGuessed(t, output.ExitOK, "--env", "VARIANT=metrics", "."), "at port 3000")
}

// TestNoFallbacksIfServiceWorks uses a variant that every guess would break.
func TestNoFallbacksIfServiceWorks(t *testing.T) {
	t.Chdir("testdata/guessed")
	omits(t, tryGuessed(t, output.ExitOK, "--env", "VARIANT=plain", "."), "  settings ")
}

func TestFlagsOverrideFallbacks(t *testing.T) {
	t.Chdir("testdata/guessed")
	omits(t, tryGuessed(t, output.ExitOK, "--env", "STORAGE=volume", ".", "-role", "back"), "STORAGE", "the arguments")
	// No guess replaces a wrong value.
	tryGuessed(t, output.ExitUndecided, ".", "-role", "side")
	tryGuessed(t, output.ExitUndecided, "--env", "STORAGE=tape", ".")
	tryGuessed(t, output.ExitUndecided, "--env", "SEAL=short", ".")
	// If the guesses do not help, the first attempt is reported.
	out := tryGuessed(t, output.ExitFailed, "--env", "VARIANT=panics", "--env", "SEAL=", ".")
	contains(t, out, "no seal")
	omits(t, out, "config.json")
}

// TestFallbacksAvoidMissingServer uses a service that seems to need PostgreSQL, unless its setting DB is understood.
func TestFallbacksAvoidMissingServer(t *testing.T) {
	defer func() { startServer = outside.Start }()
	startServer = func(context.Context, outside.Kind) (*outside.Server, error) { return nil, outside.ErrNotInstalled }
	source := readFile(t, "testdata/guessed/main.go")
	t.Chdir(t.TempDir())
	writeFiles(t, map[string]string{
		"go.mod": "module app\n\ngo 1.26\n", "both/main.go": source, "lib/pq/pq.go": "package pq\n", "sqlite/sqlite.go": "package sqlite\n",
		"both/drivers.go": "package main\n\nimport (_ \"app/lib/pq\"; _ \"app/sqlite\")\n",
		".env":            "DB=sqlite\nDATABASE_URL=postgres://localhost/app\n",
	})
	omits(t, tryGuessed(t, output.ExitOK, "--env", "VARIANT=late", "./both"), "postgres1")
	// The error remains if the guesses do not help, and with --real.
	contains(t, tryGuessed(t, output.ExitError, "--env", "STORAGE=tape", "./both"), "the service needs postgres")
	contains(t, tryGuessed(t, output.ExitError, "--env", "VARIANT=late", "--real", "postgres", "./both"), "the service needs postgres")
}

// TestFileFlagOverridesGeneratedFile checks files that --file names directly, and through their directory.
func TestFileFlagOverridesGeneratedFile(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFiles(t, map[string]string{"a.json": "mine", "conf/b.json": "mine"})
	build := buildProgram
	defer func() { buildProgram = build }()
	buildProgram = func(context.Context, *progressLine, string, []string) (*program.Program, error) {
		return &program.Program{}, nil
	}
	generated := &needs.Requirements{Files: map[string]string{"a.json": "", "conf/b.json": "", "c.json": ""}}
	var out strings.Builder
	c := newServiceCommand(newConsole(&out, &out), &serviceOptions{files: []string{"./a.json", "conf"}})
	machines := []*machineGroup{{name: "s"}}
	if err := c.buildPrograms(t.Context(), machines); err != nil {
		t.Fatal(err)
	}
	if got := newDeployment(c.console, c.options, machines, &serverSet{}, generated).describeSettings(); got != "its own c.json" {
		t.Errorf("the settings are %q, want only c.json", got)
	}
}

// TestVariantsOfMonorepo moves the migrations of a service to the root of its repository.
func TestVariantsOfMonorepo(t *testing.T) {
	withServers(t)
	t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -buildvcs=false") // .git is empty
	root := t.TempDir()
	if err := os.CopyFS(filepath.Join(root, "backend"), os.DirFS(".")); err != nil {
		t.Fatal(err)
	}
	t.Chdir(root)
	if err := errors.Join(os.Mkdir(".git", 0o700), os.Rename("backend/migrations", "migrations")); err != nil {
		t.Fatal(err)
	}
	writeFiles(t, map[string]string{"other.txt": "create table other (id int);"})
	t.Chdir("backend")
	contains(t, tryExpecting(t, output.ExitOK, "--faults", "network", ".", "once"), "tables from ../migrations/001_notes.up.sql")
	contains(t, tryExpecting(t, output.ExitUndecided, "--faults", "network", "--schema", "../other.txt", ".", "once"), "tables from ../other.txt")
}
