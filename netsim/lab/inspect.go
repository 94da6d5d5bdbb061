package lab

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Breakpoint is a moment at which a run stops to show its state; see Options.Look.
type Breakpoint struct {
	At        netsim.Time // stop after all events up to this time
	Situation string      // if set, stop after the first hit of this probe instead
	Steps     int         // number of further events to run
}

// ParseBreakpoint parses a time ("9.6s") or a probe name ("stream.gap"). A suffix such as "+3" moves the breakpoint
// three events later.
func ParseBreakpoint(text string) (l Breakpoint, err error) {
	moment, steps, more := strings.Cut(text, "+")
	if more {
		if l.Steps, err = strconv.Atoi(steps); err != nil || l.Steps < 0 {
			return l, fmt.Errorf("lab: invalid number of events %q in the breakpoint; expected a form such as 9.6s+3, for 3 events after 9.6s", steps)
		}
	}
	if moment == "" || !strings.ContainsRune("0123456789.", rune(moment[0])) {
		l.Situation = moment
		return l, nil
	}
	if l.At, err = netsim.ParseTime(moment); err != nil {
		return l, fmt.Errorf("lab: %w", trimPackagePrefix(err))
	}
	return l, nil
}

// Inspectable is implemented by nodes that can describe their state for inspection. For other nodes, the fields are
// printed.
type Inspectable interface {
	// Inside returns the node's internal state as lines of text. The run ends afterward, so the node receives no
	// further calls.
	Inside() []string
}

// inspectAtBreakpoint runs a simulation up to the breakpoint l and returns a description of its state. It sets *trace
// to a function that adds the l.Steps events after the breakpoint to that description.
func inspectAtBreakpoint[M any](w *netsim.World[M], l *Breakpoint, trace *func(line string)) string {
	if l.Situation == "" {
		w.RunUntil(l.At)
	}
	for l.Situation != "" && w.ProbeHits(l.Situation) == 0 {
		if !w.Step() {
			return fmt.Sprintf("no node reaches the probe %s in this run\n", l.Situation)
		}
	}
	var b strings.Builder
	*trace = func(line string) { fmt.Fprintf(&b, "then  %s\n", line) }
	for range l.Steps {
		w.Step()
	}
	*trace = nil
	fmt.Fprintf(&b, "state of the simulation after %s, the last one at %.6f s\n", words.Counted(w.Events(), "event"), w.Now().Duration().Seconds())
	for id := range netsim.NodeID(w.Len()) {
		describeNodeState(&b, w, id)
	}
	b.WriteString("\nnext events\n")
	const most = 40
	upcoming := w.DescribePendingEvents()
	for _, line := range upcoming[:min(most, len(upcoming))] {
		fmt.Fprintf(&b, "  %s\n", line)
	}
	if len(upcoming) > most {
		fmt.Fprintf(&b, "  and %d more\n", len(upcoming)-most)
	}
	return b.String()
}

// describeNodeState describes the state of a node and its disk.
func describeNodeState[M any](b *strings.Builder, w *netsim.World[M], id netsim.NodeID) {
	var lines []string
	if node, ok := w.Node(id).(Inspectable); ok {
		if w.Up(id) {
			lines = node.Inside()
		}
	} else {
		const longest = 1000
		text := fmt.Sprintf("%+v", w.Node(id))
		lines = []string{strings.ToValidUTF8(text[:min(longest, len(text))], "")}
	}
	lines = append(lines, w.DescribeHeldMessages(id)...)
	appended := w.Appended(id)
	if len(lines) == 0 && appended == 0 && w.Up(id) {
		return // a client that is idle
	}
	fmt.Fprintf(b, "\n%s", w.Name(id))
	if !w.Up(id) {
		b.WriteString(", which is down")
	}
	if appended > 0 {
		fmt.Fprintf(b, ", %s in its log, %d of them durable", words.Counted(uint64(appended), "record"), w.Durable(id))
	}
	b.WriteByte('\n')
	for _, line := range lines {
		fmt.Fprintf(b, "  %s\n", strings.ReplaceAll(line, "\n", "\n  "))
	}
}
