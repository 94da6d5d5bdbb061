package disk

import (
	"bytes"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// TestWALZeroing checks when a log file grows, and that the zeros never replace data.
func TestWALZeroing(t *testing.T) {
	fs := vfs.NewMem()
	f, err := fs.Create("1.log", vfs.WriteCategoryUnspecified)
	if err != nil {
		t.Fatal(err)
	}
	defer mustClose(t, f)
	wal, data := &walFile{File: f, store: new(pebbleStore)}, []byte(nil)
	for _, step := range []struct{ group, zeros int }{
		{100, zeroedBytes},
		{100, zeroedBytes - 100},
		{zeroedBytes - 100, 0},
		{maxZeroedGroup + 1, 0},
		{maxZeroedGroup, zeroedBytes},
	} {
		group := bytes.Repeat([]byte{'x'}, step.group)
		data = append(data, group...)
		if _, err := wal.Write(group); err != nil {
			t.Fatal(err)
		}
		if err := wal.SyncData(); err != nil {
			t.Fatal(err)
		}
		got, err := readFile(fs, "1.log")
		if err != nil || !bytes.Equal(got, append(bytes.Clone(data), zeros[:step.zeros]...)) {
			t.Fatalf("after %d bytes the file has %d, want the data and %d zeros; error %v", len(data), len(got), step.zeros, err)
		}
	}
}
