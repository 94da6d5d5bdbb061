// Package lines reads text files with any common line ending, in UTF-8 or UTF-16.
package lines

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"unicode/utf16"
	"unicode/utf8"
)

// MaxLength is the maximum length of a line. It is enough for the largest value that the store accepts, with escapes
// and white space.
const MaxLength = 80 << 20

// NewScanner returns a scanner for the lines of a file, which may end in LF, CR or CRLF. UTF-16 is converted to UTF-8.
// Compressed and UTF-32 input is rejected with an error that names its type.
func NewScanner(file io.Reader) (*bufio.Scanner, error) {
	text, err := NewUTF8Reader(bufio.NewReaderSize(file, 64<<10))
	if err != nil {
		return nil, err
	}
	lines := bufio.NewScanner(text)
	lines.Buffer(make([]byte, 64<<10), MaxLength)
	lines.Split(new(lineSplitter).split)
	return lines, nil
}

// NewUTF8Reader returns a reader that yields the text as UTF-8. It converts UTF-16, and otherwise returns the given
// reader unchanged. Compressed and UTF-32 input is rejected with an error that names its type.
func NewUTF8Reader(in *bufio.Reader) (io.Reader, error) {
	start, err := in.Peek(8)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	switch littleEndian, bigEndian := detectUTF16(start); {
	case detectCompression(start) != "":
		return nil, errors.New("the input is compressed with " + detectCompression(start) + "; decompress it first")
	case bytes.HasPrefix(start, []byte("\xff\xfe\x00\x00")), bytes.HasPrefix(start, []byte("\x00\x00")):
		return nil, errors.New("the input is encoded as UTF-32; convert it to UTF-8")
	case littleEndian || bigEndian:
		return &utf16Reader{in: in, bigEndian: bigEndian}, nil
	}
	return in, nil
}

// detectCompression returns the name of the compression format of a file that begins with the bytes in start, or "" if
// it recognizes no magic number.
func detectCompression(start []byte) string {
	for magic, name := range map[string]string{"\x1f\x8b": "gzip", "\x28\xb5\x2f\xfd": "zstd", "BZh": "bzip2", "\xfd7zXZ": "xz", "PK\x03\x04": "zip"} {
		if bytes.HasPrefix(start, []byte(magic)) {
			return name
		}
	}
	return ""
}

// detectUTF16 reports whether a text that begins with start is little-endian or big-endian UTF-16, with or without a
// byte order mark.
func detectUTF16(start []byte) (littleEndian, bigEndian bool) {
	if len(start) < 2 {
		return false, false
	}
	a, b := start[0], start[1]
	return a == 0xFF && b == 0xFE || a != 0 && b == 0, a == 0xFE && b == 0xFF || a == 0 && b != 0
}

// utf16Reader converts UTF-16 to UTF-8. An incomplete character becomes an invalid UTF-8 byte, so that callers detect
// it.
type utf16Reader struct {
	in        *bufio.Reader
	bigEndian bool   // the byte order
	out       []byte // to be returned next
	err       error  // to be returned after out
}

func (u *utf16Reader) Read(p []byte) (n int, err error) {
	// Block on input only while there is no output to return.
	for u.err == nil && (len(u.out) == 0 || len(u.out) < 4096 && u.in.Buffered() >= 4) {
		u.decodeRune()
	}
	if len(u.out) == 0 {
		return 0, u.err
	}
	n = copy(p, u.out)
	u.out = append(u.out[:0], u.out[n:]...)
	return n, nil
}

// decodeRune reads one UTF-16 character and appends it to the output as UTF-8.
func (u *utf16Reader) decodeRune() {
	r, err := u.readCodeUnit()
	surrogate := err == nil && utf16.IsSurrogate(r)
	if surrogate {
		var low rune
		low, err = u.readCodeUnit()
		r = utf16.DecodeRune(r, low)
	}
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF) || err == nil && surrogate && r == utf8.RuneError:
		u.out = append(u.out, 0xFF)
	case err == nil:
		u.out = utf8.AppendRune(u.out, r)
	}
	u.err = err
}

func (u *utf16Reader) readCodeUnit() (rune, error) {
	var two [2]byte
	if _, err := io.ReadFull(u.in, two[:]); err != nil {
		return 0, err
	}
	if u.bigEndian {
		two[0], two[1] = two[1], two[0]
	}
	return rune(two[0]) | rune(two[1])<<8, nil
}

// tooLongPlaceholder stands for a line that is longer than MaxLength.
var tooLongPlaceholder = []byte("too long")

// IsTooLong reports whether line is the placeholder for a discarded line longer than MaxLength.
func IsTooLong(line []byte) bool { return len(line) > 0 && &line[0] == &tooLongPlaceholder[0] }

// lineSplitter splits a text into lines for a bufio.Scanner. It discards a line longer than MaxLength as it is read,
// without buffering all of it.
type lineSplitter struct{ dropping bool }

func (s *lineSplitter) split(data []byte, atEOF bool) (advance int, line []byte, err error) {
	advance, line, err = splitLine(data, atEOF)
	switch {
	case advance == 0 && len(data) >= MaxLength:
		s.dropping = true
		return len(bytes.TrimSuffix(data, []byte{'\r'})), nil, nil // a trailing CR may end the line
	case s.dropping && (advance > 0 || atEOF):
		s.dropping = false
		return advance, tooLongPlaceholder, nil
	}
	return advance, line, err
}

// splitLine is a bufio.SplitFunc for lines that end in LF, CR or CRLF.
func splitLine(data []byte, atEOF bool) (advance int, line []byte, err error) {
	end := bytes.IndexAny(data, "\r\n")
	switch {
	case end < 0 && atEOF && len(data) > 0:
		return len(data), data, nil
	case end < 0:
		return 0, nil, nil
	case data[end] == '\n':
		return end + 1, data[:end], nil
	case end+1 == len(data) && !atEOF:
		return 0, nil, nil // a line feed may follow
	case end+1 < len(data) && data[end+1] == '\n':
		return end + 2, data[:end], nil
	default:
		return end + 1, data[:end], nil
	}
}
