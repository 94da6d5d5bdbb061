package checker

import "iter"

// Kinds of names. A name is a hash of something that one operation provides and another may depend on.
const (
	versionName = iota + 1 // a version of a key; "" for a deletion
	valueName              // the value of a write without a version; "" for any
	blankName              // a write of a key without a version and without a value
	tokenName
	ordinalName // an operation itself
)

// nameOf hashes a name with FNV-1a and a final round that mixes all bits.
func nameOf(kind uint64, key, text string) uint64 {
	const prime = 0x100000001b3
	h := 0xcbf29ce484222325 + kind
	for _, part := range [...]string{key, text} {
		h = (h ^ uint64(len(part))) * 0x9e3779b97f4a7c15
		for i := range len(part) {
			h = (h ^ uint64(part[i])) * prime
		}
		h ^= h >> 31
	}
	h *= 0xbf58476d1ce4e5b9
	return h ^ h>>29
}

// provides returns the names by which other operations may depend on op.
func (s *Stream) provides(op *Operation) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		writes := op.Kind.Writes() && op.Outcome <= Indeterminate
		if writes && op.Version != "" && !yield(nameOf(versionName, op.Key, op.Version)) {
			return
		}
		if writes && !s.Exact && op.Kind == Delete && !yield(nameOf(versionName, op.Key, "")) {
			return
		}
		if writes && !s.Exact && op.Kind != Delete && op.Version == "" {
			own := nameOf(valueName, op.Key, op.Value)
			if op.Value == "" {
				own = nameOf(blankName, op.Key, "")
			}
			if !yield(own) || !yield(nameOf(valueName, op.Key, "")) {
				return
			}
		}
		if op.Token != "" && op.Token != op.After && op.Outcome == Acknowledged {
			yield(nameOf(tokenName, "", op.Token))
		}
	}
}

// eviction records an evicted operation under one of its names.
type eviction struct {
	name    uint64
	ordinal int64
	line    int32
	session int32 // the caller's number
	kind    Kind
	outcome Outcome
}

const evictionBytes = 32

// evictionLog remembers the most recently evicted names in a ring. Names that drop out of the ring go into a Bloom
// filter, which can still show that a name was never evicted.
type evictionLog struct {
	ring   []eviction
	size   int // capacity of the ring
	next   int // index of the oldest entry, once the ring is full
	filter []uint64
	words  int // size of the filter, which is allocated on first use
}

func newEvictionLog(bytes int64) evictionLog {
	bytes = min(bytes, 1<<30)
	return evictionLog{size: int(max(1, bytes*3/4/evictionBytes)), words: int(max(1, bytes/4/8))}
}

// bits returns the filter bits of a name. They are in one word, so a lookup is one memory access.
func (g *evictionLog) bits(name uint64) (word *uint64, mask uint64) {
	return &g.filter[(name>>32)*uint64(g.words)>>32], 1<<(name&63) | 1<<(name>>6&63)
}

func (s *Stream) logEviction(op *Operation, session int, ordinal int64) {
	for name := range s.provides(op) {
		s.evictions.add(eviction{
			name: name, ordinal: ordinal, line: int32(max(0, min(op.Line, never))), session: int32(session),
			kind: op.Kind, outcome: op.Outcome,
		})
	}
}

func (g *evictionLog) add(dead eviction) {
	if n := len(g.ring); n < g.size {
		if n == cap(g.ring) {
			g.ring = append(make([]eviction, 0, min(8*n+16, g.size)), g.ring...)
		}
		g.ring = append(g.ring, dead)
		return
	}
	if g.filter == nil {
		g.filter = make([]uint64, g.words)
	}
	word, mask := g.bits(g.ring[g.next].name)
	*word |= mask
	g.ring[g.next], g.next = dead, (g.next+1)%g.size
}

// mayHaveDropped reports whether name may have been evicted so long ago that it has dropped out of the ring.
func (g *evictionLog) mayHaveDropped(name uint64) bool {
	if g.filter == nil {
		return false
	}
	word, mask := g.bits(name)
	return *word&mask == mask
}

// evictionMatch is the number of ring entries for a name, and the index of one of them.
type evictionMatch struct{ count, at int32 }

// search fills in the matches for the given names.
func (g *evictionLog) search(names map[uint64]evictionMatch) {
	if len(names) == 0 {
		return
	}
	for at := range g.ring {
		if r, asked := names[g.ring[at].name]; asked {
			names[g.ring[at].name] = evictionMatch{r.count + 1, int32(at)}
		}
	}
}
