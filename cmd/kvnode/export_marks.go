package main

import (
	"bufio"
	"bytes"
	"io"

	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// An export of several keys marks its first and its last line, so that an import notices if it ends early. The marks
// are white space, because other programs expect only entries. They precede the closing brace, so that every complete
// object has its mark, and editors keep them.
const (
	firstLineMark = " \t"
	lastLineMark  = "\t "
)

// cutExportMarks returns a JSON object without its mark and its closing brace, and reports which mark it has.
func cutExportMarks(object []byte) (fields []byte, isFirst, isLast bool) {
	fields = bytes.TrimSuffix(object, []byte("}"))
	if fields, isFirst = bytes.CutSuffix(fields, []byte(firstLineMark)); !isFirst {
		fields, isLast = bytes.CutSuffix(fields, []byte(lastLineMark))
	}
	return fields, isFirst, isLast
}

// exportWriter writes the lines of an export. It ends a line only once it knows whether another follows.
type exportWriter struct {
	out        *bufio.Writer
	isTerminal bool
	hasLine    bool // a line awaits its end
	isFirst    bool // that line is the first
}

func newExportWriter(w io.Writer) *exportWriter {
	return &exportWriter{out: bufio.NewWriterSize(w, 64<<10), isTerminal: isTerminal(w)}
}

func (w *exportWriter) add(e *httpnode.Entry) error {
	text := w.out.AvailableBuffer()
	if w.hasLine {
		text = w.appendLineEnd(text, w.isFirst, firstLineMark)
	}
	w.isFirst = !w.hasLine
	w.hasLine = true
	if w.isTerminal { // a file needs the exact text, because a value's ETag depends on it
		text = append(text, words.EscapeJSONControls(httpnode.AppendEntry(nil, e))...)
	} else {
		text = httpnode.AppendEntry(text, e)
	}
	_, err := w.out.Write(text[:len(text)-len("}")])
	return err
}

// finish completes the export.
func (w *exportWriter) finish() error {
	if w.hasLine {
		_, _ = w.out.Write(w.appendLineEnd(nil, !w.isFirst, lastLineMark)) // Flush returns the error
	}
	return w.out.Flush()
}

func (w *exportWriter) appendLineEnd(text []byte, isMarked bool, mark string) []byte {
	if isMarked && !w.isTerminal {
		text = append(text, mark...)
	}
	return append(text, "}\n"...)
}

// exportCounter counts the exports that have begun in the input of an import, but have not ended.
type exportCounter struct {
	open int
}

func (c *exportCounter) add(object []byte) {
	switch _, isFirst, isLast := cutExportMarks(object); {
	case isFirst:
		c.open++
	case isLast:
		c.open--
	}
}
