package checker

import "slices"

// causalGraph is the dependency graph of the transactions that took effect, called nodes. They are numbered in
// topological order. A node's causal past therefore contains only smaller numbers. The graph shares the dependency
// links of its historyIndex, with their current assignment of writes to reads, so an index can have only one graph at a
// time.
type causalGraph struct {
	*historyIndex
	budget *resourceBudget

	node   []int32 // by transaction, or None
	seenBy []int32 // by transaction with an unknown outcome: an operation that read from it

	// By node.
	transactionAt    []int32 // its transaction
	before           []int32 // the node before it in session order, or None
	chain            []int32 // its session chain; see chainSession
	wrote            []uint8 // how many keys it writes: 0, 1, or 2 for several
	mayHaveStaleRead []bool  // one of its reads has mayBeStale set

	// A session chain is a totally ordered sequence of nodes: either the acknowledged nodes of a session, with the
	// session's number, or a single node of unknown outcome. chainSession maps each chain to its session.
	chainSession []int32

	writers     []int32 // grouped by key: the nodes that write it, ascending
	written     []int32 // parallel to writers: the operations; nil without transactions
	firstWriter []int32 // by key: its start in writers; has a final sentinel

	invalidRead *dependencyLink // the first invalid read, if any
	cycles      []int32         // nodes at which the order had to break a cycle

	byChain map[int32][]uint64 // see writersSortedBySession
	scratch []int32            // reused by clock passes
}

// onPath is the placeholder in causalGraph.node for a transaction that has no node number yet, because the depth-first
// search is still numbering its predecessors.
const onPath = -2

func newCausalGraph(x *historyIndex, b *resourceBudget) *causalGraph {
	g := &causalGraph{historyIndex: x, budget: b}
	if grouped := x.isGroupedBySession(); grouped || !g.tryHistoryAsTopologicalOrder() {
		g.sortTopologically(grouped)
	}
	g.indexWriters()
	return g
}

// isGroupedBySession reports whether the history lists one long session after the other, instead of interleaving them.
func (x *historyIndex) isGroupedBySession() bool {
	turns := 0
	for t := 1; t < len(x.session) && turns < x.sessions; t++ {
		if x.session[t] != x.session[t-1] {
			turns++
		}
	}
	return turns < x.sessions && len(x.session) > 4*x.sessions
}

// tryHistoryAsTopologicalOrder uses the order of the history as the topological order, if all transactions are
// acknowledged and each comes after those that it depends on. It reports whether it did.
func (g *causalGraph) tryHistoryAsTopologicalOrder() bool {
	if slices.ContainsFunc(g.flags, func(t operationFlags) bool { return t&flagAcknowledged == 0 }) {
		return false
	}
	for i := range g.links {
		l := &g.links[i]
		if l.from = None; l.kind.impliesOrder() && l.origin != None {
			l.from = g.transaction[l.origin]
		}
		if l.kind > linkUnresolved || l.from >= g.transaction[l.operation] {
			return false
		}
	}
	g.transactionAt = identityPermutation(len(g.head))
	g.node, g.before, g.chain, g.chainSession = g.transactionAt, g.previous, g.session, identityPermutation(g.sessions)
	return true
}

// sortTopologically finds the transactions that took effect, and numbers them so that each follows its dependencies.
// grouped is the result of isGroupedBySession.
func (g *causalGraph) sortTopologically(grouped bool) {
	n := len(g.head)
	numbers := make([]int32, 3*n)
	g.node, g.transactionAt, g.before, g.chain = filledWithNone(n), numbers[:0:n], numbers[n:n:2*n], numbers[2*n:2*n]
	if g.uncertain {
		g.seenBy = filledWithNone(n)
	}
	var stack []dfsFrame
	for t := range int32(n) {
		if g.node[t] == None && g.isAcknowledged(t) {
			stack = g.numberInDependencyOrder(t, stack)
		}
	}
	if grouped && len(g.cycles) == 0 {
		g.sortByDepth()
	}
	for i, t := range g.cycles {
		g.cycles[i] = g.node[t]
	}
	g.translateEdgesToNodeNumbers()
}

// dfsFrame is a stack frame of numberInDependencyOrder: a transaction whose predecessors are being numbered.
type dfsFrame struct {
	transaction int32
	link        int32 // the next one to follow, after the one for session order
}

// numberInDependencyOrder numbers root after all of its dependencies, by depth-first search. This also discovers which
// transactions of unknown outcome happened.
func (g *causalGraph) numberInDependencyOrder(root int32, stack []dfsFrame) []dfsFrame {
	g.node[root] = onPath
	stack = append(stack, dfsFrame{root, g.firstLink[root] - 1})
	for len(stack) > 0 {
		top := &stack[len(stack)-1]
		t, next := top.transaction, int32(None)
		switch {
		case top.link == g.firstLink[t+1]:
			g.node[t], g.transactionAt, stack = int32(len(g.transactionAt)), append(g.transactionAt, t),
				stack[:len(stack)-1]
			continue
		case top.link < g.firstLink[t]:
			next = g.previous[t]
		case g.links[top.link].kind.impliesOrder() && g.links[top.link].origin != None:
			l := &g.links[top.link]
			next = g.transaction[l.origin]
			if g.seenBy != nil && g.seenBy[next] == None && l.kind != linkAppendOrder && g.node[next] != onPath {
				g.seenBy[next] = l.operation
			}
		}
		top.link++
		switch {
		case next == None:
		case g.node[next] == None:
			g.node[next] = onPath
			stack = append(stack, dfsFrame{next, g.firstLink[next] - 1})
		case g.node[next] == onPath:
			g.cycles = append(g.cycles, next)
		}
	}
	return stack
}

// sortByDepth sorts the nodes by the length of the longest path to them. It is for histories that list one long session
// after another: the closer the node order is to time order, the cheaper it is to compute vector clocks.
func (g *causalGraph) sortByDepth() {
	depth := make([]int32, len(g.node))
	start := make([]int32, len(g.transactionAt)+1)
	for _, t := range g.transactionAt {
		if p := g.previous[t]; p != None {
			depth[t] = depth[p] + 1
		}
		for _, l := range g.dependenciesOf(t) {
			if l.kind.impliesOrder() && l.origin != None {
				depth[t] = max(depth[t], depth[g.transaction[l.origin]]+1)
			}
		}
		start[depth[t]+1]++
	}
	for d := 1; d < len(start); d++ {
		start[d] += start[d-1]
	}
	for t, n := range g.node {
		if n != None {
			g.node[t], g.transactionAt[start[depth[t]]] = start[depth[t]], int32(t)
			start[depth[t]]++
		}
	}
}

// translateEdgesToNodeNumbers translates session order and dependency links from transaction indices to graph node
// numbers, and records the session chain (see chainSession) of each node.
func (g *causalGraph) translateEdgesToNodeNumbers() {
	g.chainSession = identityPermutation(g.sessions)
	for _, t := range g.transactionAt {
		before, chain := int32(None), g.session[t]
		if p := g.previous[t]; p != None {
			before = g.node[p]
		}
		if !g.isAcknowledged(t) {
			chain, g.chainSession = int32(len(g.chainSession)), append(g.chainSession, chain)
		}
		g.before, g.chain = append(g.before, before), append(g.chain, chain)
		links := g.dependenciesOf(t)
		for i := range links {
			l := &links[i]
			l.from = None
			if l.kind.impliesOrder() && l.origin != None {
				l.from = g.node[g.transaction[l.origin]]
			}
			if l.kind > linkUnresolved && (g.invalidRead == nil || l.operation < g.invalidRead.operation) {
				g.invalidRead = l
			}
		}
	}
}

// indexWriters lists for each key the transactions that write it. It sets mayBeStale for each read if, in topological
// order, another write of the key lies between the read and the write that it returned.
func (g *causalGraph) indexWriters() {
	first := make([]int32, len(g.keys)+2)
	g.wrote, g.mayHaveStaleRead = make([]uint8, len(g.transactionAt)), make([]bool, len(g.transactionAt))
	for n, t := range g.transactionAt {
		for i := range g.operationsOf(t) {
			if g.isLastWrite(i) {
				first[g.key[i]+2]++
				g.wrote[n] = min(g.wrote[n]+1, 2)
			}
		}
	}
	for key := 1; key < len(first); key++ {
		first[key] += first[key-1]
	}
	g.writers = make([]int32, first[len(first)-1])
	if g.next != nil {
		g.written = make([]int32, len(g.writers))
	}
	latest := filledWithNone(len(g.keys))
	for n, t := range g.transactionAt {
		links := g.dependenciesOf(t)
		for i := range links {
			l := &links[i]
			if l.mayBeStale = l.kind == linkReadsFrom && l.from < latest[l.key]; l.mayBeStale {
				g.mayHaveStaleRead[n] = true
			}
		}
		for i := range g.operationsOf(t) {
			if g.isLastWrite(i) {
				if g.written != nil {
					g.written[first[g.key[i]+1]] = i
				}
				g.writers[first[g.key[i]+1]], latest[g.key[i]] = int32(n), int32(n)
				first[g.key[i]+1]++
			}
		}
	}
	g.firstWriter = first[:len(first)-1]
}

// nodeCount returns the number of nodes in the graph, which is the number of transactions that took effect.
func (g *causalGraph) nodeCount() int32 { return int32(len(g.transactionAt)) }

// incomingDependencies returns the dependency links that lead from other nodes into node n.
func (g *causalGraph) incomingDependencies(n int32) []dependencyLink {
	return g.dependenciesOf(g.transactionAt[n])
}

// nodeOf returns the graph node of the transaction that contains operation, or None if that transaction did not take
// effect.
func (g *causalGraph) nodeOf(operation int32) int32 { return g.node[g.transaction[operation]] }

// sessionOf returns the client session that ran the transaction of graph node n.
func (g *causalGraph) sessionOf(n int32) int32 { return g.chainSession[g.chain[n]] }

// isAcknowledgedNode reports whether the client received an acknowledgement for the transaction of graph node n.
func (g *causalGraph) isAcknowledgedNode(n int32) bool { return int(g.chain[n]) < g.sessions }

// writersOf returns the graph nodes (transactions) that write key, in ascending order.
func (g *causalGraph) writersOf(key int32) []int32 {
	return g.writers[g.firstWriter[key]:g.firstWriter[key+1]]
}

// writesKey reports whether the transaction of graph node n writes key.
func (g *causalGraph) writesKey(n, key int32) bool {
	_, found := slices.BinarySearch(g.writersOf(key), n)
	return found
}

// lastWriteOfKey returns the last operation that writes key in the transaction of graph node n. There must be one.
func (g *causalGraph) lastWriteOfKey(n, key int32) int32 {
	if g.written == nil {
		return g.head[g.transactionAt[n]]
	}
	at, _ := slices.BinarySearch(g.writersOf(key), n)
	return g.written[int(g.firstWriter[key])+at]
}

// firstWriterAfterVersionRead returns the first node that writes the key of read l after the write that l returned.
// l.mayBeStale must be set.
func (g *causalGraph) firstWriterAfterVersionRead(l *dependencyLink) int32 {
	writers := g.writersOf(l.key)
	i, _ := slices.BinarySearch(writers, l.from+1)
	return writers[i]
}

// writersSortedBySession returns the writers of a key sorted by session chain and then by node, each encoded as
// chain<<32 | node.
func (g *causalGraph) writersSortedBySession(key int32) []uint64 {
	sorted, known := g.byChain[key]
	if !known {
		sorted = make([]uint64, 0, len(g.writersOf(key)))
		for _, n := range g.writersOf(key) {
			sorted = append(sorted, uint64(g.chain[n])<<32|uint64(n))
		}
		slices.Sort(sorted)
		g.byChain = setInMap(g.byChain, key, sorted)
	}
	return sorted
}
