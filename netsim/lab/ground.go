package lab

import (
	"math/bits"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Ground answers whether more seeds still show something new. It knows which pairs of
// situations were met in one run (each once, a few times, often, …), and which seed
// was the first to show each. The zero value has seen nothing.
//
// Pairs become rare where whole sets never would: nearly every run is unlike all others.
type Ground struct {
	first map[uint64]uint64 // by pair: the offset of that seed in the sweep
	met   []uint64          // working memory
}

// seedsPerPoint is the number of seeds of one point of Ground.Curve.
const seedsPerPoint = 1000

// add notes what a run has met.
func (g *Ground) add(offset uint64, probes []netsim.ProbeCount) {
	if g.first == nil {
		g.first = make(map[uint64]uint64)
	}
	g.met = g.met[:0]
	for _, p := range probes {
		g.met = append(g.met, xxhash.Sum64String(p.Name)+uint64(bits.Len64(p.Count)))
	}
	for i, a := range g.met {
		for _, b := range g.met[i:] {
			pair := bits.RotateLeft64(a, 1) ^ b // which comes first is their order by name
			if was, known := g.first[pair]; !known || offset < was {
				g.first[pair] = offset
			}
		}
	}
}

// Pairs is how many there were.
func (g *Ground) Pairs() int { return len(g.first) }

// Curve is how many pairs were new in the first thousand seeds, in the second, and so
// on, up to the last that had one. It does not depend on who ran which seed.
func (g *Ground) Curve() []int {
	latest := uint64(0)
	for _, offset := range g.first {
		latest = max(latest, offset)
	}
	if len(g.first) == 0 {
		return nil
	}
	curve := slices.Repeat([]int{0}, int(latest/seedsPerPoint)+1)
	for _, offset := range g.first {
		curve[offset/seedsPerPoint]++
	}
	return curve
}
