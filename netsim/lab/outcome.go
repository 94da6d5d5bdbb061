package lab

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Unanswered is the outcome of an operation that got no response.
const Unanswered = "no answer"

// outcomeLabel returns the label for a response, such as an HTTP status, from its Outcome method if it has one.
func outcomeLabel(answer any) string {
	if answer == nil {
		return Unanswered
	}
	if named, ok := answer.(interface{ Outcome() string }); ok {
		return named.Outcome()
	}
	return "answered"
}

func (r *Result) countOutcome(outcome string) {
	i, found := slices.BinarySearchFunc(r.Outcomes, outcome, func(a netsim.ProbeCount, name string) int { return cmp.Compare(a.Name, name) })
	if !found {
		r.Outcomes = slices.Insert(r.Outcomes, i, netsim.ProbeCount{Name: outcome})
	}
	r.Outcomes[i].Count++
}

// reportedNodeProblems returns the problems that the first numNodes nodes report through their optional Condition
// method.
func reportedNodeProblems[M any](w *netsim.World[M], numNodes int) (all []string) {
	for id := range numNodes {
		if n, ok := w.Node(netsim.NodeID(id)).(interface{ Condition() string }); ok {
			if text := n.Condition(); text != "" {
				all = append(all, w.Name(netsim.NodeID(id))+" "+text)
			}
		}
	}
	return all
}

// describeBlockedGoroutines describes the blocked goroutines of the first numNodes nodes, one per line. It skips nodes
// that have no Goroutines method.
func describeBlockedGoroutines[M any](w *netsim.World[M], numNodes int) (text string) {
	for id := range numNodes {
		if n, ok := w.Node(netsim.NodeID(id)).(interface{ Goroutines() []string }); ok {
			for _, line := range n.Goroutines() {
				text += "\n" + w.Name(netsim.NodeID(id)) + ": " + line
			}
		}
	}
	return text
}
