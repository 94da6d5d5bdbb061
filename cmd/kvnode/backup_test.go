//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode/backup"
	"github.com/sequitur-kv/sequitur/httpnode/disk"
	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// command runs a command line in this process.
func command(t *testing.T, code int, args ...string) (stdout, stderr string) {
	t.Helper()
	return commandIn(t.Context(), t, code, args...)
}

func commandIn(ctx context.Context, t *testing.T, code int, args ...string) (stdout, stderr string) {
	t.Helper()
	got, stdout, stderr := execute(ctx, nil, args...)
	if got != code {
		t.Errorf("kvnode %s: exit code %d, want %d\n%s%s", strings.Join(args, " "), got, code, stdout, stderr)
	}
	return stdout, stderr
}

// saveNode writes the backup of one node to path, as kvnode backup did before 0.8.0. It returns the node's refusal as an
// error.
func saveNode(t *testing.T, address, path string) error {
	t.Helper()
	response, body, err := sendRequest(t.Context(), http.DefaultClient, http.MethodGet, "http://"+address+"/sequitur/backup", "", "", 1<<30)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return rejectionError(address, response.StatusCode, body)
	}
	return os.WriteFile(path, body, 0o600)
}

// TestBackupHasAllShards takes a backup without options.
func TestBackupHasAllShards(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := newCluster(t, 4, "SHARD_COUNT=2")
	first, second := keysIn(t, c, "k")
	for _, key := range []string{first, second} {
		c.write(t, 0, "PUT", keysPath+key, `{"value":1}`)
	}
	path := filepath.Join(t.TempDir(), "backup")
	command(t, exitOK, "backup", c.Addresses[0], path)
	if saved := savedIn(t, path); saved[first].Value == nil || saved[second].Value == nil {
		t.Errorf("the backup has %v, want %s and %s", saved, first, second)
	}
	command(t, exitUsage, "backup", "--cluster=false", c.Addresses[0], "-")
}

// savedIn returns the newest entry for each key in the given backups.
func savedIn(t *testing.T, paths ...string) map[string]core.BackupEntry {
	t.Helper()
	all := map[string]core.BackupEntry{}
	for _, path := range paths {
		file, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		r, err := backup.NewReader(file)
		for err == nil {
			var s core.BackupEntry
			if s, err = r.Next(); err == nil && (s.Time > all[s.Key].Time || r.Header.Scope == backup.ScopeCluster) {
				all[s.Key] = s
			}
		}
		if !errors.Is(err, io.EOF) {
			t.Fatal(path, err)
		}
	}
	return all
}

const backedUpKeys = 1200

// deletedKey reports whether TestBackup deletes key i before the backup.
func deletedKey(i int) bool { return i%7 == 3 }

// restoreAll kills all nodes, and restarts each with a data directory that is restored from its backups, or empty.
func (c *cluster) restoreAll(t *testing.T, shards int, backups map[int][]string) {
	t.Helper()
	for i, p := range c.Nodes {
		p.Kill()
		if err := os.RemoveAll(c.DataDir(i)); err != nil {
			t.Fatal(err)
		}
	}
	for i, files := range backups {
		want := c.DataDir(i) + " is ready"
		if part, ok := strings.CutPrefix(files[len(files)-1], "--part="); ok {
			want = c.DataDir(i) + " has only part " + part
		}
		if out, _ := command(t, exitOK, append([]string{"restore", "--data-dir", c.DataDir(i)}, files...)...); !strings.Contains(out, want) {
			t.Errorf("restore says %q", out)
		}
	}
	for i := range c.Addresses {
		c.start(t, i, fmt.Sprint("SHARD_COUNT=", shards))
	}
	c.waitReady(t)
}

// wantSaved checks the key counts at every node, and the values, against saved.
func (c *cluster) wantSaved(t *testing.T, shards int, saved map[string]core.BackupEntry) {
	t.Helper()
	live := 0
	for _, s := range saved {
		if !s.Deleted {
			live++
		}
	}
	for i := range c.Addresses {
		poll.UntilNil(t, fmt.Sprintf("node %d to count the %d keys of the backups", i+1, live), func() error {
			total := 0
			for shard := range shards {
				n, _ := c.request(t, i, "GET", fmt.Sprintf("%sshard-id-key-count/%d", shardsPath, shard+1), "").Members["shard-id-key-count"].(float64)
				total += int(n)
			}
			if total != live {
				return fmt.Errorf("it counts %d", total)
			}
			return nil
		})
	}
	n := 0
	for key, s := range saved {
		n++
		for _, i := range []int{n % 6, (n + 2 + n%3) % 6} {
			a := c.request(t, i, "GET", keysPath+key, "")
			if s.Deleted && a.Status != 404 || !s.Deleted && (a.Status != 200 || fmt.Sprint(a.Members["value"]) != string(s.Value)) {
				t.Fatalf("%s at node %d: %v, want %s %t", key, i+1, a, s.Value, s.Deleted)
			}
		}
	}
}

// TestBackup backs up one node of each shard under load, and bootstraps new clusters from the backups, first with the
// same number of shards and then with more. Finally it restores the backups into a running cluster.
func TestBackup(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	dir := t.TempDir()
	c := newClusterIn(t, dir, 6, "SHARD_COUNT=2", "KEEP_DELETIONS=true") // otherwise some tombstones would be dropped before the backup
	token := ""
	for i := range backedUpKeys {
		a := c.write(t, i%6, "PUT", fmt.Sprintf("%skey%d?w=1", keysPath, i), fmt.Sprintf(`{"value":%d}`, i), api.TokenHeader, token)
		if token = a.Token(); deletedKey(i) {
			token = c.write(t, (i+1)%6, "DELETE", fmt.Sprintf("%skey%d?w=1", keysPath, i), "", api.TokenHeader, token).Token()
		}
	}
	// A replica that has applied one of these writes has also applied the session's earlier writes to its shard.
	inFirst, inSecond := keysIn(t, c, "barrier-")
	for _, key := range []string{inFirst, inSecond} {
		c.write(t, 0, "PUT", keysPath+key+"?w=all", `{"value":1}`, api.TokenHeader, token)
	}
	for i := range c.Addresses {
		c.until(t, i, "/sequitur/status", func(a api.Response) bool { return a.Members["copying"] == false })
	}
	l := c.load(t, "meanwhile", false, 0, 1, 2, 3, 4, 5)
	first, second := filepath.Join(dir, "first.backup"), filepath.Join(dir, "second.backup")
	files := []string{first, second}
	if err := errors.Join(saveNode(t, c.Addresses[0], first), saveNode(t, c.Addresses[4], second)); err != nil {
		t.Fatal(err)
	}
	l.end(t)
	described, _ := command(t, exitOK, "restore", "--check", first, second)
	wantText(t, described, "shard 1 of cluster", "shard 2 of cluster")
	saved := savedIn(t, files...)
	for i := range backedUpKeys {
		if s, ok := saved[fmt.Sprint("key", i)]; !ok || s.Deleted != deletedKey(i) || !s.Deleted && string(s.Value) != fmt.Sprint(i) {
			t.Fatalf("key%d is saved as %+v", i, s)
		}
	}

	c.restoreAll(t, 2, map[int][]string{1: {first}, 3: {second}})
	c.wantSaved(t, 2, saved)
	c.want(t, 0, "GET", keysPath+"key0", `{"causal-metadata":"`+token+`"}`, 400, api.ErrorBody("causal-metadata comes from another store; drop it", "GET"))
	c.restoreAll(t, 3, map[int][]string{5: files})
	c.wantSaved(t, 3, saved)

	// Restore into the running cluster: node 6 returns as a new incarnation with both backups.
	put := c.write(t, 0, "PUT", keysPath+"key0", `{"value":"newer"}`)
	gone := c.write(t, 1, "DELETE", keysPath+"key1", "")
	l = c.load(t, "living", true, 0, 1, 2, 3, 4)
	c.Nodes[5].Kill()
	if err := os.RemoveAll(c.DataDir(5)); err != nil {
		t.Fatal(err)
	}
	command(t, exitOK, append([]string{"restore", "--data-dir", c.DataDir(5)}, files...)...)
	c.start(t, 5)
	c.waitReady(t, 5)
	l.end(t)
	for i := range c.Addresses {
		if a := c.request(t, i, "GET", keysPath+"key0", "", api.TokenHeader, put.Token()); a.Members["value"] != "newer" {
			t.Errorf("key0 at node %d: %v", i+1, a)
		}
		if a := c.request(t, i, "GET", keysPath+"key1", "", api.TokenHeader, gone.Token()); a.Status != 404 {
			t.Errorf("key1 at node %d: %v", i+1, a)
		}
	}
	testBadBackups(t, c, first)
}

// testBadBackups checks that invalid backups and restores fail and write nothing.
func testBadBackups(t *testing.T, c *cluster, good string) {
	dir := t.TempDir()
	text, err := os.ReadFile(good)
	if err != nil {
		t.Fatal(err)
	}
	write := func(name string, text []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	damaged := slices.Clone(text)
	damaged[len(damaged)/2] ^= 1
	target := filepath.Join(dir, "target")
	for name, text := range map[string][]byte{"damaged": damaged, "cut": text[:len(text)-9], "half": text[:len(text)/2], "empty": nil, "other": []byte("something else")} {
		path := write(name, text)
		if _, say := command(t, exitFailed, "restore", "--data-dir", target, good, path); !strings.Contains(say, path+": ") || strings.Contains(say, "backup: ") {
			t.Errorf("%s: %s", name, say)
		}
		if _, err := os.Stat(target); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%s: something is in the directory: %v", name, err)
		}
	}
	command(t, exitFailed, "restore", "--data-dir", target, filepath.Join(dir, "missing"))
	if _, say := command(t, exitUsage, "restore", "--data-dir", dir, good); !strings.Contains(say, "directory not empty") {
		t.Error(say)
	}
	command(t, exitUsage, "restore", "--data-dir", target)
	testOddNames(t, c.Addresses[0], good)
	testHalfRestore(t, good)
	elsewhere := httptest.NewServer(http.RedirectHandler("http://"+c.Addresses[0]+"/sequitur/backup", http.StatusFound))
	defer elsewhere.Close()
	if _, say := command(t, exitFailed, "backup", elsewhere.Listener.Addr().String(), filepath.Join(dir, "new")); !strings.Contains(say, "use the node's own address") {
		t.Error(say)
	}
	command(t, exitUsage, "backup", c.Addresses[0])
	command(t, exitUsage, "backup", "nowhere", filepath.Join(dir, "new"))
	if _, say := command(t, exitUsage, "backup", c.Addresses[0], good); !strings.Contains(say, "exists") {
		t.Error(say)
	}
	command(t, exitOK, "backup", "--overwrite", c.Addresses[0], filepath.Join(dir, "damaged"))
	sent, say := command(t, exitOK, "backup", c.Addresses[0], "-")
	checked, _ := command(t, exitOK, "restore", "--check", write("sent", []byte(sent)))
	summary, _, _ := strings.Cut(strings.TrimPrefix(checked, filepath.Join(dir, "sent")), "\n")
	if want := "standard output" + summary; len(savedIn(t, filepath.Join(dir, "sent"))) == 0 || !strings.HasPrefix(say, want) {
		t.Errorf("a backup to the standard output says %q, want %q", say, want)
	}
	if sent, say := command(t, exitFailed, "backup", elsewhere.Listener.Addr().String(), "-"); sent != "" || !strings.Contains(say, "use the node's own address") {
		t.Errorf("%q, %s", sent, say)
	}
	if _, err := os.Stat("-"); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a file of that name is there: %v", err)
	}
	c.Nodes[1].Kill()
	if _, say := command(t, exitFailed, "backup", c.Addresses[1], filepath.Join(dir, "new")); !strings.Contains(say, "connection refused") {
		t.Error(say)
	}
	alone := newCluster(t, 1).Addresses[0]
	wantText(t, fmt.Sprint(saveNode(t, alone, filepath.Join(dir, "new"))), "This node runs in memory")
	if _, err := os.Stat(filepath.Join(dir, "new"+partSuffix)); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("half a backup is left: %v", err)
	}
}

// testHalfRestore checks that no node starts from an interrupted restore, and that the next restore starts over.
func testHalfRestore(t *testing.T, good string) {
	dir := filepath.Join(t.TempDir(), "half")
	half, err := disk.NewRestoreWriter(dir, disk.Options{})
	if err == nil {
		err = errors.Join(half.Add(core.ImportRecord(1, &core.BackupEntry{Key: "other", Deleted: true, Time: 1})), half.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"--data-dir", dir}, {"--data-dir", dir, "--replace-corrupt"}} {
		if _, say := command(t, exitUsage, args...); !strings.HasPrefix(say, "kvnode: the data directory holds an incomplete restore: ") || !strings.Contains(say, dir) ||
			!strings.Contains(say, "run kvnode restore again") {
			t.Errorf("%v: %s", args, say)
		}
	}
	command(t, exitOK, "restore", "--data-dir", dir, good)
	if _, say := command(t, exitUsage, "--local", "3", "--data-dir", dir); !strings.Contains(say, "holds the data of one node") {
		t.Error(say)
	}
	if _, say := command(t, exitUsage, "restore", "--data-dir", dir, good); !strings.Contains(say, "directory not empty") {
		t.Error(say)
	}
	log, err := disk.Open(dir, disk.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := log.Close(); err != nil {
			t.Error(err)
		}
	}()
	saved := savedIn(t, good)
	records, _, err := log.Restore()
	for _, r := range records {
		if s, ok, broken := core.BackupEntryOf(r); broken != nil || ok && saved[s.Key].Time != s.Time {
			t.Errorf("%s is there, of %v: %v", s.Key, s.Time, broken)
		} else if ok {
			delete(saved, s.Key)
		}
	}
	if len(saved) > 0 || err != nil {
		t.Errorf("%d keys are not there: %v", len(saved), err)
	}
}

// testOddNames checks that a backup replaces only regular files and does not follow symbolic links.
func testOddNames(t *testing.T, address, good string) {
	dir := t.TempDir()
	in := func(name string) string { return filepath.Join(dir, name) }
	precious := in("precious")
	err := errors.Join(os.WriteFile(precious, []byte("precious"), 0o600), os.Mkdir(in("directory"), 0o700), syscall.Mkfifo(in("pipe"), 0o600),
		os.Symlink(precious, in("link")), os.Symlink(in("nothing"), in("dangling")), os.Symlink(precious, in("new"+partSuffix)))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"directory", "pipe", "link", "dangling"} {
		if _, say := command(t, exitUsage, "backup", "--overwrite", address, in(name)); !strings.Contains(say, "not a regular file") {
			t.Errorf("%s: %s", name, say)
		}
	}
	for _, name := range []string{"", in("missing") + "/"} {
		if _, say := command(t, exitUsage, "backup", address, name); !strings.Contains(say, "not a valid file name") {
			t.Errorf("%q: %s", name, say)
		}
	}
	command(t, exitOK, "backup", address, in("new"))
	if text, err := os.ReadFile(precious); err != nil || string(text) != "precious" {
		t.Errorf("what half a backup linked to has become %q %v", text, err)
	}
	if info, err := os.Lstat(in("new")); err != nil || info.Mode() != 0o600 {
		t.Errorf("the backup is %v %v", info, err)
	}
	for _, name := range []string{"directory", "pipe"} {
		if _, say := command(t, exitUsage, "restore", "--data-dir", in("target"), good, in(name)); !strings.Contains(say, "not a regular file") {
			t.Errorf("%s: %s", name, say)
		}
	}
	command(t, exitUsage, "restore", "--socket-address", "../nowhere", good)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, say := commandIn(ctx, t, exitFailed, "restore", "--data-dir", in("target"), good); !strings.Contains(say, good+": interrupted") {
		t.Error(say)
	}
	if _, err := os.Stat(in("target")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("something is in the directory: %v", err)
	}
}

// TestURLsAndEndpoints checks that commands accept a URL as the address, and that backup and status fall back to
// ENDPOINTS.
func TestURLsAndEndpoints(t *testing.T) {
	t.Parallel()
	c, certs := newClusterIn(t, t.TempDir(), 1), t.TempDir()
	wantStatus(t, c.url(0)+"/", exitOK)
	command(t, exitOK, "certs", certs, "node1")
	command(t, exitUsage, "status", c.url(0), "--certs-dir", certs)
	down := loopbackAddresses(t, 1)[0]
	several := down + "," + c.url(0)
	for _, test := range []struct {
		endpoints, args string
		want            int
	}{
		{c.Addresses[0], "backup -", exitOK},
		{several, "backup --cluster -", exitOK},
		{several, "backup " + c.url(0) + " -", exitOK},
		{several, "backup -", exitOK},
		{c.url(0), "backup " + c.Addresses[0], exitUsage},
		{several, "status", exitOK},
		{several, "status " + down, exitFailed},
		{down, "status", exitFailed},
		{"", "status --endpoints=" + c.url(0) + ",nonsense", exitUsage},
	} {
		if code, _, stderr := execute(t.Context(), []string{"ENDPOINTS=" + test.endpoints, "SOCKET_ADDRESS=" + down}, strings.Fields(test.args)...); code != test.want {
			t.Errorf("%+v: exit code %d: %s", test, code, stderr)
		}
	}
}
