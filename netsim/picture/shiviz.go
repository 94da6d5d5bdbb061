package picture

import (
	"bufio"
	"encoding/json"
	"io"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
)

// shivizFormat is the regular expression with which ShiViz parses a line. Each event takes a single line, because in
// ShiViz's default two-line format a message could be mistaken for a clock.
const shivizFormat = `(?<host>\S+) (?<clock>{\S*}) (?<time>\S+) (?<event>.*)`

// faultHost is the pseudo-host for faults. It is not a valid node name.
const faultHost = "(faults)"

// WriteShiViz writes the run as a log for ShiViz, which orders events by happened-before rather than by time. The
// first line is the regular expression that parses the log, and the empty second line indicates a single run. Open
// the file in ShiViz, or paste the first line and the rest into their fields.
func (p *Picture) WriteShiViz(w io.Writer) error {
	p.limitEvents(p.eventLimit())
	out := bufio.NewWriter(w)
	_, _ = out.WriteString(shivizFormat + "\n\n") // Flush reports errors
	lost := make(map[uint64]string)               // a loss is shown at the send
	for i := range p.events {
		if e := &p.events[i]; e.kind == netsim.Lost {
			lost[e.cause] = " (lost " + e.why + ")"
		}
	}
	hosts := append(append([]string{}, p.names...), faultHost)
	now := make([]vectorClock, len(hosts))
	clocks := make([]vectorClock, len(p.events))
	for i := range p.events {
		e := &p.events[i]
		if e.kind == netsim.Lost {
			continue
		}
		host := len(hosts) - 1
		if e.node != netsim.NoNode {
			host = int(e.node)
		}
		next := make(vectorClock, len(hosts))
		copy(next, now[host])
		if cause := p.indexOfEvent(e.cause); cause >= 0 {
			next.merge(clocks[cause])
		}
		next[host]++
		now[host], clocks[i] = next, next
		text := strings.Join(strings.Fields(p.describeEvent(e)+lost[e.number]), " ") // on one line
		_, _ = out.WriteString(hosts[host] + " " + next.formatJSON(hosts) + " " + e.at.String() + " " + text + "\n")
	}
	return out.Flush()
}

// vectorClock holds, for each host, the number of its events that happened before an event.
type vectorClock []uint64

func (c vectorClock) merge(other vectorClock) {
	for i, n := range other {
		c[i] = max(c[i], n)
	}
}

// formatJSON formats the clock without its zero entries, as ShiViz requires.
func (c vectorClock) formatJSON(hosts []string) string {
	known := make(map[string]uint64)
	for i, n := range c {
		if n > 0 {
			known[hosts[i]] = n
		}
	}
	text, err := json.Marshal(known) // sorted, and without spaces
	if err != nil {
		panic(err) // a map of numbers can always be encoded
	}
	return string(text)
}

// describeEvent describes an event, including its text.
func (p *Picture) describeEvent(e *event) string {
	text := e.kind.String()
	if e.peer != netsim.NoNode {
		preposition := " from "
		if e.kind == netsim.Sent {
			preposition = " to "
		}
		text += preposition + p.names[e.peer]
	}
	if e.text != "" {
		text += ": " + e.text
	}
	return text
}
