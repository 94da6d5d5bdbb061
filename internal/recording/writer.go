package recording

import (
	"cmp"
	"encoding/json"
	"fmt"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/wire"
)

const (
	blockSize     = 64 << 10    // a block is emitted when it reaches this size
	blockInterval = time.Second // or this long after the previous one
)

// Writer encodes the inputs of a node's state machine, and digests of its outputs, into the blocks of a recording. Its
// methods must be called in the order of the events.
type Writer struct {
	emit      func(block []byte) (next []byte) // consumes a block and returns a buffer for the next
	mask      hidden.Mask                      // nil unless values are redacted
	budget    budgetFields
	block     []byte
	item      []byte
	last      previousInputFields // from the previous input
	lastFlush time.Duration
	digest    outputDigest
	applied   causal.Coverage // applied vector after the last step
}

// previousInputFields holds fields of the previously recorded input. The same fields of the next input are encoded as
// differences from them.
type previousInputFields struct {
	wall    int64
	mono    time.Duration
	durable core.Position
}

// budgetFields holds StoreBytes and ValueBytes of the latest input.
type budgetFields struct{ store, values int }

// NewWriter starts a recording of the machine that core.New creates from header and records. It passes each block to
// emit, which returns a buffer for the next one.
func NewWriter(header Header, records []core.Record, emit func(block []byte) (next []byte)) (*Writer, error) {
	w := &Writer{emit: emit}
	if header.Hidden {
		w.mask = newMask(header.Machine)
	}
	header.Records = len(records)
	header.Machine.MaxRelease = cmp.Or(header.Machine.MaxRelease, release.Formats)
	text, err := json.Marshal(header)
	if err != nil {
		return nil, fmt.Errorf("recording: %w", err)
	}
	w.appendItem(headerItem, text)
	for i := range records {
		w.appendItem(recordItem, w.appendRecord(w.item[:0], records[i]))
		if len(w.block) >= blockSize {
			w.Flush()
		}
	}
	w.Flush()
	return w, nil
}

// Redacts reports whether the recording omits values. Inputs must then pass through core.Machine.PrepareRedaction.
func (w *Writer) Redacts() bool { return w.mask != nil }

func (w *Writer) appendRecord(b []byte, record core.Record) []byte {
	if w.Redacts() {
		record = record.RedactValues(w.mask)
	}
	return codec.AppendBytes(codec.AppendBytes(b, record.Key), record.Value)
}

// appendItem adds one item of the recording, such as an input or a digest, to the block of bytes that is emitted next.
// payload may alias w.item.
func (w *Writer) appendItem(kind byte, payload []byte) {
	w.block = codec.AppendUint(w.block, uint64(len(payload)))
	w.block = append(append(w.block, kind), payload...)
	w.item = payload[:0]
}

// Flush passes the buffered items, if there are any, to the emit function as one block.
func (w *Writer) Flush() {
	if len(w.block) > 0 {
		w.block = w.emit(w.block)[:0]
	}
}

// Bit layout of the first byte of an encoded input. It holds the kind of the input, and flags for a full disk, low
// memory and a snapshot in progress.
const (
	inputDiskFull     = 1 << 7
	memoryShift       = 5
	inputSnapshotting = 1 << 4
	inputRecords      = 1 << 3           // a byte with the levels of Input.Records, OverShare and Disk follows
	kindMask          = inputRecords - 1 // core.InputLoaded, the eighth kind, is encoded as zero

	shareShift       = 2 // in that second byte
	diskShift        = 4
	hasUnsentReplies = 1 << 7
)

// RecordInput records an input. Call it before the machine's step, so that an input that causes a panic is recorded
// too.
func (w *Writer) RecordInput(in *core.Input) {
	w.recordBudget(budgetFields{store: in.StoreBytes, values: in.ValueBytes})
	first := byte(in.Kind)&kindMask | byte(in.Memory)<<memoryShift
	if in.Snapshotting {
		first |= inputSnapshotting
	}
	if in.Full {
		first |= inputDiskFull
	}
	b := append(w.item[:0], first)
	second := byte(in.Records) | byte(in.OverShare.Level)<<shareShift | byte(in.Disk)<<diskShift
	if in.UnsentReplyBytes != 0 {
		second |= hasUnsentReplies
	}
	if second != 0 {
		b = append(w.item[:0], first|inputRecords, second)
	}
	if in.OverShare.Level != core.RecordsFree {
		b = codec.AppendUint(b, uint64(in.OverShare.Account))
	}
	if in.UnsentReplyBytes != 0 {
		b = codec.AppendUint(b, uint64(in.UnsentReplyBytes))
	}
	b = codec.AppendUint(b, uint64(in.Mono-w.last.mono))
	b = codec.AppendUint(b, zigzag(in.Wall-w.last.wall))
	b = codec.AppendUint(b, zigzag(int64(in.Durable-w.last.durable)))
	w.last = previousInputFields{wall: in.Wall, mono: in.Mono, durable: in.Durable}
	switch in.Kind {
	case core.InputWake, core.InputStop, core.InputStartImports, core.InputVerify:
	case core.InputLoaded:
		b = codec.AppendUint(b, in.Load.ID)
		for _, record := range in.Load.Records {
			b = w.appendRecord(b, record)
		}
	case core.InputCancel:
		b = codec.AppendUint(b, uint64(in.Request.ID))
	case core.InputRequest:
		r := in.Request
		if w.Redacts() {
			r.Value = w.mask.Request(r.Op, r.Value)
		}
		b = appendRequest(b, &r)
	case core.InputMessage:
		message := in.Message
		if w.Redacts() {
			message = redactMessage(w.mask, message)
		}
		b = wire.Append(b, message)
	}
	w.appendItem(inputItem, b)
}

// recordBudget records how the budget differs from that of the previous input, if it does.
func (w *Writer) recordBudget(next budgetFields) {
	if next == w.budget {
		return
	}
	b := codec.AppendInt(w.item[:0], int64(next.store-w.budget.store))
	b = codec.AppendInt(b, int64(next.values-w.budget.values))
	w.appendItem(budgetItem, b)
	w.budget = next
}

// appendRequest appends the encoding of a client request.
func appendRequest(b []byte, r *core.Request) []byte {
	b = codec.AppendUint(b, uint64(r.ID))
	copies := byte(r.Copies)
	if r.If.Asked {
		copies |= conditionalFlag
	}
	if r.Quorum {
		copies |= quorumFlag
	}
	b = append(b, byte(r.Op), copies)
	b = codec.AppendString(b, r.Key)
	b = codec.AppendBytes(b, r.Value)
	b = codec.AppendString(b, r.Tokens)
	b = codec.AppendUint(b, uint64(r.Shard))
	b = codec.AppendString(b, r.Member)
	b = codec.AppendUint(b, uint64(r.Count))
	b = codec.AppendUint(b, uint64(r.TTL))
	if r.If.Asked {
		b = wire.AppendCondition(b, &r.If)
	}
	return b
}

// conditionalFlag marks a recorded request as a conditional write, whose condition follows it. The flag shares a byte
// with the request's Copies field. Releases without conditional writes reject a recording that has it.
const conditionalFlag = 0x80

// quorumFlag marks a recorded request as a quorum read, in the same byte.
const quorumFlag = 0x40

// zigzag maps integers near zero, of either sign, to small unsigned ones.
func zigzag(n int64) uint64 { return uint64(n)<<1 ^ uint64(n>>63) }

// unzigzag is the inverse of zigzag.
func unzigzag(n uint64) int64 { return int64(n>>1) ^ -int64(n&1) }

// RecordOutput records the state machine's output for one input. applied holds the version vectors of the writes that
// it has applied so far.
func (w *Writer) RecordOutput(out *core.Output, applied causal.Coverage) {
	w.digest.addOutput(out)
	w.applied = applied
	if len(w.block) >= blockSize || w.last.mono-w.lastFlush >= blockInterval {
		w.writeDigest()
		w.lastFlush = w.last.mono
		w.Flush()
	}
}

// writeDigest writes the digest of all outputs so far.
func (w *Writer) writeDigest() {
	if w.last.mono == 0 {
		return // no input yet
	}
	w.appendItem(digestItem, codec.AppendFixed64(w.item[:0], w.digest.hashWithVersionVectors(w.applied)))
}

// RecordRequestName records that the state machine request with the given id belongs to the client request called name
// (its X-Request-Id), so that FindRequestsByName can find it.
func (w *Writer) RecordRequestName(id core.RequestID, name string) {
	w.appendItem(nameItem, codec.AppendString(codec.AppendUint(w.item[:0], uint64(id)), name))
}

// RecordEnd records why the recording ends, and flushes.
func (w *Writer) RecordEnd(why string) {
	w.appendItem(endItem, []byte(why))
	w.Flush()
}
