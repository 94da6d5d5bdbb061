package format

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/sequitur-kv/sequitur/internal/base/lines"
)

var errTooLong = fmt.Errorf("is longer than %d MiB", lines.MaxLength>>20)

const byteOrderMark = "\ufeff"

// input is the parsers' read buffer. It reads from its source only when they need more.
type input struct {
	source io.Reader
	buffer []byte
	rest   []byte // the unconsumed part of buffer
	total  int64  // bytes read from the source
	err    error  // of the source; it applies after rest

	verbatim bool // the source is neither decompressed nor decoded

	line         int  // the number of lines that were taken
	afterCR      bool // a line feed that comes next belongs to the last line
	unterminated bool // the last line that was taken has no line end
}

func newInput(source io.Reader) *input {
	buffer := make([]byte, 64<<10)
	return &input{source: source, buffer: buffer, rest: buffer[:0]}
}

// fill adds to rest, and reports whether there was more. Earlier slices of rest become invalid.
func (in *input) fill() bool {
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

// need reports whether rest has, or can get, n bytes.
func (in *input) need(n int) bool {
	for len(in.rest) < n {
		if !in.fill() {
			return false
		}
	}
	return true
}

// offset is the number of bytes that were taken.
func (in *input) offset() int64 { return in.total - int64(len(in.rest)) }

// ended reports whether the source has ended as it should.
func (in *input) ended() bool { return errors.Is(in.err, io.EOF) }

// missing returns the error for input that ended in the middle of the named element.
func (in *input) missing(what string) error {
	if in.ended() {
		return truncatedIn(what)
	}
	return in.err
}

// nextLine consumes a line and returns it without its terminator and byte order mark. Concatenated files have several
// such marks. The line is valid until the next call.
func (in *input) nextLine() ([]byte, error) {
	if in.afterCR && in.need(1) && in.rest[0] == '\n' {
		in.rest = in.rest[1:]
	}
	end := lineEnd(in.rest)
	for end < 0 && len(in.rest) < lines.MaxLength {
		searched := len(in.rest)
		if !in.fill() {
			return in.lastLine()
		}
		if end = lineEnd(in.rest[searched:]); end >= 0 {
			end += searched
		}
	}
	in.line++
	if end < 0 || end >= lines.MaxLength {
		return nil, atLine(in.line, errTooLong)
	}
	line := in.rest[:end]
	in.afterCR, in.rest = in.rest[end] == '\r', in.rest[end+1:]
	return bytes.TrimPrefix(line, []byte(byteOrderMark)), nil
}

// lastLine consumes the text after the last line terminator.
func (in *input) lastLine() ([]byte, error) {
	switch {
	case !in.ended():
		return nil, atLine(in.line+1, in.err)
	case len(in.rest) == 0:
		return nil, io.EOF
	}
	line := in.rest
	in.line++
	in.rest, in.unterminated = nil, true
	return bytes.TrimPrefix(line, []byte(byteOrderMark)), nil
}

// lineError attributes err to the last line. If that line is unterminated, it reports truncation as the likely cause.
func (in *input) lineError(err error) error {
	if err != nil && in.unterminated && !errors.Is(err, ErrTruncated) {
		err = fmt.Errorf("%w, apparently: %w", truncatedIn("a line"), err)
	}
	return atLine(in.line, err)
}

// take consumes the next n bytes of a binary format. what names the enclosing element, for errors.
func (in *input) take(n int, what string) ([]byte, error) {
	if !in.need(n) {
		return nil, &Error{Offset: in.total, Err: in.missing(what)}
	}
	taken := in.rest[:n]
	in.rest = in.rest[n:]
	return taken, nil
}

// lineEnd returns the index of the first line feed or carriage return, or -1.
func lineEnd(b []byte) int {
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
