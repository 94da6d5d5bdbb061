//go:build !js && !wasip1

package program

import (
	"bytes"
	"strings"
)

// processOutput is the standard output and standard error of a process. Each line goes to the trace with its simulated
// time. The last lines are kept to explain why the process exited.
type processOutput struct {
	noopDescriptor
	node       *Node
	line       []byte
	lines      []string
	panicLines []string         // a panic or fatal error, and the lines after it
	capture    *strings.Builder // if set, receives all output instead; used by Stacks
}

// keptLines is the number of lines of a process's output that are kept. It is enough for a panic message and the first
// goroutine stacks.
const keptLines = 60

func (o *processOutput) write(buf []byte) (int, errno) {
	if o.capture != nil {
		n, _ := o.capture.Write(buf) // never fails
		return n, ok
	}
	o.node.recordRecoveredPanic(buf)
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
			o.panicLines = []string{string(line)}
		case o.panicLines != nil && len(o.panicLines) < keptLines:
			o.panicLines = append(o.panicLines, string(line))
		}
		if o.lines = append(o.lines, string(line)); len(o.lines) > 2*keptLines {
			o.lines = append([]string(nil), o.lines[keptLines:]...)
		}
		o.line = rest
	}
}

// lastLines returns the last output of a process that exited with status. After a panic, it returns the panic message
// and the lines that follow it.
func (o *processOutput) lastLines(status uint32) []string {
	if status == 2 && o.panicLines != nil {
		return o.panicLines
	}
	most := 5
	if status == 2 { // usage error: the reason precedes the usage text
		most = 16
	}
	return o.lines[max(0, len(o.lines)-most):]
}
