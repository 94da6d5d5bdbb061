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

// Reach specifies which kinds of edges a cycle needs in addition to reads and writes.
type Reach uint8

// The reaches. Each includes those before it.
const (
	Data    Reach = iota // reads and writes alone
	Process              // session order or tokens
	Time                 // real time
)

// Class is a kind of cycle.
type Class struct {
	Shape Shape
	Reach Reach
}

// String returns the name that Elle has for the class.
func (c Class) String() string {
	return [...]string{"G0", "G1c", "G-single-item", "G-nonadjacent-item", "G2-item"}[c.Shape] +
		[...]string{"", "-process", "-realtime"}[c.Reach]
}

// Classify returns the class of a cycle.
func Classify(cycle []Step) Class {
	var c Class
	missed := 0
	for i, step := range cycle {
		c.Reach = max(c.Reach, step.Kind.reach())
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

func (k Kind) reach() Reach {
	switch k {
	case Session, Token:
		return Process
	case RealTime:
		return Time
	case onward, WW, WR, RW, Supposed:
	}
	return Data
}

// misses reports whether the cycles of the class have an anti-dependency.
func (c Class) misses() bool { return c.Shape >= GSingle }

// covers reports whether a cycle of class c makes one of class other redundant: c is at least as severe and has no
// greater reach. Cycles with and without anti-dependencies have different causes, and do not cover each other.
func (c Class) covers(other Class) bool {
	return c.misses() == other.misses() && c.Shape <= other.Shape && c.Reach <= other.Reach
}

// project returns the network in which the cycles of a class are sought. Node n has the vertices 2n
// and 2n+1. Where two RW in a row do not count, an RW leads to the odd vertex, which no RW leaves.
func (t Tangles) project(c Class) network {
	apart := c.Shape == GSingle || c.Shape == GNonadjacent
	return t.double(func(links []link, vertex int32) []link {
		odd := vertex % 2
		if odd == 1 && !apart {
			return links
		}
		for _, l := range t.network.from(vertex / 2) {
			head := 2 * l.head
			switch kind := t.graph.arcs[l.arc].kind; {
			case kind.reach() > c.Reach, kind == WR && c.Shape == G0, kind == RW && (!c.misses() || odd == 1):
				continue
			case kind == RW && apart:
				head++
			case kind == onward:
				head += odd
			}
			links = append(links, link{head, l.arc})
		}
		return links
	})
}

// double returns a network with two vertices for each node; add appends the links of a vertex.
func (t Tangles) double(add func(links []link, vertex int32) []link) network {
	n := network{make([]int32, 2*t.graph.nodes+1), make([]link, 0, len(t.network.links))}
	for vertex := range n.vertices() {
		n.links = add(n.links, vertex)
		n.first[vertex+1] = int32(len(n.links))
	}
	return n
}
