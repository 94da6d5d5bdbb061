package adya

import (
	"cmp"
	"slices"
)

// DependencyKind is the reason why one transaction precedes another.
type DependencyKind uint8

// The kinds of dependencies from a first transaction to a second one.
const (
	relayArc  DependencyKind = iota // leaves a relay, and continues the step that entered it
	WW                              // the second wrote a later version
	WR                              // the second read a write of the first
	RW                              // an anti-dependency: the first read a version that the second replaced
	Session                         // one session ran both
	Token                           // the second was sent with a token of the first
	RealTime                        // the first returned before the second was sent
	AssumedWW                       // a WW that FindWriteOrder has assumed
)

// Dependency is a dependency from an operation of one transaction to an operation of another.
type Dependency struct {
	From, To int
	Kind     DependencyKind
}

// none is the index that represents a missing operation, vertex or arc.
const none = -1

// arc is an edge between two nodes. The fields from and to are the operations at its ends. They are none at an end that
// is an auxiliary node rather than a transaction.
type arc struct {
	tail, head int32
	from, to   int32
	kind       DependencyKind
}

// Graph holds the known dependencies between transactions.
type Graph struct {
	owner           []int32 // by operation: its transaction
	transactions    int32   // the nodes below this number; the others are relays
	nodes           int32
	arcs            []arc
	unorderedWrites [][]int
}

// New returns a dependency graph without edges. owner maps each operation to its transaction. The searches are fastest
// if transactions are numbered roughly in the order in which they ran.
func New(transactions int, owner []int32) *Graph {
	return &Graph{owner: owner, transactions: int32(transactions), nodes: int32(transactions)}
}

// Add adds a dependency from operation from to operation to, unless both belong to the same transaction.
func (g *Graph) Add(kind DependencyKind, from, to int) {
	if g.owner[from] != g.owner[to] {
		g.arcs = append(g.arcs, arc{g.owner[from], g.owner[to], int32(from), int32(to), kind})
	}
}

// AddAntiDependencies adds a read-write (RW) dependency from each read to each write of another transaction. The writes
// must belong to different transactions.
func (g *Graph) AddAntiDependencies(reads, writes []int) {
	if len(reads) == 0 || len(writes) == 0 {
		return
	}
	place := make(map[int32]int, len(writes))
	for i, write := range writes {
		place[g.owner[write]] = i
	}
	up, down := g.addAuxiliaryNodeChain(writes), int32(none)
	for _, read := range reads {
		own, writesToo := place[g.owner[read]]
		if !writesToo {
			g.addArcToAuxiliaryNode(RW, read, up)
			continue
		}
		// The read's own transaction is among the writers, and must not depend on itself. So link the read to one chain
		// of auxiliary nodes for the writes after its own, and to another for the writes before it.
		if own+1 < len(writes) {
			g.addArcToAuxiliaryNode(RW, read, up+int32(own+1))
		}
		if own > 0 {
			if down == none {
				reversed := slices.Clone(writes)
				slices.Reverse(reversed)
				down = g.addAuxiliaryNodeChain(reversed)
			}
			g.addArcToAuxiliaryNode(RW, read, down+int32(len(writes)-own))
		}
	}
}

// TransactionInterval is the interval of a transaction, in time or in session order. End is not less than Begin.
type TransactionInterval struct {
	First, Last int // the operations at which steps arrive and leave
	Begin, End  int64
}

// AddIntervalOrder adds a dependency from each transaction to every transaction whose interval begins after its own has
// ended. It sorts spans.
func (g *Graph) AddIntervalOrder(kind DependencyKind, spans []TransactionInterval) {
	slices.SortStableFunc(spans, func(a, b TransactionInterval) int { return cmp.Compare(a.Begin, b.Begin) })
	firsts := make([]int, len(spans))
	for i, span := range spans {
		firsts[i] = span.First
	}
	bottom := g.addAuxiliaryNodeChain(firsts)
	for _, span := range spans {
		next, _ := slices.BinarySearchFunc(spans, span.End, func(other TransactionInterval, end int64) int {
			if other.Begin > end {
				return 1
			}
			return -1
		})
		if next < len(spans) {
			g.addArcToAuxiliaryNode(kind, span.Last, bottom+int32(next))
		}
	}
}

// AddUnorderedWrites declares that these operations of different transactions write one key in an unknown order.
func (g *Graph) AddUnorderedWrites(writes []int) {
	if len(writes) > 1 {
		g.unorderedWrites = append(g.unorderedWrites, writes)
	}
}

// addAuxiliaryNodeChain adds a chain of auxiliary relay nodes, one for each operation, and returns the first. Each
// relay leads to its operation and to all later ones, so one arc into the chain stands for many edges.
func (g *Graph) addAuxiliaryNodeChain(operations []int) int32 {
	bottom := g.nodes
	for i, op := range operations {
		g.arcs = append(g.arcs, arc{g.nodes, g.owner[op], none, int32(op), relayArc})
		if i+1 < len(operations) {
			g.arcs = append(g.arcs, arc{g.nodes, g.nodes + 1, none, none, relayArc})
		}
		g.nodes++
	}
	return bottom
}

// addArcToAuxiliaryNode adds an arc from the transaction of operation from to an auxiliary relay node.
func (g *Graph) addArcToAuxiliaryNode(kind DependencyKind, from int, relay int32) {
	g.arcs = append(g.arcs, arc{g.owner[from], relay, int32(from), none, kind})
}

// CyclicSubgraph is the part of a graph that lies on cycles.
type CyclicSubgraph struct {
	graph   *Graph
	network adjacencyList // its vertices are the nodes of the graph
}

// CyclicSubgraph returns the part of the graph that lies on cycles. The graph must not be modified afterwards.
func (g *Graph) CyclicSubgraph() CyclicSubgraph {
	all := g.buildAdjacencyList(func(arc) bool { return true })
	component := all.stronglyConnectedComponents(g.transactions)
	return CyclicSubgraph{g, g.buildAdjacencyList(func(a arc) bool { return component[a.tail] == component[a.head] })}
}

// buildAdjacencyList returns the adjacency list of the arcs for which wanted returns true.
func (g *Graph) buildAdjacencyList(wanted func(arc) bool) adjacencyList {
	first := make([]int32, g.nodes+1)
	for _, a := range g.arcs {
		if wanted(a) {
			first[a.tail+1]++
		}
	}
	for node := range g.nodes {
		first[node+1] += first[node]
	}
	links, free := make([]adjacencyEntry, first[g.nodes]), slices.Clone(first)
	for i, a := range g.arcs {
		if wanted(a) {
			links[free[a.tail]] = adjacencyEntry{a.head, int32(i)}
			free[a.tail]++
		}
	}
	return adjacencyList{first, links}
}

// appendArc appends arc a to walk. An arc that leaves an auxiliary node, which is not a transaction, extends the last
// dependency instead of adding one.
func appendArc(walk []Dependency, a arc) []Dependency {
	if a.kind == relayArc {
		walk[len(walk)-1].To = int(a.to)
		return walk
	}
	return append(walk, Dependency{int(a.from), int(a.to), a.kind})
}
