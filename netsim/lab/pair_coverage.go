package lab

import (
	"math/bits"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/sequitur-kv/sequitur/netsim"
)

// PairCoverage measures whether more seeds still add coverage. It records the pairs of probes that were hit in the same
// run, with hit counts bucketed by powers of two, and the first seed that showed each pair. The zero value is empty.
//
// It counts pairs rather than whole sets of probes because the number of pairs levels off as seeds are added, whereas
// nearly every run hits a new set.
type PairCoverage struct {
	first map[uint64]uint64 // for each pair, the offset in the sweep of the first seed that hit it
	met   []uint64          // scratch space
}

// seedsPerPoint is the number of seeds that each element of PairCoverage.NewPairsPerBlock covers.
const seedsPerPoint = 1000

// add records each pair of coverage probes that one run hit. offset is the position of the run's seed in the range of
// seeds.
func (g *PairCoverage) add(offset uint64, probes []netsim.ProbeCount) {
	if g.first == nil {
		g.first = make(map[uint64]uint64)
	}
	g.met = g.met[:0]
	for _, p := range probes {
		g.met = append(g.met, xxhash.Sum64String(p.Name)+uint64(bits.Len64(p.Count)))
	}
	for i, a := range g.met {
		for _, b := range g.met[i:] {
			pair := bits.RotateLeft64(a, 1) ^ b // probes are sorted by name, so the order is stable
			if was, known := g.first[pair]; !known || offset < was {
				g.first[pair] = offset
			}
		}
	}
}

// Pairs returns the number of distinct pairs of coverage probes that were hit in the same run.
func (g *PairCoverage) Pairs() int { return len(g.first) }

// NewPairsPerBlock returns the number of probe pairs that were first seen in each block of 1,000 seeds, up to the last
// block that had any. It does not depend on the order in which the seeds ran.
func (g *PairCoverage) NewPairsPerBlock() []int {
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
