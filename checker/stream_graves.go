package checker

import "iter"

// Names are hashes of what one operation offers and another one may ask for.
const (
	versionName = iota + 1 // a version of a key; "" for a deletion
	valueName              // the value of a write without a version; "" for any
	blankName              // a write of a key without a version and without a value
	tokenName
	ordinalName // an operation itself
)

// nameOf is FNV-1a with a last round that mixes all bits.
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

// provides returns the names by which other operations may depend on one.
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

// eviction is what is left of a forgotten operation, for one of its names.
type eviction struct {
	name    uint64
	ordinal int64
	line    int32
	session int32 // the caller's number
	kind    Kind
	outcome Outcome
}

const evictionBytes = 32

// evictionLog remember the latest names that were forgotten. Of the earlier ones a Bloom filter tells which
// surely never were.
type evictionLog struct {
	ring   []eviction
	size   int // of the ring when it is full
	next   int // the oldest, once it is full
	filter []uint64
	words  int // of the filter, once it is needed
}

func newEvictionLog(bytes int64) evictionLog {
	bytes = min(bytes, 1<<30)
	return evictionLog{size: int(max(1, bytes*3/4/evictionBytes)), words: int(max(1, bytes/4/8))}
}

// bits returns where the filter has a name. They are in one word, which is one access to memory.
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

// mayHaveDropped reports whether a name may have been forgotten so long ago that it has no grave.
func (g *evictionLog) mayHaveDropped(name uint64) bool {
	if g.filter == nil {
		return false
	}
	word, mask := g.bits(name)
	return *word&mask == mask
}

// evictionMatch are the graves of a name: how many there are, and one of them.
type evictionMatch struct{ count, at int32 }

// search fills in the remains of some names.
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
