package oracle

import (
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

// addListRead records a ReadList of node n. own lists the earlier appends to the same key in that node.
func (h *indexedHistory) addListRead(n int, op *checker.Operation, own []*checker.Operation) {
	list := slices.Collect(op.List.All())
	external := len(list) - len(own)
	if external < 0 || !beginsWithAppends(list[external:], own) || !h.agreesWithOtherListReads(op) {
		h.faulty |= singletonSet(n)
		return
	}
	r := externalRead{node: n, key: op.Key, writers: h.writers(op.Key, acceptAnyWrite) &^ singletonSet(n), list: true}
	last := initialState
	for rest := list[:external]; len(rest) > 0; {
		w, length := h.findAppendingTransaction(rest, op.Key, r.writers&^r.elements)
		if length == 0 {
			h.faulty |= singletonSet(n)
			return
		}
		h.nodes[w].listed |= r.elements
		r.elements |= singletonSet(w)
		last, rest = w, rest[length:]
	}
	r.fits = []int{last}
	h.reads = append(h.reads, r)

	// Appends that are missing from the list come after all of its elements.
	shown := r.elements
	if len(own) > 0 {
		h.nodes[n].listed |= shown
		shown |= singletonSet(n)
	}
	for t := range (h.writers(op.Key, acceptAnyWrite) &^ shown).all() {
		h.nodes[t].listed |= shown
	}
}

// findAppendingTransaction returns the candidate node whose appends to key are a prefix of list, and the number of
// those appends. The number is 0 if there is no such node.
func (h *indexedHistory) findAppendingTransaction(list []string, key string, candidates nodeSet) (w, length int) {
	for w := range candidates.all() {
		if appends := writesOf(h.nodes[w].operations, key); beginsWithAppends(list, appends) {
			return w, len(appends)
		}
	}
	return initialState, 0
}

func beginsWithAppends(list []string, appends []*checker.Operation) bool {
	same := func(element string, op *checker.Operation) bool { return element == op.Version }
	return len(list) >= len(appends) && slices.EqualFunc(list[:len(appends)], appends, same)
}

// agreesWithOtherListReads reports whether, for every other read of the same list, one of the two results is a prefix
// of the other.
func (h *indexedHistory) agreesWithOtherListReads(op *checker.Operation) bool {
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
