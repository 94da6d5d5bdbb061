//go:build linux

package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/load"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/ports"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestClusterLargerThanMemory moves and reads a shard whose values take four times the room that a node has for them.
func TestClusterLargerThanMemory(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const keys, size, limit = 1500, 64 << 10, 64 << 20
	valueOf := func(key string) string { return strings.Repeat(key, size/len(key)) }
	all := loopbackAddresses(t, 4)
	c := newStoppedCluster(t, t.TempDir(), all[:2], "SHARD_REPLICAS=2", fmt.Sprint("MAX_MEMORY=", limit), "MAX_VALUE_SIZE=128KiB")
	c.startAll(t)
	token := ""
	for i := range keys {
		if i == keys/2 {
			c.Nodes[1].Kill()
		}
		key := fmt.Sprint("doc-", i)
		token = c.write(t, 0, "PUT", keysPath+key+"?w=1", `{"value":"`+valueOf(key)+`"}`, api.TokenHeader, token).Token()
	}
	if s := statusOf(t, c.request(t, 0, "GET", "/sequitur/status", "")); s.ColdValueBytes < limit || s.ResidentValueBytes == 0 {
		t.Fatalf("%d bytes are cold, and %d resident", s.ColdValueBytes, s.ResidentValueBytes)
	}
	c.start(t, 1)
	c.until(t, 1, "/sequitur/status", func(r api.Response) bool { return r.Members["keys"] == float64(keys) })
	c.Addresses = all
	c.start(t, 2)
	c.start(t, 3)
	c.command(t, 0, "shard reshard 2", exitOK)
	c.waitServing(t)
	if out := wantVerified(t, all[0]); strings.Count(out, "agrees with") != len(all) || strings.Contains(out, "repaired") {
		t.Errorf("verify printed %s", out)
	}

	wantAllEntries := func(source string, r io.Reader) {
		t.Helper()
		lines := bufio.NewScanner(r)
		lines.Buffer(nil, limit)
		seen := map[string]bool{}
		for len(seen) < keys && lines.Scan() {
			type entry struct{ Key, Value string }
			var line struct {
				entry
				Entries []entry
			}
			_ = json.Unmarshal([]byte(strings.TrimPrefix(lines.Text(), "data:")), &line) // other lines have no entries
			for _, e := range append(line.Entries, line.entry) {
				if e.Key != "" && e.Value == valueOf(e.Key) {
					seen[e.Key] = true
				}
			}
		}
		if len(seen) != keys {
			t.Errorf("%s has %d correct entries, want %d; error %v", source, len(seen), keys, lines.Err())
		}
	}
	var pages []io.Reader
	for path := "/key-value-store-keys?values=true"; path != ""; {
		page := c.retry(t, 1, "GET", path, "", api.TokenHeader, token)
		pages = append(pages, strings.NewReader(page.Text+"\n"))
		path, _ = page.Members["next"].(string)
	}
	wantAllEntries("the listing", io.MultiReader(pages...))

	ctx, cancel := context.WithTimeout(t.Context(), 5*poll.Timeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, "GET", c.url(2)+"/key-value-store-keys", nil)
	requireNoError(t, err)
	request.Header.Set("Accept", "text/event-stream")
	stream, err := http.DefaultClient.Do(request)
	requireNoError(t, err)
	defer stream.Body.Close()
	wantAllEntries("the watch", stream.Body)

	backup := filepath.Join(t.TempDir(), "backup")
	command(t, exitOK, "backup", "--cluster", all[3], backup)
	exported, _ := command(t, exitOK, "export", backup)
	wantAllEntries("the backup", strings.NewReader(exported))

	c.wantPeakMemoryWithin(t, limit)
	for i, node := range c.Nodes {
		// A surge counts as full memory if it lasts for seconds, as it can on a busy machine. Unlike data that does
		// not fit, it ends without deletions.
		c.until(t, i, "/sequitur/status", func(r api.Response) bool { return r.Members["memory-full"] == false })
		if c.metrics(t, i)["sequitur_load_failures_total"] > 0 {
			t.Errorf("node %d has had a failed load:\n%s", i, node.Log())
		}
	}
}

// TestColdValuesReturnToTheRelease gives an upgraded node more data than it has memory, and rolls it back. Its sibling
// keeps the minimum release from rising, and is down, so all values must come from the node's own directory.
func TestColdValuesReturnToTheRelease(t *testing.T) {
	const keys, size, limit = 1500, 64 << 10, 64 << 20
	c := newStoppedCluster(t, t.TempDir(), loopbackAddresses(t, 2))
	c.launch = releasedProgram(t)
	c.startAll(t)
	c.write(t, 0, "PUT", keysPath+"0?w=all", `{"value":1}`) // with it, the bootstrap is durable too
	c.stop(0, 1)

	c.launch = nil
	c.start(t, 0, fmt.Sprint("MAX_MEMORY=", limit))
	c.waitReady(t, 0)
	for i := range keys {
		c.write(t, 0, "PUT", fmt.Sprint(keysPath, i), `{"value":"`+load.Padding(i, 1, size)+`"}`)
	}
	c.until(t, 0, "/sequitur/status", func(r api.Response) bool { return statusOf(t, r).ColdValueBytes >= limit })
	c.stop(0)

	c.launch = releasedProgram(t)
	c.start(t, 0)
	c.waitReady(t, 0)
	for i := range keys {
		if r := c.retry(t, 0, "GET", fmt.Sprint(keysPath, i), ""); r.Members["value"] != load.Padding(i, 1, size) {
			t.Fatalf("key %d: %d %.200s", i, r.Status, r.Text)
		}
	}
}

// TestSizingExample stores the keys of the example in capacity.md, which must not raise the alert for nearly full memory.
func TestSizingExample(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const perKey, factor, base, batch = 140, 2.5, 64, 125
	limitMiB := func(keys int) int { return int(factor*float64(keys*(perKey+20)))>>20 + 1 + base }
	keys := 1_000_000
	page, err := os.ReadFile("../../docs/store/capacity.md")
	requireNoError(t, err)
	texts := []string{
		fmt.Sprintf("(%d + length of a key)", perKey),
		fmt.Sprintf("%v × fixed data + 2 × values that you read often + %d MiB", factor, base),
		"a million keys of 20 bytes with strings of 200 bytes",
		fmt.Sprintf("--max-memory %dMiB", limitMiB(keys)),
	}
	if !containsAll(string(page), texts) {
		t.Fatalf("the page lacks one of %q", texts)
	}
	if len(buildFlags) > 0 { // the race detector is too slow
		keys /= 10
	}
	profiler := ports.For(t, 1)[0]
	c := newClusterIn(t, t.TempDir(), 1, fmt.Sprintf("MAX_MEMORY=%dMiB", limitMiB(keys)), "DEBUG_ADDRESS="+profiler)
	value := strconv.Quote(strings.Repeat("v", 198))
	changes := make([]string, batch)
	for stored := 0; stored < keys; stored += batch {
		for i := range changes {
			changes[i] = fmt.Sprintf(`{"key":"%020d","value":%s}`, stored+i, value)
		}
		body := `{"changes":[` + strings.Join(changes, ",") + `]}`
		const idempotent = true // the record of an idempotency key would take memory
		r := c.resend(t, idempotent, 0, "POST", transactionsPath+"?quorum=true", body)
		if !isOK(r) {
			t.Fatalf("after %d keys: %v", stored, r)
		}
	}
	c.wantPeakMemoryWithin(t, limitMiB(keys)<<20)

	// The alert needs a lasting excess. A collection under load also counts requests and compactions in progress, and
	// an idle node starts the next one only after minutes.
	poll.UntilNil(t, "live data below the level of the alert", func() error {
		collectGarbage(t, profiler)
		s := statusOf(t, c.request(t, 0, "GET", "/sequitur/status", ""))
		if percent := 100 * (s.Live - s.RecordBytes) / s.Most; percent >= 85 {
			return fmt.Errorf("it is %d%% of the threshold", percent)
		}
		return nil
	})
}

// collectGarbage forces a collection in the node with the given --debug-address.
func collectGarbage(t *testing.T, address string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), "GET", "http://"+address+"/debug/pprof/heap?gc=1", nil)
	requireNoError(t, err)
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
	requireNoError(t, err)
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Fatalf("the heap profile has the status %s", response.Status)
	}
}
