//go:build !js && !wasip1

package program

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
)

// fileEvent is something that a process did to a file, for whoever wants to know what led to a failure.
type fileEvent struct {
	file          *inode
	what, rest    string // before and after the name of the file
	bytes, writes int    // that it wrote, and how often
}

// traceFile notes a deed. It is told when the next one comes.
func (n *Node) traceFile(what string, i *inode, rest string) {
	if !n.out.Heard() {
		return
	}
	last := n.lastEvent.file
	n.flushEvent()
	name := i.path()
	if i.parent == nil {
		name = "/"
	}
	if last == i {
		name = "it"
	}
	n.lastEvent = fileEvent{file: i, what: what + " " + name, rest: rest}
}

// traceWrite notes that a process wrote to a file. It does that often.
func (n *Node) traceWrite(i *inode, bytes int) {
	if n.lastEvent.writes == 0 || n.lastEvent.file != i {
		n.traceFile("wrote", i, "")
	}
	n.lastEvent.bytes += bytes
	n.lastEvent.writes++
}

// flushEvent tells the last deed.
func (n *Node) flushEvent() {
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
		n.out.Tell(n.currentRequest)
		n.currentRequest = ""
	}
	n.out.Tell(d.what + d.rest)
}

// printable is a text of a program in one line.
func printable(text string) string {
	if strings.ContainsFunc(text, func(c rune) bool { return !unicode.IsPrint(c) || c == unicode.ReplacementChar }) {
		return strconv.Quote(text)
	}
	return text
}

// traceText tells what is about no file.
func (n *Node) traceText(what string) {
	n.flushEvent()
	n.lastEvent = fileEvent{}
	n.out.Tell(what)
}
