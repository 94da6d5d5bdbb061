package adya

// CycleType classifies a dependency cycle by its write-read (WR) and read-write (RW) edges, as in Adya's isolation
// anomalies.
type CycleType uint8

// The types of dependency cycles, from the most to the least severe. Snapshot isolation allows only G2.
const (
	G0           CycleType = iota // neither WR nor RW
	G1c                           // WR, but no RW
	GSingle                       // one RW
	GNonadjacent                  // several RW, none directly after another
	G2                            // two RW in a row
)

// EdgeScope specifies which kinds of edges, such as session order or real-time order, a cycle needs in addition to the
// dependencies between reads and writes.
type EdgeScope uint8

// The sets of edge kinds that a cycle may use. Each set includes the ones before it.
const (
	Data    EdgeScope = iota // reads and writes alone
	Process                  // session order or tokens
	Time                     // real time
)

// CycleClass identifies a kind of dependency cycle by its type and by the kinds of edges that it needs.
type CycleClass struct {
	Shape CycleType
	Scope EdgeScope
}

// String returns the name that Jepsen's Elle checker uses for this class of cycles, such as G-single-item.
func (c CycleClass) String() string {
	return [...]string{"G0", "G1c", "G-single-item", "G-nonadjacent-item", "G2-item"}[c.Shape] +
		[...]string{"", "-process", "-realtime"}[c.Scope]
}

// Classify returns the class of a cycle.
func Classify(cycle []Dependency) CycleClass {
	var c CycleClass
	missed := 0
	for i, step := range cycle {
		c.Scope = max(c.Scope, step.Kind.requiredEdgeScope())
		switch {
		case step.Kind.Base() == WR:
			c.Shape = max(c.Shape, G1c)
		case step.Kind.Base() != RW:
		case cycle[(i+1)%len(cycle)].Kind.Base() == RW:
			c.Shape = G2
		case missed > 0:
			c.Shape = max(c.Shape, GNonadjacent)
		default:
			c.Shape, missed = max(c.Shape, GSingle), 1
		}
	}
	return c
}

func (k DependencyKind) requiredEdgeScope() EdgeScope {
	switch k {
	case Session, Token:
		return Process
	case RealTime:
		return Time
	case relayArc, WW, WR, RW, AssumedWW, AssumedWR, AssumedRW:
	}
	return Data
}

// hasAntiDependency reports whether the cycles of the class have an anti-dependency.
func (c CycleClass) hasAntiDependency() bool { return c.Shape >= GSingle }

// subsumes reports whether finding a cycle of class c makes it unnecessary to report one of class other: c is at least
// as severe and needs no additional kinds of edges. Cycles with and without read-write edges (anti-dependencies) have
// different causes, so neither subsumes the other.
func (c CycleClass) subsumes(other CycleClass) bool {
	return c.hasAntiDependency() == other.hasAntiDependency() && c.Shape <= other.Shape && c.Scope <= other.Scope
}

// adjacencyForClass returns the graph in which to search for the cycles of class c. Each node n becomes the two
// vertices 2n and 2n+1. If the class forbids two consecutive read-write (RW) edges, an RW edge leads to the odd vertex,
// which has no outgoing RW edge.
func (t CyclicSubgraph) adjacencyForClass(c CycleClass) adjacencyList {
	apart := c.Shape == GSingle || c.Shape == GNonadjacent
	n := adjacencyList{make([]int32, 2*t.graph.nodes+1), make([]adjacencyEntry, 0, len(t.network.links))}
	for vertex := range n.vertexCount() {
		odd := vertex % 2
		for _, l := range t.network.edgesFrom(vertex / 2) {
			head := 2 * l.head
			switch kind := t.graph.arcs[l.arc].kind; {
			case odd == 1 && !apart, kind.requiredEdgeScope() > c.Scope, kind == WR && c.Shape == G0,
				kind == RW && (!c.hasAntiDependency() || odd == 1):
				continue
			case kind == RW && apart:
				head++
			case kind == relayArc:
				head += odd
			}
			n.links = append(n.links, adjacencyEntry{head, l.arc})
		}
		n.first[vertex+1] = int32(len(n.links))
	}
	return n
}
