package main

import (
	"bytes"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/lines"
)

// jsonObjectSplitter splits text into JSON objects, one input line at a time. Objects may be on separate lines or in an
// array, with or without commas between them, and may span several lines. A malformed object does not swallow the
// following ones: a string must end on its line, and a line that starts with "{" where no value can follow begins a
// new object.
type jsonObjectSplitter struct {
	emit func(line uint64, object []byte) // receives each object, or malformed text, with its first line number

	depth  int    // open braces and brackets in the current object
	began  uint64 // first line of the current object
	text   []byte // the current object's text on earlier lines
	last   byte   // the last byte of text that is not white space
	arrays int    // open arrays around the objects
}

const lineWhitespace = " \t\r"

// addLine scans the next line of the input, and emits every object that ends on it.
func (o *jsonObjectSplitter) addLine(line uint64, text []byte) {
	text = bytes.TrimRight(text, lineWhitespace)
	if o.depth > 0 && !o.isContinuationLine(text) {
		o.emitObject(nil)
	}
	start := 0
	for i := 0; i < len(text); i++ {
		c := text[i]
		switch {
		case o.depth == 0 && strings.IndexByte(lineWhitespace+",", c) >= 0:
		case o.depth == 0 && c == '[':
			o.arrays++
		case o.depth == 0 && c == ']' && o.arrays > 0:
			o.arrays--
		case o.depth == 0:
			start, o.began = i, line
			if c != '{' { // not an object: emit the rest of the line, which may close an array
				if o.arrays > 0 && text[len(text)-1] == ']' {
					o.arrays--
				}
				o.emitObject(text[i:])
				return
			}
			o.depth = 1
		case c == '"':
			length := jsonStringLength(text[i:])
			if length == 0 {
				o.emitObject(text[start:])
				return
			}
			i += length - 1
		case c == '{' || c == '[':
			o.depth++
		case c == '}' || c == ']':
			if o.depth--; o.depth == 0 {
				o.emitObject(text[start : i+1])
			}
		}
	}
	switch {
	case o.depth == 0 || len(text) == 0:
	case len(o.text)+len(text) > lines.MaxLength:
		o.emitObject(text[start:])
	default:
		o.text = append(append(o.text, text[start:]...), '\n')
		o.last = text[len(text)-1]
	}
}

// isContinuationLine reports whether a line can continue the JSON object that is being read, rather than start a new
// one.
func (o *jsonObjectSplitter) isContinuationLine(text []byte) bool {
	if !bytes.HasPrefix(bytes.TrimLeft(text, lineWhitespace), []byte{'{'}) {
		return true
	}
	return o.last == ':' || o.depth > 1 && (o.last == ',' || o.last == '[')
}

// emitObject passes the current object to o.emit. lastLineText is the part of the object that is on its last line.
func (o *jsonObjectSplitter) emitObject(lastLineText []byte) {
	if len(o.text) > 0 {
		lastLineText = append(o.text, lastLineText...)
	}
	o.emit(o.began, lastLineText)
	o.depth, o.text = 0, o.text[:0]
}

// lastFinishedLine returns the number of the last input line that has been fully processed, which excludes the lines of
// a JSON object that is still incomplete. line is the number of the most recently added line.
func (o *jsonObjectSplitter) lastFinishedLine(line uint64) uint64 {
	if o.depth > 0 {
		return o.began - 1
	}
	return line
}

// jsonStringLength returns the length, including quotes, of the JSON string at the start of text, or 0 if it is
// unterminated.
func jsonStringLength(text []byte) int {
	for i := 1; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case '"':
			return i + 1
		}
	}
	return 0
}
