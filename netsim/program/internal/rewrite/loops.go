package rewrite

import "slices"

// WebAssembly has no goto: a branch either exits a block or repeats a loop. So the code segments of a function are
// sorted into nested loops, the strongly connected components of the jump graph, and all other jumps go forward. A loop
// can be entered only at its start. A jump into the middle of a loop sets the function's program counter variable, and
// code at the start of the loop branches on its value.

// codeRegion is a node in the tree of a function's nested loops. It is either a single code segment or a loop. For a
// loop, the field segment is the loop's first segment, called its head.
type codeRegion struct {
	segment int
	outer   *codeRegion // the enclosing loop; nil for the function itself
	loop    bool
	inner   []*codeRegion    // the regions after the head, in topological order
	entries []loopEntryPoint // targets that the head dispatches to

	label  int // label of the block that ends just before the region, while that block is open
	repeat int // label of the loop while it is open, otherwise 0
}

// loopEntryPoint is a jump target inside a loop or a function that is reached from outside it, rather than through its
// start.
type loopEntryPoint struct {
	pc int
	to *codeRegion
}

// loopFinder finds the loops of a function, which are the strongly connected components of its jump graph, with
// Tarjan's algorithm. It finds nested loops by searching each component again without its first segment.
type loopFinder struct {
	next    [][]int
	regions []*codeRegion // by segment; nil if unreachable
	within  []*codeRegion // the loop in which each segment is being sorted
	index   []int         // 1-based position in stack; 0 if unvisited, -1 if done
	stack   []int
}

// sortSegmentsIntoLoops sorts the segments of a function into nested loops. It returns the outermost region, which
// stands for the whole function, and the region of each segment.
func sortSegmentsIntoLoops(g *segmentGraph) (whole *codeRegion, regions []*codeRegion) {
	n := len(g.segments)
	whole = &codeRegion{}
	s := loopFinder{next: make([][]int, n), regions: make([]*codeRegion, n), within: slices.Repeat([]*codeRegion{whole}, n), index: make([]int, n)}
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
	s.sortLoopBody(whole, roots)
	for from, p := range s.regions {
		if p == nil {
			continue
		}
		for _, pc := range g.segments[from].resumes {
			p.addLoopEntryPoints(nil, pc)
		}
		for _, to := range s.next[from] {
			s.regions[to].addLoopEntryPoints(p, g.segments[to].first)
		}
	}
	return whole, s.regions
}

func (s *loopFinder) sortLoopBody(outer *codeRegion, roots []int) {
	for _, root := range roots {
		if s.within[root] == outer && s.index[root] == 0 {
			s.visit(outer, root)
		}
	}
	slices.Reverse(outer.inner)
}

// visit is the depth-first search of Tarjan's algorithm. It returns the lowest index in s.stack that is reachable from
// the segment at.
func (s *loopFinder) visit(outer *codeRegion, at int) int {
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
	p := &codeRegion{segment: at, outer: outer, loop: len(members) > 0 || slices.Contains(s.next[at], at)}
	for _, member := range members {
		s.within[member], s.index[member] = p, 0
	}
	s.stack, s.index[at], s.regions[at] = s.stack[:low-1], -1, p
	outer.inner = append(outer.inner, p)
	s.sortLoopBody(p, s.next[at])
	return len(s.next) + 1
}

// addLoopEntryPoints records a jump from the region from to the region p. It adds p to the entry points of every loop
// that the jump enters from outside. from is nil if a goroutine resumes the function at p.
func (p *codeRegion) addLoopEntryPoints(from *codeRegion, pc int) {
	for loop := p.outer; loop != nil && !loop.contains(from); loop = loop.outer {
		loop.entries = append(loop.entries, loopEntryPoint{pc, p})
	}
}

func (p *codeRegion) contains(other *codeRegion) bool {
	for other != nil && other != p {
		other = other.outer
	}
	return other != nil
}
