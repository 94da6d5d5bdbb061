package netsim

import (
	"math/bits"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"
)

// Seed determines all random choices of a run. Random values do not come from one shared sequence. Instead, each is a
// pure function of the seed, a name for its purpose (the domain) and some indices, such as (seed, "latency", link,
// index on that link). One part of a run therefore never shifts the values that another part gets, and a fault can be
// removed from a failing run without changing everything else.
type Seed uint64

// Draw returns a uniform random 64-bit value that is determined by the seed, the domain (a name for the purpose of the
// value, such as "latency") and the indices.
func (s Seed) Draw(domain string, indices ...uint64) uint64 {
	return s.Key(domain).At(indices...)
}

// Key derives a separate seed for the named domain, such as "latency". Cache the result on hot paths: s.Key(d).At(i)
// equals s.Draw(d, i).
func (s Seed) Key(domain string) Seed {
	return Seed(mixBits(mixBits(uint64(s)+goldenRatioIncrement) ^ xxhash.Sum64String(domain)))
}

// At returns a uniform random 64-bit value that is determined by the seed and the indices. The result also depends on
// the number of indices.
func (s Seed) At(indices ...uint64) uint64 {
	state := uint64(s) + uint64(len(indices))*goldenRatioIncrement
	for _, index := range indices {
		state = mixBits(state ^ mixBits(index+goldenRatioIncrement))
	}
	return mixBits(state)
}

// row holds the part of Seed.At with two indices that depends only on the first one.
type row uint64

func (s Seed) row(first uint64) row {
	return row(mixBits((uint64(s) + 2*goldenRatioIncrement%(1<<64)) ^ mixBits(first+goldenRatioIncrement)))
}

// at completes the draw: s.row(i).at(j) equals s.At(i, j).
func (r row) at(second uint64) uint64 {
	return mixBits(mixBits(uint64(r) ^ mixBits(second+goldenRatioIncrement)))
}

// Stream returns a sequence of random values for the domain and the indices. Use it for decisions that belong together,
// such as all parameters of one fault.
func (s Seed) Stream(domain string, indices ...uint64) Stream {
	return Stream{key: Seed(s.Draw(domain, indices...))}
}

// Stream is a deterministic sequence of random values. The zero value is a valid, fixed sequence. A copy continues from
// the same position.
type Stream struct {
	key   Seed
	count uint64
}

// Uint64 returns the next 64 uniform bits.
func (s *Stream) Uint64() uint64 {
	s.count++
	return mixBits(uint64(s.key) + s.count*goldenRatioIncrement)
}

// Below returns a uniform number in [0, n); zero when n is zero.
func (s *Stream) Below(n uint64) uint64 { return reduceToRange(s.Uint64(), n) }

// Chance returns true with probability r.
func (s *Stream) Chance(r Ratio) bool { return r.Hits(s.Uint64()) }

// Between returns a uniform time in [low, high]. It requires low <= high.
func (s *Stream) Between(low, high Time) Time { return Range{low, high}.pick(s.Uint64()) }

// goldenRatioIncrement is 2^64 divided by the golden ratio, the usual odd increment of a
// Weyl sequence (Steele, Lea, Flood: Fast splittable pseudorandom number
// generators, 2014).
const goldenRatioIncrement = 0x9e3779b97f4a7c15

// mixBits scrambles x so that every input bit affects every output bit. It is a bijection (Stafford's variant 13 of the
// MurmurHash3 finalizer).
func mixBits(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// reduceToRange maps a uniform 64-bit random value to [0, n) without a division.
func reduceToRange(draw, n uint64) uint64 {
	high, _ := bits.Mul64(draw, n)
	return high
}

// Ratio is a probability expressed as a fraction, so that runs do not depend on floating-point arithmetic. The zero
// value means never, and Num >= Den > 0 means always.
type Ratio struct{ Num, Den uint32 }

// Hits converts draw, a uniform random 64-bit value, to a result that is true with probability r.
func (r Ratio) Hits(draw uint64) bool { return reduceToRange(draw, uint64(r.Den)) < uint64(r.Num) }

// String formats r like "1/5".
func (r Ratio) String() string {
	return strconv.FormatUint(uint64(r.Num), 10) + "/" + strconv.FormatUint(uint64(r.Den), 10)
}

func (r Ratio) valid() bool { return r.Num <= r.Den }

func parseRatio(text string) (Ratio, bool) {
	upper, lower, found := strings.Cut(text, "/")
	num, err := strconv.ParseUint(upper, 10, 32)
	if !found || err != nil {
		return Ratio{}, false
	}
	den, err := strconv.ParseUint(lower, 10, 32)
	if err != nil || num > den || den == 0 {
		return Ratio{}, false
	}
	return Ratio{uint32(num), uint32(den)}, true
}
