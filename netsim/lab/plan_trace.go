package lab

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
)

// observeForTrace returns an observer that records probes and node activity, and also calls the given observer, if
// any.
func (p *planRun[M]) observeForTrace(also func(names []string) func(netsim.Observation)) func(names []string) func(netsim.Observation) {
	return func(names []string) func(netsim.Observation) {
		other := func(netsim.Observation) {}
		if also != nil {
			other = also(names)
		}
		return func(o netsim.Observation) {
			if o.Kind == netsim.Probed {
				if name := o.Text(); slices.Contains(p.Sometimes, name) {
					p.probes = append(p.probes, TraceEntry{At: o.At, Text: names[o.Node] + " reports " + name})
				}
			}
			if o.Kind == netsim.Started && int(o.Node) < p.cast.Nodes && p.Clocks != (netsim.Clocks{}) {
				p.starts = append(p.starts, TraceEntry{At: o.At, Text: names[o.Node] + " starts, " + o.Text()})
			}
			if o.Kind == netsim.Lost && !p.runsPrograms {
				p.losses.add(&o, names)
			}
			p.activities.observe(&o, p.cast.Nodes)
			other(o)
		}
	}
}

// failureTrace describes the faults, probes, node activity and client calls in time order.
func (p *planRun[M]) failureTrace(w *netsim.World[M], r *Result) (entries []TraceEntry) {
	for i := range r.Faults {
		// The program reports interruptions itself, with their location.
		if f := &r.Faults[i]; f.Touched > 0 && f.Effect.Kind != netsim.Interrupt {
			entries = append(entries, TraceEntry{At: f.Effect.At, Text: DescribeFault(f, p.namesWithGuests())})
		}
	}
	const latest = 20 // older probes and activities explain little
	entries = append(entries, p.probes[max(0, len(p.probes)-latest):]...)
	entries = append(entries, p.starts[max(0, len(p.starts)-latest):]...)
	entries = append(entries, p.activities.traceEntries(p.cast.Names, latest)...)
	culprit := 0
	wrong := ""
	if r.Failure != nil {
		culprit = r.Failure.Operation
		wrong = "violates " + r.Failure.Rule()
		if r.Failure.Kind == KindPanic {
			wrong = "unexpected panic"
		}
	}
	for _, call := range p.history(w).Calls {
		s := p.traceEntryOf(&call)
		if call.Operation == culprit {
			s.At = call.Returned
			s.Mark = wrong
		}
		entries = append(entries, s)
	}
	if r.Failure != nil && !p.runsPrograms {
		until := cmp.Or(r.Failure.At, w.Now())
		if i := slices.IndexFunc(entries, func(s TraceEntry) bool { return s.Mark != "" }); i >= 0 {
			until = entries[i].At
		}
		entries = append(entries, p.losses.traceEntries(until)...)
		if !p.reordered { // these come first, because a change of state precedes the fault that it triggers
			entries = append(p.stateChanges(w.Events(), until), entries...)
		}
	}
	slices.SortStableFunc(entries, func(a, b TraceEntry) int { return cmp.Compare(a.At, b.At) })
	if r.Failure != nil && culprit == 0 {
		first, _, _ := strings.Cut(r.Failure.Explanation, "\n")
		entries = append(entries, TraceEntry{At: cmp.Or(r.Failure.At, w.Now()), Text: first, Mark: wrong})
	}
	return entries
}

// traceEntryOf describes a call and its response.
func (p *planRun[M]) traceEntryOf(call *Call) TraceEntry {
	s := TraceEntry{
		At:   call.Invoked,
		Text: fmt.Sprintf("%s sends to %s: %s", p.cast.Clients[call.Client], call.SentTo, p.Describe(call.Request.(M))),
	}
	s.Call = &TraceCall{Client: call.Client, Operation: call.Operation, Invoked: call.Invoked, Returned: call.Returned}
	if call.Answer != nil {
		s.Text += "; response"
		if call.Node != call.SentTo {
			s.Text += " from " + call.Node
		}
		s.Text += ": " + p.Describe(call.Answer.(M))
		if call.Outcome != Succeeded {
			s.Text += " (" + call.Outcome.String() + ")"
		}
	} else {
		s.Text += "; no response"
	}
	return s
}

// namesWithGuests returns the names of the nodes that a fault can name, each with the nodes that share its faults.
func (p *planRun[M]) namesWithGuests() []string {
	names := slices.Clone(p.cast.Names)
	for id := netsim.NodeID(netsim.MaxNodes); int(id) < p.cast.Nodes; id++ {
		names[hostOf(id)] += "+" + names[id]
	}
	return names
}

// lossLog collects the lost messages of a run. It keeps only the first of each kind that each fault has dropped.
type lossLog struct {
	entries []TraceEntry
	seen    map[lossKind]bool
}

type lossKind struct {
	fault int
	word  string // the first of the message's description
}

func (l *lossLog) add(o *netsim.Observation, names []string) {
	text := shorten(o.Text())
	kind := lossKind{fault: o.Fault, word: text}
	if end := strings.IndexAny(text[min(1, len(text)):], " {("); end >= 0 {
		kind.word = text[:end+1]
	}
	if l.seen[kind] {
		return
	}
	if l.seen == nil {
		l.seen = map[lossKind]bool{}
	}
	l.seen[kind] = true
	why := ""
	if o.Fault == netsim.NoFault {
		why = " (" + o.Why + ")"
	}
	l.entries = append(l.entries, TraceEntry{
		At:   o.At,
		Text: fmt.Sprintf("%s from %s to %s is lost%s", text, names[o.Peer], names[o.Node], why),
	})
}

// traceEntries returns the last few losses up to the given time.
func (l *lossLog) traceEntries(until netsim.Time) []TraceEntry {
	const most = 8
	entries := slices.DeleteFunc(l.entries, func(e TraceEntry) bool { return e.At > until })
	return entries[max(0, len(entries)-most):]
}
