package lab

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Unanswered is the outcome of an operation that got no response.
const Unanswered = "no answer"

// outcome returns the label for a response, such as an HTTP status, from its Outcome method if it has one.
func outcome(answer any) string {
	if answer == nil {
		return Unanswered
	}
	if named, ok := answer.(interface{ Outcome() string }); ok {
		return named.Outcome()
	}
	return "answered"
}

func (r *Result) count(outcome string) {
	i, found := slices.BinarySearchFunc(r.Outcomes, outcome, func(a netsim.ProbeCount, name string) int { return cmp.Compare(a.Name, name) })
	if !found {
		r.Outcomes = slices.Insert(r.Outcomes, i, netsim.ProbeCount{Name: outcome})
	}
	r.Outcomes[i].Count++
}

// conditions returns the non-empty results of the Condition methods of the world's first nodes.
func conditions[M any](w *netsim.World[M], nodes int) (all []string) {
	for id := range nodes {
		if n, ok := w.Node(netsim.NodeID(id)).(interface{ Condition() string }); ok {
			if text := n.Condition(); text != "" {
				all = append(all, w.Name(netsim.NodeID(id))+" "+text)
			}
		}
	}
	return all
}

// goroutines describes the blocked goroutines of the world's first nodes, one per line, for nodes that have a
// Goroutines method.
func goroutines[M any](w *netsim.World[M], nodes int) (text string) {
	for id := range nodes {
		if n, ok := w.Node(netsim.NodeID(id)).(interface{ Goroutines() []string }); ok {
			for _, line := range n.Goroutines() {
				text += "\n" + w.Name(netsim.NodeID(id)) + ": " + line
			}
		}
	}
	return text
}
