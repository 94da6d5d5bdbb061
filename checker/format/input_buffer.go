package format

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/sequitur-kv/sequitur/internal/base/lines"
)

var errTooLong = fmt.Errorf("the line or value exceeds the size limit of %d MiB", lines.MaxLength>>20)

const byteOrderMark = "\ufeff"

// inputBuffer is the parsers' read buffer. It reads from its source only when they need more.
type inputBuffer struct {
	source io.Reader
	buffer []byte
	rest   []byte // the unconsumed part of buffer
	total  int64  // bytes read from the source
	err    error  // the source's error, reported once rest is consumed

	verbatim bool // the source is neither decompressed nor decoded

	line         int  // the number of lines consumed so far
	afterCR      bool // a line feed that comes next belongs to the last line
	unterminated bool // the last line consumed has no line terminator
}

func newInputBuffer(source io.Reader) *inputBuffer {
	buffer := make([]byte, 64<<10)
	return &inputBuffer{source: source, buffer: buffer, rest: buffer[:0]}
}

// fill reads more bytes from the source into in.rest, and reports whether there were any. Earlier slices of in.rest
// become invalid.
func (in *inputBuffer) fill() bool {
	if in.err != nil {
		return false
	}
	if len(in.rest) == cap(in.rest) {
		if len(in.rest) > len(in.buffer)/2 {
			in.buffer = make([]byte, 2*len(in.buffer))
		}
		in.rest = in.buffer[:copy(in.buffer, in.rest)]
	}
	n, err := io.ReadAtLeast(in.source, in.rest[len(in.rest):cap(in.rest)], 1)
	in.rest, in.total, in.err = in.rest[:len(in.rest)+n], in.total+int64(n), withoutPath(err)
	return n > 0
}

// ensureBytes reads from the source until in.rest has at least n bytes, and reports whether it does.
func (in *inputBuffer) ensureBytes(n int) bool {
	for len(in.rest) < n {
		if !in.fill() {
			return false
		}
	}
	return true
}

// offset returns the number of bytes consumed so far.
func (in *inputBuffer) offset() int64 { return in.total - int64(len(in.rest)) }

// reachedEOF reports whether the source has returned io.EOF, as opposed to another error or none.
func (in *inputBuffer) reachedEOF() bool { return errors.Is(in.err, io.EOF) }

// unexpectedEndError returns the error for input that ended in the middle of the named element.
func (in *inputBuffer) unexpectedEndError(what string) error {
	if in.reachedEOF() {
		return truncationError(what)
	}
	return in.err
}

// nextLine consumes a line and returns it without its terminator and byte order mark. Concatenated files have several
// such marks. The line is valid until the next call.
func (in *inputBuffer) nextLine() ([]byte, error) {
	if in.afterCR && in.ensureBytes(1) && in.rest[0] == '\n' {
		in.rest = in.rest[1:]
	}
	end := indexLineEnd(in.rest)
	for end < 0 && len(in.rest) < lines.MaxLength {
		searched := len(in.rest)
		if !in.fill() {
			return in.takeUnterminatedLine()
		}
		if end = indexLineEnd(in.rest[searched:]); end >= 0 {
			end += searched
		}
	}
	in.line++
	if end < 0 || end >= lines.MaxLength {
		return nil, withLineNumber(in.line, errTooLong)
	}
	line := in.rest[:end]
	in.afterCR, in.rest = in.rest[end] == '\r', in.rest[end+1:]
	return bytes.TrimPrefix(line, []byte(byteOrderMark)), nil
}

// takeUnterminatedLine consumes the text after the last line terminator.
func (in *inputBuffer) takeUnterminatedLine() ([]byte, error) {
	switch {
	case !in.reachedEOF():
		return nil, withLineNumber(in.line+1, in.err)
	case len(in.rest) == 0:
		return nil, io.EOF
	}
	line := in.rest
	in.line++
	in.rest, in.unterminated = nil, true
	return bytes.TrimPrefix(line, []byte(byteOrderMark)), nil
}

// lineError attributes err to the last line. If that line is unterminated, it reports truncation as the likely cause.
func (in *inputBuffer) lineError(err error) error {
	if err != nil && in.unterminated && !errors.Is(err, ErrTruncated) {
		err = fmt.Errorf("%w, apparently: %w", truncationError("a line"), err)
	}
	return withLineNumber(in.line, err)
}

// takeBytes consumes the next n bytes of a binary format. The argument what names the enclosing element, for errors.
func (in *inputBuffer) takeBytes(n int, what string) ([]byte, error) {
	if !in.ensureBytes(n) {
		return nil, &Error{Offset: in.total, Err: in.unexpectedEndError(what)}
	}
	taken := in.rest[:n]
	in.rest = in.rest[n:]
	return taken, nil
}

// indexLineEnd returns the index of the first line feed or carriage return, or -1.
func indexLineEnd(b []byte) int {
	const piece = 256 // so that a file with only one of the two is not searched to its end for each line
	for start := 0; start < len(b); start += piece {
		part := b[start:min(start+piece, len(b))]
		feed := bytes.IndexByte(part, '\n')
		if feed >= 0 {
			part = part[:feed]
		}
		if back := bytes.IndexByte(part, '\r'); back >= 0 {
			return start + back
		}
		if feed >= 0 {
			return start + feed
		}
	}
	return -1
}
