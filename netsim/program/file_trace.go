//go:build !js && !wasip1

package program

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
)

// fileEvent is a file operation of a process, for the failure trace.
type fileEvent struct {
	file          *inode
	what, rest    string // text before and after the file name
	bytes, writes int    // bytes written, and number of writes
}

// traceFile records a file operation for the failure trace. The operation stays pending until the next one is recorded
// or flushFileEvent is called.
func (n *Node) traceFile(what string, i *inode, rest string) {
	if !n.out.TracingEnabled() {
		return
	}
	last := n.lastEvent.file
	n.flushFileEvent()
	name := i.path()
	if i.parent == nil {
		name = "/"
	}
	if last == i {
		name = "it"
	}
	n.lastEvent = fileEvent{file: i, what: what + " " + name, rest: rest}
}

// traceWrite records a write. Consecutive writes to the same file are merged into one event.
func (n *Node) traceWrite(i *inode, bytes int) {
	if n.lastEvent.writes == 0 || n.lastEvent.file != i {
		n.traceFile("wrote", i, "")
	}
	n.lastEvent.bytes += bytes
	n.lastEvent.writes++
}

// flushFileEvent emits the pending file operation, if any, to the trace.
func (n *Node) flushFileEvent() {
	d := n.lastEvent
	if d.what == "" {
		return
	}
	if n.lastEvent = (fileEvent{file: d.file}); d.writes > 0 {
		d.rest = "(" + formatBytes(d.bytes) + ")"
		if d.writes > 1 {
			d.rest = fmt.Sprintf("(%s, %d times)", formatBytes(d.bytes), d.writes)
		}
	}
	if d.rest != "" {
		d.rest = " " + d.rest
	}
	if n.currentRequest != "" {
		n.out.ReportActivity(n.currentRequest)
		n.currentRequest = ""
	}
	n.out.ReportActivity(d.what + d.rest)
}

// quoteUnprintable quotes text if necessary so that it prints on one line.
func quoteUnprintable(text string) string {
	if strings.ContainsFunc(text, func(c rune) bool { return !unicode.IsPrint(c) || c == unicode.ReplacementChar }) {
		return strconv.Quote(text)
	}
	return text
}

// traceText emits a trace event that is not tied to an inode.
func (n *Node) traceText(what string) {
	n.flushFileEvent()
	n.lastEvent = fileEvent{}
	n.out.ReportActivity(what)
}
