package format

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/lines"
)

const (
	maxDetectBytes     = 16 << 20 // how many bytes of comments and unrelated log lines detection skips
	maxDetectLineBytes = 32 << 10 // how many bytes of a line or of the first record it examines
)

// openInput decompresses and decodes a source, and detects its format if f is Auto.
func openInput(source io.Reader, f Format) (*inputBuffer, Format, error) {
	raw := bufio.NewReader(source)
	content, err := decompress(raw)
	if err != nil {
		return nil, f, err
	}
	if f == Auto {
		f = detectBinaryFormat(content)
	}
	var decoded io.Reader = content
	if f != DBCop && f != Cobra {
		if decoded, err = lines.NewUTF8Reader(content); err != nil {
			return nil, f, withLineNumber(1, withoutPath(err))
		}
	}
	in := newInputBuffer(decoded)
	in.verbatim = decoded == io.Reader(raw)
	if f == Auto {
		f = detectTextFormat(in)
	}
	return in, f, nil
}

// detectBinaryFormat returns the binary format that the content has, or Auto.
func detectBinaryFormat(content *bufio.Reader) Format {
	// The error of Peek can be ignored here, because the parser gets it again when it reads the content.
	start, _ := content.Peek(8)
	switch {
	case len(start) < 8:
		return Auto
	case start[0] == 'S' && start[1] < '\t' && (start[1] != 0 || start[2] < '\t'): // S and a number, then a letter
		if start, _ = content.Peek(10); len(start) < 10 || start[9] != 0 {
			return Cobra
		}
	}
	if binary.LittleEndian.Uint32(start[4:]) == 0 { // the first number is small; no text has four zeros in a row
		return DBCop
	}
	return Auto
}

// detectTextFormat detects the format of a text from its first significant line. The fallback is Text, whose errors
// describe the expected syntax.
func detectTextFormat(in *inputBuffer) Format {
	inLog := false
	for start := 0; start < maxDetectBytes; {
		line, end := peekLine(in, start)
		if end == start {
			break
		}
		text := strings.TrimSpace(strings.TrimPrefix(string(line), byteOrderMark))
		row, _ := splitWords(nil, text)
		_, isEvent := parseJepsenLogLine([]byte(text))
		switch {
		case isEvent:
			return JepsenLog
		case inLog:
		case isTaggedEDNRecord(text):
			return EDN
		case isTextComment(text), text[0] == ';', strings.HasPrefix(text, "//"), strings.Trim(text, "-=") == "":
		case secondWordIsOperation(row):
			return Text
		case strings.ContainsRune("[({", rune(text[0])):
			return detectBracketedFormat(in, start)
		case strings.ContainsRune("rwRW", rune(text[0])) && strings.HasPrefix(strings.TrimSpace(text[1:]), "("):
			return Plume
		case len(row) == 3 && strings.Contains("r w R W", row[0]) && isDigits(row[1]):
			return AWDIT
		case strings.Contains(text, "jepsen."):
			inLog = true
		default:
			return Text
		}
		start = end
	}
	return Text
}

// peekLine returns the line that starts at index start of in.rest, and the index after it, without consuming it. A line
// longer than maxDetectLineBytes is cut off at that length.
func peekLine(in *inputBuffer, start int) (line []byte, end int) {
	for searched := start; ; {
		limit := min(len(in.rest), start+maxDetectLineBytes)
		if n := indexLineEnd(in.rest[searched:limit]); n >= 0 {
			return in.rest[start : searched+n], searched + n + 1
		}
		if searched = limit; limit == start+maxDetectLineBytes || !in.fill() {
			return in.rest[start:limit], limit
		}
	}
}

// isTaggedEDNRecord reports whether line begins a tagged record such as #jepsen.history.Op{:index 0, not a comment.
func isTaggedEDNRecord(line string) bool {
	tag, rest, found := strings.Cut(line, "{")
	return found && strings.HasPrefix(tag, "#") && !strings.Contains(strings.TrimSpace(tag), " ") &&
		strings.Contains(tag, ".") && (rest == "" || rest[0] == ':')
}

// detectBracketedFormat detects the format of a text whose first significant line, at index start, begins with a
// bracket.
func detectBracketedFormat(in *inputBuffer, start int) Format {
	var first []byte // the lines up to the first closing brace
	for at := start; at < maxDetectBytes && len(first) < maxDetectLineBytes; {
		line, end := peekLine(in, at)
		if end == at {
			break
		}
		at, line = end, bytes.TrimPrefix(line, []byte(byteOrderMark))
		if len(first) == 0 {
			line = bytes.TrimLeft(line, "[]({!, \t")
			switch {
			case len(line) == 0, line[0] == ';':
				continue
			case line[0] == ':', line[0] == '#':
				return EDN
			case line[0] != '"' && (bytes.Contains(line, []byte(":=")) || bytes.Contains(line, []byte("=="))):
				return DBCopText
			case line[0] != '"':
				return Text
			}
		}
		if first = append(first, line...); bytes.IndexByte(line, '}') >= 0 {
			break
		}
	}
	return detectJSONFormat(first)
}

// detectJSONFormat detects a JSON format from the field names in its first record.
func detectJSONFormat(first []byte) Format {
	first = withoutNestedValues(bytes.ToLower(bytes.Join(bytes.Fields(first), nil)))
	has := func(names ...string) bool {
		return slices.ContainsFunc(names, func(name string) bool {
			return bytes.Contains(first, []byte(`"`+name+`":`))
		})
	}
	switch {
	case has("session") && has("op", "ops") && !has("f"):
		return JSONLines
	case has("process", "f") && has("type"):
		return JepsenJSON
	case has("op", "ops", "session", "sessions"):
		return JSONLines
	case has("params", "events", "data"):
		return DBCopJSON
	case has("type", "process", "index"):
		return JepsenJSON
	case bytes.HasPrefix(first, []byte(`"value":[`)):
		return Viper
	}
	return JSONLines
}

// withoutNestedValues returns the fields of a JSON object with their arrays and objects emptied. The fields may be
// incomplete.
func withoutNestedValues(fields []byte) (outer []byte) {
	depth, quoted := 0, false
	for i := 0; i < len(fields); i++ {
		c, before := fields[i], depth
		switch {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == '{', c == '[':
			depth++
		case c == '}', c == ']':
			depth--
		}
		if min(before, depth) <= 0 {
			outer = append(outer, c)
		}
	}
	return outer
}
