//go:build linux

package main

import (
	"flag"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode/disk"
	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/load"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

var kills = flag.Int("kills", 25, "how often TestKills kills a node")

// TestKills kills nodes at random moments, one at a time, several, or all at once, under load, and starts them again.
func TestKills(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const sessions = 8
	c := newClusterIn(t, t.TempDir(), 6, "SHARD_COUNT=2")
	lives := c.incarnations(t)
	ledgers := make([]*load.Tracker, sessions)
	clients := load.For(t)
	for i := range ledgers {
		ledgers[i] = load.NewTracker(i, 0)
		ledgers[i].Start(clients, c.client, c.urls())
	}
	random := rand.New(rand.NewPCG(1, 2))
	for done := 0; done < *kills; {
		victims := random.Perm(6)[:1]
		switch random.IntN(6) {
		case 0:
			victims = random.Perm(6)
		case 1:
			victims = random.Perm(6)[:3]
		}
		for _, i := range victims {
			c.Nodes[i].Kill()
			done++
		}
		time.Sleep(time.Duration(random.IntN(300)) * time.Millisecond)
		for _, i := range victims {
			c.start(t, i)
		}
		time.Sleep(time.Duration(random.IntN(1000)) * time.Millisecond)
	}
	c.waitServing(t)
	clients.Stop()
	total := 0
	for _, l := range ledgers {
		if err := l.VerifyAllKeys(c.client, c.urls()); err != nil {
			t.Error(err)
		}
		total += l.Acknowledged()
	}
	t.Logf("%d writes acknowledged, %d kills", total, *kills)
	if total < *kills { // a low bar, because throughput depends on the machine
		t.Errorf("only %d writes were acknowledged", total)
	}
	if now := c.incarnations(t); strings.Join(now, " ") != strings.Join(lives, " ") {
		t.Errorf("lives were %v, are %v: a restart is no loss of memory", lives, now)
	}
}

// incarnations returns the incarnation that each node reports.
func (c *cluster) incarnations(t *testing.T) (lives []string) {
	t.Helper()
	for i := range c.Addresses {
		life, _ := c.request(t, i, "GET", "/sequitur/status", "").Members["life"].(string)
		lives = append(lives, life)
	}
	return lives
}

// wantStartFailure starts node i, and checks that it exits with code and logs the text say.
func (c *cluster) wantStartFailure(t *testing.T, i, code int, say string, variables ...string) {
	t.Helper()
	c.start(t, i, variables...)
	wantExit(t, c.Nodes[i], code, say)
}

// TestBadDirectories starts one node of three with data directories that it must not use. The others
// serve all the while.
func TestBadDirectories(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const victim = 2
	c := newClusterIn(t, t.TempDir(), 3, "SHARD_COUNT=1")
	token := c.fill(t)
	life := c.incarnations(t)[victim]
	c.Nodes[victim].Kill()
	dir := c.DataDir(victim)
	whole := dir + "-whole"
	if err := os.CopyFS(whole, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	restore := func() {
		t.Helper()
		if err := os.RemoveAll(dir); err != nil {
			t.Fatal(err)
		}
		if err := os.CopyFS(dir, os.DirFS(whole)); err != nil {
			t.Fatal(err)
		}
	}
	write := func(name, text string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	c.wantStartFailure(t, victim, exitUsage, c.DataDir(0)+"; each node needs a directory of its own", "DATA_DIR="+c.DataDir(0))
	write("SEQUITUR", "Data directory of a Sequitur node, format 9\n")
	c.wantStartFailure(t, victim, exitUsage, "has format 9, this release reads format 1; start the newer release again")
	restore()
	logs, err := filepath.Glob(filepath.Join(dir, "store", "*.log"))
	if err != nil || len(logs) == 0 {
		t.Fatal(logs, err)
	}
	for _, name := range logs {
		if err := os.Truncate(name, 100); err != nil {
			t.Fatal(err)
		}
	}
	c.wantStartFailure(t, victim, exitFailed, "start with --replace-corrupt to move its data aside, rejoin as an empty node")
	for _, i := range []int{0, 1} {
		c.wantKeys(t, i, token)
	}

	// It returns as a new incarnation, and gets its data back by state transfer.
	c.start(t, victim, "REPLACE_CORRUPT=true")
	c.waitServing(t)
	c.wantKeys(t, victim, token)
	if aside, err := filepath.Glob(filepath.Join(dir, "set-aside-*", "*.log")); err != nil || len(aside) != len(logs) {
		t.Errorf("%v %v", aside, err)
	}
	if c.incarnations(t)[victim] == life {
		t.Error("its life goes on without its memory")
	}

	// The old directory belongs to an incarnation that has ended.
	c.Nodes[victim].Kill()
	restore()
	c.start(t, victim)
	c.until(t, victim, "/sequitur/status", func(a api.Response) bool {
		now, _ := a.Members["life"].(string) // empty while the node starts
		return now != "" && now != life      // the old incarnation serves until it learns that
	})
	c.waitServing(t)
	c.wantKeys(t, victim, token)
}

// TestWrongRecords starts one node of three with records that are wrong despite valid checksums: the records of
// another member, and a malformed record.
func TestWrongRecords(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const victim, other = 2, 1
	c := newClusterIn(t, t.TempDir(), 3, "SHARD_COUNT=1")
	token := c.fill(t)
	lives := c.incarnations(t)
	c.Nodes[victim].Kill()
	c.Nodes[other].Kill()
	c.wantStartFailure(t, victim, exitFailed, "they belong to "+c.Addresses[other]+" in cluster ", "DATA_DIR="+c.DataDir(other))
	c.wantStartFailure(t, victim, exitFailed, "but this node is "+c.Addresses[victim]+"; give it its own data directory", "DATA_DIR="+c.DataDir(other), "REPLACE_CORRUPT=true")
	c.start(t, other) // its directory is unchanged
	c.waitReady(t, other)
	c.wantKeys(t, other, token)

	c.append(t, victim, core.Record{Key: []byte("vkey"), Value: []byte("no version")})
	c.wantStartFailure(t, victim, exitFailed, "malformed record of kind 'v'")
	c.wantStartFailure(t, victim, exitFailed, "start with --replace-corrupt to move its data aside, rejoin as an empty node")
	c.start(t, victim, "REPLACE_CORRUPT=true")
	c.waitServing(t)
	c.wantKeys(t, victim, token)
	if aside, err := filepath.Glob(filepath.Join(c.DataDir(victim), "set-aside-*")); err != nil || len(aside) != 1 {
		t.Errorf("%v %v", aside, err)
	}
	if now := c.incarnations(t); now[victim] == lives[victim] || now[other] != lives[other] {
		t.Errorf("lives were %v, are %v", lives, now)
	}
}

// append puts a record into the data directory of a node that is down.
func (c *cluster) append(t *testing.T, i int, record core.Record) {
	t.Helper()
	log, err := disk.Open(c.DataDir(i), disk.Options{})
	if err != nil {
		t.Fatal(err)
	}
	_, position, err := log.Restore()
	if err != nil {
		t.Fatal(err)
	}
	log.Start(func(_ core.Position, err error) {
		if err != nil {
			t.Error(err)
		}
	})
	log.Append(false, []core.Record{record}, position+1)
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
}

// TestFullDisk starts one node of three with less free space than --min-free. The node serves reads, reports a full
// disk, and forwards writes to its siblings. Once it has space again, it catches up.
func TestFullDisk(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const victim = 2
	c := newClusterIn(t, t.TempDir(), 3, "SHARD_COUNT=1")
	token := c.fill(t)
	lives := c.incarnations(t)
	c.Nodes[victim].Kill()
	c.start(t, victim, "MIN_FREE=4000000000000000000")
	c.waitServing(t)
	c.wantKeys(t, victim, token)
	c.until(t, 0, "/sequitur/status", func(a api.Response) bool {
		members, _ := a.Members["members"].([]any)
		for _, m := range members {
			if member, _ := m.(map[string]any); member["address"] == c.Addresses[victim] {
				return member["disk-full"] == true
			}
		}
		return false
	})
	path, body := keysPath+"full", `{"value":1,"causal-metadata":""}`
	a := c.request(t, victim, "PUT", path, body)
	if a.Status != 201 {
		t.Fatalf("a write there: %v", a)
	}
	if g := c.request(t, victim, "GET", path, "", api.TokenHeader, a.Token()); g.Status != 200 || g.Members["value"] != 1.0 {
		t.Errorf("a read there with the token of that: %v", g)
	}

	c.Nodes[victim].Kill()
	c.start(t, victim)
	c.waitServing(t)
	if p := c.request(t, victim, "PUT", path, `{"value":2,"causal-metadata":"`+a.Token()+`"}`); p.Status != 200 {
		t.Errorf("a write there when there is room: %v", p)
	}
	c.wantKeys(t, victim, token)
	if now := c.incarnations(t); strings.Join(now, " ") != strings.Join(lives, " ") {
		t.Errorf("lives were %v, are %v", lives, now)
	}
}
