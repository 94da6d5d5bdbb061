package try

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/try/output"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program/outside"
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
	code, out, _ := try(t, "--faults", "connections", "--seeds", "20", ".")
	contains(t, out, "DATABASE_URL made up", "a real PostgreSQL", "tables from migrations/001_notes.up.sql", "carried out twice: GET /notes has 2 items of POST /notes",
		"insert into notes(text) values($1) → committed → the connection broke before the response")
	if lines := regexp.MustCompile(`(?m)^ +\d+\.\d+ s  `).FindAllString(out, -1); code != output.ExitFailed || len(lines) > 6 || strings.Contains(out, "differently in each run") {
		t.Errorf("exit code %d, a story of %d lines, or runs that differ:\n%s", code, len(lines), out)
	}
}

// TestVariants checks that correct services pass and buggy ones fail. NETSIM_SEEDS sets the number of runs for the
// correct ones.
func TestVariants(t *testing.T) {
	withServers(t)
	skipShrinking(t)
	seeds := cmp.Or(os.Getenv("NETSIM_SEEDS"), "10")
	for _, test := range []struct{ pkg, variant, faults, want string }{
		{".", "once", "connections,servers,network", ""},
		{".", "keyed", "connections", ""},
		{".", "careless", "connections", "answered and then lost: GET /notes lacks"},
		{".", "checks", "connections", "carried out twice: GET /notes has 2 items of POST /keyed"},
		{"./others", "", "connections", "carried out twice: GET /tags has 2 items"},
		{"./others", "once", "connections,servers", ""},
	} {
		want, runs := output.ExitOK, seeds
		if test.want != "" {
			want, runs = output.ExitFailed, "20"
		}
		t.Run(path.Join("notes", test.pkg)+","+test.variant, func(t *testing.T) {
			code, out, _ := try(t, append([]string{"--faults", test.faults, "--seeds", runs, test.pkg}, strings.Fields(test.variant)...)...)
			if code != want || !strings.Contains(out, test.want) {
				t.Errorf("exit code %d:\n%s", code, out)
			}
		})
	}
}

// TestWrittenTest runs the test that try writes for a service with a race.
func TestWrittenTest(t *testing.T) {
	skipUnless(t, "NETSIM_SERVERS", "make test-with WHAT=servers")
	root, err := filepath.Abs("../..")
	dir := t.TempDir()
	if err := cmp.Or(err, os.CopyFS(dir, os.DirFS("testdata/shop"))); err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
	tryExpecting(t, output.ExitFailed, "--faults", "races", "-r", "POST /vouchers/SPRING/redeem", "--write-test", "shop_test.go", ".")
	t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -mod=mod")
	var out []byte
	for _, line := range []string{"mod edit -require=github.com/sequitur-kv/sequitur@v0.0.0 -replace=github.com/sequitur-kv/sequitur=" + root, "test -vet=off ."} {
		out, _ = exec.Command("go", strings.SplitN(line, " ", 4)...).CombinedOutput()
	}
	contains(t, string(out), "FAIL", "race: concurrent calls of POST /vouchers/SPRING/redeem")
}

// startRedis starts a server that stands in for the user's, and returns its address.
func startRedis(t *testing.T, options ...string) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := listener.Addr().String()
	listener.Close()
	_, port, _ := net.SplitHostPort(address)
	redis := exec.CommandContext(t.Context(), "redis-server", append([]string{"--bind", "127.0.0.1", "--port", port, "--save", ""}, options...)...)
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
	return address
}

// TestRestrictedAccount checks that a bad result names the restricted account, if the service has met a restriction.
func TestRestrictedAccount(t *testing.T) {
	withServers(t)
	address := startRedis(t)
	for command, want := range map[string]string{"PING": "", "CONFIG SET maxmemory 0": "CONFIG SET with NOPERM", "EVAL return 0": "Lua script"} {
		shared, err := outside.Connect(t.Context(), outside.Redis, address)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(shared.Close)
		session, err := shared.OpenSession(1)
		if err != nil {
			t.Fatal(err)
		}
		link, err := session.Dial()
		if err != nil {
			t.Fatal(err)
		}
		if err := link.Send([]byte(command + "\r\n")); err != nil {
			t.Fatal(err)
		}
		if _, err := session.Settle(); err != nil {
			t.Fatal(err)
		}
		for _, verdict := range []lab.Verdict{lab.Holds, lab.Violated, lab.Undecided} {
			e := newEvidence(serviceOptions{})
			e.deployment.servers.all, e.results.tried = []*server{{real: shared}}, []faultResult{{Faults: "none", Verdict: verdict.String()}}
			v := e.decide(false)
			if verdict == lab.Undecided {
				v = e.undecided(errors.New("the service exited"))
			}
			if out := printed(e, v); want != "" && verdict != lab.Holds {
				contains(t, out, "restricted account", want, "--real redis")
			} else if strings.Contains(out, "restricted account") {
				t.Errorf("%s, %s: unexpected warning:\n%s", command, verdict, out)
			}
		}
	}
}

// TestUnsafeServer checks the exit code and the advice for a server that try rejects as unsafe.
func TestUnsafeServer(t *testing.T) {
	withServers(t)
	address := startRedis(t, "--requirepass", "hunter2", "--maxmemory", "1gb", "--maxmemory-policy", "allkeys-lru")
	code, _, stderr := try(t, "--real", "redis://:hunter2@"+address, "./others")
	contains(t, stderr, "could change existing data", "maxmemory-policy allkeys-lru", "--real redis")
	if code != output.ExitError || strings.Contains(stderr, "hunter2") {
		t.Errorf("exit code %d, want %d and no password:\n%s", code, output.ExitError, stderr)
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
		s, err := parseRealFlag(text)
		if err != nil || [3]string{s.kind, s.name, s.address} != want {
			t.Errorf("%s: %+v, %v", text, s, err)
		}
	}
	for _, text := range []string{"db=postgres://me:hunter2@h/d", "oracle://me:hunter2@h", "me:hunter2@h:1", "host=h password=hunter2", "JWT_SECRET=hunter2", "X-API-Key: hunter2",
		`curl -H "Authorization: Bearer hunter2" h`, `POST /login {"password":"hunter2"}`, "postgres://h/d?password=hunter2", "postgres://me:hunter2@%zz"} {
		var out strings.Builder
		c := newConsole(&out, &out)
		c.collectFlagSecrets(&serviceOptions{realFlags: []string{text}})
		s, err := parseRealFlag(text)
		if err == nil {
			err = errors.New(s.address) // as when the server cannot be reached
		}
		if c.exitCode(err); strings.Contains(out.String(), "hunter2") {
			t.Errorf("%s is printed with its password: %s", text, &out)
		}
	}
	for text, scheme := range map[string]string{"redis://:a#b/1@h:1": "redis", "db=mariadb://me:12#b@h": "mariadb", "other://me:a#b@h": "postgres"} {
		_, err := parseRealFlag(text)
		contains(t, fmt.Sprint(err), " "+scheme+"://USER:PASSWORD@", "percent-encode")
	}
}

// TestUnsupported checks the sentence about each server or protocol that try does not support.
func TestUnsupported(t *testing.T) {
	files := map[string]string{"go.mod": "module unsupported\ngo 1.26\n", "main.go": "package main\n"}
	for _, client := range []string{"google.golang.org/grpc", "go.mongodb.org/mongo-driver/mongo", "github.com/rabbitmq/amqp091-go"} {
		files["go.mod"] += fmt.Sprintf("require %s v0.0.0\nreplace %[1]s => ./%[1]s\n", client)
		files["main.go"] += fmt.Sprintf("import _ %q\n", client)
		files[client+"/go.mod"], files[client+"/empty.go"] = "module "+client, "package empty"
	}
	files["main.go"] += `import ("net"; "os")
func main() {
	if len(os.Args) > 1 {
		_, err := net.Dial("tcp", os.Args[1])
		panic(err)
	}
	for listener, _ := net.Listen("tcp", ":50051"); ; {
		listener.Accept()
	}
}`
	t.Chdir(t.TempDir())
	writeFiles(t, files)
	for args, want := range map[string]string{".": "uses gRPC", ". localhost:27017": "connects to mongodb", ". localhost:5672": "connects to rabbitmq"} {
		contains(t, tryExpecting(t, output.ExitUndecided, strings.Fields(args)...), "the service "+want+", which try does not support")
	}
}
