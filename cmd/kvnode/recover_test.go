//go:build linux

package main

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// disaster is a cluster with data, and the values that it has acknowledged.
type disaster struct {
	*cluster
	values  map[string]string // "<nil>" for a deleted key
	fencing float64
}

func newDisaster(t *testing.T, nodes int, variables ...string) *disaster {
	t.Parallel()
	d := &disaster{cluster: newClusterIn(t, t.TempDir(), nodes, variables...), values: map[string]string{"gone": "<nil>", "counter": "5", "set": "[a]"}}
	var changes []string
	for i := range 8 {
		d.put(t, i%nodes, fmt.Sprint("plain", i), "?w=all")
		d.put(t, i%nodes, fmt.Sprint("command", i), "?quorum=true&w=all")
		changes, d.values[fmt.Sprint("account", i)] = append(changes, fmt.Sprintf(`{"key":"account%d","add":3}`, i)), "3"
	}
	d.write(t, 0, "POST", transactionsPath+"?w=all", `{"changes":[`+strings.Join(changes, ",")+`]}`)
	d.write(t, 0, "PUT", keysPath+"gone?w=all", `{"value":1}`)
	d.write(t, 0, "DELETE", keysPath+"gone?w=all", "")
	d.write(t, 0, "POST", keysPath+"counter?w=all&quorum=false", `{"add":5}`)
	d.write(t, 0, "POST", keysPath+"set?w=all&quorum=false", `{"insert":["a"]}`)
	d.fencing = d.acquire(t, "lease")
	return d
}

// acquire returns the fencing token of a new lease.
func (c *cluster) acquire(t *testing.T, key string) float64 {
	t.Helper()
	return c.write(t, 0, "POST", keysPath+key+"?w=all", `{"lease":"ada","ttl":600}`).Members["value"].(map[string]any)["number"].(float64)
}

func (d *disaster) put(t *testing.T, i int, key, query string) {
	t.Helper()
	d.write(t, i, "PUT", keysPath+key+query, `{"value":"`+key+`"}`)
	d.values[key] = key
}

// stop kills the given nodes, and returns their directories.
func (c *cluster) stop(nodes ...int) (dirs []string) {
	for _, i := range nodes {
		c.Nodes[i].Kill()
		dirs = append(dirs, c.DataDir(i))
	}
	return dirs
}

// snapshot copies the directory of a running node, as a snapshot of its volume would.
func (c *cluster) snapshot(t *testing.T, i int) (dir string) {
	t.Helper()
	dir = t.TempDir()
	sendSignal(t, c.Nodes[i], syscall.SIGSTOP)
	defer sendSignal(t, c.Nodes[i], syscall.SIGCONT)
	if err := os.CopyFS(dir, os.DirFS(c.DataDir(i))); err != nil {
		t.Fatal(err)
	}
	return dir
}

// rollBack kills a node, and replaces its directory with a snapshot.
func (c *cluster) rollBack(t *testing.T, i int, snapshot string) {
	t.Helper()
	c.stop(i)
	if err := os.RemoveAll(c.DataDir(i)); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(snapshot, c.DataDir(i)); err != nil {
		t.Fatal(err)
	}
}

func (c *cluster) hasSetAside(i int) bool {
	_, err := os.Stat(filepath.Join(c.DataDir(i), "set-aside-incarnation-1"))
	return err == nil
}

// fingerprints returns the modification time and the hash of everything in dirs.
func fingerprints(t *testing.T, dirs []string) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, dir := range dirs {
		err := filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
			var content []byte
			if err == nil && !info.IsDir() {
				content, err = os.ReadFile(path)
			}
			if err == nil {
				all[path] = fmt.Sprint(info.ModTime(), sha256.Sum256(content))
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return all
}

// runbook returns the arguments of the runbook's three commands for a disaster, which the manual repeats.
func runbook(t *testing.T) (recovery, node, status string) {
	t.Helper()
	commands := runbookCommands(t, disasterEntry)
	if len(commands) != 3 || !strings.Contains(readText(t, "../../docs/store/recovery.md"), strings.Join(commands, "\n")) {
		t.Fatalf("the runbook must have the manual's three commands, but has %q", commands)
	}
	args := func(i int) string { return strings.TrimPrefix(commands[i], "kvnode ") }
	return args(0), args(1), args(2)
}

// recoverAt follows the runbook to recover dirs into a cluster at the given addresses, and checks its data. It returns
// that cluster and the warnings.
func (d *disaster) recoverAt(t *testing.T, addresses, dirs []string, afterFirstStart func()) (*cluster, string) {
	t.Helper()
	c := newStoppedCluster(t, t.TempDir(), addresses)
	recovery, node, status := runbook(t)
	id := ""
	fill := func(line string, i int) []string {
		return strings.Fields(strings.NewReplacer("/mnt/old1 /mnt/old2", strings.Join(dirs, " "), "/srv/node1", c.DataDir(i),
			"node1:8085,node2:8085,node3:8085", strings.Join(addresses, ","), "node1:8085", addresses[i], "ID", id).Replace(line))
	}
	before := fingerprints(t, dirs)
	out, warnings := command(t, exitOK, fill(recovery, 0)...)
	if !maps.Equal(before, fingerprints(t, dirs)) {
		t.Error("recover has modified its inputs")
	}
	_, id, _ = strings.Cut(strings.TrimSpace(out), "EXCLUDE_CLUSTER=")
	c.Env = []string{"EXCLUDE_CLUSTER=" + id}
	for i := range addresses {
		c.Nodes = append(c.Nodes, startBy(t, withArgs(fill(node, i))))
		if i == 0 {
			afterFirstStart()
		}
	}
	c.waitReady(t)
	poll.Until(t, "kvnode status succeeds", func() bool {
		code, _, _ := execute(t.Context(), nil, fill(status, 0)...)
		return code == exitOK
	})
	d.wantValuesIn(t, c)
	if token := c.acquire(t, "another-lease"); token <= d.fencing {
		t.Errorf("the fencing token %.0f does not exceed %.0f", token, d.fencing)
	}
	return c, warnings
}

func (d *disaster) wantValuesIn(t *testing.T, c *cluster) {
	t.Helper()
	for i := range c.Addresses {
		for key, want := range d.values {
			if r := c.request(t, i, "GET", keysPath+key, ""); fmt.Sprint(r.Members["value"]) != want || r.Status != 200 && r.Status != 404 {
				t.Errorf("%s at node %d: %v, want %s", key, i+1, r, want)
			}
		}
	}
}

func wantText(t *testing.T, text string, want ...string) {
	t.Helper()
	for _, one := range want {
		if !strings.Contains(text, one) {
			t.Errorf("%q is missing from:\n%s", one, text)
		}
	}
}

// TestRecoverLostMajority also returns an old member to an address that the new cluster does not use.
func TestRecoverLostMajority(t *testing.T) {
	tier.Slow(t)
	d := newDisaster(t, 3)
	d.stop(1, 2)
	d.put(t, 0, "alone", "?w=1")
	d.wantDisasterNoticed(t, "SequiturMajorityLost", "down ")
	_, refusal := command(t, exitUsage, "recover", "--check", d.DataDir(0))
	wantText(t, refusal, "in use", "stop its node")
	c, warnings := d.recoverAt(t, d.Addresses[:2], d.stop(0), func() {})
	wantText(t, warnings, "is missing the data of "+d.Addresses[1]+" and "+d.Addresses[2], "even with a quorum")

	for i := range c.Addresses { // once formed, the cluster does not depend on the setting
		c.stop(i)
		c.start(t, i, "EXCLUDE_CLUSTER=")
	}
	d.start(t, 2)
	d.until(t, 2, "/readyz", func(r api.Response) bool { return strings.Contains(r.Text, "belongs to another cluster") })
	c.waitReady(t)
	c.waitServing(t)
	c.write(t, 1, "PUT", keysPath+"new?quorum=true", `{"value":1}`)
	d.wantValuesIn(t, c)
	c.wantGuards(t, map[string]bool{"account0": true, "lease": true, "counter": false, "command0": false})

	_, refusal = command(t, exitUsage, "recover", "--check", d.stop(2)[0], c.stop(0)[0])
	wantText(t, refusal, "different clusters")
	d.wantStartFailure(t, 2, exitFailed, "which --exclude-cluster lists", c.Env[0])
}

// TestRecoverLostRegion lets the lost region return while the new nodes start at the addresses of the other one.
func TestRecoverLostRegion(t *testing.T) {
	tier.Slow(t)
	d := newDisaster(t, 4)
	inRegion := func(i int) { d.start(t, i, fmt.Sprint("REGION=r", i/2)) }
	for i := range 4 {
		d.stop(i)
		inRegion(i)
	}
	d.waitReady(t)
	d.stop(2, 3)
	d.wantDisasterNoticed(t, "SequiturMajorityLost", "down ")
	d.stop(1)
	d.write(t, 0, "POST", keysPath+"counter?w=1", `{"add":1}`)
	d.write(t, 0, "POST", keysPath+"set?w=1", `{"insert":["b"]}`)
	d.stop(0)
	inRegion(1)
	d.until(t, 1, keysPath+"counter", isOK)
	d.write(t, 1, "POST", keysPath+"counter?w=1", `{"add":10}`)
	d.write(t, 1, "POST", keysPath+"set?w=1", `{"insert":["c"]}`)
	d.values["counter"], d.values["set"] = "16", "[a b c]"

	c, warnings := d.recoverAt(t, d.Addresses[:2], d.stop(0, 1), func() {
		inRegion(2)
		inRegion(3)
		d.until(t, 3, keysPath+"counter", isOK)
		time.Sleep(1500 * time.Millisecond) // for the old members to contact the new node
	})
	wantText(t, warnings, "so its plain writes are lost if")

	// A node that loses its disk is contacted only by the old members while its sibling is down.
	c.rollBack(t, 1, t.TempDir())
	c.stop(0)
	c.start(t, 1)
	time.Sleep(2 * time.Second)
	c.start(t, 0)
	c.waitReady(t)
	c.waitServing(t)
	d.wantValuesIn(t, c)
}

// TestRecoverVolumeSnapshots first starts the nodes in their snapshots, so that two of them set their data aside.
func TestRecoverVolumeSnapshots(t *testing.T) {
	tier.Slow(t)
	d := newDisaster(t, 3)
	d.put(t, 0, "deleted-later", "?w=all")
	oldest := d.snapshot(t, 0)
	d.write(t, 0, "DELETE", keysPath+"deleted-later?w=all", "")
	d.values["deleted-later"] = "<nil>"
	d.until(t, 2, "/sequitur/status", func(r api.Response) bool { return statusOf(t, r).Tombstones == 0 })
	second := d.snapshot(t, 1)
	d.put(t, 1, "latest", "?w=all")
	newest := d.snapshot(t, 2)
	d.put(t, 2, "too-late", "?w=all")
	d.values["too-late"] = "<nil>"
	for i, snapshot := range []string{oldest, second, newest} {
		d.rollBack(t, i, snapshot)
	}
	for i := range 3 {
		d.start(t, i)
	}
	poll.Until(t, "two nodes have started over", func() bool { return d.hasSetAside(0) && d.hasSetAside(1) })
	d.wantDisasterNoticed(t, "SequiturMajorityLost", "")
	dirs := d.stop(0, 1, 2)

	file := filepath.Join(t.TempDir(), "backup")
	command(t, exitOK, "backup", "--data-dir", dirs[0], file)
	if saved := savedIn(t, file); saved["deleted-later"].Value == nil {
		t.Errorf("the data that was set aside has only %v", slices.Collect(maps.Keys(saved)))
	}
	_, warnings := d.recoverAt(t, d.Addresses, dirs, func() {})
	wantText(t, warnings, "set-aside-incarnation-1: "+d.Addresses[0], "lags behind another disk")
}

func TestRecoverAtNewAddresses(t *testing.T) {
	tier.Slow(t)
	d := newDisaster(t, 4, "SHARD_COUNT=2")
	ofNode, ofCluster := filepath.Join(t.TempDir(), "node"), filepath.Join(t.TempDir(), "cluster")
	if err := saveNode(t, d.Addresses[0], ofNode); err != nil {
		t.Fatal(err)
	}
	command(t, exitOK, "backup", d.Addresses[0], ofCluster)
	_, warning := command(t, exitOK, "restore", "--data-dir", t.TempDir(), ofNode)
	wantText(t, warning, "this restore has only the keys of shard ")
	_, warning = command(t, exitUsage, "restore", "--data-dir", t.TempDir(), ofNode, ofCluster)
	wantText(t, warning, "would not be consistent")
	dirs, target := d.stop(0, 1, 2, 3), filepath.Join(t.TempDir(), "new")
	d.wantDisasterNoticed(t, "SequiturClusterDown", "connection refused")

	_, refusal := command(t, exitUsage, "recover", dirs[0], dirs[1], "--data-dir", target)
	wantText(t, refusal, "shard 2 has no complete replica", "may be incomplete; recovered: \"account", "--allow-missing-shards")
	if _, err := os.Stat(target); err == nil {
		t.Error("recover has created its directory without the flag")
	}
	command(t, exitOK, "recover", dirs[0], dirs[1], "--data-dir", target, "--allow-missing-shards")

	if _, warnings := d.recoverAt(t, loopbackAddresses(t, 3), dirs, func() {}); strings.Contains(warnings, "warning") {
		t.Errorf("all disks are intact, but recover reports:\n%s", warnings)
	}
}

// TestSetAsideUntilReplaced rolls back one node of a healthy cluster.
func TestSetAsideUntilReplaced(t *testing.T) {
	tier.Slow(t)
	d := newDisaster(t, 3)
	snapshot := d.snapshot(t, 0)
	d.put(t, 0, "later", "?w=all")
	d.rollBack(t, 0, snapshot)
	d.start(t, 0)
	d.until(t, 0, keysPath+"later", isOK)
	poll.Until(t, "the old data is removed", func() bool { return !d.hasSetAside(0) })
	d.wantValuesIn(t, d.cluster)
	terminate(t, d.Nodes[0])
	wantText(t, d.Nodes[0].Log(), "is set aside until", "removed the data that was set aside")
}

// rollBackBehindDeletion leaves only node 0 running, in a snapshot with a key whose tombstone the others have dropped.
func (c *cluster) rollBackBehindDeletion(t *testing.T) {
	t.Helper()
	c.write(t, 0, "PUT", keysPath+"deleted?w=all", `{"value":1}`)
	snapshot := c.snapshot(t, 0)
	c.write(t, 0, "DELETE", keysPath+"deleted?w=all", "")
	for i := range 3 {
		c.until(t, i, "/sequitur/status", func(r api.Response) bool { return statusOf(t, r).Tombstones == 0 })
	}
	c.stop(1, 2)
	c.rollBack(t, 0, snapshot)
	c.start(t, 0)
	poll.Until(t, "the node serves", func() bool { r, err := c.try(0, "GET", keysPath+"deleted", ""); return err == nil && r.Status == 200 })
}

func TestDeletedKeysDoNotKeepDataAside(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := newClusterIn(t, t.TempDir(), 3)
	c.rollBackBehindDeletion(t)
	c.start(t, 1)
	c.start(t, 2)
	poll.Until(t, "the old data is set aside", func() bool { return c.hasSetAside(0) })
	poll.Until(t, "the old data is removed", func() bool { return !c.hasSetAside(0) })
}

// TestRecoverReleasedDirectories reads the directories of 0.1.0, also with damage and with wrong arguments.
func TestRecoverReleasedDirectories(t *testing.T) {
	s, out := readFixture(t, release.V010), t.TempDir()
	data := filepath.Join(s.dir, "directories")
	dir := func(i int) string { return filepath.Join(data, fmt.Sprint(i)) }
	wantAll := func(warning string) {
		t.Helper()
		path := filepath.Join(t.TempDir(), "backup")
		_, warnings := command(t, exitOK, "backup", "--data-dir", dir(1), "--data-dir", dir(2), "--data-dir", dir(3), path)
		if wantText(t, warnings, warning); len(savedIn(t, path)) != len(s.Keys) {
			t.Errorf("the backup has %d keys, want %d", len(savedIn(t, path)), len(s.Keys))
		}
	}
	wantAll("is missing the data of " + s.addresses()[3])
	if err := os.Symlink(filepath.Join(dir(1), "store"), filepath.Join(out, "link")); err != nil {
		t.Fatal(err)
	}
	for want, args := range map[string][]string{
		"does not exist":       {"recover", "--check", filepath.Join(out, "missing")},
		"has no file SEQUITUR": {"recover", "--check", data},
		"which is an input":    {"recover", dir(1), dir(3), "--data-dir", filepath.Join(out, "link", "new")},
		"would modify":         {"backup", "--data-dir", dir(1), filepath.Join(dir(1), "backup")},
		"new or empty":         {"recover", dir(1), dir(3), "--data-dir", dir(2)},
		"before each":          {"backup", "--data-dir", dir(1), dir(3), filepath.Join(out, "backup")},
		"hexadecimal":          {"--exclude-cluster", "ID"},
	} {
		_, refusal := command(t, exitUsage, args...)
		wantText(t, refusal, want)
	}
	manifests, _ := filepath.Glob(filepath.Join(dir(1), "store", "MANIFEST-*"))
	for _, manifest := range manifests {
		if err := os.Truncate(manifest, 10); err != nil {
			t.Fatal(err)
		}
	}
	wantAll(dir(1) + " is corrupt")
}
