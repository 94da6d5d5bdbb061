//go:build !js && !wasip1

package program

import (
	"bytes"
	"strings"
)

// output is what a process prints. Each line goes into the trace, with its virtual
// time; the last ones are kept for whoever asks why it ended.
type output struct {
	idleDescriptor
	node    *Node
	line    []byte
	lines   []string
	cause   []string         // a panic of Go, or another end of a process, and the lines after it
	capture *strings.Builder // gets all instead, while Goroutines asks
}

// keptLines is how many lines are: a panic of Go and its first goroutines.
const keptLines = 60

func (o *output) write(buf []byte) (int, errno) {
	if o.capture != nil {
		n, _ := o.capture.Write(buf) // it never fails
		return n, ok
	}
	o.line = append(o.line, buf...)
	for {
		line, rest, whole := bytes.Cut(o.line, []byte("\n"))
		if !whole {
			return len(buf), ok
		}
		o.node.out.Log("| " + string(line))
		if o.node.program.Prints != nil {
			o.node.program.Prints(o.node.now.Mono, string(line))
		}
		switch {
		case bytes.HasPrefix(line, []byte("panic: ")), bytes.HasPrefix(line, []byte("fatal error: ")):
			o.cause = []string{string(line)}
		case o.cause != nil && len(o.cause) < keptLines:
			o.cause = append(o.cause, string(line))
		}
		if o.lines = append(o.lines, string(line)); len(o.lines) > 2*keptLines {
			o.lines = append([]string(nil), o.lines[keptLines:]...)
		}
		o.line = rest
	}
}

// tail is what a process said last before it ended with a status: with that of a panic, what was the matter.
func (o *output) tail(status uint32) []string {
	if status == 2 && o.cause != nil {
		return o.cause
	}
	most := 5
	if status == 2 { // it was called wrongly: the reason comes first, then how to call it
		most = 16
	}
	return o.lines[max(0, len(o.lines)-most):]
}
