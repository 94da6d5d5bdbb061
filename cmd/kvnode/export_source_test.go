//go:build linux

package main

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/httpnode/backup"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// writeInput returns a new file with the text.
func writeInput(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "input")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// withoutMarks removes the marks from the first and the last line of an export.
func withoutMarks(export string) string {
	return strings.NewReplacer(firstLineMark+"}\n", "}\n", lastLineMark+"}\n", "}\n").Replace(export)
}

func wantLines(t *testing.T, got string, lines ...string) {
	t.Helper()
	if want := strings.Join(lines, "\n"); strings.TrimSuffix(withoutMarks(got), "\n") != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func encodeBackup(t *testing.T, header backup.Header, entries ...core.BackupEntry) string {
	var file bytes.Buffer
	w, err := backup.NewWriter(&file, header)
	for _, e := range entries {
		err = errors.Join(err, w.Add(&e))
	}
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return file.String()
}

func TestExportOfBackups(t *testing.T) {
	entries := []core.BackupEntry{
		{Key: "b\n", Value: []byte("3"), Time: 5},
		{Key: "a", Value: []byte("1"), Time: 5},
		{Key: "a", Value: []byte("2"), Time: 4},
		{Key: "expired", Value: []byte("1"), Time: 5, TTL: 1},
	}
	taken := time.Unix(2, 0)
	whole := encodeBackup(t, backup.Header{Scope: backup.ScopeCluster, Time: taken}, entries...)
	snapshot := writeInput(t, whole)
	node := writeInput(t, encodeBackup(t, backup.Header{Time: taken}, entries...))
	later := writeInput(t, encodeBackup(t, backup.Header{Time: taken}, core.BackupEntry{Key: "a", Deleted: true, Time: 6}))
	earlier := writeInput(t, encodeBackup(t, backup.Header{Time: time.Unix(0, 0)}, entries[3]))
	const b = `{"key":"b\u000a","value":3}`
	for _, test := range []struct {
		args           []string
		code           int
		stdout, stderr string
	}{
		{[]string{snapshot}, exitOK, `{"key":"a","value":2}` + "\n" + b, "1 expired key left out"},
		{[]string{node, "--prefix", "a"}, exitOK, `{"key":"a","value":1}`, "1 key exported"},
		{[]string{node, "--after", "a"}, exitOK, b, "1 key exported"},
		{[]string{node, "--after", "a", "--continue", writeInput(t, "")}, exitOK, "", "1 key exported"},
		{[]string{node, "--end", "b\n"}, exitOK, `{"key":"a","value":1}`, "1 key exported"},
		{[]string{earlier}, exitOK, `{"key":"expired","value":1,"expires":"1970-01-01T00:00:01.000Z"}`, "1 key exported"},
		{[]string{later, node}, exitOK, b, ""},
		{[]string{node, "--keys", writeInput(t, "\ufeff\"b\\n\"\r\n\r\nc\r\nunknown \"a\"")}, exitOK, b, `1 listed key; first: "c"`},
		{[]string{node, "--keys", writeInput(t, "")}, exitOK, "", "0 keys exported"},
		{[]string{node, "--keys", writeInput(t, `"a`)}, exitUsage, "", "line 1 begins with a quote"},
		{[]string{node, "--keys", ""}, exitUsage, "", "cannot read --keys"},
		{[]string{"-", "--keys", "-"}, exitUsage, "", "cannot both be standard input"},
		{[]string{writeInput(t, whole[:len(whole)-1])}, exitFailed, "", "corrupt or truncated"},
		{[]string{node, snapshot}, exitUsage, "", "export it alone"},
		{[]string{node, t.TempDir()}, exitUsage, "", "export them separately"},
		{[]string{node + "x"}, exitUsage, "", "a backup file or a data directory is expected"},
	} {
		stdout, stderr := command(t, test.code, append([]string{"export"}, test.args...)...)
		wantLines(t, stdout, test.stdout)
		wantText(t, stderr, test.stderr)
	}
}

func TestHintsForBackupArguments(t *testing.T) {
	address := loopbackAddresses(t, 1)[0]
	saved := file(t, "all.backup", encodeBackup(t, backup.Header{}, core.BackupEntry{Key: "a", Value: []byte("1"), Time: 5}))
	dir := filepath.Dir(saved)
	_, stderr := command(t, exitFailed, "import", address, saved)
	wantText(t, stderr, "kvnode export FILE | kvnode import URL -")
	_, stderr = command(t, exitUsage, "export", dir)
	wantText(t, stderr, "such as "+saved)
	for _, target := range []string{dir, dir + "/"} {
		_, stderr = command(t, exitUsage, "backup", address, target)
		wantText(t, stderr, "pass --keep N")
	}
}

func TestExportOfCorruptDirectory(t *testing.T) {
	dirs := readFixture(t, release.V010).files("directories")
	if err := os.RemoveAll(filepath.Join(dirs[0], "store")); err != nil {
		t.Fatal(err)
	}
	stdout, stderr := command(t, exitFailed, append([]string{"export"}, dirs...)...)
	wantLines(t, stdout)
	wantText(t, stderr, dirs[0]+" is corrupt")
}

// TestUndoDeletion brings one prefix back from a backup, while a node is down. A released lease must not return.
func TestUndoDeletion(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := newCluster(t, 3)
	write := func(method, key, body string) { c.write(t, 0, method, keysPath+key+"?quorum=true", body) }
	write("POST", "a/counter", `{"add":5}`)
	write("POST", "a/set", `{"insert":["x"]}`)
	write("POST", "a/lease", `{"lease":"ada","ttl":3600}`)
	write("PUT", "a/ttl", `{"value":"<1>","ttl":3600}`)
	for _, key := range []string{"a/changed", "a/same", "other", "revoked"} {
		write("PUT", key, `{"value":1}`)
	}
	saved := filepath.Join(t.TempDir(), "saved")
	command(t, exitOK, "backup", "--cluster", c.Addresses[0], saved)
	all, _ := command(t, exitOK, "export", c.url(0))
	if got, _ := command(t, exitOK, "export", saved); got != all {
		t.Errorf("the backup has\n%sbut the cluster has\n%s", got, all)
	}
	for _, key := range []string{"a/counter", "a/lease", "a/set", "a/ttl", "revoked"} {
		write("DELETE", key, "")
	}
	write("PUT", "a/changed", `{"value":2}`)
	terminate(t, c.Nodes[2])

	exported, _ := command(t, exitOK, "export", saved, "--prefix", "a/")
	input := writeInput(t, exported+`{"key":"other","value":0,"expires":"2020-01-01T00:00:00Z"}`)
	importWith := func(flags ...string) string {
		stdout, _ := command(t, exitOK, append([]string{"import", c.url(0), input, "--consistency=strong"}, flags...)...)
		return stdout
	}
	wantLines(t, importWith("--dry-run"),
		`create "a/counter"`, `create "a/set"`, `create "a/ttl"`, `overwrite "a/changed"`,
		input+": 3 to create, 1 to overwrite, 0 to delete, 3 to leave alone; nothing was written")
	wantText(t, importWith("--dry-run", "--skip-existing"), "3 to create, 0 to overwrite, 0 to delete, 4 to leave alone")
	began := time.Now()
	wantText(t, importWith("--skip-existing"), "3 lines imported", "3 lines left out", "1 lease left out")
	took := time.Since(began)

	expiryIn := func(source string) time.Time {
		line, _ := command(t, exitOK, "export", source, "--prefix", "a/ttl")
		e, err := httpnode.ReadEntry([]byte(line))
		if err != nil || string(e.Value) != `"<1>"` || e.Expires.IsZero() {
			t.Fatalf("%s has %s, %v", source, line, err)
		}
		return e.Expires
	}
	if shift := expiryIn(c.url(0)).Sub(expiryIn(saved)); shift < 0 || shift > took+time.Second {
		t.Errorf("the expiry has moved by %v", shift)
	}
	write("DELETE", "a/ttl", "")
	write("POST", "a/counter", `{"add":1}`)
	write("POST", "a/set", `{"insert":["y"]}`)
	all, _ = command(t, exitOK, "export", c.url(0))
	wantLines(t, all, `{"key":"a/changed","value":2}`, `{"key":"a/counter","value":6}`, `{"key":"a/same","value":1}`,
		`{"key":"a/set","value":["x","y"]}`, `{"key":"other","value":1}`)
}
