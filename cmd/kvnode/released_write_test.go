//go:build linux

package main

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

var fixtureRelease = flag.String("write-fixture", "", "write the fixture of this `release`, with the program in RELEASED")

// TestWriteFixture runs a cluster of a release, and saves its files in testdata/released.
func TestWriteFixture(t *testing.T) {
	if *fixtureRelease == "" {
		t.Skip("only with -write-fixture")
	}
	f := &fixture{release: release.Parse(*fixtureRelease), dir: t.TempDir(), Keys: map[string]fixtureKey{}}
	if f.release == 0 {
		t.Fatalf("-write-fixture needs a number such as 0.7.0, got %q", *fixtureRelease)
	}
	w := &fixtureWriter{fixture: f, t: t, c: f.newCluster(t)}
	w.c.launch = releasedProgram(t)
	if f.release == release.V040 {
		w.c.Env = append(w.c.Env, fmt.Sprintf("REPEAT_WINDOW=%ds", fiftyYears))
	}
	record := "RECORD=" + filepath.Join(f.dir, "recordings")

	w.start(record)
	w.writePlainKeys()
	w.stop()
	// Pebble now moves the first keys into tables, and the second recording begins with their records.
	w.start(record)
	w.writeLaterKinds()
	w.readKeys()
	w.backUp()
	w.stop()

	w.start()
	w.killWhileBusy()
	poll.Until(t, "the brief key has expired", func() bool { return time.Now().After(w.expiry) })
	if err := f.save(); err != nil {
		t.Fatal(err)
	}
}

// fixtureWriter fills a fixture. It uses each feature from the first release that had it.
type fixtureWriter struct {
	*fixture
	t       *testing.T
	c       *cluster
	written []string  // the keys that readKeys reads
	expiry  time.Time // of the brief key
}

// start starts all nodes, and gives the first one more settings.
func (w *fixtureWriter) start(first ...string) {
	w.c.start(w.t, 0, append(fixtureLocation(0), first...)...)
	for i := 1; i < len(w.c.Addresses); i++ {
		w.c.start(w.t, i, fixtureLocation(i)...)
	}
	w.c.waitReady(w.t)
	w.c.waitServing(w.t)
}

func (w *fixtureWriter) stop() {
	for _, p := range w.c.Nodes {
		terminate(w.t, p)
	}
}

// write sends a write in the session.
func (w *fixtureWriter) write(method, path, body string, header ...string) {
	node := len(w.written) % len(w.c.Addresses)
	w.Token = w.c.write(w.t, node, method, path, body, append(header, api.TokenHeader, w.Token)...).Token()
}

func (w *fixtureWriter) writeKey(method, key, body string, header ...string) {
	w.write(method, keysPath+url.PathEscape(key), body, header...)
	w.written = append(w.written, key)
}

func (w *fixtureWriter) writeOnce(path, body string) {
	write := idempotentWrite{Path: path, Body: body, ID: fmt.Sprint("write-", len(w.Writes))}
	w.write("POST", path, body, "Idempotency-Key", write.ID)
	w.Writes = append(w.Writes, write)
}

func (w *fixtureWriter) writePlainKeys() {
	for i, value := range []string{`"ä€𝄞"`, `1`, `2.5`, `true`, `null`, `{"a":[1,2]}`, `[]`, `""`} {
		w.writeKey("PUT", fmt.Sprint("key-", i), `{"value":`+value+`}`)
	}
	for _, key := range []string{"käy with spaces", "overwritten", "deleted-1", "deleted-2"} {
		w.writeKey("PUT", key, `{"value":"first"}`)
	}
	w.writeKey("DELETE", "deleted-1", "")
}

func (w *fixtureWriter) writeLaterKinds() {
	w.writeKey("PUT", "overwritten", `{"value":"second"}`)
	w.writeKey("DELETE", "deleted-2", "")
	if w.release >= release.V020 {
		w.writeKey("PUT", "expiring", fmt.Sprintf(`{"value":"later","ttl":%d}`, fiftyYears))
		// The release is killed before it can remove this key.
		const ttl = 15
		w.write("PUT", keysPath+"brief", fmt.Sprintf(`{"value":"soon","ttl":%d}`, ttl))
		w.expiry = time.Now().Add((ttl + 1) * time.Second)
		w.Absent = append(w.Absent, "brief")
	}
	if w.release >= release.V030 {
		w.writeKey("PUT", "conditional", `{"value":"once"}`, "If-None-Match", "*")
	}
	if w.release >= release.V040 {
		w.writeKey("POST", "counter", `{"add":40}`, "Idempotency-Key", "first")
		w.writeOnce(keysPath+"counter", `{"add":2}`)
		w.writeKey("POST", "set", `{"insert":["a","b","c"]}`, "Idempotency-Key", "first")
		w.writeOnce(keysPath+"set", `{"remove":["b"]}`)
		w.writeKey("POST", "lease", fmt.Sprintf(`{"lease":"ada","ttl":%d}`, fiftyYears), "Idempotency-Key", "first")
		from, to := keyOfShard("from-", 1), keyOfShard("to-", 2)
		w.writeOnce(transactionsPath, fmt.Sprintf(`{"changes":[{"key":%q,"add":-3},{"key":%q,"add":3}]}`, from, to))
		w.written = append(w.written, from, to)
	}
	if w.release >= release.V070 {
		w.write("PUT", "/key-value-store-bytes/bytes", "\x89PNG\x00\xff", "Content-Type", "image/png")
		w.written = append(w.written, "bytes")
	}
}

// keyOfShard returns a key with the prefix that belongs to the given one of two shards.
func keyOfShard(prefix string, id shard.ID) string {
	for i := 0; ; i++ {
		if key := fmt.Sprint(prefix, i); shard.InitialLayout(2).Owner(shard.SlotOf(key)) == id {
			return key
		}
	}
}

// readKeys saves the release's response for each key. The token makes every node wait until it has all writes.
func (w *fixtureWriter) readKeys() {
	slices.Sort(w.written)
	for _, key := range slices.Compact(w.written) {
		var r api.Response
		for i := range w.c.Addresses {
			r = w.c.retry(w.t, i, "GET", keysPath+url.PathEscape(key), "", api.TokenHeader, w.Token)
		}
		switch r.Status {
		case 200:
			w.Keys[key] = fixtureKey{Value: r.Members["value"], Expires: r.Members["expires"], Revision: r.Revision()}
		case 404:
			w.Absent = append(w.Absent, key)
		default:
			w.t.Fatalf("GET %s: %v", key, r)
		}
	}
}

// backUp takes a backup of the cluster or, if the release cannot, of each shard.
func (w *fixtureWriter) backUp() {
	backups := map[string][]string{"cluster": {"--cluster", w.c.Addresses[0]}}
	if w.release < release.V050 {
		backups = map[string][]string{"shard-1": {w.c.Addresses[0]}, "shard-2": {w.c.Addresses[3]}}
	}
	dir := filepath.Join(w.dir, "backups")
	if err := os.Mkdir(dir, 0o700); err != nil {
		w.t.Fatal(err)
	}
	for name, source := range backups {
		args := slices.Concat([]string{"backup"}, source, []string{filepath.Join(dir, name+".backup")})
		if output, err := exec.CommandContext(w.t.Context(), os.Getenv("RELEASED"), args...).CombinedOutput(); err != nil {
			w.t.Fatalf("%q: %v\n%s", args, err, output)
		}
	}
}

// killWhileBusy pauses a node of shard 2, so that the transfers stop at arbitrary stages. It then requests a reshard,
// which waits for that node, and kills all nodes before they suspect it.
func (w *fixtureWriter) killWhileBusy() {
	var clients sync.WaitGroup
	paused := 3
	w.c.until(w.t, 0, "/sequitur/status", func(r api.Response) bool {
		if r.Members["leader"] == w.c.Addresses[paused] { // the reshard needs the leader
			paused = 2
		}
		return r.Members["leader"] != ""
	})
	if w.release >= release.V040 {
		w.startTransfers(&clients)
		time.Sleep(rand.N(30 * time.Millisecond)) // the transfers share their syncs, and have all just completed
	}
	sendSignal(w.t, w.c.Nodes[paused], syscall.SIGSTOP)
	clients.Go(func() {
		_, _ = w.c.try(0, "PUT", shardsPath+"reshard", `{"shard-count":1}`) // it ends with its node
	})
	w.c.until(w.t, 0, "/sequitur/status", func(r api.Response) bool {
		reshard, _ := r.Members["reshard"].(map[string]any)
		return reshard["phase"] == "copying"
	})
	for _, p := range w.c.Nodes {
		sendSignal(w.t, p, syscall.SIGKILL)
	}
	w.c.Kill()
	clients.Wait()
}

// startTransfers starts clients that stop at their first failure, and returns when each has completed a transfer.
func (w *fixtureWriter) startTransfers(clients *sync.WaitGroup) {
	w.Transfers = make([]transferClient, 8)
	var started sync.WaitGroup
	for i := range w.Transfers {
		// The decision is kept with the first key, so half of the decisions are in each shard.
		c := &w.Transfers[i]
		c.From = keyOfShard(fmt.Sprintf("account-%d-a", i), shard.ID(1+i%2))
		c.To = keyOfShard(fmt.Sprintf("account-%d-b", i), shard.ID(2-i%2))
		started.Go(func() {
			for range 1 + i%3 {
				next := c.transfer(c.Acknowledged)
				c.Token = w.c.write(w.t, 0, "POST", next.Path, next.Body, "Idempotency-Key", next.ID).Token()
				c.Acknowledged++
			}
			clients.Go(func() { w.keepTransferring(c, i/2%2) })
		})
	}
	started.Wait()
}

func (w *fixtureWriter) keepTransferring(c *transferClient, node int) {
	for {
		next := c.transfer(c.Acknowledged)
		r, err := w.c.try(node, "POST", next.Path, next.Body, "Idempotency-Key", next.ID)
		if err != nil || r.Status != 200 {
			return
		}
		c.Token = r.Token()
		c.Acknowledged++
	}
}
