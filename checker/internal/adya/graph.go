package adya

import (
	"cmp"
	"slices"
)

// DependencyKind is the reason why one transaction precedes another.
type DependencyKind uint8

// The kinds of dependencies from a first transaction to a second one.
const (
	relayArc DependencyKind = iota // leaves a relay, and continues the step that entered it
	WW                             // the second wrote a later version
	WR                             // the second read a write of the first
	RW                             // an anti-dependency: the first read a version that the second replaced
	Session                        // one session ran both
	Token                          // the second was sent with a token of the first
	RealTime                       // the first returned before the second was sent

	// FindOrder assumes these where the history leaves a choice.
	AssumedWW
	AssumedWR
	AssumedRW
)

// Base returns WW, WR or RW for an assumed dependency, and otherwise k.
func (k DependencyKind) Base() DependencyKind {
	if k >= AssumedWW {
		return k - AssumedWW + WW
	}
	return k
}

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
	owner        []int32 // by operation: its transaction
	transactions int32   // the nodes below this number; the others are relays
	nodes        int32
	arcs         []arc
	relays       []DependencyKind // by relay: the kind of the dependencies that pass through it

	keys     int32
	accesses []access
	choices  []readChoice
}

// access is a read or a write that FindOrder has to place.
type access struct {
	op, key int32
	source  int32 // the write that it read, none for the initial state, isWrite, or firstChoice-i for choices[i]
}

const (
	isWrite     = none - 1
	firstChoice = none - 2
)

// readChoice holds the arguments of AddAmbiguousRead.
type readChoice struct {
	sources  []int32
	optional bool
}

func (g *Graph) choiceOf(a access) *readChoice { return &g.choices[firstChoice-a.source] }

// kindOf returns the kind of the dependency that an arc is a part of.
func (g *Graph) kindOf(a arc) DependencyKind {
	if a.kind == relayArc {
		return g.relays[a.tail-g.transactions]
	}
	return a.kind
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
	if min(len(reads), len(writes)) <= 2 { // relays would not save any arcs
		for _, read := range reads {
			for _, write := range writes {
				g.Add(RW, read, write)
			}
		}
		return
	}
	place := make(map[int32]int, len(writes))
	for i, write := range writes {
		place[g.owner[write]] = i
	}
	up, down := g.addAuxiliaryNodeChain(RW, writes), int32(none)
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
				down = g.addAuxiliaryNodeChain(RW, reversed)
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
	bottom := g.addAuxiliaryNodeChain(kind, firsts)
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

// AddWrite declares a write whose place among the writes of its key is unknown. A transaction may have one per key.
func (g *Graph) AddWrite(key, write int32) { g.AddRead(key, write, isWrite) }

// AddRead declares that no write of the key comes between a read and its source. The caller adds their WR dependency.
func (g *Graph) AddRead(key, read, source int32) {
	g.keys, g.accesses = max(g.keys, key+1), append(g.accesses, access{read, key, source})
}

// AddAmbiguousRead declares that a read returned one of sources, which are ascending; -1 is the initial state. If its
// transaction is optional, the read counts only when a read that counts returns a write of that transaction.
func (g *Graph) AddAmbiguousRead(key, read int32, sources []int32, optional bool) {
	g.AddRead(key, read, firstChoice-int32(len(g.choices)))
	g.choices = append(g.choices, readChoice{sources, optional})
}

// addAuxiliaryNodeChain adds a chain of auxiliary relay nodes, one for each operation, and returns the first. Each
// relay leads to its operation and to all later ones, so one arc into the chain stands for many edges.
func (g *Graph) addAuxiliaryNodeChain(kind DependencyKind, operations []int) int32 {
	bottom := g.nodes
	for i, op := range operations {
		g.arcs = append(g.arcs, arc{g.nodes, g.owner[op], none, int32(op), relayArc})
		if i+1 < len(operations) {
			g.arcs = append(g.arcs, arc{g.nodes, g.nodes + 1, none, none, relayArc})
		}
		g.nodes, g.relays = g.nodes+1, append(g.relays, kind)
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
	return newAdjacencyList(g.nodes, func(add func(tail, head, arc int32)) {
		for i, a := range g.arcs {
			if wanted(a) {
				add(a.tail, a.head, int32(i))
			}
		}
	})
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
