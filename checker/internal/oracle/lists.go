package oracle

import (
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

// addListRead notes a ReadList of node n, which follows the given appends to its key in that node.
func (h *history) addListRead(n int, op *checker.Operation, own []*checker.Operation) {
	list := slices.Collect(op.List.All())
	external := len(list) - len(own)
	if external < 0 || !beginsWith(list[external:], own) || !h.compatible(op) {
		h.faulty |= only(n)
		return
	}
	r := read{node: n, key: op.Key, writers: h.writers(op.Key, anyWrite) &^ only(n), list: true}
	last := initial
	for rest := list[:external]; len(rest) > 0; {
		w, length := h.appenderOf(rest, op.Key, r.writers&^r.elements)
		if length == 0 {
			h.faulty |= only(n)
			return
		}
		h.nodes[w].listed |= r.elements
		r.elements |= only(w)
		last, rest = w, rest[length:]
	}
	r.fits = []int{last}
	h.reads = append(h.reads, r)

	// Appends that are missing from the list come after all of its elements.
	shown := r.elements
	if len(own) > 0 {
		h.nodes[n].listed |= shown
		shown |= only(n)
	}
	for t := range (h.writers(op.Key, anyWrite) &^ shown).all() {
		h.nodes[t].listed |= shown
	}
}

// appenderOf returns the candidate with all of whose appends to the key the list begins, and their
// number. That is 0 if there is no such candidate.
func (h *history) appenderOf(list []string, key string, candidates set) (w, length int) {
	for w := range candidates.all() {
		if appends := writesOf(h.nodes[w].operations, key); beginsWith(list, appends) {
			return w, len(appends)
		}
	}
	return initial, 0
}

func beginsWith(list []string, appends []*checker.Operation) bool {
	same := func(element string, op *checker.Operation) bool { return element == op.Version }
	return len(list) >= len(appends) && slices.EqualFunc(list[:len(appends)], appends, same)
}

// compatible reports whether a ReadList and each other one of its key are prefixes of one list.
func (h *history) compatible(op *checker.Operation) bool {
	for _, n := range h.nodes {
		for _, other := range n.operations {
			if other.Kind == checker.ReadList && other.Key == op.Key &&
				!other.List.HasPrefix(op.List) && !op.List.HasPrefix(other.List) {
				return false
			}
		}
	}
	return true
}
