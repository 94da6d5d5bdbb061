package rewrite

import "slices"

// WebAssembly has no goto: a branch leaves a block, or repeats a loop. So the segments are sorted
// into nested loops, the strongly connected components of the jumps, and all other jumps go forward.
// A loop is entered at its head only. A jump into its middle sets the pc, and the head passes it on.

// region is a segment, or a loop with that segment as its head.
type region struct {
	segment int
	outer   *region // the loop that has it; nil for the function itself
	loop    bool
	inner   []*region   // what follows the head, in the order of the jumps
	entries []loopEntry // where the head passes on to

	label  int // of the block that ends before it, while that is open
	repeat int // of the loop, while that is open; 0: it is not
}

// loopEntry is a way into the middle of a loop or of the function.
type loopEntry struct {
	pc int
	to *region
}

// sorter finds the components by Tarjan's algorithm, and again inside of each without its head.
type sorter struct {
	next   [][]int
	places []*region // of each segment; nil: it is never reached
	within []*region // the loop in which each segment is being sorted
	index  []int     // in stack, from 1; 0: not seen; -1: it has its component
	stack  []int
}

// sorted returns the function as a place without a head, and the places of its segments.
func sorted(g *graph) (whole *region, places []*region) {
	n := len(g.segments)
	whole = &region{}
	s := sorter{next: make([][]int, n), places: make([]*region, n), within: slices.Repeat([]*region{whole}, n), index: make([]int, n)}
	roots := []int{0}
	for from := range g.segments {
		for _, i := range g.segments[from].code {
			if (i.op == opJump || i.op == opJumpIf) && i.a >= 0 {
				s.next[from] = append(s.next[from], int(i.a))
			}
		}
		if g.segments[from].resumes != nil {
			roots = append(roots, from)
		}
	}
	s.sort(whole, roots)
	for from, p := range s.places {
		if p == nil {
			continue
		}
		for _, pc := range g.segments[from].resumes {
			p.enter(nil, pc)
		}
		for _, to := range s.next[from] {
			s.places[to].enter(p, g.segments[to].first)
		}
	}
	return whole, s.places
}

func (s *sorter) sort(outer *region, roots []int) {
	for _, root := range roots {
		if s.within[root] == outer && s.index[root] == 0 {
			s.visit(outer, root)
		}
	}
	slices.Reverse(outer.inner)
}

// visit returns the lowest index in the stack that a segment leads to.
func (s *sorter) visit(outer *region, at int) int {
	s.stack = append(s.stack, at)
	s.index[at] = len(s.stack)
	low := len(s.stack)
	for _, to := range s.next[at] {
		switch {
		case s.within[to] != outer || s.index[to] < 0:
		case s.index[to] == 0:
			low = min(low, s.visit(outer, to))
		default:
			low = min(low, s.index[to])
		}
	}
	if low < s.index[at] {
		return low
	}
	members := s.stack[low:] // without the head
	p := &region{segment: at, outer: outer, loop: len(members) > 0 || slices.Contains(s.next[at], at)}
	for _, member := range members {
		s.within[member], s.index[member] = p, 0
	}
	s.stack, s.index[at], s.places[at] = s.stack[:low-1], -1, p
	outer.inner = append(outer.inner, p)
	s.sort(p, s.next[at])
	return len(s.next) + 1
}

// enter gives a door to each loop around a place that a jump to it comes into. From nil, it comes into the function.
func (p *region) enter(from *region, pc int) {
	for loop := p.outer; loop != nil && !loop.has(from); loop = loop.outer {
		loop.entries = append(loop.entries, loopEntry{pc, p})
	}
}

func (p *region) has(other *region) bool {
	for other != nil && other != p {
		other = other.outer
	}
	return other != nil
}
