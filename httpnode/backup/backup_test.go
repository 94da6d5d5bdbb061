package backup_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"
	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/httpnode/backup"
	_ "github.com/sequitur-kv/sequitur/internal/test/seeded"
)

var header = backup.Header{
	Cluster: "0123456789abcdef", Address: "a:1", Shard: "2", Epoch: 3, Position: 4, Time: time.Unix(1_700_000_000, 0).UTC(), Expected: 5,
}

func encode(t interface{ Fatal(...any) }, entries []core.BackupEntry) []byte {
	var file bytes.Buffer
	w, err := backup.NewWriter(&file, header)
	for i := range entries {
		err = errors.Join(err, w.Add(&entries[i]))
	}
	if err = errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

func decode(text []byte) (*backup.Reader, []core.BackupEntry, error) {
	r, err := backup.NewReader(bytes.NewReader(text))
	if err != nil {
		return nil, nil, err
	}
	var entries []core.BackupEntry
	for {
		s, err := r.Next()
		if err != nil {
			return r, entries, err
		}
		entries = append(entries, s)
	}
}

func TestRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var want []core.BackupEntry
		deleted := uint64(0)
		for range rapid.IntRange(0, 8).Draw(t, "entries") {
			s := core.BackupEntry{Key: rapid.String().Draw(t, "key"), Time: hlc.Time(rapid.Uint64Range(1, 1<<63-1).Draw(t, "time"))}
			if s.Deleted = rapid.Bool().Draw(t, "deleted"); s.Deleted {
				deleted++
			} else {
				s.Value = bytes.Repeat([]byte("v"), rapid.SampledFrom([]int{1, 100, 90_000}).Draw(t, "size"))
			}
			want = append(want, s)
		}
		r, got, err := decode(encode(t, want))
		if !errors.Is(err, io.EOF) || !slices.EqualFunc(got, want, same) || r.Header != header {
			t.Fatalf("%v: %d entries of %d, %+v", err, len(got), len(want), r.Header)
		}
		if r.Summary != (backup.Summary{Keys: uint64(len(want)) - deleted, Deletions: deleted}) {
			t.Fatalf("%+v", r.Summary)
		}
	})
}

func same(a, b core.BackupEntry) bool {
	return a.Key == b.Key && bytes.Equal(a.Value, b.Value) && a.Deleted == b.Deleted && a.Time == b.Time
}

func entries(n int) (all []core.BackupEntry) {
	for i := range n {
		all = append(all, core.BackupEntry{Key: fmt.Sprint("key", i), Value: []byte(strings.Repeat("1", 400)), Time: hlc.Time(i + 1)})
	}
	return all
}

// TestFormats checks that a backup declares the lowest sufficient format, and that only format 5 keeps guards.
func TestFormats(t *testing.T) {
	for _, test := range []struct {
		format int
		header backup.Header
	}{
		{2, backup.Header{}},
		{3, backup.Header{Scope: backup.ScopeCluster}},
		{4, backup.Header{Scope: backup.ScopeCluster, WithRecords: true}},
		{5, backup.Header{WithGuards: true}},
		{5, backup.Header{Scope: backup.ScopeCluster, WithRecords: true, WithGuards: true}},
	} {
		var file bytes.Buffer
		w, err := backup.NewWriter(&file, test.header)
		if err != nil {
			t.Fatal(err)
		}
		want := []core.BackupEntry{
			{Key: "guarded", Value: []byte("1"), Time: 1, TTL: 60, Guarded: true},
			{Key: "plain", Value: []byte("2"), Time: 2},
		}
		if err := errors.Join(w.Add(&want[0]), w.Add(&want[1]), w.Close()); err != nil {
			t.Fatal(err)
		}
		if first, _, _ := strings.Cut(file.String(), "\n"); first != fmt.Sprint("Sequitur backup, format ", test.format) {
			t.Errorf("%+v: the first line is %q, want format %d", test.header, first, test.format)
		}
		want[0].Guarded = test.format == 5
		r, got, err := decode(file.Bytes())
		if !errors.Is(err, io.EOF) || r.Header != test.header || !reflect.DeepEqual(got, want) {
			t.Errorf("%+v: got %+v, %v; want %+v", test.header, got, err, want)
		}
	}
}

// TestFirstFormat reads format 1, which no Writer produces.
func TestFirstFormat(t *testing.T) {
	file := []byte("Sequitur backup, format 1\n")
	for _, payload := range []string{`h{"address":"a:1"}`, "e\x01k\x05\x00\x017", `t{"keys":1}`} {
		file = append(binary.BigEndian.AppendUint32(file, uint32(len(payload))), payload...)
		file = binary.BigEndian.AppendUint64(file, xxhash.Sum64(file))
	}
	want := []core.BackupEntry{{Key: "k", Value: []byte("7"), Time: 5}}
	r, got, err := decode(file)
	if !errors.Is(err, io.EOF) || r.Header != (backup.Header{Address: "a:1"}) || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}

// TestDamage checks that a file is rejected if any byte is changed or if it is truncated anywhere.
func TestDamage(t *testing.T) {
	whole := encode(t, entries(3))
	for at := range whole {
		damaged := slices.Clone(whole)
		damaged[at] ^= 1
		if _, _, err := decode(damaged); !known(err) {
			t.Errorf("byte %d: %v", at, err)
		}
		if _, _, err := decode(whole[:at]); !known(err) {
			t.Errorf("%d bytes of %d: %v", at, len(whole), err)
		}
	}
	if _, _, err := decode(append(slices.Clone(whole), 0)); !errors.Is(err, backup.ErrDamaged) {
		t.Errorf("with a byte more: %v", err)
	}
}

func known(err error) bool {
	return errors.Is(err, backup.ErrDamaged) || errors.Is(err, backup.ErrForeign) || errors.Is(err, backup.ErrNewer)
}

// TestBlocks checks that a file is rejected if a block is missing or repeated.
func TestBlocks(t *testing.T) {
	var blocks [][]byte
	w, err := backup.NewWriter(writerFunc(func(p []byte) { blocks = append(blocks, slices.Clone(p)) }), header)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range entries(3000) {
		if err := w.Add(&s); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil || len(blocks) < 7 {
		t.Fatal(len(blocks), err)
	}
	if _, all, err := decode(slices.Concat(blocks...)); !errors.Is(err, io.EOF) || len(all) != 3000 {
		t.Fatal(len(all), err)
	}
	for i := range blocks {
		if _, _, err := decode(slices.Concat(slices.Delete(slices.Clone(blocks), i, i+1)...)); !known(err) {
			t.Errorf("without block %d: %v", i, err)
		}
		if _, _, err := decode(slices.Concat(slices.Insert(slices.Clone(blocks), i, blocks[i])...)); !known(err) {
			t.Errorf("with block %d twice: %v", i, err)
		}
	}
}

type writerFunc func([]byte)

func (f writerFunc) Write(p []byte) (int, error) {
	f(p)
	return len(p), nil
}

func TestRefused(t *testing.T) {
	for _, test := range []struct {
		text string
		want error
		say  string
	}{
		{"", backup.ErrForeign, `begins with ""`},
		{"PK\x03\x04 and so on, a long text", backup.ErrForeign, `begins with "PK`},
		{"Sequitur backup, format 6\n", backup.ErrNewer, "format 6, this release reads format 5"},
		{"Sequitur backup, format x\n", backup.ErrForeign, "first line"},
		{"Sequitur backup, format 1\n\xFF\xFF\xFF\xFFh", backup.ErrDamaged, "4294967295 bytes"},
		{"Sequitur backup, format 1\n\x00\x00", backup.ErrDamaged, "ends after 0 entries"},
	} {
		if _, _, err := decode([]byte(test.text)); !errors.Is(err, test.want) || !strings.Contains(err.Error(), test.say) {
			t.Errorf("%q: %v", test.text, err)
		}
	}
	if _, err := backup.NewReader(brokenReader{}); !errors.Is(err, io.ErrClosedPipe) || known(err) {
		t.Errorf("a reader that fails: %v", err)
	}
}

type brokenReader struct{}

func (brokenReader) Read([]byte) (int, error) { return 0, io.ErrClosedPipe }
