package lab

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/picture"
)

// Limits that keep a timeline diagram readable.
const (
	maxMarks        = 25 // entries of a failure trace, if all of them are to be shown
	maxRelatedCalls = 5  // calls that are highlighted because of Failure.Related
	maxRecentCalls  = 3  // calls that are highlighted if the failure names no operation
)

// DrawTimeline runs a capsule and returns its result and its timeline picture, annotated with the failure trace. The
// picture opens on the operations of the violation.
func DrawTimeline(c *Capsule) (Result, *picture.Picture) {
	cast := c.System.Cast()
	var drawn *picture.Picture
	var names []string
	observed := 0
	result := c.System.Runner().Replay(&c.Case, Options{Tell: true, Observe: func(all []string) func(netsim.Observation) {
		names, drawn = all, picture.New(cast.displayNames(all))
		return func(o netsim.Observation) {
			observed++
			drawn.Observe(o)
		}
	}})
	if drawn == nil { // the case is not a valid configuration
		return result, picture.New(nil)
	}
	if result.Failure == nil || observed <= picture.DefaultLimit {
		annotate(drawn, &result, &cast, names)
		return result, drawn
	}
	// A picture discards events during a long run, so it must know beforehand which ones matter.
	drawn = picture.New(cast.displayNames(names))
	annotate(drawn, &result, &cast, names)
	c.System.Runner().Replay(&c.Case, Options{Tell: true, Observe: func([]string) func(netsim.Observation) { return drawn.Observe }})
	return result, drawn
}

// displayNames returns the names of a run's nodes, with each client named as in failure traces.
func (c *Cast) displayNames(names []string) []string {
	names = slices.Clone(names)
	for client, name := range c.Clients {
		if node := c.clientNode(client, names); node != netsim.NoNode {
			names[node] = name
		}
	}
	return names
}

// clientNode returns the position of a client among the names of a run's nodes, or NoNode.
func (c *Cast) clientNode(client int, names []string) netsim.NodeID {
	if client < 0 || c.Nodes+client >= len(c.Names) {
		return netsim.NoNode
	}
	return netsim.NodeID(slices.Index(names, c.Names[c.Nodes+client]))
}

// annotate adds the faults, the failure trace and the violation of a run to its picture.
func annotate(drawn *picture.Picture, r *Result, cast *Cast, names []string) {
	drawn.Holds = r.Failure == nil
	for i := range r.Faults {
		if f := &r.Faults[i]; f.Effect.Kind != 0 {
			drawn.DescribeFault(i, DescribeFault(f, names))
		}
	}
	var notes []TraceEntry
	for _, s := range r.Story {
		if s.Change != nil {
			drawn.ShowChange(s.At, s.Change.Node, s.Change.Text)
		} else {
			notes = append(notes, s)
		}
	}
	for _, s := range notes {
		if s.Mark == "" && len(notes) <= maxMarks {
			drawn.Mark(s.At, netsim.NoNode, s.Text)
		}
	}
	f := r.Failure
	if f == nil {
		return
	}
	at := f.At
	for _, s := range r.Story {
		if s.Mark != "" {
			at = cmp.Or(at, s.At)
		}
	}
	at = cmp.Or(at, r.Virtual)
	for _, s := range conflictingCalls(r.Story, f, at) {
		drawn.Highlight(picture.Operation{
			Client:   cast.clientNode(s.Call.Client, names),
			From:     s.Call.Invoked,
			Until:    s.Call.Returned,
			Text:     s.Text,
			Violates: s.Mark != "",
		})
	}
	drawn.Mark(at, netsim.NodeID(slices.Index(names, f.Where)), f.Headline()) // -1 is netsim.NoNode
}

// conflictingCalls returns the entries of the calls that take part in a failure at the given time, in the order of
// their requests. If the failure names no operation, these are the last calls before it.
func conflictingCalls(trace []TraceEntry, f *Failure, at netsim.Time) []TraceEntry {
	var culprits, others []TraceEntry
	for _, s := range trace {
		switch {
		case s.Call == nil:
		case s.Mark != "":
			culprits = append(culprits, s)
		case s.Call.Invoked <= at || f.Related != nil:
			others = append(others, s)
		}
	}
	var chosen []TraceEntry
	if f.Related != nil {
		for _, operation := range *f.Related {
			for _, s := range others {
				if s.Call.Operation == operation && len(chosen) < maxRelatedCalls && !slices.Contains(chosen, s) {
					chosen = append(chosen, s)
				}
			}
		}
	} else if len(culprits) == 0 || len(others) <= maxRecentCalls { // a shrunk run needs each of its few calls
		chosen = others[max(0, len(others)-maxRecentCalls):]
	}
	chosen = append(chosen, culprits...)
	slices.SortStableFunc(chosen, func(a, b TraceEntry) int { return cmp.Compare(a.Call.Invoked, b.Call.Invoked) })
	return chosen
}
