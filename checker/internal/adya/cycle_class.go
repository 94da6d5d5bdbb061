package adya

// Shape classifies a cycle by its reads and writes.
type Shape uint8

// The shapes, from the worst to the mildest. Snapshot isolation allows only the last.
const (
	G0           Shape = iota // neither WR nor RW
	G1c                       // WR, but no RW
	GSingle                   // one RW
	GNonadjacent              // several RW, none directly after another
	G2                        // two RW in a row
)

// Scope specifies which kinds of edges a cycle needs in addition to reads and writes.
type Scope uint8

// The scopes. Each includes those before it.
const (
	Data    Scope = iota // reads and writes alone
	Process              // session order or tokens
	Time                 // real time
)

// Class is a kind of cycle.
type Class struct {
	Shape Shape
	Scope Scope
}

// String returns the name that Elle has for the class.
func (c Class) String() string {
	return [...]string{"G0", "G1c", "G-single-item", "G-nonadjacent-item", "G2-item"}[c.Shape] +
		[...]string{"", "-process", "-realtime"}[c.Scope]
}

// Classify returns the class of a cycle.
func Classify(cycle []Step) Class {
	var c Class
	missed := 0
	for i, step := range cycle {
		c.Scope = max(c.Scope, step.Kind.requiredScope())
		switch {
		case step.Kind == WR:
			c.Shape = max(c.Shape, G1c)
		case step.Kind != RW:
		case cycle[(i+1)%len(cycle)].Kind == RW:
			c.Shape = G2
		case missed > 0:
			c.Shape = max(c.Shape, GNonadjacent)
		default:
			c.Shape, missed = max(c.Shape, GSingle), 1
		}
	}
	return c
}

func (k Kind) requiredScope() Scope {
	switch k {
	case Session, Token:
		return Process
	case RealTime:
		return Time
	case relayArc, WW, WR, RW, AssumedWW:
	}
	return Data
}

// hasAntiDependency reports whether the cycles of the class have an anti-dependency.
func (c Class) hasAntiDependency() bool { return c.Shape >= GSingle }

// subsumes reports whether a cycle of class c makes one of class other redundant: c is at least as severe and has no
// wider scope. Cycles with and without anti-dependencies have different causes, and do not cover each other.
func (c Class) subsumes(other Class) bool {
	return c.hasAntiDependency() == other.hasAntiDependency() && c.Shape <= other.Shape && c.Scope <= other.Scope
}

// adjacencyForClass returns the graph to search for the cycles of class c. Node n has the vertices 2n and 2n+1. If the
// class excludes two consecutive RW edges, an RW edge leads to the odd vertex, which has no outgoing RW edge.
func (t CyclicSubgraph) adjacencyForClass(c Class) adjacencyList {
	apart := c.Shape == GSingle || c.Shape == GNonadjacent
	return t.withDoubledVertices(func(links []adjacencyEntry, vertex int32) []adjacencyEntry {
		odd := vertex % 2
		if odd == 1 && !apart {
			return links
		}
		for _, l := range t.network.edgesFrom(vertex / 2) {
			head := 2 * l.head
			switch kind := t.graph.arcs[l.arc].kind; {
			case kind.requiredScope() > c.Scope, kind == WR && c.Shape == G0,
				kind == RW && (!c.hasAntiDependency() || odd == 1):
				continue
			case kind == RW && apart:
				head++
			case kind == relayArc:
				head += odd
			}
			links = append(links, adjacencyEntry{head, l.arc})
		}
		return links
	})
}

// withDoubledVertices builds an adjacency list with two vertices for each node. add appends the outgoing edges of one
// vertex.
func (t CyclicSubgraph) withDoubledVertices(add func(links []adjacencyEntry, vertex int32) []adjacencyEntry) adjacencyList {
	n := adjacencyList{make([]int32, 2*t.graph.nodes+1), make([]adjacencyEntry, 0, len(t.network.links))}
	for vertex := range n.vertexCount() {
		n.links = add(n.links, vertex)
		n.first[vertex+1] = int32(len(n.links))
	}
	return n
}
