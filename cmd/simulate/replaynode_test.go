package main

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/recording"
)

// pair is a cluster of two nodes, of which the first is recorded.
type pair struct {
	t        *testing.T
	file     *recording.File
	nodes    map[string]*core.Machine
	now      time.Duration
	held     bool // messages stay in flight
	inFlight []core.OutgoingMessage
	last     map[core.RequestID]core.Response
}

// newPair must be called in a synctest bubble, so that a busy machine cannot cause the timeouts for a slow disk.
func newPair(t *testing.T, dir string) *pair {
	t.Helper()
	p := &pair{t: t, nodes: make(map[string]*core.Machine), last: make(map[core.RequestID]core.Response)}
	for i, address := range []string{"a:1", "b:1"} {
		config := core.Config{Address: address, View: []string{"a:1", "b:1"}, ShardCount: 1, Entropy: [32]byte{byte(i + 1)}, Volatile: true}
		var err error
		if p.nodes[address], err = core.New(config, nil, 0); err != nil {
			t.Fatal(err)
		}
		if i == 0 {
			header := recording.Header{Machine: config, Time: time.UnixMilli(1_700_000_000_000), Program: "v1.2.3"}
			if p.file, err = recording.Create(dir, 1<<20, header, nil); err != nil {
				t.Fatal(err)
			}
		}
	}
	for range 50 {
		p.advance(100 * time.Millisecond)
	}
	if obstacle := p.nodes["a:1"].NotServingReason(); obstacle != "" {
		t.Fatal(obstacle)
	}
	return p
}

// advance advances the time, in steps short enough that no node detects a pause, and delivers messages.
func (p *pair) advance(d time.Duration) {
	const most = 100 * time.Millisecond
	for ; d > most; d -= most {
		p.advance(most)
	}
	p.now += d
	for _, address := range []string{"a:1", "b:1"} {
		p.step(address, core.Input{Kind: core.InputWake})
	}
	for !p.held && len(p.inFlight) > 0 {
		s := p.inFlight[0]
		p.inFlight = p.inFlight[1:]
		p.step(s.To, core.Input{Kind: core.InputMessage, Message: s.Message})
	}
}

func (p *pair) step(address string, in core.Input) {
	in.Mono, in.Wall, in.Durable = p.now+1, 1_700_000_000_000+p.now.Milliseconds(), 1<<40
	var out core.Output
	if address == "a:1" {
		p.file.RecordInput(&in)
	}
	p.nodes[address].Step(in, &out)
	if address == "a:1" {
		p.file.RecordOutput(&out, p.nodes[address].Applied())
	}
	p.inFlight = append(p.inFlight, out.Sends...)
	for _, r := range out.Replies {
		r.Token = []byte(string(r.Token))
		p.last[r.ID] = r
	}
}

func simulate(t *testing.T, args ...string) (output string, code int) {
	t.Helper()
	c := binary(t.Context(), args...)
	text, err := c.CombinedOutput()
	if exit := (*exec.ExitError)(nil); err != nil && !asExit(err, &exit) {
		t.Fatal(err)
	}
	return string(text), c.ProcessState.ExitCode()
}

func asExit(err error, exit **exec.ExitError) bool {
	e, ok := err.(*exec.ExitError) //nolint:errorlint // it comes from exec itself
	*exit = e
	return ok
}

// TestReplayNode checks that replaying a recording explains why a read waited.
func TestReplayNode(t *testing.T) { synctest.Test(t, testReplayNode) }

func testReplayNode(t *testing.T) {
	dir := t.TempDir()
	p := newPair(t, dir)
	p.held = true
	p.step("b:1", core.Input{Kind: core.InputRequest, Request: core.Request{ID: 1, Op: wire.OpPut, Key: "cart", Value: []byte(`1`)}})
	token := string(p.last[1].Token)
	p.step("a:1", core.Input{Kind: core.InputRequest, Request: core.Request{ID: 7, Op: wire.OpGet, Key: "cart", Tokens: token}})
	p.file.RecordRequestName(7, "why")
	p.advance(30 * time.Millisecond)
	p.held = false
	p.advance(20 * time.Millisecond)
	if p.last[7].Status != wire.StatusFound {
		t.Fatal(p.last[7])
	}
	p.step("a:1", core.Input{Kind: core.InputRequest, Request: core.Request{ID: 8, Op: wire.OpGet, Key: "cart"}})
	p.advance(2 * time.Second)
	p.step("a:1", core.Input{Kind: core.InputRequest, Request: core.Request{ID: 9, Op: wire.OpDelete, Key: "cart"}})
	p.step("a:1", core.Input{Kind: core.InputRequest, Request: core.Request{ID: 10, Op: wire.OpGet, Key: "cart"}})
	p.step("a:1", core.Input{Kind: core.InputRequest, Request: core.Request{ID: 11, Op: wire.OpPut, Key: "cart", Value: []byte(`1`), TTL: 1}})
	p.advance(10 * time.Millisecond) // checks whether the other node supports expiry
	p.advance(1100 * time.Millisecond)
	p.step("a:1", core.Input{Kind: core.InputRequest, Request: core.Request{ID: 12, Op: wire.OpGet, Key: "cart"}})
	p.advance(time.Second)
	if err := p.file.Close(); err != nil {
		t.Fatal(err)
	}

	for _, test := range []struct {
		args []string
		want []string // patterns
	}{
		{nil, []string{
			`node a:1, started 2023-11-14 22:13:20.000 UTC with 0 records on disk, recorded by v1.2.3`,
			`request 7  GET "cart"  found \d.1 after 50.0 ms`, `6 requests \(\d had to wait\)`, `replay matches the recording \(\d+ digests compared\); end of recording: the node was stopped`,
		}},
		{[]string{"--request", "why"}, []string{
			`the client has seen writes up to (\d).1`, `\+0.0 ms  write \d.1 of b:1 has not arrived; the request was also forwarded to b:1`,
			`\+50.0 ms  b:1 sends write \d.1 for key "cart"`, `\+50.0 ms  response: found, write \d.1`,
		}},
		{[]string{"--key", "cart"}, []string{`request 7  GET`, `request 8  GET "cart"  found \d.1 after 0.0 ms`,
			`request 10  GET "cart"  not found \d.1, which deleted it after`, `request 12  GET "cart"  not found \d.2, which expired at 22:13:28.\d+ after`,
		}},
		{[]string{"--until", "22:13:25.010"}, []string{
			`at 22:13:25.0`, `serves shard 1 as replica`, `request 7  GET "cart"  waiting for \d+.0 ms: write \d.1 of b:1 has not arrived`, `replay matches the recording so far`,
		}},
		{[]string{"--until", "1s"}, []string{`0 keys`}},
	} {
		text, code := simulate(t, append([]string{"replay-node", dir}, test.args...)...)
		if code != 0 {
			t.Errorf("%v: exit code %d", test.args, code)
		}
		for _, want := range test.want {
			if !regexp.MustCompile(want).MatchString(text) {
				t.Errorf("%v: %s is missing in\n%s", test.args, want, text)
			}
		}
	}
	whole, err := os.ReadFile(p.file.Path())
	if err != nil {
		t.Fatal(err)
	}
	for end, want := range map[string]struct {
		code int
		text string
	}{
		strings.Repeat("\x00", 4000): {0, "the rest of the file is zeros"},
		strings.Repeat("\x01", 4000): {2, "the rest of the file is corrupt"},
	} {
		path := filepath.Join(t.TempDir(), "cut"+recording.Extension)
		if err := os.WriteFile(path, append(whole[:len(whole)-20:len(whole)-20], end...), 0o600); err != nil {
			t.Fatal(err)
		}
		if text, code := simulate(t, "replay-node", path, "--key", "cart"); code != want.code || !strings.Contains(text, want.text) || !strings.Contains(text, "request 7  GET") {
			t.Errorf("exit code %d\n%s", code, text)
		}
	}
	text, _ := simulate(t, "replay-node", dir, "--key", "cart", "--json")
	var result struct{ Told []struct{ Answer string } }
	if err := json.Unmarshal([]byte(text), &result); err != nil || len(result.Told) != 6 || result.Told[0].Answer != "found" {
		t.Errorf("%v: %s", err, text)
	}
}

// TestReplayNodeErrors checks the complete messages about a replay that differs, and about files that cannot be used.
func TestReplayNodeErrors(t *testing.T) { synctest.Test(t, testReplayNodeErrors) }

func testReplayNodeErrors(t *testing.T) {
	p := newPair(t, t.TempDir())
	// The replay gets an input that the node did not.
	p.file.RecordInput(&core.Input{Kind: core.InputRequest, Mono: p.now + 1, Request: core.Request{ID: 1, Op: wire.OpPut, Key: "k", Value: []byte("1")}})
	p.advance(2 * time.Second)
	unusable, err := recording.Create(t.TempDir(), 1<<20, recording.Header{Time: time.Now()}, nil)
	if err != nil {
		t.Fatal(err)
	}
	empty := filepath.Join(t.TempDir(), "empty")
	if err := errors.Join(p.file.Close(), unusable.Close(), os.WriteFile(empty, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{
		p.file.Path():   "REPLAY DIFFERS: the replay diverges from the recording: the outputs differ before input ",
		unusable.Path(): unusable.Path() + ": Config.Address must not be empty",
		empty:           empty + ": the file is damaged: it is empty or all zeros;",
	} {
		if text, code := simulate(t, "replay-node", path); code == 0 || !strings.Contains(text, want) {
			t.Errorf("got exit code %d and %q, want a failure with %q", code, text, want)
		}
	}
}

func TestReplayNodeEscapesValues(t *testing.T) { synctest.Test(t, testReplayNodeEscapesValues) }

func testReplayNodeEscapesValues(t *testing.T) {
	p := newPair(t, t.TempDir())
	p.step("a:1", core.Input{Kind: core.InputRequest, Request: core.Request{ID: 1, Op: wire.OpPut, Key: "k", Value: []byte("\"\u009b2J\"")}})
	if err := p.file.Close(); err != nil {
		t.Fatal(err)
	}
	for _, format := range []string{"--json=false", "--json"} {
		if text, _ := simulate(t, "replay-node", p.file.Path(), "--key=k", "--until=1h", format); !strings.Contains(text, `\u009b2J`) {
			t.Errorf("%s: the value is not escaped in %q", format, text)
		}
	}
}

// TestReplayNodeUsage checks the error messages for bad usage.
func TestReplayNodeUsage(t *testing.T) { synctest.Test(t, testReplayNodeUsage) }

func testReplayNodeUsage(t *testing.T) {
	empty, two := t.TempDir(), t.TempDir()
	one := newPair(t, two)
	one.step("a:1", core.Input{Kind: core.InputRequest, Request: core.Request{ID: 7, Op: wire.OpGet, Key: "cart"}})
	one.file.RecordRequestName(7, "known")
	if err := one.file.Close(); err != nil {
		t.Fatal(err)
	}
	other, err := recording.Create(two, 1<<20, recording.Header{Machine: core.Config{Address: "b:1"}, Time: time.UnixMilli(1_700_000_000_000)}, nil)
	if err != nil || other.Close() != nil {
		t.Fatal(err)
	}
	single := t.TempDir()
	if err := newPair(t, single).file.Close(); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		args string
		want string
	}{
		{two, "contains recordings of 2 nodes; choose one:"},
		{"", "expected one recording file"},
		{empty, "contains no recording"},
		{"replaynode_test.go", "not a recording of a node"},
		{"nothing.recording", "no such file"},
		{single + " --until soon", `invalid --until "soon": expected a duration such as 90s`},
		{single + " --request nobody", `request "nobody" not found`},
		{single + " --request 99", `request 99 is not among the 0 requests that were replayed`},
	} {
		text, code := simulate(t, append([]string{"replay-node"}, strings.Fields(test.args)...)...)
		if code != 2 || !strings.Contains(text, test.want) {
			t.Errorf("%s: exit code %d, %s", test.args, code, text)
		}
	}
	if text, code := simulate(t, "replay-node", two, "--request", "known"); code != 0 || !strings.Contains(text, "node a:1") {
		t.Errorf("of two nodes, the one that knows the request: exit code %d, %s", code, text)
	}
	later, err := recording.Create(two, 1<<20, recording.Header{Machine: core.Config{Address: "a:1"}, Time: time.Unix(1_800_000_000, 0)}, nil)
	if err != nil || later.Close() != nil {
		t.Fatal(err)
	}
	if text, code := simulate(t, "replay-node", two, "--request", "known"); code != 0 || !strings.Contains(text, "1 request ") {
		t.Errorf("of two recordings of a node, the older one: exit code %d, %s", code, text)
	}
}
