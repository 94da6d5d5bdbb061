package checker

import "slices"

// nearest returns, for each node, the earliest node within reach before it. It also makes links from nodes out of
// reach non-causal: such a read gets the kind appended, which only orders.
func (p *proof) nearest(end int32) []int32 {
	near := make([]int32, end)
	for n, first := int32(0), int32(0); n < end; n++ {
		for p.nodes[first].place < p.nodes[n].place-p.stream.reach {
			first++
		}
		near[n] = first
		links := p.into(n)
		for i := range links {
			switch l := &links[i]; { // the pass need not keep a clock that is out of reach
			case l.from == None || l.from >= first:
			case l.kind == returned:
				l.kind = appended
			default:
				l.kind = open
			}
		}
	}
	return near
}

// conflicts adds, for each new read, arcs from the writes visible to it to the write that it returned.
func (p *proof) conflicts() {
	end := int32(len(p.nodes))
	near := p.nearest(end)
	target := nones(int(end)) // by node: where the latest conflict from it leads
	add := func(t int32, l *link) {
		switch {
		case l.from == None || p.nodes[t].place > p.nodes[l.from].place+p.stream.reach:
			if !p.failed {
				p.blame(l.operation)
			}
		case t != l.from && target[t] != l.from:
			target[t], p.arcs = l.from, append(p.arcs, arc{t, l.from})
		}
	}
	type progress struct{ source, writers int32 } // how many writers already have an arc to source
	done := make([]progress, len(p.keys))
	s := newClockPass(p.graph, 1, func(n int32) int32 {
		if n < p.first || n >= end {
			return never
		}
		return near[n]
	})
	ok := s.run(func(n int32, past clock) {
		if n < p.first {
			return
		}
		links := p.into(n)
		for _, l := range links {
			if l.from != None && p.nodes[l.from].dormant {
				p.nodes[l.from].dormant = false
				for i := range p.operationsOf(p.of[l.from]) {
					done[p.key[i]] = progress{}
				}
			}
		}
		for i := range links {
			l := &links[i]
			if p.failed || l.kind != returned && l.kind != appended {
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
			var except clock
			if l.kind == returned && l.from != None {
				except = s.clock(l.from)
			}
			s.lastWriters(n, l.key, near[n], past, except, func(t int32) { add(t, l) })
		}
		if int64(len(p.arcs))*arcBytes > p.budget.bytes {
			p.budget.spend(p.budget.bytes + 1)
		}
	})
	if !ok {
		p.outOfMemory = true
		p.fail("too many sessions are active at a time for the stream; raise Limits.Bytes")
	}
}

// sorted holds the arcs of a proof indexed by target, and a topological order of the nodes.
type sorted struct {
	start, sources []int32 // the arcs into node n come from sources[start[n]:start[n+1]]
	order          []int32
	ranked         []int32 // by node: the length of the prefix of order that covers it and all earlier nodes
}

func (s *sorted) arcsInto(n int32) []int32 { return s.sources[s.start[n]:s.start[n+1]] }

// sort computes a topological order of the nodes, or fails the proof.
func (p *proof) sort() {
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
	followed := nones(count) // by node: arcs followed; None = not visited, never = done
	var stack []int32
	for root := range int32(count) {
		if followed[root] == None {
			followed[root], stack = 0, append(stack, root)
		}
		for len(stack) > 0 {
			n := stack[len(stack)-1]
			node, sources := &p.nodes[n], p.arcsInto(n)
			if int(followed[n]) < len(sources) {
				switch from := sources[followed[n]]; followed[from] {
				case None:
					followed[from], stack = 0, append(stack, from)
				case never:
					node.latest = max(node.latest, p.nodes[from].latest)
					followed[n]++
				default:
					p.blame(p.nodes[slices.Max(stack)].head)
					return
				}
				continue
			}
			if node.latest > node.earliest+p.stream.reach {
				p.blame(node.head)
				return
			}
			followed[n], stack, p.order = never, stack[:len(stack)-1], append(p.order, n)
		}
		p.ranked[root] = int32(len(p.order))
	}
	for _, n := range slices.Backward(p.order) {
		for _, from := range p.arcsInto(n) {
			p.nodes[from].earliest = min(p.nodes[from].earliest, p.nodes[n].earliest)
		}
	}
}
