package recording

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"runtime/debug"
	"time"

	"github.com/klauspost/compress/s2"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/migrate"
)

// maxItemBytes is the maximum size of one item in a recording. It limits the memory that a corrupt length field can
// make the reader allocate. Messages between nodes are smaller.
const maxItemBytes = 128 << 20

// Replayer replays a recording: it passes the recorded inputs of a node to a new state machine.
type Replayer struct {
	Header  Header
	Machine *core.Machine
	Number  uint64 // sequence number of the last input read, starting at 1
	Input   core.Input
	Output  core.Output
	Digests uint64 // number of recorded output digests that the replay has matched

	// Obsolete is the name of the last input if that is a message with no equivalent in this release, and otherwise "".
	// The machine never sees such a message: Input is a wake-up at the time of its arrival.
	Obsolete string

	// End is the reason why the recording ends. It is set when Next returns io.EOF.
	End string

	items  itemReader
	last   previousInputFields
	budget budgetFields
	digest outputDigest
}

// NewReplayer reads the initial state of a recording and creates the machine. It returns ErrNotRecording, ErrDamaged,
// or an error from core.New.
func NewReplayer(r io.Reader) (*Replayer, error) {
	items, header, err := readHeader(r)
	if err != nil {
		return nil, err
	}
	p := &Replayer{items: items, Header: header}
	records := make([]core.Record, 0, min(header.Records, 1<<20))
	for range header.Records {
		kind, payload, err := p.items.next()
		if err != nil || kind != recordItem {
			return nil, fmt.Errorf("%w: it ends before its first input", ErrDamaged)
		}
		r := codec.NewReader(bytes.Clone(payload))
		record := core.Record{Key: r.Bytes(), Value: r.Bytes()}
		if r.Close() != nil {
			return nil, fmt.Errorf("%w: record %d of the node's initial state is malformed", ErrDamaged, len(records)+1)
		}
		records = append(records, record)
	}
	migrate.Records(records, header.Time.UnixMilli()) // only the recording release repeats the outputs, but any lists the inputs
	p.Machine, err = core.New(header.Machine, records, header.Position)
	return p, err
}

// readHeader checks that r is a recording and reads its header. It returns a reader for the items that follow.
func readHeader(r io.Reader) (itemReader, Header, error) {
	begin := make([]byte, len(magic))
	if _, err := io.ReadFull(r, begin); err != nil || string(begin) != magic {
		if len(bytes.Trim(begin, "\x00")) == 0 {
			return itemReader{}, Header{}, fmt.Errorf("%w: it is empty or all zeros; the process ended or the host lost power before any data reached the disk", ErrDamaged)
		}
		return itemReader{}, Header{}, ErrNotRecording
	}
	var header Header
	source := &truncationDetectingReader{Reader: r}
	items := itemReader{reader: bufio.NewReaderSize(s2.NewReader(source), 64<<10), source: source}
	kind, payload, err := items.next()
	if err != nil || kind != headerItem || json.Unmarshal(payload, &header) != nil {
		return items, header, fmt.Errorf("%w: its header is missing", ErrDamaged)
	}
	return items, header, nil
}

// PanicError is the error returned when the machine panics during a replay.
type PanicError struct {
	Value any
	Stack []byte
}

func (p *PanicError) Error() string { return fmt.Sprintf("the state machine panicked: %v", p.Value) }

// Next reads the next input into p.Input. It returns io.EOF at the end, or an error that wraps ErrDamaged or
// ErrDiverged.
func (p *Replayer) Next() (err error) {
	for {
		kind, payload, err := p.items.next()
		switch {
		case err != nil && p.items.source.endsInZeros():
			p.End = "the rest of the file is zeros: the host lost power before more data reached the disk"
			return io.EOF
		case err != nil && p.items.source.ended:
			p.End = "the process was killed, or is still running"
			return io.EOF
		case err != nil:
			return fmt.Errorf("%w: after input %d: %w", ErrDamaged, p.Number, err)
		}
		switch kind {
		case endItem:
			p.End = string(payload)
			return io.EOF
		case digestItem:
			r := codec.NewReader(payload)
			if r.Fixed64() != p.digest.hashWithVersionVectors(p.Machine.Applied()) {
				return p.divergedError()
			}
			p.Digests++
		case budgetItem:
			r := codec.NewReader(payload)
			p.budget.store += int(r.Int())
			p.budget.values += int(r.Int())
			if r.Close() != nil {
				return fmt.Errorf("%w: the budget of input %d is malformed", ErrDamaged, p.Number+1)
			}
		case inputItem:
			if err := p.decodeInput(payload); err != nil {
				return fmt.Errorf("%w: recorded input %d is malformed", ErrDamaged, p.Number+1)
			}
			p.Number++
			return nil
		}
	}
}

// divergedError returns the error for a digest that does not match, with its likely causes.
func (p *Replayer) divergedError() error {
	advice := fmt.Sprintf("the file was recorded by %s, so replay it with that version", p.Header.Program)
	if p.Header.Hidden {
		advice += ". Its values are redacted, which can also change the outputs"
	}
	return fmt.Errorf("%w: the outputs differ before input %d; %s", ErrDiverged, p.Number+1, advice)
}

// Step passes p.Input to the state machine. If the state machine panics, Step returns a *PanicError; it returns no
// other errors.
func (p *Replayer) Step() (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = &PanicError{value, debug.Stack()}
		}
	}()
	p.Machine.Step(p.Input, &p.Output)
	p.digest.addOutput(&p.Output)
	return nil
}

// decodeInput decodes an input that Writer.RecordInput encoded, into p.Input.
func (p *Replayer) decodeInput(payload []byte) error {
	r := codec.NewReader(payload)
	first := r.Byte()
	second := byte(0)
	if first&inputRecords != 0 {
		second = r.Byte()
	}
	share := core.AccountPressure{Level: core.RecordPressure(second % (1 << diskShift) >> shareShift)}
	if share.Level != core.RecordsFree {
		share.Account = store.Account(r.Uint())
	}
	unsent := 0
	if second&hasUnsentReplies != 0 {
		unsent = int(r.Uint())
	}
	p.last.mono += time.Duration(r.Uint())
	p.last.wall += unzigzag(r.Uint())
	p.last.durable += core.Position(unzigzag(r.Uint()))
	p.Input = core.Input{
		Kind:             cmp.Or(core.InputKind(first&kindMask), core.InputLoaded),
		Full:             first&inputDiskFull != 0,
		Memory:           core.MemoryPressure(first &^ inputDiskFull >> memoryShift),
		Snapshotting:     first&inputSnapshotting != 0,
		Records:          core.RecordPressure(second % (1 << shareShift)),
		Disk:             core.DiskPressure(second &^ hasUnsentReplies >> diskShift),
		Wall:             p.last.wall,
		Mono:             p.last.mono,
		Durable:          p.last.durable,
		OverShare:        share,
		UnsentReplyBytes: unsent,
		StoreBytes:       p.budget.store,
		ValueBytes:       p.budget.values,
	}
	p.Obsolete = ""
	switch p.Input.Kind {
	case core.InputWake, core.InputStop, core.InputStartImports, core.InputVerify:
	case core.InputLoaded:
		p.Input.Load = readLoad(&r)
	case core.InputCancel:
		p.Input.Request.ID = core.RequestID(r.Uint())
	case core.InputRequest:
		p.Input.Request = readRequest(&r)
	case core.InputMessage:
		message, err := migrate.Message(r.Raw(r.Remaining()))
		if name, ok := errors.AsType[migrate.ObsoleteError](err); ok {
			p.Input.Kind = core.InputWake
			p.Obsolete = string(name)
		} else if err != nil {
			return err
		}
		p.Input.Message = message
	default:
		r.Fail()
	}
	return r.Close()
}

// readLoad decodes the result of a load, which ends its input.
func readLoad(r *codec.Reader) *core.Load {
	load := &core.Load{ID: r.Uint()}
	for r.Remaining() > 0 && r.Err() == nil {
		key := bytes.Clone(r.Bytes())
		value := append([]byte(nil), r.Bytes()...) // nil if the read has failed
		load.Records = append(load.Records, core.Record{Key: key, Value: value})
	}
	return load
}

// readRequest decodes a client request that appendRequest encoded.
func readRequest(r *codec.Reader) core.Request {
	request := core.Request{
		ID: core.RequestID(r.Uint()), Op: core.Op(r.Byte()), Copies: core.WriteConcern(r.Byte()),
		Key: r.String(), Value: bytes.Clone(r.Bytes()), Tokens: r.String(),
		Shard: shard.ID(r.UintMax(math.MaxUint32)), Member: r.String(), Count: int(r.UintMax(math.MaxInt32)), TTL: uint32(r.UintMax(math.MaxUint32)),
	}
	request.Quorum, request.Copies = request.Copies&quorumFlag != 0, request.Copies&^quorumFlag
	if request.Copies&conditionalFlag != 0 {
		request.Copies &^= conditionalFlag
		request.If = wire.ReadCondition(r)
	}
	return request
}

// FindRequestsByName returns the IDs of the recorded state machine requests that belong to the client request with the
// given name, its X-Request-Id; see Writer.RecordRequestName.
func FindRequestsByName(r io.Reader, name string) (ids []core.RequestID, err error) {
	items, _, err := readHeader(r)
	for err == nil {
		var kind byte
		var payload []byte
		if kind, payload, err = items.next(); err != nil || kind != nameItem {
			continue
		}
		r := codec.NewReader(payload)
		if id := core.RequestID(r.Uint()); r.String() == name {
			ids = append(ids, id)
		}
	}
	if errors.Is(err, ErrNotRecording) || errors.Is(err, ErrDamaged) {
		return nil, err
	}
	return ids, nil // a recording may be truncated anywhere
}

// itemReader reads the items of a recording one at a time.
type itemReader struct {
	reader *bufio.Reader
	source *truncationDetectingReader
	buf    []byte
}

// truncationDetectingReader reads a recording file and tracks whether it has reached the end and how many zero bytes it
// has last read. This tells a corrupt file from one that is merely truncated, or ends in zeros after a power loss.
type truncationDetectingReader struct {
	io.Reader
	ended      bool
	read       int64
	nonZeroEnd int64 // offset after the last nonzero byte
}

func (s *truncationDetectingReader) Read(b []byte) (int, error) {
	n, err := s.Reader.Read(b)
	if text := bytes.TrimRight(b[:n], "\x00"); len(text) > 0 {
		s.nonZeroEnd = s.read + int64(len(text))
	}
	s.read += int64(n)
	s.ended = s.ended || errors.Is(err, io.EOF)
	return n, err
}

// endsInZeros reports whether the file has only zeros from the point where reading failed. A few trailing zeros occur
// by chance and do not count.
func (s *truncationDetectingReader) endsInZeros() bool {
	const few = 8
	failed := s.read
	rest := *s
	_, err := io.Copy(io.Discard, &rest)
	return err == nil && rest.nonZeroEnd <= failed && rest.read-rest.nonZeroEnd >= few
}

// next reads the next item of the recording, and returns its kind and payload. The payload is valid until the next
// call.
func (i *itemReader) next() (kind byte, payload []byte, err error) {
	size, err := binary.ReadUvarint(i.reader)
	if err != nil {
		return 0, nil, err
	}
	if size > maxItemBytes {
		return 0, nil, fmt.Errorf("an item of the recording has %d bytes, but the limit is %d", size, maxItemBytes)
	}
	if kind, err = i.reader.ReadByte(); err != nil {
		return 0, nil, err
	}
	if uint64(cap(i.buf)) < size {
		i.buf = make([]byte, size)
	}
	payload = i.buf[:size]
	if _, err = io.ReadFull(i.reader, payload); err != nil {
		return 0, nil, err
	}
	return kind, payload, nil
}
