//go:build linux

package main

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/client/storetest"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/httpnode/backup"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

var backupCount = flag.Int("backups", 15, "number of backups that TestClusterBackupUnderFaults takes")

// bank runs transfers between accounts that start at zero. Each transfer also counts itself, and replaces its teller's
// receipt key with the next one.
type bank struct{ acknowledged [4]atomic.Int64 }

func (b *bank) transfer(ctx context.Context, store *client.Store, teller int) {
	const accounts = 200
	counter := fmt.Sprint("transfers/", teller)
	for ctx.Err() == nil {
		var n int64
		if _, err := store.Get(ctx, counter, &n); err != nil {
			continue
		}
		from, amount := rand.IntN(accounts), 1+rand.Int64N(50)
		to := (from + 1 + rand.IntN(accounts-1)) % accounts
		_, err := store.Write(ctx,
			client.Add(fmt.Sprint("account/", from), -amount), client.Add(fmt.Sprint("account/", to), amount), client.Add(counter, 1, client.AtMost(n+1)),
			client.Delete(fmt.Sprintf("receipt/%d/%d", teller, n)), client.Put(fmt.Sprintf("receipt/%d/%d", teller, n+1), 1))
		if err == nil {
			b.acknowledged[teller].Store(n + 1)
		}
	}
}

func (b *bank) counts() (counts [4]int64) {
	for i := range counts {
		counts[i] = b.acknowledged[i].Load()
	}
	return counts
}

// check verifies that the result of read has only whole transfers, including all that were acknowledged before.
func (b *bank) check(t *testing.T, what string, read func(add func(key string, value []byte))) {
	t.Helper()
	before, values, sums := b.counts(), map[string]int64{}, map[string]int64{}
	read(func(key string, value []byte) {
		values[key], _ = strconv.ParseInt(string(value), 10, 64)
		sums[filepath.Dir(key)] += values[key]
	})
	if sums["account"] != 0 {
		t.Errorf("%s: the accounts add up to %d, want 0", what, sums["account"])
	}
	for teller, least := range before {
		n, receipts := values[fmt.Sprint("transfers/", teller)], fmt.Sprint("receipt/", teller)
		if n < least {
			t.Errorf("%s: teller %d has %d transfers, but %d were acknowledged", what, teller, n, least)
		}
		if want := min(n, 1); sums[receipts] != want || values[fmt.Sprint(receipts, "/", n)] != want {
			t.Errorf("%s: teller %d has %d receipts, want only number %d", what, teller, sums[receipts], n)
		}
	}
}

// TestClusterBackupUnderFaults takes backups and exports during transfers, while nodes fail and the cluster reshards.
func TestClusterBackupUnderFaults(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c, b := storetest.Start(t, 6, 2), new(bank)
	ctx, stop := context.WithCancel(t.Context())
	var tellers sync.WaitGroup
	defer tellers.Wait()
	defer stop()
	for teller := range b.acknowledged {
		store := c.Client()
		tellers.Go(func() { b.transfer(ctx, store, teller) })
	}
	faults := []func(*storetest.Node){
		(*storetest.Node).Kill, (*storetest.Node).LoseDisk, (*storetest.Node).Hang,
		func(n *storetest.Node) { c.Partition(n) },
		func(*storetest.Node) { c.Reshard(3); c.Reshard(2) },
	}
	const backupsPerFault = 3
	path := filepath.Join(t.TempDir(), "backup")
	for round := 0; round*backupsPerFault < *backupCount && !t.Failed(); round++ {
		before := b.counts()
		poll.Until(t, "the transfers continue", func() bool { return b.counts() != before })
		nodes := rand.Perm(len(c.Nodes))
		var fault sync.WaitGroup
		fault.Go(func() { faults[round%len(faults)](c.Nodes[nodes[0]]) })
		for _, node := range nodes[1 : 1+backupsPerFault] {
			b.check(t, fmt.Sprint("backup in round ", round), func(add func(string, []byte)) {
				command(t, exitOK, "backup", "--cluster", "--overwrite", c.Nodes[node].Address, path)
				for key, e := range savedIn(t, path) {
					add(key, e.Value)
				}
			})
		}
		fault.Wait()
		c.Heal()
		new(bank).check(t, fmt.Sprint("export in round ", round), func(add func(string, []byte)) { // an export may be stale
			out, _ := command(t, exitOK, "export", c.Nodes[nodes[0]].Address)
			for line := range strings.Lines(out) {
				e, err := httpnode.ReadEntry([]byte(line))
				if add(e.Key, e.Value); err != nil {
					t.Error(err)
				}
			}
		})
	}
	t.Logf("transfers: %v", b.counts())
}

// TestClusterBackupAtIsolatedNode checks that a node which lacks an acknowledged write serves only backups that may be
// stale, and a complete one as soon as it is reconnected.
func TestClusterBackupAtIsolatedNode(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c, path := storetest.New(t), filepath.Join(t.TempDir(), "backup")
	c.Partition(c.Nodes[2])
	if err := c.Nodes[0].Client().Put(t.Context(), "x", 1, client.WaitForMajority()); err != nil {
		t.Fatal(err)
	}
	if _, stderr := command(t, exitOK, "backup", "--cluster", "--allow-stale", c.Nodes[2].Address, path); !strings.Contains(stderr, "may be missing: shard 1 has no quorum") {
		t.Errorf("the warning is %q", stderr)
	}
	heal := outputFunc(func(string) { c.Heal() }) // when the command reports its retries
	env := environment{getenv: func(string) string { return "" }, stdout: heal, stderr: heal}
	code := run(t.Context(), []string{"backup", "--cluster", "--overwrite", c.Nodes[2].Address, path}, env)
	if saved := savedIn(t, path); code != exitOK || string(saved["x"].Value) != "1" {
		t.Errorf("exit code %d, backup %v", code, saved)
	}
}

// outputFunc is an io.Writer that calls a function.
type outputFunc func(text string)

func (f outputFunc) Write(p []byte) (int, error) {
	f(string(p))
	return len(p), nil
}

// TestClusterRestore restores all kinds of keys with their guards, in two parts, into another number of shards.
func TestClusterRestore(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c, dir := newClusterIn(t, t.TempDir(), 4, "SHARD_COUNT=1"), t.TempDir()
	for _, w := range [][3]string{
		{"PUT", "%FF%00", `{"value":"binary"}`}, {"PUT", "session", `{"value":1,"ttl":600}`}, {"PUT", "gone", `{"value":1}`}, {"DELETE", "gone", ""},
		{"POST", "counter", `{"add":5}`}, {"POST", "set", `{"insert":["a","b"]}`}, {"POST", "held", `{"lease":"ada","ttl":600}`},
		{"POST", "window", `{"add":1,"ttl":600}`}, {"POST", "window", `{"add":1,"ttl":600}`},
		{"PUT", "changed", `{"value":1,"keep-ttl":true}`}, {"PUT", "changed", `{"value":2}`},
	} {
		if r := c.request(t, 0, w[0], keysPath+w[1]+"?w=all", w[2]); r.Status/100 != 2 {
			t.Fatal(w, r)
		}
	}
	before, _ := command(t, exitOK, "export", c.url(1))
	expires := c.request(t, 0, "GET", keysPath+"window", "").Members["expires"]
	content, summary := command(t, exitOK, "backup", "--cluster", c.Addresses[1], "-")
	if !strings.Contains(summary, "7 values of cluster") {
		t.Errorf("the summary is %q", summary)
	}
	for _, damaged := range []string{content[:len(content)-1], strings.Replace(content, "binary", "binarz", 1)} {
		command(t, exitFailed, "restore", "--data-dir", dir, file(t, "damaged", damaged))
		if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
			t.Errorf("a damaged backup has left %v: %v", left, err)
		}
	}
	path := file(t, "backup", content)
	for _, part := range []string{"0/2", "3/2", "1", "1/2x"} {
		command(t, exitUsage, "restore", "--data-dir", dir, "--part", part, path)
	}
	command(t, exitUsage, "restore", "--data-dir", dir, path, file(t, "second", content))

	c.restoreAll(t, 2, map[int][]string{0: {path, "--part=1/2"}, 3: {path, "--part=2/2"}})
	for i := range c.Addresses {
		if after, _ := command(t, exitOK, "export", c.url(i)); after != before {
			t.Errorf("node %d is ready with\n%swant\n%s", i+1, after, before)
		}
	}
	if r := c.request(t, 0, "GET", keysPath+"window", ""); expires == nil || r.Members["expires"] != expires {
		t.Errorf("got %v, want the expiry time %v", r, expires)
	}
	for _, w := range [][3]string{{"counter", `{"add":1}`, "6"}, {"set", `{"remove":["a"]}`, "[b]"}} {
		if r := c.write(t, 0, "POST", keysPath+w[0]+"?w=all&quorum=false", w[1]); r.Members["committed"] != true {
			t.Errorf("%s has lost its guard: %v", w[0], r)
		}
		if r := c.request(t, 0, "GET", keysPath+w[0], ""); fmt.Sprint(r.Members["value"]) != w[2] {
			t.Errorf("%s: got %v, want %s", w[0], r, w[2])
		}
	}
	c.wantGuards(t, map[string]bool{"changed": true, "held": true, "window": true, "session": false, "%FF%00": false})
}

// wantGuards checks for each key whether it is guarded, by overwriting it with w=1.
func (c *cluster) wantGuards(t *testing.T, want map[string]bool) {
	t.Helper()
	for key, isGuarded := range want {
		if r := c.write(t, 0, "PUT", keysPath+key+"?w=1", `{"value":0}`); (r.Members["committed"] == true) != isGuarded {
			t.Errorf("PUT %s with w=1: got %v, want a command: %t", key, r, isGuarded)
		}
	}
}

// TestFencingTokensAfterRestore restores a cluster whose clock was ahead, and whose leases have left no key behind.
// Revisions must keep rising too.
func TestFencingTokensAfterRestore(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c, last := newClusterIn(t, t.TempDir(), 4, "SHARD_COUNT=2"), int64(0)
	ahead := hlc.At(time.Now().Add(time.Hour).UnixMilli())
	path := emptyBackup(t, backup.Header{Scope: backup.ScopeCluster, Clock: uint64(ahead)})
	revision := fmt.Sprintf("%020d", uint64(ahead))
	for range 2 {
		c.restoreAll(t, 2, map[int][]string{0: {path}})
		before := revision
		for i := range 8 { // plain writes of keys that the backup lacks, at each node
			a := c.write(t, i%len(c.Addresses), "PUT", fmt.Sprint(keysPath, before, "-", i, "?w=all"), `{"value":1}`)
			if a.Revision() <= before {
				t.Errorf("revision %q, want more than %s: %v", a.Revision(), before, a)
			}
			revision = max(revision, a.Revision())
		}
		store, err := client.New(client.Config{Nodes: c.Addresses})
		if err != nil {
			t.Fatal(err)
		}
		floor := max(last, int64(ahead/64))
		for i := range 8 {
			lease, err := store.Acquire(client.WithSession(t.Context()), fmt.Sprint("lease", i), "ada", time.Minute)
			if err != nil {
				t.Fatal(err)
			}
			if err := lease.Release(t.Context()); err != nil || lease.FencingToken() <= floor {
				t.Errorf("fencing token %d, want more than %d: %v", lease.FencingToken(), floor, err)
			}
			last = max(last, lease.FencingToken())
		}
		store.Close()
		command(t, exitOK, "backup", "--cluster", "--overwrite", c.Addresses[0], path)
	}
}

func emptyBackup(t *testing.T, header backup.Header) (path string) {
	t.Helper()
	var content strings.Builder
	if w, err := backup.NewWriter(&content, header); err != nil || w.Close() != nil {
		t.Fatal("cannot write a backup:", err)
	}
	return file(t, "empty", content.String())
}
