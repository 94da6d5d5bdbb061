package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/sequitur-kv/sequitur/httpnode"
)

// continuedExport is the file of export --continue.
type continuedExport struct {
	*os.File
	lastKey string // of its last complete line; "" if it has none
	end     int64  // the offset after the last field of that line
	isFirst bool   // that line is the first of an export
}

// openContinuedExport opens or creates the file of an export with the given prefix. It does not change its contents.
func openContinuedExport(path, prefix string) (*continuedExport, error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, usageError{err}
	}
	c := &continuedExport{File: file}
	if err := c.findLastEntry(prefix); err != nil {
		_ = file.Close() // nothing was written
		return nil, err
	}
	return c, nil
}

func (c *continuedExport) findLastEntry(prefix string) error {
	path := c.Name()
	info, err := c.Stat()
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() {
		return usagef("cannot continue the export: %s is not a regular file", path)
	}
	line, start, err := readLastCompleteLine(c.File, info.Size())
	if err != nil {
		return fmt.Errorf("cannot read %s: %w", path, err)
	}
	if len(line) == 0 {
		if !bytes.HasPrefix([]byte(`{"key":`), readFileStart(c.File)) {
			return usagef("%s is not an export file", path)
		}
		return nil
	}
	last, err := httpnode.ReadEntry(line)
	if err != nil {
		return usagef("%s is not an export file: its last line is invalid: %s", path, userFacingErrorText(err))
	}
	if !strings.HasPrefix(last.Key, prefix) {
		return usagef("%s is not an export with prefix %.100q: its last key is %.100q", path, prefix, last.Key)
	}
	fields, isFirst, _ := cutExportMarks(line)
	c.lastKey = last.Key
	c.end = start + int64(len(fields))
	c.isFirst = isFirst || start == 0
	return nil
}

// resume truncates the file after its last entry, and returns a writer that rewrites the end of that line.
func (c *continuedExport) resume() (*exportWriter, error) {
	if err := c.Truncate(c.end); err != nil {
		return nil, err
	}
	if _, err := c.Seek(c.end, io.SeekStart); err != nil {
		return nil, err
	}
	w := newExportWriter(c.File)
	w.hasLine = c.lastKey != ""
	w.isFirst = c.isFirst
	return w, nil
}

// readFileStart returns the first bytes of file, so that the caller can check whether it is an export. It reads at most
// the length of the prefix {"key": with which every exported line begins.
func readFileStart(file *os.File) []byte {
	buf := make([]byte, len(`{"key":`))
	n, _ := file.ReadAt(buf, 0)
	return buf[:n]
}

// readLastCompleteLine returns the last complete non-blank line of file, and its offset.
func readLastCompleteLine(file *os.File, size int64) (line []byte, start int64, err error) {
	for length := int64(64 << 10); ; length *= 2 {
		length = min(length, size)
		buf := make([]byte, length)
		if _, err := file.ReadAt(buf, size-length); err != nil && !errors.Is(err, io.EOF) {
			return nil, 0, err
		}
		whole := bytes.TrimRight(buf[:bytes.LastIndexByte(buf, '\n')+1], " \t\r\n")
		before := bytes.LastIndexByte(whole, '\n')
		if len(whole) > 0 && (before >= 0 || length == size) {
			return whole[before+1:], size - length + int64(before+1), nil
		}
		if length == size {
			return nil, 0, nil
		}
	}
}
