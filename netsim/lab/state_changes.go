package lab

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Limits on the changes of state in a failure trace.
const (
	maxStateEntries   = 36
	maxChangesInEntry = 6
	maxRecordedSteps  = 5000 // the last ones before the violation
	// A field is noise, such as a count of ticks, if it changes at least this often on one node.
	noisyChanges = 12
)

// stateLog records how the state of the nodes changes in a run.
type stateLog[M any] struct {
	nodes int
	names []string
	// Recording begins when the nodes have handled skips events. It ends at the time until, or when the world has run
	// as many events as in the original, since an event after a violation may never return.
	skips, seen, events uint64
	until               netsim.Time

	last  map[netsim.NodeID][]variable
	event *stateStep // the event that a node is handling
	steps []stateStep
}

// stateStep is an event with the changes that it has caused.
type stateStep struct {
	at      netsim.Time
	node    netsim.NodeID
	kind    netsim.ObservationKind
	text    string
	changes []stateChange
}

// stateChanges runs the first events of the case again, and returns the changes of the nodes' state that lead up to the
// given time.
func (p *planRun[M]) stateChanges(events uint64, until netsim.Time) []TraceEntry {
	rerun := func(log *stateLog[M]) {
		log.nodes = p.cast.Nodes
		log.names = p.cast.Names
		log.events = events
		log.until = until
		log.last = map[netsim.NodeID][]variable{}
		again := &planRun[M]{planSystem: p.unchecked(), runCase: p.runCase, states: log}
		again.run(Options{Observe: func([]string) func(netsim.Observation) { return log.observe }}, nil)
	}
	counted := &stateLog[M]{skips: math.MaxUint64}
	rerun(counted)
	log := &stateLog[M]{skips: counted.seen - min(counted.seen, maxRecordedSteps)}
	rerun(log)
	return log.traceEntries()
}

func isHandledByNode(kind netsim.ObservationKind) bool {
	return kind == netsim.Started || kind == netsim.Arrived || kind == netsim.Woke || kind == netsim.Synced
}

// observe notes the event that a node is about to handle.
func (l *stateLog[M]) observe(o netsim.Observation) {
	if !isHandledByNode(o.Kind) || o.At > l.until {
		return
	}
	l.seen++
	if l.seen <= l.skips || int(o.Node) >= l.nodes {
		return
	}
	l.event = &stateStep{at: o.At, node: o.Node, kind: o.Kind}
	switch name := l.names[o.Node]; o.Kind {
	case netsim.Started:
		l.event.text = name + " restarts"
	case netsim.Arrived:
		l.event.text = fmt.Sprintf("%s gets %s from %s", name, shorten(o.Text()), l.names[o.Peer])
		if late := o.At - o.Sent; late >= 100*netsim.Millisecond {
			l.event.text += ", sent " + formatSeconds(late-late%netsim.Millisecond) + " ago"
		}
	case netsim.Woke:
		l.event.text = name + " wakes"
	default:
		l.event.text = name + " has synced"
	}
}

// afterEvent compares the state of the node that has handled an event with its last one.
func (l *stateLog[M]) afterEvent(w *netsim.World[M]) {
	if w.Now() > l.until || w.Events() >= l.events {
		w.Stop()
	}
	step := l.event
	if step == nil {
		return
	}
	l.event = nil
	before, known := l.last[step.node]
	l.last[step.node] = takeSnapshot(w.Node(step.node), valueFormat{l.names})
	step.changes = compareSnapshots(before, l.last[step.node])
	if known && len(step.changes) > 0 {
		l.steps = append(l.steps, *step)
	}
}

// traceEntries returns the recorded steps without noise. If they are too many, it keeps the restarts and the last ones.
func (l *stateLog[M]) traceEntries() (entries []TraceEntry) {
	steps := l.withoutNoise()
	for i, step := range steps {
		if i < len(steps)-maxStateEntries && step.kind != netsim.Started {
			continue
		}
		change := &TraceChange{Node: step.node, Text: joinChanges(step.changes)}
		entries = append(entries, TraceEntry{At: step.at, Text: step.text + ": " + change.Text, Change: change})
	}
	return entries
}

// withoutNoise removes the steps that change only the most frequently changed fields, until the rest fit into a trace or
// no other field is noisy. In the remaining steps, those fields come last.
func (l *stateLog[M]) withoutNoise() []stateStep {
	type place struct {
		node  netsim.NodeID
		field string
	}
	counts := map[place]int{}
	most := map[string]int{} // by field: its count on the node that changes it most often
	for _, step := range l.steps {
		for i, change := range step.changes {
			if i == 0 || change.field != step.changes[i-1].field {
				counts[place{step.node, change.field}]++
				most[change.field] = max(most[change.field], counts[place{step.node, change.field}])
			}
		}
	}
	steps := l.steps
	for i := range steps { // a deadline that keeps moving
		steps[i].changes = slices.DeleteFunc(steps[i].changes, func(c stateChange) bool {
			return c.isTime && most[c.field] >= noisyChanges
		})
	}
	steps = slices.DeleteFunc(steps, func(step stateStep) bool { return len(step.changes) == 0 })
	for _, limit := range slices.Backward(slices.Sorted(maps.Values(most))) { //nolint:forbidigo // they are sorted at once
		if len(steps) <= maxStateEntries || limit < noisyChanges {
			break
		}
		noise := func(c stateChange) int { return min(1, most[c.field]/limit) }
		for _, step := range steps {
			slices.SortStableFunc(step.changes, func(a, b stateChange) int { return noise(a) - noise(b) })
		}
		steps = slices.DeleteFunc(steps, func(step stateStep) bool { return noise(step.changes[0]) == 1 && step.kind != netsim.Started })
	}
	return steps
}
