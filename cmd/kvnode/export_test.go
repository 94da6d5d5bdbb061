//go:build linux

package main

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// file writes a temporary file and returns its path.
func file(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func inUTF16(bigEndian bool, text string) string {
	var out []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		if bigEndian {
			unit = unit<<8 | unit>>8
		}
		out = append(out, byte(unit), byte(unit>>8))
	}
	return string(out)
}

// TestExportAndImport imports files in various encodings and layouts, and checks that an export returns the same
// keys.
func TestExportAndImport(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := newCluster(t, 4, "SHARD_COUNT=2", "MAX_KEY_LENGTH=50", "MAX_VALUE_SIZE=100000")
	ctx := context.Background()
	deep := strings.Repeat("[", api.MaxValueDepth) + strings.Repeat("]", api.MaxValueDepth)
	lines := []string{`{"key":"%s-1","value":1.0}`, `{"key":"%s-é😀","value":{"b":"ü","a":[null]}}`, `{"key":"%s/.. &+%%","value":"\ud800"}`, `{"key":"%s<","value":` + deep + `}`}
	for i := range 2000 {
		lines = append(lines, fmt.Sprintf(`{"key":"%%s:%04d","value":%d}`, i, i))
	}
	lines = append(lines, `{"key":{"url":"%s%%FF"},"value":true}`)
	written := func(name string) string {
		all := slices.Clone(lines)
		for i := range all {
			all[i] = strings.ReplaceAll(strings.ReplaceAll(all[i], "%s", name), "%%", "%")
		}
		return strings.Join(all, "\n") + "\n"
	}
	// sorted orders lines by the bytes of their keys, as an export does.
	sorted := func(text string) string {
		all := strings.Split(strings.TrimSpace(text), "\n")
		keys := map[string]string{}
		for _, line := range all {
			e, err := httpnode.ReadEntry([]byte(line))
			if err != nil {
				t.Fatalf("%.100s: %v", line, err)
			}
			keys[line] = e.Key
		}
		slices.SortFunc(all, func(a, b string) int { return strings.Compare(keys[a], keys[b]) })
		return strings.Join(all, "\n") + "\n"
	}
	for name, change := range map[string]func(string) string{
		"plain":    func(text string) string { return text },
		"notepad":  func(text string) string { return "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n") },
		"old-mac":  func(text string) string { return strings.ReplaceAll(text, "\n", "\r") },
		"no-end":   func(text string) string { return "\n\n" + strings.TrimSpace(text) },
		"power":    func(text string) string { return "\xff\xfe" + inUTF16(false, strings.ReplaceAll(text, "\n", "\r\n")) },
		"great":    func(text string) string { return inUTF16(true, text) },
		"spacious": func(text string) string { return strings.ReplaceAll(text, `,"value":`, " ,\t\"value\" : ") },
		"commas":   func(text string) string { return strings.ReplaceAll(text, "\n", ",\n") },
		"array": func(text string) string {
			return "[\n" + strings.ReplaceAll(strings.TrimSpace(text), "\n", ",\n") + "\n]\n"
		},
		"one-line": func(text string) string { return "[" + strings.ReplaceAll(strings.TrimSpace(text), "\n", ", ") + "]" },
		"spread": func(text string) string {
			return strings.ReplaceAll(strings.ReplaceAll(text, `{"key"`, "{\n  \"key\""), "}\n", "\n}\n")
		},
	} {
		t.Run(name, func(t *testing.T) {
			text := written(name)
			code, stdout, stderr := execute(ctx, nil, "import", c.url(1), file(t, name, change(text)))
			if code != exitOK || !strings.HasSuffix(stdout, ": 2,005 lines imported\n") || stderr != "" {
				t.Fatalf("%d %s %s", code, stdout, stderr)
			}
			// The last writes may not have reached all replicas yet, and an export may read from any.
			for i := range c.Addresses {
				c.until(t, i, "/key-value-store-keys?limit=10000&prefix="+name, func(a api.Response) bool {
					keys, _ := a.Members["keys"].([]any)
					return len(keys) == len(lines)
				})
			}
			code, stdout, stderr = execute(ctx, nil, "export", c.Addresses[2], "--prefix", name)
			if code != exitOK || withoutMarks(stdout) != sorted(text) || stderr != "2,005 keys exported\n" {
				t.Errorf("%d %s, the export is not what was imported: %d bytes of %d", code, stderr, len(stdout), len(text))
			}
		})
	}
	t.Run("continue", func(t *testing.T) { testContinuedExport(t, c) })
	t.Run("expiring", func(t *testing.T) { testExpiringLines(t, c) })
	t.Run("again and again", func(t *testing.T) { testRoundTrips(t, c) })
	t.Run("bad lines", func(t *testing.T) { testBadLines(t, c) })
}

// testContinuedExport resumes exports that were cut off at various offsets.
func testContinuedExport(t *testing.T, c *cluster) {
	_, whole, _ := execute(context.Background(), nil, "export", c.url(0), "--prefix", "plain")
	for _, length := range []int{0, 5, 27, 28, 29, len(whole) / 2, len(whole) - 1, len(whole)} {
		path := file(t, "part", whole[:length])
		code, _, stderr := execute(context.Background(), nil, "export", c.url(3), "--prefix", "plain", "--continue", path)
		if got, err := os.ReadFile(path); code != exitOK || string(got) != whole || err != nil {
			t.Errorf("after %d bytes: %d %s: %d bytes of %d: %v", length, code, stderr, len(got), len(whole), err)
		}
	}
	path := file(t, "blank", strings.ReplaceAll(whole, "\n", "\r\n")+"\r\n \n\n")
	if code, _, stderr := execute(context.Background(), nil, "export", c.url(3), "--prefix", "plain", "--continue", path); code != exitOK || !strings.HasPrefix(stderr, "0 keys") {
		t.Errorf("behind blank lines: %d %s", code, stderr)
	}
	for text, want := range map[string]string{
		"precious": "is not an export file", "precious\n": "its last line is invalid", `{"key":"other","value":1}` + "\n": `its last key is "other"`,
	} {
		path := file(t, "other", text)
		code, _, stderr := execute(context.Background(), nil, "export", c.url(3), "--prefix", "plain", "--continue", path)
		if got, _ := os.ReadFile(path); code != exitUsage || !strings.Contains(stderr, want) || strings.Count(stderr, "\n") != 1 || string(got) != text {
			t.Errorf("%q: %d %s, the file is %q", text, code, stderr, got)
		}
	}
}

// testExpiringLines imports keys that expire. Each keeps its expiry time. An expired line cancels the earlier lines of
// its key, but does not delete a key that the import has not written.
func testExpiringLines(t *testing.T, c *cluster) {
	const past = `,"expires":"2026-01-31T12:00:00Z"}` + "\n"
	at := time.Now().Add(time.Hour)
	c.write(t, 1, "PUT", keysPath+"late-5?w=all", `{"value":"before"}`)
	text := `{"key":"late-1","value":1` + past +
		fmt.Sprintf(`{"key":"late-2","value":2,"expires":%q}`, at.Format(time.RFC3339Nano)) + "\n" +
		`{"key":"late-3","value":"old"}` + "\n" + `{"key":"late-3","value":"new"` + past +
		`{"key":"late-4","value":"old"` + past + `{"key":"late-4","value":"new"}` + "\n" +
		`{"key":"late-5","value":5` + past + `{"key":"late-5","value":6` + past
	code, stdout, stderr := execute(context.Background(), nil, "import", c.url(0), file(t, "late", text))
	if code != exitOK || !strings.Contains(stdout, ": 1 line had expired, so its key was deleted\n") || !strings.Contains(stdout, ": 3 lines imported\n") {
		t.Errorf("%d %s %s", code, stdout, stderr)
	}
	command(t, exitOK, "import", c.url(0), file(t, "late", text), "--from-line", "8") // line 7 has not written late-5
	c.until(t, 0, "/key-value-store-keys?prefix=late", func(a api.Response) bool {    // wait for replication
		return reflect.DeepEqual(a.Members["keys"], []any{"late-2", "late-4", "late-5"})
	})
	_, stdout, _ = execute(context.Background(), nil, "export", c.url(0), "--prefix", "late")
	first, second, _ := strings.Cut(stdout, "\n")
	e, err := httpnode.ReadEntry([]byte(first))
	if err != nil || e.Key != "late-2" || !e.Expires.Equal(at.Truncate(time.Second)) {
		t.Errorf("%s is to expire at %v: %v", first, at, err)
	}
	wantLines(t, second, `{"key":"late-4","value":"new"}`, `{"key":"late-5","value":"before"}`)
	// An expired line counts as valid, so the import does not give up on this file.
	path := file(t, "past", `{"key":"late-1","value":1`+past+strings.Repeat("{}\n", 1100)+`{"key":"late-6","value":6}`)
	code, stdout, stderr = execute(context.Background(), nil, "import", c.url(0), path)
	if code != exitFailed || !strings.Contains(stdout, ": 1 line imported\n") || !strings.HasSuffix(stderr, "kvnode: skipped 1,100 lines of "+path+"; see above\n") {
		t.Errorf("%d %s %s", code, stdout, stderr)
	}
}

// testRoundTrips exports and imports keys that expire, ten times: nothing changes.
func testRoundTrips(t *testing.T, c *cluster) {
	token := ""
	for i := range 100 {
		a := c.request(t, i%4, "PUT", fmt.Sprintf("%sagain-%d?w=all", keysPath, i), `{"value":1,"ttl":600}`, api.TokenHeader, token)
		token = a.Token()
	}
	c.request(t, 0, "GET", "/key-value-store-keys?prefix=again", "", api.TokenHeader, token)
	_, first, _ := execute(context.Background(), nil, "export", c.url(0), "--prefix", "again")
	if strings.Count(first, `"expires":"`) != 100 {
		t.Fatal(first)
	}
	for range 10 {
		if code, _, stderr := execute(context.Background(), nil, "import", c.url(0), file(t, "again", first)); code != exitOK {
			t.Fatal(stderr)
		}
	}
	c.until(t, 0, "/key-value-store-keys?prefix=again", func(api.Response) bool { // wait for replication
		_, last, _ := execute(context.Background(), nil, "export", c.url(0), "--prefix", "again")
		return last == first
	})
}

// testBadLines imports files that are partly or wholly invalid.
func testBadLines(t *testing.T, c *cluster) {
	const good = `{"key":"good","value":1}` + "\n"
	for _, test := range []struct{ name, text, want string }{
		{"one of them", good + "\nkey,value\n" + good, "line 3: unexpected character at byte 0\nkvnode: skipped 1 line of FILE; see above\n"},
		{"too long", good + `{"key":"` + strings.Repeat("k", 51) + `","value":1}`, "line 2: Key is too long\nkvnode: skipped 1 line of FILE; see above\n"},
		{"too large", good + `{"key":"k","value":"` + strings.Repeat("v", 100_000) + `"}`, "line 2: Value is too large\nkvnode: skipped 1 line of FILE; see above\n"},
		{"Latin-1", good + "{\"key\":\"\xe9\",\"value\":1}", "line 2: invalid UTF-8 at byte 8; save the file as UTF-8\nkvnode: skipped 1 line of FILE; see above\n"},
		{"too late", good + `{"key":"k","value":1,"expires":"2999-01-01T00:00:00Z"}`, "line 2: the key expires more than 136 years from now\nkvnode: skipped 1 line of FILE; see above\n"},
		{"an array of others", `["good", 1]`, "line 1: an object is expected\nline 1: an object is expected\nkvnode: no line of FILE could be imported; " + inputFormatHint + "\n"},
		{"half an array", "[" + good, "line 1: the file ends inside an array; it may be truncated\nkvnode: skipped 1 line of FILE; see above\n"},
		{"no end that is known", good + `{"key":"k","value":1,"ttl":0}`, `line 2: invalid ttl 0; use "ttl":60 for a time to live in seconds, or ` +
			`"expires":"2026-01-31T12:00:00Z" for an expiry time` + "\nkvnode: skipped 1 line of FILE; see above\n"},
		{"packed", "\x1f\x8b\x08" + good, "kvnode: FILE cannot be imported: the input is compressed with gzip; decompress it first\n"},
		{"UTF-32", "\xff\xfe\x00\x00{\x00\x00\x00", "kvnode: FILE cannot be imported: the input is encoded as UTF-32; convert it to UTF-8\n"},
	} {
		path := file(t, "lines", test.text)
		code, _, stderr := execute(context.Background(), nil, "import", c.url(0), path)
		if got := strings.ReplaceAll(strings.ReplaceAll(stderr, path+": line", "line"), path, "FILE"); code != exitFailed || got != test.want {
			t.Errorf("%s: %d\ngot  %swant %s", test.name, code, got, test.want)
		}
	}
	path := file(t, "array", "[\n"+strings.TrimSpace(good)+", {\n\"key\":\"second\",\n\"value\":2}\n]")
	if code, stdout, stderr := execute(context.Background(), nil, "import", c.url(0), path, "--from-line", "3"); code != exitFailed || !strings.HasSuffix(stdout, ": 0 lines imported\n") {
		t.Errorf("from the middle of an object: %d %s %s", code, stdout, stderr)
	}
	if code, stdout, stderr := execute(context.Background(), nil, "import", c.url(0), path, "--from-line", "2"); code != exitOK || !strings.HasSuffix(stdout, ": 2 lines imported\n") {
		t.Errorf("from the second line of an array: %d %s %s", code, stdout, stderr)
	}
	path = file(t, "lines", good+`{"key":"second","value":2}`)
	if code, stdout, stderr := execute(context.Background(), nil, "import", c.url(0), path, "--from-line", "2"); code != exitOK || !strings.HasSuffix(stdout, ": 1 line imported\n") {
		t.Errorf("from the second line: %d %s %s", code, stdout, stderr)
	}
	if code, _, stderr := execute(context.Background(), nil, "import", c.url(0), path, "--from-line", "4"); code != exitUsage || !strings.Contains(stderr, "ends with line 2") {
		t.Errorf("from the fourth line: %d %s", code, stderr)
	}
	if code, _, stderr := execute(context.Background(), nil, "import", "http://"+loopbackAddresses(t, 1)[0], path, "--from-line", "2"); code != exitFailed || !strings.Contains(stderr, "resume with --from-line 2") {
		t.Errorf("at a port where nobody listens: %d %s", code, stderr)
	}
}

// TestImportOfUnknownOutcome checks that a causal import stops at a write with an unknown outcome.
func TestImportOfUnknownOutcome(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	asked := 0
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet { // the client's discovery
			fmt.Fprint(w, "{}")
			return
		}
		if asked++; asked == 1 {
			w.WriteHeader(http.StatusServiceUnavailable)
			fmt.Fprint(w, `{"error":"Outcome unknown: the write may have taken effect","message":"Error in PUT"}`)
			return
		}
		fmt.Fprint(w, "{}")
	}))
	defer server.Close()
	code, stdout, stderr := execute(context.Background(), nil, "import", server.URL, file(t, "one", `{"key":"a","value":1}`), "--consistency=available")
	if code != exitFailed || !strings.Contains(stderr, "resume with --from-line 1") || asked != 1 {
		t.Errorf("%d %s %s", code, stdout, stderr)
	}
}

// TestListingDuringReshard exports repeatedly while a node joins, the cluster reshards and a node dies. Each key that
// exists throughout must appear once, in order, with its value.
func TestListingDuringReshard(t *testing.T) {
	tier.Long(t)
	c, seventh := newGrowingCluster(t)
	c.fill(t)
	for i := range 6 {
		path := fmt.Sprintf("/key-value-store-keys?prefix=key&limit=%d", standardKeys)
		c.until(t, i, path, func(a api.Response) bool {
			keys, _ := a.Members["keys"].([]any)
			return len(keys) == standardKeys
		})
	}
	faultsDone := make(chan struct{})
	var listing sync.WaitGroup
	for _, node := range []int{0, 4} {
		listing.Go(func() {
			for afterFaults := 0; afterFaults < 5; {
				select {
				case <-faultsDone:
					afterFaults++
				default:
				}
				wantExport(t, c, node)
			}
		})
	}
	l := c.load(t, "meanwhile", true, 0, 1, 3, 4)
	c.join(t, seventh)
	c.untilView(t, 0, c.viewWithout())
	c.administer(t, 3, "PUT", shardsPath+"add-member/2", c.member(seventh), 200, success("Node added to shard successfully"))
	c.administer(t, 0, "PUT", shardsPath+"reshard", `{"shard-count":3}`, 200, success("Resharding done successfully"))
	c.administer(t, 0, "PUT", shardsPath+"reshard", `{"shard-count":2}`, 200, success("Resharding done successfully"))
	c.Nodes[2].Kill()
	c.untilView(t, 0, c.viewWithout(2))
	close(faultsDone)
	listing.Wait()
	l.end(t)
}

func wantExport(t *testing.T, c *cluster, node int) {
	code, stdout, stderr := execute(context.Background(), nil, "export", c.url(node))
	if code != exitOK {
		t.Errorf("export of node %d: %d %s", node+1, code, stderr)
	}
	last, found := "", 0
	for line := range strings.Lines(stdout) {
		e, err := httpnode.ReadEntry([]byte(line))
		key, value := e.Key, e.Value
		if err != nil || key <= last {
			t.Errorf("%q comes after %q: %v", key, last, err)
		}
		if number, standard := strings.CutPrefix(key, "key"); standard {
			if found++; number != string(value) {
				t.Errorf("%s has the value %s", key, value)
			}
		}
		last = key
	}
	if found != standardKeys {
		t.Errorf("%d keys at node %d, want %d", found, node+1, standardKeys)
	}
}

// TestListingWithoutAShard lists keys while all nodes of a shard are down, and checks that an import waits for their
// return.
func TestListingWithoutAShard(t *testing.T) {
	tier.Long(t)
	c := newClusterIn(t, t.TempDir(), 4, "SHARD_COUNT=2")
	first, second := keysIn(t, c, "half-")
	c.Nodes[2].Kill()
	c.Nodes[3].Kill()
	c.untilView(t, 0, c.viewWithout(2, 3))
	const down = "Shard 2 is down: none of "
	a := c.request(t, 0, "GET", "/key-value-store-keys", "")
	if reason, _ := a.Members["error"].(string); a.Status != 503 || !strings.HasPrefix(reason, down+c.Addresses[2]) || a.Header.Get("Retry-After") == "" {
		t.Errorf("%v", a)
	}
	ctx, cancel := context.WithCancel(context.Background())
	time.AfterFunc(3*time.Second, cancel)
	path := file(t, "lines", fmt.Sprintf(`{"key":%q,"value":"new"}`+"\n"+`{"key":%q,"value":"new"}`, first, second))
	if code, _, stderr := execute(ctx, nil, "import", c.url(0), path); code != exitFailed || !strings.Contains(stderr, "interrupted; "+path+" is imported up to, but not including, line 1;") {
		t.Errorf("interrupted: %d %s", code, stderr)
	}
	time.AfterFunc(2*time.Second, func() {
		c.start(t, 2)
		c.start(t, 3)
	})
	if code, stdout, stderr := execute(context.Background(), nil, "import", c.url(0), path); code != exitOK {
		t.Errorf("%d %s %s", code, stdout, stderr)
	}
	c.want(t, 0, "GET", keysPath+second, "", 200, api.FoundBody("*", `"new"`, "2"))
}

// TestExportWriteError checks that export fails if it cannot write its output.
func TestExportWriteError(t *testing.T) {
	t.Parallel()
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		t.Skip(err)
	}
	defer full.Close()
	c := newCluster(t, 1)
	c.write(t, 0, "PUT", keysPath+"x", `{"value":1}`)
	var stderr bytes.Buffer
	code := run(context.Background(), []string{"export", c.url(0)}, environment{getenv: func(string) string { return "" }, stdout: full, stderr: &stderr})
	if code != exitFailed || !strings.Contains(stderr.String(), syscall.ENOSPC.Error()) {
		t.Errorf("%d %s", code, &stderr)
	}
}
