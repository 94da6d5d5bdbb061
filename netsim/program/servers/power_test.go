//go:build !js && !wasip1

package servers

import (
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/wasmbuild"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

var seeds = flag.Uint64("servers", 0, "build the servers, and cut their power in so many seeds")

// schema is a migration file as saved by a Windows editor.
const schema = "\ufeff-- +goose Up\r\nCREATE DATABASE shop;\r\nCREATE USER app IDENTIFIED BY 'secret';\r\n" +
	"CREATE TABLE numbers (id INT PRIMARY KEY, n INT);\r\nALTER TABLE numbers ADD UNIQUE INDEX (n);\r\n" +
	"CREATE TABLE audit (id INT AUTO_INCREMENT PRIMARY KEY, n INT, FOREIGN KEY (n) REFERENCES numbers (n));\r\n" +
	"INSERT INTO audit (n) VALUES (NULL); -- once\r\n" +
	"-- +goose Down\r\nDROP TABLE numbers;\r\n"

// TestPowerLoss writes to each server through a client library while the server loses power five times and is killed
// once. The clients in testdata/clients check which data must survive.
func TestPowerLoss(t *testing.T) {
	needServers(t)
	for _, s := range All() {
		t.Run(s.Name, func(t *testing.T) {
			server, client := programs(t, s)
			for seed := uint64(1); seed <= *seeds; seed++ {
				said := runWithCrashes(t, s.Name, server, client, seed)
				if !strings.HasPrefix(said, "kept ") {
					t.Fatalf("seed %d: %s", seed, said)
				}
				t.Logf("seed %d: %s", seed, said)
			}
			server.Env = []string{"NO_SYNC=1"}
			for seed := uint64(1); seed <= 10; seed++ {
				if said := runWithCrashes(t, s.Name, server, client, seed); strings.HasPrefix(said, "wrong: ") && strings.Contains(said, "is lost") {
					t.Logf("without syncs, seed %d: %.100s", seed, said)
					return
				}
			}
			t.Fatal("the client misses nothing of a server that never syncs")
		})
	}
}

func programs(t *testing.T, s Server) (server, client *program.Program) {
	t.Helper()
	server, err := s.Build(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if s.Name == "mysql" {
		server.Args, server.Files = []string{"schema.sql"}, map[string]string{"schema.sql": schema}
	}
	wasm, err := wasmbuild.Program(t.Context(), "./"+s.Name, "-C", "testdata/clients")
	if err != nil {
		t.Fatal(err)
	}
	if client, err = program.New(wasm); err != nil {
		t.Fatal(err)
	}
	return server, client
}

// runWithCrashes runs one seed, and returns the client's verdict or a description of the failure.
func runWithCrashes(t *testing.T, name string, server, client *program.Program, seed uint64) string {
	t.Helper()
	var lines []string
	client.Prints = func(_ netsim.Time, line string) { lines = append(lines, line) }
	script := fmt.Sprintf("at %dms for 50ms crash %s1\n", 7*seed%80+1, name) // while the server creates its files
	for i, fault := range []string{"crash", "crash", "stop", "crash", "crash"} {
		script += fmt.Sprintf("at %dms for 50ms %s %s1\n", 1000*(i+1)+int(13*seed%100), fault, name)
	}
	system, err := lab.New(lab.Plan[program.Message]{
		Nodes:  slices.Concat(lab.Nodes(name, 1, server.Boot), lab.Nodes("client", 1, client.Boot)),
		Script: script,
		Heals:  6 * netsim.Second,
		Ends:   40 * netsim.Second,
	})
	if err != nil {
		t.Fatal(err)
	}
	swept := lab.Sweep(t.Context(), system, lab.SweepOptions{First: seed, Last: seed})
	verdict := slices.IndexFunc(lines, func(l string) bool { return strings.HasPrefix(l, "wrong: ") || strings.HasPrefix(l, "kept ") })
	switch {
	case len(swept.Failures) > 0 && (verdict < 0 || strings.HasPrefix(lines[verdict], "kept ")):
		return swept.Failures[0].Failure.Error()
	case verdict < 0:
		return "the client does not finish:\n" + strings.Join(lines[max(0, len(lines)-5):], "\n")
	}
	return lines[verdict]
}

// TestBadSchema checks that MySQL names the file and the line of a statement that fails, also in UTF-16.
func TestBadSchema(t *testing.T) {
	needServers(t)
	mysql, _ := Lookup("mysql")
	server, err := mysql.Build(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	const missing = "CREATE DATABASE a;\nUSE a;\nINSERT INTO missing VALUES (1);\n"
	for text, want := range map[string]string{
		missing: "init.sql:3: table not found: missing",
		"\xff\xfe" + strings.Join(strings.Split(missing, ""), "\x00") + "\x00": "init.sql:3: table not found: missing",
		"SELECT 1;\n\nCREATE TABEL t (n INT);":                                 "init.sql:3: .*syntax error",
	} {
		server.Args, server.Files = []string{"init.sql"}, map[string]string{"init.sql": text}
		got := ""
		server.Prints = func(_ netsim.Time, line string) { got += line }
		system, err := lab.New(lab.Plan[program.Message]{Nodes: lab.Nodes("mysql", 1, server.Boot), Heals: netsim.Second})
		if err != nil {
			t.Fatal(err)
		}
		failures := lab.Sweep(t.Context(), system, lab.SweepOptions{First: 1, Last: 1}).Failures
		if len(failures) == 0 {
			t.Fatalf("%q passes", text)
		}
		if !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%q fails without %q: %s", text, want, got)
		}
	}
}

func needServers(t *testing.T) {
	t.Helper()
	if *seeds == 0 {
		t.Skip("it downloads and compiles servers, which takes minutes: make test-programs WHAT=servers")
	}
}
