//go:build linux

package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/wal"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/recovery"
	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

func requireNoError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// extent is a range of bytes in a file.
type extent struct {
	path       string
	start, end int
}

func (e extent) overlaps(other extent) bool {
	return e.path == other.path && e.start < other.end && other.start < e.end
}

// diskMap shows where an intact directory keeps the latest write of each record. Pebble's own readers produce it.
type diskMap struct {
	files  []extent          // the used part of each table and log
	places map[string]extent // the block or batch
	seqs   map[string]pebble.SeqNum
}

func mapDisk(t *testing.T, dir string) *diskMap {
	m := &diskMap{places: map[string]extent{}, seqs: map[string]pebble.SeqNum{}}
	tables, _ := filepath.Glob(filepath.Join(dir, "store", "*.sst"))
	for _, path := range tables {
		m.addTable(t, path)
	}
	logs, err := wal.Scan(wal.Dir{FS: vfs.Default, Dirname: filepath.Join(dir, "store")})
	requireNoError(t, err)
	m.addLog(t, logs[len(logs)-1])
	return m
}

func (m *diskMap) add(key []byte, seq pebble.SeqNum, place extent) {
	if seq >= m.seqs[string(key)] {
		m.seqs[string(key)] = seq
		m.places[string(key)] = place
	}
}

// watchedFile remembers its last read.
type watchedFile struct {
	vfs.File
	last extent
}

func (f *watchedFile) ReadAt(p []byte, offset int64) (int, error) {
	f.last.start = int(offset)
	f.last.end = int(offset) + len(p)
	return f.File.ReadAt(p, offset)
}

func (m *diskMap) addTable(t *testing.T, path string) {
	opened, err := vfs.Default.Open(path)
	requireNoError(t, err)
	watched := &watchedFile{File: opened, last: extent{path: path}}
	readable, err := sstable.NewSimpleReadable(watched)
	requireNoError(t, err)
	m.files = append(m.files, extent{path, 0, int(readable.Size())})
	r, err := sstable.NewReader(t.Context(), readable, pebble.DefaultOptions().MakeReaderOptions())
	requireNoError(t, err)
	rows, err := r.NewIter(sstable.NoTransforms, nil, nil, sstable.AssertNoBlobHandles)
	requireNoError(t, err)
	for row := rows.First(); row != nil; row = rows.Next() {
		m.add(row.K.UserKey, row.SeqNum(), watched.last)
	}
	requireNoError(t, errors.Join(rows.Close(), r.Close()))
}

func (m *diskMap) addLog(t *testing.T, log wal.LogicalLog) {
	r := log.OpenForRead()
	defer func() { requireNoError(t, r.Close()) }()
	record, start, err := r.NextRecord()
	for err == nil {
		batch, _ := io.ReadAll(record) // it is in memory
		var end wal.Offset
		record, end, err = r.NextRecord()
		writes := batchrepr.Read(batch)
		for _, key, _, ok, _ := writes.Next(); ok; _, key, _, ok, _ = writes.Next() {
			m.add(key, batchrepr.ReadSeqNum(batch), extent{start.PhysicalFile, int(start.Physical), int(end.Physical)})
		}
		start = end
	}
	m.files = append(m.files, extent{start.PhysicalFile, 0, int(start.Physical)})
}

// damage chooses a file and then a byte, both uniformly. It flips one of its bits, or zeroes or scrambles its 4 KiB.
func (m *diskMap) damage(t *testing.T, random *rand.Rand) extent {
	chosen := m.files[random.IntN(len(m.files))]
	intact, err := os.ReadFile(chosen.path)
	requireNoError(t, err)
	t.Cleanup(func() { requireNoError(t, os.WriteFile(chosen.path, intact, 0o600)) })
	data := bytes.Clone(intact)
	at := int(random.Float64() * float64(chosen.end))
	hit := extent{chosen.path, at &^ 4095, min(at&^4095+4096, len(data))}
	switch random.IntN(3) {
	case 0:
		hit = extent{chosen.path, at, at + 1}
		data[at] ^= 1 << random.IntN(8)
	case 1:
		clear(data[hit.start:hit.end])
	default:
		_, _ = rand.NewChaCha8([32]byte{byte(at)}).Read(data[hit.start:hit.end])
	}
	requireNoError(t, os.WriteFile(chosen.path, data, 0o600))
	return hit
}

// isReadable reports whether the latest write of key survives. If a compaction has dropped a deleted key, nothing shows its
// absence but the tables as a whole.
func (m *diskMap) isReadable(key string, hit extent) bool {
	place, ok := m.places[string(core.VersionRecordKey(key))]
	if !ok {
		return !strings.HasSuffix(hit.path, ".sst")
	}
	return !place.overlaps(hit)
}

// writeHistory overwrites and deletes keys, also with commands, and returns their values as JSON, or "" if they are
// deleted. Each restart moves a node's log into a table.
func (c *cluster) writeHistory(t *testing.T) map[string]string {
	random := rand.New(rand.NewPCG(1, 0))
	values := map[string]string{}
	for round, restarted := range [][]int{{0, 1, 2}, {0, 1}, {0, 2}, {1, 2}, nil} {
		for i := range 150 {
			n := random.IntN(120)
			key := fmt.Sprintf("k%03d", n)
			path := keysPath + key + "?w=all&quorum=" + strconv.FormatBool(n%2 == 0)
			switch {
			case values[key] != "" && random.IntN(3) == 0:
				c.write(t, i%3, "DELETE", path, "")
				values[key] = ""
			case n%10 == 0:
				c.write(t, i%3, "POST", path, `{"add":1}`, "Idempotency-Key", fmt.Sprint(round, "-", i))
				count, _ := strconv.Atoi(values[key])
				values[key] = strconv.Itoa(count + 1)
			default:
				values[key] = fmt.Sprintf(`"%d"`, random.Perm(80))
				c.write(t, i%3, "PUT", path, `{"value":`+values[key]+`}`)
			}
		}
		if round > 1 {
			c.waitForNoTombstones(t)
		}
		for _, i := range restarted {
			c.stop(i)
			c.start(t, i)
		}
		c.waitReady(t)
		c.waitServing(t)
	}
	return values
}

func (c *cluster) waitForNoTombstones(t *testing.T) {
	for i := range c.Addresses {
		c.until(t, i, "/sequitur/status", func(r api.Response) bool { return statusOf(t, r).Tombstones == 0 })
	}
}

func recoveredValues(t *testing.T, dirs []string) (map[string]string, *recovery.Report) {
	t.Helper()
	before := fingerprints(t, dirs)
	nodes, err := readStoppedNodes(t.Context(), environment{stderr: io.Discard}, dirs, true)
	requireNoError(t, err)
	values := map[string]string{}
	requireNoError(t, nodes.plan.Keys(t.Context(), func(e *core.BackupEntry) error {
		values[e.Key] = string(e.Value)
		return nil
	}))
	nodes.close()
	if !maps.Equal(before, fingerprints(t, dirs)) {
		t.Error("the inputs were modified")
	}
	return values, &nodes.plan.Report
}

// TestRecoverDamagedBlocks damages one block at each of three nodes. It also recovers from two of them and from one, where
// many more keys have no readable copy.
func TestRecoverDamagedBlocks(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := newClusterIn(t, t.TempDir(), 3)
	want := c.writeHistory(t)
	dirs := c.stop(0, 1, 2)
	disks := []*diskMap{mapDisk(t, dirs[0]), mapDisk(t, dirs[1]), mapDisk(t, dirs[2])}
	if _, report := recoveredValues(t, dirs); len(report.Warnings) > 0 {
		t.Fatalf("intact disks cause the warnings %q", report.Warnings)
	}
	var wrong, named [3]int
	for trial := range uint64(100) {
		t.Run(fmt.Sprint(trial), func(t *testing.T) {
			random := rand.New(rand.NewPCG(trial, 1))
			readable := map[string]bool{}
			for i, m := range disks {
				hit := m.damage(t, random)
				got, report := recoveredValues(t, dirs[:i+1])
				for key, value := range want {
					readable[key] = readable[key] || m.isReadable(key, hit)
					isNamed := slices.ContainsFunc(report.StaleRanges, func(r recovery.KeyRange) bool {
						return key > string(r.After) && (r.End == "" || key < string(r.End))
					})
					if isNamed {
						named[i]++
					}
					if got[key] == value {
						continue
					}
					wrong[i]++
					if readable[key] || !isNamed {
						t.Fatalf("%s is %.20q, want %.20q; readable: %t, named: %t\n%s",
							key, got[key], value, readable[key], isNamed, strings.Join(report.Warnings, "\n"))
					}
				}
			}
		})
	}
	t.Logf("of %d keys, with one to three disks: %d are wrong, and %d are in stale ranges", 100*len(want), wrong, named)
	if wrong[0] == 0 || named[1] >= named[0] || named[2] >= named[1] {
		t.Error("the damage must cost keys, and further disks must narrow the stale ranges")
	}

	for _, dir := range dirs {
		manifests, _ := filepath.Glob(filepath.Join(dir, "store", "MANIFEST-*"))
		for _, path := range append(manifests, filepath.Join(dir, "SEQUITUR")) {
			requireNoError(t, os.Remove(path))
		}
	}
	got, _ := recoveredValues(t, dirs)
	for key, value := range want {
		if got[key] != value {
			t.Errorf("without manifests, %s is %.20q, want %.20q", key, got[key], value)
		}
	}
	_, refusal := command(t, exitUsage, append([]string{"recover", "--check"}, dirs...)...)
	wantText(t, refusal, "the manifest is unreadable", "any key of shard 1 may be missing", "--allow-missing-shards")
}

// TestRecoverWithCopyFromBeforeReshard has the disks of one shard of two, and a copy that once had all keys.
func TestRecoverWithCopyFromBeforeReshard(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := newClusterIn(t, t.TempDir(), 4)
	for i := range 20 {
		c.write(t, 0, "PUT", fmt.Sprint(keysPath, i, "?w=all"), `{"value":1}`)
	}
	old := c.snapshot(t, 0)
	c.write(t, 0, "PUT", "/key-value-store-shard/reshard", `{"shard-count":2}`)
	// The copy's keys are left out only after the retirement, which follows the response and drops the other shard's keys.
	for i := range c.Addresses {
		c.until(t, i, "/sequitur/status", func(r api.Response) bool { return statusOf(t, r).Keys < 20 })
	}
	for i := range 20 {
		c.write(t, 0, "DELETE", fmt.Sprint(keysPath, i, "?w=all"), "")
	}
	c.waitForNoTombstones(t)
	for _, dir := range c.stop(0, 1, 2, 3) {
		_, refusal := command(t, exitUsage, "recover", "--check", old, dir)
		wantText(t, refusal, "an outdated copy", "has no complete replica")
		if got, _ := recoveredValues(t, []string{old, dir}); len(got) > 0 {
			t.Errorf("deleted keys are back: %q", got)
		}
	}
}

// A member that is down keeps the replica ids of the old layout from retiring, so each disk still holds all slots.
func TestRecoverBeforeRetirement(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := newClusterIn(t, t.TempDir(), 5)
	for i := range 20 {
		c.write(t, 0, "PUT", fmt.Sprint(keysPath, i, "?w=all"), `{"value":1}`)
	}
	c.Nodes[4].Kill()
	c.untilView(t, 0, c.viewWithout(4))
	c.write(t, 0, "PUT", "/key-value-store-shard/reshard", `{"shard-count":2}`)
	for i := range 20 {
		c.write(t, 0, "DELETE", fmt.Sprint(keysPath, i, "?quorum=true"), "")
	}
	dirs := c.stop(0, 1, 2, 3)
	command(t, exitOK, append([]string{"recover", "--check"}, dirs...)...)
	_, refusal := command(t, exitUsage, "recover", "--check", dirs[0])
	wantText(t, refusal, "has no complete replica", "back after a deletion")
	_, warnings := command(t, exitOK, "export", dirs[0])
	wantText(t, warnings, "back after a deletion")
}
