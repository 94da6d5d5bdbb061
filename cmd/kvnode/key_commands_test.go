//go:build linux

package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/client/storetest"
)

func TestKeyCommands(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	variables := []string{"ENDPOINTS=" + loopbackAddresses(t, 1)[0] + "," + c.url(0), "SESSION_DIR=" + t.TempDir()}
	for _, test := range []struct {
		args string // separated by |
		code int
		want string // the output, or a part of the error
	}{
		{"put|a/1|hello world", exitOK, "OK\n"},
		{`put|a/2|{"n": 12345678901234567890}|--json`, exitOK, `{"key":"a/2"}` + "\n"},
		{"put|a/3|7|--string", exitOK, "OK\n"},
		{"put|b\xff\n|\x1b[2J\n", exitOK, "OK\n"},
		{`put|c|["<&>"]`, exitOK, "OK\n"},
		{"get|c|--print-value-only", exitOK, `["<&>"]` + "\n"},
		{"put|c|null|--ttl=1h", exitOK, "OK\n"},
		{"get|a/1", exitOK, "a/1\nhello world\n"},
		{"get|c", exitOK, "c\nnull\n"},
		{"get|a/3|--json", exitOK, `{"key":"a/3","value":"7"}` + "\n"},
		{"get|a/|--prefix|--print-value-only", exitOK, "hello world\n{\"n\":12345678901234567890}\n7\n"},
		{"get|b|--prefix", exitOK, `"b\xff\n"` + "\n" + `"\x1b[2J\n"` + "\n"},
		{"get|b\xff\n|--print-value-only", exitOK, "\x1b[2J\n\n"},
		{"list|b|--json", exitOK, `{"key":{"url":"b%FF%0A"}}` + "\n"},
		{"del|a/1", exitOK, "1\n"},
		{"delete|a/1", exitOK, "0\n"},
		{"get|a/1", exitFailed, `the key "a/1" does not exist`},
		{"delete|a/|--prefix|--json", exitOK, `{"deleted":2}` + "\n"},
		{"delete||--prefix", exitUsage, "must not be empty"},
		{`put|x|{"a":`, exitUsage, "not valid JSON"},
		{"put|x|\xff", exitUsage, "UTF-8"},
		{"put|x|two|words", exitUsage, "got 3 arguments"},
		{"put|x|1|--ttl=0s", exitUsage, "must be positive"},
		{"put|x|1|--session-dir=" + file(t, "file", ""), exitUsage, "cannot load the session"},
		{"get|x|--endpoints=nonsense", exitUsage, "nonsense"},
		{"get|x|--endpoints=" + loopbackAddresses(t, 1)[0], exitFailed, "did not respond"},
		{"list", exitOK, `"b\xff\n"` + "\nc\n"},
	} {
		code, stdout, stderr := execute(t.Context(), variables, strings.Split(test.args, "|")...)
		if code != test.code || code == exitOK && stdout+stderr != test.want || code != exitOK && !strings.Contains(stderr, test.want) {
			t.Errorf("%q: got %d %q %q, want %d %q", test.args, code, stdout, stderr, test.code, test.want)
		}
	}
	put := exec.Command(c.processes[0].command.Path, "put", "piped", "--ttl=1h")
	put.Env, put.Stdin = variables, strings.NewReader("[1,\r\n2]\n")
	if output, err := put.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	if _, stdout, _ := execute(t.Context(), variables, "get", "piped", "--json"); !strings.HasPrefix(stdout, `{"key":"piped","value":[1,2],"expires":`) {
		t.Errorf("the value from standard input is %s", stdout)
	}
}

// TestSavedSession writes concurrently to an isolated node and to another cluster. Each session must include
// all writes to its own cluster.
func TestSavedSession(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	c, other, dir := storetest.New(t), storetest.Start(t, 1, 1), t.TempDir()
	at := func(n *storetest.Node, code int, args ...string) string {
		stdout, stderr := command(t, code, append(args, "--endpoints", n.Address, "--session-dir", dir)...)
		return stdout + stderr
	}
	c.Partition(c.Nodes[0])
	var writers sync.WaitGroup
	for i := range 12 {
		writers.Go(func() { at([]*storetest.Node{c.Nodes[0], other.Nodes[0]}[i%2], exitOK, "put", fmt.Sprint("k", i), "1") })
	}
	writers.Wait()
	c.Nodes[0].Kill()
	at(c.Nodes[1], exitOK, "list", "--no-session")
	at(c.Nodes[1], exitFailed, "list", "--timeout=300ms") // the session's writes are out of reach
	c.Heal()
	for _, n := range []*storetest.Node{c.Nodes[1], other.Nodes[0]} {
		if keys := at(n, exitOK, "list"); strings.Count(keys, "\n") != 6 {
			t.Errorf("want 6 keys, got %q", keys)
		}
	}
	files, err := filepath.Glob(filepath.Join(dir, "*", "*"))
	if err != nil || len(files) != 2 {
		t.Fatalf("want one file for each cluster, got %v: %v", files, err)
	}
	for _, path := range files {
		if err := os.Truncate(path, 20); err != nil {
			t.Fatal(err)
		}
	}
	if output := at(other.Nodes[0], exitOK, "get", "k1"); !strings.Contains(output, "damaged session file") {
		t.Errorf("no warning in %q", output)
	}
}

// TestConcurrentSessionUpdates checks that each load includes the tokens of all earlier saves.
func TestConcurrentSessionUpdates(t *testing.T) {
	dir := t.TempDir()
	var commands sync.WaitGroup
	for worker := range 4 {
		commands.Go(func() {
			token := ""
			for i := range 10 {
				s := savedSession{dir: dir}
				if err := s.load(t.Output()); err != nil || !strings.Contains(s.state, token) {
					t.Errorf("%q is missing from %q: %v", token, s.state, err)
				}
				token = fmt.Sprintf("opaque-token-%d-%d", worker, i)
				if err := s.save(client.WithSession(t.Context(), s.state, token)); err != nil {
					t.Error(err)
				}
			}
		})
	}
	commands.Wait()
}

func TestWatchCommand(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	for args, want := range map[string][]string{
		"k":                 {"PUT\nk\n1\n", "DELETE\nk\n\n"},
		"j --prefix --json": {`{"changes":[{"key":"j","value":1}]}` + "\n", `{"changes":[{"key":"j","deleted":true},{"key":"j2","value":2}]}` + "\n"},
	} {
		key, got := args[:1], []string{}
		c.request(t, 0, "PUT", keysPath+key, `{"value":1}`)
		ctx, stop := context.WithCancel(t.Context())
		output := outputFunc(func(text string) {
			if got = append(got, text); len(got) == 1 {
				c.request(t, 0, "POST", "/key-value-store-keys", fmt.Sprintf(`{"changes":[{"key":"%s","delete":true},{"key":"%[1]s2","value":2}]}`, key), "Idempotency-Key", key)
			} else {
				stop()
			}
		})
		env := environment{getenv: func(string) string { return "" }, stdout: output, stderr: output}
		code := run(ctx, strings.Fields("watch --initial --no-session --endpoints "+c.url(0)+" "+args), env)
		if stop(); code != exitOK || !reflect.DeepEqual(got, want) {
			t.Errorf("watch %s: exit code %d\ngot  %q\nwant %q", args, code, got, want)
		}
	}
}

func TestWatchStartsOver(t *testing.T) {
	put := func(key, value string) client.Change {
		return client.Change{Entry: client.Entry{Key: key, Value: []byte(value)}}
	}
	known := watchedKeys{}
	known.apply(client.Step{All: true, Changes: []client.Change{put("same", "1"), put("changed", "1"), put("gone", "1")}})
	got := known.apply(client.Step{All: true, Changes: []client.Change{put("same", "1"), put("changed", "2"), put("new", "1")}})
	if want := []client.Change{put("changed", "2"), put("new", "1"), {Entry: client.Entry{Key: "gone"}, Deleted: true}}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestWatchWithoutAShard(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	c := newCluster(t, 4, "SHARD_COUNT=2")
	c.request(t, 0, "PUT", keysPath+"k?w=all", `{"value":1}`)
	args := []string{"watch", "k", "--initial", "--no-session", "--endpoints", c.addresses[0]}
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	warning := ""
	run(ctx, args, environment{
		getenv: func(string) string { return "" },
		stdout: outputFunc(func(string) { c.processes[2].kill(); c.processes[3].kill() }),
		stderr: outputFunc(func(text string) { warning += text; stop() }),
	})
	if !strings.Contains(warning, "not up to date: Shard 2") {
		t.Errorf("a running watch printed %q", warning)
	}
	if _, stderr := command(t, exitFailed, append(args, "--timeout=3s")...); !strings.Contains(stderr, "did not start within 3s: Shard 2") {
		t.Errorf("a new watch printed %q", stderr)
	}
}

// clusterByHost responds to each request as a member of the cluster whose id is the host name.
type clusterByHost struct{}

func (clusterByHost) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	fmt.Fprintf(w, `{"cluster":%q}`, r.URL.Hostname())
	return w.Result(), nil
}

func TestSeveralEndpoints(t *testing.T) {
	k, web := &keyClient{timeout: time.Minute}, &http.Client{Transport: clusterByHost{}}
	if id, urls, err := k.findCluster(t.Context(), web, []string{"http://a:1", "http://none:1", "http://a:2"}); id != 0xa || len(urls) != 2 {
		t.Errorf("got cluster %x at %v, want both members: %v", id, urls, err)
	}
	if _, urls, err := k.findCluster(t.Context(), web, []string{"http://a:1", "http://b:1"}); err == nil {
		t.Errorf("got %v, want an error for endpoints of two clusters", urls)
	}
}
