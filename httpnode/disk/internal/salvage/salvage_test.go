package salvage

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"github.com/sequitur-kv/sequitur/internal/recovery"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

const (
	testKeys    = 300
	testBatches = 230
)

func testKey(i int) string { return fmt.Sprintf("v%03d", i) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type quietLogger struct{ pebble.Logger }

func (quietLogger) Infof(string, ...any) {}

func testOptions() *pebble.Options {
	return &pebble.Options{
		FormatMajorVersion:          pebble.FormatWALSyncChunks,
		DisableAutomaticCompactions: true,
		DisableTableStats:           true, // their collector can delay the removal of a table
		Logger:                      quietLogger{pebble.DefaultLogger},
	}
}

// writeDatabase returns the files of an open database, and its records. It has tables in two levels, one with several
// versions of its keys, a range deletion, and recycled logs.
func writeDatabase(t *testing.T, random *rand.Rand) (dir string, want map[string]string) {
	live := t.TempDir()
	options := testOptions()
	options.Levels[0].IndexBlockSize = 128
	db, err := pebble.Open(live, options)
	check(t, err)
	defer func() { check(t, db.Close()) }()
	want = map[string]string{}
	forgetAt := random.IntN(testBatches)
	for position := 1; position <= testBatches; position++ {
		batch := db.NewBatch()
		if position == forgetAt {
			check(t, batch.DeleteRange([]byte(firstRecord), []byte(recordsEnd), nil))
			clear(want)
		}
		for range 5 {
			key := testKey(random.IntN(testKeys))
			want[key] = randomValue(random)
			check(t, batch.Set([]byte(key), []byte(want[key]), nil))
		}
		deleted := testKey(random.IntN(testKeys))
		delete(want, deleted)
		check(t, batch.Delete([]byte(deleted), nil))
		check(t, batch.Set([]byte(positionKey), binary.BigEndian.AppendUint64(nil, uint64(position)), nil))
		check(t, batch.Commit(&pebble.WriteOptions{Sync: position == testBatches}))
		switch position {
		case 50, 150, 200:
			check(t, db.Flush())
		case 100:
			check(t, db.Compact(t.Context(), nil, []byte(recordsEnd), false))
		case 175:
			snapshot := db.NewSnapshot()
			defer func() { check(t, snapshot.Close()) }()
		}
	}
	db.TestOnlyWaitForCleaning()
	dir = t.TempDir()
	check(t, os.CopyFS(dir, os.DirFS(live)))
	return dir, want
}

// randomValue returns a value that can rarely be compressed, so that blocks are stored in both ways.
func randomValue(random *rand.Rand) string {
	value := binary.AppendUvarint(nil, random.Uint64())
	if random.IntN(10) == 0 {
		return string(bytes.Repeat(value, 80))
	}
	for range random.IntN(60) {
		value = binary.BigEndian.AppendUint64(value, random.Uint64())
	}
	return string(value)
}

// countWrong returns the number of keys that differ from want, and checks that they are all reported as hidden.
func countWrong(t *testing.T, dir string, want map[string]string) (wrong int, faults []string) {
	t.Helper()
	db, err := Open(dir, Known{Position: testBatches})
	check(t, err)
	defer func() { check(t, db.Close()) }()
	got := map[string]string{}
	for record, err := range db.Records(nil) {
		check(t, err)
		got[string(record.Key)] = string(record.Value)
	}
	if len(db.Faults) == 0 && !maps.Equal(got, want) {
		t.Fatal("the records differ, but no fault is reported")
	}
	for i := range testKeys {
		key := testKey(i)
		if got[key] == want[key] {
			continue
		}
		wrong++
		if seq, err := db.KnownBefore([]byte(key)); err != nil || seq == recovery.Latest {
			t.Fatalf("%s is wrong, but not hidden by %+v: %q, %v", key, db.Gaps, db.Faults, err)
		}
	}
	return wrong, db.Faults
}

func flipped(data []byte, offsets ...int) []byte {
	data = bytes.Clone(data)
	for _, at := range offsets {
		data[at] ^= 1 << (at % 8)
	}
	return data
}

func TestDamageToEachFile(t *testing.T) {
	tier.Slow(t)
	for seed := range uint64(5) {
		random := rand.New(rand.NewPCG(seed, 0))
		dir, want := writeDatabase(t, random)
		if _, faults := countWrong(t, dir, want); len(faults) > 0 {
			t.Fatalf("an intact database has the faults %q", faults)
		}
		paths, _ := filepath.Glob(filepath.Join(dir, "*"))
		for _, path := range paths {
			t.Run(fmt.Sprint(seed, "/", filepath.Base(path)), func(t *testing.T) { damageFile(t, path, want, random) })
		}
	}
}

func damageFile(t *testing.T, path string, want map[string]string, random *rand.Rand) {
	data, err := os.ReadFile(path)
	check(t, err)
	defer func() { check(t, os.WriteFile(path, data, 0o600)) }()
	try := func(name string, damaged []byte, maxWrong int) {
		t.Helper()
		check(t, os.WriteFile(path, damaged, 0o600))
		if damaged == nil {
			check(t, os.Remove(path))
		}
		if wrong, faults := countWrong(t, filepath.Dir(path), want); wrong > maxWrong {
			t.Errorf("%s: %d keys are wrong, want at most %d: %q", name, wrong, maxWrong, faults)
		}
	}
	inFile := map[string]int{tableSuffix: testKeys, logSuffix: testKeys}[filepath.Ext(path)]
	try("removed", nil, inFile)
	if len(data) == 0 {
		return
	}
	for range 4 {
		try("truncated", data[:random.IntN(len(data))], inFile)
		try("flipped", flipped(data, random.IntN(len(data))), inFile)
	}
	if filepath.Ext(path) != tableSuffix {
		return
	}
	const maxKeysInBlock = 35
	for range 8 {
		try("footer", flipped(data, len(data)-1-random.IntN(footerSize)), 0)
		try("index or range deletion", flipped(data, len(data)-1-random.IntN(min(len(data), 1200))), inFile)
		try("footer and entries", flipped(data, len(data)-1, random.IntN(len(data)/2)), maxKeysInBlock)
	}
}

// TestRepairedDatabase cuts a damaged block out of a table, between restarts. An unfinished table remains.
func TestRepairedDatabase(t *testing.T) {
	dir := t.TempDir()
	want := map[string]string{}
	random := rand.New(rand.NewPCG(1, 0))
	run := func(work func(*pebble.DB)) {
		db, err := pebble.Open(dir, testOptions())
		check(t, err)
		work(db)
		check(t, db.Set([]byte(positionKey), binary.BigEndian.AppendUint64(nil, testBatches), nil))
		check(t, db.Close())
		check(t, os.WriteFile(filepath.Join(dir, fileName(999, tableSuffix)), []byte("unfinished"), 0o600))
		if _, faults := countWrong(t, dir, want); len(faults) > 0 {
			t.Fatalf("got the faults %q", faults)
		}
		check(t, os.Remove(filepath.Join(dir, fileName(999, tableSuffix))))
	}
	run(func(db *pebble.DB) {
		for i := range testKeys {
			want[testKey(i)] = randomValue(random)
			check(t, db.Set([]byte(testKey(i)), []byte(want[testKey(i)]), pebble.NoSync))
		}
	})
	run(func(db *pebble.DB) { check(t, db.Compact(t.Context(), nil, []byte(recordsEnd), false)) })
	tables, _ := filepath.Glob(filepath.Join(dir, "*"+tableSuffix))
	data, err := os.ReadFile(tables[0])
	check(t, err)
	check(t, os.WriteFile(tables[0], flipped(data, len(data)/2), 0o600))
	run(func(db *pebble.DB) {
		check(t, db.Excise(t.Context(), pebble.KeyRange{Start: []byte("v1"), End: []byte("v2")}))
		maps.DeleteFunc(want, func(key, _ string) bool { return key[1] == '1' })
	})
	db, err := pebble.Open(dir, testOptions()) // leaves an empty log
	check(t, err)
	check(t, db.Close())
	run(func(*pebble.DB) {})
}

// badSector is a file of ones whose second sector is unreadable.
type badSector struct{}

func (badSector) ReadAt(p []byte, offset int64) (int, error) {
	if offset < 2*sectorSize && offset+int64(len(p)) > sectorSize {
		return 0, syscall.EIO
	}
	return copy(p, bytes.Repeat([]byte{1}, len(p))), nil
}

func TestBadSector(t *testing.T) {
	data, err := readSectors(badSector{}, 2*sectorSize+10)
	if got := bytes.Count(data, []byte{1}); err != nil || got != sectorSize+10 {
		t.Errorf("read %d bytes, want %d: %v", got, sectorSize+10, err)
	}
}
