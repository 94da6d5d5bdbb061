package rewrite

import "slices"

// WebAssembly has no goto: a branch either exits a block or repeats a loop. So the segments are sorted into nested
// loops, the strongly connected components of the jump graph, and all other jumps go forward. A loop can be entered
// only at its head. A jump into its middle sets the pc, on which the head dispatches.

// region is a segment, or a loop with that segment as its head.
type region struct {
	segment int
	outer   *region // the enclosing loop; nil for the function itself
	loop    bool
	inner   []*region   // the regions after the head, in topological order
	entries []loopEntry // targets that the head dispatches to

	label  int // of the block that ends before it, while that block is open
	repeat int // label of the loop while it is open, otherwise 0
}

// loopEntry is an entry point in the middle of a loop or of the function.
type loopEntry struct {
	pc int
	to *region
}

// sorter finds the components with Tarjan's algorithm, and recurses into each with its head removed.
type sorter struct {
	next   [][]int
	places []*region // by segment; nil if unreachable
	within []*region // the loop in which each segment is being sorted
	index  []int     // 1-based position in stack; 0 if unvisited, -1 if done
	stack  []int
}

// sorted returns the whole function as a region without a head, and the regions of its segments.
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

// visit returns the lowest stack index that is reachable from a segment.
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

// enter adds an entry for p to each enclosing loop that a jump from the region from enters. A nil from means entering
// the function.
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
