//go:build !js && !wasip1

package program

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Condition explains why the program does not respond to requests: for example, it has exited (with its last output),
// or it listens on another port. It returns "" if nothing is wrong.
func (n *Node) Condition() string {
	switch p := n.process; {
	case p == nil:
		return "was never started"
	case p.exited:
		text := fmt.Sprintf("exited with status %d", p.exitCode)
		if tail := n.output.lastLines(p.exitCode); len(tail) > 0 {
			text += "; last output:\n" + strings.Join(tail, "\n")
		}
		return text
	case slices.Contains(n.ListeningPorts(), n.program.port()):
		return ""
	}
	ports := n.ListeningPorts()
	if len(ports) == 0 {
		return fmt.Sprintf("is running but not listening on any port; clients send requests to port %d", n.program.port())
	}
	return fmt.Sprintf("listens on port %s, but clients send requests to port %d; set Program.Port to change that",
		strings.Trim(fmt.Sprint(ports), "[]"), n.program.port())
}

// HasExited reports whether the program has exited by itself and will not be restarted.
func (n *Node) HasExited() bool { return n.process != nil && n.process.exited && n.restartAt == 0 }

// ExitStatus returns the exit status of the program, or 0 if it is running.
func (n *Node) ExitStatus() int {
	if n.process == nil {
		return 0
	}
	return int(n.process.exitCode)
}

// ListeningPorts returns the ports that the program listens on, in ascending order.
func (n *Node) ListeningPorts() []int {
	ports := make([]int, 0, len(n.stack.listeners))
	for at := range maps.Keys(n.stack.listeners) {
		ports = append(ports, int(at.port))
	}
	slices.Sort(ports)
	return slices.Compact(ports)
}
