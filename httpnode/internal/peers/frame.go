package peers

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync"

	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/budget"
)

// A body is a group of messages that is sent as one HTTP chunk. It consists of frames, each of which is a 4-byte
// big-endian length followed by one encoded message.
const (
	frameHeader  = 4
	maxFrame     = 64 << 20 // bytes; far above any message that the machine sends
	maxBodyBytes = 1 << 20  // no more frames are added to a body of this size
)

var (
	errFrame = errors.New("peers: malformed frame from a peer")

	// ErrBusy is returned when a frame does not fit into the memory budget of the Receiver.
	ErrBusy = errors.New("peers: too many large frames are in progress; try again later")
)

// AppendFrame appends message to buf as one length-prefixed frame. If the message is too large to send, it returns buf
// unchanged and false.
func AppendFrame(buf []byte, message *wire.Message) (_ []byte, ok bool) {
	start := len(buf)
	buf = wire.Append(append(buf, 0, 0, 0, 0), message)
	size := len(buf) - start - frameHeader
	if size > maxFrame {
		return buf[:start], false
	}
	binary.BigEndian.PutUint32(buf[start:], uint32(size))
	return buf, true
}

// isLargeReply reports whether q is sent as a body of its own, without copying its value.
func (q queuedMessage) isLargeReply() bool {
	return q.message.CopiedBytes() > maxBodyBytes && q.size < maxFrame-maxBodyBytes // the size is an estimate
}

// frameInParts returns the frame of a large reply, in parts that share memory with it.
func frameInParts(message *wire.Message) [][]byte {
	head, value, tail := wire.AppendShared(make([]byte, frameHeader), message)
	binary.BigEndian.PutUint32(head, uint32(len(head)+len(value)+len(tail)-frameHeader))
	return [][]byte{head, value, tail}
}

// frameReader reads the frames of a request body.
type frameReader struct {
	reader *bufio.Reader
	large  *bytes.Buffer // holds a frame that was not fully buffered; may be nil
	held   int64         // bytes reserved from the frame budget
}

// frameBufferSize is the size of a frameReader's read buffer. It is small because every open request holds one.
const frameBufferSize = 4 << 10

// maxPooledFrame is the capacity of the largest frame buffer that is reused. It fits a part of a state transfer, which
// may exceed 1 MiB, in a buffer that has grown by doubling.
const maxPooledFrame = 4 << 20

var (
	frameReaderPool = sync.Pool{New: func() any { return &frameReader{reader: bufio.NewReaderSize(nil, frameBufferSize)} }}
	largePool       = sync.Pool{New: func() any { return new(bytes.Buffer) }}
)

// releaseMemory returns the memory of the frames read so far to the budget b, and the large-frame buffer to its pool.
func (f *frameReader) releaseMemory(b *budget.Budget) {
	b.ReleaseReserved(&f.held)
	if f.large != nil && f.large.Cap() <= maxPooledFrame {
		largePool.Put(f.large)
	}
	f.large = nil
}

// hasBufferedFrame reports whether the next frame is fully buffered, so that readFrame will not block.
func (f *frameReader) hasBufferedFrame() bool {
	if f.reader.Buffered() < frameHeader {
		return false
	}
	header, _ := f.reader.Peek(frameHeader)
	return int64(f.reader.Buffered()-frameHeader) >= int64(binary.BigEndian.Uint32(header))
}

// readFrame reads one frame, which is valid until the next call. It returns io.EOF at the end of the body, errFrame for
// a malformed or truncated frame, ErrBusy if allow rejects the frame's size, and the reader's error on a timeout.
func (f *frameReader) readFrame(allow func(size int64) bool) ([]byte, error) {
	header, err := f.reader.Peek(frameHeader)
	switch {
	case errors.Is(err, io.EOF) && len(header) == 0:
		return nil, io.EOF
	case err != nil:
		return nil, incompleteFrameError(err)
	}
	size := int64(binary.BigEndian.Uint32(header))
	if size > maxFrame {
		return nil, errFrame
	}
	whole := f.hasBufferedFrame()
	if !allow(size) {
		return nil, ErrBusy
	}
	_, _ = f.reader.Discard(frameHeader) // cannot fail after Peek
	if whole {
		frame, _ := f.reader.Peek(int(size))
		_, _ = f.reader.Discard(int(size)) // frame stays valid until the next read
		return frame, nil
	}
	if f.large == nil {
		f.large = largePool.Get().(*bytes.Buffer)
	}
	f.large.Reset()
	// The buffer gets its full size only after the first part has arrived, so a length prefix alone allocates nothing.
	const firstPart = maxPooledFrame / 4
	copied, err := io.CopyN(f.large, f.reader, min(size, firstPart))
	if err == nil && copied < size {
		f.large.Grow(int(size-copied) + bytes.MinRead) // further doubling would allocate up to four times the size
		_, err = io.CopyN(f.large, f.reader, size-copied)
	}
	if err != nil {
		return nil, incompleteFrameError(err)
	}
	return f.large.Bytes(), nil
}

// decode decodes the frame that readFrame has returned. If its buffer is too large to reuse, the message may keep it.
func (f *frameReader) decode(frame []byte) (*wire.Message, error) {
	if len(frame) <= maxPooledFrame {
		return wire.Decode(frame)
	}
	f.large = nil
	return wire.DecodeShared(frame)
}

// incompleteFrameError returns the error that readFrame reports when the reader fails in the middle of a frame.
func incompleteFrameError(err error) error {
	if isTimeout(err) {
		return err
	}
	return errFrame
}

func isTimeout(err error) bool {
	var timeout net.Error
	return errors.As(err, &timeout) && timeout.Timeout()
}

// estimateSize estimates the bytes of memory that a message keeps alive, without encoding it.
func estimateSize(message *wire.Message) int {
	const overhead = 128
	switch b := message.Body.(type) {
	case *wire.Batch:
		return overhead + estimateVersionsSize(b.Writes)
	case *wire.State:
		return overhead + estimateVersionsSize(b.Versions)
	case *wire.Checksums:
		return overhead + 8*len(b.Sums)
	case *wire.Mismatches:
		return overhead + estimateVersionsSize(b.Versions)
	case *wire.LogAppend:
		if b.Entry == nil {
			return overhead
		}
		return overhead + estimateVersionsSize(b.Entry.Versions)
	case *wire.Forward:
		return overhead + len(b.Key) + len(b.Value)
	case *wire.Reply:
		return overhead + len(b.Value) + len(b.Have) + len(b.Context)
	default:
		return overhead
	}
}

func estimateVersionsSize(versions []store.Version) int {
	const perVersion = 64
	n := 0
	for i := range versions {
		n += perVersion + len(versions[i].Key) + len(versions[i].Value) + len(versions[i].Notes)
	}
	return n
}
