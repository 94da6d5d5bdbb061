package recording_test

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/klauspost/compress/s2"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/recording"
	_ "github.com/sequitur-kv/sequitur/internal/test/seeded"
)

// recordedNode is a single-node cluster that is being recorded. It runs in a synctest bubble, where time stands still
// during IO, so that a busy machine cannot cause the timeouts for a slow disk.
type recordedNode struct {
	t       *testing.T
	file    *recording.File
	machine *core.Machine
	output  core.Output
	now     time.Duration
	durable core.Position
	records []core.Record
	noise   uint32
}

func header(hidden bool) recording.Header {
	return recording.Header{
		Machine: core.Config{Address: "a:1", View: []string{"a:1"}, ShardCount: 1, Entropy: [32]byte{1}}, Time: time.Unix(1_700_000_000, 0).UTC(),
		Program: "v1", Hidden: hidden,
	}
}

func newRecordedNode(t *testing.T, dir string, maxBytes int64, h recording.Header) *recordedNode {
	t.Helper()
	file, err := recording.Create(dir, maxBytes, h, nil)
	if err != nil {
		t.Fatal(err)
	}
	machine, err := core.New(h.Machine, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	n := &recordedNode{t: t, file: file, machine: machine}
	for range 10 {
		n.step(core.Input{Kind: core.InputWake})
	}
	if obstacle := machine.NotServingReason(); obstacle != "" {
		t.Fatal(obstacle)
	}
	return n
}

func (n *recordedNode) step(in core.Input) {
	n.now += 300 * time.Millisecond
	in.Mono, in.Wall, in.Durable = n.now, 1_700_000_000_000+n.now.Milliseconds(), n.durable
	n.file.RecordInput(&in)
	n.machine.Step(in, &n.output)
	n.file.RecordOutput(&n.output, n.machine.Applied())
	n.durable = n.output.Position
	n.records = append(n.records, n.output.Records...)
	synctest.Wait() // for the writer, whose queue could otherwise overflow
}

// putNoise writes a value that cannot be compressed.
func (n *recordedNode) putNoise(id core.RequestID) {
	value := make([]byte, 2000)
	for i := range value {
		n.noise = n.noise*1664525 + 1013904223
		value[i] = byte(n.noise >> 24)
	}
	n.step(core.Input{Kind: core.InputRequest, Request: core.Request{ID: id, Op: wire.OpPut, Key: "k", Value: value}})
}

func (n *recordedNode) close() {
	if err := n.file.Close(); err != nil {
		n.t.Fatal(err)
	}
}

// replay replays data to the end, and returns the player and the final error.
func replay(t *testing.T, data []byte) (*recording.Replayer, error) {
	t.Helper()
	p, err := recording.NewReplayer(bytes.NewReader(data))
	for err == nil {
		if err = p.Next(); err == nil {
			err = p.Step()
		}
	}
	return p, err
}

func read(t *testing.T, path string) []byte {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// TestReplay records and replays a machine, and then a second one that starts from the first one's stored
// records.
func TestReplay(t *testing.T) { synctest.Test(t, testReplay) }

func testReplay(t *testing.T) {
	for _, hidden := range []bool{false, true} {
		dir := t.TempDir()
		n := newRecordedNode(t, dir, 1<<20, header(hidden))
		n.step(core.Input{Kind: core.InputRequest, Request: core.Request{ID: 1, Op: wire.OpPut, Key: "k", Value: []byte(`"secret"`)}})
		n.file.RecordRequestName(1, "mine")
		n.step(core.Input{Kind: core.InputRequest, Request: core.Request{ID: 2, Op: wire.OpGet, Key: "k"}})
		n.step(core.Input{Kind: core.InputStop})
		n.close()

		data := read(t, n.file.Path())
		p, err := replay(t, data)
		if !errors.Is(err, io.EOF) || p.Number != 13 || p.Digests < 3 || p.End != "the node was stopped" {
			t.Fatalf("%v after %d inputs with %d digests: %s", err, p.Number, p.Digests, p.End)
		}
		value := `"secret"`
		if hidden {
			value = `"xxxxxx"`
		}
		if v := p.Machine.Lookup("k"); v == nil || string(v.Value) != value {
			t.Errorf("the replayed machine has %v, want %s", v, value)
		}
		if ids, err := recording.FindRequestsByName(bytes.NewReader(data), "mine"); err != nil || len(ids) != 1 || ids[0] != 1 {
			t.Errorf("%v %v", ids, err)
		}

		h := header(hidden)
		h.Position, h.Machine.Entropy, h.Time = n.durable, [32]byte{2}, h.Time.Add(time.Hour)
		file, err := recording.Create(dir, 1<<20, h, n.records)
		if err != nil {
			t.Fatal(err)
		}
		if err := file.Close(); err != nil {
			t.Fatal(err)
		}
		p, err = replay(t, read(t, file.Path()))
		if v := p.Machine.Lookup("k"); !errors.Is(err, io.EOF) || v == nil || string(v.Value) != value {
			t.Errorf("%v, and after a restart it has %v, want %s", err, v, value)
		}
	}
}

// TestHiddenRecords checks the redaction of initial records: a stored set, and the idempotency record of a write that
// saw the set.
func TestHiddenRecords(t *testing.T) { synctest.Test(t, testHiddenRecords) }

func testHiddenRecords(t *testing.T) {
	n := newRecordedNode(t, t.TempDir(), 1<<20, header(false))
	for i, change := range []wire.Change{{Key: "k", Action: wire.Amend, Insert: [][]byte{[]byte(`"secret"`)}}, {Key: "k", Action: wire.Add}} {
		write := wire.AppendWrite(nil, &wire.Write{ID: strings.Repeat("i", i+1), Changes: []wire.Change{change}})
		n.step(core.Input{Kind: core.InputRequest, Request: core.Request{ID: core.RequestID(i + 1), Op: wire.OpChange, Value: write}})
		n.step(core.Input{Kind: core.InputWake})
	}
	n.close()
	for _, hidden := range []bool{false, true} {
		var text []byte
		_, err := recording.NewWriter(header(hidden), n.records, func(block []byte) []byte {
			text = append(text, block...)
			return block
		})
		if found := bytes.Count(text, []byte("secret")); err != nil || hidden && found > 0 || !hidden && found < 3 {
			t.Errorf("hidden %t: the value stands there %d times; %v", hidden, found, err)
		}
	}
}

// TestAnotherMachine checks that replaying into a differently configured machine returns ErrDiverged.
func TestAnotherMachine(t *testing.T) { synctest.Test(t, testAnotherMachine) }

func testAnotherMachine(t *testing.T) {
	n := newRecordedNode(t, t.TempDir(), 1<<20, header(false))
	other := header(false)
	other.Machine.Entropy[0]++ // only in the recorded header
	file, err := recording.Create(t.TempDir(), 1<<20, other, nil)
	if err != nil {
		t.Fatal(err)
	}
	first := n.file
	n.file = file
	if n.machine, err = core.New(header(false).Machine, nil, 0); err != nil {
		t.Fatal(err)
	}
	n.durable = 0
	for range 10 {
		n.step(core.Input{Kind: core.InputWake})
	}
	n.close()
	n.file = first
	n.close()
	if _, err := replay(t, read(t, file.Path())); !errors.Is(err, recording.ErrDiverged) || !strings.Contains(err.Error(), "recorded by v1") {
		t.Error(err)
	}
}

// TestTruncation truncates a recording at many offsets, as killing the process does, and also corrupts it.
func TestTruncation(t *testing.T) { synctest.Test(t, testTruncation) }

func testTruncation(t *testing.T) {
	n := newRecordedNode(t, t.TempDir(), 4<<20, header(false))
	for id := range core.RequestID(300) {
		n.putNoise(id + 1)
	}
	n.close()
	data := read(t, n.file.Path())
	ended := 0
	for size := 0; size < len(data); size += 1 + size/20 {
		p, err := replay(t, data[:size])
		switch {
		case errors.Is(err, io.EOF) && strings.Contains(p.End, "killed"):
			if p.Number > 10 {
				ended++
			}
		case errors.Is(err, recording.ErrNotRecording), errors.Is(err, recording.ErrDamaged):
		default:
			t.Errorf("%d bytes: %v", size, err)
		}
	}
	if ended == 0 {
		t.Error("no cut recording was replayed")
	}
	for size := len(data) / 2; size < len(data); size += len(data) / 7 { // ext4 leaves zeros after a power loss
		p, err := replay(t, append(bytes.Clone(data[:size]), make([]byte, 5000)...))
		if !errors.Is(err, io.EOF) || !strings.Contains(p.End, "zeros") || p.Number < 100 {
			t.Errorf("%d bytes, then zeros: %v", size, err)
		}
	}
	for _, data := range [][]byte{nil, make([]byte, 5000)} {
		if _, err := replay(t, data); !errors.Is(err, recording.ErrDamaged) || !strings.Contains(err.Error(), "lost power") {
			t.Error(err)
		}
	}
	damaged := bytes.Clone(data)
	damaged[len(damaged)/2] ^= 1
	if _, err := replay(t, damaged); !errors.Is(err, recording.ErrDamaged) {
		t.Error(err)
	}
}

// TestRoom exceeds the size limit in several consecutive recordings.
func TestRoom(t *testing.T) { synctest.Test(t, testRoom) }

func testRoom(t *testing.T) {
	dir := t.TempDir()
	const maxBytes = 64 << 10
	for boot := range 4 {
		h := header(false)
		h.Time = h.Time.Add(time.Duration(boot) * time.Hour)
		n := newRecordedNode(t, dir, maxBytes, h)
		for id := core.RequestID(1); n.file.Err() == nil; id++ {
			n.putNoise(id)
		}
		if err := n.file.Close(); err == nil || !strings.Contains(err.Error(), "reached its size limit") {
			t.Fatal(err)
		}
		if p, err := replay(t, read(t, n.file.Path())); !errors.Is(err, io.EOF) || !strings.Contains(p.End, "reached its size limit") {
			t.Errorf("%v: %s", err, p.End)
		}
	}
	entries, err := os.ReadDir(dir)
	if err != nil || len(entries) != 2 {
		t.Errorf("%d recordings are left, %v", len(entries), err)
	}
}

// TestGone deletes the directory while a machine is recorded.
func TestGone(t *testing.T) { synctest.Test(t, testGone) }

func testGone(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "recordings")
	n := newRecordedNode(t, dir, 1<<20, header(false))
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	for range 10 { // enough for a block
		n.step(core.Input{Kind: core.InputWake})
	}
	if n.file.Err() == nil {
		t.Error("the writer has not noticed the deletion")
	}
	if err := n.file.Close(); !errors.Is(err, recording.ErrFileRemoved) {
		t.Error(err)
	}
}

// TestWholeInput checks that every field of an input survives a round trip.
func TestWholeInput(t *testing.T) { synctest.Test(t, testWholeInput) }

func testWholeInput(t *testing.T) {
	request := core.Request{}
	for i := range reflect.TypeFor[core.Request]().NumField() {
		switch field := reflect.ValueOf(&request).Elem().Field(i); field.Kind() {
		case reflect.String:
			field.SetString("text")
		case reflect.Slice:
			field.SetBytes([]byte("bytes"))
		case reflect.Struct:
			field.Set(reflect.ValueOf(core.Condition{Asked: true, Not: true, Tags: []wire.Tag{{1}, {2}}}))
		case reflect.Bool:
			field.SetBool(true)
		case reflect.Int:
			field.SetInt(int64(i) + 1)
		default:
			field.SetUint(uint64(i) + 1)
		}
	}
	n := newRecordedNode(t, t.TempDir(), 1<<20, header(false))
	in := core.Input{Kind: core.InputRequest, Full: true, Snapshotting: true, Memory: core.MemoryFull, Records: core.RecordsFull, Disk: core.DiskScarce,
		OverShare: core.AccountPressure{Account: 7, Level: core.RecordsShort}, UnsentReplyBytes: 300,
		StoreBytes: 5000, ValueBytes: 400, Request: request}
	n.step(core.Input{Kind: core.InputStop})
	n.step(in)
	n.close()
	p, err := replay(t, read(t, n.file.Path()))
	if !errors.Is(err, io.EOF) {
		t.Fatal(err)
	}
	in.Mono, in.Wall, in.Durable = n.now, 1_700_000_000_000+n.now.Milliseconds(), p.Input.Durable
	if difference := cmp.Diff(in, p.Input); difference != "" {
		t.Error(difference)
	}
}

// TestHeaderOfEarlierRelease opens a recording whose header lacks limits that were added later.
func TestHeaderOfEarlierRelease(t *testing.T) {
	const text = `{"Machine":{"Address":"a:1","View":["a:1"],"ShardCount":1,` +
		`"Limits":{"Growth":0,"Entries":8,"Counters":0,"Executed":0,"AdminRequests":0,"Changes":0}},"Program":"0.3.0"}`
	item := append(append(codec.AppendUint(nil, uint64(len(text))), 'h'), text...)
	file := bytes.NewBufferString("Sequitur recording, format 1\n")
	compressed := s2.NewWriter(file)
	_, err := compressed.Write(item)
	if err := errors.Join(err, compressed.Close()); err != nil {
		t.Fatal(err)
	}
	p, err := replay(t, file.Bytes())
	if !errors.Is(err, io.EOF) {
		t.Fatal(err)
	}
	if got := p.Header.Machine.Limits; got != (core.Limits{Entries: 8}) {
		t.Errorf("the limits are %+v", got)
	}
}
