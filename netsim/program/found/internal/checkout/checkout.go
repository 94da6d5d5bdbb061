//go:build !js && !wasip1

// Package checkout gives a test what a maintainer has: a copy of a module that may be changed, and a shell in it.
package checkout

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// Checkout is a copy of a module.
type Checkout struct {
	// Dir has the copy, and Origin the module as Go has downloaded it.
	Dir, Origin string
}

// New copies a module, given as PATH@VERSION or as a requirement of the current module. The copy ends with the test.
func New(t *testing.T, module string) Checkout {
	t.Helper()
	download := exec.CommandContext(t.Context(), "go", "mod", "download", "-json", module)
	if strings.Contains(module, "@") {
		download.Dir = t.TempDir() // where no go.sum learns of it
	}
	out, err := download.Output()
	var downloaded struct{ Dir, Error string }
	if unread := json.Unmarshal(out, &downloaded); err != nil || unread != nil {
		t.Fatalf("cannot download %s: %v %s", module, err, downloaded.Error)
	}
	c := Checkout{Dir: filepath.Join(t.TempDir(), "module"), Origin: downloaded.Dir}
	if err := os.CopyFS(c.Dir, os.DirFS(c.Origin)); err != nil {
		t.Fatal(err)
	}
	c.Must(t, "git init -q") // within another repository, git apply would skip every file
	return c
}

// Add copies a file into the root.
func (c Checkout) Add(t *testing.T, file string) {
	t.Helper()
	content, err := os.ReadFile(file)
	if err == nil {
		err = os.WriteFile(filepath.Join(c.Dir, filepath.Base(file)), content, 0o600) //nolint:gosec // the test names the file
	}
	if err != nil {
		t.Fatal(err)
	}
}

// Changes lists the files that a patch in the root changes, with slashes.
func (c Checkout) Changes(t *testing.T, patch string) []string {
	t.Helper()
	return strings.Fields(c.Must(t, "git apply --check --numstat "+patch+" >.git/numstat && cut -f 3 .git/numstat"))
}

// Result is how a command has ended.
type Result struct {
	Stdout, Stderr string
	Err            error
}

// String is all that the command has said.
func (r Result) String() string { return r.Stdout + r.Stderr }

// Run runs a command of the shell in the root, with more variables of the environment.
func (c Checkout) Run(t *testing.T, command string, environment ...string) Result {
	t.Helper()
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), "sh", "-c", command)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = c.Dir, &stdout, &stderr, 5*time.Second
	// A module from a proxy has no vendor folder and no history. Without paths, all copies share what is compiled.
	cmd.Env = append(cmd.Environ(), "GOFLAGS=-mod=mod -buildvcs=false -trimpath -count=1", "GOWORK=off")
	cmd.Env = append(cmd.Env, environment...)
	err := cmd.Run()
	return Result{stdout.String(), stderr.String(), err}
}

// Must runs a command that has to succeed, and returns its standard output.
func (c Checkout) Must(t *testing.T, command string, environment ...string) string {
	t.Helper()
	r := c.Run(t, command, environment...)
	if r.Err != nil {
		t.Fatalf("%s: %v\n%s", command, r.Err, passing.ReplaceAllString(r.String(), ""))
	}
	return r.Stdout
}

// passing matches the lines of go test -v that tell of no failure.
var passing = regexp.MustCompile(`(?m)^ *(=== |--- PASS).*\n`)
