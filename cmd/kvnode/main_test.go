package main

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/ports"
)

// scratch is a temporary directory that all tests share. TestMain removes it.
var scratch string

func TestMain(m *testing.M) {
	var err error
	if scratch, err = os.MkdirTemp("", "kvnode"); err != nil {
		panic(err)
	}
	goleak.VerifyTestMain(m, goleak.Cleanup(func(code int) {
		if err := os.RemoveAll(scratch); err != nil {
			panic(err)
		}
		os.Exit(code)
	}))
}

// execute runs the command line with these variables, each NAME=value.
func execute(ctx context.Context, variables []string, args ...string) (code int, stdout, stderr string) {
	var out, errors bytes.Buffer
	env := environment{stdout: &out, stderr: &errors, variables: variables, getenv: func(name string) string {
		for _, v := range variables {
			if value, ok := strings.CutPrefix(v, name+"="); ok {
				return value
			}
		}
		return ""
	}}
	code = run(ctx, append([]string{}, args...), env) // for nil, cobra would parse the arguments of the test binary
	return code, out.String(), errors.String()
}

// within checks that f returns without waiting for a timeout that exceeds limit. It counts the ticks that this process
// receives meanwhile, so the time for which a busy machine stalls does not count.
func within(t *testing.T, limit time.Duration, what string, f func()) {
	t.Helper()
	const tick = 5 * time.Millisecond
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	counted := make(chan time.Duration, 1)
	go func() {
		var took time.Duration
		for ticks := time.Tick(tick); ctx.Err() == nil; <-ticks {
			took += tick
		}
		counted <- took
	}()
	f()
	stop()
	if took := <-counted; took > limit {
		t.Errorf("%s took %v, want at most %v", what, took, limit)
	}
}

func TestUsageErrors(t *testing.T) {
	const address = "SOCKET_ADDRESS=127.0.0.1:8085"
	tests := []struct {
		name, variables, args string // separated by spaces
		want                  string
	}{
		{"unknown command", "", "serve", `unknown command "serve"; run kvnode --help for a list`},
		{"unknown flag", "", "--views x", "unknown flag: --views"},
		{"flag without value", "", "--view", "flag needs an argument: --view"},
		{"view without address", "VIEW=a:1,b:1", "", "VIEW is given without SOCKET_ADDRESS; set SOCKET_ADDRESS to this node's address"},
		{"bad address", "SOCKET_ADDRESS=host", "", `an address must be host:port with a port from 1 to 65535; got "host"`},
		{"bad view", address + " VIEW=127.0.0.1:8085,x", "", `an address must be host:port with a port from 1 to 65535; got "x"`},
		{"shard count text", address + " SHARD_COUNT=two", "", `SHARD_COUNT is "two"; a positive integer is expected`},
		{"shard count zero", address, "--shard-count 0", `--shard-count is "0"; a positive integer is expected`},
		{"listen without a host", address, "--listen-address a:b:c", `--listen-address is "a:b:c"; host:port or a host is expected`},
		{"two shards, one node", address + " SHARD_COUNT=2", "",
			"2 shards need at least 4 nodes, two for each shard; the view (127.0.0.1:8085) has 1; use fewer shards or more nodes. To join an existing cluster, omit the shard count"},
		{"two shards, three nodes", address + ` VIEW=127.0.0.1:8085,b:1,c:1 SHARD_COUNT="2"`, "",
			"2 shards need at least 4 nodes, two for each shard; the view (127.0.0.1:8085, b:1, c:1) has 3; use fewer shards or more nodes. To join an existing cluster, omit the shard count"},
		{"one node spelled twice", address + ` VIEW=127.0.0.1:8085,b:1,c:1,B:1 SHARD_COUNT=2`, "",
			"2 shards need at least 4 nodes, two for each shard; the view (127.0.0.1:8085, b:1, c:1) has 3; use fewer shards or more nodes. To join an existing cluster, omit the shard count"},
		{"flag beats variable", address + " SHARD_COUNT=1", "--shard-count=3",
			"3 shards need at least 6 nodes, two for each shard; the view (127.0.0.1:8085) has 1; use fewer shards or more nodes. To join an existing cluster, omit the shard count"},
		{"data dir and in memory", address, "--data-dir x --in-memory", "--data-dir cannot be used with --in-memory; remove one of them"},
		{"replace", address + " REPLACE_CORRUPT=1x", "", `REPLACE_CORRUPT is "1x"; true or false is expected`},
		{"replace after without a unit", "REPLACE_AFTER=10", "", `REPLACE_AFTER is "10"; a duration with a unit is expected, such as 10m or 1h, or 0`},
		{"replace after", "REPLACE_AFTER=10ms", "", "the time after which a member is replaced must be at least one second, or 0 for never, got 10ms"},
		{"replica count", "SHARD_REPLICAS=16", "", "the replica count must be from 1 to 15, got 16"},
		{"unknown member command", "", "member delete a:1", `member has the commands list, add and remove; got "delete a:1"`},
		{"removal without a member", "", "member remove", "member remove needs at least one address; kvnode member list shows the members"},
		{"member with a bad port", "", "member add a:b", `an address must be host:port with a port from 1 to 65535; got "a:b"`},
		{"no shards", "", "shard reshard 0", `shard reshard takes one number from 1 to 1024; got "0"`},
		{"too many replicas", "", "shard replicas 16", `shard replicas takes one number from 1 to 15; got "16"`},
		{"in memory", "IN_MEMORY=perhaps", "", `IN_MEMORY is "perhaps"; true or false is expected`},
		{"keep deletions", "", "--keep-deletions=some", `--keep-deletions is "some"; true or false is expected`},
		{"key length", "MAX_KEY_LENGTH=-1", "", `MAX_KEY_LENGTH is "-1"; ` + sizeHint},
		{"value size above a message", "MAX_VALUE_SIZE=100000000", "", "the maximum value size is 100000000 bytes; it must be between 0 and 33554432 to fit into a peer message"},
		{"key length above a request", "MAX_KEY_LENGTH=10000", "", "the maximum key length is 10000 bytes; it must be between 0 and 8192 to fit into a request"},
		{"value size", "MAX_VALUE_SIZE=1MB/s", "", `MAX_VALUE_SIZE is "1MB/s"; ` + sizeHint},
		{"value size with a unit", "MAX_VALUE_SIZE=100MB", "", "the maximum value size is 100000000 bytes; it must be between 0 and 33554432 to fit into a peer message"},
		{"memory", "", "--max-memory 96XB", `--max-memory is "96XB"; ` + sizeHint},
		{"free bytes", "MIN_FREE=0", "", `MIN_FREE is "0"; ` + sizeHint},
		{"log format", "LOG_FORMAT=xml", "", `LOG_FORMAT is "xml"; text or json is expected`},
		{"log format in capitals", "LOG_FORMAT=JSON IN_MEMORY=perhaps", "", `IN_MEMORY is "perhaps"; true or false is expected`},
		{"log level", "", "--log-level loud", `--log-level is "loud"; debug, info, warn or error is expected`},
		{"local zero", "", "--local 0", "--local must be between 1 and 128, got 0"},
		{"local many", "", "--local 129", "--local must be between 1 and 128, got 129"},
		{"port without local", "", "--port 9000", "--port requires --local N; for a single node, use --socket-address HOST:PORT"},
		{"local port", "", "--local 6 --port 65531", "--port is 65531; the nodes need ports 65531 to 65536, but valid ports are 1 to 65535"},
		{"local with address", "", "--local 6 --socket-address a:1", "--socket-address cannot be used with --local, which derives addresses from --port"},
		{"local with a view", "VIEW=a:1", "--local 6", "VIEW cannot be used with --local, which derives addresses from --port"},
		{"local with a port to listen on", "LISTEN_ADDRESS=:80", "--local 6", "LISTEN_ADDRESS cannot be used with --local, which derives addresses from --port"},
		{"local in the image", "LISTEN_ADDRESS=0.0.0.0", "--local 0", "--local must be between 1 and 128, got 0"},
		{"local recording again", "", "--local 6 --record-rotate", "--record-rotate cannot be used with --local, whose nodes do not restart themselves"},
		{"recording again without a place", "", "--record-rotate", "--record-rotate requires --record DIR"},
		{"recording again without a disk", "IN_MEMORY=true", "--record x --record-rotate", "--record-rotate cannot be used with --in-memory: the node would lose its data at each restart"},
		{"local few nodes", "", "--local 3 --shard-count 2 --port 28081",
			"2 shards need at least 4 nodes, two for each shard; the view (127.0.0.1:28081, 127.0.0.1:28082, 127.0.0.1:28083) has 3; use fewer shards or more nodes. To join an existing cluster, omit the shard count"},
		{"healthcheck address", "", "healthcheck x", `an address must be host:port with a port from 1 to 65535; got "x"`},
		{"healthcheck twice", "", "healthcheck a:1 b:1", "healthcheck takes at most one address, got 2"},
		{"status twice", "", "status a:1 b:1", "status takes at most one address, got 2"},
		{"export of nothing", "", "export", "export requires a node URL (http://host:port), a backup file or a data directory"},
		{"export of a page", "", "export http://a:1/key-value-store-keys", `"http://a:1/key-value-store-keys" is not a node URL; http://host:port is expected`},
		{"export of no node", "", "export a:", `an address must be host:port with a port from 1 to 65535; got "a:"`},
		{"import of nothing", "", "import a:1", "import requires a node URL (http://host:port) and a file name, or - for standard input; got 1 argument"},
		{"import from line 0", "", "import a:1 x --from-line 0", "--from-line must be at least 1, got 0"},
		{"import of no file", "", "import a:1 /no/such/file", "open /no/such/file: no such file or directory"},
		{"version argument", "", "version x", `unknown command "x"; run kvnode --help for a list`},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			code, stdout, stderr := execute(context.Background(), strings.Fields(test.variables), strings.Fields(test.args)...)
			if want := "kvnode: " + test.want + "\n"; code != exitUsage || stderr != want || stdout != "" {
				t.Errorf("exit code %d, want 2\nstdout %s\nstderr %swant   %s", code, stdout, stderr, want)
			}
		})
	}
}

func TestVersionAndHelp(t *testing.T) {
	for _, arg := range []string{"version", "--version"} {
		code, stdout, stderr := execute(context.Background(), nil, arg)
		if code != exitOK || !strings.HasPrefix(stdout, "kvnode "+release.Current.String()) || !strings.Contains(stdout, "peer protocol 1") || stderr != "" {
			t.Errorf("%s: %d %q %q", arg, code, stdout, stderr)
		}
	}
	code, stdout, _ := execute(context.Background(), nil, "--help")
	for _, want := range []string{"--socket-address", "[SOCKET_ADDRESS]", "--local", "healthcheck", "status", "0 means the default, 5m", "0 means the default, 8s", "--debug-address", "demo", "version", "export", "import"} {
		if !strings.Contains(stdout, want) {
			t.Errorf("help does not mention %s", want)
		}
	}
	if code != exitOK {
		t.Errorf("exit code %d", code)
	}
}

func TestHealthcheck(t *testing.T) {
	status := http.StatusOK
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/startupz" {
			w.WriteHeader(http.StatusNotFound)
			return
		}
		w.WriteHeader(status)
		if status == http.StatusServiceUnavailable {
			_, _ = io.WriteString(w, `{"error":"This node is copying its shard from other nodes"}`)
		}
	}))
	defer server.Close()
	address := server.Listener.Addr().String()
	ctx := context.Background()
	if code, _, stderr := execute(ctx, nil, "healthcheck", address); code != exitOK {
		t.Errorf("%d %s", code, stderr)
	}
	if code, _, stderr := execute(ctx, []string{"SOCKET_ADDRESS=" + address}, "healthcheck"); code != exitOK {
		t.Errorf("address of the environment: %d %s", code, stderr)
	}
	status = http.StatusServiceUnavailable
	want := "kvnode: " + address + " is not ready yet: This node is copying its shard from other nodes\n"
	if code, _, stderr := execute(ctx, nil, "healthcheck", address); code != exitFailed || stderr != want {
		t.Errorf("%d %s", code, stderr)
	}
	status = http.StatusTeapot
	if code, _, stderr := execute(ctx, nil, "healthcheck", address); code != exitFailed || stderr != "kvnode: "+address+" returned HTTP status 418\n" {
		t.Errorf("%d %s", code, stderr)
	}
	address = ports.For(t, 1)[0]
	if code, _, stderr := execute(ctx, nil, "healthcheck", address); code != exitFailed || !strings.Contains(stderr, address+" did not respond: connection refused") {
		t.Errorf("%d %s", code, stderr)
	}
}

func TestHealthAddress(t *testing.T) {
	for _, test := range []struct{ variables, want string }{
		{"", "127.0.0.1:8085"},
		{"SOCKET_ADDRESS=10.10.0.2:9000", "127.0.0.1:9000"},
		{"SOCKET_ADDRESS=\ufeff'10.10.0.2:9000'", "127.0.0.1:9000"},
		{"SOCKET_ADDRESS=127.0.0.7:9000", "127.0.0.7:9000"},
		{"SOCKET_ADDRESS=[fd00::2]:9000", "127.0.0.1:9000"},
		{"SOCKET_ADDRESS=10.10.0.2:9000 LISTEN_ADDRESS=10.1.1.1:80", "10.1.1.1:80"},
		{"LISTEN_ADDRESS=:80", "127.0.0.1:80"},
		{"LISTEN_ADDRESS=0.0.0.0", "127.0.0.1:8085"},
		{"SOCKET_ADDRESS=node1:9000 LISTEN_ADDRESS=0.0.0.0", "127.0.0.1:9000"},
		{"SOCKET_ADDRESS=node1:9000 LISTEN_ADDRESS=[::]", "127.0.0.1:9000"},
		{"SOCKET_ADDRESS=node1:9000 LISTEN_ADDRESS=10.1.1.1", "10.1.1.1:9000"},
		{"SOCKET_ADDRESS=127.0.0.7:9000 LISTEN_ADDRESS=0.0.0.0", "127.0.0.7:9000"},
	} {
		s := settingSource{newRootCommand(environment{}), func(name string) string {
			for _, v := range strings.Fields(test.variables) {
				if value, ok := strings.CutPrefix(v, name+"="); ok {
					return value
				}
			}
			return ""
		}}
		if got, err := localNodeDialAddress(s); got != test.want || err != nil {
			t.Errorf("%q: %s, %v, want %s", test.variables, got, err, test.want)
		}
	}
}

func TestPortInUse(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	address := listener.Addr().String()
	code, _, stderr := execute(context.Background(), []string{"SOCKET_ADDRESS=" + address, "LOG_LEVEL=error", "IN_MEMORY=true"})
	if code != exitFailed || !strings.Contains(stderr, "cannot listen on "+address) {
		t.Errorf("%d %s", code, stderr)
	}
	_, port, err := net.SplitHostPort(address)
	if err != nil {
		t.Fatal(err)
	}
	code, _, stderr = execute(context.Background(), nil, "--local", "2", "--port", port, "--in-memory")
	if code != exitFailed || !strings.Contains(stderr, "try another --port") {
		t.Errorf("%d %s", code, stderr)
	}
}

// TestDemo runs the demonstration.
func TestDemo(t *testing.T) {
	code, stdout, stderr := execute(context.Background(), nil, "demo")
	if code != exitOK || !strings.HasSuffix(stdout, "\nEvery response was as expected.\n") {
		t.Errorf("exit code %d\n%s\n%s", code, stdout, stderr)
	}
}

// TestDemoFails runs the demo against a server that responds to everything with 418.
func TestDemoFails(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusTeapot)
		if _, err := w.Write([]byte(`{"message":"Added successfully"}`)); err != nil {
			t.Error(err)
		}
	}))
	defer server.Close()
	var out bytes.Buffer
	address := server.Listener.Addr().String()
	tour := newDemoClient(context.Background(), &out, []string{address, address, address, address, address, address})
	defer tour.close()
	tour.runAllSteps(nil)
	if !tour.failed || !strings.Contains(out.String(), "UNEXPECTED: want status 201\n") || strings.Count(out.String(), "curl") != 1 {
		t.Errorf("failed %v\n%s", tour.failed, &out)
	}
}

// runLocal runs kvnode --local --in-memory in this process, and returns its banner. stop ends it, and returns its log.
func runLocal(t *testing.T, addresses []string, args ...string) (banner string, stop func() string) {
	t.Helper()
	args = append(args, "--in-memory", "--local", strconv.Itoa(len(addresses)), "--port", ports.Of(addresses[0]))
	ctx, cancel := context.WithCancel(context.Background())
	printed, stdout := io.Pipe()
	var stderr bytes.Buffer
	ended := make(chan int, 1)
	go func() {
		defer func() { _ = stdout.Close() }()
		ended <- run(ctx, args, environment{getenv: func(string) string { return "" }, stdout: stdout, stderr: &stderr})
	}()
	stop = sync.OnceValue(func() string {
		cancel()
		_ = printed.Close()
		if code := <-ended; code != exitOK {
			t.Errorf("exit code %d: %s", code, &stderr)
		}
		return stderr.String()
	})
	t.Cleanup(func() { stop() })
	defer time.AfterFunc(poll.Timeout, cancel).Stop()
	for lines := bufio.NewScanner(printed); lines.Scan(); {
		banner += lines.Text() + "\n"
		if strings.HasSuffix(banner, "in a browser\n") {
			return banner, stop
		}
	}
	t.Fatalf("it printed only %q", banner)
	return "", nil
}

// TestLocal starts a cluster in this process, checks its output, and stops it.
func TestLocal(t *testing.T) {
	addresses := ports.For(t, 6)
	text, stop := runLocal(t, addresses, "--shard-count", "2")
	for _, want := range []string{
		"6 nodes, 2 shards, in memory, ready in ",
		"  shard 1   " + strings.Join(addresses[:3], "  ") + "\n",
		"  shard 2   " + strings.Join(addresses[3:], "  ") + "\n",
		"try:\n  curl -X PUT -d '{\"value\":\"hello\",\"causal-metadata\":\"\"}' http://" + addresses[0] + "/key-value-store/greeting\n",
		"  curl http://" + addresses[4] + "/key-value-store/greeting\n",
		"or open http://" + addresses[0] + "/ in a browser\n",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("it does not print %q:\n%s", want, text)
		}
	}
	within(t, 2*time.Second, "the shutdown", func() {
		if log := stop(); strings.Contains(log, "were lost") {
			t.Errorf("a clean shutdown logged warnings:\n%s", log)
		}
	})
}
