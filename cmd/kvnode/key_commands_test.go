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
	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

func TestKeyCommands(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	variables := []string{"ENDPOINTS=" + loopbackAddresses(t, 1)[0] + "," + c.url(0), "SESSION_DIR=" + t.TempDir()}
	tag := (&client.Entry{Value: []byte("2")}).Tag()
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

		{"put|k|1|--if-exists", exitNotMet, "does not exist"},
		{"put|k|1|--if-absent|--consistency=available", exitOK, "OK\n"},
		{"put|k|2|--if-absent", exitNotMet, "the key exists"},
		{"put|k|2|--if-value=1|--string", exitNotMet, "Condition does not hold"},
		{"put|k||--if-value=1.0", exitOK, "OK\n"},
		{"put|k|2|--if-value=", exitOK, "OK\n"},
		{"get|k|--tags|--consistency=strong", exitOK, "k\n2\n" + tag + "\n"},
		{"get|k|--tags|--json", exitOK, fmt.Sprintf(`{"key":"k","value":2,"tag":%q}`+"\n", tag)},
		{"put|k|3|--if-match|" + tag, exitOK, "OK\n"},
		{"delete|k|--if-match|" + strings.Trim(tag, `"`), exitNotMet, "Condition does not hold"},
		{"delete|k|--if-value=3", exitOK, "1\n"},
		{"delete|k|--if-exists", exitNotMet, "does not exist"},
		{"put|k|1|--if-match=", exitUsage, "must not be empty"},
		{"put|k|1|--if-exists|--if-value=1", exitUsage, "at most one of"},
		{"delete|k|--prefix|--if-exists", exitUsage, "cannot be used with a condition"},
		{"get|k|--consistency=l", exitUsage, "--consistency must be strong or available"},

		{"add|n/1", exitOK, "1\n"},
		{"add|n/1|--json|--|-3", exitOK, `{"key":"n/1","value":-2}` + "\n"},
		{"add|n/1|3|--max=0", exitNotMet, "out of bounds"},
		{"add|n/2|--min=0|--|-1", exitNotMet, "out of bounds"},
		{"add|n/2|5|--min=0|--max=5", exitOK, "5\n"},
		{"add|n/3|0", exitOK, "0\n"},
		{"add|c", exitFailed, "must be an integer"},
		{"add|n/1|1.5", exitUsage, "must be an integer"},
		{"add|n/1|--min=1|--max=0", exitUsage, "must not exceed"},
		{"add|n/1|--refresh", exitUsage, "requires --ttl"},
		{"touch|k|--ttl=1h", exitFailed, "does not exist"},
		{"touch|c|--ttl=1h|--if-value=1", exitNotMet, "Condition does not hold"},
		{"touch|c", exitUsage, "requires --ttl"},

		{"list|n/|--reverse|--limit=2", exitOK, "n/3\nn/2\n"},
		{"list|--after=c|--end=n/3", exitOK, "n/1\nn/2\n"},
		{"get|n/|--prefix|--reverse|--end=n/3|--print-value-only", exitOK, "5\n-2\n"},
		{"get|n/1|--reverse", exitUsage, "require --prefix"},
		{"list|--limit=0", exitUsage, "must be positive"},
		{"list|--after=b\xff\n|--delimiter=/", exitOK, "c\nn/\n"},
		{"list|--delimiter=/|--reverse|--limit=2|--json", exitOK, `{"key":"n/","prefix":true}` + "\n" + `{"key":"c"}` + "\n"},
		{"list|--delimiter=", exitUsage, "must not be empty"},

		{"put|p|null|--previous", exitOK, "OK\n"},
		{"put|p|\x1b|--previous|--json", exitOK, `{"key":"p","previous":null}` + "\n"},
		{"delete|p|--previous", exitOK, "1\n" + `"\x1b"` + "\n"},
		{"delete|p|--previous|--print-revision|--json", exitOK, `{"deleted":0}` + "\n"},
		{"delete|p|--previous|--prefix", exitUsage, "cannot be used with --previous"},
		{"put|p|1|--if-revision=", exitUsage, "positive decimal number"},
		{"put|p|1|--if-revision=1|--if-absent", exitUsage, "cannot be combined"},
		{"put|p|1|--if-revision=0", exitUsage, "positive decimal number"},

		{"put|f|--file|" + file(t, "logo.png", "\x89\x00\n"), exitOK, "OK\n"},
		{"get|f|--print-value-only", exitOK, `{"$bytes":"iQAK","content-type":"image/png"}` + "\n"},
		{"get|f|--output=-", exitOK, "\x89\x00\n"},
		{"put|f|--content-type=a/b|--file|" + file(t, "empty.png", ""), exitOK, "OK\n"},
		{"get|f|--print-value-only", exitOK, `{"$bytes":"","content-type":"a/b"}` + "\n"},
		{"put|f|--content-type=png|--file=-", exitUsage, "type/subtype"},
		{"put|f|--content-type=image/|--file=-", exitUsage, "type/subtype"},
		{"put|f|--file|" + file(t, "large", strings.Repeat("x", 1<<20+1)), exitFailed, "the limit is 1048576 bytes"},
		{"put|f|--file=", exitUsage, "no such file"},
		{"put|f|1|--file=-", exitUsage, "either a value or --file"},
		{"put|f|1|--content-type=a/b", exitUsage, "requires --file"},
		{"get|f|--prefix|--output=-", exitUsage, "cannot be used with --prefix"},
	} {
		code, stdout, stderr := execute(t.Context(), variables, strings.Split(test.args, "|")...)
		if code != test.code || code == exitOK && stdout+stderr != test.want || code != exitOK && !strings.Contains(stderr, test.want) {
			t.Errorf("%q: got %d %q %q, want %d %q", test.args, code, stdout, stderr, test.code, test.want)
		}
	}
	put := exec.Command(c.Program, "put", "piped", "--ttl=1h")
	put.Env, put.Stdin = variables, strings.NewReader("[1,\r\n2]\n")
	if output, err := put.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	if _, stdout, _ := execute(t.Context(), variables, "get", "piped", "--json"); !strings.HasPrefix(stdout, `{"key":"piped","value":[1,2],"expires":`) {
		t.Errorf("the value from standard input is %s", stdout)
	}
}

func TestRevisionFlags(t *testing.T) {
	t.Parallel()
	common := " --no-session --endpoints " + storetest.Start(t, 1, 1).Nodes[0].Address
	lastLine := func(code int, args string) string {
		t.Helper()
		stdout, _ := command(t, code, strings.Fields(args+common)...)
		lines := strings.Split(strings.TrimSpace(stdout), "\n")
		return lines[len(lines)-1]
	}
	revision := lastLine(exitOK, "put k 1 --print-revision")
	for _, write := range []string{"touch k --ttl 1h", "add k 1", "put k 1"} {
		write += " --print-revision --if-revision " + revision
		revision = lastLine(exitOK, write)
		lastLine(exitNotMet, write)
	}
	lastLine(exitNotMet, "put k 1 --if-value 2 --print-revision --if-revision "+revision)
	lastLine(exitNotMet, "put k 1 --if-value 1 --print-revision --if-revision 1")
	revision = lastLine(exitOK, "put k 1 --if-value 1 --print-revision --if-revision "+revision)
	want := fmt.Sprintf(`{"key":"k","value":1,"revision":%q}`, revision)
	for _, read := range []string{"get k", "get k --prefix"} {
		if got := lastLine(exitOK, read+" --print-revision --json"); got != want {
			t.Errorf("%s printed %s, want %s", read, got, want)
		}
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	watched := ""
	output := outputFunc(func(text string) {
		watched += text
		stop()
	})
	env := environment{getenv: func(string) string { return "" }, stdout: output, stderr: output}
	run(ctx, strings.Fields("watch k --initial --print-revision"+common), env)
	if watched != "PUT\nk\n1\n"+revision+"\n" {
		t.Errorf("watch printed %q, want the revision %s", watched, revision)
	}
}

func TestFileFlags(t *testing.T) {
	t.Parallel()
	endpoints := "--endpoints=" + storetest.Start(t, 1, 1).Nodes[0].Address
	data := strings.Repeat("\xff\x00\r\n", 1<<18)
	output := filepath.Join(t.TempDir(), "output")
	command(t, exitOK, "put", "k", "--file", file(t, "input", data), "--no-session", endpoints)
	command(t, exitOK, "get", "k", "--output", output, "--no-session", endpoints)
	command(t, exitFailed, "get", "missing", "--output", output, "--no-session", endpoints)
	if got, err := os.ReadFile(output); string(got) != data {
		t.Errorf("got %d bytes that differ from the %d stored ones: %v", len(got), len(data), err)
	}
}

func TestExpiryFlags(t *testing.T) {
	t.Parallel()
	c := storetest.Start(t, 1, 1)
	var before time.Time
	for _, test := range []struct {
		args string
		ttl  time.Duration // 0: the expiry time stays
	}{
		{"add k --ttl 1h", time.Hour}, {"add k --ttl 2h", 0}, {"add k --ttl 3h --refresh", 3 * time.Hour},
		{"touch k --ttl 2h", 2 * time.Hour}, {"put k 7 --keep-ttl --ttl 1h", 0}, {"put k 7 --ttl 1h", time.Hour},
	} {
		command(t, exitOK, strings.Fields(test.args+" --no-session --endpoints "+c.Nodes[0].Address)...)
		e, _, err := c.Client().GetEntry(t.Context(), "k")
		if err != nil || test.ttl == 0 && !e.Expires.Equal(before) || test.ttl != 0 && time.Until(e.Expires).Round(time.Hour) != test.ttl {
			t.Errorf("after %s, the key expires at %v instead of %v: %v", test.args, e.Expires, before, err)
		}
		before = e.Expires
	}
}

func TestConsistencyVariableOfAnotherProgram(t *testing.T) {
	t.Parallel()
	variables := []string{"ENDPOINTS=" + newCluster(t, 1).url(0), "CONSISTENCY=LOCAL_QUORUM"}
	code, stdout, stderr := execute(t.Context(), variables, "put", "k", "1", "--no-session")
	if code != exitOK || stdout != "OK\n" || !strings.Contains(stderr, "warning: ignoring CONSISTENCY") {
		t.Errorf("got %d %q %q, want success with a warning", code, stdout, stderr)
	}
}

// TestConsistencyFlag isolates a node. Commands can first reach the quorum too, and then only that node.
func TestConsistencyFlag(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := storetest.New(t)
	endpoints := strings.Join(c.Addresses(), ",")
	check := func(code int, args, want, warning string) {
		t.Helper()
		stdout, stderr := command(t, code, strings.Fields(args+" --no-session --endpoints "+endpoints)...)
		if stdout != want || !strings.Contains(stderr, warning) || warning == "" && stderr != "" {
			t.Errorf("%s printed %q and %q, want %q and %q", args, stdout, stderr, want, warning)
		}
	}
	c.Partition(c.Nodes[0])
	check(exitOK, "put k 1", "OK\n", "")
	check(exitOK, "get k", "k\n1\n", "")
	c.Heal()
	check(exitOK, "put guarded 1 --if-absent", "OK\n", "")
	poll.Until(t, "the guard to reach the first node", func() bool {
		exists, _ := c.Nodes[0].Client().Get(client.WithConsistency(t.Context(), client.Available), "guarded", nil)
		return exists
	})
	c.Nodes[1].Kill()
	c.Nodes[2].Kill()
	const advice = "; for a causal call, which needs no quorum, use --consistency available"
	check(exitFailed, "get k --timeout 4s", "", advice)
	check(exitFailed, "put p/1 4 --timeout 1s", "", advice)
	check(exitFailed, "add p/2 --consistency default --timeout 1s", "", advice)
	check(exitFailed, "put guarded 2 --consistency available --timeout 1s", "", "the key takes only commands")
	check(exitOK, "put p/1 3 --consistency available", "OK\n", "")
	check(exitOK, "add p/2 --consistency available", "1\n", "")
	check(exitOK, "get p/1 --consistency available", "p/1\n3\n", "")
	check(exitOK, "delete p/ --prefix --consistency available", "2\n", "")
}

// TestSavedSession writes concurrently to an isolated node and to another cluster. Each session must include
// all writes to its own cluster.
func TestSavedSession(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c, other, dir := storetest.New(t), storetest.Start(t, 1, 1), t.TempDir()
	at := func(n *storetest.Node, code int, args ...string) string {
		stdout, stderr := command(t, code, append(args, "--endpoints", n.Address, "--session-dir", dir)...)
		return stdout + stderr
	}
	c.Partition(c.Nodes[0])
	var writers sync.WaitGroup
	for i := range 12 {
		writers.Go(func() {
			at([]*storetest.Node{c.Nodes[0], other.Nodes[0]}[i%2], exitOK, "put", fmt.Sprint("k", i), "1", "--consistency=available")
		})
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
		c.write(t, 0, "PUT", keysPath+key, `{"value":1}`)
		ctx, stop := context.WithCancel(t.Context())
		output := outputFunc(func(text string) {
			if got = append(got, text); len(got) == 1 {
				c.write(t, 0, "POST", "/key-value-store-keys", fmt.Sprintf(`{"changes":[{"key":"%s","delete":true},{"key":"%[1]s2","value":2}]}`, key), "Idempotency-Key", key)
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

func TestWatchFromPosition(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	position := ""
	for _, key := range []string{"a", "b"} {
		c.write(t, 0, "PUT", keysPath+key, `{"value":1}`)
		ctx, stop := context.WithCancel(t.Context())
		var lines []string
		output := outputFunc(func(text string) {
			lines = append(lines, text)
			stop()
		})
		args := []string{"watch", "a", "b", "--json", "--position", position, "--no-session", "--endpoints", c.url(0)}
		code := run(ctx, args, environment{getenv: func(string) string { return "" }, stdout: output, stderr: output})
		stop()
		want := fmt.Sprintf(`{"all":%t,"changes":[{"key":%q,"value":1}],"position":"`, position == "", key)
		if code != exitOK || len(lines) != 2 || !strings.HasPrefix(lines[0], want) {
			t.Fatalf("exit code %d\ngot  %q\nwant %q, and a last position", code, lines, want)
		}
		if _, err := fmt.Sscanf(lines[1], `{"all":false,"changes":[],"position":%q}`, &position); err != nil {
			t.Fatalf("%q: %v", lines[1], err)
		}
	}
}

func TestWatchStartsOver(t *testing.T) {
	put := func(key, value string) watchedChange {
		return watchedChange{Change: client.Change{Entry: client.Entry{Key: key, Value: []byte(value)}}}
	}
	known := watchedKeys{}
	known.apply(watchedStep{all: true, changes: []watchedChange{put("same", "1"), put("changed", "1"), put("gone", "1")}})
	got := known.apply(watchedStep{all: true, changes: []watchedChange{put("same", "1"), put("changed", "2"), put("new", "1")}})
	gone := watchedChange{Change: client.Change{Entry: client.Entry{Key: "gone"}, Deleted: true}}
	if want := []watchedChange{put("changed", "2"), put("new", "1"), gone}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestWatchWithoutAShard(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := newCluster(t, 4, "SHARD_COUNT=2")
	c.write(t, 0, "PUT", keysPath+"k?w=all", `{"value":1}`)
	args := []string{"watch", "k", "--initial", "--no-session", "--endpoints", c.Addresses[0]}
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	warning := ""
	run(ctx, args, environment{
		getenv: func(string) string { return "" },
		stdout: outputFunc(func(string) { c.Nodes[2].Kill(); c.Nodes[3].Kill() }),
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
	web := &http.Client{Transport: clusterByHost{}}
	id, urls, err := findCluster(t.Context(), web, []string{"http://a:1", "http://none:1", "http://a:2"}, time.Minute)
	if id != 0xa || len(urls) != 2 {
		t.Errorf("got cluster %x at %v, want both members: %v", id, urls, err)
	}
	_, urls, err = findCluster(t.Context(), web, []string{"http://a:1", "http://b:1"}, time.Minute)
	if err == nil {
		t.Errorf("got %v, want an error for endpoints of two clusters", urls)
	}
}
