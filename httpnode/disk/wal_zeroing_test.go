package disk

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/sequitur-kv/sequitur/core"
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

// TestTornWriteBeforeZeros tears the first and the second group of a log file, and keeps the zeros that follow. Pebble
// tolerates such an end only in its newest file, so the store must also survive a crash right after its recovery. If the
// group was synced, the same damage is corruption.
func TestTornWriteBeforeZeros(t *testing.T) {
	memory := vfs.NewCrashableMem()
	a, _, _ := open(t, memory)
	defer mustClose(t, a)
	begin := 0
	for position := core.Position(1); position <= 2; position++ {
		oldWatermark := read(t, memory, dir+"/"+watermarkName)
		a.Append(false, []core.Record{{Key: []byte{'k', byte(position)}, Value: []byte("value")}}, position)
		must(t, a.wait(position))
		logs := slices.DeleteFunc(files(t, memory, dir+"/"+storeName), func(name string) bool { return !strings.HasSuffix(name, ".log") })
		path := dir + "/" + storeName + "/" + logs[len(logs)-1]
		text := read(t, memory, path)
		end := len(bytes.TrimRight(text, "\x00"))
		if end <= begin || len(text) < zeroedBytes {
			t.Fatalf("%s has %d bytes, and group %d spans %d to %d", path, len(text), position, begin, end)
		}
		for _, lost := range [][2]int{{begin, end}, {begin + 5, end}, {end - 1, end}, {begin, begin + 20}} {
			fs, torn := cloneFS(memory), bytes.Clone(text)
			clear(torn[lost[0]:lost[1]])
			write(t, fs, path, torn)
			must(t, syncDirectory(fs, dir+"/"+storeName))
			if _, err := restore(Options{FS: cloneFS(fs)}); !errors.Is(err, ErrCorrupt) {
				t.Errorf("synced group %d without bytes %v: got %v, want ErrCorrupt", position, lost, err)
			}
			write(t, fs, dir+"/"+watermarkName, oldWatermark)
			for start := range 2 {
				log, records, got := open(t, fs)
				if want := position - 1; got != want || len(records) != int(want) {
					t.Errorf("group %d without bytes %v, start %d: %d records up to position %d", position, lost, start, len(records), got)
				}
				fs = cloneFS(fs)
				mustClose(t, log)
			}
		}
		begin = end
	}
}
