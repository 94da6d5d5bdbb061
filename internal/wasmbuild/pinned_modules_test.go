//go:build !js && !wasip1

package wasmbuild

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/netsimtest"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// oldModule writes a Go 1.13 module with its go.sum, and returns its directory and files.
func oldModule(t *testing.T, source string, required ...string) (string, map[string]string) {
	t.Helper()
	tier.Long(t)
	files := map[string]string{"go.mod": "module old\n\ngo 1.13\n\nrequire (\n" + strings.Join(required, "\n") + "\n)\n", "main.go": source}
	dir := writeFiles(t, files)
	if out, err := exec.CommandContext(t.Context(), "go", "list", "-C", dir, "-mod=mod", "-deps").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, name := range []string{"go.mod", "go.sum"} {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		files[name] = string(text)
	}
	return dir, files
}

// printed runs a program in the simulator and returns its output.
func printed(t *testing.T, wasm []byte, env ...string) string {
	t.Helper()
	p, err := program.New(wasm)
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	p.Env, p.Prints = env, func(_ netsim.Time, line string) { lines = append(lines, line) }
	netsimtest.Sweep(t, 1, lab.Plan[program.Message]{Nodes: lab.Nodes("old", 1, p.Boot), Heals: netsim.Second, Ends: 5 * netsim.Second})
	return strings.Join(slices.Compact(lines), "\n") // a sweep may repeat a run
}

// TestOldModules checks that a program from 2019 builds, keeps the loop variable semantics of its go line, and uses
// cheap hashes only on request.
func TestOldModules(t *testing.T) {
	dir, files := oldModule(t, `package main

import (
	"bytes"
	"os"

	"golang.org/x/crypto/argon2"
	"golang.org/x/crypto/bcrypt"
	"golang.org/x/sys/unix"
)

func main() {
	f, _ := os.Create("lock")
	new(unix.FdSet).Set(unix.Stdout)
	var last *int
	for i := 0; i < 2; i++ {
		last = &i
	}
	hash, _ := bcrypt.GenerateFromPassword([]byte("a"), 5)
	cost, _ := bcrypt.Cost(hash)
	_, tooHigh := bcrypt.GenerateFromPassword([]byte("a"), 32)
	stored := []byte("$2a$06$F8M3w25mGxGG6.VnuEz5oOeuZjjIr.P63jZvKm4N2jBnkgjQmEI1a")
	key := func(password string) []byte { return argon2.IDKey([]byte(password), []byte("salt"), 1, 8, 1, 8) }
	key("a")[0]++
	println(unix.Flock(int(f.Fd()), unix.LOCK_EX) == nil, *last, cost, tooHigh != nil, bcrypt.CompareHashAndPassword(stored, []byte("a")) == nil,
		!bytes.Equal(key("a"), key("b")), key("a")[0])
}
`, "golang.org/x/crypto v0.0.0-20190308221718-c2843e01d9a2", "golang.org/x/sys v0.0.0-20191120155948-bd437916bb0e")
	wasm, err := Program(t.Context(), ".", "-C", dir)
	if err != nil {
		t.Fatal(err)
	}
	for env, want := range map[string]string{"OTHER=1": "true 2 5 true true true 124", CheapHashes + "=1": "true 2 4 true true true 124"} {
		if got := printed(t, wasm, env); got != want {
			t.Errorf("with %s: %q, want %q", env, got, want)
		}
	}
	wantUnchanged(t, dir, files)
}

// TestOldSQLite checks that driver versions without a go.mod build, and that the program keeps the GODEBUG defaults
// of its go line.
func TestOldSQLite(t *testing.T) {
	const source = "package main\n\nimport \"github.com/mattn/go-sqlite3\"\n\nfunc main() { println(sqlite3.ErrConstraint.Error()) }\n"
	for _, version := range []string{"v1.10.0", "v2.0.3+incompatible"} {
		dir, files := oldModule(t, source, sqlite3Path+" "+version)
		if wasm, err := Program(t.Context(), ".", "-C", dir); err != nil || !bytes.Contains(wasm, []byte("httpmuxgo121=1,")) {
			t.Errorf("%s gives no program with the defaults of Go 1.13: %v", version, err)
		}
		wantUnchanged(t, dir, files)
	}
}

// TestSQLiteFollowsRequiredVersion checks the three results that version 1.14.56 of the driver has changed.
func TestSQLiteFollowsRequiredVersion(t *testing.T) {
	const source = `package main

import (
	"database/sql"
	"time"

	_ "github.com/mattn/go-sqlite3"
)

func main() {
	db, _ := sql.Open("sqlite3", ":memory:")
	db.Exec("CREATE TABLE t (b BOOLEAN, at TIMESTAMP); INSERT INTO t VALUES (-1, 32503680000000)")
	var negative bool
	var at time.Time
	db.QueryRow("SELECT b, at FROM t").Scan(&negative, &at)
	result, _ := db.Exec("INSERT INTO t (b) VALUES (0), (1) RETURNING b")
	changed, _ := result.RowsAffected()
	println(negative, at.Year(), changed)
}
`
	for version, want := range map[string]string{"v1.14.55": "false 1830 1", "v1.14.56": "true 3000 2"} {
		dir, _ := oldModule(t, source, sqlite3Path+" "+version)
		wasm, err := Program(t.Context(), ".", "-C", dir)
		if err != nil {
			t.Fatal(err)
		}
		if got := printed(t, wasm); got != want {
			t.Errorf("%s: got %q, want %q", version, got, want)
		}
	}
}

func TestInLanguage(t *testing.T) {
	for _, test := range []struct{ text, language, want string }{
		{"package p\n", "1.26.0", "//go:build go1.26\n\npackage p\n"},
		{"// C.\n\n//go:build a || b\r\n\npackage p\n", "1.23", "// C.\n\n//go:build (a || b) && go1.23\n\npackage p\n"},
		{"// +build a b\n\npackage p\n", "", "//go:build (a || b) && go1.21\n\n// +build a b\n\npackage p\n"},
		{"package p\n\n//go:build a\n", "1.12", "//go:build go1.21\n\npackage p\n\n//go:build a\n"},
	} {
		if got := string(withLanguageVersion([]byte(test.text), test.language)); got != test.want {
			t.Errorf("%q in %q is %q", test.text, test.language, got)
		}
	}
}

func TestNewer(t *testing.T) {
	for version, want := range map[string]bool{"v1.14.100": true, "v1.15.0": true, "v1.14.55": false, "v1.14.8": false, "v2.0.3+incompatible": false, "": false} {
		if isNewerVersion(version, "v1.14.55") != want {
			t.Errorf("%q is newer: want %t", version, want)
		}
	}
}

// TestPoolCheck checks that the MySQL driver is built with its check of idle connections.
func TestPoolCheck(t *testing.T) {
	const source = `package main

import (
	"database/sql"

	_ "github.com/go-sql-driver/mysql"
)

func main() {
	db, _ := sql.Open("mysql", "")
	db.Ping()
}
`
	for _, version := range []string{"v1.5.0", "v1.11.0"} {
		dir, _ := oldModule(t, source, "github.com/go-sql-driver/mysql "+version)
		if wasm, err := Program(t.Context(), ".", "-C", dir); err != nil || !bytes.Contains(wasm, []byte("unexpected read from socket")) {
			t.Errorf("%s lacks the check: %v", version, err)
		}
	}
}
