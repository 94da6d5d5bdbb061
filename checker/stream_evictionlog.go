package checker

import "iter"

// Kinds of dependency hashes. A dependency hash identifies something that one operation provides and another may depend
// on, such as a version or a token.
const (
	hashOfVersion    = iota + 1 // a version of a key; "" for a deletion
	hashOfValue                 // the value of a write without a version; "" for any
	hashOfBlankWrite            // a write of a key without a version and without a value
	hashOfToken
	hashOfOrdinal // an operation itself
)

// dependencyHash returns the hash that identifies a version, value or token, depending on kind. It uses FNV-1a and a
// final round that mixes all bits.
func dependencyHash(kind uint64, key, text string) uint64 {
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

// versionAndTokenHashes yields a hash for each thing in op that other operations may depend on: its version, its value
// and its token.
func (s *Stream) versionAndTokenHashes(op *Operation) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		writes := op.Kind.Writes() && op.Outcome <= Indeterminate
		if writes && op.Version != "" && !yield(dependencyHash(hashOfVersion, op.Key, op.Version)) {
			return
		}
		if writes && !s.Exact && op.Kind == Delete && !yield(dependencyHash(hashOfVersion, op.Key, "")) {
			return
		}
		if writes && !s.Exact && op.Outcome == Indeterminate && op.Version == "" {
			own := dependencyHash(hashOfValue, op.Key, op.Value)
			if op.Value == "" {
				own = dependencyHash(hashOfBlankWrite, op.Key, "")
			}
			if op.Kind != Delete && !yield(own) || !yield(dependencyHash(hashOfValue, op.Key, "")) {
				return
			}
		}
		if op.Token != "" && op.Token != op.After && op.Outcome == Acknowledged {
			yield(dependencyHash(hashOfToken, "", op.Token))
		}
	}
}

// evictionRecord records an evicted operation under one of its dependency hashes.
type evictionRecord struct {
	name    uint64
	ordinal int64
	line    int32
	session int32 // the caller's number
	kind    Kind
	outcome Outcome
}

const evictionBytes = 32

// evictionLog remembers the dependency hashes of the most recently evicted operations in a ring buffer. Hashes that
// drop out of the ring go into a Bloom filter, which can still show that a hash was never evicted.
type evictionLog struct {
	ring   []evictionRecord
	size   int // capacity of the ring
	next   int // index of the oldest entry, once the ring is full
	filter []uint64
	words  int // size of the filter, which is allocated on first use
}

func newEvictionLog(bytes int64) evictionLog {
	bytes = min(bytes, 1<<30)
	return evictionLog{size: int(max(1, bytes*3/4/evictionBytes)), words: int(max(1, bytes/4/8))}
}

// bloomFilterBits returns the Bloom filter bits of a hash. They are in one word, so a lookup is one memory access.
func (g *evictionLog) bloomFilterBits(name uint64) (word *uint64, mask uint64) {
	return &g.filter[(name>>32)*uint64(g.words)>>32], 1<<(name&63) | 1<<(name>>6&63)
}

func (s *Stream) logEviction(op *Operation, session int, ordinal int64) {
	for name := range s.versionAndTokenHashes(op) {
		s.evictions.add(evictionRecord{
			name: name, ordinal: ordinal, line: int32(max(0, min(op.Line, afterAllNodes))), session: int32(session),
			kind: op.Kind, outcome: op.Outcome,
		})
	}
}

func (g *evictionLog) add(dead evictionRecord) {
	if n := len(g.ring); n < g.size {
		if n == cap(g.ring) {
			g.ring = append(make([]evictionRecord, 0, min(8*n+16, g.size)), g.ring...)
		}
		g.ring = append(g.ring, dead)
		return
	}
	if g.filter == nil {
		g.filter = make([]uint64, g.words)
	}
	word, mask := g.bloomFilterBits(g.ring[g.next].name)
	*word |= mask
	g.ring[g.next], g.next = dead, (g.next+1)%g.size
}

// bloomFilterMayContain reports whether an operation with the given hash may have been evicted so long ago that it has
// left the ring buffer and only the Bloom filter remembers it.
func (g *evictionLog) bloomFilterMayContain(name uint64) bool {
	if g.filter == nil {
		return false
	}
	word, mask := g.bloomFilterBits(name)
	return *word&mask == mask
}

// evictionLookupResult is the number of eviction log entries for a dependency hash, and the index of one of them.
type evictionLookupResult struct{ count, at int32 }

// findMatches searches the ring buffer of evicted operations for each hash that is a key of names, and stores the
// result under that key.
func (g *evictionLog) findMatches(names map[uint64]evictionLookupResult) {
	if len(names) == 0 {
		return
	}
	for at := range g.ring {
		if r, asked := names[g.ring[at].name]; asked {
			names[g.ring[at].name] = evictionLookupResult{r.count + 1, int32(at)}
		}
	}
}
