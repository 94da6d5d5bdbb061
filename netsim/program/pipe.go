//go:build !js && !wasip1

package program

import (
	"bytes"

	"github.com/tetratelabs/wazero/api"
)

const (
	pipeCapacity   = 64 << 10 // bytes that a pipe buffers, as on Linux
	pipeAtomicSize = 4096     // PIPE_BUF: a write of up to this many bytes is never split
)

// pipe is the state that the two ends of a pipe share.
type pipe struct {
	noopDescriptor
	buffer                     bytes.Buffer
	readerClosed, writerClosed bool
}

// pipeReader and pipeWriter are the descriptors for the ends of a pipe.
type (
	pipeReader struct{ *pipe }
	pipeWriter struct{ *pipe }
)

// hostPipe creates a pipe, and stores the descriptors of its read and write ends at the address a[0].
func hostPipe(p *process, m api.Memory, a []uint64) errno {
	shared := &pipe{}
	m.WriteUint32Le(uint32(a[0]), p.addDescriptor(pipeReader{shared}))
	m.WriteUint32Le(uint32(a[0])+4, p.addDescriptor(pipeWriter{shared}))
	return ok
}

func (r pipeReader) readable() bool            { return r.buffer.Len() > 0 || r.writerClosed }
func (r pipeReader) write([]byte) (int, errno) { return 0, eBadf }
func (r pipeReader) close()                    { r.readerClosed = true }

func (r pipeReader) read(buf []byte) (int, errno) {
	if !r.readable() {
		return 0, eAgain
	}
	return copy(buf, r.buffer.Next(len(buf))), ok
}

func (w pipeWriter) space() int               { return pipeCapacity - w.buffer.Len() }
func (w pipeWriter) writable() bool           { return w.space() >= pipeAtomicSize || w.readerClosed }
func (w pipeWriter) read([]byte) (int, errno) { return 0, eBadf }
func (w pipeWriter) close()                   { w.writerClosed = true }

func (w pipeWriter) write(buf []byte) (int, errno) {
	switch {
	case w.readerClosed:
		return 0, ePipe
	case w.space() < min(len(buf), pipeAtomicSize):
		return 0, eAgain
	}
	count, _ := w.buffer.Write(buf[:min(len(buf), w.space())]) // never fails
	return count, ok
}
