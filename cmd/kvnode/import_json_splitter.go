package main

import (
	"bytes"
	"encoding/json"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/lines"
)

// jsonObjectSplitter splits text into items, one input line at a time. An item is a JSON object or a run of other text.
// Objects may be on separate lines or in an array, with or without commas between them, and may span several lines.
//
// Everything but separators is emitted as part of an item. The brackets of a malformed item are unreliable, so its end
// is also inferred from indentation. An object that may be nested in it stays part of it, because importing that object
// could overwrite an unrelated key.
type jsonObjectSplitter struct {
	emit     func(inputItem)
	arrays   int  // open arrays around the items
	hadArray bool // an array has been opened, so the input is not empty
	openItem
}

// inputItem is a JSON object or malformed text.
type inputItem struct {
	began, ended uint64 // first and last line
	text         []byte
	tooLong      bool // the item exceeds lines.MaxLength, and its text was discarded
}

// openItem is the state of the item that is being read. Its text excludes the current line.
type openItem struct {
	inputItem
	depth       int  // 1 plus the open braces and brackets inside the item; 0 between items
	first, last byte // the first and last byte of text that is not white space
	indent      int  // indentation of the first line
	unindented  bool // a later line begins with a field that is not indented
	malformed   bool // the text is known to be invalid JSON
}

const lineWhitespace = " \t\r"

// addLine scans the next line of the input, and emits every item that ends on it.
func (o *jsonObjectSplitter) addLine(line uint64, text []byte) {
	if text = bytes.TrimRight(text, lineWhitespace); len(text) == 0 {
		return
	}
	indent := len(text) - len(bytes.TrimLeft(text, lineWhitespace+"[,"))
	if o.depth > 0 && indent <= o.indent {
		switch bytes.TrimLeft(text, lineWhitespace)[0] {
		case '"':
			o.unindented = true
		case '{':
			if !o.mayContainNextObject() {
				o.flush()
			}
		}
	}
	start, strayQuote := 0, false
	for i := 0; i < len(text); i++ {
		c := text[i]
		if o.depth == 1 && o.first != '{' && o.arrays > 0 && (c == ',' || c == ']') { // ends an element that is not an object
			o.appendText(line, text[start:i])
			o.flush()
		}
		if o.depth == 0 {
			if o.skipSeparator(c) {
				continue
			}
			start, o.began, o.depth, o.first, o.indent = i, line, 1, c, indent
			if c == '{' {
				continue
			}
		}
		switch {
		case c == '"' && !strayQuote:
			length := jsonStringLength(text[i:])
			strayQuote = length == 0
			i += max(length-1, 0)
		case c == '{' || c == '[':
			o.depth++
		case c != '}' && c != ']':
		case o.depth > 1:
			o.depth--
		case o.first == '{':
			o.appendText(line, text[start:i+1])
			start = i + 1
			// On an indented line of a malformed object, the bracket probably closes a nested value.
			if indent > o.indent && (o.malformed || !json.Valid(o.text)) {
				o.malformed = true
			} else {
				o.flush()
			}
		}
	}
	if o.depth == 0 {
		return
	}
	o.appendText(line, text[start:])
	if isFieldName := o.first == '"' && o.last == ':'; o.depth == 1 && o.first != '{' && !isFieldName {
		o.flush()
	} else {
		o.text = append(o.text, '\n')
	}
}

// addTooLongLine accounts for a line that is too long to be read. It invalidates the item that contains it.
func (o *jsonObjectSplitter) addTooLongLine(line uint64) {
	if o.depth == 0 {
		o.emit(inputItem{began: line, ended: line, tooLong: true})
		return
	}
	o.ended, o.text, o.tooLong = line, nil, true
}

// skipSeparator reports whether c separates items, and counts the open arrays.
func (o *jsonObjectSplitter) skipSeparator(c byte) bool {
	switch {
	case c == '[':
		o.arrays++
		o.hadArray = true
	case c == ']' && o.arrays > 0:
		o.arrays--
	default:
		return strings.IndexByte(lineWhitespace+",", c) >= 0
	}
	return true
}

// mayContainNextObject reports whether an object on the next line may be nested in the item without being indented.
func (o *openItem) mayContainNextObject() bool {
	return o.last == ':' || o.last == '[' || o.depth > 1 && (o.last == ',' || o.unindented)
}

func (o *openItem) appendText(line uint64, text []byte) {
	if len(text) == 0 {
		return
	}
	o.ended, o.last = line, text[len(text)-1]
	if o.tooLong || len(o.text)+len(text) > lines.MaxLength {
		o.text, o.tooLong = nil, true
		return
	}
	o.text = append(o.text, text...)
}

// flush emits the current item, if there is one.
func (o *jsonObjectSplitter) flush() {
	if o.depth > 0 {
		o.emit(o.inputItem)
		o.openItem = openItem{text: o.text[:0]}
	}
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
