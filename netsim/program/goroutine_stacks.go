//go:build !js && !wasip1

package program

import (
	"fmt"
	"path"
	"regexp"
	"strings"
)

// GoroutineStacks returns the stack traces of all goroutines in Go's format. It resumes the process to print them, which
// changes the digest of a run that has not ended.
func (n *Node) GoroutineStacks() string {
	p := n.process
	if p == nil || p.exited {
		return ""
	}
	n.output.capture, p.dumpStacks = &strings.Builder{}, true
	p.next() // the process prints its stacks only if it is blocked in hostPollOneoff
	text := n.output.capture.String()
	n.output.capture, p.dumpStacks = nil, false
	return text
}

// Goroutines describes where and why each goroutine is blocked, omitting those that wait for the network. Call it
// only after the run has ended.
func (n *Node) Goroutines() (all []string) {
	for one := range strings.SplitSeq(n.GoroutineStacks(), "\n\n") {
		if line := describeGoroutine(one); line != "" {
			all = append(all, line)
		}
	}
	return all
}

var (
	goroutineHeader = regexp.MustCompile(`^\s*(goroutine \d+) .*\[([^\],]+)`)
	stackFrame      = regexp.MustCompile(`(?m)^(\S+)\(.*\)\n\t(\S+:\d+)`)
	// runtimeFrame matches functions of the packages that implement blocking, which are skipped to find the caller.
	runtimeFrame = regexp.MustCompile(`^(internal/|runtime\.|sync\.|time\.|syscall\.)`)
)

// describeGoroutine summarizes a goroutine's stack trace in one line. It returns "" if the goroutine waits for the
// network.
func describeGoroutine(text string) string {
	is := goroutineHeader.FindStringSubmatch(text)
	if is == nil || is[2] == "IO wait" {
		return ""
	}
	for _, f := range stackFrame.FindAllStringSubmatch(text, -1) {
		if !runtimeFrame.MatchString(f[1]) {
			return fmt.Sprintf("%s waits in %s (%s): %s", is[1], f[1], path.Base(f[2]), is[2])
		}
	}
	return ""
}
