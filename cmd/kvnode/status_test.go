package main

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/test/ports"
)

func TestStatusNoNode(t *testing.T) {
	addresses := ports.For(t, 1)
	if code, _, stderr := execute(context.Background(), nil, "status", addresses[0]); code != exitFailed || !strings.Contains(stderr, addresses[0]+" did not respond: connection refused; check that the node is running\n") {
		t.Errorf("%d %s", code, stderr)
	}
	if code, _, stderr := execute(context.Background(), nil, "status", "a:1", "b:1"); code != exitUsage {
		t.Errorf("%d %s", code, stderr)
	}
}

// TestNetworkReasons checks that network errors are described without Go's error wrappers.
func TestNetworkReasons(t *testing.T) {
	wrap := func(err error) error {
		return &url.Error{Op: "Get", URL: "http://10.0.0.1:1/", Err: &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", err)}}
	}
	for _, test := range []struct {
		err  error
		want string
	}{
		{wrap(syscall.ECONNREFUSED), "connection refused; check that the node is running"},
		{wrap(syscall.EHOSTUNREACH), "no route to host"},
		{wrap(syscall.ECONNRESET), "connection closed by the server"},
		{wrap(syscall.EACCES), "permission denied"},
		{&url.Error{Err: io.EOF}, "connection closed by the server"},
		{&url.Error{Err: context.DeadlineExceeded}, "timed out after 7.3 s"},
		{&url.Error{Err: &net.DNSError{Name: "elsewhere", Err: "no such host"}}, "unknown host elsewhere"},
	} {
		if got := describeNetworkError(test.err, 7304*time.Millisecond); got != test.want {
			t.Errorf("%v\n is %q\nwant %q", test.err, got, test.want)
		}
	}
}

// TestTable prints a constructed status with states that are hard to produce together in a real cluster.
func TestTable(t *testing.T) {
	s := &clusterStatus{Cluster: "7f3a000000000000", Epoch: 4, Shards: 2, Leader: "10.10.0.2:8085", Reshard: httpnode.ReshardStatus{Phase: "copying", Moved: 1204, ToMove: 9000}, Nodes: []nodeStatus{
		{Address: "j:1", State: "invited"},
		{Address: "10.10.0.2:8085", Shard: "1", State: "serving", Up: true, Status: &httpnode.Status{
			Release: "0.7.0", Serving: true, Keys: 301204, Waiting: 2, Copying: true, LeadsShard: true,
			Members: []httpnode.MemberStatus{{Address: "x:1"}, {Address: "10.10.0.5:8085", Unconfirmed: 1204}, {Address: "i:1"}},
		}},
		{Address: "h:1", State: "unassigned", Up: true, Status: &httpnode.Status{
			Release: "0.7.0", Obstacle: "it lost its memory", Tombstones: 1500, KeptFor: "10.10.0.5:8085", KeptWhy: "is down",
		}},
		{Address: "10.10.0.5:8085", Shard: "2", State: "serving", Silent: 7200},
		{Address: "k:1", Shard: "10", State: "learning", Up: true, Status: &httpnode.Status{
			Release: "0.7.0", Serving: true, ClockLead: 172800, Members: []httpnode.MemberStatus{{Address: "10.10.0.5:8085", Unconfirmed: 3}},
		}},
		{Address: "i:1", Shard: "2", State: "leaving", Up: true, Error: "no answer"},
	}}
	s.aggregateNodeReports()
	want := `cluster 7f3a000000000000 epoch 4, 6 nodes, 2 shards, leader 10.10.0.2:8085        reshard: copying, 1,204 of 9,000 keys
  shard  node            up   keys     replicas behind  waiting  release  note
  1      10.10.0.2:8085  yes  301,204  1                2        0.7.0    leader; shard leader; catching up
  2      10.10.0.5:8085  no   –        –                –        –        down 2 h; at least 1,204 writes behind
  2      i:1             yes  –        –                –        –        leaving; no answer
  10     k:1             yes  0        1                0        0.7.0    learning; clock 2 d behind the newest write
  –      j:1             no   –        –                –        –        never seen
  –      h:1             yes  0        0                0        0.7.0    spare; it lost its memory; keeping 1,500 tombstones: 10.10.0.5:8085 is down
`
	var plain, coloured bytes.Buffer
	if err := printStatus(&plain, s, false); err != nil || plain.String() != want {
		t.Errorf("%v\n%s\nwant\n%s", err, &plain, want)
	}
	if err := printStatus(&coloured, s, true); err != nil || strings.Count(coloured.String(), "\x1b[31m") != 4 {
		t.Errorf("%v, %d red lines, want 4: %q", err, strings.Count(coloured.String(), "\x1b[31m"), &coloured)
	}
	var forming bytes.Buffer
	if err := printStatus(&forming, &clusterStatus{Obstacle: "Cluster is forming"}, false); err != nil || forming.String() != "Cluster is forming\n" {
		t.Errorf("%v %q", err, &forming)
	}
	for seconds, want := range map[uint64]string{0: "0 s", 119: "119 s", 120: "2 min", 7200: "2 h", 172800: "2 d"} {
		if got := formatSeconds(seconds); got != want {
			t.Errorf("%d seconds are %q, want %q", seconds, got, want)
		}
	}
}

// TestStatusNamesOutdatedNodes queries a node of release 0.7.0 first, which knows nothing of the upgrade.
func TestStatusNamesOutdatedNodes(t *testing.T) {
	const rejects = "the cluster rejects old:1, whose release is too old; upgrade it to 0.8.0 or later"
	for _, test := range []struct {
		oldMinimum string
		other      httpnode.Status
		want       []string
	}{
		{"0.7.0", httpnode.Status{Release: "0.7.0", MinRelease: "0.7.0"}, nil},
		{"0.6.0", httpnode.Status{Release: "0.7.0", MinRelease: "0.6.0"}, nil},
		{
			"0.7.0", httpnode.Status{Release: "0.8.0", MinRelease: "0.7.0", UpgradeWaitsFor: []string{"old:1"}},
			[]string{"the upgrade is incomplete; start old:1 with release 0.8.0"},
		},
		{"0.7.0", httpnode.Status{Release: "0.8.0", MinRelease: "0.8.0"}, []string{rejects}},
		{"0.6.0", httpnode.Status{Release: "0.8.0", MinRelease: "0.6.0"}, []string{rejects}},
	} {
		old := httpnode.Status{Release: "0.7.0", MinRelease: test.oldMinimum}
		s := &clusterStatus{Cluster: "1", Nodes: []nodeStatus{{Address: "old:1", Status: &old}, {Address: "other:1", Status: &test.other}}}
		s.aggregateNodeReports()
		var out strings.Builder
		if err := printStatus(&out, s, false); err != nil {
			t.Fatal(err)
		}
		got := strings.Split(strings.TrimSpace(out.String()), "\nwarning: ")[1:]
		if !slices.Equal(got, test.want) || len(s.Problems) > 0 {
			t.Errorf("want the warnings %q and no problem, got\n%s", test.want, &out)
		}
	}
}

// TestDebugAddress fetches profiles, and checks the warning for an address that is not on the loopback.
func TestDebugAddress(t *testing.T) {
	addresses := ports.For(t, 1)
	var log bytes.Buffer
	logger := slog.New(slog.NewTextHandler(&log, nil))
	stop, err := startPprofServer(addresses[0], logger)
	if err != nil {
		t.Fatal(err)
	}
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	for _, path := range []string{"/debug/pprof/", "/debug/pprof/heap"} {
		response, err := client.Get("http://" + addresses[0] + path)
		if err != nil {
			t.Fatal(err)
		}
		if response.Body.Close(); response.StatusCode != http.StatusOK {
			t.Errorf("%s: %s", path, response.Status)
		}
	}
	if _, err := startPprofServer(addresses[0], logger); err == nil || !strings.Contains(err.Error(), "cannot serve profiles on "+addresses[0]) {
		t.Errorf("an address in use: %v", err)
	}
	stop()
	if strings.Contains(log.String(), "WARN") {
		t.Errorf("a warning about loopback: %s", &log)
	}
	if stop, err = startPprofServer("0.0.0.0:"+ports.Of(addresses[0]), logger); err != nil {
		t.Fatal(err)
	}
	stop()
	if !strings.Contains(log.String(), "level=WARN") {
		t.Errorf("no warning: %s", &log)
	}
}
