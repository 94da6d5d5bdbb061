//go:build linux

package main

import (
	"archive/tar"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/internal/recording"
	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/nodeproc"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/ports"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// released holds a cluster of four nodes in two shards, written by 0.1.0: the data directories, a backup of each
// shard, and store.json, which lists the values and the token of the client that wrote them.
const released = "testdata/released"

type releasedStore struct {
	Addresses []string
	Token     string
	Values    map[string]any
}

func readReleased(t *testing.T) (s releasedStore) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(released, "store.json"))
	if err == nil {
		err = json.Unmarshal(text, &s)
	}
	if err != nil || len(s.Values) == 0 {
		t.Fatalf("%d values, %v", len(s.Values), err)
	}
	return s
}

// extract unpacks the data directories.
func extract(t *testing.T, into string) {
	t.Helper()
	file, err := os.Open(filepath.Join(released, "directories.tar.gz"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	unzipped, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	for archive := tar.NewReader(unzipped); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(into, filepath.Clean("/"+header.Name))
		if header.Typeflag == tar.TypeDir {
			err = os.MkdirAll(path, 0o700)
		} else {
			var content []byte
			if content, err = io.ReadAll(archive); err == nil {
				err = os.WriteFile(path, content, 0o600)
			}
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// wantReleased checks that every node returns the values in s, and none of the deleted keys.
func (c *cluster) wantReleased(t *testing.T, s *releasedStore, token string) {
	t.Helper()
	body := ""
	if token != "" {
		body = fmt.Sprintf(`{"causal-metadata":%q}`, token)
	}
	for i := range c.Addresses {
		for n := range 60 {
			key := fmt.Sprintf("key-%02d", n)
			if n%10 == 0 {
				key = fmt.Sprintf("käy %02d", n)
			}
			a := c.request(t, i, "GET", keysPath+url.PathEscape(key), body)
			want, has := s.Values[key]
			if has && (a.Status != 200 || !reflect.DeepEqual(a.Members["value"], want)) || !has && a.Status != 404 {
				t.Errorf("%s at node %d: %v, want %v", key, i+1, a, want)
			}
		}
	}
}

// TestReleasedDirectories starts a cluster from the data directories of 0.1.0, and uses a token from that release.
func TestReleasedDirectories(t *testing.T) {
	s := readReleased(t)
	// The directories determine the addresses. Concurrent runs of this test take turns, with a listener as their lock.
	var lock net.Listener
	poll.UntilNil(t, "the addresses of the released cluster", func() (err error) {
		lock, err = net.Listen("tcp", "127.93.61.254:"+ports.Of(s.Addresses[0]))
		return err
	})
	t.Cleanup(func() { lock.Close() })
	c := newStoppedCluster(t, t.TempDir(), s.Addresses, "SHARD_COUNT=2")
	extract(t, c.Data)
	c.startAll(t)
	c.wantReleased(t, &s, s.Token)
	if a := c.request(t, 1, "PUT", keysPath+"key-07", fmt.Sprintf(`{"value":"again","causal-metadata":%q}`, s.Token)); a.Status != 201 {
		t.Errorf("a deleted key is put again: %v", a)
	}
	for _, p := range c.Nodes {
		terminate(t, p)
	}
}

// TestReleasedBackups restores the backups of the release.
func TestReleasedBackups(t *testing.T) {
	tier.Long(t)
	s := readReleased(t)
	c := newClusterIn(t, t.TempDir(), 3, "SHARD_COUNT=1")
	c.restoreAll(t, 1, map[int][]string{0: {filepath.Join(released, "shard-1.backup"), filepath.Join(released, "shard-2.backup")}})
	for i := range c.Addresses { // a read without a token does not wait for replication
		c.until(t, i, shardsPath+"shard-id-key-count/1", func(a api.Response) bool { return a.Members["shard-id-key-count"] == float64(len(s.Values)) })
	}
	c.wantReleased(t, &s, "")
}

// releasedProgram returns a launcher that starts the released binary instead of the current one.
func releasedProgram(t *testing.T) nodeproc.Launcher {
	t.Helper()
	program := os.Getenv("RELEASED")
	if program == "" {
		t.Skip("RELEASED names no program; make test-releases does")
	}
	return func(command *exec.Cmd) error {
		command.Path, command.Args[0] = program, program
		return command.Start()
	}
}

func releasedNumber() release.Number { return release.Parse(os.Getenv("RELEASED_NUMBER")) }

// TestFilesOfTheRelease opens the data directory, the backup and the recording that a release has written. They hold
// every kind of record of format 5.
func TestFilesOfTheRelease(t *testing.T) {
	old := releasedProgram(t)
	if releasedNumber() < release.V040 {
		t.Skip("this release has no records of format 5")
	}
	recordings, backup := t.TempDir(), filepath.Join(t.TempDir(), "old.backup")
	c := newStoppedCluster(t, t.TempDir(), loopbackAddresses(t, 1))
	c.launch = old
	c.start(t, 0, "RECORD="+recordings)
	c.waitReady(t, 0)
	const transfer = `{"changes":[{"key":"from","add":-3},{"key":"to","add":3}]}`
	c.write(t, 0, "POST", "/key-value-store-keys", transfer, "Idempotency-Key", "transfer")
	c.write(t, 0, "PUT", keysPath+"plain", `{"value":"text","ttl":1000}`)
	c.write(t, 0, "POST", keysPath+"set", `{"insert":["a","b"]}`)
	lease := c.write(t, 0, "POST", keysPath+"lease", `{"lease":"ada","ttl":1000}`)
	want := map[string]any{"from": -3.0, "to": 3.0, "plain": "text", "set": []any{"a", "b"}, "lease": lease.Members["value"]}
	check := func(token string) {
		t.Helper()
		for key, value := range want {
			if a := c.request(t, 0, "GET", keysPath+key, "", api.TokenHeader, token); a.Status != 200 || !reflect.DeepEqual(a.Members["value"], value) {
				t.Errorf("GET %s: %v, want %v", key, a, value)
			}
		}
	}
	check(lease.Token())
	if output, err := exec.Command(os.Getenv("RELEASED"), "backup", c.Addresses[0], backup).CombinedOutput(); err != nil {
		t.Fatalf("backup: %v\n%s", err, output)
	}
	terminate(t, c.Nodes[0])
	offline := filepath.Join(t.TempDir(), "offline.backup")
	command(t, exitOK, "backup", "--data-dir", c.DataDir(0), offline)

	if inputs := countRecordedInputs(t, recordings); inputs < len(want) {
		t.Errorf("the recording has %d inputs", inputs)
	}
	c.launch = nil
	c.start(t, 0)
	c.until(t, 0, "/sequitur/status", func(a api.Response) bool { return statusOf(t, a).MinRelease == release.Formats.String() })
	if a := c.request(t, 0, "POST", "/key-value-store-keys", transfer, "Idempotency-Key", "transfer"); a.Header.Get("Idempotent-Replayed") != "true" {
		t.Errorf("the retried transaction was not recognized: %v", a)
	}
	check(lease.Token())
	for _, file := range []string{backup, offline} {
		c.restoreAll(t, 1, map[int][]string{0: {file}})
		check("")
	}
}

// countRecordedInputs decodes all inputs of the only recording in dir. It does not compare the outputs, because the
// current version bootstraps a cluster differently from the release that made the recording.
func countRecordedInputs(t *testing.T, dir string) (inputs int) {
	t.Helper()
	paths, _ := filepath.Glob(filepath.Join(dir, "*"+recording.Extension)) // the pattern is valid
	if len(paths) != 1 {
		t.Fatalf("recordings: %v", paths)
	}
	file, err := os.Open(paths[0])
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	p, err := recording.NewReplayer(file)
	for err == nil || errors.Is(err, recording.ErrDiverged) {
		if err = p.Next(); err == nil {
			inputs++
		}
	}
	if !errors.Is(err, io.EOF) {
		t.Errorf("after %d inputs: %v", inputs, err)
	}
	return inputs
}
