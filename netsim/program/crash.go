//go:build !js && !wasip1

package program

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
)

// CrashRule is the rule name of the failures that NoCrashes returns.
const CrashRule = "crash"

// programHost is implemented by Node, and by a supervisor that embeds one.
type programHost interface{ host() *Node }

func (n *Node) host() *Node { return n }

// NoCrashes is an invariant for lab.Plan.Always. It fails if a process exits after it has received a request, even if
// Program.Restart restarts it, or if an HTTP handler panics and the server recovers. A process may give up during
// startup, for example while its database is unreachable, but not with a runtime error.
func NoCrashes(w *netsim.World[Message]) error {
	for id := range netsim.NodeID(w.Len()) {
		if n, ok := w.Node(id).(programHost); ok && n.host().crash != nil {
			return Failure{CrashRule, strings.Join(n.host().crash, "\n")}
		}
	}
	return nil
}

var runtimeError = regexp.MustCompile(`^(panic: runtime|fatal) error: `)

// recordUnexpectedExit records the exit of p for NoCrashes.
func (n *Node) recordUnexpectedExit(p *process) {
	tail := n.output.lastLines(p.exitCode)
	panicked := p.exitCode == 2 && n.output.panicLines != nil
	switch {
	case n.crash != nil:
	case panicked && (p.served || runtimeError.MatchString(tail[0])):
		n.crash = append([]string{n.names[n.id] + " crashed with " + tail[0]}, tail[1:]...)
	case p.served:
		n.crash = append([]string{fmt.Sprintf("%s exited unexpectedly with status %d", n.names[n.id], p.exitCode)}, tail...)
	}
}

// recoveredPanic matches the messages that net/http, Gin, Echo and chi log when they recover from a panic, and
// any stack that was taken during a panic.
var recoveredPanic = regexp.MustCompile(`http: panic serving |\[Recovery\] .*panic recovered|\[PANIC RECOVER\]|runtime/panic\.go:\d|(?m)^ panic: `)

// recordRecoveredPanic records output for NoCrashes if it reports a panic. Loggers write the message and the stack in
// one call.
func (n *Node) recordRecoveredPanic(output []byte) {
	if n.crash == nil && n.process.served && recoveredPanic.Match(output) {
		n.crash = []string{"an HTTP handler of " + n.names[n.id] + " panicked", strings.TrimSpace(string(output))}
	}
}
