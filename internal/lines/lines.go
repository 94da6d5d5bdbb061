// Package lines reads text files as people and programs save them.
package lines

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"unicode/utf16"
	"unicode/utf8"
)

// MaxLength is the length of a line that holds the largest value, escaped and with white space.
const MaxLength = 80 << 20

// New reads the lines of a file, as whoever wrote it ends them: with a line feed, a carriage return, or both. Text in
// UTF-16 is read as UTF-8. What is no text is an error that says what it is.
func New(file io.Reader) (*bufio.Scanner, error) {
	text, err := Decode(bufio.NewReaderSize(file, 64<<10))
	if err != nil {
		return nil, err
	}
	lines := bufio.NewScanner(text)
	lines.Buffer(make([]byte, 64<<10), MaxLength)
	lines.Split(new(splitter).split)
	return lines, nil
}

// Decode returns a text as UTF-8: in itself, unless that is in UTF-16. What is no text is an error that says what it is.
func Decode(in *bufio.Reader) (io.Reader, error) {
	start, err := in.Peek(8)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	switch first, second := utf16Order(start); {
	case compression(start) != "":
		return nil, errors.New("it is packed by " + compression(start) + "; unpack it")
	case bytes.HasPrefix(start, []byte("\xff\xfe\x00\x00")), bytes.HasPrefix(start, []byte("\x00\x00")):
		return nil, errors.New("it is in UTF-32; save it as UTF-8")
	case first || second:
		return &utf16Reader{in: in, bigEndian: second}, nil
	}
	return in, nil
}

// compression names the program that packed a file which begins so.
func compression(start []byte) string {
	for magic, name := range map[string]string{"\x1f\x8b": "gzip", "\x28\xb5\x2f\xfd": "zstd", "BZh": "bzip2", "\xfd7zXZ": "xz", "PK\x03\x04": "zip"} {
		if bytes.HasPrefix(start, []byte(magic)) {
			return name
		}
	}
	return ""
}

// utf16Order tells whether a text that begins so is in UTF-16, with or without its mark, and whether the less significant byte
// comes first or second.
func utf16Order(start []byte) (first, second bool) {
	if len(start) < 2 {
		return false, false
	}
	a, b := start[0], start[1]
	return a == 0xFF && b == 0xFE || a != 0 && b == 0, a == 0xFE && b == 0xFF || a == 0 && b != 0
}

// utf16Reader turns UTF-16 into UTF-8. What is half a character becomes a byte that is no UTF-8, so that somebody notices.
type utf16Reader struct {
	in        *bufio.Reader
	bigEndian bool   // the more significant byte comes first
	out       []byte // to be returned next
	err       error  // after it
}

func (u *utf16Reader) Read(p []byte) (n int, err error) {
	// It waits for input only while it has nothing to return.
	for u.err == nil && (len(u.out) == 0 || len(u.out) < 4096 && u.in.Buffered() >= 4) {
		u.decode()
	}
	if len(u.out) == 0 {
		return 0, u.err
	}
	n = copy(p, u.out)
	u.out = append(u.out[:0], u.out[n:]...)
	return n, nil
}

// decode reads one character.
func (u *utf16Reader) decode() {
	r, err := u.unit()
	if err == nil && utf16.IsSurrogate(r) {
		var low rune
		low, err = u.unit()
		r = utf16.DecodeRune(r, low)
	}
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF) || err == nil && r == utf8.RuneError:
		u.out = append(u.out, 0xFF)
	case err == nil:
		u.out = utf8.AppendRune(u.out, r)
	}
	u.err = err
}

func (u *utf16Reader) unit() (rune, error) {
	var two [2]byte
	if _, err := io.ReadFull(u.in, two[:]); err != nil {
		return 0, err
	}
	if u.bigEndian {
		two[0], two[1] = two[1], two[0]
	}
	return rune(two[0]) | rune(two[1])<<8, nil
}

// tooLong stands for a line that is longer than MaxLength.
var tooLong = []byte("too long")

// IsTooLong tells a line that was longer than MaxLength, and of which nothing is left.
func IsTooLong(line []byte) bool { return len(line) > 0 && &line[0] == &tooLong[0] }

// splitter splits a text into lines, and drops those that are too long piece by piece.
type splitter struct{ dropping bool }

func (s *splitter) split(data []byte, atEOF bool) (advance int, line []byte, err error) {
	advance, line, err = splitLine(data, atEOF)
	switch {
	case advance == 0 && len(data) >= MaxLength:
		s.dropping = true
		return len(bytes.TrimSuffix(data, []byte{'\r'})), nil, nil // that may be the end of the line
	case s.dropping && (advance > 0 || atEOF):
		s.dropping = false
		return advance, tooLong, nil
	}
	return advance, line, err
}

// splitLine is a bufio.SplitFunc.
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
