package checker

import (
	"math/bits"
	"slices"
)

// commitAndEvict saves the result of this round in the stream, and evicts the operations that later rounds do not need.
// Nodes among the last 2*Stream.reach operations are kept whole. Of older nodes, only the writes that a read may still
// return are kept.
func (p *proofRound) commitAndEvict() {
	s := p.stream
	s.places = p.places
	keep, old := p.selectOperationsToKeep()
	p.keepUnsettled(keep)
	linked := p.cycleCandidates(keep, old)

	number := filledWithNone(len(p.nodes))
	s.settled = s.settled[:0]
	for n, node := range p.nodes {
		node.head = None
		for i := range p.operationsOf(p.transactionAt[n]) {
			if s.metadata[i].settled = true; keep[i] && node.head == None {
				node.head = i
			}
			if int32(n) < old && keep[i] {
				s.operations[i].convertSwapToWrite()
			}
		}
		if node.head != None {
			number[n], s.settled = int32(len(s.settled)), append(s.settled, node)
		}
	}
	s.arcs = s.arcs[:0]
	p.eachShortcutArc(linked, func(from, to int32) { s.arcs = append(s.arcs, orderArc{number[from], number[to]}) })

	moved := s.evictUnkept(keep)
	for i := range s.settled {
		s.settled[i].head = moved[s.settled[i].head]
	}
	for i := range s.metadata {
		if m := &s.metadata[i]; m.settled {
			for _, origin := range [...]*int32{&m.source, &m.tokenOrigin} {
				if *origin >= 0 {
					*origin = moved[*origin]
				}
			}
		}
	}
	s.used += arcBytes*int64(len(s.arcs)) + assumptionBytes*int64(len(s.assumedAbsent)+len(s.claims))
}

// countNodesBefore returns the number of nodes whose position in the proof's order is less than place.
func (p *proofRound) countNodesBefore(place int64) int32 {
	n, _ := slices.BinarySearchFunc(p.nodes, place, func(n settledNode, place int64) int {
		return int(max(-1, min(n.place-place, 1)))
	})
	return int32(n)
}

// selectOperationsToKeep returns which operations of settled nodes to keep, and the number of old nodes, which are more
// than 2*Stream.reach operations back. An old write is evicted if it precedes another write of its key that all later
// reads must see.
func (p *proofRound) selectOperationsToKeep() (keep []bool, old int32) {
	s := p.stream
	keep, old = make([]bool, len(s.operations)), p.countNodesBefore(s.places-2*s.reach)
	seen := p.countNodesBefore(s.places - s.reach)
	last := make([]int64, len(p.keys)) // by key: the place of its last write that all later reads see
	for key := range last {
		writers := p.writersOf(int32(key))
		n, _ := slices.BinarySearch(writers, seen)
		for ; n > 0 && last[key] == 0; n-- {
			if node := &p.nodes[writers[n-1]]; !node.dormant {
				last[key] = node.place
			}
		}
	}
	survives := make([]bool, old)
	for n, node := range p.nodes {
		for i := range p.operationsOf(p.transactionAt[n]) {
			keep[i] = int32(n) >= old || p.isLastWrite(i) && last[p.key[i]] <= node.place+s.reach
			if keep[i] && int32(n) < old {
				survives[n] = true
			}
		}
	}
	for _, a := range p.arcs {
		if a.from >= old || a.to >= seen || !survives[a.from] || p.nodes[a.to].dormant {
			continue
		}
		for i := range p.operationsOf(p.transactionAt[a.from]) {
			keep[i] = keep[i] && !p.writesKey(a.to, p.key[i])
		}
	}
	return keep, old
}

// keepUnsettled marks in keep the transactions that the proof does not cover yet and that must stay in the window. An
// unread transaction of unknown outcome is kept while there is room, and beyond that as long as one of its keys has not
// been overwritten.
func (p *proofRound) keepUnsettled(keep []bool) {
	s := p.stream
	for i := len(p.key); i < len(keep); i++ {
		keep[i] = true
	}
	recent := int32(len(p.key)) - int32(s.unsettledTailLength())
	spare := min(s.room/8, int64(s.maxOperations/8)*retainedOperationBytes)
	for t := int32(len(p.head)) - 1; t >= 0; t-- {
		if n := p.node[t]; n != None && int(n) < len(p.nodes) {
			continue
		}
		stays, writes := p.node[t] != None, false
		for i := range p.operationsOf(t) {
			writes = writes || p.hasTrait(i, traitWrite)
			stays = stays || i >= recent || p.hasTrait(i, traitWrite) && !p.isSuperseded(i)
		}
		if !stays && writes {
			for i := range p.operationsOf(t) {
				spare -= s.operations[i].retainedBytes()
			}
			stays = spare >= 0
		}
		for i := range p.operationsOf(t) {
			keep[i] = stays
		}
	}
}

// isSuperseded reports whether another write of the same key arrived more than Stream.reach operations after write.
func (p *proofRound) isSuperseded(write int32) bool {
	writers, marks := p.writersOf(p.key[write]), p.stream.metadata
	n, _ := slices.BinarySearch(writers, p.countNodesBefore(p.stream.places-p.stream.reach))
	return n > 0 && marks[p.nodes[writers[n-1]].head].ordinal > marks[write].ordinal+p.stream.reach
}

// cycleCandidates returns the nodes that later arcs may join into a cycle: those that are not old, and old ones with
// a surviving write that has another write of its key within reach.
func (p *proofRound) cycleCandidates(keep []bool, old int32) []bool {
	linked := make([]bool, len(p.nodes))
	last := filledWithNone(len(p.keys))
	for n := range int32(len(p.nodes)) {
		linked[n] = n >= old
		for i := range p.operationsOf(p.transactionAt[n]) {
			if !keep[i] || !p.isLastWrite(i) {
				continue
			}
			if other := last[p.key[i]]; other != None && p.nodes[n].place <= p.nodes[other].place+p.stream.reach {
				linked[n], linked[other] = true, true
			}
			last[p.key[i]] = n
		}
	}
	return linked
}

// eachShortcutArc calls found with arcs that directly connect the nodes marked in linked. The arcs replace all paths
// between these nodes that span at most Stream.reach operations, so the other nodes can be evicted.
func (p *proofRound) eachShortcutArc(linked []bool, found func(from, to int32)) {
	leaves := make([]bool, len(p.nodes)) // it has an arc to a node that is not linked
	for _, a := range p.arcs {
		leaves[a.from] = leaves[a.from] || linked[a.from] && !linked[a.to]
	}
	for _, a := range p.arcs {
		if linked[a.from] && !leaves[a.from] {
			found(a.from, a.to)
		}
	}
	// A pass follows the paths from 64 nodes, with a bit for each.
	type paths struct{ own, any, indirect uint64 } // indirect ones pass another linked node
	reached := make([]paths, len(p.nodes))
	for next := 0; next < len(p.order); {
		var sources []int32
		begin := next
		for ; next < len(p.order) && len(sources) < 64; next++ {
			if n := p.order[next]; leaves[n] {
				reached[n].own, sources = 1<<len(sources), append(sources, n)
			} else if sources == nil {
				begin++
			}
		}
		if sources == nil {
			return
		}
		stretch := p.order[begin:p.ranked[p.countNodesBefore(p.nodes[slices.Max(sources)].place+p.stream.reach+1)-1]]
		for _, n := range stretch {
			r := &reached[n]
			for _, from := range p.arcsInto(n) {
				r.any |= reached[from].any | reached[from].own
				r.indirect |= reached[from].indirect
			}
			if !linked[n] {
				continue
			}
			for direct := r.any &^ r.indirect; direct != 0; direct &= direct - 1 {
				found(sources[bits.TrailingZeros64(direct)], n)
			}
			r.indirect = r.any
		}
		for _, n := range stretch {
			reached[n] = paths{}
		}
	}
}
