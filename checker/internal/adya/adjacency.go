package adya

import "slices"

// adjacencyEntry is an outgoing edge of a vertex: the vertex that it leads to, and the index of its arc in the Graph.
type adjacencyEntry struct{ head, arc int32 }

// adjacencyList holds the outgoing edges of all vertices in one slice, grouped by vertex.
type adjacencyList struct {
	first []int32 // by vertex: where its links begin; one more for the end
	links []adjacencyEntry
}

// newAdjacencyList returns the list of the edges that each adds. It calls each twice.
func newAdjacencyList(vertices int32, each func(add func(tail, head, arc int32))) adjacencyList {
	first := make([]int32, vertices+2)
	each(func(tail, _, _ int32) { first[tail+2]++ })
	for vertex := range vertices {
		first[vertex+2] += first[vertex+1]
	}
	links := make([]adjacencyEntry, first[vertices+1])
	each(func(tail, head, arc int32) {
		links[first[tail+1]] = adjacencyEntry{head, arc}
		first[tail+1]++
	})
	return adjacencyList{first[:vertices+1], links}
}

func (n adjacencyList) vertexCount() int32 { return int32(len(n.first) - 1) }

func (n adjacencyList) edgesFrom(vertex int32) []adjacencyEntry {
	return n.links[n.first[vertex]:n.first[vertex+1]]
}

// stronglyConnectedComponents returns the number of each vertex's strongly connected component. The search starts at
// vertex top-1 and goes down, so that later transactions get lower numbers where the edges allow it.
func (n adjacencyList) stronglyConnectedComponents(top int32) []int32 {
	roots := make([]int32, top)
	for i := range top {
		roots[i] = top - 1 - i
	}
	return n.componentsFrom(roots)
}

// componentsFrom is like stronglyConnectedComponents, but starts at the given vertices.
func (n adjacencyList) componentsFrom(roots []int32) []int32 {
	return Components(n.vertexCount(), roots, func(vertex, cursor int32) (head, next int32) {
		if at := n.first[vertex] + cursor; at < n.first[vertex+1] {
			return n.links[at].head, cursor + 1
		}
		return none, none
	})
}

// Components returns the number of each vertex's strongly connected component, using Tarjan's algorithm without
// recursion. It visits roots first. No edge leads to a component with a higher number. The function edge enumerates the
// edges of a vertex, from cursor 0 until next is -1. A head of -1 is ignored.
func Components(vertices int32, roots []int32, edge func(vertex, cursor int32) (head, next int32)) []int32 {
	type frame struct{ vertex, next, entered int32 }
	var (
		component      = make([]int32, vertices)
		low            = make([]int32, vertices) // 0 until a vertex is entered
		calls          []frame
		open           []int32
		entered, found int32
	)
	enter := func(vertex int32) {
		entered++
		low[vertex], component[vertex] = entered, none
		calls = append(calls, frame{vertex, 0, entered})
		open = append(open, vertex)
	}
	for i := range len(roots) + len(low) {
		root := int32(i - len(roots))
		if i < len(roots) {
			root = roots[i]
		}
		if low[root] == 0 {
			enter(root)
		}
		for len(calls) > 0 {
			call := &calls[len(calls)-1]
			vertex := call.vertex
			if call.next != none {
				head, next := edge(vertex, call.next)
				if head != none && low[head] == 0 {
					enter(head) // the link is looked at again on return
					continue
				}
				if head != none && component[head] == none {
					low[vertex] = min(low[vertex], low[head])
				}
				call.next = next
				continue
			}
			if low[vertex] == call.entered {
				for component[vertex] == none {
					component[open[len(open)-1]] = found
					open = open[:len(open)-1]
				}
				found++
			}
			calls = calls[:len(calls)-1]
		}
	}
	return component
}

// bfsTree remembers how a breadth-first search has reached each vertex.
type bfsTree struct {
	round   int32
	reached []int32          // by vertex: the last round that reached it
	back    []adjacencyEntry // by vertex: the one before it, and the arc between them
}

func newBFSTree(vertices int32) bfsTree {
	return bfsTree{reached: make([]int32, vertices), back: make([]adjacencyEntry, vertices)}
}

// visit records that the search followed edge l from tail, and reports whether its target had not been visited in this
// round.
func (t *bfsTree) visit(tail int32, l adjacencyEntry) bool {
	if t.reached[l.head] == t.round {
		return false
	}
	t.reached[l.head], t.back[l.head] = t.round, adjacencyEntry{tail, l.arc}
	return true
}

// pathArcs returns the path from source to target, which may be the same vertex.
func (t *bfsTree) pathArcs(source, target int32) []int32 {
	way := []int32{t.back[target].arc}
	for vertex := t.back[target].head; vertex != source; vertex = t.back[vertex].head {
		way = append(way, t.back[vertex].arc)
	}
	slices.Reverse(way)
	return way
}
