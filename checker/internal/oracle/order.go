package oracle

import (
	"iter"
	"math/bits"
)

// MaxNodes is the maximum number of transactions and standalone operations in a history that the oracle can check.
const MaxNodes = 64

// initialState stands for the initial state where a node is expected. It is never a member of a nodeSet.
const initialState = -1

// nodeSet is a bit set of transactions, each identified by its index in indexedHistory.nodes.
type nodeSet uint64

func singletonSet(n int) nodeSet {
	if n == initialState {
		return 0
	}
	return 1 << n
}

func (s nodeSet) has(n int) bool { return s&singletonSet(n) != 0 }

func (s nodeSet) all() iter.Seq[int] {
	return func(yield func(int) bool) {
		for rest := s; rest != 0; rest &= rest - 1 {
			if !yield(bits.TrailingZeros64(uint64(rest))) {
				return
			}
		}
	}
}

// precedenceRelation holds, for each node, the set of nodes that precede it.
type precedenceRelation [MaxNodes]nodeSet

// closure returns the transitive closure of the relation among the given nodes.
func (r precedenceRelation) closure(nodes nodeSet) precedenceRelation {
	for middle := range nodes.all() {
		for n := range nodes.all() {
			if r[n].has(middle) {
				r[n] |= r[middle]
			}
		}
	}
	return r
}

// existsOrder reports whether the nodes have a total order in which mayFollow accepts each node after the set of nodes
// before it. How an order can continue depends only on the set of the nodes so far, so each set is tried once.
func existsOrder(nodes nodeSet, mayFollow func(n int, before nodeSet) bool) bool {
	hopeless := make(map[nodeSet]bool)
	var extend func(before nodeSet) bool
	extend = func(before nodeSet) bool {
		if before == nodes {
			return true
		}
		if hopeless[before] {
			return false
		}
		for n := range (nodes &^ before).all() {
			if mayFollow(n, before) && extend(before|singletonSet(n)) {
				return true
			}
		}
		hopeless[before] = true
		return false
	}
	return extend(0)
}
