package adya

import "slices"

// link leads to a vertex, and names the arc of the graph that it stands for.
type link struct{ head, arc int32 }

// network holds the links of each vertex, one list after the other.
type network struct {
	first []int32 // by vertex: where its links begin; one more for the end
	links []link
}

func (n network) vertices() int32 { return int32(len(n.first) - 1) }

func (n network) from(vertex int32) []link { return n.links[n.first[vertex]:n.first[vertex+1]] }

// components numbers the strongly connected components (Tarjan, without recursion). No link leads to
// a higher number. The search starts from the vertex below top and goes down, so that the numbers
// fall with time where the links allow it.
func (n network) components(top int32) []int32 {
	type frame struct{ vertex, next, entered int32 }
	var (
		component      = make([]int32, n.vertices())
		low            = make([]int32, n.vertices()) // 0 until a vertex is entered
		calls          []frame
		open           []int32
		entered, found int32
	)
	enter := func(vertex int32) {
		entered++
		low[vertex], component[vertex] = entered, none
		calls = append(calls, frame{vertex, n.first[vertex], entered})
		open = append(open, vertex)
	}
	for i := range n.vertices() {
		root := i
		if i < top {
			root = top - 1 - i
		}
		if low[root] == 0 {
			enter(root)
		}
		for len(calls) > 0 {
			call := &calls[len(calls)-1]
			vertex := call.vertex
			if call.next < n.first[vertex+1] {
				head := n.links[call.next].head
				if low[head] == 0 {
					enter(head) // the link is looked at again on return
					continue
				}
				if component[head] == none {
					low[vertex] = min(low[vertex], low[head])
				}
				call.next++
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

// trail remembers how a breadth-first search has reached each vertex.
type trail struct {
	round   int32
	reached []int32 // by vertex: the last round that reached it
	back    []link  // by vertex: the one before it, and the arc between them
}

func newTrail(vertices int32) trail {
	return trail{reached: make([]int32, vertices), back: make([]link, vertices)}
}

// reach follows a link, and reports whether its head is new in this round.
func (t *trail) reach(tail int32, l link) bool {
	if t.reached[l.head] == t.round {
		return false
	}
	t.reached[l.head], t.back[l.head] = t.round, link{tail, l.arc}
	return true
}

// arcs returns the path from source to target, which may be the same vertex.
func (t *trail) arcs(source, target int32) []int32 {
	way := []int32{t.back[target].arc}
	for vertex := t.back[target].head; vertex != source; vertex = t.back[vertex].head {
		way = append(way, t.back[vertex].arc)
	}
	slices.Reverse(way)
	return way
}
