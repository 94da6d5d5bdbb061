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
	"github.com/sequitur-kv/sequitur/internal/test/poll"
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
		token = c.write(t, 0, "PUT", keysPath+key, `{"value":"`+valueOf(key)+`"}`, api.TokenHeader, token).Token()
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
	if out, _ := command(t, exitOK, "verify", all[0]); strings.Count(out, "agrees with") != len(all) || strings.Contains(out, "repaired") {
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
		if strings.Contains(node.Log(), "memory is full") || c.metrics(t, i)["sequitur_load_failures_total"] > 0 {
			t.Errorf("node %d has had full memory or a failed load:\n%s", i, node.Log())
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
	c := newClusterIn(t, t.TempDir(), 1, fmt.Sprintf("MAX_MEMORY=%dMiB", limitMiB(keys)))
	value := strconv.Quote(strings.Repeat("v", 198))
	changes := make([]string, batch)
	for stored := 0; stored < keys; stored += batch {
		for i := range changes {
			changes[i] = fmt.Sprintf(`{"key":"%020d","value":%s}`, stored+i, value)
		}
		c.write(t, 0, "POST", "/key-value-store-keys?quorum=true", `{"changes":[`+strings.Join(changes, ",")+`]}`)
	}
	s := statusOf(t, c.request(t, 0, "GET", "/sequitur/status", ""))
	percent := 100 * (s.Live - s.RecordBytes) / s.Most
	t.Logf("the live data is %d%% of the threshold", percent)
	if percent >= 85 {
		t.Error("that raises the alert")
	}
	c.wantPeakMemoryWithin(t, limitMiB(keys)<<20)
}
