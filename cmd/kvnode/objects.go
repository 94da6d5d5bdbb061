package main

import (
	"bytes"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/lines"
)

// objectSplitter finds the JSON objects in a text, line by line. They stand on lines of their own, in an array, with commas in between
// or without, and each may take several lines. One that is broken does not take others with it: a string ends on its line, and
// an object begins only where one can.
type objectSplitter struct {
	emit func(line uint64, object []byte) // gets every object, and what stands in the place of one, with the line that it begins on

	depth  int    // of the braces and brackets that are open in an object
	began  uint64 // the line that it begins on
	text   []byte // of it, on the lines before
	last   byte   // of it, white space left out
	arrays int    // that are open around the objects
}

const space = " \t\r"

// add takes the next line.
func (o *objectSplitter) add(line uint64, text []byte) {
	text = bytes.TrimRight(text, space)
	if o.depth > 0 && !o.continuesObject(text) {
		o.end(nil)
	}
	start := 0
	for i := 0; i < len(text); i++ {
		c := text[i]
		switch {
		case o.depth == 0 && strings.IndexByte(space+",", c) >= 0:
		case o.depth == 0 && c == '[':
			o.arrays++
		case o.depth == 0 && c == ']' && o.arrays > 0:
			o.arrays--
		case o.depth == 0:
			start, o.began = i, line
			if c != '{' { // nobody knows where that ends, but the line may end an array
				if o.arrays > 0 && text[len(text)-1] == ']' {
					o.arrays--
				}
				o.end(text[i:])
				return
			}
			o.depth = 1
		case c == '"':
			length := stringLength(text[i:])
			if length == 0 {
				o.end(text[start:])
				return
			}
			i += length - 1
		case c == '{' || c == '[':
			o.depth++
		case c == '}' || c == ']':
			if o.depth--; o.depth == 0 {
				o.end(text[start : i+1])
			}
		}
	}
	switch {
	case o.depth == 0 || len(text) == 0:
	case len(o.text)+len(text) > lines.MaxLength:
		o.end(text[start:])
	default:
		o.text = append(append(o.text, text[start:]...), '\n')
		o.last = text[len(text)-1]
	}
}

// continuesObject tells whether a line can belong to the object that is open: no other one begins there.
func (o *objectSplitter) continuesObject(text []byte) bool {
	if !bytes.HasPrefix(bytes.TrimLeft(text, space), []byte{'{'}) {
		return true
	}
	return o.last == ':' || o.depth > 1 && (o.last == ',' || o.last == '[')
}

// end gives away an object whose last line has this part of it.
func (o *objectSplitter) end(part []byte) {
	if len(o.text) > 0 {
		part = append(o.text, part...)
	}
	o.emit(o.began, part)
	o.depth, o.text = 0, o.text[:0]
}

// done is the last line before which all objects are given away, when line was added last.
func (o *objectSplitter) done(line uint64) uint64 {
	if o.depth > 0 {
		return o.began - 1
	}
	return line
}

// stringLength is the length of the string that a text begins with, quotes included; 0 if it does not end there.
func stringLength(text []byte) int {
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
