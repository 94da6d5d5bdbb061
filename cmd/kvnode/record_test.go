//go:build linux

package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/internal/recording"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// replayAll replays all recordings in dir, and returns the number of recordings and requests. At most one recording
// may have no digest to compare: a node that is killed within a second has not written one.
func replayAll(t *testing.T, dir string) (files, requests int) {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(dir, "*"+recording.Extension))
	if err != nil {
		t.Fatal(err)
	}
	short := 0
	for _, path := range paths {
		n, digests, err := replayFile(path)
		if err != nil {
			t.Errorf("%s: %v", filepath.Base(path), err)
		}
		if digests == 0 {
			short++
		}
		requests += n
	}
	if short > 1 {
		t.Errorf("%d of %d recordings have no digest", short, len(paths))
	}
	return len(paths), requests
}

// requestsNamed counts the recorded requests whose X-Request-Id is name.
func requestsNamed(t *testing.T, dir, name string) (requests int) {
	t.Helper()
	paths, _ := filepath.Glob(filepath.Join(dir, "*"+recording.Extension))
	for _, path := range paths {
		file, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		ids, err := recording.FindRequestsByName(file, name)
		if err != nil || file.Close() != nil {
			t.Error(err)
		}
		requests += len(ids)
	}
	return requests
}

func replayFile(path string) (requests int, digests uint64, err error) {
	file, err := os.Open(path)
	if err != nil {
		return 0, 0, err
	}
	defer file.Close()
	p, err := recording.NewReplayer(file)
	if err != nil {
		return 0, 0, err
	}
	for {
		if err = p.Next(); err != nil {
			break
		}
		if err = p.Step(); err != nil {
			break
		}
		requests += len(p.Output.Replies)
		p.Machine.Versions(func(v *store.Version) bool {
			if p.Header.Hidden && bytes.Contains(v.Value, []byte("secret")) {
				err = fmt.Errorf("it tells the value %s", v.Value)
			}
			return err == nil
		})
		if err != nil {
			break
		}
	}
	if errors.Is(err, io.EOF) {
		return requests, p.Digests, nil
	}
	return requests, p.Digests, fmt.Errorf("after %d digests: %w", p.Digests, err)
}

// TestRecord has nodes record everything, kills one of them, and replays them all.
func TestRecord(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c := newClusterIn(t, t.TempDir(), 4, "SHARD_COUNT=2", "RECORD="+dir, "RECORD_REDACT=true")
	write := func(round int) {
		for i := range 40 {
			path := fmt.Sprintf("%s%d", keysPath, i)
			put := c.write(t, i%4, "PUT", path, fmt.Sprintf(`{"value":"secret-%d","ttl":%d}`, i, 1+i%4))
			if got := c.retry(t, (i+1)%4, "GET", path, "", "X-Causal-Metadata", put.Token()); got.Status != 200 && got.Status != 404 {
				t.Errorf("round %d: %v", round, got)
			}
		}
		c.write(t, round, "GET", "/key-value-store-keys?values=true", "", "X-Request-Id", "page")
		c.write(t, round, "DELETE", keysPath+"7", "")
	}
	write(0)
	c.Nodes[1].Kill()
	c.start(t, 1)
	c.waitServing(t)
	write(1)
	for _, p := range c.Nodes {
		terminate(t, p)
	}
	// The killed process sent 20 of the 160 responses about keys, and may not have recorded them yet.
	if files, requests := replayAll(t, dir); files != 5 || requests < 140 {
		t.Errorf("%d recordings with %d answers", files, requests)
	}
	if n := requestsNamed(t, dir, "page"); n < 4 { // two pages, of two shards
		t.Errorf("%d parts of listings have the name of their request", n)
	}
}

// random returns text that compresses poorly.
func random() string {
	text := make([]byte, 1000)
	for i := range text {
		text[i] = byte('0' + rand.IntN(75))
	}
	return string(text)
}

// TestRecordRotate runs two nodes with a small --record-size. Each must restart for a new recording while the other is
// up.
func TestRecordRotate(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	dir := t.TempDir()
	c := newClusterIn(t, t.TempDir(), 2, "RECORD="+dir, "RECORD_SIZE=1000000", "RECORD_ROTATE=true")
	first := c.recordings(t, dir)
	defer func() {
		for _, path := range first {
			if _, err := os.Stat(path); err != nil {
				t.Errorf("the first recording is gone when the second one begins: %v", err)
			}
		}
	}()
	c.write(t, 0, "PUT", keysPath+"kept", `{"value":1}`)
	poll.UntilNil(t, "both nodes to serve with a new recording", func() error {
		answered := 0
		for i := range 2 {
			if answer, err := c.try(i, "PUT", keysPath+"k", fmt.Sprintf(`{"value":%q}`, random())); err == nil && answer.Status < 300 {
				answered++
			}
		}
		if answered == 0 {
			t.Fatal("no node takes writes")
		}
		if now := c.recordings(t, dir); now[0] == first[0] || now[1] == first[1] || answered < 2 {
			return fmt.Errorf("%d nodes serve; they record %q, and first recorded %q", answered, now, first)
		}
		return nil
	})
	if got := c.request(t, 1, "GET", keysPath+"kept", ""); got.Status != 200 {
		t.Errorf("a key is gone: %v", got)
	}
	for _, p := range c.Nodes {
		terminate(t, p)
	}
	if files, requests := replayAll(t, dir); files < 2 || requests == 0 {
		t.Errorf("%d recordings with %d answers", files, requests)
	}
}

// TestRecordingWithoutRoom runs a node whose data exceeds --record-size. It must log that and keep serving, without
// restarting.
func TestRecordingWithoutRoom(t *testing.T) {
	t.Parallel()
	c := newClusterIn(t, t.TempDir(), 1)
	for i := range 300 {
		c.write(t, 0, "PUT", fmt.Sprint(keysPath, i), fmt.Sprintf(`{"value":%q}`, random()))
	}
	terminate(t, c.Nodes[0])
	c.start(t, 0, "RECORD="+t.TempDir(), "RECORD_SIZE=100000", "RECORD_ROTATE=true")
	c.waitServing(t)
	poll.Until(t, "the recording ends", func() bool { return c.metrics(t, 0)["sequitur_recording"] == 0 })
	if got := c.retry(t, 0, "PUT", keysPath+"after", `{"value":1}`); got.Status != 201 {
		t.Errorf("the node does not go on: %v", got)
	}
	terminate(t, c.Nodes[0])
	if log := c.Nodes[0].Log(); !strings.Contains(log, "raise the size limit") {
		t.Errorf("nothing says that the recording is too small:\n%s", log)
	}
}

// TestRecordingDeleted checks that an idle node notices when its recording directory is deleted.
func TestRecordingDeleted(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "recordings")
	c := newCluster(t, 1, "RECORD="+dir)
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the recording ends", func() bool { return c.metrics(t, 0)["sequitur_recording"] == 0 })
	terminate(t, c.Nodes[0])
	if log := c.Nodes[0].Log(); !strings.Contains(log, "was deleted or moved") {
		t.Errorf("nothing says so:\n%s", log)
	}
}

// recordings returns the newest recording of each node.
func (c *cluster) recordings(t *testing.T, dir string) (newest []string) {
	t.Helper()
	for _, address := range c.Addresses {
		paths, err := filepath.Glob(filepath.Join(dir, strings.ReplaceAll(address, ":", "-")+"_*"+recording.Extension))
		if err != nil || len(paths) == 0 {
			t.Fatalf("%s has no recording: %v", address, err)
		}
		newest = append(newest, paths[len(paths)-1])
	}
	return newest
}
