package main

import (
	"bufio"
	"cmp"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// skipUnless skips the test unless the environment variable is set.
func skipUnless(t *testing.T, variable, command string) {
	t.Helper()
	if os.Getenv(variable) == "" {
		t.Skipf("%s runs it", command)
	}
}

func withServers(t *testing.T) {
	t.Helper()
	skipUnless(t, "NETSIM_SERVERS", "make test-with WHAT=servers")
	t.Chdir("testdata/notes")
}

// TestRetriedInsert checks that try, given only the package, finds the duplicate that a retried insert causes.
func TestRetriedInsert(t *testing.T) {
	withServers(t)
	code, out, _ := try(t, "--faults", "connections", "--seeds", "20", "--for", "5m", ".")
	contains(t, out, "DATABASE_URL made up", "a real PostgreSQL", "tables from migrations/001_notes.up.sql", "carried out twice: GET /notes has 2 items of POST /notes",
		"insert into notes(text) values($1) → committed → the connection broke before the answer")
	if lines := regexp.MustCompile(`(?m)^ +\d+\.\d+ s  `).FindAllString(out, -1); code != exitViolated || len(lines) > 6 || strings.Contains(out, "otherwise in each run") {
		t.Errorf("exit code %d, a story of %d lines, or runs that differ:\n%s", code, len(lines), out)
	}
}

// TestVariants checks that correct services pass and buggy ones fail. NETSIM_SEEDS sets the number of runs for the
// correct ones.
func TestVariants(t *testing.T) {
	withServers(t)
	seeds := cmp.Or(os.Getenv("NETSIM_SEEDS"), "10")
	for _, test := range []struct{ pkg, variant, faults, want string }{
		{".", "once", "connections,servers,network", ""},
		{".", "keyed", "connections", ""},
		{".", "careless", "connections", "answered and then lost: GET /notes lacks"},
		{".", "checks", "connections", "carried out twice: GET /notes has 2 items of POST /keyed"},
		{"./others", "", "connections", "carried out twice: GET /tags has 2 items"},
		{"./others", "once", "connections,servers", ""},
	} {
		want, runs := exitHolds, seeds
		if test.want != "" {
			want, runs = exitViolated, "20"
		}
		code, out, _ := try(t, append([]string{"--faults", test.faults, "--seeds", runs, "--for", "1h", test.pkg}, strings.Fields(test.variant)...)...)
		if code != want || !strings.Contains(out, test.want) {
			t.Errorf("%s %s: exit code %d:\n%s", test.pkg, test.variant, code, out)
		}
	}
}

// TestWrittenTest runs the test that try writes for a service with a database.
func TestWrittenTest(t *testing.T) {
	skipUnless(t, "NETSIM_SERVERS", "make test-with WHAT=servers")
	root, err := filepath.Abs("../..")
	dir := t.TempDir()
	if err := cmp.Or(err, os.CopyFS(dir, os.DirFS("testdata/notes"))); err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
	try(t, "--faults", "none", "--seeds", "1", "--write-test", "notes_test.go", ".", "once")
	t.Setenv("NETSIM_SEEDS", "3")
	var out []byte
	for _, line := range []string{"mod edit -require=github.com/sequitur-kv/sequitur@v0.0.0 -replace=github.com/sequitur-kv/sequitur=" + root, "test -mod=mod -vet=off ."} {
		out, _ = exec.Command("go", strings.SplitN(line, " ", 4)...).CombinedOutput()
	}
	contains(t, string(out), "ok  \texample.com/notes")
	written, _ := os.ReadFile("notes_test.go") // on error, the check below fails
	contains(t, string(written), `outside.Start(t.Context(), "postgres")`, "create table notes", `Lists: "note"`, "netsim.Break", "audit.Judge")
}

// TestUnsafeServer checks the exit code and the advice for a server that try rejects as unsafe.
func TestUnsafeServer(t *testing.T) {
	withServers(t)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := listener.Addr().String()
	listener.Close()
	_, port, _ := net.SplitHostPort(address)
	redis := exec.CommandContext(t.Context(), "redis-server", "--bind", "127.0.0.1", "--port", port, "--save", "", "--requirepass", "hunter2",
		"--maxmemory", "1gb", "--maxmemory-policy", "allkeys-lru")
	log, err := redis.StdoutPipe()
	if err := cmp.Or(err, redis.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = redis.Wait() })
	for lines := bufio.NewScanner(log); !strings.Contains(lines.Text(), "Ready to accept"); {
		if !lines.Scan() {
			t.Fatal("redis-server exited")
		}
	}
	code, _, stderr := try(t, "--real", "redis://:hunter2@"+address, "./others")
	contains(t, stderr, "could change existing data", "maxmemory-policy allkeys-lru", "--real redis")
	if code != exitUsage || strings.Contains(stderr, "hunter2") {
		t.Errorf("exit code %d, want %d and no password:\n%s", code, exitUsage, stderr)
	}
}

func TestParseReal(t *testing.T) {
	for text, want := range map[string][3]string{
		"postgres":                     {"postgres", "postgres", ""},
		"MariaDB":                      {"mysql", "mysql", ""},
		"db=localhost:5432":            {"postgres", "db", "localhost:5432"},
		"localhost:6379":               {"redis", "redis", "localhost:6379"},
		"redis=localhost:7000":         {"redis", "redis", "localhost:7000"},
		"postgresql://a:b@h:1/d?x=y":   {"postgres", "postgres", "postgres://a:b@h:1/d?x=y"},
		"shop=mariadb://root:x@h:3307": {"mysql", "shop", "mysql://root:x@h:3307"},
	} {
		s, err := parseReal(text)
		if err != nil || [3]string{s.kind, s.name, s.address} != want {
			t.Errorf("%s: %+v, %v", text, s, err)
		}
	}
	for _, text := range []string{"db=postgres://me:hunter2@h/d", "oracle://me:hunter2@h", "me:hunter2@h:1", "host=h password=hunter2", "JWT_SECRET=hunter2", "X-API-Key: hunter2",
		`curl -H "Authorization: Bearer hunter2" h`, `POST /login {"password":"hunter2"}`, "postgres://h/d?password=hunter2", "postgres://me:hunter2@%zz"} {
		if _, err := parseReal(text); strings.Contains(masked(text), "hunter2") || err != nil && strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s is printed with its password: %v", text, err)
		}
	}
}
