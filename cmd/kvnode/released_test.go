//go:build linux

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/internal/recording"
	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// forEachFixture runs a parallel subtest with the fixture of each release from first on.
func forEachFixture(t *testing.T, first release.Number, test func(*testing.T, *fixture)) {
	for _, r := range release.Earlier() {
		if r.Number < first {
			continue
		}
		t.Run(r.Number.String(), func(t *testing.T) {
			t.Parallel()
			test(t, readFixture(t, r.Number))
		})
	}
}

// TestReleasedDirectories starts the cluster of each release, which was killed during a reshard and, from 0.4.0 on,
// during transactions.
func TestReleasedDirectories(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	forEachFixture(t, release.V010, func(t *testing.T, f *fixture) {
		c := f.newCluster(t)
		for i := range c.Addresses {
			c.start(t, i, fixtureLocation(i)...)
		}
		c.waitReady(t)
		f.wantKeys(t, c, f.Token)
		for i := range c.Addresses {
			c.until(t, i, "/sequitur/status", func(r api.Response) bool {
				s := statusOf(t, r)
				return s.Shards == 1 && s.Reshard.Phase == "idle" && s.MinRelease == release.Formats.String()
			})
		}
		f.wantKeys(t, c, f.Token)
		f.wantRevisions(t, c)
		f.wantTransfers(t, c)
		f.wantNoOtherKeys(t, c, f.Transfers)
		f.wantReplays(t, c)
		f.wantCommands(t, c)
	})
}

// TestReleasedBackups restores the backup of each release.
func TestReleasedBackups(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	forEachFixture(t, release.V010, func(t *testing.T, f *fixture) {
		c := newStoppedCluster(t, t.TempDir(), loopbackAddresses(t, 1), fmt.Sprintf("IDEMPOTENCY_WINDOW=%ds", fiftyYears))
		c.restoreAll(t, 1, map[int][]string{0: f.files("backups")})
		f.wantKeys(t, c, "")
		f.wantNoOtherKeys(t, c, nil)
		if f.release >= release.V060 { // earlier backups have no idempotency records
			f.wantReplays(t, c)
		}
		f.wantCommands(t, c)
	})
}

// TestReleasedExports reads the backup and the directories of each release without a node, as a recovery does.
func TestReleasedExports(t *testing.T) {
	t.Parallel()
	forEachFixture(t, release.V010, func(t *testing.T, f *fixture) {
		want := map[string]any{}
		for key, k := range f.Keys {
			want[key] = k.Value
		}
		if got := exportedValues(t, f.files("backups")...); !reflect.DeepEqual(got, want) {
			t.Errorf("the backups have %v, want %v", got, want)
		}
		got := exportedValues(t, f.files("directories")...)
		for _, client := range f.Transfers {
			client.wantBalances(t, got[client.From], got[client.To])
			delete(got, client.From)
			delete(got, client.To)
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("the directories have %v, want %v", got, want)
		}
	})
}

// exportedValues returns the exported keys that have not expired since.
func exportedValues(t *testing.T, sources ...string) map[string]any {
	t.Helper()
	stdout, _ := command(t, exitOK, append([]string{"export"}, sources...)...)
	values := map[string]any{}
	for line := range strings.Lines(stdout) {
		var e struct {
			Key     string
			Value   any
			Expires time.Time
		}
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Fatal(err)
		}
		if e.Expires.IsZero() || e.Expires.After(time.Now()) {
			values[e.Key] = e.Value
		}
	}
	return values
}

// TestReleasedRecordings lists the inputs of two recordings of each release: a first start and a restart.
// Only the release itself produces the same outputs.
func TestReleasedRecordings(t *testing.T) {
	t.Parallel()
	forEachFixture(t, release.V020, func(t *testing.T, f *fixture) {
		paths := f.files("recordings")
		if len(paths) != 2 {
			t.Fatalf("found the recordings %q, want two", paths)
		}
		for i, want := range []string{"key-0", "overwritten"} {
			if keys := recordedKeys(t, paths[i]); !slices.Contains(keys, want) {
				t.Errorf("recording %d has requests for %q, want one for %s", i+1, keys, want)
			}
		}
	})
}

// recordedKeys decodes all inputs of a recording, and returns the keys of the clients' requests.
func recordedKeys(t *testing.T, path string) (keys []string) {
	t.Helper()
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	p, err := recording.NewReplayer(file)
	if err != nil {
		t.Fatal(err)
	}
	for {
		switch err := p.Next(); {
		case errors.Is(err, io.EOF):
			return keys
		case errors.Is(err, recording.ErrDiverged): // the machine has not received the inputs
		case err != nil:
			t.Fatal(err)
		case p.Input.Request.Key != "":
			keys = append(keys, p.Input.Request.Key)
		}
	}
}

// wantKeys checks every key at every node, with its expiry time.
func (f *fixture) wantKeys(t *testing.T, c *cluster, token string) {
	t.Helper()
	for i := range c.Addresses {
		for _, key := range slices.AppendSeq(slices.Clone(f.Absent), maps.Keys(f.Keys)) {
			r := c.retry(t, i, "GET", keysPath+url.PathEscape(key), "", api.TokenHeader, token)
			switch want, exists := f.Keys[key]; {
			case !exists && r.Status != 404:
				t.Errorf("%s at node %d: %v, want 404", key, i+1, r)
			case exists && (r.Status != 200 || !reflect.DeepEqual(r.Members["value"], want.Value) || r.Members["expires"] != want.Expires):
				t.Errorf("%s at node %d: %v, want %+v", key, i+1, r, want)
			}
		}
	}
}

// wantRevisions checks that every key has a revision, which is the one that the release returned, if any.
func (f *fixture) wantRevisions(t *testing.T, c *cluster) {
	t.Helper()
	for key, want := range f.Keys {
		got := c.retry(t, 0, "GET", keysPath+url.PathEscape(key), "", api.TokenHeader, f.Token).Revision()
		if got == "" || want.Revision != "" && got != want.Revision {
			t.Errorf("%s has the revision %q, and had %q", key, got, want.Revision)
		}
	}
}

// wantNoOtherKeys checks that a listing has exactly the keys of the fixture and of the clients.
func (f *fixture) wantNoOtherKeys(t *testing.T, c *cluster, clients []transferClient) {
	t.Helper()
	want := slices.Collect(maps.Keys(f.Keys))
	for _, client := range clients {
		want = append(want, client.From, client.To)
	}
	slices.Sort(want)
	if got := c.retry(t, 0, "GET", api.ListingPath+"?quorum=true", "").Members["keys"]; fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("the listing has %v, want %v", got, want)
	}
}

// wantTransfers checks that each open transfer was resolved as a whole, and that its retry takes effect only if it was
// aborted.
func (f *fixture) wantTransfers(t *testing.T, c *cluster) {
	t.Helper()
	if len(f.Transfers) == 0 {
		return
	}
	balances := func(client transferClient) (from, to any) {
		read := func(key string) any { // a quorum read waits for the key's lock
			return c.retry(t, 0, "GET", keysPath+key+"?quorum=true", "", api.TokenHeader, client.Token).Members["value"]
		}
		return read(client.From), read(client.To)
	}
	committed := 0
	for _, client := range f.Transfers {
		from, to := balances(client)
		client.wantBalances(t, from, to)
		total := float64(client.Acknowledged + 1)
		if to == total {
			committed++
		}
		if replayed := client.transfer(client.Acknowledged).send(t, c); replayed != (to == total) {
			t.Errorf("%s had %v, and the retry of transfer %v was replayed: %t", client.To, to, total, replayed)
		}
		if from, to = balances(client); from != -total || to != total {
			t.Errorf("after %v transfers, %s has %v and %s has %v", total, client.From, from, client.To, to)
		}
	}
	recoveries := 0.0
	for i := range c.Addresses {
		recoveries += c.metrics(t, i)[fmt.Sprintf("sequitur_situations_total{name=%q}", core.ProbeJointRecovered)]
	}
	if recoveries == 0 || committed == 0 || committed == len(f.Transfers) {
		t.Errorf("%d of %d open transfers have committed, in %v recoveries; want both outcomes", committed, len(f.Transfers), recoveries)
	}
}

// wantBalances checks that the counters show all acknowledged transfers, and the open one either fully or not at all.
func (c *transferClient) wantBalances(t *testing.T, from, to any) {
	t.Helper()
	n := float64(c.Acknowledged)
	aborted := from == -n && to == n
	committed := from == -n-1 && to == n+1
	if !aborted && !committed {
		t.Errorf("after %v acknowledged transfers, %s has %v and %s has %v", n, c.From, from, c.To, to)
	}
}

// send sends the write, which must succeed, and reports whether it was recognized as a retry.
func (w idempotentWrite) send(t *testing.T, c *cluster) bool {
	t.Helper()
	return c.write(t, 0, "POST", w.Path, w.Body, "Idempotency-Key", w.ID).Header.Get("Idempotent-Replayed") == "true"
}

// wantReplays checks that the idempotency records of the release still apply.
func (f *fixture) wantReplays(t *testing.T, c *cluster) {
	t.Helper()
	for _, w := range f.Writes {
		if !w.send(t, c) {
			t.Errorf("%+v was applied again", w)
		}
	}
}

// wantCommands sends commands whose results depend on the keys of the release.
func (f *fixture) wantCommands(t *testing.T, c *cluster) {
	t.Helper()
	want := func(key, change string, status int, result string) {
		t.Helper()
		body := fmt.Sprintf(`{"changes":[{"key":%q,%s}]}`, key, change)
		r := c.retry(t, 0, "POST", transactionsPath, body, "Idempotency-Key", "new "+change)
		if r.Status != status || !strings.Contains(r.Text, result) {
			t.Errorf("%s: %v, want %d with %s", body, r, status, result)
		}
	}
	want("deleted-1", `"value":1,"if-none-match":"*"`, 200, `"committed":true`)
	want("overwritten", `"value":2,"if-value":"first"`, 412, `"not-met"`)
	want("overwritten", `"value":3,"if-value":"second"`, 200, `"committed":true`)
	if f.release >= release.V040 {
		want("counter", `"add":1`, 200, `"value":43`)
		want("lease", `"lease":"bo","ttl":60`, 412, `"not-met"`)
		want("set", `"insert":["d"],"remove":["a"]`, 200, `"committed":true`)
		if r := c.retry(t, 0, "GET", keysPath+"set?quorum=true", ""); fmt.Sprint(r.Members["value"]) != "[c d]" {
			t.Errorf("the set is %v, want c and d", r)
		}
	}
}
