//go:build !js && !wasip1

package program

import (
	"fmt"
	"path"
	"regexp"
	"strings"
)

// Stacks are those of all goroutines, as Go prints them. The process does that itself, so it is for a run that is over.
func (n *Node) Stacks() string {
	p := n.process
	if p == nil || p.over {
		return ""
	}
	n.output.capture, p.dumpStacks = &strings.Builder{}, true
	p.next() // it waits in poll, if it can answer
	text := n.output.capture.String()
	n.output.capture, p.dumpStacks = nil, false
	return text
}

// Goroutines says for each goroutine where it waits, and for what, but for those that wait for the network. It is for a run
// that is over.
func (n *Node) Goroutines() (all []string) {
	for one := range strings.SplitSeq(n.Stacks(), "\n\n") {
		if line := describeGoroutine(one); line != "" {
			all = append(all, line)
		}
	}
	return all
}

var (
	goroutineHeader = regexp.MustCompile(`^\s*(goroutine \d+) .*\[([^\],]+)`)
	stackFrame      = regexp.MustCompile(`(?m)^(\S+)\(.*\)\n\t(\S+:\d+)`)
	// runtimeFrame are the packages by which others wait.
	runtimeFrame = regexp.MustCompile(`^(internal/|runtime\.|sync\.|time\.|syscall\.)`)
)

// describeGoroutine makes a line of a goroutine in the words of Go; "" if it waits for the network.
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
