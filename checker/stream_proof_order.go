package checker

import "slices"

// limitDependenciesToMaxLag returns, for each transaction, the earliest transaction that is at most Stream.maxLag
// operations before it. It also removes the dependencies on more distant transactions from the causal order. The
// dependency link of a read from such a transaction gets the kind linkAppendOrder, which only orders the two
// transactions.
func (p *consistencyProofRound) limitDependenciesToMaxLag(end int32) []int32 {
	near := make([]int32, end)
	for n, first := int32(0), int32(0); n < end; n++ {
		for p.nodes[first].place < p.nodes[n].place-p.stream.maxLag {
			first++
		}
		near[n] = first
		links := p.incomingDependencies(n)
		for i := range links {
			switch l := &links[i]; { // the pass need not keep a clock that is more than maxLag back
			case l.from == None || l.from >= first:
			case l.kind == linkReadsFrom:
				l.kind = linkAppendOrder
			default:
				l.kind = linkUnresolved
			}
		}
	}
	return near
}

// addWriteConflictEdges adds ordering edges for each newly arrived read: every write of its key that is visible to the
// read must precede the write that it returned.
func (p *consistencyProofRound) addWriteConflictEdges() {
	end := int32(len(p.nodes))
	near := p.limitDependenciesToMaxLag(end)
	target := filledWithNone(int(end)) // by node: where the latest conflict from it leads
	add := func(t int32, l *dependencyLink) {
		switch {
		case l.from == None || p.nodes[t].place > p.nodes[l.from].place+p.stream.maxLag:
			if !p.failed {
				p.failAtOperation(l.operation)
			}
		case t != l.from && target[t] != l.from:
			target[t], p.arcs = l.from, append(p.arcs, orderingEdge{t, l.from})
		}
	}
	type progress struct{ source, writers int32 } // how many writers already have an arc to source
	done := make([]progress, len(p.keys))
	s := newVectorClockPass(p.causalGraph, 1, func(n int32) int32 {
		if n < p.first || n >= end {
			return afterAllNodes
		}
		return near[n]
	})
	ok := s.run(func(n int32, past vectorClock) {
		if n < p.first {
			return
		}
		links := p.incomingDependencies(n)
		for _, l := range links {
			if l.from != None && p.nodes[l.from].dormant {
				p.nodes[l.from].dormant = false
				for i := range p.operationsOf(p.transactionAt[l.from]) {
					done[p.key[i]] = progress{}
				}
			}
		}
		for i := range links {
			l := &links[i]
			if p.failed || l.kind != linkReadsFrom && l.kind != linkAppendOrder {
				continue
			}
			writers, at := p.writersOf(l.key), 0
			if done[l.key].source == l.from {
				at = int(done[l.key].writers)
			}
			if at == 0 && l.from != None {
				at, _ = slices.BinarySearch(writers, near[l.from])
			}
			for ; at < len(writers) && writers[at] < near[n]; at++ {
				if !p.nodes[writers[at]].dormant {
					add(writers[at], l)
				}
			}
			done[l.key] = progress{l.from, int32(at)}
			var except vectorClock
			if l.kind == linkReadsFrom && l.from != None {
				except = s.clockOf(l.from)
			}
			s.eachSessionLastWriter(n, l.key, near[n], past, except, func(t int32) { add(t, l) })
		}
		if int64(len(p.arcs))*arcBytes > p.budget.bytes {
			p.budget.chargeBytes(p.budget.bytes + 1)
		}
	})
	if !ok {
		p.outOfMemory = true
		p.fail("too many sessions are active at a time for the stream; raise Limits.Bytes")
	}
}

// topologicalOrder holds the ordering edges of a stream's consistency proof, indexed by target, and a topological order
// of its transactions.
type topologicalOrder struct {
	start, sources []int32 // the arcs into node n come from sources[start[n]:start[n+1]]
	order          []int32
	ranked         []int32 // by node: the length of the prefix of order that covers it and all earlier nodes
}

func (s *topologicalOrder) predecessorsOf(n int32) []int32 { return s.sources[s.start[n]:s.start[n+1]] }

// sortTransactionsTopologically sorts the transactions topologically by their ordering edges. The consistency proof
// fails if there is a cycle, or a path that leads back by more than Stream.maxLag operations.
func (p *consistencyProofRound) sortTransactionsTopologically() {
	count := len(p.nodes)
	p.start, p.sources = make([]int32, count+2), make([]int32, len(p.arcs))
	for _, a := range p.arcs {
		p.start[a.to+2]++
	}
	for n := 1; n < len(p.start); n++ {
		p.start[n] += p.start[n-1]
	}
	for _, a := range p.arcs {
		p.sources[p.start[a.to+1]] = a.from
		p.start[a.to+1]++
	}
	p.order, p.ranked = make([]int32, 0, count), make([]int32, count)
	followed := filledWithNone(count) // by node: arcs followed; None = not visited, never = done
	var stack []int32
	for root := range int32(count) {
		if followed[root] == None {
			followed[root], stack = 0, append(stack, root)
		}
		for len(stack) > 0 {
			n := stack[len(stack)-1]
			node, sources := &p.nodes[n], p.predecessorsOf(n)
			if int(followed[n]) < len(sources) {
				switch from := sources[followed[n]]; followed[from] {
				case None:
					followed[from], stack = 0, append(stack, from)
				case afterAllNodes:
					node.latest = max(node.latest, p.nodes[from].latest)
					followed[n]++
				default:
					p.failAtOperation(p.nodes[slices.Max(stack)].head)
					return
				}
				continue
			}
			if node.latest > node.earliest+p.stream.maxLag {
				p.failAtOperation(node.head)
				return
			}
			followed[n], stack, p.order = afterAllNodes, stack[:len(stack)-1], append(p.order, n)
		}
		p.ranked[root] = int32(len(p.order))
	}
	for _, n := range slices.Backward(p.order) {
		for _, from := range p.predecessorsOf(n) {
			p.nodes[from].earliest = min(p.nodes[from].earliest, p.nodes[n].earliest)
		}
	}
}
