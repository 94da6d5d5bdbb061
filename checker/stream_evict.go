package checker

import (
	"math/bits"
	"slices"
)

// saveProofAndEvict saves the result of this round of the consistency proof in the stream, and evicts the operations
// that later rounds do not need. Transactions among the last 2*Stream.maxLag operations are kept whole. Of older
// transactions, only the writes that a read may still return are kept.
func (p *consistencyProofRound) saveProofAndEvict() {
	s := p.stream
	s.places = p.places
	keep, old := p.selectOperationsToKeep()
	p.keepUnverifiedTransactions(keep)
	linked := p.transactionsThatMayJoinCycle(keep, old)

	number := filledWithNone(len(p.nodes))
	s.verified = s.verified[:0]
	for n, node := range p.nodes {
		node.head = None
		for i := range p.operationsOf(p.transactionAt[n]) {
			if s.metadata[i].verified = true; keep[i] && node.head == None {
				node.head = i
			}
			if int32(n) < old && keep[i] {
				s.operations[i].convertSwapToWrite()
			}
		}
		if node.head != None {
			number[n], s.verified = int32(len(s.verified)), append(s.verified, node)
		}
	}
	s.arcs = s.arcs[:0]
	p.eachTransitiveEdge(linked, func(from, to int32) {
		s.arcs = append(s.arcs, orderingEdge{number[from], number[to]})
	})

	moved := s.evictAllExcept(keep)
	for i := range s.verified {
		s.verified[i].head = moved[s.verified[i].head]
	}
	for i := range s.metadata {
		if m := &s.metadata[i]; m.verified {
			for _, origin := range [...]*int32{&m.source, &m.tokenOrigin} {
				if *origin >= 0 {
					*origin = moved[*origin]
				}
			}
		}
	}
	s.used += arcBytes*int64(len(s.arcs)) + assumptionBytes*int64(len(s.assumedAbsent)+len(s.claims))
}

// countVerifiedTransactionsBefore returns the number of verified transactions whose position in the order of the
// consistency proof is less than place.
func (p *consistencyProofRound) countVerifiedTransactionsBefore(place int64) int32 {
	n, _ := slices.BinarySearchFunc(p.nodes, place, func(n verifiedTransaction, place int64) int {
		return int(max(-1, min(n.place-place, 1)))
	})
	return int32(n)
}

// selectOperationsToKeep returns which operations of the verified transactions must stay in memory, and the number of
// old transactions, which are more than 2*Stream.maxLag operations back. An old write is evicted if it precedes another
// write of its key that all later reads must see.
func (p *consistencyProofRound) selectOperationsToKeep() (keep []bool, old int32) {
	s := p.stream
	keep, old = make([]bool, len(s.operations)), p.countVerifiedTransactionsBefore(s.places-2*s.maxLag)
	seen := p.countVerifiedTransactionsBefore(s.places - s.maxLag)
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
			keep[i] = int32(n) >= old || p.isLastWrite(i) && last[p.key[i]] <= node.place+s.maxLag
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

// keepUnverifiedTransactions marks in keep the transactions that the proof does not cover yet and that must stay in the
// window. An unread transaction of unknown outcome is kept while there is room, and beyond that as long as one of its
// keys has not been overwritten.
func (p *consistencyProofRound) keepUnverifiedTransactions(keep []bool) {
	s := p.stream
	for i := len(p.key); i < len(keep); i++ {
		keep[i] = true
	}
	recent := int32(len(p.key)) - int32(s.deferredOperationCount())
	spare := min(s.room/8, int64(s.maxOperations/8)*retainedOperationBytes)
	for t := int32(len(p.head)) - 1; t >= 0; t-- {
		if n := p.node[t]; n != None && int(n) < len(p.nodes) {
			continue
		}
		stays, writes := p.node[t] != None, false
		for i := range p.operationsOf(t) {
			writes = writes || p.hasFlag(i, flagWrite)
			stays = stays || i >= recent || p.hasFlag(i, flagWrite) && !p.isSuperseded(i)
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

// isSuperseded reports whether another write of the same key arrived more than Stream.maxLag operations after write.
func (p *consistencyProofRound) isSuperseded(write int32) bool {
	writers, marks := p.writersOf(p.key[write]), p.stream.metadata
	n, _ := slices.BinarySearch(writers, p.countVerifiedTransactionsBefore(p.stream.places-p.stream.maxLag))
	return n > 0 && marks[p.nodes[writers[n-1]].head].ordinal > marks[write].ordinal+p.stream.maxLag
}

// transactionsThatMayJoinCycle reports for each verified transaction whether edges that are added later may still make
// it part of a cycle. That applies to those from index old on, and to earlier ones with a kept write that has another
// write of its key within Stream.maxLag operations.
func (p *consistencyProofRound) transactionsThatMayJoinCycle(keep []bool, old int32) []bool {
	linked := make([]bool, len(p.nodes))
	last := filledWithNone(len(p.keys))
	for n := range int32(len(p.nodes)) {
		linked[n] = n >= old
		for i := range p.operationsOf(p.transactionAt[n]) {
			if !keep[i] || !p.isLastWrite(i) {
				continue
			}
			if other := last[p.key[i]]; other != None && p.nodes[n].place <= p.nodes[other].place+p.stream.maxLag {
				linked[n], linked[other] = true, true
			}
			last[p.key[i]] = n
		}
	}
	return linked
}

// eachTransitiveEdge calls found with edges that directly connect the transactions marked in linked. The edges replace
// all paths between these transactions that span at most Stream.maxLag operations, so the other transactions can be
// evicted.
func (p *consistencyProofRound) eachTransitiveEdge(linked []bool, found func(from, to int32)) {
	leaves := make([]bool, len(p.nodes)) // it has an arc to a node that is not linked
	for _, a := range p.arcs {
		leaves[a.from] = leaves[a.from] || linked[a.from] && !linked[a.to]
	}
	for _, a := range p.arcs {
		if linked[a.from] && !leaves[a.from] {
			found(a.from, a.to)
		}
	}
	// Each pass below computes reachability from 64 transactions at once, with one bit for each.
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
		end := p.countVerifiedTransactionsBefore(p.nodes[slices.Max(sources)].place + p.stream.maxLag + 1)
		stretch := p.order[begin:p.ranked[end-1]]
		for _, n := range stretch {
			r := &reached[n]
			for _, from := range p.predecessorsOf(n) {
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
